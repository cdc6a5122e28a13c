using Graft.Consensus;

namespace Graft;

/// <summary>
/// Decides whether moving a group spreads the leaders more evenly (docs/internals/node.md, L7). Thread-safe.
/// </summary>
/// <param name="runtime">This node's groups.</param>
/// <param name="isMovable">Whether a group may move between nodes of equal priority.</param>
internal sealed class LeaderBalance(NodeRuntime runtime, Func<GroupId, bool> isMovable)
{
    private readonly Lock _gate = new();

    // Transfers in progress count as complete, so that concurrent ones don't overshoot.
    private readonly Dictionary<GroupId, NodeId> _moving = [];
    private readonly Dictionary<NodeId, int> _counts = [];

    internal bool IsMovable(GroupId group) => isMovable(group);

    /// <summary>Counts the groups that each node leads.</summary>
    internal void Recount()
    {
        lock (_gate)
        {
            _counts.Clear();
            foreach (GroupActor group in runtime.AllGroups())
            {
                if ((_moving.TryGetValue(group.Id, out NodeId target) ? target : group.View.Leader) is { } leader)
                {
                    _counts[leader] = _counts.GetValueOrDefault(leader) + 1;
                }
            }
        }
    }

    /// <summary>Whether a move would help. With a difference of one, the two nodes would only swap places.</summary>
    internal bool IsUneven(NodeId leader, NodeId claimant)
    {
        lock (_gate)
        {
            return _counts.GetValueOrDefault(leader) - _counts.GetValueOrDefault(claimant) >= 2;
        }
    }

    /// <summary>Runs a transfer if it still helps.</summary>
    /// <returns>The transfer's result, or why it wasn't started.</returns>
    internal async Task<string?> MoveAsync(GroupId group, NodeId leader, NodeId claimant, Func<Task<string?>> transfer)
    {
        lock (_gate)
        {
            Recount();
            if (!IsUneven(leader, claimant) || !_moving.TryAdd(group, claimant))
            {
                return "the leaders are already spread evenly";
            }
        }

        try
        {
            return await transfer();
        }
        finally
        {
            lock (_gate)
            {
                _moving.Remove(group);
            }
        }
    }
}
