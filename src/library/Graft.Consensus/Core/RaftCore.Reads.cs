namespace Graft.Consensus;

// Linearizable reads without writing to the log: thesis §6.4, leases §6.4.1.
public sealed partial class RaftCore
{
    private readonly List<ReadIndexRequest> _pendingReads = [];
    private Batch<ReadResult> _readResults = new();

    // The number of pending reads not yet assigned to a round or batch. TakeReady only needs to look for these.
    private int _undispatchedReads;
    private ulong _readBatch;
    private Instant _earliestReadDeadline = Instant.Never;
    private Instant _retryReadsAt = Instant.Never;

    /// <summary>The value of <see cref="ReadFloor"/> while the entries that reads must see aren't in the log.</summary>
    internal static LogIndex UnknownFloor => new(ulong.MaxValue);

    /// <summary>A leader confirms a new read only once this index is committed.</summary>
    internal LogIndex ReadFloor { get; set; }

    /// <summary>Whether reads wait for the host to replace <see cref="UnknownFloor"/>.</summary>
    internal bool HasReadsAwaitingFloor => ReadFloor == UnknownFloor && _undispatchedReads > 0;

    /// <summary>
    /// The lease under which the host may serve reads without calling <see cref="Read"/>, as of the last
    /// <see cref="TakeReady"/>. It ends early if the next input would reveal a pause. The limit is the value of
    /// <see cref="LimitLease"/> that it relies on.
    /// </summary>
    internal (Instant End, LogIndex Index, TimeSpan Limit) Lease =>
        _leader is { QuiesceRound: 0 } leader && !_isStopped && !IsResting
            ? (Instant.Earlier(LeaseEnd(leader), _wakeAt + _options.PauseBound), ReadIndex, _shortestTimeout)
            : (Instant.DistantPast, default, default);

    // The entry that a read must see if it reaches the leader now.
    private LogIndex ReadIndex => LogIndex.Max(_commit, ReadFloor);

    /// <summary>
    /// Requests the log index that a read must wait for (ReadIndex). Every request gets a result in
    /// <see cref="Ready.Reads"/>.
    /// </summary>
    /// <param name="id">Must be unique among the reads in progress.</param>
    /// <param name="level">
    /// The consistency level. Without a valid lease, a lease read is confirmed by a heartbeat round.
    /// </param>
    /// <param name="timeout">
    /// The time after which the read fails if unconfirmed. <see cref="TimeSpan.MaxValue"/> means no timeout.
    /// </param>
    /// <param name="now">The current time.</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// <paramref name="timeout"/> is negative, which includes <c>Timeout.InfiniteTimeSpan</c>.
    /// </exception>
    public void Read(ReadId id, ReadLevel level, TimeSpan timeout, Instant now) =>
        RequestRead(id, level, timeout, ignoresFloor: false, now);

    /// <summary>Requests a read index, optionally without regard to <see cref="ReadFloor"/>.</summary>
    internal void RequestRead(ReadId id, ReadLevel level, TimeSpan timeout, bool ignoresFloor, Instant now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        Observe(now);
        if (_isStopped)
        {
            EndRead(id, ReadOutcome.Stopped);
        }
        else if (_pendingReads.Count >= _options.ReadsPendingMax)
        {
            EndRead(id, ReadOutcome.Overloaded);
        }
        else
        {
            AddRead(
                new ReadIndexRequest(id, null, Incarnation.Unknown, level, _now + timeout, 0, default)
                {
                    IgnoresFloor = ignoresFloor,
                }
            );
        }
    }

    /// <summary>Reports that the host has served reads under <see cref="Lease"/>, so the group isn't idle.</summary>
    internal void ReportLeaseReads()
    {
        if (_leader is { } leader)
        {
            MarkBusy(leader);
        }
    }

    private void AddRead(in ReadIndexRequest read)
    {
        if (_leader is { } leader)
        {
            MarkBusy(leader);
        }
        else
        {
            WakeUp(isAnswered: true);
        }

        _pendingReads.Add(read);
        _undispatchedReads++;
        _earliestReadDeadline = Instant.Earlier(_earliestReadDeadline, read.Deadline);
    }

    private void EndRead(ReadId id, ReadOutcome outcome) =>
        _readResults.Add(new ReadResult(id, outcome, default, default));

    private StepOutcome HandleReadIndex(in Message m)
    {
        if (_leader is null || _pendingReads.Count >= _options.ReadsPendingMax)
        {
            Send(
                Draft(MessageKind.ReadIndexReply, m) with
                {
                    Reason = _leader is null ? MessageReason.NotLeader : MessageReason.Overloaded,
                    Sequence = m.Sequence,
                }
            );
            return StepOutcome.Accepted;
        }

        if (!_memberships.Latest.Contains(m.From))
        {
            return StepOutcome.NotMember;
        }

        ReadLevel level = m.TakesLease ? ReadLevel.Lease : ReadLevel.Linearizable;
        var id = new ReadId(m.Sequence);
        AddRead(
            new ReadIndexRequest(
                id,
                m.From,
                m.FromIncarnation,
                level,
                _now + (_options.ElectionTimeout * 2),
                0,
                default
            )
        );
        return StepOutcome.Accepted;
    }

    private StepOutcome HandleReadIndexReply(in Message m)
    {
        if (_follower is not { } follower || follower.Leader != m.From)
        {
            return StepOutcome.Stale;
        }

        if (m.IsGranted)
        {
            LearnCommit(m.Commit, follower);
        }

        if (!m.IsGranted && m.Reason != MessageReason.Overloaded)
        {
            // The sender has lost leadership. The reads are retried once the next leader is known.
            return StepOutcome.Accepted;
        }

        int kept = 0;
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            if (read.Asker is null && read.Stamp == m.Sequence)
            {
                ReadLevel level = m.TakesLease ? ReadLevel.Lease : ReadLevel.Linearizable;
                _readResults.Add(
                    m.IsGranted
                        ? new ReadResult(read.Id, ReadOutcome.Confirmed, m.Last, level)
                        : new ReadResult(read.Id, ReadOutcome.Overloaded, default, default)
                );
            }
            else
            {
                _pendingReads[kept++] = read;
            }
        }

        bool isKnown = kept < _pendingReads.Count;
        _pendingReads.RemoveRange(kept, _pendingReads.Count - kept);
        return isKnown ? StepOutcome.Accepted : StepOutcome.Stale;
    }

    // Batches all reads since the last Ready into one heartbeat round, or one request per level to the leader.
    private void DispatchReads()
    {
        if (_leader is { } current && _commit >= current.ReadsAwaitCommit)
        {
            OnRoundConfirmed(current);
        }

        if (_undispatchedReads == 0)
        {
            return;
        }

        if (_leader is { } leader)
        {
            if (HasOwnTermCommit(leader) || Planted.ReadBeforeOwnTermCommit)
            {
                DispatchReadsAsLeader(leader);
            }
        }
        else if (_follower is { Leader: { } known } follower)
        {
            RequestReadIndex(follower, known);
        }
    }

    private void DispatchReadsAsLeader(LeaderState leader)
    {
        bool hasLease = HasLease(leader);
        int kept = 0;
        ulong round = 0;
        _undispatchedReads = 0;
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            LogIndex index = read.IgnoresFloor ? _commit : ReadIndex;
            if (read.Stamp == 0 && read.Level == ReadLevel.Lease && hasLease && index == _commit)
            {
                Confirm(read with { Index = index }, ReadLevel.Lease);
                continue;
            }

            if (read.Stamp == 0 && index == UnknownFloor)
            {
                _undispatchedReads++;
            }
            else if (read.Stamp == 0)
            {
                // The round must start after the read arrived. An older round would only confirm leadership before the
                // read began.
                round = round == 0 ? leader.Rounds.Current + (Planted.ReadJoinsOldRound ? 0UL : 1UL) : round;
                read = read with { Stamp = round, Index = index };
            }

            _pendingReads[kept++] = read;
        }

        _pendingReads.RemoveRange(kept, _pendingReads.Count - kept);
        if (round > 0 && !Planted.ReadJoinsOldRound)
        {
            StartRound(leader);
        }
        else
        {
            OnRoundConfirmed(leader);
        }
    }

    private void RequestReadIndex(FollowerState follower, NodeId leader)
    {
        ulong linearizable = ++_readBatch;
        ulong lease = ++_readBatch;
        bool anyLinearizable = false;
        bool anyLease = false;
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            if (read.Stamp == 0)
            {
                bool takesLease = read.Level == ReadLevel.Lease;
                anyLease |= takesLease;
                anyLinearizable |= !takesLease;
                _pendingReads[i] = read with { Stamp = takesLease ? lease : linearizable };
            }
        }

        _undispatchedReads = 0;

        // Time the retry from the oldest request that may be lost. New reads don't postpone it.
        _retryReadsAt = Instant.Earlier(_retryReadsAt, _now + _options.ElectionTimeout);
        if (anyLinearizable)
        {
            Send(DraftReadIndex(follower, leader, linearizable, MessageFlags.None));
        }

        if (anyLease)
        {
            Send(DraftReadIndex(follower, leader, lease, MessageFlags.Lease));
        }
    }

    private Message DraftReadIndex(FollowerState follower, NodeId leader, ulong batch, MessageFlags flags) =>
        new()
        {
            Kind = MessageKind.ReadIndex,
            Flags = flags,
            Cluster = _options.Cluster,
            From = _self,
            FromIncarnation = _options.Incarnation,
            To = leader,
            ToIncarnation = follower.LeaderIncarnation,
            Term = _term,
            Sequence = batch,
        };

    /// <summary>
    /// Shortens leases because another node has a shorter election timeout, and so may help elect a new leader sooner.
    /// </summary>
    /// <param name="least">
    /// The shortest election timeout of all voters. This node's own timeout is used if shorter. Pass zero to disable
    /// leases when the clock is unreliable.
    /// </param>
    /// <remarks>A higher limit applies only to later rounds, because earlier promises were shorter.</remarks>
    public void LimitLease(TimeSpan least)
    {
        TimeSpan limit = least < _options.ElectionTimeout ? least : _options.ElectionTimeout;
        if (limit > _shortestTimeout && _leader is { } leader)
        {
            leader.LeaseFromRound = leader.Rounds.Current + 1;
        }

        _shortestTimeout = limit;
    }

    /// <summary>
    /// Whether a read may be served without a heartbeat round: a quorum confirmed a round that started less than a
    /// lease duration ago, and won't elect another leader until after the lease expires.
    /// </summary>
    private bool HasLease(LeaderState leader) => _now < LeaseEnd(leader);

    private Instant LeaseEnd(LeaderState leader)
    {
        if (leader.IsLeaseRevoked || !HasOwnTermCommit(leader))
        {
            return Instant.DistantPast;
        }

        ulong round = leader.Tracker.ConfirmedRound();
        Instant start = Planted.LeaseFromAnswer ? leader.Tracker.QuorumContact() : leader.Rounds.StartedAt(round);
        TimeSpan duration = Planted.LeaseIgnoresDrift
            ? _options.ElectionTimeout * 1.5
            : _options.LeaseOf(_shortestTimeout);
        return round >= leader.LeaseFromRound ? start + duration : Instant.DistantPast;
    }

    // The process may have paused since the last round, so only later rounds can establish a lease.
    private void OnPause(LeaderState leader)
    {
        leader.LeaseFromRound = leader.Rounds.Current + 1;
        foreach (Progress progress in leader.Tracker.All)
        {
            progress.Pace.OnPause(_now);
        }

        // Replies that arrived during the pause are still unread, so delay the quorum check. Otherwise every leader
        // whose host was suspended would step down. Allow this once per quorum contact, so that repeated pauses can't
        // postpone the check forever.
        Instant contact = leader.Tracker.QuorumContact();
        if (contact > leader.ExcusedContact)
        {
            leader.ExcusedContact = contact;
            leader.QuorumCheckFrom = _now + new TimeSpan(_options.ElectionTimeout.Ticks / 2);
        }
    }

    /// <summary>
    /// Reports that the host detected a process pause, using a clock that the core does not read. Invalidates the
    /// current lease.
    /// </summary>
    public void PauseDetected(Instant now)
    {
        Observe(now);
        if (_leader is { } leader)
        {
            OnPause(leader);
        }
    }

    private void OnRoundConfirmed(LeaderState leader)
    {
        leader.ReadsAwaitCommit = null;
        if (_pendingReads.Count == 0)
        {
            return;
        }

        ulong confirmed = leader.Tracker.ConfirmedRound();
        if (Planted.ReadsNotConfirmed)
        {
            confirmed = ulong.MaxValue;
        }

        int kept = 0;
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            bool isConfirmed = read.Stamp > 0 && read.Stamp <= confirmed;
            if (isConfirmed && read.Index <= _commit)
            {
                Confirm(read, ReadLevel.Linearizable);
                continue;
            }

            // An uncommitted index may never be reached, so it must not be given to the reader.
            _pendingReads[kept++] = read;
            if (isConfirmed)
            {
                leader.ReadsAwaitCommit = LogIndex.Min(leader.ReadsAwaitCommit ?? read.Index, read.Index);
            }
        }

        _pendingReads.RemoveRange(kept, _pendingReads.Count - kept);
    }

    private void Confirm(in ReadIndexRequest read, ReadLevel level)
    {
        if (read.Asker is not { } requester)
        {
            _readResults.Add(new ReadResult(read.Id, ReadOutcome.Confirmed, read.Index, level));
            return;
        }

        Send(
            Draft(MessageKind.ReadIndexReply, requester, read.AskerIncarnation) with
            {
                Flags = MessageFlags.Granted | (level == ReadLevel.Lease ? MessageFlags.Lease : MessageFlags.None),
                Last = read.Index,
                Commit = _commit,
                Sequence = read.Id.Value,
            }
        );
    }

    // Local reads survive a leader change. Retrying them on the next leader only makes them fresher than required.
    private void RetryReads()
    {
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            _pendingReads[i] = _pendingReads[i] with { Stamp = 0 };
        }

        _undispatchedReads = _pendingReads.Count;
        _retryReadsAt = Instant.Never;
    }

    private void RejectRemoteReads()
    {
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            if (read.Asker is { } requester)
            {
                Send(
                    Draft(MessageKind.ReadIndexReply, requester, read.AskerIncarnation) with
                    {
                        Reason = MessageReason.NotLeader,
                        Sequence = read.Id.Value,
                    }
                );
            }
        }

        _pendingReads.RemoveAll(static read => read.Asker is not null);
        _undispatchedReads = Math.Min(_undispatchedReads, _pendingReads.Count);
    }

    private void ExpireReads()
    {
        if (_now >= _retryReadsAt)
        {
            RetryReads();
        }

        if (_now < _earliestReadDeadline)
        {
            return;
        }

        _earliestReadDeadline = Instant.Never;
        int kept = 0;
        int undispatched = 0;
        for (int i = 0; i < _pendingReads.Count; i++)
        {
            ReadIndexRequest read = _pendingReads[i];
            if (_now < read.Deadline || Planted.ReadsNeverExpire)
            {
                _earliestReadDeadline = Instant.Earlier(_earliestReadDeadline, read.Deadline);
                undispatched += read.Stamp == 0 ? 1 : 0;
                _pendingReads[kept++] = read;
            }
            else if (read.Asker is null)
            {
                EndRead(read.Id, Leader is null ? ReadOutcome.NoLeader : ReadOutcome.TimedOut);
            }
        }

        _pendingReads.RemoveRange(kept, _pendingReads.Count - kept);
        _undispatchedReads = undispatched;
        _retryReadsAt = kept == 0 ? Instant.Never : _retryReadsAt;
    }

    private void EndReads(ReadOutcome outcome)
    {
        foreach (ReadIndexRequest read in _pendingReads)
        {
            if (read.Asker is null)
            {
                EndRead(read.Id, outcome);
            }
        }

        _pendingReads.Clear();
        _undispatchedReads = 0;
        _earliestReadDeadline = Instant.Never;
        _retryReadsAt = Instant.Never;
    }
}
