using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Finds lagging voters by the rule of <c>graft status</c>, but from earlier views of a group instead of by waiting.
/// Not thread-safe.
/// </summary>
internal sealed class LagHistory
{
    private readonly Queue<(TimeSpan Time, LogIndex Last)> _recent = new();
    private Term _term;

    // The highest index that the voters have had enough time to receive.
    private LogIndex _goal;

    /// <summary>Records a view that has just arrived from the leader, with the time of a monotonic clock.</summary>
    internal void Record(MembersView view, TimeSpan now)
    {
        // A new leader needs time to find the members' positions.
        if (view.Term != _term)
        {
            _recent.Clear();
            (_term, _goal) = (view.Term, LogIndex.Zero);
        }

        while (_recent.Count > 0 && now - _recent.Peek().Time >= MembersView.CatchUpTimeout)
        {
            _goal = _recent.Dequeue().Last;
        }

        _recent.Enqueue((now, view.Last));
    }

    /// <summary>Returns whether a node can't acknowledge new writes, according to the last recorded view.</summary>
    internal bool IsLagging(MembersView view, NodeId node) =>
        view.Find(node) switch
        {
            { Phase: CatchUpPhase.Snapshot } => true,

            // The leader has only just been elected.
            { Phase: CatchUpPhase.Unheard, IsReachable: true, Member.IsVoter: true } => false,
            _ => !view.HasCaughtUp(node, _goal),
        };
}
