using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>What an observer has found out about a member of the default group.</summary>
/// <param name="Member">The member's ID and role.</param>
/// <param name="Name">The name to display: the node's name, or else its address, or else its ID.</param>
/// <param name="IsUp">Whether the member responds to the leader or, without a leader's view, to the observer.</param>
/// <param name="Vitals">The member's own report, or null if the observer has none.</param>
internal sealed record MemberFacts(Member Member, string Name, bool IsUp, NodeVitals? Vitals)
{
    internal NodeId Id => Member.Id;

    /// <summary>
    /// Whether the report is missing because the observer has no access to the member, and the other nodes' release
    /// can't relay reports. This only warns; any other missing report is unknown.
    /// </summary>
    internal bool IsOutOfReach { get; init; }

    /// <summary>How far the member's clock is ahead of the observer's, or null if that wasn't measured.</summary>
    internal TimeSpan? ClockOffset { get; init; }

    /// <summary>The index that the member has applied. Only reported in a cluster without a leader.</summary>
    internal LogIndex? Applied { get; init; }
}
