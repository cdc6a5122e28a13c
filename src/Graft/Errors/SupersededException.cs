using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is thrown when the cluster was recovered from a lost quorum without this node
/// (docs/internals/recovery.md). The node stops serving requests. Wipe its data directory and add it as a new member.
/// </summary>
public sealed class SupersededException : GraftException
{
    internal SupersededException(NodeId by, Epoch own, Epoch other)
        : base(
            $"{by} belongs to epoch {other} of the cluster, this node to {own}: the cluster was recovered from a lost quorum without it. "
                + "What it has may never be served or sent again. Wipe its data directory and let it join as a new node."
        ) => (Own, Other) = (own, other);

    /// <summary>Gets the epoch that this node belongs to.</summary>
    public Epoch Own { get; }

    /// <summary>Gets the epoch of the recovered cluster, which differs from this node's.</summary>
    public Epoch Other { get; }
}
