using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// A replicated setting whose value is a duration. Zero turns the setting off. Requires effects replication.
/// </summary>
/// <remarks>
/// A new cluster stores the initial values when it is created. A missing value is zero, so an upgrade doesn't change
/// the behavior of an existing cluster.
/// </remarks>
public sealed class ClusterSetting
{
    /// <summary>All durations. Each is also a row of <c>ReplicatedSettings</c>.</summary>
    internal static readonly IReadOnlyList<ClusterSetting> All =
    [
        new(
            "write-time-limit",
            since: (RuleSet: 5, Release: "0.4.0"),
            initial: TimeSpan.FromSeconds(60),
            max: TimeSpan.FromDays(1),
            whenOn: "a write is stopped once it has kept other writes waiting for this long",
            whenOff: "writes are limited by step budgets instead of time"
        ),
        new(
            "write-lock",
            since: (RuleSet: 5, Release: "0.4.0"),
            initial: TimeSpan.FromSeconds(5),
            max: TimeSpan.FromMinutes(10),
            whenOn: "an idle transaction loses the write lock once it has kept other writers waiting for this long",
            whenOff: "transactions take no write lock, and can conflict at commit"
        ),
        new(
            "optimize-interval",
            since: (RuleSet: 6, Release: "0.5.0"),
            initial: TimeSpan.FromDays(1),
            max: TimeSpan.FromDays(30),
            whenOn: "the leader updates the query planner's stale statistics this often, and after a load",
            whenOff: "only ANALYZE updates the query planner's statistics"
        ),
    ];

    private ClusterSetting(
        string key,
        (int RuleSet, string Release) since,
        TimeSpan initial,
        TimeSpan max,
        string whenOn,
        string whenOff
    )
    {
        (Key, FirstRuleSet, Initial, Max, WhenOn, WhenOff) = (key, since.RuleSet, initial, max, whenOn, whenOff);
        Requirement = $"effects replication, and Graft {since.Release} or later on all members";
    }

    /// <summary>
    /// Gets the setting for how long a write may keep other writes waiting before it is stopped. At zero, writes are
    /// limited by step budgets instead.
    /// </summary>
    public static ClusterSetting WriteTimeLimit { get; } = Find("write-time-limit")!;

    /// <summary>
    /// Gets the setting for how long an idle holder of the write lock may keep other writers waiting. At zero,
    /// all transactions are optimistic.
    /// </summary>
    public static ClusterSetting WriteLock { get; } = Find("write-lock")!;

    /// <summary>
    /// Gets the setting for how often the leader updates the query planner's stale statistics. At zero, only
    /// <c>ANALYZE</c> updates them.
    /// </summary>
    public static ClusterSetting OptimizeInterval { get; } = Find("optimize-interval")!;

    /// <summary>Gets the name that <c>graft configuration set</c> accepts.</summary>
    public string Key { get; }

    /// <summary>The first SQL rule set that has this setting.</summary>
    internal int FirstRuleSet { get; }

    /// <summary>What a cluster needs to support this setting, for error messages.</summary>
    internal string Requirement { get; }

    /// <summary>The value in a new cluster.</summary>
    internal TimeSpan Initial { get; }

    internal TimeSpan Max { get; }

    /// <summary>The effect of a positive value, as a clause.</summary>
    internal string WhenOn { get; }

    /// <summary>The effect of zero, as a clause.</summary>
    internal string WhenOff { get; }

    /// <summary>The command line that gives an existing cluster the value of a new one.</summary>
    internal string EnableCommand => $"graft configuration set {Key}={Format(Initial)}";

    /// <summary>The valid values, for error messages.</summary>
    internal string Range => $"0 or a duration from 1ms to {Format(Max)}";

    /// <summary>The error of a cluster that doesn't meet the <see cref="Requirement"/>.</summary>
    internal string Unsupported => $"{Key} can't be set: it requires {Requirement}";

    internal static ClusterSetting? Find(string key) => All.FirstOrDefault(each => each.Key == key);

    /// <summary>Formats a value in a form that the CLI and the HTTP API both accept.</summary>
    internal static string Format(TimeSpan value) =>
        string.Create(CultureInfo.InvariantCulture, $"{value.TotalSeconds:0.###}s");

    /// <summary>Decodes the body of a <see cref="SqlCommandKind.Setting"/> command.</summary>
    /// <remarks>A setting of a later rule set is unknown, so that older releases produce the same error.</remarks>
    /// <exception cref="SqlFormatException">The command is malformed, or the setting is unknown.</exception>
    internal static (ClusterSetting Setting, TimeSpan Value) ReadCommand(ReadOnlyMemory<byte> body, int ruleSet)
    {
        var reader = new SqlByteReader(body);
        ClusterSetting setting =
            Find(reader.ReadText("the length of a name")) is { } found && found.FirstRuleSet <= ruleSet
                ? found
                : throw new SqlFormatException("Expected the name of a cluster setting that this release supports.");
        long milliseconds = reader.ReadNumber("a duration", 0, (long)setting.Max.TotalMilliseconds);
        reader.ExpectEnd();
        return (setting, TimeSpan.FromMilliseconds(milliseconds));
    }

    internal bool Accepts(TimeSpan value) => value == TimeSpan.Zero || (value.TotalMilliseconds >= 1 && value <= Max);

    /// <summary>Encodes the command that changes this setting.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is invalid.</exception>
    internal byte[] EncodeCommand(TimeSpan value)
    {
        if (!Accepts(value))
        {
            throw new ArgumentOutOfRangeException(nameof(value), value, $"{Key} must be {Range}.");
        }

        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Setting);
        writer.WriteText(Key);
        writer.WriteNumber((long)Math.Round(value.TotalMilliseconds));
        return writer.Written.ToArray();
    }
}
