using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The value of each <see cref="ClusterSetting"/> that a cluster stores or reports. Immutable.</summary>
internal sealed class ClusterSettings
{
    /// <summary>The name of the row in <c>_graft_setting</c> that stores the output of <see cref="ToText"/>.</summary>
    internal const string RowName = "cluster settings";

    private readonly Dictionary<ClusterSetting, TimeSpan?> _values;

    private ClusterSettings(Func<ClusterSetting, TimeSpan?> valueOf) =>
        _values = ClusterSetting.All.ToDictionary(static each => each, valueOf);

    /// <summary>The values of a new cluster.</summary>
    internal static ClusterSettings Initial { get; } = new(static each => each.Initial);

    /// <summary>The settings that have a value.</summary>
    internal IEnumerable<ClusterSetting> Present => ClusterSetting.All.Where(Has);

    /// <summary>The value of a setting; zero if it is missing.</summary>
    internal TimeSpan this[ClusterSetting setting] => _values[setting] ?? TimeSpan.Zero;

    /// <summary>Parses the output of <see cref="ToText"/>. Ignores unknown names.</summary>
    internal static ClusterSettings Parse(string? text)
    {
        string[][] pairs = [.. (text ?? "").Split(' ').Select(static pair => pair.Split('='))];
        return new ClusterSettings(setting =>
            Array.Find(pairs, pair => pair[0] == setting.Key) is [_, var number]
            && uint.TryParse(number, CultureInfo.InvariantCulture, out uint milliseconds)
                ? TimeSpan.FromMilliseconds(milliseconds)
                : null
        );
    }

    internal bool Has(ClusterSetting setting) => _values[setting] is not null;

    /// <summary>Returns values for exactly the settings of an SQL rule set.</summary>
    internal ClusterSettings ForRuleSet(int ruleSet) => new(each => each.FirstRuleSet <= ruleSet ? this[each] : null);

    internal ClusterSettings With(ClusterSetting setting, TimeSpan value) =>
        new(each => each == setting ? value : _values[each]);

    /// <summary>Formats the values for storage and health reports, as <c>name=milliseconds</c> pairs.</summary>
    internal string ToText() =>
        string.Join(
            ' ',
            Present.Select(each =>
                string.Create(CultureInfo.InvariantCulture, $"{each.Key}={(long)this[each].TotalMilliseconds}")
            )
        );
}
