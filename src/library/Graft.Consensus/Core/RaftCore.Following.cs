namespace Graft.Consensus;

// The follower role: receiving entries (thesis §3.5), acknowledging durable entries (§3.8), learning the commit index
// (§3.5).
public sealed partial class RaftCore
{
    private StepOutcome HandleAppendEntries(in Message m, FollowerState follower)
    {
        if (IsOfOtherLogKind(m))
        {
            Send(
                Draft(MessageKind.AppendEntriesReply, m) with
                {
                    Reason = MessageReason.OtherLogKind,
                    Last = m.Previous.Index,
                    Sequence = m.Sequence,
                }
            );
            return StepOutcome.Accepted;
        }

        if (_repair is { } repair && m.ToIncarnation == _options.Incarnation)
        {
            repair.RecordCommit(m.Term, m.Commit);

            // This node may already store all committed entries, in which case the repair can complete now.
            TryEndRepair();
        }

        RecordLeaderCommit(m.Commit);
        EntryId previous = m.Previous;
        if (previous.Index < _commit)
        {
            // Every leader has all committed entries, so the logs match up to our commit index, even where our log is
            // compacted. A lookup would treat a compacted index as a conflict and truncate the later entries.
            LogIndex shared = LogIndex.Min(_commit, m.Last);
            if (shared > previous.Index && shared >= _log.Base.Index && _log.TermAt(shared) != m.EntriesTerm)
            {
                return StepOutcome.ContradictsCommitted;
            }

            // An append without entries can reveal a conflict too.
            if (m.EntryCount == 0 && previous.Index >= _log.Base.Index && !_log.Contains(previous))
            {
                return StepOutcome.ContradictsCommitted;
            }

            if (m.Last <= _commit)
            {
                OweAcknowledgement(follower, m);
                return StepOutcome.Accepted;
            }

            previous = new EntryId(_log.TermAt(_commit), _commit);
        }
        else if (!_log.Contains(previous) && !Planted.PreviousNotChecked)
        {
            if (previous.Index == _commit)
            {
                return StepOutcome.ContradictsCommitted;
            }

            RefuseAppend(m, previous);
            return StepOutcome.Accepted;
        }

        AppendReceived(m, LogIndex.Min(previous.Index, _log.Last.Index));
        follower.Verified = LogIndex.Max(follower.Verified, LogIndex.Min(m.Last, _log.Last.Index));

        // Must precede the reply, which reports how many committed entries are not yet applied.
        LearnCommit(m.Commit, follower);
        if (m.EntryCount > 0)
        {
            PersistRemoval();
        }

        OweAcknowledgement(follower, m);
        return StepOutcome.Accepted;
    }

    // A removed voter receives further entries if it is added again. Store the commit index together with them, or a
    // restart would let the node campaign with a current log (MayCampaign) while it is not a member. A voter that then
    // lost its vote wouldn't wait for that campaign (Repair.HaveAllReplied).
    private void PersistRemoval()
    {
        _isHardStateDirty |=
            !_memberships.At(_commit, out LogIndex appendedAt).Contains(_self)
            && appendedAt > _log.Base.Index
            && MayLead(_memberships.At(appendedAt.Previous, out _));
    }

    // Detects payloads sent to a headers-only log, or the reverse. The headers match, so no other check would notice:
    // our acknowledgement would count as a full copy, and we might later be elected to serve data that we never stored.
    private bool IsOfOtherLogKind(in Message m) => _logKind != LogKind.Undecided && _logKind != KindOf(m);

    private static LogKind KindOf(in Message m) => m.HeadersOnly ? LogKind.HeadersOnly : LogKind.Full;

    // Only an entry with a different term is a conflict, and only a conflict truncates the log. An older, shorter
    // duplicate of an append matches and must leave the later entries intact, because they have been acknowledged
    // (thesis §3.5).
    private void AppendReceived(in Message m, LogIndex previous)
    {
        LogIndex? conflict = _log.FirstConflict(previous, m.Last, m.EntriesTerm);
        if (Planted.ConflictIgnored)
        {
            conflict = null;
        }

        if (Planted.MatchingSuffixTruncated && m.EntryCount > 0 && previous < _log.Last.Index && previous >= _commit)
        {
            conflict = previous.Next;
        }

        if (conflict is { } first)
        {
            TruncateAfter(first.Previous);
        }

        if (m.Last > _log.Last.Index)
        {
            DecideLogKind(KindOf(m));
            _log.Append(
                Planted.ConflictIgnored ? Max(m.EntriesTerm, _log.Last.Term) : m.EntriesTerm,
                m.Last - _log.Last.Index
            );
            if (m.Membership is { } membership)
            {
                _memberships.Append(m.Last, membership);
            }

            if (_follower is { } follower)
            {
                follower.CampaignsOnceDurable = false;
            }
        }
    }

    private static Term Max(Term left, Term right) => left > right ? left : right;

    private void TruncateAfter(LogIndex last)
    {
        Invariant.Check(last >= _commit || Planted.MatchingSuffixTruncated, last, _commit);
        _log.TruncateAfter(last);
        if (!Planted.TruncationKeepsMembership)
        {
            _memberships.TruncateAfter(last);
        }

        if (_submitted > last)
        {
            _submitted = last;
            _truncateAfter = LogIndex.Min(last, _truncateAfter ?? last);
        }

        _durable = LogIndex.Min(_durable, last);
        ForgetRefusals();
        if (_follower is { } follower)
        {
            follower.Verified = LogIndex.Min(follower.Verified, last);
        }
    }

    private void RefuseAppend(in Message m, EntryId previous)
    {
        // The hint is the last entry at which the logs may still match: at or below the rejected index, and of no later
        // term. This lets the leader skip a whole term per reply.
        EntryId hint = _log.LastAtOrBelow(previous.Index, previous.Term);
        Send(
            Draft(MessageKind.AppendEntriesReply, m) with
            {
                Reason = MessageReason.LogMismatch,
                Entry = hint.Index < _commit ? new EntryId(_log.TermAt(_commit), _commit) : hint,
                Last = previous.Index,
                Sequence = m.Sequence,
            }
        );
    }

    private void OweAcknowledgement(FollowerState follower, in Message m)
    {
        follower.IsAcknowledgementOwed = true;
        follower.Round = Math.Max(follower.Round, m.Round);
        Acknowledge(follower);
    }

    // Acknowledges entries that are both verified against the leader's log and durable. Otherwise a stale tail could
    // count towards a commit, or a crash could lose acknowledged entries (thesis §3.8).
    private void Acknowledge(FollowerState follower)
    {
        if (!follower.IsAcknowledgementOwed || follower.Leader is not { } leader)
        {
            return;
        }

        LogIndex match = Acknowledgeable(LogIndex.Min(_durable, follower.Verified));
        if (Planted.AcknowledgedBeforeDurable)
        {
            match = follower.Verified;
        }

        if (Planted.AcknowledgesWholeLog)
        {
            match = _durable;
        }

        bool isAll = match >= follower.Verified;
        if (!isAll && match <= follower.Acknowledged)
        {
            return;
        }

        follower.IsAcknowledgementOwed = !isAll;
        follower.Acknowledged = match;
        Send(
            Draft(MessageKind.AppendEntriesReply, leader, follower.LeaderIncarnation) with
            {
                Flags = MessageFlags.Granted | HaltedFlag,
                Last = match,
                Commit = Unapplied,
                Round = Confirmable(follower.Round),
            }
        );
    }

    private StepOutcome HandleHeartbeat(in Message m, FollowerState follower)
    {
        LearnCommit(m.Commit, follower);
        RecordLeaderProgress(m);

        // Round 0 is a commit notice, which needs no reply.
        if (m.Round > 0)
        {
            // Reply before quiescing, so that nothing is outstanding afterwards.
            bool rests = m.IsRest && MayQuiesce(m, follower);
            Send(
                Draft(MessageKind.HeartbeatReply, m) with
                {
                    Flags = (rests ? MessageFlags.Rest : MessageFlags.None) | HaltedFlag,
                    Commit = Unapplied,
                }
            );
            _isResting = rests;
            follower.HasAgreedToQuiesce = rests;
            AdvanceRepair(follower);
        }

        return StepOutcome.Accepted;
    }

    /// <summary>
    /// Marks an entry as committed because a persistent state machine applied it before a restart. The stored commit
    /// index may be lower than that entry's index. Does nothing if the log does not contain the entry.
    /// </summary>
    public void AppliedBefore(EntryId entry, Instant now)
    {
        Observe(now);
        if (entry.Index <= _commit || !_log.Contains(entry))
        {
            return;
        }

        // Every later leader has this committed entry and all earlier ones (thesis §3.6.3).
        _commit = entry.Index;
        if (_follower is { } follower)
        {
            follower.Verified = LogIndex.Max(follower.Verified, entry.Index);
        }

        OnCommitAdvanced();
    }

    // Never commit beyond the index verified against this leader: our entries after it may have diverged (thesis §3.5).
    private void LearnCommit(LogIndex leaderCommit, FollowerState follower)
    {
        LogIndex commit = LogIndex.Min(
            leaderCommit,
            Planted.CommitBeyondVerified ? _log.Last.Index : follower.Verified
        );
        if (commit > _commit)
        {
            _commit = commit;
            OnCommitAdvanced();
        }
    }

    private void OnCommitAdvanced()
    {
        if (_receiving is { } receiving && receiving.Snapshot.Last.Index <= _commit && !Planted.OldSnapshotInstalled)
        {
            AbandonSnapshot();
        }

        if (_repair is not null)
        {
            TryEndRepair();
            if (IsTermUnknown && _follower is { } follower)
            {
                Acknowledge(follower);
            }
        }
    }
}
