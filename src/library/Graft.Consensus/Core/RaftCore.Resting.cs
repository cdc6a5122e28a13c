namespace Graft.Consensus;

// Quiescence: idle groups stop exchanging heartbeats. This is not in the thesis. The design follows CockroachDB's
// quiescence and TiKV's hibernation, whose known problems shaped the rules in docs/internals/protocol.md, "Quiescence
// (rest)".
public sealed partial class RaftCore
{
    // How long a leader that quiesces early waits for its followers to agree before it asks again, in election
    // timeouts. If the request was lost, the next heartbeat still arrives well before a follower's timeout.
    private const double AgreementWait = 0.4;

    private bool _isResting;

    /// <summary>
    /// Whether the host has so many groups awake that their heartbeats may overload it. The leader then quiesces as
    /// soon as the group is idle, even if replies are slow or a joining member is waiting.
    /// </summary>
    internal bool QuiescesEarly { get; set; }

    /// <summary>
    /// Whether the group is quiesced, meaning that heartbeats are neither sent nor expected. The host reports peer
    /// liveness with <see cref="Vouch"/>, and calls <see cref="Wake"/> when a peer goes silent. A message, proposal or
    /// read for the group also ends quiescence.
    /// </summary>
    public bool IsResting => _isResting;

    /// <summary>
    /// Reports that a peer is alive. Any message from the peer counts, including messages for other groups.
    /// </summary>
    /// <param name="node">The peer.</param>
    /// <param name="heardAt">
    /// When the message arrived, by this node's clock. The message must come from the incarnation that the peer had
    /// when this core quiesced.
    /// </param>
    /// <param name="now">The current time.</param>
    /// <remarks>
    /// Has an effect only while this core is quiesced. The safety of the log and of reads does not depend on this call,
    /// which postpones a follower's election timeout and a leader's quorum check but confirms neither a round nor a
    /// lease. On a leader, the call also extends the time for which the node counts itself as the only leader.
    /// </remarks>
    public void Vouch(NodeId node, Instant heardAt, Instant now)
    {
        Observe(now);
        if (!_isResting || heardAt > now)
        {
            return;
        }

        if (_leader is { } leader)
        {
            if (leader.Tracker.Find(node) is { } progress)
            {
                progress.LastContact = Instant.Later(progress.LastContact, heardAt);
                if (progress.Support.IsQuiesced)
                {
                    progress.Support.FollowedAt = Instant.Later(progress.Support.FollowedAt, heardAt);
                }

                if (Planted.VouchConfirmsRound)
                {
                    progress.Support.ConfirmedRound = leader.Rounds.Start(heardAt);
                    leader.LeaseFromRound = 1;
                }
            }
        }
        else if (_follower?.Leader == node)
        {
            _leaderHeardAt = Instant.Later(_leaderHeardAt, heardAt);
            _electionAt = Instant.Later(_electionAt, heardAt + _electionTimeout);
        }
    }

    /// <summary>
    /// Returns what this core assumes about a peer's liveness while quiesced. A follower depends on its leader, and a
    /// leader on all members.
    /// </summary>
    public Reliance RelianceOn(NodeId peer)
    {
        if (!_isResting || peer == _self)
        {
            return Reliance.None;
        }

        return _leader is not { } leader ? (_follower?.Leader == peer ? Reliance.Present : Reliance.None)
            : leader.Tracker.Find(peer) is not { } progress ? Reliance.None
            : IsUnreachable(progress) ? Reliance.Absent
            : Reliance.Present;
    }

    /// <summary>
    /// Ends quiescence, if the core is quiesced. The host calls this when it stops hearing from a peer that the core
    /// relies on.
    /// </summary>
    public void Wake(Instant now)
    {
        Observe(now);
        WakeUp(isAnswered: false);
    }

    /// <param name="isAnswered">
    /// Whether the waking event already causes a message to the leader, which shows the leader that we are awake.
    /// </param>
    private void WakeUp(bool isAnswered)
    {
        if (!_isResting)
        {
            return;
        }

        _isResting = false;
        if (_leader is { } leader)
        {
            // Followers may already be awake and expecting heartbeats.
            leader.HeartbeatAt = _now;
            leader.BusyAt = _now;
            leader.QuiesceRound = 0;

            // Pauses go undetected while quiesced, so earlier rounds can't support a lease.
            OnPause(leader);
        }
        else if (!isAnswered && _follower is { Leader: { } known } follower)
        {
            // Wake the leader, which would otherwise stay silent until we campaigned. We might even win that election
            // with the vote of the node that woke us.
            SendState(known, follower);
        }
    }

    // Records local activity on the leader, which ends quiescence and restarts the idle period.
    private void MarkBusy(LeaderState leader)
    {
        WakeUp(isAnswered: true);
        leader.BusyAt = _now;
        leader.QuiesceRound = 0;
    }

    // Whether the group has been idle long enough to request quiescence in this heartbeat round.
    private bool ShouldQuiesce(LeaderState leader)
    {
        if (_options.RestAfter is not { } after)
        {
            return false;
        }

        if (!IsIdle(leader))
        {
            leader.BusyAt = _now;
        }

        TimeSpan idle = _now - leader.BusyAt;
        return idle >= after || (QuiescesEarly && idle >= _options.Heartbeat);
    }

    // Only an agreement in the newest round counts. With a round trip above the heartbeat interval, each new round
    // would discard the agreements to the last, so an overloaded node could never shed its heartbeats.
    private bool AwaitsAgreement(LeaderState leader)
    {
        if (
            !QuiescesEarly
            || leader.QuiesceRound == 0
            || _now - leader.Rounds.StartedNoEarlierThan(leader.QuiesceRound)
                >= _options.ElectionTimeout * AgreementWait
            || !IsIdle(leader)
        )
        {
            return false;
        }

        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress.Support.ConfirmedRound < leader.QuiesceRound && !IsUnreachable(progress))
            {
                return true;
            }
        }

        return false;
    }

    // A joining member that declines its promotion wakes the leader when it accepts, and the host wakes the leader when
    // an unreachable member returns. A new node may decline for as long as it takes to copy all of its groups.
    private bool HasPromotionDue(LeaderState leader)
    {
        if (!leader.HasJoining || !QuiescesEarly)
        {
            return leader.HasJoining;
        }

        foreach (Member member in _memberships.Latest.Members)
        {
            if (
                member.Role == MemberRole.Joining
                && leader.Tracker.Find(member.Id) is { StateLag.IsHalted: false } progress
                && !IsUnreachable(progress)
            )
            {
                return true;
            }
        }

        return false;
    }

    private void TryQuiesce(LeaderState leader)
    {
        if (leader.QuiesceRound == 0 || !IsIdle(leader))
        {
            return;
        }

        foreach (Progress progress in leader.Tracker.All)
        {
            // An unreachable member can't agree. The host wakes us when it returns.
            if (
                progress != leader.Self
                && progress.QuiescedIn != leader.QuiesceRound
                && !IsUnreachable(progress)
                && !Planted.RestsWithoutFollowers
            )
            {
                return;
            }
        }

        foreach (Progress progress in leader.Tracker.All)
        {
            progress.Support.IsQuiesced = progress.QuiescedIn == leader.QuiesceRound;
        }

        leader.QuiesceRound = 0;
        _isResting = true;
    }

    private bool IsIdle(LeaderState leader)
    {
        bool isSettled =
            _commit == _log.Last.Index
            && (Unapplied == LogIndex.Zero || IsHalted)
            && HasOwnTermCommit(leader)
            && leader.NoticeAt == Instant.Never
            && leader is { Transfer: null, OpenMembership: null, IsAbdicating: false, IsLeaseRevoked: false }
            && !HasPromotionDue(leader);
        if (!isSettled || !HasNoPendingWork || !HasQuorumContact(leader) || HasVoterWithShorterTimeout(leader))
        {
            return false;
        }

        foreach (Progress progress in leader.Tracker.All)
        {
            if (
                progress != leader.Self
                && !IsUnreachable(progress)
                && !HasEverything(progress)
                && !Planted.RestsWithoutFollowers
            )
            {
                return false;
            }
        }

        return true;
    }

    // During the grace period after a pause, a node without a quorum remains leader. If the group quiesced then, the
    // node would never step down.
    private bool HasQuorumContact(LeaderState leader) =>
        _now - leader.Tracker.QuorumContact() < _options.ElectionTimeout || Planted.RestsWithoutQuorum;

    private bool HasEverything(Progress progress) =>
        progress is { State: ProgressState.Replicate, AwaitsHostFor: 0 }
        && progress.Match == _log.Last.Index
        && progress.CommitSent == _commit
        && progress.Inflights.Count == 0;

    private bool IsUnreachable(Progress progress) => _now - progress.LastContact >= _options.ElectionTimeout;

    // Whether no operation is outstanding. Applies to both leader and follower.
    private bool HasNoPendingWork =>
        _pendingReads.Count == 0
        && _repair is null
        && _receiving is null
        && _handover is null
        && _transferResult is null
        && _persist.Outstanding == 0
        && !HasUnsubmitted
        && _heldMessages.Count == 0
        && _durable == _log.Last.Index;

    // A follower quiesces only when it has stored the leader's whole log, knows the log to be committed, and has
    // applied every entry, because a quiesced follower reports no further progress. A follower with a halted state
    // machine also quiesces, and wakes the leader on resuming.
    private bool MayQuiesce(in Message heartbeat, FollowerState follower) =>
        heartbeat.Commit == _log.Last.Index
        && _commit == _log.Last.Index
        && (Unapplied == LogIndex.Zero || IsHalted)
        && HasNoPendingWork
        && !follower.IsAcknowledgementOwed
        && !follower.CampaignsOnceDurable;
}
