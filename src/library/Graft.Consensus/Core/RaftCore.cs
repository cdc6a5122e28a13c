namespace Graft.Consensus;

/// <summary>
/// The Raft protocol for one group on one node: consumes inputs and produces a <see cref="Ready"/>.
/// </summary>
/// <remarks>
/// <para>
/// The core is deterministic: the same inputs in the same order produce the same outputs. Time is passed as an
/// argument, and randomness comes from a seed. The core handles indexes and terms, never payloads. It never blocks and
/// is not thread-safe; a host that serializes calls needs no lock. Time must be monotonic: passing an earlier time than
/// before is a host bug, and throws <see cref="InvariantViolationException"/>.
/// </para>
/// <para>
/// The host supplies any number of inputs (<see cref="Step"/>, <see cref="Propose(ReadOnlySpan{int}, Instant)"/>,
/// <see cref="Persisted"/>, <see cref="Tick"/>, …), then calls <see cref="TakeReady"/> and performs the work returned.
/// The host must call <see cref="Tick"/> when <see cref="NextDeadline"/> is reached. Inputs supplied together are
/// handled in one Ready, which is the only form of batching.
/// </para>
/// <para>
/// docs/internals/protocol.md lists each rule with its implementation, thesis section and test. T is the election
/// timeout.
/// </para>
/// <code>
///            no leader heard for [T, 1.5 T)          quorum of pre-votes             quorum of votes
/// Follower ---------------------------> PreCandidate -----------------> Candidate -----------------> Leader
///    ^  ^                                |  |                             |                            |
///    |  +------ rejected, or a leader ---+  | (again each timeout)        |                            |
///    |           heard                      +-----------------------------+                            |
///    +------ higher term; quorum not heard for T; removed; transfer or disk stall -----------------------+
/// </code>
/// </remarks>
public sealed partial class RaftCore
{
    // Far above any valid term, index or count, yet low enough that the sum of two can't overflow.
    private const ulong NumberLimit = 1UL << 62;
    private const ulong EntriesPerMessageLimit = 1UL << 24;

    // The largest term increase accepted from one message, so that a corrupt message cannot exhaust the term space.
    // Real clusters never reach this limit (2^32 elections at one per millisecond take seven weeks), so even a node at
    // term 0 can learn any real term.
    private const ulong TermJumpMax = 1UL << 32;

    private readonly RaftOptions _options;
    private TimeSpan _shortestTimeout;
    private readonly NodeId _self;
    private readonly SeededRandom _random;
    private readonly TermRuns _log;
    private readonly MembershipLog _memberships;
    private readonly RefusalCounts _refusals = new();

    private Term _term;
    private NodeId? _votedFor;
    private LogIndex _commit;
    private LogKind _logKind;
    private Snapshot? _snapshot;
    private TermHistory _history;
    private Repair? _repair;
    private bool _isStopped;

    // Exactly one of _follower, _candidate and _leader is set, and determines the role.
    private FollowerState? _follower;

    // The term in which we were last a follower, and the index up to which our log was known to match that term's
    // leader.
    private EntryId _verified;
    private CandidateState? _candidate;
    private LeaderState? _leader;

    private Instant _now;
    private Instant _electionAt;
    private Instant _wakeAt = Instant.Never;

    /// <summary>
    /// When we last heard from a leader, or restarted. We don't vote against that leader for an election timeout
    /// afterwards, even across term and role changes, except in a leadership transfer (thesis §4.2.3).
    /// </summary>
    private Instant _leaderHeardAt;

    /// <summary>Creates a core in the follower role from the state on disk.</summary>
    /// <param name="options">The options, which are checked by <see cref="RaftOptions.Validate"/>.</param>
    /// <param name="restored">The state read from disk, all of which must be durable.</param>
    /// <param name="now">The current time.</param>
    /// <exception cref="ArgumentException">
    /// An option is out of range, or the restored state is inconsistent.
    /// </exception>
    public RaftCore(RaftOptions options, RestoredState restored, Instant now)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(restored);
        options.Validate();
        RestoredStateCheck.ThrowIfInvalid(restored);
        _options = options;
        _shortestTimeout = options.ElectionTimeout;
        _self = options.Node;
        _random = new SeededRandom(options.Seed);
        _now = now;

        _log = new TermRuns(restored.LogStart);
        foreach (TermRun run in restored.Log)
        {
            _log.Append(run.Term, run.Last - run.First + 1);
        }

        _memberships = new MembershipLog(restored.MembershipAtStart.Index, restored.MembershipAtStart.Membership);
        foreach ((LogIndex index, Membership membership) in restored.Memberships)
        {
            _memberships.Append(index, membership);
        }

        _snapshot = restored.Snapshot;
        if (_snapshot is { } snapshot && !_log.Contains(snapshot.Last))
        {
            // The log ends before the snapshot or conflicts with the snapshot, so we crashed between the two steps of
            // an install. The snapshot is committed and the conflicting entries are not. The first persist request
            // completes the install.
            _log.Reset(snapshot.Last);
            _memberships.Reset(snapshot.MembershipIndex, snapshot.Membership);
            (_install, _installResetsLog) = (snapshot, true);
        }

        _history = _submittedHistory = restored.History;
        IsHistoryConfirmed = _history.Records.IsEmpty;
        _logKind = restored.HardState.Log;
        _term = restored.HardState.Term;
        _votedFor = restored.HardState.VotedFor;
        if (_snapshot is { } covered && covered.Last.Term > _term)
        {
            // The host stores snapshots separately, and we crashed before the snapshot's term was persisted. We can't
            // have sent any message in that term, so raising our term is safe.
            RaiseTerm(covered.Last.Term);
        }

        LogIndex floor = LogIndex.Max(_log.Base.Index, _snapshot?.Last.Index ?? LogIndex.Zero);
        _commit = LogIndex.Max(floor, LogIndex.Min(restored.HardState.Commit, _log.Last.Index));

        _repair = restored.Lost is null ? null : new Repair(restored.Lost, _self, now + options.LostVoteWait);
        _durable = _log.Last.Index;
        _submitted = _log.Last.Index;
        if (_repair is not null)
        {
            // The repair may already be complete: we crashed before recording the completion, or a snapshot covers the
            // lost entries.
            TryEndRepair();
        }

        // A leader's lease may rely on a reply that we sent before the restart. We don't remember which leader, so act
        // as if we had just heard from one (thesis §6.4.1, extended to crashes).
        bool hasPast = _term > Term.Zero && !Planted.RestartForgetsLease;
        _leaderHeardAt = hasPast ? now : Instant.DistantPast;
        _follower = new FollowerState(leader: null, Incarnation.Unknown, _commit);
        _publishedMembership = _memberships.Latest;
        StartElectionTimer();
    }

    /// <summary>The ID of this node.</summary>
    public NodeId Id => _self;

    /// <summary>The highest term that this node has seen. Never decreases.</summary>
    public Term Term => _term;

    /// <summary>The candidate that this node voted for in the current term, or null.</summary>
    public NodeId? VotedFor => _votedFor;

    /// <summary>The role of this node in the current term.</summary>
    public Role Role =>
        _leader is not null ? Role.Leader
        : _candidate is null ? Role.Follower
        : _candidate.IsPreVote ? Role.PreCandidate
        : Role.Candidate;

    /// <summary>
    /// The leader of the current term, which may be this node, or null if unknown. Never the leader of an earlier term.
    /// </summary>
    public NodeId? Leader => _leader is not null ? _self : _follower?.Leader;

    /// <summary>The terms of the log's entries.</summary>
    public TermRuns Log => _log;

    /// <summary>Whether the log stores payloads. A node that stores only headers never becomes leader.</summary>
    public LogKind LogKind => _logKind;

    /// <summary>The highest index known to be committed. Never decreases.</summary>
    public LogIndex CommitIndex => _commit;

    /// <summary>The highest index that is durable on this node.</summary>
    public LogIndex DurableIndex => _durable;

    /// <summary>
    /// Whether the newest entry is durable on this leader or any follower. Always true on a node that is not the
    /// leader.
    /// </summary>
    public bool IsNewestStored
    {
        get
        {
            LogIndex newest = _log.Last.Index;
            if (_durable >= newest || _leader is null)
            {
                return true;
            }

            foreach (Progress progress in _leader.Tracker.All)
            {
                if (progress.Match >= newest)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>The effective configuration: the last one in the log, committed or not.</summary>
    public Membership Membership => _memberships.Latest;

    /// <summary>
    /// The index of the effective configuration. Pass this as the expected index to <see cref="ProposeMembership"/>.
    /// </summary>
    public LogIndex MembershipIndex => _memberships.LatestIndex;

    /// <summary>
    /// Returns the configuration in effect at <paramref name="index"/>, for a snapshot that ends there.
    /// </summary>
    public Membership MembershipAt(LogIndex index, out LogIndex appendedAt) => _memberships.At(index, out appendedAt);

    /// <summary>The newest snapshot that this node has; null if it has none.</summary>
    public Snapshot? NewestSnapshot => _snapshot;

    /// <summary>
    /// Whether this node is recovering lost entries that it may have acknowledged. During the repair the node doesn't
    /// campaign, and votes only for candidates known to have those entries.
    /// </summary>
    public bool IsRepairing => _repair is not null;

    /// <summary>
    /// Whether this node's log is known to belong to the group's current history, as far as that can be checked. Until
    /// then, the host must not offer its snapshots to other nodes, which identify them only by term and index.
    /// </summary>
    internal bool IsHistoryConfirmed { get; set; }

    /// <summary>When <see cref="Tick"/> is due, as of the last <see cref="TakeReady"/>.</summary>
    public Instant NextDeadline => _wakeAt;

    /// <summary>Processes a message from a peer. Never throws, even for a malformed message.</summary>
    public StepOutcome Step(in Message message, Instant now)
    {
        Observe(now);
        StepOutcome outcome = Admit(message);
        if (outcome == StepOutcome.Accepted)
        {
            // The reply to a message of an earlier term may be addressed to an earlier incarnation of the leader, and
            // then doesn't wake the leader.
            WakeUp(
                isAnswered: message.Kind is MessageKind.AppendEntries or MessageKind.Heartbeat
                    && message.Term >= _term
                    && message.Round > 0
                    && message.From == Leader
            );
            outcome = Dispatch(message);
        }

        if (outcome != StepOutcome.Accepted)
        {
            _refusals.Record(outcome, message.From, now);
        }

        return outcome;
    }

    /// <summary>
    /// Runs the timers. Call this when <see cref="NextDeadline"/> is reached; earlier calls do nothing.
    /// </summary>
    public void Tick(Instant now)
    {
        Observe(now);
        if (_isStopped)
        {
            return;
        }

        if (_isResting)
        {
            return;
        }

        ExpireReads();
        if (_leader is not null)
        {
            TickLeader(_leader);
        }
        else
        {
            TickHandover();
            if (now >= _electionAt)
            {
                OnElectionTimeout();
            }
            else if (_follower is { Leader: { } leader } follower && now >= follower.RepeatWakeUpAt)
            {
                SendState(leader, follower);
            }
        }
    }

    // The only place where _now advances. The host must supply a monotonic clock.
    private void Observe(Instant now)
    {
        Invariant.Check(now >= _now, now, _now);
        _now = now;
        if (_leader is not null && now > _wakeAt + _options.PauseBound)
        {
            OnPause(_leader);
            _wakeAt = now;
        }
    }

    // Checks that the message is well-formed and addressed to this node and incarnation.
    private StepOutcome Admit(in Message m)
    {
        if (_isStopped)
        {
            return StepOutcome.Stopped;
        }

        if (m.Cluster != _options.Cluster)
        {
            return StepOutcome.ForeignCluster;
        }

        if (m.To != _self)
        {
            return StepOutcome.NotForUs;
        }

        if (m.From == _self)
        {
            return StepOutcome.FromSelf;
        }

        if (
            !MessageCheck.IsWellFormed(m, NumberLimit, EntriesPerMessageLimit)
            || m.Term.Value > _term.Value + TermJumpMax
        )
        {
            return StepOutcome.Malformed;
        }

        if (
            m.ToIncarnation != Incarnation.Unknown
            && m.ToIncarnation != _options.Incarnation
            && !Planted.OldIncarnationsBelieved
        )
        {
            return OnOtherIncarnation(m);
        }

        return StepOutcome.Accepted;
    }

    // If the leader addresses our previous incarnation, reply with the current one. Otherwise we would drop that
    // leader's messages forever.
    private StepOutcome OnOtherIncarnation(in Message m)
    {
        if (m.ToIncarnation < _options.Incarnation)
        {
            if (m.Term > _term && m.Kind is (MessageKind.AppendEntries or MessageKind.Heartbeat))
            {
                // We lost our term too. Adopt the leader's term, or the leader would ignore our reply as stale and
                // never learn our new incarnation.
                BecomeFollower(m.Term, leader: null);
            }

            if (
                m.Term < _term
                && m.Kind is (MessageKind.AppendEntries or MessageKind.InstallSnapshot or MessageKind.Heartbeat)
            )
            {
                // The sender is a deposed leader. Report our term despite the old incarnation, or the sender would keep
                // leading the other nodes while we stayed leaderless in a higher term forever.
                OnTermBehind(m);
            }
            else if (m.Kind == MessageKind.AppendEntries)
            {
                Send(
                    Draft(MessageKind.AppendEntriesReply, m) with
                    {
                        Reason = MessageReason.OtherIncarnation,
                        Last = m.Previous.Index,
                        Sequence = m.Sequence,
                    }
                );
            }
            else if (m.Kind == MessageKind.Heartbeat)
            {
                Send(Draft(MessageKind.HeartbeatReply, m) with { Reason = MessageReason.OtherIncarnation });
            }
        }

        return StepOutcome.OtherIncarnation;
    }

    private StepOutcome Dispatch(in Message m)
    {
        switch (m.Kind)
        {
            case MessageKind.PreVote:
                return HandlePreVote(m);
            case MessageKind.RequestVote:
                return HandleRequestVote(m);
            case MessageKind.PreVoteReply when m.IsGranted || m.Term < _term:
                return HandlePreVoteReply(m);
            case MessageKind.RequestVoteReply when m.Term < _term:
                // A voter that rejects because of leader stickiness replies with its own, lower term. The sequence
                // number identifies the campaign.
                _lateVotes.RecordReply(m, _now);
                return m.IsGranted ? StepOutcome.Stale : HandleRequestVoteReply(m);
        }

        if (m.Term < _term)
        {
            return OnTermBehind(m);
        }

        bool isFromLeader =
            m.Kind
            is MessageKind.AppendEntries
                or MessageKind.Heartbeat
                or MessageKind.InstallSnapshot
                or MessageKind.TimeoutNow;
        if (m.Term > _term)
        {
            // Trust leaders and candidates, which may have become members through entries that we lack. We send no
            // requests to non-members, so ignore their replies.
            if (!isFromLeader && !_memberships.Latest.Contains(m.From))
            {
                return StepOutcome.NotMember;
            }

            // Any message with a higher term makes us step down (thesis §3.3). From a rejection we adopt only the term:
            // the sender's vote has no bearing on ours.
            if (
                _candidate is { } candidate
                && m.Sequence == candidate.Campaign
                && m.Kind is MessageKind.PreVoteReply or MessageKind.RequestVoteReply
            )
            {
                RecordVote(candidate, m);
            }

            BecomeFollower(m.Term, leader: null);
        }

        if (isFromLeader)
        {
            return HandleFromLeader(m);
        }

        return m.Kind switch
        {
            MessageKind.PreVoteReply => HandlePreVoteReply(m),
            MessageKind.RequestVoteReply => HandleRequestVoteReply(m),
            MessageKind.AppendEntriesReply => HandleAppendEntriesReply(m),
            MessageKind.HeartbeatReply => HandleHeartbeatReply(m),
            MessageKind.InstallSnapshotReply => HandleInstallSnapshotReply(m),
            MessageKind.ReadIndex => HandleReadIndex(m),
            _ => HandleReadIndexReply(m),
        };
    }

    // Handles a message from an earlier term. A deposed leader gets the new term, and so steps down. Late replies are
    // dropped.
    private StepOutcome OnTermBehind(in Message m)
    {
        switch (m.Kind)
        {
            case MessageKind.AppendEntries or MessageKind.InstallSnapshot:
                Send(
                    Draft(MessageKind.AppendEntriesReply, m) with
                    {
                        Reason = MessageReason.TermBehind,
                        Last = m.Previous.Index,
                        Sequence = m.Sequence,
                    }
                );
                return StepOutcome.Accepted;
            case MessageKind.Heartbeat:
                Send(Draft(MessageKind.HeartbeatReply, m) with { Reason = MessageReason.TermBehind });
                return StepOutcome.Accepted;
            case MessageKind.ReadIndex:
                // The sender has an old term, and must learn the new one from the leader, not from a read reply.
                Send(
                    Draft(MessageKind.ReadIndexReply, m) with
                    {
                        Reason = MessageReason.NotLeader,
                        Sequence = m.Sequence,
                    }
                );
                return StepOutcome.Accepted;
            default:
                return StepOutcome.Stale;
        }
    }

    private StepOutcome HandleFromLeader(in Message m)
    {
        if (_leader is not null || (_follower?.Leader is { } known && known != m.From))
        {
            return StepOutcome.SecondLeader;
        }

        // Compare before accepting the leader, because a follower requests read indexes from any leader that it knows.
        if (m.History is { } history)
        {
            if (_history.Follow(history, m.Term, _log, _commit) is not { } common)
            {
                return StepOutcome.ContradictsCommitted;
            }

            _history = common;
        }

        IsHistoryConfirmed = true;
        if (_follower?.Leader is null)
        {
            BecomeFollower(_term, m.From);
        }

        _follower!.LeaderIncarnation = m.FromIncarnation;
        if (m.Round > 0)
        {
            _follower.RepeatWakeUpAt = Instant.Never;
            _follower.HasAgreedToQuiesce = false;
        }

        // Any message from the leader counts as contact, even an append that we reject. Otherwise a follower that is
        // far behind would campaign while catching up.
        (_leaderHeard, _leaderHeardAt) = (m.From, _now);
        _electionAt = _now + _electionTimeout;
        (_isRetired, _hasGivenWay) = (false, false);
        return m.Kind switch
        {
            MessageKind.AppendEntries => HandleAppendEntries(m, _follower),
            MessageKind.Heartbeat => HandleHeartbeat(m, _follower),
            MessageKind.InstallSnapshot => HandleInstallSnapshot(m, _follower),
            _ => HandleTimeoutNow(m, _follower),
        };
    }
}
