namespace Graft.Consensus;

// Elections: thesis §3.4 (election), §3.6.1 (election restriction), §4.2.3 (stickiness), §9.6 (pre-vote), §3.10
// (transfer).
public sealed partial class RaftCore
{
    private readonly LateVotes _lateVotes = new();
    private TimeSpan _electionTimeout;
    private ulong _campaigns;
    private CampaignReport? _lastCampaign;

    // When we cast the vote that is not durable yet, or Instant.Never.
    private Instant _votePendingSince = Instant.Never;

    /// <summary>
    /// Starts a campaign now instead of at the election timeout. The campaign still begins with a pre-vote.
    /// </summary>
    /// <returns>
    /// False, with no effect, if this node is the leader, is already campaigning or may not campaign.
    /// </returns>
    /// <remarks>
    /// A node does not campaign within an election timeout of hearing from a leader: that leader's lease relies on the
    /// node's replies, and a self-vote would violate the lease like any other vote. To replace a live leader, transfer
    /// leadership. A node that starts with a nonzero term also waits an election timeout, even without hearing from a
    /// leader, because replies sent before the restart are not remembered. This includes a node that starts from
    /// <see cref="RestoredState.Founding"/>, whose term is already 1 and which is indistinguishable from a restarted
    /// one.
    /// </remarks>
    public bool Campaign(Instant now)
    {
        Observe(now);
        if (_isStopped || _leader is not null || _candidate is not null || IsSticky)
        {
            return false;
        }

        // Dropping the entries that a full disk rejected also drops any configuration among them, which may change
        // whether this node can campaign.
        DropRefused();
        if (!MayCampaign)
        {
            return false;
        }

        return TryBecomePreCandidate();
    }

    /// <summary>
    /// Called before each campaign other than a transfer's. If it returns false, the campaign is postponed until
    /// <see cref="ResumeCampaign"/>. Null permits every campaign.
    /// </summary>
    internal Func<bool>? HostPermitsCampaign { get; set; }

    /// <summary>
    /// Whether a campaign waits for the host's permission. Whatever restarts the election timer, such as a leader's
    /// message or a vote for another node, ends the wait.
    /// </summary>
    internal bool IsCampaignPostponed => _follower is not null && !_isStopped && _electionAt == Instant.Never;

    /// <summary>Starts the postponed campaign, if this node may still campaign.</summary>
    internal void ResumeCampaign(Instant now)
    {
        Observe(now);
        if (IsCampaignPostponed)
        {
            // SkipsCampaign has already permitted this campaign, and would refuse if asked again.
            ResetElectionTimer();
            if (!HasStalledDisk)
            {
                Campaign(now);
            }
        }
    }

    /// <summary>Whether a voter has rejected the running pre-vote, which may still wait for other voters.</summary>
    internal bool IsPreVoteRejected =>
        _candidate is { IsPreVote: true }
        && _lastCampaign!.Answers.Any(static answer => answer.Reason != MessageReason.None);

    // A stalled disk would hold back our vote requests, and every timeout would add to the backlog.
    private bool HasStalledDisk => _now - _persist.WaitingSince >= _options.ElectionTimeout || IsVoteDelayed;

    /// <summary>
    /// Like <see cref="Campaign"/>, but also repeats a pre-vote that a voter rejected because of leader stickiness. Has
    /// no effect if this node would be a poor leader.
    /// </summary>
    internal void CampaignEarly(Instant now)
    {
        Observe(now);
        if (IsPoorLeader)
        {
            return;
        }

        if (
            _candidate is { IsPreVote: true }
            && _lastCampaign!.Answers.Any(static answer => answer.Reason == MessageReason.LeaderAlive)
        )
        {
            BecomeFollower(_term, leader: null);
        }

        Campaign(now);
    }

    /// <summary>
    /// Whether to skip the first campaign after losing a leader, because the host expects another node to campaign.
    /// </summary>
    internal bool YieldsFirstCampaign { get; set; }

    private bool IsYielding =>
        YieldsFirstCampaign && _now < _leaderHeardAt + (_options.ElectionTimeout * 2) && HasOtherCandidates();

    /// <summary>
    /// Whether this node may campaign. The node must be a voter that stores payloads, either in the effective
    /// configuration or, while that configuration is uncommitted, in the last committed one.
    /// </summary>
    /// <remarks>
    /// The second case matters when a leader crashes while being removed or demoted: its log may be the only one that
    /// can win, although the newest configuration no longer counts the node (thesis §4.2.2). The commit index may be
    /// stale after the crash, but a configuration is never appended before the previous one is committed.
    /// </remarks>
    private bool MayCampaign =>
        _repair is null
        && !_isRetired
        && !_awaitsGap
        && !LacksSpaceForCommitted
        && (MayLead(_memberships.Latest) || MayLead(LastSettledMembership) || Planted.AnybodyCampaigns);

    private Membership LastSettledMembership =>
        _memberships.At(_memberships.LatestIndex > _commit ? _memberships.LatestIndex.Previous : _commit, out _);

    // Check both role and log kind: a former witness has no payloads to serve, regardless of the configuration.
    private bool MayLead(Membership membership) =>
        _logKind != LogKind.HeadersOnly && membership.Find(_self) is { IsVoter: true, IsWitness: false };

    /// <summary>
    /// Leader stickiness: whether we are the leader, or heard from one or restarted within the last election timeout.
    /// We don't vote for another node during that time, except in a leadership transfer.
    /// </summary>
    private bool IsSticky =>
        _leader is not null || (_now < _leaderHeardAt + _options.ElectionTimeout && !Planted.NoStickiness);

    // No other node holds a lease once a configuration with only our vote is known to be committed: either we committed
    // it ourselves, or a leader did and thereby stepped down (thesis §4.2.2).
    private void StartElectionTimer()
    {
        ResetElectionTimer();
        if (
            _options.SoleVoterDelayMax is { } delay
            && IsSoleVoter(_memberships.Latest)
            && IsSoleVoter(LastSettledMembership)
        )
        {
            _electionAt = Instant.Earlier(_electionAt, _now + delay);
        }
    }

    private bool IsSoleVoter(Membership membership)
    {
        foreach (Member member in membership.Members)
        {
            if (member.IsVoter && member.Id != _self)
            {
                return false;
            }
        }

        return MayLead(membership);
    }

    private void ResetElectionTimer()
    {
        // Randomize on every reset, so that two nodes that collided once don't keep colliding (thesis §3.4).
        TimeSpan least = _options.ElectionTimeout;
        _electionTimeout = Planted.TimeoutNotRandom ? least : _random.Next(least, least * 1.5);
        _electionAt = _now + _electionTimeout;
    }

    private void OnElectionTimeout()
    {
        if (_candidate is { IsPreVote: false } candidate && MayCampaign && IsOpen(candidate))
        {
            // Ask again, so that a lost message or a restarted voter costs no more time than with a new campaign.
            if (candidate.AskedAt != Instant.Never)
            {
                RequestVotes(MessageKind.RequestVote, candidate, _term);
            }

            ResetElectionTimer();
            return;
        }

        bool isDiskStalled = HasStalledDisk;
        DropRefused();
        if (MayCampaign && !isDiskStalled && !IsYielding && !SkipsCampaign())
        {
            TryBecomePreCandidate();
            return;
        }

        if (_candidate is not null || _follower!.Leader is not null)
        {
            BecomeFollower(_term, leader: null);
        }

        ResetElectionTimer();
    }

    // Whether votes still count. A new campaign would only repeat the fsyncs that this one is waiting for, so this one
    // is lengthened. A split vote does need a new term, and so gets only the time that votes are known to take.
    private bool IsOpen(CandidateState candidate) =>
        _now < candidate.TimesOutAt
        || (
            _now < candidate.AskedAt + _options.CampaignTimeMax
            && (!candidate.HasRival || _now < candidate.TimesOutAt + OwnDiskAllowance + LateVoteAllowance)
            && !Planted.CampaignNeverLengthens
        );

    private TimeSpan OwnDiskAllowance => _options.AllowanceFor(_persist.Latency);

    private TimeSpan LateVoteAllowance => _options.AllowanceFor(_lateVotes.Delay);

    // The vote requests have only now been sent, so the campaign's time starts here.
    private void CountOwnVote(CandidateState candidate)
    {
        if (candidate.AskedAt == Instant.Never)
        {
            _electionAt = _now + _electionTimeout;
            (candidate.AskedAt, candidate.TimesOutAt) = (_now, _electionAt);
            _lateVotes.RecordRequest(candidate.Campaign, _now);
        }

        candidate.Tally.Record(_self, granted: true);
        ConcludeCampaign(candidate);
    }

    // Our vote has only now been sent, and the candidate may need other votes from equally slow disks.
    private void OnVoteDurable()
    {
        if (IsVoteDelayed && _follower is { Leader: null })
        {
            _electionAt = _now + _electionTimeout + OwnDiskAllowance;
        }

        _votePendingSince = Instant.Never;
    }

    private bool IsVoteDelayed => _now - _votePendingSince >= _options.SlowWrite;

    private bool TryBecomePreCandidate()
    {
        if (HostPermitsCampaign?.Invoke() == false)
        {
            BecomeFollower(_term, leader: null);
            _electionAt = Instant.Never;
            return false;
        }

        LeaveRole();
        CandidateState candidate = StartCampaign(isPreVote: true, isTransfer: false);
        RequestVotes(MessageKind.PreVote, candidate, _term.Next);
        candidate.Tally.Record(_self, granted: true);
        ConcludeCampaign(candidate);
        return true;
    }

    private void BecomeCandidate(bool isTransfer)
    {
        LeaveRole();
        RaiseTerm(_term.Next);
        SetVote(_self);
        CandidateState candidate = StartCampaign(isPreVote: false, isTransfer);

        // Our own vote, like any other, counts only once it is durable. This step's persist request writes the vote.
        candidate.OwnVoteIn = _persist.NextSequence;
        RequestVotes(MessageKind.RequestVote, candidate, _term);
        if (Planted.OwnVoteCountsBeforeDurable)
        {
            candidate.Tally.Record(_self, granted: true);
            ConcludeCampaign(candidate);
        }
    }

    private CandidateState StartCampaign(bool isPreVote, bool isTransfer)
    {
        _campaigns++;
        _candidate = new CandidateState(isPreVote, isTransfer, _campaigns);
        _lastCampaign = new CampaignReport(_now, isPreVote ? _term.Next : _term);
        ResetElectionTimer();
        return _candidate;
    }

    private void RequestVotes(MessageKind kind, CandidateState candidate, Term term)
    {
        // The log position that we advertise must survive a crash: a vote won on entries still in memory could elect a
        // leader whose log then shrinks. So both pre-vote and vote requests wait for all writes issued so far.
        ulong persistSequence = HasUnsubmitted ? _persist.NextSequence : _persist.NextSequence - 1;
        foreach (Member member in _memberships.Latest.Members)
        {
            if (member.Id != _self && member.IsVoter && candidate.Tally.TryReopen(member.Id))
            {
                var request = Draft(kind, member.Id, Incarnation.Unknown) with
                {
                    Flags = candidate.IsTransfer ? MessageFlags.Transfer : MessageFlags.None,
                    Term = term,
                    Entry = _log.Last,
                    Sequence = candidate.Campaign,
                };
                SendAfter(Planted.CandidateSpeaksBeforeDurable ? 0 : persistSequence, request);
            }
        }
    }

    // A pre-vote is only a query (thesis §9.6). Even a grant leaves our term, vote and election timer unchanged.
    private StepOutcome HandlePreVote(in Message m)
    {
        // Repairing takes precedence: a node that is asking for our term must learn that our term was lost. A grant
        // that waited behind a delayed vote would be sent with that vote, and depose the leader that the vote elects.
        MessageReason reason =
            IsTermUnknown ? MessageReason.Repairing
            : m.Term <= _term ? MessageReason.TermBehind
            : IsSticky ? MessageReason.LeaderAlive
            : IsVoteDelayed ? MessageReason.VoteGiven
            : WhyNotVote(m);
        Send(
            Draft(MessageKind.PreVoteReply, m) with
            {
                // A grant carries the requested term. A rejection carries ours, which is how a candidate with an older
                // term catches up.
                Term = reason == MessageReason.None ? m.Term : _term,
                Flags = reason == MessageReason.None ? MessageFlags.Granted : MessageFlags.None,
                Reason = reason,
                Sequence = m.Sequence,
            }
        );
        if (Planted.PreVoteForgetsVote && reason == MessageReason.None)
        {
            _votedFor = null;
        }

        if (Planted.PreVoteCountsAsContact && reason == MessageReason.None)
        {
            _leaderHeardAt = _now;
        }

        return StepOutcome.Accepted;
    }

    private StepOutcome HandleRequestVote(in Message m)
    {
        bool isHeldOff = IsSticky && !m.IsTransfer;
        if (m.Term > _term && !isHeldOff)
        {
            BecomeFollower(m.Term, leader: null);
        }

        // Ignore our own role: we may already be a voter and not know yet (thesis §4.1). Only term, vote, stickiness
        // and log count. Stickiness applies in any term, because a rejection may have raised our term above the
        // leader's since the last contact, and a restart forgets which leader we promised to support. A vote cast
        // before that promise is granted again.
        MessageReason reason =
            m.Term < _term ? MessageReason.TermBehind
            : isHeldOff && (m.Term > _term || _votedFor != m.From) ? MessageReason.LeaderAlive
            : !IsVoteFree(m.From) ? MessageReason.VoteGiven
            : WhyNotVote(m);
        bool granted = reason == MessageReason.None;
        if (granted && _votedFor != m.From)
        {
            if (_candidate is not null)
            {
                // A pre-candidate that votes for another node abandons its own campaign.
                BecomeFollower(_term, leader: null);
            }

            SetVote(m.From);

            // Only a new vote postpones our own election. If a rejection also reset the timer, a node with a stale
            // log could stop every electable node from campaigning.
            ResetElectionTimer();
        }

        // Send holds the reply back until the vote is durable (thesis §3.8).
        Send(
            Draft(MessageKind.RequestVoteReply, m) with
            {
                Flags = granted ? MessageFlags.Granted : MessageFlags.None,
                Reason = reason,
                Sequence = m.Sequence,
            }
        );
        return StepOutcome.Accepted;
    }

    // One vote per term. The same candidate gets the vote again, because our first reply may have been lost (thesis
    // §3.4).
    private bool IsVoteFree(NodeId candidate) =>
        _votedFor == candidate
        || (_votedFor is null && _leader is null && _follower?.Leader is null)
        || Planted.VoteGivenTwice;

    private MessageReason WhyNotVote(in Message m)
    {
        bool isUpToDate = Planted.VoteComparesLengthOnly
            ? m.LastEntry.Index >= _log.Last.Index
            : Planted.VoteIgnoresLog || m.LastEntry.IsAtLeastAsUpToDateAs(LastInElections);
        if (!isUpToDate)
        {
            return IsKnownToBeRemoved(m.From) ? MessageReason.NotMember : MessageReason.LogBehind;
        }

        return _repair is { } repair && repair.Forbids(m.LastEntry) ? MessageReason.Repairing : MessageReason.None;
    }

    private bool IsKnownToBeRemoved(NodeId candidate) =>
        !_memberships.Latest.Contains(candidate) && _memberships.LatestIndex <= _commit;

    private StepOutcome HandlePreVoteReply(in Message m)
    {
        if (_repair is { IsTermUnknown: true } repair)
        {
            return HandleTermReply(repair, m);
        }

        if (_candidate is not { IsPreVote: true } candidate || m.Sequence != candidate.Campaign)
        {
            return StepOutcome.Stale;
        }

        if (m.IsGranted && m.Term != _term.Next)
        {
            return StepOutcome.Stale;
        }

        RecordVote(candidate, m);
        ConcludeCampaign(candidate);
        return StepOutcome.Accepted;
    }

    private StepOutcome HandleRequestVoteReply(in Message m)
    {
        // Count a reply only for the campaign that requested it, or one term could have two leaders. Stop counting when
        // the campaign is over: a voter that has since lost its log has forgotten the vote, and waits only that long
        // before participating again.
        if (_candidate is not { IsPreVote: false } candidate || m.Sequence != candidate.Campaign || !IsOpen(candidate))
        {
            _lateVotes.RecordReply(m, _now);
            return StepOutcome.Stale;
        }

        RecordVote(candidate, m);
        ConcludeCampaign(candidate);
        return StepOutcome.Accepted;
    }

    private void RecordVote(CandidateState candidate, in Message m)
    {
        candidate.Tally.Record(m.From, m.IsGranted);
        candidate.HasRival |= m.Reason == MessageReason.VoteGiven;
        _lastCampaign!.Record(m);
        _leaderHeard = _leaderHeard == m.From ? null : _leaderHeard;
    }

    private void ConcludeCampaign(CandidateState candidate)
    {
        QuorumOutcome outcome = candidate.Tally.Outcome(_memberships.Latest);
        if (outcome == QuorumOutcome.Won)
        {
            if (candidate.IsPreVote)
            {
                BecomeCandidate(isTransfer: false);
            }
            else
            {
                BecomeLeader();
            }
        }
        else if (outcome == QuorumOutcome.Lost)
        {
            // Step down after a lost election, as etcd's library does (not in the thesis). The next campaign starts
            // with a pre-vote, because a candidate that kept raising its term would depose the winner.
            BecomeFollower(_term, leader: null);
        }
    }

    // Also used to step down from any role (thesis §3.3).
    private void BecomeFollower(Term term, NodeId? leader)
    {
        bool wasFollower = _follower is not null;
        LeaveRole();
        if (term > _term)
        {
            RaiseTerm(term);
        }
        else if (Planted.StepDownForgetsVote)
        {
            _votedFor = null;
        }

        if (leader is { } winner)
        {
            ConcludeHandover(winner);
            _lateVotes.Clear();
        }

        // A term has one leader, so entries verified against that leader stay verified for the whole term. The leader
        // won't resend entries that we acknowledged, so if we forgot the verified index we would never learn that the
        // last entry is committed.
        LogIndex verified = _verified.Term == _term ? LogIndex.Max(_commit, _verified.Index) : _commit;
        _follower = new FollowerState(leader, Incarnation.Unknown, verified);
        if (!wasFollower)
        {
            ResetElectionTimer();
        }

        RetryReads();
    }

    private void BecomeLeader()
    {
        LeaveRole();
        ConcludeHandover(_self);
        _lateVotes.Clear();
        var leader = new LeaderState(_options, _log.Last.Index, _now);
        _leader = leader;
        _electionAt = Instant.Never;
        AbandonSnapshot();
        DecideLogKind(LogKind.Full);
        AdoptMembership(leader);
        RememberSilence(leader);

        // Append an entry of our own term so that entries from earlier terms can be committed (thesis §3.6.2, §6.4).
        if (!Planted.NoNoOp)
        {
            AppendOwn(leader, membership: null);
            _history = _history.Begin(_log, _options.RecordsHistory ? _options.Seed : null);
        }

        IsHistoryConfirmed = true;

        // Must precede the first round. These reads still carry follower batch numbers, not round numbers, and if we
        // alone are a quorum the round would confirm them immediately, without a read index.
        RetryReads();

        // Send the first heartbeat in the same step as the win. Any delay risks another election.
        StartRound(leader);
        leader.HeartbeatAt = _now + _options.Heartbeat;
    }

    // Discards all state of the current role, except for a transfer whose outcome is pending.
    private void LeaveRole()
    {
        if (_leader is { } leader)
        {
            RejectRemoteReads();
            OpenHandover(leader);
        }

        if (_candidate is not null)
        {
            DropCampaignMessages();
        }

        _verified = _follower is { } follower ? new EntryId(_term, follower.Verified) : _verified;
        _leader = null;
        _candidate = null;
        _follower = null;
        _isResting = false;
    }

    // The only place where the term changes. Terms only increase. The vote is cleared here and nowhere else: stepping
    // down within a term keeps the vote.
    private void RaiseTerm(Term term)
    {
        Invariant.Check(term > _term, term, _term);
        _term = term;
        _votedFor = null;
        MarkHardStateChanged();
    }

    private void SetVote(NodeId candidate)
    {
        if (_votedFor != candidate)
        {
            Invariant.Check(_votedFor is null || Planted.VoteGivenTwice, _votedFor, candidate);
            _votedFor = candidate;
            if (!Planted.VoteNotPersisted)
            {
                MarkHardStateChanged();
                _votePendingSince = _now;
            }
        }
    }
}
