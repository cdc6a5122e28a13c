namespace Graft.Consensus;

// Collects the effects of the inputs into a Ready, the work that the host must do.
public sealed partial class RaftCore
{
    private readonly Ready _ready = new();
    private LogIndex _publishedCommit;
    private (Role Role, Term Term, NodeId? Leader) _publishedLeadership;

    /// <summary>Completes a batch of inputs and returns the work that the host must do.</summary>
    /// <returns>The core's single, reused <see cref="Ready"/>, valid until the next call.</returns>
    public Ready TakeReady(Instant now)
    {
        Observe(now);
        Ready ready = _ready;
        ready.Clear();
        DispatchReads();
        if (_leader is { } leader)
        {
            ReplicateToAll(leader);
        }

        IssuePersistOrder(ready);
        ready.Exchange(ref _outbox, ref _readResults, ref _ownEntries);
        Publish(ready);
        _wakeAt = ComputeNextDeadline();
        return ready;
    }

    /// <summary>
    /// The index up to which outstanding acknowledgements would neither commit an entry nor cause a message before
    /// <see cref="NextDeadline"/>, or zero if there are none. Valid after <see cref="TakeReady"/>.
    /// </summary>
    internal LogIndex IdleAcknowledgements
    {
        get
        {
            if (_leader is not { } leader)
            {
                return LogIndex.Zero;
            }

            bool isOutstanding = false;
            foreach (Progress progress in leader.Tracker.All)
            {
                if (progress == leader.Self || progress.Match >= _commit)
                {
                    continue;
                }

                // The acknowledgement would open the member's window, or schedule a commit notice.
                if (
                    progress.State != ProgressState.Replicate
                    || !CanSend(progress)
                    || (progress.CommitSent < _commit && leader.NoticeAt == Instant.Never)
                )
                {
                    return LogIndex.Zero;
                }

                isOutstanding = true;
            }

            return isOutstanding ? _commit : LogIndex.Zero;
        }
    }

    private void ReplicateToAll(LeaderState leader)
    {
        UpdateCopies(leader);
        bool isCommitSent = true;
        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress != leader.Self)
            {
                Replicate(leader, progress);
                isCommitSent &= progress.CommitSent >= _commit;
            }
        }

        if (isCommitSent)
        {
            leader.NoticeAt = Instant.Never;
        }
        else if (_now >= leader.NoticeAt)
        {
            SendCommitNotices(leader);
        }

        if (leader.IsAbdicating)
        {
            Abdicate(leader);
        }
    }

    // Sends the commit index to followers that haven't learned it from an append. Without writes, the next append may
    // be a long way off.
    private void SendCommitNotices(LeaderState leader)
    {
        LogIndex due = leader.NoticeOf;
        leader.NoticeAt = Instant.Never;
        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress == leader.Self || progress.CommitSent >= LogIndex.Min(_commit, progress.Match))
            {
                continue;
            }

            if (progress.CommitSent < LogIndex.Min(due, progress.Match))
            {
                SendHeartbeat(progress, round: 0, asksRest: false);
            }
            else
            {
                // Appends have been sent since the notice was scheduled, and the next one will probably carry the
                // latest commit index.
                PlanCommitNotice(leader);
            }
        }
    }

    private void PlanCommitNotice(LeaderState leader)
    {
        if (leader.NoticeAt == Instant.Never)
        {
            (leader.NoticeAt, leader.NoticeOf) = (_now + _options.NoticeDelay, _commit);
        }
    }

    private void Publish(Ready ready)
    {
        ready.IsCommitAdvanced = _commit > _publishedCommit;
        ready.Commit = _commit;
        _publishedCommit = _commit;

        (Role, Term, NodeId?) leadership = (Role, _term, Leader);
        ready.IsLeadershipChanged = leadership != _publishedLeadership;
        _publishedLeadership = leadership;
        (ready.Role, ready.Term, ready.Leader) = leadership;

        if (!ReferenceEquals(_publishedMembership, _memberships.Latest))
        {
            _publishedMembership = _memberships.Latest;
            ready.MembershipChange = _publishedMembership;
        }

        ready.Transfer = _transferResult;
        _transferResult = null;
        ready.SnapshotToAbandon = _abandoned;
        _abandoned = null;
        if (_isReceivingNew && _receiving is { } receiving && _persist.CompletedThrough >= _logKindIn)
        {
            // Snapshots are stored separately from the log, so wait until the log kind is durable. If a crash left the
            // snapshot but not the kind, we couldn't determine whether the snapshot contains state.
            _isReceivingNew = false;
            ready.SnapshotToReceive = receiving.Snapshot;
            ready.SnapshotFrom = receiving.From;
        }
    }

    private Instant ComputeNextDeadline()
    {
        if (_isStopped || _isResting)
        {
            return Instant.Never;
        }

        Instant deadline = Instant.Earlier(_earliestReadDeadline, _retryReadsAt);
        if (_leader is { } leader)
        {
            deadline = Instant.Earlier(deadline, Instant.Earlier(leader.HeartbeatAt, leader.NoticeAt));
            return leader.Transfer is { } transfer ? Instant.Earlier(deadline, transfer.Deadline) : deadline;
        }

        deadline = Instant.Earlier(deadline, Instant.Earlier(_electionAt, _follower?.RepeatWakeUpAt ?? Instant.Never));
        return _handover is { } handover ? Instant.Earlier(deadline, handover.Deadline) : deadline;
    }
}
