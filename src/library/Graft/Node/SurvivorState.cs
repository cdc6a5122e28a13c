using Graft.Consensus;

namespace Graft;

/// <summary>A stopped node's state in one group, used to compare the survivors of a lost quorum.</summary>
/// <param name="Cluster">The node's cluster.</param>
/// <param name="Node">The node.</param>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The recovery epoch of the node's configuration.</param>
/// <param name="Term">The highest term that the node has seen.</param>
/// <param name="Last">
/// The node's last entry, whether or not it is committed. A marker entry that <see cref="ClusterRecovery.Follow"/>
/// appended doesn't count.
/// </param>
/// <param name="Commit">
/// The index up to which the node knows entries to be committed. Later entries may be committed too.
/// </param>
/// <param name="Membership">The configuration in effect on the node.</param>
/// <param name="WhyNot">
/// The reason that the group cannot be recovered from this node, or null if recovery is possible.
/// </param>
public sealed record SurvivorState(
    ClusterId Cluster,
    NodeId Node,
    GroupId Group,
    Epoch Epoch,
    Term Term,
    EntryId Last,
    LogIndex Commit,
    Membership Membership,
    string? WhyNot
)
{
    /// <summary>
    /// Returns whether this node has every committed entry that <paramref name="other"/> knows of: its last term is
    /// later, or is the same with at least as many entries (thesis §3.6.1).
    /// </summary>
    public bool IsAtLeastAsCompleteAs(SurvivorState other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Last.IsAtLeastAsUpToDateAs(other.Last);
    }
}
