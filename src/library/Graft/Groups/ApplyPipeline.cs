using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Submits committed entries to the state machine and tracks the progress of applying them.</summary>
/// <remarks>
/// This class runs in the group's turns (runs of the <see cref="GroupActor"/>). The <see cref="Applier"/> runs
/// concurrently, serves requests in the order submitted here, and reports results that arrive in later turns. No
/// entries are submitted while a state is being opened or restored, because the resulting state may already be past
/// those entries.
/// </remarks>
internal sealed class ApplyPipeline
{
    // One batch being applied and one queued, so that the state machine never waits for a turn and no backlog builds
    // up.
    private const int MaxWorksInFlight = 2;

    private static readonly TimeSpan SlowApply = TimeSpan.FromSeconds(1);

    // How long the state machine has to stop when the group stops. After MachineLimit, any external program is killed,
    // and the wait continues for up to ProgramLimit.
    internal static readonly TimeSpan MachineLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ProgramLimit = TimeSpan.FromSeconds(5);

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly EntryTail _tail;
    private readonly LogReader _reader;
    private readonly Applier _applier;
    private readonly GroupMeters _meters;
    private readonly PublishedView _view;
    private readonly Stack<ApplyWork> _freeWorks = new();

    // The snapshot that this node started with, and the latest one requested for restore since then.
    private readonly EntryId _stored;
    private RestoreProgress _installing = new(EntryId.Zero);

    // The last entry that the on-disk state had applied when opened. Kept until the log is verified to have the same
    // entry.
    private EntryId _opened;
    private StatePosition _reached;
    private bool _isReplaying;

    internal ApplyPipeline(
        GroupServices services,
        GroupSettings settings,
        RaftCore core,
        EntryTail tail,
        LogReader reader,
        Applier applier,
        GroupMeters meters,
        PublishedView view
    )
    {
        (_services, _settings, _core, _tail, _reader, _applier, _meters, _view) = (
            services,
            settings,
            core,
            tail,
            reader,
            applier,
            meters,
            view
        );
        Sessions = new SessionClock(services.Clock);
        _stored = core.NewestSnapshot?.Last ?? EntryId.Zero;
        Committed = core.CommitIndex;
        Submitted = Planted.AppliedIsCommitAtStart ? Committed : default;
    }

    /// <inheritdoc cref="Applier.Serving"/>
    internal PendingSince Serving => _applier.Serving;

    internal PublishedLease Lease => _view.Lease;

    /// <summary>The last committed entry, as of the core's latest output.</summary>
    internal LogIndex Committed { get; private set; }

    /// <summary>The last entry submitted to the state machine, or covered by a snapshot being restored.</summary>
    internal LogIndex Submitted { get; private set; }

    /// <summary>The last applied entry.</summary>
    internal LogIndex Applied { get; private set; }

    /// <summary>
    /// The log must not be compacted past this index even if a snapshot is newer, because an on-disk state machine may
    /// roll back to this index after a power loss.
    /// </summary>
    internal LogIndex Durable => _reached.Durable;

    /// <summary>The last applied execution, or the default value while the group replicates commands.</summary>
    internal ExecutionId LastExecution => _reached.LastExecution;

    /// <summary>Whether the applied state has switched to effects.</summary>
    internal bool ReplicatesEffects => LastExecution != default;

    /// <summary>Whether parts of effects are applied, but their final entry is not.</summary>
    internal bool IsStaging => _reached.BeforeParts is not null;

    /// <summary>The last entry of a snapshot that is taken now.</summary>
    internal LogIndex Capturable => _reached.BeforeParts?.Index ?? Applied;

    internal SessionClock Sessions { get; }

    /// <summary>The timestamp of the last applied command, in 100 ns units since 1970-01-01.</summary>
    internal long LogTime => _reached.LogTime;

    /// <inheritdoc cref="IDiskStateMachine.FollowsClock"/>
    internal bool FollowsClock => _applier.FollowsClock;

    /// <inheritdoc cref="IDiskStateMachine.HaltsOlderReleases"/>
    internal bool HaltsOlderReleases(ReadOnlyMemory<byte> command) => _applier.HaltsOlderReleases(command);

    /// <summary>The state machine, if it keeps its state on disk. Thread-safe.</summary>
    internal IDiskStateMachine? OnDisk => _applier.OnDisk;

    /// <inheritdoc cref="IExecutingStateMachine.WhyNotSwitch"/>
    internal string? WhyNotSwitch =>
        _applier.Executing is { } machine
            ? machine.WhyNotSwitch()
            : "has a state machine that can't apply effects; pass the state machine to the node without a wrapper";

    /// <summary>The recent void entries. Thread-safe.</summary>
    internal VoidEntrySet Voids => _applier.State.Executions.Voids;

    /// <inheritdoc cref="ApplyDelay.NextDeadline"/>
    internal Instant NextDeadline => _applier.Delay?.NextDeadline ?? Instant.Never;

    /// <summary>The reason that applying has halted, or null if applying has not halted.</summary>
    internal ApplyHaltedException? Halted { get; private set; }

    /// <summary>
    /// Whether applying halted before an entry that was never submitted. The state is then intact, and can still serve
    /// reads and be snapshotted.
    /// </summary>
    internal bool IsHolding { get; private set; }

    /// <summary>Whether a state is being opened or restored.</summary>
    internal bool IsRestoring { get; private set; }

    /// <summary>How much of a snapshot has yet to be restored; null if no restore is running.</summary>
    internal long? RestoreBytesLeft =>
        IsRestoring && (Halted is null || RebuildsThrough != LogIndex.Zero) ? _installing.BytesLeft : null;

    /// <summary>
    /// The index at which a rebuild has caught up with the previous state. Zero if no rebuild is in progress.
    /// </summary>
    internal LogIndex RebuildsThrough { get; private set; }

    /// <summary>The number of the last batch submitted to the state machine.</summary>
    internal ulong WorksSubmitted { get; private set; }

    /// <summary>The number of the last batch that the state machine has finished.</summary>
    internal ulong WorksDone { get; private set; }

    /// <summary>The size of the log entries applied since the newest snapshot, in bytes.</summary>
    internal long BytesSinceSnapshot { get; private set; }

    /// <summary>Whether the state machine's own disk is full.</summary>
    internal bool IsMachineFull => _applier.IsDiskFull;

    /// <summary>Whether the state machine has unfinished batches.</summary>
    internal bool IsBusy => WorksDone != WorksSubmitted;

    /// <summary>
    /// False until the last entry that the on-disk state had applied when opened has been checked against the log
    /// (<see cref="CheckOpened"/>). True if there is no such entry to check.
    /// </summary>
    internal bool IsOpenedInLog => _opened == EntryId.Zero;

    /// <summary>
    /// Starts the applier, which opens the on-disk state, or restores the snapshot if there is one.
    /// </summary>
    internal void Start(RestoreRequest? restore)
    {
        if (_applier.IsOnDisk)
        {
            IsRestoring = true;
            _applier.Open();
        }
        else if (restore is not null)
        {
            Submitted = restore.Last.Index;
            IsRestoring = true;
            _applier.Submit(restore);
        }

        _services.Scheduler.Post(_applier);
    }

    /// <summary>Stops submitting to the state machine. Queued callers fail immediately.</summary>
    /// <param name="disposeAfter">A task that must complete before the state machine is disposed, or null.</param>
    internal void Stop(Task? disposeAfter) => _applier.Stop(disposeAfter);

    /// <summary>Waits for the state machine to stop, up to a timeout.</summary>
    internal async Task EndAsync()
    {
        if (await _services.Clock.CompletesWithinAsync(_applier.Completion, MachineLimit))
        {
            return;
        }

        _applier.Abandon();
        if (!await _services.Clock.CompletesWithinAsync(_applier.Completion, ProgramLimit))
        {
            _services.Failure.ReportNotice(
                _settings.Group,
                $"The state machine did not stop within {(MachineLimit + ProgramLimit).TotalSeconds:0} s. "
                    + "Shutdown continues without waiting for it."
            );
        }
    }

    /// <summary>Reports an invariant violation in the applier.</summary>
    internal void ReportBug(Exception bug) => _services.Failure.Report(_applier, bug);

    /// <summary>Called when the state machine has opened the on-disk state.</summary>
    /// <returns>True if applying continues from that state; false if a snapshot replaces the state.</returns>
    internal bool OnOpened(StatePosition position, Instant now)
    {
        _core.AppliedBefore(position.Applied, now);
        bool isAhead = RecoveryGap.IsAheadOfLog(_core, position.Applied);
        _opened = isAhead ? EntryId.Zero : position.Applied;
        Reach(position);
        if (_installing.Last != EntryId.Zero)
        {
            // A snapshot arrived meanwhile, and the restore request is queued after the open request.
            return false;
        }

        if (position.Applied.Index < _core.Log.Base.Index && !Planted.CompactsBeyondState)
        {
            // The log no longer reaches back to this state: a crash interrupted a restore, or the state was lost.
            Invariant.Check(_stored != EntryId.Zero, position.Applied, _core.Log.Base);
            Restore(_stored);
            return false;
        }

        // Entries that the on-disk state already includes aren't reapplied, but still count toward the next snapshot.
        // Otherwise a node that restarts often would never take a snapshot.
        BytesSinceSnapshot = _services.FindInLog(_settings.Group)?.BytesBetween(_stored.Index, position.Applied.Index)
            ?? 0;
        IsRestoring = false;
        Submitted =
            Planted.AppliesStateAgain ? Submitted
            : isAhead ? LogIndex.Max(Committed, position.Applied.Index)
            : position.Applied.Index;
        return true;
    }

    /// <summary>Records the core's commit index.</summary>
    internal void Commit(LogIndex commit) => Committed = commit;

    /// <summary>
    /// Halts if the last entry of the opened on-disk state differs from the log's entry at that index. This matters
    /// because entries up to that index are not applied again.
    /// </summary>
    /// <returns>Whether the commit index has just reached that entry.</returns>
    internal bool CheckOpened()
    {
        if (IsOpenedInLog || Committed < _opened.Index)
        {
            return false;
        }

        if (_opened.Index >= _core.Log.Base.Index && !_core.Log.Contains(_opened))
        {
            _applier.Halt(
                new ApplyHaltedException(
                    _settings.Group,
                    _opened.Index.Next,
                    $"The on-disk state does not match the log: the state machine has applied entry {_opened}, but "
                        + "the log has a different entry at that index. "
                        + (
                            _core.Membership.Epoch.Number > 1
                                ? "The cluster was recovered from a lost quorum, and any data in this state "
                                    + "beyond the recovered log is lost. Delete the state machine's files, leave "
                                    + "the node's data directory unchanged, and restart the node. "
                                    + "The state is then rebuilt from the snapshot and the log."
                                : "Restore the state and the log from the same point in time, or empty both "
                                    + "directories and add the node as a new member."
                        )
                )
            );
        }

        _opened = EntryId.Zero;
        return true;
    }

    /// <summary>Submits as many committed entries as the state machine can accept.</summary>
    /// <param name="last">The last entry that may be applied.</param>
    /// <param name="isAwaited">Whether a read is waiting for any of the entries.</param>
    /// <param name="now">The current time.</param>
    internal void Submit(LogIndex last, bool isAwaited, Instant now)
    {
        if (_applier.Delay is { } delay)
        {
            // Don't delay on a joining node, which is promoted to voter only once its state has caught up.
            bool mayWait = !isAwaited && _core.Role == Role.Follower && _core.Membership.IsVoter(_core.Id);
            last = delay.Limit(last, mayWait, now);
        }

        while (
            Submitted < last
            && WorksSubmitted - WorksDone < MaxWorksInFlight
            && !_isReplaying
            && (!IsRestoring || Planted.AppliesDuringRestore)
            && (Halted is null || RebuildsThrough != LogIndex.Zero)
        )
        {
            if (Submitted < _tail.Start)
            {
                // The entries are no longer in memory (after a restart or a slow state machine), so read them from the
                // log.
                _isReplaying = true;
                _reader.Load(null, Submitted.Next, LogIndex.Min(last, _tail.Start));
                return;
            }

            ApplyWork work = RentWork();
            long bytes = 0;
            while (
                Submitted < last
                && bytes < _settings.ApplyBytesMax
                && _tail.TryGet(Submitted.Next, out StoredEntry entry)
            )
            {
                work.Entries.Add(entry);
                bytes += entry.Payload.Length + 1;
                Submitted = entry.Id.Index;
            }

            Submit(work);
        }
    }

    /// <summary>Submits entries that were read from the log.</summary>
    internal void SubmitLoaded(EntryLoad load)
    {
        _isReplaying = false;
        if (DropsWorks || ((load.First != Submitted.Next || IsRestoring) && !Planted.OvertakenLoadApplied))
        {
            // The applier has halted, or a snapshot has superseded this read or is about to. In the latter case, the
            // requested entries may have been compacted.
            _reader.Return(load);
            return;
        }

        if (load.Outcome != LogReadOutcome.Read)
        {
            // This failure stops the node. Until then, don't retry the read, which would fail again in a tight loop.
            _isReplaying = true;
            _services.Failure.ReportDamage(_settings.Group, load.First, load.Last);
            return;
        }

        ApplyWork work = RentWork();
        foreach (StoredEntry entry in load.Buffer.Entries)
        {
            Invariant.Check(_core.Log.Contains(entry.Id), entry.Id, Committed);
            work.Entries.Add(entry);
            Submitted = entry.Id.Index;
        }

        work.Load = load;
        Submit(work);
    }

    private void Submit(ApplyWork work)
    {
        Invariant.Check(work.Entries.Count > 0, Submitted, Committed);
        work.Number = ++WorksSubmitted;
        _meters.Begin(work);
        if (_core.Role == Role.Leader)
        {
            // Clients are waiting for these results, so don't queue the work after the fsync of their next writes.
            InlineWork.PassOnUrgent();
        }

        _applier.Submit(work);
    }

    private ApplyWork RentWork() => _freeWorks.TryPop(out ApplyWork? work) ? work : new ApplyWork();

    /// <summary>Handles a batch that the state machine has finished.</summary>
    /// <returns>The size of the batch's entries in the log, in bytes.</returns>
    internal long OnApplied(ApplyWork work)
    {
        WorksDone = work.Number;
        TimeSpan elapsed = _meters.End(work);
        if (elapsed > SlowApply)
        {
            _services.Events?.AppliedSlowly(_settings.Group, work.Last, elapsed);
        }

        Reach(work.Reached);
        long bytes = work.Bytes;
        BytesSinceSnapshot += bytes;
        return bytes;
    }

    /// <summary>Returns a batch to the pool. The entries and outcomes must no longer be in use.</summary>
    internal void Return(ApplyWork work)
    {
        if (work.Load is { } load)
        {
            work.Load = null;
            _reader.Return(load);
        }

        work.Clear();
        _freeWorks.Push(work);
    }

    /// <summary>Records that an <see cref="IFlushingImage"/> has made the state durable up to an index.</summary>
    internal void ReachDurable(LogIndex index) => _reached = _reached with { Durable = LogIndex.Max(Durable, index) };

    /// <summary>Records the state's new position.</summary>
    internal void Reach(StatePosition position)
    {
        _reached = _reached.Merge(position, Applied);
        Applied = LogIndex.Max(Applied, position.Applied.Index);
        Sessions.Reach(position.SessionClock);
    }

    /// <summary>
    /// Resets the count of bytes applied since the last snapshot, when a snapshot is started or has failed.
    /// </summary>
    internal void ResetSnapshotBytes() => BytesSinceSnapshot = 0;

    /// <summary>Restores the state from a snapshot.</summary>
    internal void Restore(EntryId snapshot, Action? freeSpace = null)
    {
        BeginRestoring(snapshot, _core.NewestSnapshot?.Bytes ?? 0);
        RestoreProgress progress = _installing;
        _services.Lane.Post(() =>
        {
            freeSpace?.Invoke();
            var content = new SnapshotContentReader(_services.Snapshots.Open(_settings.Group, snapshot));
            progress.Follow(content);
            _applier.Submit(new RestoreRequest(snapshot, content, _view.Now.IsWitness));
        });
    }

    /// <summary>
    /// Advances past the index gap that a recovery left in the log. The snapshot written at the gap's end equals the
    /// current state, so nothing is restored.
    /// </summary>
    internal void CrossGap(EntryId end)
    {
        BeginRestoring(end);
        _applier.Submit(new GapRequest(end));
    }

    private void BeginRestoring(EntryId snapshot, long? bytes = null)
    {
        Submitted = snapshot.Index;
        BytesSinceSnapshot = 0;
        IsRestoring = true;
        _installing = new RestoreProgress(snapshot, bytes);
    }

    /// <summary>Handles a completed restore: the state is at or past the requested snapshot.</summary>
    /// <returns>True if applying continues from there; false if a newer snapshot is pending.</returns>
    internal bool OnRestored(EntryId snapshot, StatePosition position)
    {
        Reach(position);
        if (_installing.Last != EntryId.Zero && snapshot != _installing.Last)
        {
            return false;
        }

        if (_installing.Last == snapshot && snapshot != _stored)
        {
            _meters.Node.SnapshotsInstalled.Count(_meters.Tag);
            _services.Events?.SnapshotInstalled(_settings.Group, snapshot);
            _services.Broadcaster.Publish(new SnapshotInstalledEvent(_settings.Group, snapshot));
        }

        (IsRestoring, _installing) = (false, new RestoreProgress(_installing.Last));
        Submitted = LogIndex.Max(Submitted, Applied);
        return true;
    }

    /// <summary>Halts applying.</summary>
    /// <param name="reason">The reason.</param>
    /// <param name="isHolding">
    /// Whether the state is intact, because applying stopped before the entry was submitted.
    /// </param>
    internal void Halt(ApplyHaltedException reason, bool isHolding)
    {
        (Halted, IsHolding) = (reason, isHolding);
        _reader.ForgetReplays();
    }

    /// <summary>Whether the applier has halted, and therefore never completes the submitted batches.</summary>
    internal bool DropsWorks => Halted is not null && !IsHolding && RebuildsThrough == LogIndex.Zero;

    /// <summary>Resumes applying.</summary>
    internal void Resume() => (Halted, IsHolding, RebuildsThrough) = (null, false, LogIndex.Zero);

    /// <summary>Suspends applying and queries until another node's snapshot has replaced the state.</summary>
    internal void Suspend(HaltReason reason, string message)
    {
        IsRestoring = true;
        _applier.Submit(
            new SuspendRequest(new ApplyHaltedException(_settings.Group, Submitted.Next, message) { Reason = reason })
        );
    }

    /// <summary>Stops waiting for the submitted batches, which the applier has dropped.</summary>
    internal void ForgetWorks()
    {
        WorksDone = WorksSubmitted;
        _reader.ForgetReplays();
    }

    /// <summary>Marks the entries up to the given index as submitted, without applying them.</summary>
    internal void SkipThrough(LogIndex last) => Submitted = LogIndex.Max(Submitted, last);

    /// <summary>
    /// Rebuilds the state after the state machine threw, from the newest snapshot or from the initial state.
    /// </summary>
    /// <param name="whole">The index at which the rebuild has caught up with the previous state.</param>
    /// <param name="skip">An entry to skip, or zero for none.</param>
    /// <param name="alone">The index from which entries are applied one at a time, or zero for none.</param>
    /// <returns>False if the state cannot be rebuilt without restarting the node.</returns>
    internal bool TryRebuild(LogIndex whole, LogIndex skip, LogIndex alone)
    {
        Snapshot? newest = _core.NewestSnapshot;
        if (!_applier.CanRebuild(newest is not null))
        {
            return false;
        }

        Rebuild(new RebuildRequest(Halted!, whole, skip, alone, FromNothing: newest is null), newest?.Last ?? default);
        return true;
    }

    /// <summary>Rebuilds a damaged on-disk state.</summary>
    /// <param name="snapshot">The snapshot to restore, or zero to replay the whole log.</param>
    /// <param name="whole">The index at which the rebuild has caught up with the previous state.</param>
    /// <param name="keepsFiles">Whether to keep the damaged files until then.</param>
    internal void Repair(EntryId snapshot, LogIndex whole, bool keepsFiles)
    {
        (_reached, _opened, IsRestoring, BytesSinceSnapshot) = (default, EntryId.Zero, false, 0);
        var request = new RebuildRequest(Halted!, whole, LogIndex.Zero, LogIndex.Zero, snapshot == EntryId.Zero);
        Rebuild(request with { KeepsDamagedFiles = keepsFiles }, snapshot);
    }

    private void Rebuild(RebuildRequest request, EntryId snapshot)
    {
        // The applier discarded all queued batches when the state machine threw.
        ForgetWorks();
        (RebuildsThrough, Applied, Submitted) = (request.Whole, default, default);
        _applier.Submit(request);
        if (!request.FromNothing)
        {
            Restore(snapshot);
        }
    }

    /// <summary>Ends a rebuild because the state machine threw again.</summary>
    /// <returns>Whether a rebuild was in progress.</returns>
    internal bool EndRebuilding()
    {
        bool wasRebuilding = RebuildsThrough != LogIndex.Zero;
        RebuildsThrough = LogIndex.Zero;
        return wasRebuilding;
    }
}
