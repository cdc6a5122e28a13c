using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>The archiver's view of a group on this node. Thread-safe.</summary>
internal interface IArchivedGroup
{
    GroupId Id { get; }

    /// <summary>The cluster's epoch, as known to this node.</summary>
    Epoch Epoch { get; }

    /// <summary>Whether this node considers itself the leader.</summary>
    bool IsLeader { get; }

    /// <summary>
    /// The number of members that come before this one in the order for uploading a base snapshot. The leader is last.
    /// </summary>
    int BaseRank { get; }

    /// <summary>
    /// The structural damage that this node has found in the database, or null. Under effects replication, all nodes
    /// and the archived log have the same damage.
    /// </summary>
    string? Damage { get; }

    /// <summary>
    /// Whether an entry switches to another SQLite library. No single library can replay the log across such an entry.
    /// </summary>
    bool ChangesLibrary(in StoredEntry entry);

    /// <inheritdoc cref="GraftGroup.ReadEntriesAsync"/>
    Task<EntryPage> ReadAsync(LogIndex first, int bytesMax, CancellationToken cancellation);

    /// <summary>Returns the index after which this node's log begins.</summary>
    Task<LogIndex> FindStartAsync(CancellationToken cancellation);

    /// <summary>Confirms the commit index with a quorum.</summary>
    /// <returns>An index no lower than the last that any leader had committed at the time of the call.</returns>
    Task<LogIndex> ConfirmAsync(CancellationToken cancellation);

    /// <summary>Opens this node's newest snapshot, or returns null if there is none.</summary>
    Task<SnapshotReader?> OpenSnapshotAsync();

    /// <summary>Takes and opens a snapshot of the applied state.</summary>
    /// <returns>Null if this node has no state to snapshot.</returns>
    Task<SnapshotReader?> TakeSnapshotAsync(CancellationToken cancellation);
}
