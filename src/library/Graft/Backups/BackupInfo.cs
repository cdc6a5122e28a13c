using Graft.Consensus;

namespace Graft;

/// <summary>Describes a backup of a cluster's state machines.</summary>
public sealed class BackupInfo
{
    internal BackupInfo(
        ClusterId cluster,
        DateTimeOffset createdAt,
        SortedDictionary<GroupId, LogIndex> groups,
        long bytes
    ) => (Cluster, CreatedAt, Groups, Bytes) = (cluster, createdAt, groups.AsReadOnly(), bytes);

    /// <summary>Gets the cluster that was backed up.</summary>
    public ClusterId Cluster { get; }

    /// <summary>Gets the time at which the backup started, by the clock of the node that created it.</summary>
    public DateTimeOffset CreatedAt { get; }

    /// <summary>Gets the groups in the backup, each with the index of the last entry that its state includes.</summary>
    public IReadOnlyDictionary<GroupId, LogIndex> Groups { get; }

    /// <summary>Gets the groups that a partial backup lacks, in ascending order. Empty for a complete backup.</summary>
    public IReadOnlyList<GroupId> MissingGroups { get; internal init; } = [];

    /// <summary>Gets the size of the backup in bytes.</summary>
    public long Bytes { get; }
}
