using Graft.Consensus;

namespace Graft;

/// <summary>
/// Transfers leadership away when this node is unfit to lead: it has stalled, the state machine has halted or can't
/// execute commands, an entry suspected of crashing the process is being delayed, disk space is low, or the wall clock
/// is ahead of the other voters' clocks.
/// </summary>
/// <remarks>
/// An unfit node remains leader while no other node can take over, and retries the transfer later. The node can still
/// win an election, because no other node may have the newest entries. A halted or stalled leader transfers leadership
/// as soon as a voter that is neither can take over.
/// </remarks>
internal sealed class LeadershipDeferral(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    ApplyPipeline apply,
    PoisonEntry poison,
    LocalLog log,
    TimeSpan electionTimeout
)
{
    // The retry interval, in election timeouts. If all nodes are halted, leadership rotates at this interval to no
    // effect.
    private const int Pause = 20;

    // The retry interval of a halted leader, in election timeouts. A failed transfer takes one timeout; during the
    // second, the leader accepts requests to skip an entry.
    private const int HaltedPause = 2;

    // Every connected voter reports a clock reading within this time.
    private static readonly TimeSpan PongsMax = TimeSpan.FromSeconds(2);

    private readonly EntryClock _clock = new(services, settings, core, apply, electionTimeout);
    private bool _isAhead;
    private bool _isReported;
    private volatile bool _isAtCapacity;
    private bool _othersMayHaveSpace;

    /// <summary>The time of the last attempt by <see cref="HandOver"/> to transfer leadership.</summary>
    private Instant _deferredAt = Instant.DistantPast;

    /// <summary>When a halted leader may next try to transfer leadership to a voter that isn't halted.</summary>
    private Instant _retryAt = Instant.DistantPast;

    /// <summary>
    /// The time of the next check of this leader's fitness, or <see cref="Instant.Never"/> if this node is not the
    /// leader or no check is scheduled.
    /// </summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    internal GroupFitness Fitness { get; } = new(services, settings, core, apply, log);

    /// <summary>Whether this leader replicates effects, but can't execute commands.</summary>
    internal bool CannotExecute { get; set; }

    /// <summary>Whether this node knows that it could not execute commands as the leader.</summary>
    internal bool LacksExecutor { get; set; }

    /// <summary>Whether this leader is busy with a long write, which a leadership transfer would abort.</summary>
    internal bool HasLongWrite { get; set; }

    /// <summary>Whether the state can't grow on this node's disk. Thread-safe.</summary>
    internal bool IsAtCapacity => _isAtCapacity;

    private bool IsLowOnSpace => log.IsLowOnSpace || (_isAtCapacity && _othersMayHaveSpace);

    /// <summary>Sets <see cref="IsAtCapacity"/>, and schedules a check if that makes this node unfit.</summary>
    internal void SetAtCapacity(bool isAtCapacity, bool othersMayHaveSpace, Instant now)
    {
        if (isAtCapacity && othersMayHaveSpace && !IsLowOnSpace)
        {
            CheckNow(now);
        }

        (_isAtCapacity, _othersMayHaveSpace) = (isAtCapacity, othersMayHaveSpace);
    }

    /// <summary>Whether a leader that can't execute commands would transfer leadership in this turn.</summary>
    internal bool HasSuccessorToExecute(Instant now) =>
        now >= _deferredAt + (electionTimeout * Pause) && !core.IsTransferring && core.HasRunningSuccessor;

    /// <summary>Schedules an immediate check, because an event has made this node unfit.</summary>
    internal void CheckNow(Instant now) => NextDeadline = now;

    /// <summary>
    /// Whether this halted leader expects to be replaced shortly, so that writes should wait instead of failing. Also
    /// true before the first commit of the term, when the leader doesn't know yet whether the followers have halted
    /// too.
    /// </summary>
    internal bool ExpectsSuccessor(Instant now) => core.IsTransferring || !core.IsTermCommitted || MustHandOver(now);

    private bool MustHandOver(Instant now) =>
        (apply.Halted is not null || Fitness.IsStalled)
        && now >= _retryAt
        && !core.IsTransferring
        && core.HasRunningSuccessor;

    /// <inheritdoc cref="VoterClocks.Compare"/>
    internal TimeSpan CompareClocks(Instant now) => _clock.Voters.Compare(now);

    /// <summary>Returns why this follower would be a poor leader, or null if it is fit to lead.</summary>
    internal string? WhyUnfit(Instant now) =>
        core.Membership.Find(core.Id) is not { Role: MemberRole.Voter, IsWitness: false } || core.IsRetired
            ? "it is not a voter"
        : poison.IsDelayingSuspect ? Impairment.Halted.Describe()
        : Fitness.Impairment.Describe() is { } impairment ? impairment
        : LacksExecutor ? "it can't execute writes"
        : IsLowOnSpace ? "it is low on disk space"
        : CompareClocks(now) < TimeSpan.Zero ? "its clock is ahead of the other voters' clocks"
        : null;

    /// <summary>Returns the timestamp for new entries, which is the time that state machines see.</summary>
    internal long TimeForEntries(Instant now)
    {
        long time = _clock.Read(now);
        CheckClock(now);
        return time;
    }

    // When a machine resumes from suspend, the local clock jumps forward, and the other clocks appear to lag until the
    // next ping responses arrive.
    private void CheckClock(Instant now)
    {
        bool wasAhead = _isAhead;
        _isAhead = _clock.Excess > TimeSpan.Zero;
        _isReported &= _isAhead;
        if (_isAhead && !wasAhead)
        {
            NextDeadline = Instant.Earlier(NextDeadline, Instant.Later(now + PongsMax, NextAttempt(now)));
        }
    }

    private Instant NextAttempt(Instant now) =>
        Instant.Later(now + electionTimeout, _deferredAt + (electionTimeout * Pause));

    /// <summary>Called when this node becomes leader.</summary>
    internal void BeginLeading(Instant now)
    {
        (_isAhead, _isReported, _retryAt) = (false, false, Instant.DistantPast);
        _clock.Compare(now);
        NextDeadline = apply.Halted is null && !IsLowOnSpace ? NextAttempt(now) : now + (electionTimeout * Pause);
    }

    /// <summary>Transfers leadership if a check is due and this node is unfit.</summary>
    internal void Consider(Instant now)
    {
        if (core.Role != Role.Leader)
        {
            NextDeadline = Instant.Never;
        }
        else if (MustHandOver(now))
        {
            core.TransferLeadership(target: null, core.TransferTimeout(target: null), isLeaving: true, now);
            (_retryAt, NextDeadline) = (now + (electionTimeout * HaltedPause), now + (electionTimeout * Pause));
        }
        else if (CannotExecute && HasSuccessorToExecute(now))
        {
            HandOverExecution(now);
        }
        else if (now >= NextDeadline || (poison.IsDelayingSuspect && NextDeadline == Instant.Never))
        {
            _clock.Compare(now);
            NextDeadline = Instant.Never;
            if (_clock.Excess > TimeSpan.Zero && !_isReported)
            {
                _isReported = true;
                services.Events?.ClockIsAhead(settings.Group, _clock.Excess);
            }

            if (HasLongWrite && IsLowOnSpace && !log.LacksSpace && _clock.Excess == TimeSpan.Zero)
            {
                // The other nodes hold the same data and are probably as low on space. If each leader aborted the
                // write, a long deletion could never free space.
                NextDeadline = now + electionTimeout;
            }
            else if (
                apply.Halted is not null
                || poison.IsDelayingSuspect
                || IsLowOnSpace
                || _clock.Excess > TimeSpan.Zero
            )
            {
                HandOver(now);
                NextDeadline = now + (electionTimeout * Pause);
            }
        }
    }

    private void HandOver(Instant now)
    {
        NodeId? target = _clock.Excess > TimeSpan.Zero ? FindBetterClock(now) : null;

        // Only a halted leader transfers leadership to a halted voter, because that voter may have stopped at an entry
        // that can be skipped.
        if (
            target is not null
            || (_clock.Excess == TimeSpan.Zero && (apply.Halted is not null || core.HasRunningSuccessor))
        )
        {
            // Ignore a refusal, which means that no other node can take over now.
            core.TransferLeadership(target, core.TransferTimeout(target), isLeaving: true, now);
            _deferredAt = now;
        }
    }

    // Nodes don't report whether they can execute. Leadership moves through the voters in the order of their IDs, so
    // that two unfit nodes can't keep it between them. Voters that are silent, such as the failed leader before this
    // one, or that can't lead the dependent group, come last.
    private void HandOverExecution(Instant now)
    {
        _deferredAt = now;
        IEnumerable<NodeId> voters = core
            .Membership.Members.ToArray()
            .Select(static member => member.Id)
            .Where(id => id != core.Id && !core.IsMemberHalted(id))
            .OrderBy(id => core.RankAsSuccessor(id) == 0 && now - services.Peers.HeardAt(id) >= electionTimeout / 2)
            .ThenBy(id => core.HostRank?.Invoke(id) == 0)
            .ThenBy(id => unchecked(id.Value - core.Id.Value));
        foreach (NodeId voter in voters)
        {
            TimeSpan transferTimeout = core.TransferTimeout(voter);
            if (core.TransferLeadership(voter, transferTimeout, isLeaving: true, now) == TransferRefusal.None)
            {
                return;
            }
        }
    }

    // Transfer only to a node whose clock is less far ahead of the majority than ours; otherwise two nodes that are
    // both ahead would pass leadership back and forth forever. Among the clocks that agree with the majority, pick the
    // voter that is most ready to lead the dependent group, and then the latest clock, which catches up with the log
    // time soonest.
    private NodeId? FindBetterClock(Instant now)
    {
        List<(Member? Voter, TimeSpan Offset)> clocks = _clock.Voters.List();
        (NodeId? found, TimeSpan least, (ulong, TimeSpan) best) = (null, _clock.Excess, default);
        foreach ((Member? voter, TimeSpan offset) in clocks)
        {
            if (
                voter is not { IsWitness: false, Role: MemberRole.Voter }
                || core.IsMemberHalted(voter.Value.Id)
                || now - services.Peers.HeardAt(voter.Value.Id) >= electionTimeout
            )
            {
                continue;
            }

            TimeSpan excess = _clock.Voters.ExcessOf(offset, clocks);
            (ulong, TimeSpan) rank = (core.HostRank?.Invoke(voter.Value.Id) ?? 0, offset);
            if (excess < least || (excess == least && found is not null && rank.CompareTo(best) > 0))
            {
                (found, least, best) = (voter.Value.Id, excess, rank);
            }
        }

        return found;
    }
}
