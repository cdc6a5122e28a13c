using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Lets one component of a group raise an event that affects all the others. Called in the group's turn.
/// </summary>
internal interface IGroupControl
{
    /// <summary>
    /// Halts applying on this node. Callers waiting for entries to be applied fail, and a leader tries to transfer
    /// leadership.
    /// </summary>
    /// <param name="reason">The reason.</param>
    /// <param name="now">The turn's time.</param>
    /// <param name="isHolding">
    /// Whether the state is intact, because applying stopped before the entry was submitted.
    /// </param>
    void Halt(ApplyHaltedException reason, Instant now, bool isHolding = false);

    /// <summary>Handles a disk failure in the log or in a snapshot.</summary>
    void FailLog(StorageFailedException failure, Instant now);

    /// <summary>Fetches another node's state, retrying until this node has the required state.</summary>
    /// <param name="holders">The nodes that have the state.</param>
    /// <param name="beyond">The snapshot must end after this entry.</param>
    void FetchState(IReadOnlyList<NodeId> holders, LogIndex beyond);
}
