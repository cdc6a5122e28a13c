namespace Graft.Consensus;

// Transfer of leadership: thesis §3.10.
public sealed partial class RaftCore
{
    // On equal disks, one write may wait for three fsyncs while another waits for one.
    private const int FasterDiskFactor = 4;

    private Handover? _handover;
    private TransferResult? _transferResult;

    /// <summary>
    /// Starts a leadership transfer to a member. The outcome is reported in <see cref="Ready.Transfer"/>.
    /// </summary>
    /// <param name="target">A voter that stores payloads, or null to choose the most up-to-date one.</param>
    /// <param name="timeout">
    /// The time after which an unfinished transfer is abandoned and writes resume. Capped at two election timeouts,
    /// plus an allowance for slow disks (<see cref="RaftOptions.CampaignTimeMax"/>).
    /// </param>
    /// <param name="now">The current time.</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// <paramref name="timeout"/> is negative, which includes <c>Timeout.InfiniteTimeSpan</c>.
    /// </exception>
    public TransferRefusal TransferLeadership(NodeId? target, TimeSpan timeout, Instant now) =>
        TransferLeadership(target, timeout, isLeaving: false, now);

    /// <inheritdoc cref="TransferLeadership(NodeId?, TimeSpan, Instant)"/>
    /// <param name="target">A voter that stores payloads, or null to choose the most up-to-date one.</param>
    /// <param name="timeout">The time after which an unfinished transfer is abandoned.</param>
    /// <param name="isLeaving">
    /// Whether this node cannot remain leader. If true, a successor whose state machine is halted or far behind is
    /// acceptable.
    /// </param>
    /// <param name="now">The current time.</param>
    internal TransferRefusal TransferLeadership(NodeId? target, TimeSpan timeout, bool isLeaving, Instant now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        Observe(now);
        if (_leader is not { } leader)
        {
            return _isStopped ? TransferRefusal.Stopped : TransferRefusal.NotLeader;
        }

        if (leader.Transfer is not null || _transferResult is not null)
        {
            // Only one result can be stored. Starting a transfer before the previous result is published would lose one
            // of them.
            return TransferRefusal.InProgress;
        }

        if (target == _self)
        {
            return TransferRefusal.AlreadyLeader;
        }

        if ((target ?? BestSuccessor(leader)) is not { } successor)
        {
            return TransferRefusal.NobodyEligible;
        }

        if (!IsEligible(successor) || leader.Tracker.Find(successor) is { State: ProgressState.Unfit })
        {
            return TransferRefusal.NotEligible;
        }

        if (
            leader.Tracker.Find(successor) is not { } progress
            || IsUnreachable(progress)
            || (!isLeaving && (progress.StateLag.IsHalted || IsFarBehind(progress)))
        )
        {
            return TransferRefusal.NobodyEligible;
        }

        TimeSpan maxTimeout = _options.ElectionTimeout + TransferTimeout(successor);
        BeginTransfer(leader, successor, timeout < maxTimeout ? timeout : maxTimeout, isForStalledDisk: false);
        return TransferRefusal.None;
    }

    /// <summary>
    /// The time that a transfer to a voter (or, if null, to the best successor) should be given: an election timeout,
    /// plus the time that slow disks need to store the last entries and then a vote.
    /// </summary>
    internal TimeSpan TransferTimeout(NodeId? target)
    {
        if ((target ?? Successor) is not { } node || _leader?.Tracker.Find(node)?.Pace is not { } pace)
        {
            return _options.ElectionTimeout;
        }

        // One slow write on one disk must not let a failed transfer block writes for long.
        long shared = Math.Min(_persist.Latency.Ticks, pace.LatencyAt(_now).Ticks);
        long latency = Math.Max(shared, pace.SteadyLatency.Ticks);
        return _options.ElectionTimeout + _options.AllowanceFor(new TimeSpan(latency), writes: 2);
    }

    /// <summary>Whether this node is the leader and a leadership transfer is in progress.</summary>
    internal bool IsTransferring => _leader?.Transfer is not null;

    /// <summary>The voter that a transfer without a target would choose; null if there is none.</summary>
    internal NodeId? Successor => _leader is { } leader ? BestSuccessor(leader) : null;

    /// <summary>The host's preference among healthy successors. A higher rank is better.</summary>
    internal Func<NodeId, ulong>? HostRank { get; set; }

    /// <summary>Returns how ready a member is to lead. Higher is better, and zero means that it can't now.</summary>
    /// <remarks>A follower doesn't know the members' progress, so it ranks all voters but the leader equally.</remarks>
    internal ulong RankAsSuccessor(NodeId node) =>
        !IsEligible(node) ? 0
        : node == Leader ? ulong.MaxValue
        : _leader?.Tracker.Find(node) is not { } progress ? 1
        : progress.State != ProgressState.Replicate || progress.StateLag.IsHalted ? 0
        : IsFarBehind(progress) ? 1
        : progress.Match.Value + 1;

    private bool IsEligible(NodeId node) =>
        _memberships.Latest.Find(node) is { Role: MemberRole.Voter, IsWitness: false };

    private void BeginTransfer(LeaderState leader, NodeId target, TimeSpan timeout, bool isForStalledDisk)
    {
        MarkBusy(leader);
        leader.Transfer = new Transfer(target, _now + timeout, isForStalledDisk);
        AdvanceTransfer(leader);
    }

    // Sends TimeoutNow once the target's log matches ours. The target will catch up, because writes are blocked.
    // TimeoutNow is resent with each heartbeat, so a lost message costs one heartbeat interval, not an outage.
    private void AdvanceTransfer(LeaderState leader, bool onlyIfReady = false)
    {
        if (leader.Transfer is not { } transfer || (onlyIfReady && transfer.IsSent))
        {
            return;
        }

        if (leader.Tracker.Find(transfer.Target) is { } progress && progress.Match == _log.Last.Index)
        {
            transfer.IsSent = true;
            SendTimeoutNow(leader, transfer.Target);
        }
    }

    private void SendTimeoutNow(LeaderState leader, NodeId target, bool isLeaving = false)
    {
        // TimeoutNow lets voters ignore leader stickiness, so revoke our lease first. The lease stays revoked for the
        // rest of the term, because the message may arrive arbitrarily late.
        leader.IsLeaseRevoked = !Planted.TransferKeepsLease;
        leader.TimeoutNowSentAt = _log.Last.Index;
        Progress progress = leader.Tracker.Find(target)!;
        Send(
            Draft(MessageKind.TimeoutNow, progress) with
            {
                Flags = isLeaving ? MessageFlags.Transfer : MessageFlags.None,
                Last = _log.Last.Index,
            }
        );
    }

    private StepOutcome HandleTimeoutNow(in Message m, FollowerState follower)
    {
        // The leader sends TimeoutNow when both logs match. A mismatch means that the message is stale and the leader
        // has resumed, so a campaign would cause a needless leader change. That doesn't apply if the leader has stepped
        // down (IsTransfer).
        if (!MayCampaign || (_log.Last.Index != m.Last && !m.IsTransfer))
        {
            return StepOutcome.Stale;
        }

        if (_durable == _log.Last.Index)
        {
            BecomeCandidate(isTransfer: true);
        }
        else
        {
            follower.CampaignsOnceDurable = true;
        }

        return StepOutcome.Accepted;
    }

    private void EndTransfer(LeaderState leader, Transfer transfer)
    {
        leader.Transfer = Planted.TransferNeverEnds ? transfer : null;
        _transferResult = new TransferResult(transfer.Target, TransferOutcome.TimedOut);
        if (transfer.IsForStalledDisk)
        {
            BecomeFollower(_term, leader: null);
        }
    }

    // A leader with a stalled disk commits only on the followers' disks, if at all, and serves clients poorly.
    // Heartbeats continue, so no other node would notice and the leader must start the transfer itself.
    private void CheckDisk(LeaderState leader)
    {
        bool isFree = leader.Transfer is null && _transferResult is null;
        if (
            isFree
            && _now - DiskPendingSince >= _options.DiskStall
            && BestSuccessor(leader, needsFasterDisk: LacksSpaceSince == Instant.Never) is { } successor
            && !IsMemberHalted(successor)
        )
        {
            BeginTransfer(leader, successor, TransferTimeout(successor), isForStalledDisk: true);
        }
    }

    // Whether a member has stored entries that our disk hasn't, in a fraction of the time that we have been waiting.
    // That proves nothing during a bulk write, when equal disks pause at different times for their large fsyncs. Once
    // our disk counts as hung, any disk that makes progress is faster.
    private bool HasFasterDisk(LeaderState leader, Progress progress)
    {
        TimeSpan waited = _now - _persist.WaitingSince;
        bool isFaster = _now >= leader.DiskBusyUntil && progress.Pace.LatencyAt(_now) <= waited / FasterDiskFactor;
        return progress.Match > _durable && (isFaster || waited >= _options.CampaignTimeMax);
    }

    /// <summary>
    /// Returns the responsive, non-witness voter with the highest match index, preferring voters whose state machine is
    /// neither halted nor far behind, and then those with a higher <see cref="HostRank"/>. Ties go to the lowest ID.
    /// </summary>
    private NodeId? BestSuccessor(LeaderState leader, bool needsFasterDisk = false)
    {
        Progress? best = null;
        foreach (Progress progress in leader.Tracker.All)
        {
            bool canLead =
                progress != leader.Self
                && progress.State == ProgressState.Replicate
                && IsEligible(progress.Id)
                && (!needsFasterDisk || HasFasterDisk(leader, progress))
                && _now - progress.LastContact < _options.ElectionTimeout;
            if (canLead && (best is null || IsFitter(progress, best)))
            {
                best = progress;
            }
        }

        return best?.Id;
    }

    private NodeId? BestRunningSuccessor(LeaderState leader) =>
        BestSuccessor(leader) is { } successor && !IsMemberHalted(successor) ? successor : null;

    private bool IsFitter(Progress progress, Progress than) =>
        progress.StateLag.IsHalted != than.StateLag.IsHalted ? than.StateLag.IsHalted
        : IsFarBehind(progress) != IsFarBehind(than) ? IsFarBehind(than)
        : HostRank?.Invoke(progress.Id).CompareTo(HostRank(than.Id)) is { } order and not 0 ? order > 0
        : progress.Match > than.Match;

    private void OpenHandover(LeaderState leader)
    {
        if (leader.Transfer is { } transfer && _transferResult is null)
        {
            _handover = new Handover(transfer.Target, _now + TransferTimeout(transfer.Target));
        }
    }

    private void ConcludeHandover(NodeId winner) =>
        EndHandover(winner == _handover?.Target ? TransferOutcome.Succeeded : TransferOutcome.AnotherLeads);

    private void TickHandover()
    {
        if (_now >= _handover?.Deadline)
        {
            EndHandover(TransferOutcome.NobodyLeads);
        }
    }

    private void EndHandover(TransferOutcome outcome)
    {
        if (_handover is { } handover)
        {
            _transferResult = new TransferResult(handover.Target, outcome);
            _handover = null;
        }
    }
}
