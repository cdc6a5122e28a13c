using Graft.Consensus;

namespace Graft;

/// <summary>Determines from one node's view whether a leaderless group can elect a leader.</summary>
internal static class Outage
{
    /// <summary>
    /// Whether the group has no leader, and so many voters are unreachable that no leader can be elected until one of
    /// them returns.
    /// </summary>
    internal static bool IsCertain(GroupStatus status)
    {
        if (status is not { Leader: null, Raft: not null, Removed: null })
        {
            return false;
        }

        JointQuorum quorum = status.Membership.Quorum;
        return CountLost(status, status.Membership.IncomingVoters) > quorum.Incoming.Tolerance
            || CountLost(status, status.Membership.OutgoingVoters) > quorum.Outgoing.Tolerance;
    }

    private static int CountLost(GroupStatus status, ReadOnlySpan<NodeId> voters)
    {
        int lost = 0;
        foreach (NodeId voter in voters)
        {
            // A voter that hasn't been tried yet may be reachable.
            lost += status.Peers.FirstOrDefault(peer => peer.Node == voter)
                is { Link: { IsConnected: false, LastError.Length: > 0 } }
                ? 1
                : 0;
        }

        return lost;
    }
}
