using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Finds lagging voters by the rule of <c>graft status</c>, but from earlier views of a group instead of by waiting.
/// Not thread-safe.
/// </summary>
internal sealed class LagHistory
{
    // Longer than the catch-up timeout, so that views at one-second intervals leave no gap between the two positions.
    private static readonly TimeSpan RecentAgeMax = MembersView.CatchUpTimeout + TimeSpan.FromSeconds(2);

    private readonly Queue<(TimeSpan Time, LogIndex Last)> _recent = new();
    private (TimeSpan Time, LogIndex Last)? _overdue;
    private Term _term;

    /// <summary>Records a view that has just arrived from the leader, with the time of a monotonic clock.</summary>
    internal GroupProgress Record(MembersView view, TimeSpan now)
    {
        // A new leader needs time to find the members' positions.
        if (view.Term != _term)
        {
            _recent.Clear();
            (_term, _overdue) = (view.Term, null);
        }

        _recent.Enqueue((now, view.Last));
        while (now - _recent.Peek().Time >= MembersView.CatchUpTimeout)
        {
            _overdue = _recent.Dequeue();
        }

        LogIndex overdue = _overdue?.Last ?? LogIndex.Zero;
        return new GroupProgress(view, overdue, now - _overdue?.Time <= RecentAgeMax ? overdue : _recent.Peek().Last);
    }
}
