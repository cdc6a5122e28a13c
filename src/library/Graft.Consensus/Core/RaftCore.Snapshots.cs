namespace Graft.Consensus;

// Snapshots: thesis §5. The core offers, receives, installs and compacts; the host transfers the data.
public sealed partial class RaftCore
{
    private (Snapshot Snapshot, NodeId From, long Bytes)? _receiving;
    private bool _isReceivingNew;
    private EntryId? _abandoned;
    private LogIndex _offeredThrough;

    /// <summary>Whether this node is downloading a snapshot that the leader offered.</summary>
    internal bool IsReceivingSnapshot => _receiving is not null;

    /// <summary>How much of that snapshot is still missing; null if there is no download.</summary>
    internal long? SnapshotBytesMissing =>
        _receiving is { } receiving ? Math.Max(0, receiving.Snapshot.Bytes - receiving.Bytes) : null;

    /// <summary>Whether this node needs a snapshot to catch up. Stays true between failed downloads.</summary>
    internal bool AwaitsSnapshot => _commit < _offeredThrough;

    private void OfferSnapshot(LeaderState leader, Progress progress)
    {
        bool isUnfetched = progress.SnapshotBytes == 0 && _now - progress.LastAdvance >= _options.ElectionTimeout;
        if (isUnfetched && _snapshot!.Last.Index > progress.Snapshot!.Last.Index)
        {
            // The member has fetched none of the older snapshot, which may have been deleted by now. Offer the newest
            // one.
            progress.BecomeSnapshot(_snapshot, _now);
        }

        progress.IsOfferDue = false;
        Send(
            Draft(MessageKind.InstallSnapshot, progress) with
            {
                Flags = progress.IsWitness ? MessageFlags.HeadersOnly : MessageFlags.None,
                Snapshot = progress.Snapshot,
                Round = leader.Rounds.Current,
            }
        );
    }

    /// <summary>
    /// Replaces the snapshot offered to a member with one held by another node. The member requests this after finding
    /// such a snapshot.
    /// </summary>
    /// <param name="member">The member that needs a snapshot.</param>
    /// <param name="held">
    /// The last entry of the other node's snapshot. Pass <see cref="EntryId.Zero"/> to revert to this node's newest
    /// snapshot when the other one is no longer available.
    /// </param>
    /// <param name="bytes">The snapshot's size, used only to report progress.</param>
    /// <param name="now">The current time.</param>
    /// <returns>
    /// False if this node is not the leader, the member needs no snapshot, or the snapshot's last entry is not a
    /// committed entry in our log. The leader needs that entry to determine the snapshot's configuration and to send
    /// the subsequent entries.
    /// </returns>
    public bool OfferInstead(NodeId member, EntryId held, long bytes, Instant now)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Observe(now);
        if (_leader?.Tracker.Find(member) is not { State: ProgressState.Snapshot } progress)
        {
            return false;
        }

        if (held == EntryId.Zero)
        {
            progress.BecomeSnapshot(_snapshot!, _now);
            return true;
        }

        if (held.Index > _commit || held.Index < _log.Base.Index || !_log.Contains(held))
        {
            return false;
        }

        Membership membership = MembershipAt(held.Index, out LogIndex appendedAt);
        progress.BecomeSnapshot(new Snapshot(held, membership, appendedAt, bytes), _now);
        return true;
    }

    private StepOutcome HandleInstallSnapshotReply(in Message m)
    {
        StepOutcome outcome = AcceptReply(m, out LeaderState? leader, out Progress? progress);
        if (outcome != StepOutcome.Accepted)
        {
            return outcome;
        }

        ConfirmRound(leader!, progress!, m.Round);
        if (progress!.State != ProgressState.Snapshot || progress.Snapshot!.Last != m.Entry)
        {
            return StepOutcome.Stale;
        }

        if (m.Reason == MessageReason.OtherLogKind)
        {
            progress.BecomeUnfit(_now);
            return StepOutcome.Accepted;
        }

        if (m.Bytes > progress.SnapshotBytes)
        {
            progress.SnapshotBytes = m.Bytes;
            progress.LastAdvance = _now;
        }

        return StepOutcome.Accepted;
    }

    private StepOutcome HandleInstallSnapshot(in Message m, FollowerState follower)
    {
        Snapshot offered = m.Snapshot!;
        if (IsOfOtherLogKind(m))
        {
            // Reject even if the snapshot would replace our whole log. Accepting would be safe, but that case is
            // unreachable: a leader offers a snapshot only after appends, which we reject.
            Send(
                Draft(MessageKind.InstallSnapshotReply, m) with
                {
                    Reason = MessageReason.OtherLogKind,
                    Entry = offered.Last,
                }
            );
            return StepOutcome.Accepted;
        }

        if (offered.Last.Index <= _commit)
        {
            if (offered.Last.Index >= _log.Base.Index && !_log.Contains(offered.Last))
            {
                return StepOutcome.ContradictsCommitted;
            }

            // We already have everything in the snapshot, so just acknowledge.
            OweAcknowledgement(follower, m);
            return StepOutcome.Accepted;
        }

        if (_log.Contains(offered.Last))
        {
            // A snapshot contains only committed state and we have its last entry, so we have every entry that it
            // covers.
            follower.Verified = LogIndex.Max(follower.Verified, offered.Last.Index);
            OweAcknowledgement(follower, m);
            LearnCommit(offered.Last.Index, follower);
            return StepOutcome.Accepted;
        }

        if (_receiving is null || _receiving.Value.Snapshot.Last != offered.Last)
        {
            AbandonSnapshot();
            DecideLogKind(KindOf(m));
            _receiving = (offered, m.From, 0);
            _offeredThrough = offered.Last.Index;
            _isReceivingNew = true;
        }

        Send(
            Draft(MessageKind.InstallSnapshotReply, m) with
            {
                Reason = MessageReason.Receiving,
                Entry = offered.Last,
                Bytes = _receiving.Value.Bytes,
            }
        );
        return StepOutcome.Accepted;
    }

    /// <summary>
    /// Reports how many bytes of the requested snapshot the host has received. Progress resets the leader's stall
    /// timeout.
    /// </summary>
    public void SnapshotProgress(EntryId snapshot, long bytes, Instant now)
    {
        Observe(now);
        if (_receiving is { } receiving && receiving.Snapshot.Last == snapshot)
        {
            _receiving = receiving with { Bytes = Math.Max(receiving.Bytes, bytes) };
        }
    }

    /// <summary>Reports that the host failed to fetch the snapshot. The next offer restarts the transfer.</summary>
    public void SnapshotFailed(EntryId snapshot, Instant now)
    {
        Observe(now);
        if (_receiving is { } receiving && receiving.Snapshot.Last == snapshot)
        {
            _receiving = null;
            _isReceivingNew = false;
        }
    }

    /// <summary>Reports that the snapshot is complete, verified and durable under its final name.</summary>
    /// <returns>False if the snapshot is no longer needed; the host may delete it.</returns>
    /// <remarks>
    /// The snapshot replaces the state through <see cref="PersistOrder.Install"/> in the next <see cref="Ready"/>. The
    /// log is replaced too, unless it contains the snapshot's last entry. In that case the later entries are kept,
    /// because they may have been acknowledged.
    /// </remarks>
    public bool SnapshotReceived(EntryId snapshot, Instant now)
    {
        Observe(now);
        if (_isStopped || _receiving is not { } receiving || receiving.Snapshot.Last != snapshot)
        {
            return false;
        }

        _receiving = null;
        _isReceivingNew = false;
        if (snapshot.Index <= _commit && !Planted.OldSnapshotInstalled)
        {
            return false;
        }

        Install(receiving.Snapshot);
        return true;
    }

    private void Install(Snapshot snapshot)
    {
        bool keepsLog =
            (
                _log.Contains(snapshot.Last)
                || (Planted.InstallKeepsConflictingLog && snapshot.Last.Index < _log.Last.Index)
            ) && !Planted.InstallDropsMatchingLog;
        if (!keepsLog)
        {
            ReplaceLog(snapshot);
        }

        _install = snapshot;
        _snapshot = snapshot;
        _commit = LogIndex.Max(_commit, snapshot.Last.Index);
        if (_follower is { } follower)
        {
            follower.Verified = LogIndex.Max(follower.Verified, snapshot.Last.Index);
            follower.IsAcknowledgementOwed = true;
            follower.CampaignsOnceDurable = false;
        }

        OnCommitAdvanced();
    }

    private void ReplaceLog(Snapshot snapshot)
    {
        if (snapshot.Membership.Epoch != MembershipAt(_commit, out _).Epoch)
        {
            // A recovery has chosen one survivor's state, so the survivors' earlier histories no longer matter.
            _history = _history.After(_log.Last.Term);
        }

        _log.Reset(snapshot.Last);
        _truncateAfter = null;
        _submitted = snapshot.Last.Index;
        _installResetsLog = true;

        // The disk still contains the old log, and none of the new one until the persist request completes.
        _durable = LogIndex.Min(_durable, _commit);
        _verified = EntryId.Zero;
        if (_follower is { } follower)
        {
            follower.Verified = LogIndex.Min(follower.Verified, _commit);
        }

        if (!Planted.InstallKeepsMembership)
        {
            _memberships.Reset(snapshot.MembershipIndex, snapshot.Membership);
        }
    }

    private void AbandonSnapshot()
    {
        if (_receiving is { } receiving)
        {
            // No need to cancel a fetch that the host hasn't been asked to start.
            _abandoned = _isReceivingNew ? _abandoned : receiving.Snapshot.Last;
            _receiving = null;
            _isReceivingNew = false;
        }
    }

    /// <summary>
    /// Registers a snapshot that the host has created and stored durably, so that it can be offered to followers.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The snapshot ends above the commit index, or at an entry that is not in the log.
    /// </exception>
    public void SnapshotTaken(Snapshot snapshot, Instant now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        Observe(now);
        if (snapshot.Last.Index > _commit)
        {
            throw new ArgumentException(
                $"The snapshot must contain only committed entries, but ends at entry {snapshot.Last}, beyond "
                    + $"commit index {_commit}.",
                nameof(snapshot)
            );
        }

        if (_snapshot is { } newest && newest.Last.Index >= snapshot.Last.Index)
        {
            return;
        }

        if (!_log.Contains(snapshot.Last))
        {
            throw new ArgumentException(
                $"The snapshot's last entry ({snapshot.Last}) is not in the log.",
                nameof(snapshot)
            );
        }

        _snapshot = snapshot;
    }

    /// <summary>
    /// Compacts the log up to <paramref name="through"/>, limited to entries that are durable and covered by the newest
    /// snapshot. Entries after a snapshot that is being offered to a member are kept; otherwise the member would need
    /// one snapshot after another.
    /// </summary>
    /// <returns>The new base index of the log. The host may free entries up to it.</returns>
    public LogIndex Compact(LogIndex through, Instant now)
    {
        Observe(now);
        LogIndex limit = LogIndex.Min(_snapshot?.Last.Index ?? LogIndex.Zero, LogIndex.Min(_durable, _submitted));
        through = LogIndex.Min(through, limit);
        foreach (Progress progress in _leader is { } leader ? leader.Tracker.All : default)
        {
            through = progress.Snapshot is { } offered ? LogIndex.Min(through, offered.Last.Index) : through;
        }

        if (through > _log.Base.Index)
        {
            _history = _history.Commit(_log, _commit);
            _log.CompactTo(through);
            _memberships.CompactTo(through);

            // The log no longer shows that these terms were committed, and an idle group may write nothing else.
            _history = _history.Trim(_log);
            _isHardStateDirty |= !ReferenceEquals(_history, _submittedHistory);
        }

        return _log.Base.Index;
    }
}
