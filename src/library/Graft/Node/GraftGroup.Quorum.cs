using Graft.Consensus;

namespace Graft;

/// <content>Checks of the quorum and the disk, for health reports.</content>
public sealed partial class GraftGroup
{
    /// <inheritdoc cref="GroupActor.IsDiskFull"/>
    internal bool IsDiskFull => _actor.IsDiskFull;

    /// <inheritdoc cref="GroupActor.IsLost"/>
    internal bool IsLost(LogIndex index) => _actor.IsLost(index);

    /// <summary>
    /// Waits until a quorum has confirmed the leader, as for a linearizable read, but not until any entry is applied.
    /// Fails like such a read, also if this node has halted.
    /// </summary>
    internal ValueTask<QueryResult> ConfirmQuorumAsync(TimeSpan timeout, CancellationToken cancellation) =>
        _actor.ReadAsync(ReadConsistency.Linearizable, query: null, timeout, cancellation, isConfirmationOnly: true);
}
