using System.Collections.Immutable;
using Graft.Archive;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The settings that a backup directory has for one database.</summary>
/// <remarks>They are stored as <c>KEY=VALUE</c>, in the syntax of <c>graft configuration set</c>.</remarks>
/// <param name="Values">The values.</param>
/// <param name="Keys">The settings that are present. A restore leaves the others unchanged.</param>
internal sealed record SavedSettings(ClusterMetadata Values, ImmutableHashSet<string> Keys)
{
    private const string ForeignKeys = "foreign-keys";

    internal static SavedSettings None { get; } = new(new(AccountList.Empty), []);

    /// <summary>Formats the settings in a node's report.</summary>
    internal static string[] Format(NodeVitals vitals, bool? enforcesKeys) =>
        Format(
            new ClusterMetadata(AccountList.Empty)
            {
                DropTableCascade = vitals.DropTableCascade,
                ForeignKeys = enforcesKeys,
                Settings = ClusterSettingCalls.Of(vitals),
                Changes = ClusterChangeRetention.Of(vitals),
                Extensions = ExtensionFacts.Enabled.Text(vitals) is { } text ? ExtensionList.TryParse(text) : null,
            },
            vitals.TimeZone
        );

    /// <summary>Formats archived settings, if they are readable.</summary>
    internal static string[] Format(ClusterMetadata? archived) =>
        archived is null ? [] : Format(archived, archived.TimeZone?.Name);

    /// <summary>Adds a setting. Ignores an unknown key, which a later release may have written.</summary>
    /// <exception cref="FailureException">The value is invalid.</exception>
    internal SavedSettings With(string key, string value)
    {
        ClusterMetadata? values = key switch
        {
            ExtensionList.Key => Values with
            {
                Extensions = ExtensionList.TryParse(value) ?? throw Invalid(ExtensionList.Syntax),
            },
            DropTableCascade.Key => Values with { DropTableCascade = ParseSwitch() },
            ForeignKeys => Values with { ForeignKeys = ParseSwitch() },
            ClusterChangeRetention.Key => Values with
            {
                Changes = ClusterChangeRetention.Parse(value, ChangeRetention.Default),
            },
            _ when key == SettingCatalog.TimeZone.Key => Values with { TimeZone = ClusterTimeZone.Find(value, key) },
            _ when ClusterSetting.Find(key) is { } setting => Values with
            {
                Settings = (Values.Settings ?? ClusterSettings.Parse(null)).With(setting, ParseDuration(setting)),
            },
            _ => null,
        };
        return values is null ? this : new SavedSettings(values, Keys.Add(key));

        bool ParseSwitch() => value is "on" or "off" ? value == "on" : throw Invalid("on or off");

        TimeSpan ParseDuration(ClusterSetting setting) =>
            value is "0" or "0s" or "off" ? TimeSpan.Zero
            : Durations.TryParse(value, out TimeSpan duration) && setting.Accepts(duration) ? duration
            : throw Invalid(setting.Range);

        FailureException Invalid(string expected) => Failure.Usage($"{key}: expected {expected}, found '{value}'");
    }

    private static string[] Format(ClusterMetadata values, string? timeZone)
    {
        ClusterSettings durations = values.Settings ?? ClusterSettings.Parse(null);

        // A missing interval means zero. Without a line, a new cluster would keep its initial value.
        durations = durations.With(ClusterSetting.OptimizeInterval, durations[ClusterSetting.OptimizeInterval]);
        (string Key, string? Value)[] all =
        [
            (ExtensionList.Key, values.Extensions?.ToString()),
            (SettingCatalog.TimeZone.Key, timeZone),
            (DropTableCascade.Key, OnOrOff(values.DropTableCascade)),
            (ForeignKeys, OnOrOff(values.ForeignKeys)),
            (ClusterChangeRetention.Key, ClusterChangeRetention.Format(values.Changes)),
            .. durations.Present.Select(each => (each.Key, (string?)ClusterSetting.Format(durations[each]))),
        ];
        return [.. from each in all where !string.IsNullOrEmpty(each.Value) select $"{each.Key}={each.Value}"];

        static string? OnOrOff(bool? value) => value is { } isOn ? (isOn ? "on" : "off") : null;
    }
}
