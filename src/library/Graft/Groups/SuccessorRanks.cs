using Graft.Consensus;

namespace Graft;

/// <summary>
/// Publishes how ready each member is to lead the dependent group, so that the default group can choose a successor
/// within its own turn. Thread-safe.
/// </summary>
internal sealed class SuccessorRanks(GroupId dependent)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, ulong> _ranks = [];

    internal GroupId Dependent => dependent;

    /// <summary>Returns the member's latest <see cref="RaftCore.RankAsSuccessor"/> in the dependent group.</summary>
    internal ulong RankOf(NodeId node)
    {
        lock (_gate)
        {
            return _ranks.GetValueOrDefault(node);
        }
    }

    /// <summary>Records the ranks if the group is the dependent group. Called in that group's turn.</summary>
    internal void Update(GroupId group, RaftCore core)
    {
        // Keep the ranks during an election: a disk fault makes this node give up both groups, in either order.
        if (group != dependent || core.Leader is null)
        {
            return;
        }

        lock (_gate)
        {
            _ranks.Clear();
            foreach (Member member in core.Membership.Members)
            {
                _ranks[member.Id] = core.RankAsSuccessor(member.Id);
            }
        }
    }
}
