using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Replaces a state that has diverged from the majority of voters with a snapshot from one of them. Also decides which
/// local snapshots may be served to other nodes.
/// </summary>
/// <remarks>
/// The log is correct; only the derived state is wrong. So the node keeps voting and accepting entries, and the Raft
/// core is not involved. The snapshot ends after everything applied here, so the state machine moves forward, as with
/// any other snapshot.
/// </remarks>
internal sealed class StateRepair
{
    private readonly GroupServices _services;
    private readonly GroupId _id;
    private readonly RaftCore _core;
    private readonly ApplyPipeline _apply;
    private readonly Applier _applier;
    private readonly Snapshotter _snapshots;
    private readonly PoisonEntry _poison;
    private readonly WriteIntake _writes;
    private readonly PublishedView _view;
    private readonly GroupInbox _inbox;
    private readonly IGroupControl _group;
    private readonly DivergenceMarker _marker;

    // Whether the state has diverged and is being replaced.
    private bool _isDiverged;

    // The last entry that a diverged state may include. Also set before replacement starts: for a divergence found
    // before the last restart, or while another snapshot is being restored.
    private LogIndex? _wrongUpTo;
    private string? _divergenceReason;

    internal StateRepair(
        GroupServices services,
        GroupId id,
        RaftCore core,
        ApplyPipeline apply,
        Applier applier,
        Snapshotter snapshots,
        PoisonEntry poison,
        WriteIntake writes,
        PublishedView view,
        GroupInbox inbox,
        IGroupControl group,
        DivergenceMarker marker
    )
    {
        (_services, _id, _core, _apply, _applier, _snapshots) = (services, id, core, apply, applier, snapshots);
        (_poison, _writes, _view, _inbox, _group, _marker) = (poison, writes, view, inbox, group, marker);
        _wrongUpTo = marker.Read();
        Damage = new DamageRepair(services, id, core, apply, applier, snapshots, poison, view, inbox, FetchForRepair);
    }

    /// <summary>Repairs a state whose files are damaged.</summary>
    internal DamageRepair Damage { get; }

    /// <summary>The index at which the state was last replaced. Digests of earlier states no longer apply.</summary>
    internal LogIndex ReplacedAt { get; private set; }

    private bool LacksState => _isDiverged || _apply.IsHolding || Damage.NeedsSnapshot;

    /// <summary>Returns whether a correct state still has to be fetched.</summary>
    internal Task<bool> LacksStateAsync() =>
        _inbox.InvokeAsync<bool>((done, _) => done.SetResult(LacksState && _snapshots.Expected is null));

    /// <summary>Prepares to install a snapshot that another node holds.</summary>
    /// <returns>
    /// The snapshot, with the configuration taken from the local log. Null if the log hasn't reached the snapshot, or
    /// if the state no longer needs replacing.
    /// </returns>
    internal Task<Snapshot?> ExpectStateAsync(SnapshotPlace place) =>
        _inbox.InvokeAsync<Snapshot?>(
            (done, _) =>
            {
                if (
                    LacksState
                    && !_poison.IsBeforeDecision(place.Last.Index)
                    && place.Last.Index <= _core.CommitIndex
                    && _core.Log.Contains(place.Last)
                )
                {
                    Membership membership = _core.MembershipAt(place.Last.Index, out LogIndex appendedAt);
                    _snapshots.Expect(new Snapshot(place.Last, membership, appendedAt, place.Bytes));
                }

                done.SetResult(_snapshots.Expected);
            }
        );

    /// <summary>
    /// Returns the newest snapshot if it ends after the given entry. Otherwise returns zeros and, if the state is past
    /// that entry, starts taking a new snapshot. The caller must then retry.
    /// </summary>
    /// <exception cref="RejectedException">
    /// This node is a witness, has a diverged state, or has halted without an intact state past the given entry.
    /// </exception>
    internal Task<SnapshotPlace> RenewSnapshotAsync(LogIndex beyond) =>
        _inbox.InvokeAsync<SnapshotPlace>(
            (done, now) =>
            {
                bool isUseless =
                    !MayServeSnapshots
                    || (_apply.Halted is not null && !(_apply.IsHolding && _apply.Capturable > beyond));
                if (!isUseless && _core.NewestSnapshot is { } newest && newest.Last.Index > beyond)
                {
                    done.SetResult(new SnapshotPlace(newest.Last, newest.Bytes));
                    return;
                }

                if (isUseless)
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.ApplyHalted,
                            $"{_core.Id} cannot provide a snapshot of {_id}. Try another node."
                        )
                    );
                    return;
                }

                done.SetResult(default);
                if (_apply.Capturable > beyond)
                {
                    // The peer polls, so it must not trigger attempts during the back-off after a failure.
                    if (!_snapshots.Retries.IsBackingOff(now))
                    {
                        _snapshots.Begin();
                    }
                }
                else if (_apply.Applied == _apply.Committed && !_apply.IsStaging)
                {
                    // The group is idle, but the snapshot needs a later entry. Append a keep-alive for a nonexistent
                    // session as a no-op.
                    _writes.Submit(WriteForm.KeepAlive, [], default);
                }
            }
        );

    /// <summary>
    /// Returns the requested snapshot if still available, otherwise the newest snapshot, or zeros if there is none that
    /// may be served.
    /// </summary>
    internal Task<SnapshotPlace> FindSnapshotAsync(SnapshotPlace wanted) =>
        _inbox.InvokeAsync<SnapshotPlace>(
            (done, _) =>
            {
                Snapshot? newest = MayServeSnapshots ? _core.NewestSnapshot : null;
                if (newest is null || newest.Last.Index <= wanted.Last.Index)
                {
                    done.SetResult(newest is null ? default : new SnapshotPlace(newest.Last, newest.Bytes));
                    return;
                }

                // The older snapshot may still exist, so check the disk.
                _services.Lane.Post(() =>
                    done.SetResult(Holds(wanted.Last) ? wanted : new SnapshotPlace(newest.Last, newest.Bytes))
                );
            }
        );

    // A witness's snapshots contain no state, and snapshots of a diverged state or history must not spread.
    private bool MayServeSnapshots => !_view.Now.IsWitness && !_isDiverged && _core.IsHistoryConfirmed;

    private bool Holds(EntryId last)
    {
        try
        {
            _services.Snapshots.Open(_id, last).Dispose();
            return true;
        }
        catch (Exception exception) when (exception is SnapshotException or DiskException)
        {
            return false;
        }
    }

    /// <summary>
    /// Starts a deferred replacement of the state, if a divergence was detected while no replacement was possible.
    /// </summary>
    internal void Consider(Instant now)
    {
        Damage.Consider(_wrongUpTo, now);
        if (
            _wrongUpTo is not { } wrongUpTo
            || _isDiverged
            || _apply.IsRestoring
            || _apply.Halted is not null
            || _core.Membership.Members.IsEmpty
        )
        {
            return;
        }

        if (_poison.ListOthersWithState() is { Count: > 0 } others)
        {
            _apply.SkipThrough(wrongUpTo);
            Replace(
                others,
                _divergenceReason is null ? HaltReason.DivergedBeforeStart : HaltReason.Other,
                _divergenceReason
                    ?? $"The state of {_id} had diverged before this node was restarted. "
                        + "This node will fetch the state from another node."
            );
        }
        else
        {
            // No other node has a state to offer.
            DeleteMarker();
        }
    }

    /// <summary>Replaces the state with that of one of the given nodes.</summary>
    internal void Replace(IReadOnlyList<NodeId> sources, HaltReason reason, string message)
    {
        _isDiverged = true;
        LogIndex wrongUpTo = _apply.Submitted;
        _wrongUpTo = wrongUpTo;
        _services.Lane.Post(() => WriteMarker(wrongUpTo));
        _apply.Suspend(reason, message);
        _group.FetchState(sources, wrongUpTo);
    }

    private void FetchForRepair(IReadOnlyList<NodeId> sources, LogIndex beyond)
    {
        // A fetch retries until its snapshot has arrived. Here, a snapshot that has arrived was unusable too.
        if (!LacksState || _snapshots.Expected?.Last == _snapshots.Newest)
        {
            _snapshots.ExpectNone();
            _group.FetchState(sources, beyond);
        }
    }

    private void WriteMarker(LogIndex wrongUpTo)
    {
        if (_marker.Write(wrongUpTo) is { } failure)
        {
            _services.Failure.ReportNotice(
                _id,
                $"The state of {_id} has diverged, and the divergence marker could not be written. Don't restart "
                    + $"this node until its state is replaced, or it may serve the diverged state. {failure}"
            );
        }
    }

    private void DeleteMarker()
    {
        if (_wrongUpTo is not null)
        {
            (_wrongUpTo, _divergenceReason) = (null, null);
            _services.Lane.Post(_marker.Delete);
        }
    }

    /// <summary>
    /// Called when a snapshot has been restored, including one that the leader had this node install meanwhile.
    /// </summary>
    /// <returns>Whether the snapshot replaced a diverged state.</returns>
    internal bool OnRestored(EntryId snapshot)
    {
        _snapshots.ExpectNone();
        _poison.OnRestored(snapshot);
        if (snapshot.Index > _wrongUpTo)
        {
            DeleteMarker();
        }

        if (!_isDiverged)
        {
            return false;
        }

        _isDiverged = false;
        ReplacedAt = snapshot.Index;
        _apply.Resume();
        _view.SetHalted(null);
        _services.Failure.ReportNotice(
            _id,
            $"The diverged state of {_id} was replaced with another node's state, as of entry {snapshot}."
        );
        return true;
    }

    /// <summary>Called when the applier has stopped at an entry, because the state has missed an execution.</summary>
    internal void OnExecutionMissed(LogIndex entry, string reason)
    {
        _apply.ForgetWorks();
        if (_apply.IsRestoring)
        {
            // The state is already being replaced with one that is past every submitted entry.
            return;
        }

        if (_poison.ListOthersWithState() is { Count: > 0 } others)
        {
            Replace(
                others,
                HaltReason.Diverged,
                $"{reason} This node will fetch the state from another node. If all nodes report this, see "
                    + "'graft help different-data'."
            );
            return;
        }

        string advice =
            $"No other node has a state. Restore a backup, or run '{ApplyHaltedException.SkipCommand(_id, entry)}' "
            + "to continue without the writes that this state lacks.";
        _applier.Halt(
            new ApplyHaltedException(_id, entry, $"{reason} {advice}") { FirstSuspect = entry, LastSuspect = entry }
        );
    }

    /// <summary>
    /// Called when the applier reaches a skip command. A state that includes the skipped entry has diverged from here
    /// on.
    /// </summary>
    internal void OnSkipReached(LogIndex entry, bool isMissed)
    {
        if (!isMissed)
        {
            // Take a snapshot. Otherwise a state that is rebuilt from snapshots would hit the entry again.
            _snapshots.Begin();
        }
        else if (_apply.Halted is null && !_apply.IsRestoring && _poison.CanBeginBefore(entry))
        {
            string reason =
                $"The log marks that entry as skipped, but {_core.Id} had already applied it. "
                + "The state will be rebuilt without the entry.";
            _applier.Halt(new ApplyHaltedException(_id, entry, reason) { FirstSuspect = entry, LastSuspect = entry });
        }
        else if (!_isDiverged && (_applier.IsOnDisk || (_apply.Halted is null && !_apply.IsRestoring)))
        {
            _wrongUpTo = LogIndex.Max(_wrongUpTo ?? LogIndex.Zero, _apply.Applied);
            _divergenceReason =
                $"The log marks entry {entry} as skipped, but {_core.Id} had already applied it. "
                + "This node will fetch the state from a node that did not apply the entry.";
        }
    }
}
