using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is thrown when the cluster was recovered from a lost quorum without this node
/// (docs/internals/recovery.md). The node stops serving requests. Wipe the data directory and add the node as a new
/// member.
/// </summary>
public sealed class SupersededException : GraftException
{
    internal SupersededException(NodeId by, Epoch own, Epoch other)
        : base(
            $"The cluster was recovered from a lost quorum without this node: {by} is in epoch {other}, but this "
                + $"node is in epoch {own}. The data on this node must never be served or replicated again. "
                + "Wipe its data directory and add the node as a new member."
        ) => (Own, Other) = (own, other);

    /// <summary>Gets the epoch that this node belongs to.</summary>
    public Epoch Own { get; }

    /// <summary>Gets the epoch of the recovered cluster, which differs from this node's.</summary>
    public Epoch Other { get; }
}
