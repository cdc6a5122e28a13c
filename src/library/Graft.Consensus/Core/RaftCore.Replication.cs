namespace Graft.Consensus;

// Log replication to one follower: thesis §3.5 (consistency check and repair), §10.2.2 (pipelining, flow control), §5
// (snapshots for compacted entries).
public sealed partial class RaftCore
{
    // The next append sequence number, never reused within an incarnation. The host may still report an append from an
    // earlier term in which we were leader, and that append must not be mistaken for a current one.
    private ulong _nextAppend = 1;

    /// <summary>
    /// Returns whether the transport is still delivering appends to a member. Heartbeats overtake such appends, so they
    /// would otherwise appear lost, and retransmissions would fill a slow link.
    /// </summary>
    internal Func<NodeId, bool>? HostIsSending { get; set; }

    /// <summary>
    /// The committed index up to which this node doesn't expect to send any entry again, unless the leader changes or a
    /// member joins or returns.
    /// </summary>
    internal LogIndex SentThrough
    {
        get
        {
            LogIndex through = _commit;
            if (_leader is { } leader && !_isResting)
            {
                foreach (Progress progress in leader.Tracker.All)
                {
                    through = LogIndex.Min(through, progress.Match);
                }
            }

            return through;
        }
    }

    /// <summary>Sends a member its missing entries, within its flow control window.</summary>
    private void Replicate(LeaderState leader, Progress progress)
    {
        while (CanSend(progress))
        {
            if (progress.Next.Previous < _log.Base.Index)
            {
                if (_snapshot is { } snapshot && !Planted.NoSnapshotForLagging)
                {
                    progress.BecomeSnapshot(snapshot, _now);
                }

                break;
            }

            var previous = new EntryId(_log.TermAt(progress.Next.Previous), progress.Next.Previous);
            bool isEmpty = progress.Next > SendableTo(leader, progress);
            if (isEmpty && progress.State == ProgressState.Replicate)
            {
                break;
            }

            SendAppend(leader, progress, previous);
        }

        if (progress is { State: ProgressState.Snapshot, IsOfferDue: true })
        {
            OfferSnapshot(leader, progress);
        }
    }

    // A member that has acknowledged entries has compared the history since it last started.
    private Message Draft(MessageKind kind, Progress progress)
    {
        Message message = Draft(kind, progress.Id, progress.Incarnation);
        if (progress.Match > LogIndex.Zero || _history.Records.IsEmpty)
        {
            return message;
        }

        _history = _history.Commit(_log, _commit);
        return message with { History = _history };
    }

    private bool CanSend(Progress progress) =>
        progress.State switch
        {
            ProgressState.Probe => !progress.Probe.IsInFlight && progress.AwaitsHostFor == 0,
            ProgressState.Replicate => progress.AwaitsHostFor == 0
                && (!progress.Inflights.IsFull || Planted.WindowIgnored)
                && (progress.Next.Value - 1 - progress.Match.Value) < (ulong)_options.WindowEntriesMax,
            _ => false,
        };

    // A learner gets uncommitted entries only once a majority has an entry of this term. Until then, the voter with the
    // best log may hold an earlier leader's promotion of that learner, and need its vote. A learner with newer entries
    // would refuse that vote, and can't campaign itself.
    private LogIndex SendableTo(LeaderState leader, Progress progress)
    {
        LogIndex end = progress.IsNonVoter && !HasOwnTermCommit(leader) ? _commit : _log.Last.Index;
        return progress.IsWitness ? LogIndex.Min(leader.SendableToWitnesses, end) : end;
    }

    private void SendAppend(LeaderState leader, Progress progress, EntryId previous)
    {
        LogIndex last = EndOfRange(
            leader,
            progress,
            previous.Index,
            out long bytes,
            out bool hostClips,
            out Membership? membership
        );
        ulong sequence = _nextAppend++;
        Send(
            Draft(MessageKind.AppendEntries, progress) with
            {
                Flags =
                    (hostClips ? MessageFlags.HostClips : MessageFlags.None)
                    | (progress.IsWitness ? MessageFlags.HeadersOnly : MessageFlags.None),
                Entry = previous,
                Last = last,
                EntriesTerm = last == previous.Index ? Term.Zero : _log.TermAt(last),
                Commit = _commit,
                Round = leader.Rounds.Current,
                Sequence = sequence,
                Bytes = bytes,
                Membership = membership,
            }
        );
        if (progress.IsWitness && last > previous.Index)
        {
            OnSentToWitness(leader, last);
        }

        progress.FirstAppend = progress.FirstAppend == 0 ? sequence : progress.FirstAppend;
        progress.CommitSent = _commit;
        progress.AwaitsHostFor = hostClips ? sequence : 0;
        progress.Awaited = (previous.Index, last);
        if (progress.State == ProgressState.Probe)
        {
            progress.Probe.MarkSent(last, bytes, leader.Rounds.Current);
            return;
        }

        if (progress.Inflights.Count == 0)
        {
            progress.LastAdvance = _now;
        }

        progress.Inflights.Add(last, bytes);
        progress.Next = last.Next;
    }

    // Returns the last index of the next append. An append covers one term, contains at most one configuration (as the
    // last entry), and respects the entry and byte limits.
    private LogIndex EndOfRange(
        LeaderState leader,
        Progress progress,
        LogIndex previous,
        out long bytes,
        out bool hostClips,
        out Membership? membership
    )
    {
        (bytes, hostClips, membership) = (0, false, null);
        LogIndex end = SendableTo(leader, progress);
        if (previous >= end)
        {
            return previous;
        }

        LogIndex first = previous.Next;
        ulong windowFree =
            (ulong)_options.WindowEntriesMax
            - Math.Min((ulong)_options.WindowEntriesMax - 1, previous - progress.Match);
        ulong maxEntries = Math.Min(windowFree, (ulong)_options.MessageEntriesMax);
        LogIndex last = LogIndex.Min(LogIndex.Min(_log.RunAt(first).Last, end), previous + maxEntries);
        if (leader.Sizes.Knows(first))
        {
            long limit = Math.Min(_options.MessageBytesMax, progress.Inflights.BytesFree);
            last = leader.Sizes.Fit(previous, last, limit);
            bytes = leader.Sizes.Between(previous, last);
        }
        else
        {
            hostClips = true;
            bytes = _options.MessageBytesMax;
        }

        if (
            _memberships.LatestIndex >= first
            && _memberships.TryFindFrom(first, out LogIndex at, out Membership? found)
            && at <= last
        )
        {
            membership = found;
            if (at < last && !hostClips)
            {
                bytes = leader.Sizes.Between(previous, at);
            }

            last = at;
        }

        return last;
    }

    /// <summary>
    /// Reports how much of an append the host sent after clipping the range to the byte limit
    /// (<see cref="Message.HostClips"/>), or that nothing could be sent.
    /// </summary>
    /// <param name="to">The recipient.</param>
    /// <param name="sequence">The append's sequence number.</param>
    /// <param name="last">The last index sent, or the index before the range if nothing was sent.</param>
    /// <param name="bytes">The encoded size of the entries sent.</param>
    /// <param name="now">The current time.</param>
    /// <remarks>A late report is ignored if the leader has stopped waiting for that append.</remarks>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The last index is outside the requested range, or the size is negative.
    /// </exception>
    public void ReportSent(NodeId to, ulong sequence, LogIndex last, long bytes, Instant now)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Observe(now);
        if (
            _leader is not { } leader
            || leader.Tracker.Find(to) is not { } progress
            || progress.AwaitsHostFor != sequence
            || sequence == 0
        )
        {
            return;
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(last, progress.Awaited.Previous);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(last, progress.Awaited.Last);
        progress.AwaitsHostFor = 0;
        if (progress.State == ProgressState.Probe)
        {
            progress.Probe.MarkSent(last, bytes, progress.Probe.Round);
        }

        if (progress.State != ProgressState.Replicate || progress.Inflights.Count == 0)
        {
            return;
        }

        if (last > progress.Awaited.Previous)
        {
            // The member may have acknowledged some of these entries in the meantime. Those are no longer in flight.
            progress.Inflights.ClipNewest(last, bytes);
            progress.Inflights.FreeThrough(progress.Match);
            progress.Next = LogIndex.Max(last, progress.Match).Next;
        }
        else
        {
            // Nothing was sent. An immediate retry would spin on an unreadable entry, so wait for the next heartbeat
            // reply.
            progress.BecomeProbe(_nextAppend, _now);
            progress.Probe.IsInFlight = true;
            progress.Probe.Round = leader.Rounds.Current;
        }
    }

    /// <summary>
    /// Reports that the transport lost its connection to a member. The leader stops waiting for the appends in flight.
    /// </summary>
    public void ReportUnreachable(NodeId member, Instant now)
    {
        Observe(now);
        if (
            _leader is { } leader
            && leader.Tracker.Find(member) is { State: ProgressState.Replicate } progress
            && progress != leader.Self
        )
        {
            MarkBusy(leader);
            progress.BecomeProbe(_nextAppend, _now);
            progress.Probe.IsInFlight = true;
            progress.Probe.Round = leader.Rounds.Current;
        }
    }

    // Looks up the progress of a reply's sender and records the contact. Rejects replies from non-members and from
    // earlier incarnations.
    private StepOutcome AcceptReply(in Message m, out LeaderState? leader, out Progress? progress)
    {
        progress = null;
        leader = _leader;
        if (leader is null)
        {
            return StepOutcome.Stale;
        }

        progress = leader.Tracker.Find(m.From);
        if (progress is null)
        {
            return StepOutcome.NotMember;
        }

        if (m.Round > leader.Rounds.Current)
        {
            return StepOutcome.BeyondOurLog;
        }

        if (!progress.AcceptIncarnation(m.FromIncarnation, _log.Last.Index, _now))
        {
            return StepOutcome.OtherIncarnation;
        }

        progress.LastContact = _now;
        return StepOutcome.Accepted;
    }

    private StepOutcome HandleAppendEntriesReply(in Message m)
    {
        StepOutcome outcome = AcceptReply(m, out LeaderState? leader, out Progress? progress);
        if (outcome != StepOutcome.Accepted || m.Reason is MessageReason.OtherIncarnation or MessageReason.TermBehind)
        {
            return outcome;
        }

        if (m.IsGranted ? m.Last > _log.Last.Index : m.Sequence >= _nextAppend)
        {
            return StepOutcome.BeyondOurLog;
        }

        ConfirmRound(leader!, progress!, m.Round);
        if (!m.IsGranted)
        {
            return OnAppendRefused(progress!, m);
        }

        RecordApplied(progress!, m);
        return OnAcknowledged(leader!, progress!, m.Last);
    }

    private StepOutcome OnAcknowledged(LeaderState leader, Progress progress, LogIndex match)
    {
        if (progress.State is ProgressState.Suspect or ProgressState.Unfit)
        {
            return progress.State == ProgressState.Suspect ? StepOutcome.LostAcknowledged : StepOutcome.Stale;
        }

        bool isAdvanced = progress.TryAcknowledge(match, _now);
        switch (progress.State)
        {
            case ProgressState.Probe when isAdvanced || match == progress.Match:
                progress.BecomeReplicate(_nextAppend, _now);
                break;

            // The member is past the compacted prefix, through this snapshot or otherwise. Continue from the log.
            case ProgressState.Snapshot when progress.Match >= _log.Base.Index:
                progress.BecomeReplicate(_nextAppend, _now);
                break;

            // The member has the offered snapshot, but the log has been compacted further. Probing will select the
            // newer snapshot.
            case ProgressState.Snapshot when progress.Match >= progress.Snapshot!.Last.Index:
                progress.BecomeProbe(_nextAppend, _now);
                break;
        }

        UpdatePace(leader, progress);
        if (isAdvanced)
        {
            AdvanceCommit(leader);
        }

        if (progress.CommitSent < LogIndex.Min(_commit, progress.Match))
        {
            // The entries that the member just stored are already committed, but it doesn't know that yet.
            PlanCommitNotice(leader);
        }

        AdvanceTransfer(leader, onlyIfReady: true);
        return StepOutcome.Accepted;
    }

    // Also runs when there are no writes, because the final catch-up round may be empty.
    private void UpdatePace(LeaderState leader, Progress progress)
    {
        progress.Pace.OnReply(progress.Match, _log.Last.Index, _now, _options.ElectionTimeout);
        if (progress is { IsNonVoter: true, State: ProgressState.Replicate })
        {
            LogIndex applied = LogIndex.Min(progress.Match, progress.StateLag.Applied);
            progress.CatchUp.Advance(applied, _log.Last.Index, _now, _options.ElectionTimeout + OwnDiskAllowance);
            PromoteCaughtUp(leader);
        }
    }

    private StepOutcome OnAppendRefused(Progress progress, in Message m)
    {
        if (m.Reason == MessageReason.OtherLogKind)
        {
            return OnOtherLogKind(progress, m);
        }

        // Ignore stale rejections. One that was overtaken by an acknowledgement would undo progress.
        LogIndex rejectedIndex = m.Last;
        bool isCurrent = progress.State switch
        {
            ProgressState.Probe => rejectedIndex == progress.Next.Previous
                && m.Sequence >= progress.AcceptsRefusalsFrom,
            ProgressState.Replicate => rejectedIndex >= progress.Match && m.Sequence >= progress.AcceptsRefusalsFrom,
            _ => false,
        };
        if (!isCurrent || rejectedIndex == LogIndex.Zero)
        {
            return StepOutcome.Stale;
        }

        if (progress.State == ProgressState.Probe && rejectedIndex <= progress.Match)
        {
            progress.BecomeSuspect(_now);
            return StepOutcome.LostAcknowledged;
        }

        progress.LimitHeld(m.Hint.Index);
        LogIndex next = NextAfterRefusal(rejectedIndex, m.Hint);
        progress.BecomeProbe(_nextAppend, _now);
        progress.Next = LogIndex.Max(progress.Match.Next, next);
        return StepOutcome.Accepted;
    }

    // Ignore a reply from before the member was removed and added again.
    private StepOutcome OnOtherLogKind(Progress progress, in Message m)
    {
        if (progress.FirstAppend == 0 || m.Sequence < progress.FirstAppend)
        {
            return StepOutcome.Stale;
        }

        progress.BecomeUnfit(_now);
        return StepOutcome.Accepted;
    }

    // Finds our last entry that the follower may also have: at or below its hint, and of no later term. Always steps
    // back at least one entry, so that probing terminates. A result below our base leads to a snapshot.
    private LogIndex NextAfterRefusal(LogIndex rejectedIndex, EntryId hint)
    {
        if (Planted.RepairStuck)
        {
            return rejectedIndex.Next;
        }

        if (hint.Index < _log.Base.Index || rejectedIndex <= _log.Base.Index)
        {
            return LogIndex.Min(hint.Index.Next, rejectedIndex);
        }

        EntryId agreed = _log.LastAtOrBelow(hint.Index, hint.Term);
        return LogIndex.Min(agreed.Index.Next, rejectedIndex);
    }

    private StepOutcome HandleHeartbeatReply(in Message m)
    {
        StepOutcome outcome = AcceptReply(m, out LeaderState? leader, out Progress? progress);
        if (outcome != StepOutcome.Accepted || m.Reason != MessageReason.None)
        {
            return outcome;
        }

        ConfirmRound(leader!, progress!, m.Round);

        if (progress!.Probe.IsInFlight && HostIsSending?.Invoke(progress.Id) == true)
        {
            progress.Probe.Round = leader!.Rounds.Current;
        }

        // The member is alive. A probe sent before the confirmed round was either lost or is harmless to repeat.
        if (progress.State == ProgressState.Probe && m.Round > progress.Probe.Round)
        {
            progress.Probe.IsInFlight = progress.AwaitsHostFor != 0;
        }

        progress.IsOfferDue = progress.State == ProgressState.Snapshot;
        RecordApplied(progress, m);
        UpdatePace(leader!, progress);
        if (m.IsRest)
        {
            progress.QuiescedIn = m.Round;
            TryQuiesce(leader!);
        }

        return StepOutcome.Accepted;
    }

    private void ConfirmRound(LeaderState leader, Progress progress, ulong round)
    {
        if (round > progress.Support.ConfirmedRound)
        {
            progress.Support.Confirm(round, leader.Rounds.StartedNoEarlierThan(round));
            OnRoundConfirmed(leader);
        }
    }

    // Restarts replication to any follower that has outstanding appends but makes no progress. Heartbeat replies may
    // continue during such a stall, so they don't count as progress.
    private void WatchFollowers(LeaderState leader)
    {
        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress.Inflights.Count > 0 && HostIsSending?.Invoke(progress.Id) == true)
            {
                progress.LastAdvance = _now;
            }

            TimeSpan timeout = _options.ElectionTimeout + _options.AllowanceFor(progress.Pace.SteadyLatency);
            if (progress == leader.Self || _now - progress.LastAdvance < timeout)
            {
                continue;
            }

            bool hasOutstanding = progress.Inflights.Count > 0 || progress.AwaitsHostFor != 0;
            if (progress.State == ProgressState.Replicate && hasOutstanding && !Planted.NoWatchdog)
            {
                progress.BecomeProbe(_nextAppend, _now);
            }
            else if (progress.State == ProgressState.Probe && progress.AwaitsHostFor != 0)
            {
                progress.AwaitsHostFor = 0;
                progress.Probe.IsInFlight = false;
                progress.LastAdvance = _now;
            }
            else if (progress.State == ProgressState.Snapshot && _now - progress.LastAdvance >= _options.SnapshotStall)
            {
                // There may be a newer snapshot by now, or the follower may have obtained the missing entries
                // elsewhere.
                progress.BecomeProbe(_nextAppend, _now);
            }
        }
    }
}
