using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The value of each <see cref="ClusterSetting"/>. Immutable.</summary>
internal sealed class ClusterSettings
{
    /// <summary>The name of the row in <c>_graft_setting</c> that stores the output of <see cref="ToText"/>.</summary>
    internal const string RowName = "cluster settings";

    private readonly Dictionary<ClusterSetting, TimeSpan> _values;

    private ClusterSettings(Func<ClusterSetting, TimeSpan> valueOf) =>
        _values = ClusterSetting.All.ToDictionary(static each => each, valueOf);

    /// <summary>The values of a new cluster.</summary>
    internal static ClusterSettings Initial { get; } = new(static each => each.Initial);

    internal TimeSpan this[ClusterSetting setting] => _values[setting];

    /// <summary>Parses the output of <see cref="ToText"/>. Ignores unknown names. A missing value is zero.</summary>
    internal static ClusterSettings Parse(string? text)
    {
        string[][] pairs = [.. (text ?? "").Split(' ').Select(static pair => pair.Split('='))];
        return new ClusterSettings(setting =>
            Array.Find(pairs, pair => pair[0] == setting.Key) is [_, var number]
            && uint.TryParse(number, CultureInfo.InvariantCulture, out uint milliseconds)
                ? TimeSpan.FromMilliseconds(milliseconds)
                : TimeSpan.Zero
        );
    }

    internal ClusterSettings With(ClusterSetting setting, TimeSpan value) =>
        new(each => each == setting ? value : this[each]);

    /// <summary>Formats the values for storage and health reports, as <c>name=milliseconds</c> pairs.</summary>
    internal string ToText() =>
        string.Join(
            ' ',
            ClusterSetting.All.Select(each =>
                string.Create(CultureInfo.InvariantCulture, $"{each.Key}={(long)this[each].TotalMilliseconds}")
            )
        );
}
