using Graft.Consensus;

namespace Graft;

/// <summary>
/// Makes the default group elect the node that has won the dependent group's election, so that a failover needs neither
/// a second election timeout nor a leadership transfer. Shared by a node's groups.
/// </summary>
/// <remarks>
/// The dependent group decides because it receives most writes, so often only one survivor has a log that can win. Only
/// the timing of campaigns changes. If the winner can't be elected, the other nodes campaign at their next timeout.
/// </remarks>
internal sealed class LinkedElections(GroupId dependent, TimeSpan electionTimeout)
{
    private const int AttemptsMax = 30;

    // Written in the dependent group's turns. The default group's next turn resets _hasWon.
    private volatile bool _isLeader;
    private volatile bool _isFollower;
    private bool _hasWon;

    // Written in the default group's turns.
    private volatile GroupInbox? _default;
    private (Term Term, Instant Until) _attempt;
    private Instant _retryAt = Instant.Never;

    /// <summary>Records the role of the dependent group. Call this at the end of each group's turn.</summary>
    internal void Publish(GroupId group, RaftCore core)
    {
        if (group != dependent)
        {
            return;
        }

        bool wasLeader = _isLeader;
        _isLeader = core.Role == Role.Leader;
        _isFollower = !_isLeader && core.Membership.Contains(core.Id);
        if (_isLeader && !wasLeader)
        {
            Volatile.Write(ref _hasWon, true);
            _default?.ScheduleFull();
        }
    }

    /// <summary>Delays or starts the default group's campaign. Call this before each group's tick.</summary>
    internal void Consider(GroupId group, GroupInbox inbox, RaftCore core, Instant now)
    {
        if (group != GroupRegistry.First)
        {
            return;
        }

        _default = inbox;
        core.YieldsFirstCampaign = _isFollower;
        if (Interlocked.Exchange(ref _hasWon, false))
        {
            // A voter may have heard the failed leader later in this group, and refuses until its own timeout.
            _attempt = (core.Term, now + electionTimeout);
            _retryAt = now;
        }

        if (now >= _retryAt)
        {
            bool isOver = !_isLeader || core.Role == Role.Leader || core.Term != _attempt.Term || now >= _attempt.Until;
            _retryAt = isOver ? Instant.Never : now + (electionTimeout / AttemptsMax);
            if (!isOver)
            {
                core.CampaignEarly(now);
            }
        }
    }

    /// <summary>Returns when a group must call <see cref="Consider"/> again.</summary>
    internal Instant NextDeadline(GroupId group) => group == GroupRegistry.First ? _retryAt : Instant.Never;
}
