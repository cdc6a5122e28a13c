using Graft.Consensus;

namespace Graft.Network;

/// <summary>Like a <see cref="ByteBudget"/> for each group, but keeps nothing for idle groups. Thread-safe.</summary>
/// <param name="countMax">The limit on each group's items.</param>
/// <param name="bytesMax">The limit on each group's bytes.</param>
/// <param name="outer">The budgets that must also admit an item, if any.</param>
internal sealed class GroupBudgets(int countMax, long bytesMax, GroupBudgets? outer = null)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<GroupId, (int Count, long Bytes)> _held = [];

    internal bool TryEnter(GroupId group, int bytes)
    {
        lock (_gate)
        {
            (int count, long held) = _held.GetValueOrDefault(group);
            if (count >= countMax || (count > 0 && held + bytes > bytesMax) || outer?.TryEnter(group, bytes) == false)
            {
                return false;
            }

            _held[group] = (count + 1, held + bytes);
            return true;
        }
    }

    internal void Leave(GroupId group, int bytes)
    {
        outer?.Leave(group, bytes);
        lock (_gate)
        {
            if (_held.Remove(group, out (int Count, long Bytes) held) && held.Count > 1)
            {
                _held[group] = (held.Count - 1, held.Bytes - bytes);
            }
        }
    }
}
