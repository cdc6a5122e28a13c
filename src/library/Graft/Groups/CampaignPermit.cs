using Graft.Consensus;

namespace Graft;

/// <summary>Holds a permit of the <see cref="ElectionPacer"/> for each of a group's campaigns.</summary>
/// <remarks>
/// A permit lasts for one attempt, so a group that can't win goes to the back of the queue at every election timeout.
/// </remarks>
internal sealed class CampaignPermit
{
    private readonly ElectionPacer _pacer;
    private readonly ElectionPacer.Ticket _ticket;
    private readonly RaftCore _core;
    private readonly Func<bool> _isAwaited;
    private readonly TimeSpan _electionTimeout;
    private Phase _phase;
    private bool _hasFailed;
    private Instant _releaseAt = Instant.Never;

    /// <param name="pacer">The node's pacer.</param>
    /// <param name="core">The core whose campaigns are paced.</param>
    /// <param name="inbox">Schedules the group's turn.</param>
    /// <param name="isAwaited">Returns whether requests are waiting for a leader.</param>
    /// <param name="electionTimeout">How long a winner may keep its permit.</param>
    internal CampaignPermit(
        ElectionPacer pacer,
        RaftCore core,
        GroupInbox inbox,
        Func<bool> isAwaited,
        TimeSpan electionTimeout
    )
    {
        (_pacer, _core, _isAwaited, _electionTimeout) = (pacer, core, isAwaited, electionTimeout);
        _ticket = new ElectionPacer.Ticket(inbox.Schedule);
        core.HostPermitsCampaign = TryBegin;
    }

    private enum Phase
    {
        None,
        Queued,
        Campaigning,
    }

    /// <summary>
    /// Starts a postponed campaign if its permit has arrived. Call after the turn's messages, which may make the
    /// campaign unnecessary.
    /// </summary>
    internal void Resume(Instant now)
    {
        if (_phase == Phase.Queued && _core.IsCampaignPostponed && TryAcquire())
        {
            _core.ResumeCampaign(now);
        }
    }

    /// <summary>Releases the permit once the attempt is over. Call at the end of a turn.</summary>
    internal void FollowCore(Instant now)
    {
        _hasFailed &= _core.Leader is null;
        if (_phase == Phase.None)
        {
            return;
        }

        // An election's work includes the winner's first commit. A leader has a turn at every heartbeat.
        _releaseAt = _core.Role == Role.Leader ? Instant.Earlier(_releaseAt, now + _electionTimeout) : Instant.Never;
        bool isOver = _core.Role switch
        {
            Role.Leader => _core.IsTermCommitted || now >= _releaseAt,
            Role.Follower => !_core.IsCampaignPostponed,

            // With another voter down, a rejected pre-vote is undecided until its timeout, but causes no more work.
            _ => _core.IsPreVoteRejected,
        };
        if (isOver)
        {
            Release();
        }
    }

    internal void Release()
    {
        (_phase, _releaseAt) = (Phase.None, Instant.Never);
        _pacer.Release(_ticket);
    }

    private bool TryBegin()
    {
        if (_phase == Phase.Campaigning)
        {
            Release();
        }

        bool isPermitted = TryAcquire();
        _phase = isPermitted ? Phase.Campaigning : Phase.Queued;
        _hasFailed |= isPermitted;
        return isPermitted;
    }

    private bool TryAcquire() => _pacer.TryAcquire(_ticket, _isAwaited(), _hasFailed);
}
