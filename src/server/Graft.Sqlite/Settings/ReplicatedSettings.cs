using System.Collections.Immutable;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>All replicated settings, for the CLI, the HTTP API, their help, backups and restores.</summary>
/// <remarks><c>replication</c> is an operation with its own protocol, and isn't listed.</remarks>
internal static class ReplicatedSettings
{
    internal static ReplicatedSetting TimeZone { get; } =
        new("time-zone", SettingSyntax.TimeZone)
        {
            Help =
                "The time-zone setting determines the time zone that SQL's 'localtime' modifier uses on every node. "
                + "Changing the time zone does not change stored values. If the rules of your time zone change, such "
                + "as the daylight saving dates, update the tzdata package on the machine that runs the command, or on "
                + "the node that receives the HTTP request. Then set time-zone again.",
            Default = SqlTimeZone.Utc.Name,
            Encode = static value => SqlWire.Encode((SqlTimeZone)value),
            Current = static machine => machine.TimeZone,
            Reported = static vitals => vitals.TimeZone.Length > 0 ? vitals.TimeZone : null,
            Effect = static _ => "stored values are not changed",
        };

    internal static ReplicatedSetting DropTableCascade { get; } =
        new("drop-table-cascade", SettingSyntax.Switch)
        {
            Help =
                "If drop-table-cascade is on, DROP TABLE runs foreign key actions such as ON DELETE CASCADE. The "
                + "default is off, so that a migration can rebuild a table without losing the rows that reference it.",
            Encode = static value => SqlWire.EncodeDropTableCascade((bool)value),
            Current = static machine => machine.DropTableCascade,
            Reported = static vitals => vitals.DropTableCascade,
            Effect = static value =>
                (bool)value
                    ? "while foreign keys are on, DROP TABLE deletes or changes the rows that reference the table"
                    : "DROP TABLE leaves the rows of other tables unchanged",
        };

    internal static ReplicatedSetting Changes { get; } =
        new("changes", SettingSyntax.Retention)
        {
            Help =
                "If changes is on, the cluster retains row changes, by default for 24 hours and up to 1 GiB. Turning "
                + "it off discards the retained changes. See graft help row-changes.",
            IsRestoredIfMissing = true,
            IsHiddenByDefault = true,
            Encode = static value => SqlWire.EncodeChangeRetention(value as ChangeRetention),
            Current = static machine =>
                machine.Replication == ReplicationMode.Effects ? (object?)machine.ChangeRetention ?? false : null,
            Reported = static vitals => vitals.ReplicatesEffects == true ? (object?)RetentionIn(vitals) ?? false : null,
        };

    internal static ReplicatedSetting Extensions { get; } =
        new(ExtensionList.Key, SettingSyntax.Extensions)
        {
            Help =
                "The extensions setting lists, as NAME@VERSION, the extensions that SQL can use. Every node must have "
                + "loaded them. NAME@VERSION:FUNCTION also declares an unmarked function to be deterministic and "
                + "harmless. See graft help extensions.",
            Default = ExtensionList.NoneText,
            IsHiddenByDefault = true,

            // The node asks the other members, which a client may be unable to reach.
            IsSetByNode = true,
            Encode = static value => ((ExtensionList)value).EncodeCommand(),
            Current = static machine => machine.EnabledExtensions,
        };

    internal static ReplicatedSetting MaxSize { get; } =
        new("max-size", SettingSyntax.Size)
        {
            Help = "The max-size setting limits a named database to a size such as 5GiB. 0 removes the limit.",
            Requirement = "a named database that is open",
            Scope = SettingScope.Named,

            // Only a node may change the state of a database.
            IsSetByNode = true,
            Encode = static value => new DatabaseChange(DatabaseChangeKind.Resize, MaxBytes: (long)value).Encode(),
            Current = static machine => machine.State?.MaxBytes,
            Reported = static vitals => DatabaseRules.MaxBytes.Number(vitals),
        };

    internal static ReplicatedSetting MaxSizeOfNew { get; } =
        new(DefaultMaxSize.Key, SettingSyntax.Size)
        {
            Help =
                "The default-max-size setting is the size limit of each database that is created without one. Existing "
                + "and restored databases keep their own limit, or none. If it is 0, new databases have no limit.",
            Scope = SettingScope.Cluster,
            IsHiddenByDefault = true,

            // A node of graft run refuses the setting.
            IsSetByNode = true,
            Encode = static value => DefaultMaxSize.EncodeCommand((long)value),
            Current = static machine => machine.DefaultMaxBytes,
            Effect = static _ => "existing databases keep their limits",
        };

    /// <summary>All settings, in the order in which a restore applies them.</summary>
    internal static IReadOnlyList<ReplicatedSetting> All { get; } =
    [TimeZone, DropTableCascade, Changes, Extensions, .. ClusterSetting.All.Select(RowOf), MaxSize, MaxSizeOfNew];

    /// <summary>The settings that a backup saves, and that a restore sets with their commands.</summary>
    internal static IEnumerable<ReplicatedSetting> Restored =>
        All.Where(static each => each.Scope != SettingScope.Named);

    internal static ReplicatedSetting? Find(string key) => All.FirstOrDefault(each => each.Key == key);

    /// <summary>Returns the applied value of each setting that a database supports, in the table's order.</summary>
    internal static ImmutableArray<SettingValue> Read(SqliteStateMachine machine) =>
        [.. All.Select(each => each.Read(machine)).OfType<SettingValue>()];

    /// <summary>Adds a database's settings to a node's report.</summary>
    internal static NodeVitals AddTo(NodeVitals vitals, SqliteStateMachine? machine) =>
        All.Aggregate(vitals, (report, setting) => setting.AddTo(report, machine));

    /// <summary>Returns the durations in a node's report; null if its cluster doesn't support them.</summary>
    internal static ClusterSettings? DurationsIn(NodeVitals? vitals) =>
        vitals?.ClusterSettings is { Length: > 0 } text ? ClusterSettings.Parse(text) : null;

    /// <summary>Returns the retention in a node's report; null if row changes are off.</summary>
    internal static ChangeRetention? RetentionIn(NodeVitals? vitals) =>
        vitals is { ChangesAgeMax: { } age, ChangesBytesMax: { } bytes } ? new ChangeRetention(age, bytes) : null;

    private static ReplicatedSetting RowOf(ClusterSetting duration)
    {
        return new(duration.Key, SettingSyntax.DurationOf(duration))
        {
            Help = $"If {duration.Key} is a duration, such as 30s, {duration.WhenOn}. If it is 0, {duration.WhenOff}.",
            Default = ClusterSetting.Format(duration.Initial),
            IfUnsupported = ClusterSetting.Format(TimeSpan.Zero),

            // A cluster without this setting never updated its statistics, and its query plans must not change.
            IsRestoredIfMissing = duration == ClusterSetting.OptimizeInterval,
            Encode = value => duration.EncodeCommand((TimeSpan)value),
            Current = machine => Find(machine.ClusterSettings),
            Reported = vitals => Find(DurationsIn(vitals)),
            Effect = value => (TimeSpan)value > TimeSpan.Zero ? duration.WhenOn : duration.WhenOff,
        };

        TimeSpan? Find(ClusterSettings? values) => values?.Has(duration) == true ? values[duration] : null;
    }
}
