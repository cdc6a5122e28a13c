using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Turns successive polls of a cluster into messages about notable changes: a new leader, loss of the leader, and
/// members going down or returning.
/// </summary>
/// <param name="nameOf">Returns a node's display name.</param>
internal sealed class ClusterChanges(Func<NodeId, string> nameOf)
{
    private readonly SortedSet<NodeId> _down = [];
    private readonly SortedSet<string> _awaited = new(StringComparer.Ordinal);
    private (NodeId Leader, Term Term)? _leadership;
    private DateTimeOffset _seen;
    private bool _isLost;

    /// <summary>The leader at the last successful poll, or null before the first.</summary>
    internal NodeId? Leader => _leadership?.Leader;

    /// <summary>
    /// Registers a restarting node, so that the restart is reported even if no poll saw the node down.
    /// </summary>
    /// <param name="node">The node ID, in the form that the node prints.</param>
    internal void Await(string node) => _awaited.Add(node);

    /// <param name="now">The time of the poll.</param>
    /// <param name="view">The leader's response, or null if no leader responded.</param>
    /// <param name="vitals">The members' health, if it was queried.</param>
    internal IEnumerable<string> Observe(DateTimeOffset now, MembersView? view, MemberHealth? vitals = null)
    {
        vitals ??= MemberHealth.None;
        if (view is null)
        {
            if (_leadership is { } last && !_isLost)
            {
                _isLost = true;
                yield return $"{nameOf(last.Leader)} is no longer responding as leader; waiting for an election";
            }

            yield break;
        }

        if (_leadership != (view.Leader, view.Term))
        {
            string gap = _leadership is null
                ? ""
                : "; no leader for about "
                    + $"{Durations.Format(TimeSpan.FromMilliseconds(Math.Round((now - _seen).TotalMilliseconds)))}";
            yield return $"{nameOf(view.Leader)} is the leader (term {view.Term.Value}{gap})";
        }
        else if (_isLost)
        {
            yield return $"{nameOf(view.Leader)} is still the leader (term {view.Term.Value})";
        }

        (_leadership, _seen, _isLost) = ((view.Leader, view.Term), now, false);
        foreach (MemberView member in view.Members)
        {
            bool isUp = view.IsUp(member);
            bool hasCaughtUp =
                member.Lag == 0
                && vitals is { IsLagUnknown: false } and not { Program: not null, Pages: null }
                && !vitals.IsLagging(member.Node);
            if (!isUp && member.SilentFor > TimeSpan.Zero && _down.Add(member.Node))
            {
                yield return $"{nameOf(member.Node)} is not responding ({Headline()})";
            }
            else if (isUp && hasCaughtUp && (_down.Remove(member.Node) | _awaited.Remove(member.Node.ToString())))
            {
                yield return $"{nameOf(member.Node)} is back and has caught up ({Headline()})";
            }
        }

        string Headline() => ClusterHealth.Headline(ClusterHealth.Of(view, vitals));
    }
}
