using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>What an observer has found out about the replication of one group.</summary>
/// <param name="Id">The group.</param>
/// <param name="View">The leader's view, or null if no leader responded.</param>
internal sealed record GroupFacts(GroupId Id, MembersView? View)
{
    /// <summary>
    /// The voters that failed to receive an entry within <see cref="MembersView.CatchUpTimeout"/>. In the page group,
    /// this includes the default group's voters that don't vote or don't respond there.
    /// </summary>
    internal IReadOnlyList<NodeId> Lagging { get; init; } = [];

    /// <summary>The voters that are neither known to lag nor known to be up to date.</summary>
    internal IReadOnlyList<NodeId> Unverified { get; init; } = [];

    /// <summary>Whether the leader stopped responding while the voters' progress was being measured.</summary>
    internal bool IsLagUnknown { get; init; }

    internal bool IsLagging(NodeId node) => Lagging.Count > 0 && Lagging.Contains(node);
}
