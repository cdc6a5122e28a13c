using Graft.Consensus;

namespace Graft;

/// <summary>Options for recovering from a lost quorum (docs/internals/recovery.md).</summary>
public sealed record RecoveryOptions
{
    /// <summary>
    /// Gets the groups to recover on this node. If empty, all groups in which this node is a voter with payloads are
    /// recovered, and they must all have the same voters. Other groups are left unchanged.
    /// </summary>
    public IReadOnlyCollection<GroupId> Groups { get; init; } = [];

    /// <summary>
    /// Gets whether to recover even though data is known to be missing: a more complete survivor cannot be used, or
    /// this node is not a voter or has lost entries. The missing data is lost, and may have been acknowledged to a
    /// client. On a node that is not a voter, also list the groups in <see cref="Groups"/>.
    /// </summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>
    /// Gets the epoch of a recovery that this one is part of, as returned by <see cref="ClusterRecovery.Recover"/> for
    /// other groups of the same nodes that were recovered from another survivor. Null for an independent recovery.
    /// </summary>
    public Epoch? PartOf { get; init; }

    /// <summary>Gets the random part of the new epoch, or null to generate one.</summary>
    public ulong? Drawn { get; init; }
}
