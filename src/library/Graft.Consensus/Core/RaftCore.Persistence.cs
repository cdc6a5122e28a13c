namespace Graft.Consensus;

// Issues persist requests, and holds back the messages that depend on them (thesis §3.8, §10.2.1;
// docs/internals/protocol.md, "Durability").
public sealed partial class RaftCore
{
    private readonly PersistQueue _persist = new();
    private readonly List<(ulong Behind, Message Message)> _heldMessages = [];
    private Batch<Message> _outbox = new();

    private LogIndex _durable;

    // The last index on disk once all persist requests issued so far have completed.
    private LogIndex _submitted;
    private LogIndex? _truncateAfter;
    private Snapshot? _install;
    private bool _installResetsLog;
    private bool _isHardStateDirty;

    // A changed history needs no write of its own: it only has to be durable together with the entries of its terms.
    private TermHistory? _submittedHistory;

    // Sequence number of the persist request that makes the current term and vote durable; 0 if they already are.
    private ulong _hardStateIn;

    // Sequence number of the persist request that makes the log kind durable.
    private ulong _logKindIn;

    /// <summary>
    /// The limit on messages that wait for durability. Further ones are dropped, which looks like message loss to the
    /// peer.
    /// </summary>
    private const int HeldMessagesMax = 1024;

    private bool HasUnsubmitted =>
        _isHardStateDirty
        || _submitted < LogIndex.Min(_log.Last.Index, _storable)
        || _truncateAfter is not null
        || _install is not null;

    /// <summary>Reports that an fsync covering the receipt's persist request has succeeded.</summary>
    /// <returns>False, with no effect, if the receipt matches no outstanding request.</returns>
    public bool Persisted(PersistReceipt receipt, Instant now)
    {
        Observe(now);
        if (_isStopped || !_persist.Complete(receipt))
        {
            return false;
        }

        LogIndex before = _durable;
        bool isAdvanced = false;
        while (_persist.TryAdvance(now, out EntryId last, out LogIndex ceiling))
        {
            isAdvanced = true;

            // Entries that a pending truncation will remove don't count as durable, whether or not the truncation has
            // been issued yet.
            LogIndex durableThrough = LogIndex.Min(last.Index, LogIndex.Min(ceiling, _truncateAfter ?? last.Index));
            if (Planted.LateReceiptCounts)
            {
                durableThrough = last.Index;
            }

            if (_install is not null && _installResetsLog)
            {
                continue;
            }

            _durable = LogIndex.Max(_durable, LogIndex.Min(durableThrough, _log.Last.Index));
        }

        if (isAdvanced)
        {
            OnDurable(before);
        }

        return true;
    }

    /// <summary>
    /// Reports that a log write or fsync failed, so durability can no longer be trusted. A leader asks its best
    /// successor, if there is one, to campaign. The core then stops permanently.
    /// </summary>
    public void StorageFailed(Instant now)
    {
        Observe(now);
        if (_isStopped)
        {
            return;
        }

        // isLeaving makes the best follower campaign immediately, even with a shorter log. Without this transfer,
        // followers that still consider us leader would reject each other for an election timeout.
        if (_leader is { } leader)
        {
            NodeId? successor = BestSuccessor(leader);
            if (successor is { } target)
            {
                SendTimeoutNow(leader, target, isLeaving: true);
            }

            BecomeFollower(_term, leader: null);
        }

        BecomeFollower(_term, leader: null);
        _heldMessages.Clear();
        _isStopped = true;
        _electionAt = Instant.Never;

        // Fail all pending operations, which could never complete.
        EndReads(ReadOutcome.Stopped);
        EndHandover(TransferOutcome.Stopped);
    }

    private void OnDurable(LogIndex before)
    {
        UpdateDiskFull();
        ReleaseHeldMessages();
        if (_persist.CompletedThrough >= _hardStateIn && !_isHardStateDirty)
        {
            _hardStateIn = 0;
            OnVoteDurable();
        }

        if (_repair is not null)
        {
            TryEndRepair();
        }

        if (_leader is { } leader)
        {
            // A disk that finishes its work this quickly isn't limited by its bandwidth.
            if (_persist.Outstanding == 0 && _persist.Latency.Ticks < _options.ElectionTimeout.Ticks / 50)
            {
                leader.ClearDiskWork();
            }
            else if (_persist.WasBacklogged)
            {
                // The state machine writes the same data again, at the same bandwidth.
                leader.ExtendDiskWork(Instant.Earlier(_now + _persist.Latency, _now + _options.CampaignTimeMax));
            }

            if (_durable > before && leader.Self is { } self && self.TryAcknowledge(_durable, _now))
            {
                AdvanceCommit(leader);
            }
        }
        else if (_candidate is { IsPreVote: false } candidate && _persist.CompletedThrough >= candidate.OwnVoteIn)
        {
            CountOwnVote(candidate);
        }
        else if (_follower is { } follower)
        {
            Acknowledge(follower);
            if (follower.CampaignsOnceDurable && _durable == _log.Last.Index)
            {
                BecomeCandidate(isTransfer: true);
            }
        }
    }

    private void MarkHardStateChanged()
    {
        _isHardStateDirty = true;
        _hardStateIn = _persist.NextSequence;
    }

    // The log kind is set only once, and is persisted in the same request as the first entries. No message depends on
    // the kind alone.
    private void DecideLogKind(LogKind kind)
    {
        if (_logKind == LogKind.Undecided)
        {
            _logKind = kind;
            _isHardStateDirty = true;
            _logKindIn = _persist.NextSequence;
        }
    }

    private Message Draft(MessageKind kind, in Message request) =>
        Draft(kind, request.From, request.FromIncarnation) with
        {
            Round = Confirmable(request.Round),
        };

    private Message Draft(MessageKind kind, NodeId to, Incarnation toIncarnation) =>
        new()
        {
            Kind = kind,
            Cluster = _options.Cluster,
            From = _self,
            FromIncarnation = _options.Incarnation,
            To = to,
            ToIncarnation = toIncarnation,
            Term = _term,
        };

    // Every message implies that we are in the message's term, so all messages wait until the term and vote are
    // durable. A single rule is safer than a list of exceptions.
    private void Send(in Message message) => SendAfter(_hardStateIn, message);

    private void SendAfter(ulong persistSequence, in Message message)
    {
        if (message.Term == Term.Zero)
        {
            // The term was lost with the log, or this node never had one. Every node rejects a message with term 0, and
            // the peer will retry.
            return;
        }

        if (
            persistSequence <= _persist.CompletedThrough
            || (Planted.VoteLeavesBeforeDurable && message.Kind == MessageKind.RequestVoteReply)
        )
        {
            _outbox.Add(message);
        }
        else if (_heldMessages.Count < HeldMessagesMax)
        {
            _heldMessages.Add((persistSequence, message));
        }
    }

    private void ReleaseHeldMessages()
    {
        int kept = 0;
        for (int i = 0; i < _heldMessages.Count; i++)
        {
            (ulong persistSequence, Message message) = _heldMessages[i];
            if (persistSequence <= _persist.CompletedThrough)
            {
                _outbox.Add(message);
            }
            else
            {
                _heldMessages[kept++] = _heldMessages[i];
            }
        }

        _heldMessages.RemoveRange(kept, _heldMessages.Count - kept);
    }

    // Drops the unsent vote requests of a finished campaign.
    private void DropCampaignMessages() =>
        _heldMessages.RemoveAll(held => held.Message.Kind is MessageKind.PreVote or MessageKind.RequestVote);

    private void IssuePersistOrder(Ready ready)
    {
        if (_isStopped || !HasUnsubmitted)
        {
            return;
        }

        bool resetsLog = _install is not null && _installResetsLog;
        LogIndex first = LogIndex.Max(_submitted, _log.Base.Index).Next;
        EntryId last = EntryAt(LogIndex.Max(first.Previous, LogIndex.Min(_log.Last.Index, _storable)));
        var order = new PersistOrder(
            _persist.NextSequence,
            _isHardStateDirty ? new HardState(_term, _votedFor, _commit, _logKind) : null,
            _install,
            resetsLog,
            _truncateAfter,
            first,
            last
        )
        {
            History = ReferenceEquals(_history, _submittedHistory) ? null : _history,
        };
        LogIndex ceiling = resetsLog ? LogIndex.Zero : _truncateAfter ?? new LogIndex(ulong.MaxValue);
        AddRuns(ready, first, last.Index);
        _persist.Add(order, ceiling, _now);
        ready.Persist = order;
        _submitted = last.Index;
        _submittedHistory = _history;
        _truncateAfter = null;
        _install = null;
        _installResetsLog = false;
        _isHardStateDirty = false;
    }

    private void AddRuns(Ready ready, LogIndex first, LogIndex last)
    {
        LogIndex index = first;
        while (index <= last)
        {
            TermRun run = _log.RunAt(index);
            ready.Runs.Add(new TermRun(run.Term, index, LogIndex.Min(run.Last, last)));
            index = run.Last.Next;
        }
    }
}
