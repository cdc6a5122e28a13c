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
    // An option of the nodes, which a restore only compares.
    private const string ForeignKeys = "foreign-keys";

    internal static SavedSettings None { get; } = new(new(AccountList.Empty), [with(StringComparer.Ordinal)]);

    /// <summary>Formats the settings in a node's report.</summary>
    internal static string[] Format(NodeVitals vitals, bool? enforcesKeys) =>
        Format(setting => setting.Read(vitals), enforcesKeys, ClusterExtensions.Read(vitals));

    /// <summary>Formats archived settings, if they are readable.</summary>
    internal static string[] Format(ClusterMetadata? archived) =>
        archived is null
            ? []
            : Format(setting => archived.Find(setting)?.Text, archived.ForeignKeys, archived.Extensions);

    /// <summary>Adds a setting. Ignores an unknown key, which a later release may have written.</summary>
    /// <exception cref="FailureException">The value is invalid.</exception>
    internal SavedSettings With(string key, string value)
    {
        ClusterMetadata? values =
            key == ForeignKeys
                ? Values with
                {
                    ForeignKeys = (bool?)SettingSyntax.Switch.TryParse(value, null)
                        ?? throw Failure.Usage($"{key}: expected on or off, found '{value}'"),
                }
            : key == SharedNames.RowName && Values.Extensions is { } list
                ? Values.With(new SettingValue(ReplicatedSettings.Extensions, list.WithShared(value)))
            : ReplicatedSettings.Restored.FirstOrDefault(each => each.Key == key) is { } setting
                ? Values.With(ClusterSettingCalls.Parse(setting, value))
            : null;
        return values is null ? this : new SavedSettings(values, Keys.Add(key));
    }

    private static string[] Format(
        Func<ReplicatedSetting, string?> textOf,
        bool? enforcesKeys,
        ExtensionList? extensions
    ) =>
        [
            .. from setting in ReplicatedSettings.Restored
            let text = textOf(setting) ?? (setting.IsRestoredIfMissing ? setting.IfUnsupported : null)
            where text is not null
            select $"{setting.Key}={text}",
            .. enforcesKeys is { } isOn ? [$"{ForeignKeys}={SettingSyntax.Format(isOn)}"] : Array.Empty<string>(),
            .. extensions is { Labels.Count: > 0, ReplacesCollation: not null }
                ? [$"{SharedNames.RowName}={extensions.Shared}"]
                : Array.Empty<string>(),
        ];
}
