using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// The parsed name of an archive object. The names are listed in docs/internals/archive-format.md.
/// <see cref="object.ToString"/> returns the name itself.
/// </summary>
/// <param name="Cluster">The cluster that owns the object.</param>
internal abstract record ObjectName(ClusterId Cluster)
{
    /// <summary>
    /// Parses a name in exactly the form that <see cref="object.ToString"/> produces, so each object has only one valid
    /// name.
    /// </summary>
    /// <returns>Null for unrecognized names.</returns>
    internal static ObjectName? Parse(string name)
    {
        ObjectName? parsed = NameReader.Read(name);
        return parsed?.ToString() == name ? parsed : null;
    }

    /// <summary>Returns the name prefix of all of a cluster's objects.</summary>
    internal static string OfCluster(ClusterId cluster) => $"{NameText.Of(cluster.Value)}/";

    /// <summary>Returns the name prefix of a cluster's tails.</summary>
    internal static string OfTails(ClusterId cluster) => $"{OfCluster(cluster)}{NameText.Tail}/";

    /// <summary>Returns the name prefix of a cluster's SQLite libraries.</summary>
    internal static string OfEngines(ClusterId cluster) => $"{OfCluster(cluster)}{NameText.Engines}/";

    /// <summary>Returns the name prefix of the objects that belong to a single group.</summary>
    internal static string OfGroup(ClusterId cluster, GroupId group) =>
        $"{OfCluster(cluster)}{NameText.Of(group.Value)}/";
}

/// <summary>The name of a tail: a temporary object with the newest entries of all groups that a node leads.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Time">The tail's creation time, by the node's clock.</param>
/// <param name="Node">The node that wrote the tail.</param>
/// <param name="Number">A number that is unique among that node's tails.</param>
internal sealed record TailName(ClusterId Cluster, DateTimeOffset Time, NodeId Node, ulong Number) : ObjectName(Cluster)
{
    /// <summary>Returns a name that sorts just before the tails that were created at a time or later.</summary>
    internal static string StartOf(ClusterId cluster, DateTimeOffset time) => $"{OfTails(cluster)}{NameText.Of(time)}";

    public override string ToString() => $"{StartOf(Cluster, Time)}-{NameText.Of(Node.Value)}-{NameText.Of(Number)}";
}

/// <summary>The name of a sealed segment: a permanent object with a range of one group's log.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Time">The latest timestamp among the entries.</param>
internal sealed record LogName(
    ClusterId Cluster,
    GroupId Group,
    Epoch Epoch,
    LogIndex First,
    LogIndex Last,
    DateTimeOffset Time
) : ObjectName(Cluster)
{
    public override string ToString() =>
        $"{OfGroup(Cluster, Group)}{NameText.Of(Epoch.Value)}/{NameText.Log}/"
        + $"{NameText.Of(First.Value)}-{NameText.Of(Last.Value)}-{NameText.Of(Time)}";
}

/// <summary>The name of one part of a base snapshot's file.</summary>
/// <param name="Base">The base snapshot.</param>
/// <param name="Number">The part's zero-based position.</param>
/// <param name="BytesOfAll">The length of the snapshot file. Set only on the last part, which is written last.</param>
internal sealed record BasePartName(BaseName Base, int Number, long? BytesOfAll) : ObjectName(Base.Cluster)
{
    public override string ToString() =>
        $"{Base}-{Number:x8}{(BytesOfAll is { } all ? $"-{NameText.Of((ulong)all)}" : "")}";
}

/// <summary>
/// The name of a skip marker, which records that an entry was skipped. The log itself records that only in a later
/// entry.
/// </summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="Index">The entry that must not be applied.</param>
internal sealed record SkipName(ClusterId Cluster, GroupId Group, Epoch Epoch, LogIndex Index) : ObjectName(Cluster)
{
    /// <summary>
    /// The index of the skip command. Null in the name that 0.2.0 reads, which is written for each skip as well.
    /// </summary>
    internal LogIndex? Command { get; init; }

    /// <summary>
    /// Whether a snapshot that ends with this entry may have been taken after applying the skipped one.
    /// </summary>
    /// <remarks>A node that has applied the entry rebuilds its state before it gets past the command.</remarks>
    internal bool Invalidates(LogIndex snapshot) => Index <= snapshot && snapshot < Command;

    public override string ToString() =>
        $"{OfGroup(Cluster, Group)}{NameText.Of(Epoch.Value)}/{NameText.Skip}/{NameText.Of(Index.Value)}"
        + (Command is { } command ? $"-{NameText.Of(command.Value)}" : "");
}

/// <summary>The name of a heartbeat: an empty object that shows how current the archive is.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="Time">A time by the leader's clock.</param>
/// <param name="Index">The entry that uploads have reached. No later write was committed before that time.</param>
internal sealed record HeartbeatName(ClusterId Cluster, GroupId Group, Epoch Epoch, DateTimeOffset Time, LogIndex Index)
    : ObjectName(Cluster)
{
    /// <summary>The name prefix of all heartbeats of this group and epoch.</summary>
    internal string Prefix => $"{OfGroup(Cluster, Group)}{NameText.Of(Epoch.Value)}/{NameText.Heartbeat}/";

    public override string ToString() => $"{Prefix}{NameText.Of(Time)}-{NameText.Of(Index.Value)}";
}

/// <summary>The name of a copy of the accounts and settings of a <c>graft run</c> cluster.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Epoch">The default group's epoch.</param>
/// <param name="Index">An entry of the default group that the copy includes.</param>
/// <param name="Time">The time of the upload.</param>
internal sealed record MetadataName(ClusterId Cluster, Epoch Epoch, LogIndex Index, DateTimeOffset Time)
    : ObjectName(Cluster)
{
    internal static string PrefixOf(ClusterId cluster) => $"{OfCluster(cluster)}{NameText.Metadata}/";

    public override string ToString() =>
        $"{PrefixOf(Cluster)}{NameText.Of(Epoch.Value)}-{NameText.Of(Index.Value)}-{NameText.Of(Time)}";
}

/// <summary>The name of a daily timestamp: an empty object that measures the age of dropped databases.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Number">Orders the timestamps independently of the clocks. Starts at 1.</param>
/// <param name="Time">A time by the leader's clock.</param>
internal sealed record DayName(ClusterId Cluster, ulong Number, DateTimeOffset Time) : ObjectName(Cluster)
{
    internal static string PrefixOf(ClusterId cluster) => $"{OfCluster(cluster)}{NameText.Days}/";

    public override string ToString() => $"{PrefixOf(Cluster)}{NameText.Of(Number)}-{NameText.Of(Time)}";
}

/// <summary>The name of the SQLite library that applied the log.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Sha256">The file's SHA-256, as 64 lowercase hexadecimal digits.</param>
internal sealed record EngineName(ClusterId Cluster, string Sha256) : ObjectName(Cluster)
{
    public override string ToString() => $"{OfEngines(Cluster)}{Sha256}";
}
