using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Drives one group's state machine, independently of the group's consensus work.</summary>
/// <remarks>
/// A single loop serves requests one at a time, in submission order, so a slow command delays later requests but never
/// heartbeats. Only queries may run concurrently, and only if an on-disk state machine allows that. After the state
/// machine throws, nothing more is applied until the state is rebuilt or the node restarts, and no entry is skipped
/// unless the log contains a skip command for that entry. An on-disk state machine commits after each <c>ApplyWork</c>,
/// or leaves a small transaction open for the next one. An open transaction is committed before any other kind of
/// request is served, except a request to halt.
/// </remarks>
#pragma warning disable CA1001 // The token source has no timer or wait handle.
internal sealed partial class Applier : IThreadPoolWorkItem
#pragma warning restore CA1001
{
    // The durable index reported for an in-memory state. Such a state is rebuilt from snapshots and never limits log
    // compaction.
    private static readonly LogIndex Always = new(ulong.MaxValue);

    // The maximum time that a transaction stays open. Limits how stale the data seen by an external reader (such as a
    // file copy) can be, and how many entries are reapplied after the process is killed.
    private static readonly TimeSpan OpenMax = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _stopping = new();
    private readonly MachineContext _context;
    private readonly IStateMachine _machine;
    private readonly IDiskStateMachine? _disk;
    private readonly IApplierHost _host;
    private readonly ApplierQueue _queue;
    private readonly StagedCommands _staged = new();
    private readonly ApplyProgress _progress = new();
    private readonly SystemApplier _system;
    private readonly MachineQueries _queries;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private EffectsApplier _effects;
    private IMachineStart? _starting;
    private bool _hasNoDigest;
    private EntryId _committed;

    internal Applier(MachineContext context, IStateMachine machine, IApplierHost host, DeadlineQueue? deadlines = null)
    {
        (_context, _machine, _host) = (context, machine, host);
        _disk = machine as IDiskStateMachine;
        _queue = new ApplierQueue(context.Group, deadlines, _disk);
        _initial = new InitialState(machine);
        _starting = machine as IMachineStart;
        _system = new SystemApplier(context, machine, host, _progress);
        _queries = new MachineQueries(machine, _queue, host, _progress);
        _effects = new EffectsApplier(machine as IExecutingStateMachine, State, _system.Rows);
        _disk?.ReportTo(host.ReportNotice, failure => _queue.Add(new FailureRequest(failure)));
        Executing?.Attach(host.ReportNotice, failure => _queue.Add(new FailureRequest(failure)));
    }

    /// <summary>Whether the state can be compared with that of other nodes.</summary>
    internal bool HasDigest => _machine is IDigest && !Volatile.Read(ref _hasNoDigest);

    /// <inheritdoc cref="IContractSource.Contract"/>
    internal CommandContract? Contract => _system.Contract;

    /// <inheritdoc cref="ApplyProgress.ReplayedThrough"/>
    internal LogIndex ReplayedThrough
    {
        get => _progress.ReplayedThrough;
        init => _progress.ReplayedThrough = value;
    }

    /// <summary>
    /// The marker file that records which entry is being applied, in case the entry crashes the process. Null if
    /// crashes are not tracked.
    /// </summary>
    internal ApplyCrashMarker? CrashMarker { get; init; }

    /// <summary>The checksums of the state machine's results, or null if they aren't compared.</summary>
    internal ResultChecksums? Results { get; init; }

    /// <summary>Limits the restores that run at once, which need large buffers. Null for no limit.</summary>
    internal WorkSlots? RestoreSlots { get; init; }

    /// <inheritdoc cref="SystemApplier.Divergence"/>
    internal DivergenceMarker? Divergence
    {
        get => _system.Divergence;
        init => _system.Divergence = value;
    }

    /// <summary>
    /// Whether the state is stored on disk. Such a state must be opened first, and is not restored from a snapshot at
    /// each start.
    /// </summary>
    internal bool IsOnDisk => _disk is not null;

    /// <summary>The state machine if it has its own storage. Others may use only its thread-safe members.</summary>
    internal IDiskStateMachine? OnDisk => _disk;

    /// <inheritdoc cref="IDiskStateMachine.FollowsClock"/>
    internal bool FollowsClock => _disk is { FollowsClock: true };

    /// <inheritdoc cref="IDiskStateMachine.HaltsOlderReleases"/>
    internal bool HaltsOlderReleases(ReadOnlyMemory<byte> command) =>
        _disk is { } disk && disk.HaltsOlderReleases(command);

    /// <summary>Batches entries before they are submitted. Null if entries must not be delayed.</summary>
    internal ApplyDelay? Delay => _disk is { IsUnreadOnFollowers: true } ? _queue.Delay : null;

    /// <summary>The request that the loop is serving. No entry is applied until it ends. Thread-safe.</summary>
    internal PendingSince Serving => _queue.Serving;

    /// <summary>Whether the state machine's disk is full.</summary>
    internal bool IsDiskFull => _disk is { IsDiskFull: true };

    /// <summary>Whether the state machine has enough disk space for a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="isDiskFull">Whether the disk is nearly full.</param>
    internal bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        (_disk?.HasRoomFor(command, isDiskFull) ?? !isDiskFull) || IsDeletion(command) == true;

    /// <inheritdoc cref="IOptionalDeletionClassifier.IsDeletion"/>
    internal bool? IsDeletion(ReadOnlyMemory<byte> command)
    {
        try
        {
            return _machine is IDeletionClassifier<ReadOnlyMemory<byte>> classifier
                ? classifier.IsDeletion(command)
                : (_machine as IOptionalDeletionClassifier)?.IsDeletion(command);
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            // A client's malformed command must not stop the group.
            return false;
        }
    }

    /// <summary>
    /// Sessions and addresses. Owned by the apply loop; other code may read them only before the loop starts,
    /// or through members that are documented as thread-safe.
    /// </summary>
    internal SystemState State => _system.State;

    private bool IsMachineBroken =>
        _machine is IRepairableStateMachine { IsDamaged: true } or IExternalMachine { IsBroken: true };

    /// <summary>The last entry applied.</summary>
    internal EntryId Applied
    {
        get => _progress.Applied;
        private set => _progress.Applied = value;
    }

    /// <summary>Completes when the loop exits. Never faults.</summary>
    internal Task Completion => _ended.Task;

    /// <summary>The number of reads queued for the state machine.</summary>
    internal int ReadsQueued => _queue.Reads;

    /// <summary>The maximum number of queued reads.</summary>
    internal int ReadsMax
    {
        init => _queue.ReadsMax = value;
    }

    internal void Start() => _ = RunAsync();

    // The loop starts as a work item, so that neither node startup nor the message that creates a group waits for state
    // machine code.
    void IThreadPoolWorkItem.Execute() => Start();

    /// <summary>Opens an on-disk state. Must be the first request.</summary>
    internal void Open() => _queue.Add(OpenRequest.Instance);

    internal void Submit(ApplyWork work) => _queue.Add(work);

    /// <summary>Wakes the loop to serve any submitted requests.</summary>
    internal void Wake() => _queue.Wake();

    /// <summary>Like <see cref="Submit(PendingRead)"/>, but starts the read on this thread if possible.</summary>
    /// <param name="read">The read.</param>
    /// <param name="reported">The last entry that has been reported as applied.</param>
    internal void Start(PendingRead read, LogIndex reported)
    {
        if (!_queries.TryStartAtOnce(read, reported))
        {
            Submit(read);
        }
    }

    /// <summary>Like <see cref="Start(PendingRead, LogIndex)"/>, for a turn, which must not run the read.</summary>
    internal void StartAfterTurn(PendingRead read, LogIndex reported)
    {
        // Only a thread that is handling a connection's event may run the state machine after the turn.
        if (
            !InlineWork.IsServing
            || FindReadable(reported) is null
            || !InlineWork.TryAdd(new DeferredRead(this, read, reported))
        )
        {
            Submit(read);
        }
    }

    /// <summary>Commits the applied entries ahead of a read that could then bypass the loop.</summary>
    internal void PrepareRead(LogIndex reported)
    {
        if (_queue.Readable is var readable && readable != LogIndex.Zero && readable < reported)
        {
            _queue.Add(CommitRequest.Instance);
        }
    }

    /// <inheritdoc cref="MachineQueries.FindReadable"/>
    internal LogIndex? FindReadable(LogIndex index) => _queries.FindReadable(index);

    /// <summary>Queries a state that includes every entry that has been reported as applied.</summary>
    internal void Submit(PendingRead read)
    {
        _queue.Add(read);
        if (_queue.MayOvertake)
        {
            _queries.AnswerOvertaking();
        }
    }

    /// <summary>Runs the queries. Other threads may use only the members that are documented as thread-safe.</summary>
    internal MachineQueries Queries => _queries;

    /// <summary>Captures the state after everything submitted so far.</summary>
    /// <param name="isWithoutMachine">Whether this node is a witness.</param>
    internal void Capture(bool isWithoutMachine = false) => _queue.Add(new CaptureRequest(isWithoutMachine));

    /// <summary>
    /// Captures the state after everything submitted so far. The captured state records that the log continues after an
    /// index gap (<see cref="IndexGap"/>).
    /// </summary>
    /// <param name="end">The last entry of the log.</param>
    internal void CaptureForGap(LogIndex end) => _queue.Add(new CaptureRequest(IsWithoutMachine: false, end));

    /// <summary>
    /// Advances the state past the index gap. Call once the snapshot that records the gap is durable.
    /// </summary>
    internal void Submit(GapRequest gap) => _queue.Add(gap);

    /// <summary>Restores the state from a snapshot, after everything submitted so far.</summary>
    internal void Submit(RestoreRequest restore) => _queue.Add(restore);

    /// <summary>Halts applying, after everything submitted so far.</summary>
    internal void Halt(ApplyHaltedException reason) => _queue.Add(reason);

    /// <summary>Skips an entry that will be submitted later.</summary>
    internal void Submit(SkipRequest skip) => _queue.Add(skip);

    /// <summary>After everything submitted so far, suspends applying and queries until a state is restored.</summary>
    internal void Submit(SuspendRequest suspend) => _queue.Add(suspend);

    /// <summary>Stops the loop after the current request. Queued requests fail immediately.</summary>
    /// <param name="disposeAfter">A task that must complete before the state machine is disposed, or null.</param>
    internal void Stop(Task? disposeAfter = null)
    {
        _queue.Stop(disposeAfter);
        _stopping.Cancel();
    }

    /// <summary>
    /// Stops waiting for the current request: fails the running reads, and terminates any external process that the
    /// state machine is waiting for.
    /// </summary>
    internal void Abandon()
    {
        _queue.Abandon();
        CrashMarker?.Stop();
        (_machine as IMachineStop)?.Abandon();
    }

    private StatePosition Position =>
        new(Applied, _disk?.Durable ?? Always, State.Sessions.Clock, State.WallTicks)
        {
            LastExecution = State.Executions.Last,
            BeforeParts = _effects.Parts.IsOpen ? _committed : null,
        };

    private async Task RunAsync()
    {
        try
        {
            if (KeepsInitial && IsInProcess)
            {
                await _initial.KeepAsync();
            }

            await ServeAllAsync();
            CrashMarker?.Stop();
            await DisposeMachineAsync();
        }
        finally
        {
            _ended.TrySetResult();
        }
    }

    private async Task DisposeMachineAsync()
    {
        await _queue.WaitForDisposalAsync();
        foreach (Task read in _queries.ListConcurrent())
        {
            await read;
        }

        try
        {
            // The node owns the state machine and is responsible for disposal.
            if (_machine is IAsyncDisposable disposable)
            {
                await disposable.DisposeAsync();
            }
            else
            {
                (_machine as IDisposable)?.Dispose();
            }
        }
#pragma warning disable CA1031 // We are stopping anyway, and the log has every command.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _host.ReportNotice($"The state machine did not shut down cleanly. {failure.Message}");
        }
    }

    private async Task ServeAllAsync()
    {
        while (true)
        {
            if (!_queue.HasNext(out bool isStopping) && (isStopping || _rebuild is null))
            {
                if (isStopping)
                {
                    await CommitOnStopAsync();
                    return;
                }

                await _queue.WaitAsync();
                continue;
            }

            // The callers of the entries that were just applied must not wait for the next request. Starting
            // another SQL query takes no time, though, and lets it join the batch of the previous one.
            if (!InlineWork.HasOpenBatch || _machine is not ILockingStateMachine || !_queue.IsServedReadNext)
            {
                InlineWork.PassOnAfterEvent();
            }

            object? request = null;
            try
            {
                // Do this before dequeuing a request, so that queued reads can still time out.
                if (_rebuild is { } rebuild)
                {
                    _rebuild = null;
                    await RebuildAsync(rebuild);
                }
                else if (_starting is { } starting)
                {
                    _starting = null;
                    await starting.StartAsync(_context);
                }
                else if ((request = _queue.Take()) is not null)
                {
                    await ServeAsync(request);
                    Serving.Clear();
                    if (Repairing is { } repaired && !_progress.IsRebuilding)
                    {
                        await EndRepairAsync(repaired);
                    }

                    PublishReadable();
                }
            }
            catch (InvariantViolationException bug)
            {
                (request as ExecutorRequest)?.Refuse(RejectReason.Stopping, $"This node has failed: {bug.Message}");
                CrashMarker?.Fail();
                _host.ApplierFailed(bug);
                _queue.Close($"This node has failed: {bug.Message}");
                return;
            }
#pragma warning disable CA1031 // All application exceptions are handled and reported here.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Serving.Clear();
                _queue.PublishReadable(LogIndex.Zero);
                (request as ExecutorRequest)?.Refuse(RejectReason.ApplyHalted, failure.Message);
                if (_queue.IsStopping)
                {
                    // Probably caused by the shutdown. The remaining entries are applied at the next start.
                    return;
                }

                ApplyHaltedException halted =
                    failure as ApplyHaltedException ?? CreateHaltedException(failure, request as RestoreRequest);
                CrashMarker?.Stop();
                _host.ApplyHalted(halted);

                // The commit before this read failed, so the read never ran.
                if (request is PendingRead unserved)
                {
                    unserved.TryFail(new ReadFailedException(RejectReason.ApplyHalted, halted.Message));
                    _queue.EndAnswer(unserved);
                }

                _rebuild = await RefuseAsync(halted);
                if (_rebuild is null)
                {
                    return;
                }
            }
        }
    }

    // Only Graft's SQLite state machine is known to start queries on any thread while it applies entries.
    private void PublishReadable()
    {
        if (_machine is ILockingStateMachine)
        {
            _queue.PublishReadable(_progress.ReadRefusal is null ? _committed.Index : LogIndex.Zero);
        }
    }

    // Call only between requests: the partial effects of a failed request must not be committed.
    private async ValueTask CommitOnStopAsync()
    {
        try
        {
            await CommitAsync(Applied);
        }
#pragma warning disable CA1031 // The next start reapplies these entries.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _host.ReportNotice(
                $"The last writes could not be committed to the state machine during shutdown. {failure.Message}"
            );
        }
    }

    private async ValueTask ServeAsync(object request)
    {
        if (request is not (ApplyWork or ApplyHaltedException or FailureRequest))
        {
            await CommitAsync(Applied);
        }

        switch (request)
        {
            case CommitRequest:
            case ApplyWork when _effects.HasMissed:
                break;
            case ApplyWork work:
                await ApplyAsync(work);
                if (_effects.HasMissed)
                {
                    break;
                }

                if (Results is { } results && !_host.MayBeWitness)
                {
                    results.Add(work.Outcomes, State.Skips);
                }

                // Send the responses before executing the next command.
                PublishReadable();
                using (InlineWork.Gather())
                {
                    _host.Applied(work);
                }

                break;
            case PendingRead read when _disk is { QueriesRunBeside: true } && read.Visit is null:
                // The read's caller may continue on this thread, and need the same state again.
                PublishReadable();
                _queries.StartConcurrent(read);
                break;
            case PendingRead read:
                await _queries.AnswerAsync(read);
                break;
            case ExecutorRequest open:
                await OpenExecutorAsync(open);
                break;
            case RestoreRequest restore:
                await RestoreAsync(restore);
                _host.Restored(restore.Last, Position);
                break;
            case OpenRequest:
                _committed = Applied = _system.Rows!.Load(await _disk!.OpenAsync(_context));
                _system.EndOpen();
                _host.Opened(Position);
                break;
            case ApplyHaltedException reason:
                throw reason;
            case FailureRequest failure:
                throw CreateHaltedException(failure.Cause);
            case SkipRequest skip:
                _system.PlanSkip(skip.Entry);
                break;
            case GapRequest gap:
                _system.MarkSkipped(Applied.Index.Next);
                _system.MarkSkipped(gap.End.Index);
                Applied = gap.End;
                await CommitAsync(Applied);
                EndWatched();
                _system.ReportRows();
                _host.Restored(gap.End, Position);
                break;
            case SuspendRequest suspend:
                _progress.Wrong = suspend.Why;
                _host.ApplyHalted(suspend.Why);
                break;
            default:
                await CaptureAsync((CaptureRequest)request);
                break;
        }
    }

    private async ValueTask RestoreAsync(RestoreRequest restore)
    {
        using (restore.Content)
        {
            if (restore.Last.Index <= Applied.Index)
            {
                // The on-disk state is already at or past the snapshot, which the group didn't know when requesting the
                // restore.
                return;
            }

            using IDisposable? slot = RestoreSlots is null ? null : await RestoreSlots.EnterAsync(_stopping.Token);
            await _effects.Parts.DiscardAsync();
            _system.Restore(restore);
            if (!restore.IsWithoutMachine && NoStateMachine.FindState(restore.Content) is { } state)
            {
                await _machine.RestoreAsync(state);
            }
        }

        if (_disk is { } disk)
        {
            await disk.CommitAsync(
                _system.Rows!.TakeAll(restore.Last) with
                {
                    ReplacesWrongState = _progress.Wrong is not null,
                }
            );
            _committed = restore.Last;
        }

        (_progress.Wrong, _effects.HasMissed) = (null, false);
        if (_progress.IsUnreported(restore.Last.Index))
        {
            _system.ReportRows();
        }

        Applied = restore.Last;
        EndWatched();
    }

    private async ValueTask CaptureAsync(CaptureRequest request)
    {
        if (request.GapBehind is not null && _effects.Parts.IsOpen)
        {
            // The final entry was lost, and no entry of a later term can follow until the gap's snapshot is written.
            await _effects.Parts.DiscardAsync();
            await CommitAsync(Applied);
        }

        if (_disk is { } disk && (request.GapBehind is not null || Executing is not { HasFlushingImages: true }))
        {
            await disk.CheckpointAsync();
        }

        IStateImage image;
        try
        {
            image = request.IsWithoutMachine ? EmptyImage.Instance : await _machine.CaptureAsync();
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            // A capture doesn't change the state, so applying continues unless the state machine itself is broken.
            if (IsMachineBroken)
            {
                throw;
            }

            _host.CaptureFailed(failure);
            return;
        }

        // Only the snapshot records the gap for now, because the log may continue without one if writing fails.
        LogIndex? gapEnd = request.GapBehind is { } end ? IndexGap.EndAfter(LogIndex.Max(end, Applied.Index)) : null;
        byte[] head = gapEnd is { } last ? State.EncodeWithGap(Applied.Index.Next, last) : State.Encode();
        _host.Captured(new CapturedState(Position, head, image, gapEnd));
    }

    private sealed class DeferredRead(Applier applier, PendingRead read, LogIndex reported) : IThreadPoolWorkItem
    {
        public void Execute() => applier.Start(read, reported);
    }
}
