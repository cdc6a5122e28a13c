namespace Graft.Consensus;

// Tracks the apply progress of the state machines. The thesis assumes that they keep up with the log, but ours may take
// seconds for a few entries (docs/internals/protocol.md, "Slow and halted states").
public sealed partial class RaftCore
{
    // A host that reports no progress is assumed to have applied everything.
    private LogIndex _applied = NoLimit;

    // After a start, the speed of this state machine is unknown, so assume that it is slow until it has caught up.
    private readonly StateLag _stateLag = new(isSuspect: true);
    private bool _hasGivenWay;

    /// <summary>Whether the host's state machine has stopped applying entries (<see cref="SetHalted"/>).</summary>
    internal bool IsHalted { get; private set; }

    /// <summary>
    /// Whether this node is the leader and could transfer leadership now to a voter whose state machine is running.
    /// </summary>
    internal bool HasRunningSuccessor => _leader is { } leader && BestRunningSuccessor(leader) is not null;

    // Replies reuse the Transfer flag to mean "halted". Released versions close the connection on an unknown flag, but
    // ignore Transfer in a reply. A joining member also sets the flag to decline its promotion.
    private MessageFlags HaltedFlag => IsHalted || DeclinesPromotion ? MessageFlags.Transfer : MessageFlags.None;

    // A new member acknowledges entries before it receives the configuration that adds it.
    private bool DeclinesPromotion =>
        _memberships.Latest.Find(_self) is null or { Role: MemberRole.Joining }
        && _options.DeclinesPromotion?.Invoke() == true;

    // The value reported to the leader: the first committed entry that is not yet applied, or zero.
    private LogIndex Unapplied => _applied < _commit ? _applied.Next : LogIndex.Zero;

    /// <summary>Reports the apply progress of the host's state machine.</summary>
    /// <param name="applied">The index of the last applied entry.</param>
    /// <param name="now">The current time.</param>
    internal void ReportApplied(LogIndex applied, Instant now)
    {
        Observe(now);
        _applied = applied;
        _stateLag.Update(_applied, _commit, now, _options.ElectionTimeout);
    }

    /// <summary>Reports that the host's state machine or disk has stopped working, or has resumed.</summary>
    internal void SetHalted(bool isHalted, Instant now)
    {
        Observe(now);
        if (isHalted == IsHalted)
        {
            return;
        }

        IsHalted = isHalted;
        ReportState(now);
    }

    /// <summary>Notifies the leader that this follower has halted or resumed, or accepts its promotion.</summary>
    internal void ReportState(Instant now)
    {
        Observe(now);
        if (!_isStopped && _follower is { Leader: { } leader } follower)
        {
            // Don't wait for the next heartbeat, because a quiesced group has none.
            WakeUp(isAnswered: true);
            SendState(leader, follower);
        }
        else if (_leader is { } own)
        {
            MarkBusy(own);
        }
    }

    /// <summary>Whether this node is the leader and the member last reported a halted state machine.</summary>
    /// <remarks>Also true for a joining member that declines its promotion.</remarks>
    internal bool IsMemberHalted(NodeId member) => _leader?.Tracker.Find(member) is { StateLag.IsHalted: true };

    // Notifies the leader that this follower is awake. Repeated until the leader responds, because until then a
    // quiesced leader relies on this follower's promise not to vote for another node.
    private void SendState(NodeId leader, FollowerState follower)
    {
        follower.RepeatWakeUpAt = _now + _options.Heartbeat;
        Send(
            Draft(MessageKind.HeartbeatReply, leader, follower.LeaderIncarnation) with
            {
                Flags = HaltedFlag,
                Commit = Unapplied,
            }
        );
    }

    /// <summary>
    /// Whether a leadership transfer to the voter (or, if null, to the best successor) would be rejected because that
    /// node's state machine lags so much that clients would have to wait.
    /// </summary>
    internal bool IsStateFarBehind(NodeId? voter) =>
        _leader is { } leader
        && (voter ?? BestSuccessor(leader)) is { } node
        && leader.Tracker.Find(node) is { } progress
        && !IsUnreachable(progress)
        && IsFarBehind(progress);

    // A leader whose state machine is halted or far behind would make all clients wait. Such a node skips only every
    // second campaign, because it may be the only node that can win.
    private bool SkipsCampaign()
    {
        _hasGivenWay = !_hasGivenWay && IsPoorLeader && HasOtherCandidates();
        return _hasGivenWay;
    }

    private bool IsPoorLeader => IsHalted || _stateLag.IsFar(_now, _options.ElectionTimeout);

    private bool HasOtherCandidates()
    {
        foreach (Member member in _memberships.Latest.Members)
        {
            if (member.Id != _self && IsEligible(member.Id))
            {
                return true;
            }
        }

        return false;
    }

    // A member that reports no unapplied entry has applied everything.
    private void RecordApplied(Progress progress, in Message reply)
    {
        // A halted member's lag is not tracked, because the lag won't shrink over time. A joining member may only
        // be declining its promotion.
        progress.StateLag.IsHalted = reply.IsTransfer;
        bool isHalted = reply.IsTransfer && _memberships.Latest.Find(reply.From) is not { Role: MemberRole.Joining };
        LogIndex applied = reply.Commit == LogIndex.Zero || isHalted ? NoLimit : reply.Commit.Previous;
        progress.StateLag.Update(applied, LogIndex.Min(_commit, progress.Match), _now, _options.ElectionTimeout);
    }

    private bool IsFarBehind(Progress progress) => progress.StateLag.IsFar(_now, _options.ElectionTimeout);
}
