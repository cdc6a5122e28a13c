using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Takes a group's snapshots and writes them outside the group's turns. Also installs snapshots fetched from other
/// nodes.
/// </summary>
internal sealed class Snapshotter
{
    // How long a stopping group waits for a snapshot that is being written.
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(5);

    // An older snapshot that is being read can't be deleted, and each attempt verifies all snapshots.
    private static readonly TimeSpan PrunePause = TimeSpan.FromSeconds(10);

    // With a thousand groups in one log, no group has much data, but together they make the list of older segments at
    // the start of each segment too long, which triggers early snapshots. If a snapshot doesn't help because the log is
    // still needed, these constants bound how much is written for further snapshots.
    private const long CrowdedLogBytes = 4096;
    private const long CrowdedRatio = 16;
    private const ulong CrowdedTerms = 16;

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly ApplyPipeline _apply;
    private readonly Applier _applier;
    private readonly LocalLog _log;
    private readonly RecoveryGap _gap;
    private readonly GroupMeters _meters;
    private readonly GroupInbox _inbox;
    private readonly IGroupControl _group;

    // Callers waiting for a snapshot, each with the applied index that the snapshot must include.
    private readonly List<(LogIndex Applied, TaskCompletionSource<EntryId> Done)> _waiters = [];
    private readonly Lock _gate = new();
    private CancellationTokenSource? _writing;
    private Task _written = Task.CompletedTask;
    private volatile SnapshotWriter? _writer;
    private volatile bool _isPruning;
    private long _olderBytes;
    private (EntryId Newest, Instant RepeatAt) _pruned;
    private bool _hasBegunAfterSwitch;

    // The applied index at the last capture. Beyond the snapshot's last entry if parts were staged, which change
    // nothing.
    private LogIndex _capturedAt;

    internal Snapshotter(
        GroupServices services,
        GroupSettings settings,
        RaftCore core,
        ApplyPipeline apply,
        Applier applier,
        LocalLog log,
        GroupMeters meters,
        GroupInbox inbox,
        IGroupControl group
    )
    {
        (_services, _settings, _core, _apply, _applier, _log, _meters, _inbox, _group) = (
            services,
            settings,
            core,
            apply,
            applier,
            log,
            meters,
            inbox,
            group
        );
        _gap = new RecoveryGap(services, settings, core, apply);
        Retries = new SnapshotRetries(services, settings.Group);
        (NewestBytes, Newest) = (core.NewestSnapshot?.Bytes ?? 0, core.NewestSnapshot?.Last ?? EntryId.Zero);
    }

    /// <summary>The last entry of the newest snapshot taken or installed on this node.</summary>
    internal EntryId Newest { get; private set; }

    internal long NewestBytes { get; private set; }

    /// <summary>The size of the previous snapshot, if this process has kept it.</summary>
    internal long OlderBytes => Volatile.Read(ref _olderBytes);

    /// <summary>Whether a snapshot is being captured or written.</summary>
    internal bool IsInProgress { get; private set; }

    /// <summary>Whether a snapshot is in progress, or older ones are being deleted.</summary>
    internal bool IsBusy => IsInProgress || !_written.IsCompleted || _isPruning;

    /// <summary>The size so far of a snapshot that hasn't replaced the older ones yet; null if there is none.</summary>
    internal long? WrittenBytes => _writer?.ContentBytes ?? (IsInProgress ? 0 : null);

    /// <summary>The snapshot expected from another node to replace a diverged or stuck state.</summary>
    internal Snapshot? Expected { get; private set; }

    internal SnapshotRetries Retries { get; }

    private Instant RetryAt => _core.AwaitsGap ? _gap.RetryAt : Retries.RetryAt;

    /// <summary>Returns the time at which a failed snapshot is retried.</summary>
    internal Instant NextDeadline(Instant now) => !IsInProgress && now < RetryAt ? RetryAt : Instant.Never;

    /// <summary>Takes a snapshot of the currently applied state.</summary>
    internal Task<EntryId> TakeAsync() =>
        _inbox.InvokeAsync<EntryId>(
            (done, _) =>
            {
                if (_apply.Halted is { } halted && !_apply.IsHolding)
                {
                    done.SetException(halted);
                }
                else if (_log.Failure is { } failure)
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.Stopping,
                            $"The log of this node has failed. {failure.Message}"
                        )
                    );
                }
                else
                {
                    // A snapshot that can't start yet is deferred: the state may be being opened or restored, or the
                    // commit index may still be unknown after a restart.
                    _waiters.Add((_apply.Applied, done));
                    Begin();
                }
            }
        );

    /// <summary>Takes a snapshot if enough has been applied since the last one to make compaction worthwhile.</summary>
    internal void Consider()
    {
        if (_apply.IsStaging || Retries.Failures > 0)
        {
            // Parts can't be compacted until their final entry is applied, and a retry has its own schedule.
            return;
        }

        // Wait until the log is a multiple of the state's size, so that snapshots stay a fraction of total writes. But
        // snapshot earlier if the log spans too many segments: each segment lists the older segments that are still
        // needed, and a small segment would run out of space for that list. The list also has a run for each term,
        // and an idle group gains a term, but hardly any bytes, at every failover.
        long bytes = _apply.BytesSinceSnapshot;
        long crowded = Math.Min(_services.Log.SegmentBytes, Math.Max(CrowdedLogBytes, NewestBytes / CrowdedRatio));
        if (
            bytes >= _settings.LogBytesMax(NewestBytes, _apply.ReplicatesEffects)
            || ((bytes >= crowded || HasManyTerms) && _services.Log.IsTooLong(_settings.Group))
        )
        {
            Begin();
        }

        ConsiderSwitch();
    }

    // Counts only applied terms, because a snapshot can cover no others.
    private bool HasManyTerms =>
        _core.Log.Contains(_apply.Applied)
        && _core.Log.TermAt(_apply.Applied).Value > (_core.NewestSnapshot?.Last.Term.Value ?? 0) + CrowdedTerms;

    // An idle group would otherwise keep its old state, and the copy in its log, forever. One attempt is enough,
    // because a failed snapshot is retried.
    private void ConsiderSwitch()
    {
        if (!_hasBegunAfterSwitch && !IsInProgress && _applier.Executing is { KeepsReplacedState: true })
        {
            Begin();
            _hasBegunAfterSwitch = IsInProgress;
        }
    }

    /// <summary>
    /// Takes the snapshot that ends the index gap after a recovery (<see cref="RecoveryGap"/>), or retries a failed
    /// snapshot, if either is due.
    /// </summary>
    internal void BeginIfDue(Instant now)
    {
        if (!IsInProgress && _log.Failure is null && _gap.IsDue(now))
        {
            IsInProgress = true;
            _applier.CaptureForGap(_core.Log.Last.Index);
        }
        else if (now >= Retries.RetryAt && !_core.AwaitsGap && !_apply.IsStaging)
        {
            Begin();
        }
    }

    /// <summary>Takes a snapshot if a caller is waiting for one.</summary>
    internal void BeginIfAwaited()
    {
        if (_waiters.Count > 0)
        {
            Begin();
        }
    }

    /// <summary>Takes a snapshot, unless one is in progress or the state cannot be captured now.</summary>
    /// <remarks>Ignores the back-off. Callers that poll must check <see cref="Retries"/> first.</remarks>
    internal void Begin()
    {
        // A snapshot must end at a committed entry, but an on-disk state may be ahead of a log that was lost or
        // restored from a copy. Wait for the missing entries to arrive from the other nodes.
        if (
            !IsInProgress
            && (_apply.Halted is null || _apply.IsHolding)
            && !_apply.IsRestoring
            && _log.Failure is null
            && _apply.IsOpenedInLog
        )
        {
            IsInProgress = true;
            _applier.Capture(_core.LogKind == LogKind.HeadersOnly);
        }
    }

    /// <summary>
    /// Replaces the newest snapshot after a read error. Otherwise followers would be offered the unreadable snapshot
    /// forever.
    /// </summary>
    /// <remarks>Needs no new entry, because the quorum may depend on the follower that is waiting.</remarks>
    internal void Retake(EntryId last, string cause, Instant now)
    {
        // The follower repeats its request, so a report that can't be handled now needn't be remembered.
        if (last != Newest || IsInProgress || now < Retries.RetakeAt)
        {
            return;
        }

        Begin();
        if (IsInProgress)
        {
            Retries.OnUnreadable(last, now);
            ReportNotice($"Snapshot {last} can't be read, so this node is replacing it. {cause}");
        }
    }

    /// <summary>Starts to delete all snapshots but the newest, to free disk space.</summary>
    internal void PruneOlder(Instant now)
    {
        if (IsBusy || Newest == EntryId.Zero || (Newest == _pruned.Newest && now < _pruned.RepeatAt))
        {
            return;
        }

        _services.SnapshotLane.Post(PreparePruning(now));
    }

    private Action PreparePruning(Instant now)
    {
        EntryId newest = Newest;
        (_pruned, _isPruning) = ((newest, now + PrunePause), true);
        return () =>
        {
            try
            {
                Prune(kept: 1, onlyBefore: newest);
            }
            catch (StorageFailedException failure)
            {
                _inbox.Post(later => _group.FailLog(failure, later));
            }

            _isPruning = false;
        };
    }

    /// <summary>Handles a state machine that failed to capture its state, or does not support snapshots.</summary>
    internal void OnCaptureFailed(Exception failure, Instant now)
    {
        bool isOptOut = SnapshotRetries.IsOptOut(failure, hasSnapshot: Newest != EntryId.Zero);
        if (isOptOut)
        {
            // The log must then be kept in full. Try again after the same amount of log has accumulated.
            _apply.ResetSnapshotBytes();
            Retries.Reset();
        }
        else
        {
            Retries.OnFailed(failure, now);
        }

        _gap.OnMachineFailed(failure, isOptOut, now);
        End(EntryId.Zero, failure);
    }

    /// <summary>Writes a captured state as a snapshot.</summary>
    internal void Save(CapturedState captured, Instant now)
    {
        _apply.Reach(captured.Position);
        _capturedAt = captured.Position.Applied.Index;
        if (captured.GapEnd is { } gapEnd)
        {
            // Move the configuration's index to the end of the recovery's index gap too, so that membership plans that
            // refer to a lost configuration become stale.
            Save(new Snapshot(new EntryId(_core.Log.Last.Term, gapEnd), _core.Membership, gapEnd), captured);
            return;
        }

        _log.Compact(now);
        EntryId last = Planted.SnapshotNamedLate
            ? new EntryId(_core.Log.TermAt(_apply.Applied), _apply.Applied)
            : captured.Last;
        bool isStaging = captured.Position.BeforeParts is not null;

        // A caller such as a backup is about to read the file, which may have been damaged since it was written.
        bool isRewritten = last == Retries.Unreadable || ((_waiters.Count > 0 || Retries.Failures > 0) && !isStaging);
        bool isCovered = last == _core.Log.Base || (isStaging && last == Newest);
        if (last == EntryId.Zero || !_core.Log.Contains(last) || (isCovered && !isRewritten))
        {
            // The newest snapshot already includes everything that is applied.
            captured.Image.Dispose();
            End(last, null);
            return;
        }

        Membership membership = _core.MembershipAt(last.Index, out LogIndex appendedAt);
        var snapshot = new Snapshot(last, Planted.SnapshotHasNewestMembers ? _core.Membership : membership, appendedAt);
        if (Planted.CompactsBeforeSnapshot)
        {
            OnWritten(snapshot, now);
        }

        Save(snapshot, captured);
    }

    private void Save(Snapshot snapshot, CapturedState captured)
    {
        if (captured.Position.BeforeParts is null)
        {
            // Staged parts still count toward the next snapshot, which is the first that can compact them.
            _apply.ResetSnapshotBytes();
        }

        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _written = written.Task;
        var writing = new CancellationTokenSource();
        Volatile.Write(ref _writing, writing);
        (EntryId Last, long Bytes) previous = (Newest, NewestBytes);
        _services.SnapshotLane.Post(() => _ = WriteAsync(snapshot, previous, captured, writing, written));
    }

    private async Task WriteAsync(
        Snapshot snapshot,
        (EntryId Last, long Bytes) previous,
        CapturedState captured,
        CancellationTokenSource writing,
        TaskCompletionSource ended
    )
    {
        bool isInMachine = false;
        try
        {
            using (captured.Image)
            {
                // There are never three large snapshots on the disk.
                if (previous.Bytes > _services.Log.SegmentBytes)
                {
                    Prune(kept: 1, onlyBefore: previous.Last);
                }

                using SnapshotWriter writer = _services.Snapshots.Create(_settings.Group, snapshot);
                _writer = writer;
                writer.Write(captured.Head.Span);
                using (var content = new SnapshotContentWriter(writer))
                {
                    isInMachine = true;
                    await captured.Image.WriteAsync(content, writing.Token);
                    isInMachine = false;
                }

                // If the state image ignores cancellation, another process may have taken over the directory by now.
                writing.Token.ThrowIfCancellationRequested();

                // Report before pruning: the new snapshot is valid regardless of what happens to the older ones.
                Snapshot written = writer.Complete();
                var flushing = captured.Image as IFlushingImage;
                flushing?.OnSnapshotDurable();
                _inbox.Post(now =>
                {
                    _apply.ReachDurable(flushing is null ? LogIndex.Zero : captured.Last.Index);
                    OnWritten(written, now);
                });
            }

            Volatile.Write(ref _olderBytes, previous.Bytes);
            Prune(_services.Disk.Pressure == DiskPressure.None ? _settings.SnapshotsKept : 1);
        }
        catch (StorageFailedException failure)
        {
            _inbox.Post(now => _group.FailLog(failure, now));
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            // The disk is full or the state machine failed to serialize itself.
            _inbox.Post(now =>
            {
                Retries.OnFailed(failure, now);
                if (isInMachine)
                {
                    _gap.OnMachineFailed(failure, isOptOut: false, now);
                }

                End(snapshot.Last, failure);
            });
        }
        finally
        {
            lock (_gate)
            {
                // The next snapshot may have started while this one was pruning.
                if (ReferenceEquals(_writing, writing))
                {
                    (_writing, _writer) = (null, null);
                }

                writing.Dispose();
            }

            ended.SetResult();
        }
    }

    /// <summary>
    /// Cancels the snapshot being written, and stops waiting for the write after a timeout. Call after the group has
    /// stopped.
    /// </summary>
    internal async Task EndAsync()
    {
        Cancel();
        if (!await _services.Clock.CompletesWithinAsync(_written, StopLimit))
        {
            // The state image ignores cancellation. The snapshot file is never renamed into place, because WriteAsync
            // checks the token again before the rename.
            ReportNotice(
                $"The snapshot being written did not finish within {StopLimit.TotalSeconds:0} s and was abandoned."
            );
        }
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks outside
    // the node's scheduling context.
    private void Cancel()
    {
        lock (_gate)
        {
            _writing?.Cancel();
        }
    }

    private void Prune(int kept, EntryId? onlyBefore = null)
    {
        try
        {
            // A snapshot that was fetched, but isn't installed yet, must not displace the one that the core uses.
            if (onlyBefore is { } newest && !_services.Snapshots.Supersedes(_settings.Group, newest))
            {
                return;
            }

            List<SnapshotWarning> warnings = [];
            _services.Snapshots.Prune(_settings.Group, kept, warnings);
            Volatile.Write(ref _olderBytes, kept > 1 ? OlderBytes : 0);
            foreach (SnapshotWarning warning in warnings)
            {
                ReportNotice(warning.ToString());
            }
        }
        catch (DiskException failure)
        {
            ReportNotice($"Failed to prune older snapshots, so they remain on disk. {failure.Message}");
        }
    }

    private void ReportNotice(string text) => _services.Failure.ReportNotice(_settings.Group, text);

    // The snapshot is durable, so the log may be compacted up to the snapshot's last entry.
    private void OnWritten(Snapshot snapshot, Instant now, bool isFetched = false)
    {
        // The leader's snapshot may have been installed while this one was being written.
        if (isFetched || snapshot.Last.Index >= Newest.Index)
        {
            (NewestBytes, Newest) = (snapshot.Bytes, snapshot.Last);
        }

        Retries.OnWritten();
        _meters.Node.SnapshotsTaken.Count(_meters.Tag);
        _services.Events?.SnapshotTaken(_settings.Group, snapshot);
        if (!isFetched)
        {
            _services.Broadcaster.Publish(new SnapshotTakenEvent(_settings.Group, snapshot.Last, snapshot.Bytes));
        }

        if (_core.AwaitsGap && snapshot.Last.Index > _core.Log.Last.Index)
        {
            _gap.Cross(snapshot, now);
        }
        else if (_core.Log.Contains(snapshot.Last))
        {
            _core.SnapshotTaken(snapshot, now);
            _log.AllowCompaction(snapshot);
            _log.Compact(now);
        }

        End(snapshot.Last, null);
    }

    /// <summary>Finishes a snapshot attempt, successful or not.</summary>
    /// <param name="last">The last entry in the snapshot.</param>
    /// <param name="failure">The error, or null on success.</param>
    internal void End(EntryId last, Exception? failure)
    {
        IsInProgress = false;
        if (failure is not null)
        {
            RefuseAll(failure);
            if (Retries.Unreadable == Newest)
            {
                ReportNotice($"Failed to replace snapshot {Newest}, which another node needs. {failure.Message}");
            }

            if (_core.AwaitsGap && _apply.Halted is null)
            {
                _gap.Retry(failure);
            }

            return;
        }

        Retries.Reset();
        LogIndex covered = LogIndex.Max(last.Index, _capturedAt);
        _waiters.RemoveAll(waiter => waiter.Applied <= covered && waiter.Done.TrySetResult(last));

        // The remaining callers arrived after this snapshot's state was captured.
        BeginIfAwaited();
        ConsiderSwitch();
    }

    /// <summary>Fails all callers that are waiting for a snapshot.</summary>
    internal void RefuseAll(Exception exception)
    {
        foreach ((LogIndex _, TaskCompletionSource<EntryId> waiter) in _waiters)
        {
            waiter.TrySetException(exception);
        }

        _waiters.Clear();
    }

    /// <summary>Updates the state machine after the core has replaced the log with a snapshot.</summary>
    internal void Install(Snapshot installed)
    {
        Interlocked.Add(ref _olderBytes, NewestBytes);
        (NewestBytes, Newest) = (installed.Bytes, installed.Last);
        if (_gap.EndsWith(installed.Last))
        {
            _apply.CrossGap(installed.Last);
        }
        else
        {
            // The restored state needs the space of the older snapshots.
            Instant now = _services.Deadlines.Now;
            bool isTight = DiskBudget.IsTight(_services.Disk.Measure(now), installed.Bytes);
            _apply.Restore(installed.Last, isTight ? PreparePruning(now) : null);
        }
    }

    /// <summary>Handles a fetched snapshot, which is complete, verified and durable.</summary>
    internal void OnFetched(EntryId last, Instant now)
    {
        if (Expected is { } expected && expected.Last == last)
        {
            OnWritten(expected, now, isFetched: true);
            _apply.Restore(last);

            // Delete the snapshots of the diverged state.
            _services.SnapshotLane.Post(() => Prune(kept: 1));
        }
        else
        {
            _core.SnapshotReceived(last, now);
        }
    }

    /// <summary>Records that another node's snapshot is being fetched to replace this node's state.</summary>
    internal void Expect(Snapshot snapshot) => Expected = snapshot;

    /// <summary>Cancels the expectation of a snapshot.</summary>
    internal void ExpectNone() => Expected = null;

    /// <summary>Handles a failed snapshot fetch. The fetch is retried later, possibly from another node.</summary>
    internal void OnFetchFailed(EntryId last, Instant now)
    {
        Expected = Expected?.Last == last ? null : Expected;
        _core.SnapshotFailed(last, now);
    }
}
