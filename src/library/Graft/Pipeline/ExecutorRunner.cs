using Graft.Network;

namespace Graft;

/// <summary>Feeds jobs to one open executor, on the executor's thread.</summary>
/// <remarks>
/// The group's turns call the internal members. The runner executes jobs until none is left, and only then reports to
/// the group, so a batch of writes costs one wake-up. Each result is visible in its job at once, and a turn that has
/// waited long enough asks for an earlier report with <see cref="RequestReport"/>.
/// </remarks>
internal sealed class ExecutorRunner
{
    /// <summary>The largest <see cref="HeldBytesLimit"/>.</summary>
    internal const long HeldBytesMax = 64 << 20;

    private const long SmallBytesMax = 8 << 20;
    private const int PartsReadAhead = 4;

    private readonly ICommandExecutor _executor;
    private readonly int _partBytesMax;
    private readonly ExecutionCrashMarker _crashes;
    private readonly ExecutionCounters _counters;
    private readonly Action _report;
    private readonly Action _work;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Lock _gate = new();
    private readonly Queue<ExecutionJob> _jobs = new();
    private readonly Queue<ArraySegment<byte>> _parts = new();

    // The job whose parts are being read.
    private ExecutionJob? _transfer;
    private long _heldBytes;
    private bool _isEnded;
    private bool _isRunning;
    private volatile bool _isBusy;
    private bool _isReportRequested;
    private Task _running = Task.CompletedTask;

    internal ExecutorRunner(
        ICommandExecutor executor,
        ExecutionId last,
        int partBytesMax,
        ExecutionCrashMarker crashes,
        ExecutionCounters counters,
        Action report
    )
    {
        (_executor, Last, _partBytesMax) = (executor, last, partBytesMax);
        (_crashes, _counters, _report, _work) = (crashes, counters, report, Work);
    }

    /// <summary>Execution pauses while the executions that are not applied yet hold this many bytes.</summary>
    internal required long HeldBytesLimit { get; init; }

    /// <summary>A further limit for those executions, and for the parts that have been read ahead.</summary>
    internal long BytesMax
    {
        private get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = long.MaxValue;

    /// <summary>The last execution in the executor's view of the state.</summary>
    internal ExecutionId Last { get; set; }

    /// <summary>Whether the runner is working, and will report when it pauses.</summary>
    internal bool IsBusy => _isBusy;

    /// <summary>Whether the runner has finished all jobs, accepts more, and holds only small effects.</summary>
    internal bool IsCaughtUp
    {
        get
        {
            lock (_gate)
            {
                return !_isBusy && !_isEnded && _jobs.Count == 0 && _heldBytes <= SmallBytesMax;
            }
        }
    }

    internal ICommandExecutor Executor => _executor.Unwrapped;

    /// <summary>Whether the runner will report as soon as the current job is finished.</summary>
    internal bool IsReportRequested => Volatile.Read(ref _isReportRequested);

    /// <summary>Whether the runner accepts no more jobs.</summary>
    internal bool IsEnded => Volatile.Read(ref _isEnded);

    /// <summary>The exception with which the executor failed to run the work at all, or null.</summary>
    internal Exception? Failure => _running.Exception?.InnerException;

    /// <summary>Whether the last part has been read and removed.</summary>
    internal bool IsTransferComplete
    {
        get
        {
            lock (_gate)
            {
                return _transfer is null && _parts.Count == 0;
            }
        }
    }

    /// <summary>The number of jobs that the executor has not taken yet.</summary>
    internal int JobsQueued
    {
        get
        {
            lock (_gate)
            {
                return _jobs.Count;
            }
        }
    }

    private bool HasWork =>
        !_stopped.Task.IsCompleted
        && (
            _transfer is null
                ? !_isEnded && _jobs.Count > 0 && _heldBytes < Math.Min(HeldBytesLimit, BytesMax)
                : _parts.Count < Math.Clamp(BytesMax / 2 / _partBytesMax, 1, PartsReadAhead)
                    && _transfer.State == JobState.Executed
        );

    /// <summary>Returns whether no job is left to run, and the unapplied executions hold at most this much.</summary>
    internal bool IsLight(long heldBytesMax)
    {
        lock (_gate)
        {
            return !_isBusy && _jobs.Count == 0 && _transfer is null && _parts.Count == 0 && _heldBytes <= heldBytesMax;
        }
    }

    /// <summary>Queues a job. <see cref="Run"/> starts the queued jobs.</summary>
    internal void Add(ExecutionJob job)
    {
        lock (_gate)
        {
            _jobs.Enqueue(job);
        }
    }

    /// <summary>Drops the withdrawn jobs, whose commands no longer count toward the queue's byte limit.</summary>
    internal void RemoveWithdrawn()
    {
        lock (_gate)
        {
            for (int left = _jobs.Count; left > 0; left--)
            {
                if (_jobs.Dequeue() is { State: not JobState.Withdrawn } job)
                {
                    _jobs.Enqueue(job);
                }
            }
        }
    }

    /// <summary>Records that executions no longer hold memory, because their entries have been applied.</summary>
    internal void Release(long heldBytes)
    {
        lock (_gate)
        {
            _heldBytes -= heldBytes;
        }
    }

    /// <summary>Gets the next part of large effects, which is valid until <see cref="RemovePart"/>.</summary>
    internal bool TryPeekPart(out ArraySegment<byte> part)
    {
        lock (_gate)
        {
            return _parts.TryPeek(out part);
        }
    }

    internal void RemovePart()
    {
        lock (_gate)
        {
            NetworkBuffers.Pool.Return(_parts.Dequeue().Array!);
        }
    }

    /// <summary>Asks for one report after the current job. Read the jobs' states after this call.</summary>
    internal void RequestReport() => Interlocked.Exchange(ref _isReportRequested, true);

    /// <summary>Starts the executor's thread if there is work and the thread is idle.</summary>
    internal void Run()
    {
        lock (_gate)
        {
            if (!HasWork)
            {
                return;
            }

            _isBusy = true;
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        try
        {
            _running = _executor.RunAsync(_work);
        }
#pragma warning disable CA1031 // A failed executor must not fail the group's turn.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _running = Task.FromException(failure);
        }
    }

    /// <summary>Interrupts the current job, and starts no further jobs.</summary>
    internal void Stop()
    {
        if (!_stopped.Task.IsCompleted)
        {
            _executor.Stop();
            _stopped.TrySetResult();
        }
    }

    /// <summary>Disposes the executor once <see cref="Stop"/> has been called and the work has returned.</summary>
    internal async Task DisposeWhenStoppedAsync()
    {
        await using (_executor)
        {
#pragma warning disable VSTHRD003 // No thread blocks on these tasks.
            await _stopped.Task;
            await _running;
#pragma warning restore VSTHRD003
        }
    }

    private void Work()
    {
        do
        {
            while (TakeNext() is { } job)
            {
                InlineWork.PassOnAfterEvent();
                Advance(job);
                if (Interlocked.Exchange(ref _isReportRequested, false))
                {
                    _crashes.End();
                    _report();
                }
            }

            _crashes.End();
            Volatile.Write(ref _isReportRequested, false);

            // The report may run the group's turn on this thread, and that turn may add jobs. It may also grant
            // the write lock, whose new holder then continues on this thread.
            InlineWork.AcceptFollowUp();
            _report();
        } while (!TryBecomeIdle());
    }

    private ExecutionJob? TakeNext()
    {
        lock (_gate)
        {
            _isBusy = HasWork;
            return _isBusy ? _transfer ?? _jobs.Dequeue() : null;
        }
    }

    private bool TryBecomeIdle()
    {
        lock (_gate)
        {
            _isRunning = _isBusy = HasWork;
            return !_isRunning;
        }
    }

    private void Advance(ExecutionJob job)
    {
        bool isTransfer = job.State == JobState.Executed;
        if (!isTransfer && !job.TryStart())
        {
            return;
        }

        long begunAt = _counters.Timestamp;
        try
        {
            if (isTransfer)
            {
                ReadPart(job);
            }
            else
            {
                Execute(job);
            }
        }
#pragma warning disable CA1031 // The group rejects the write, and replaces the executor if necessary.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            lock (_gate)
            {
                job.Fail(failure);
                _isEnded |= job.EndsExecutor;
            }
        }

        _counters.AddTime(begunAt);
    }

    private void Execute(ExecutionJob job)
    {
        Execution execution;
        if (job.Bug is { } bug)
        {
            execution = _executor.ReportBug(job.Id, job.Command, bug);
        }
        else if (_crashes.Begin(job.Command.Span) is not { } refusal)
        {
            execution = _executor.Execute(job.Id, job.Command, job.At);
            _counters.CountExecution();
            if (Math.Max(execution.Effects.Length, execution.BriefResult.Length) > _partBytesMax)
            {
                throw new InvalidOperationException(
                    $"The effects or the brief result of a command exceed the limit of {_partBytesMax} bytes."
                );
            }
        }
        else
        {
            _counters.RecordRefusal(refusal, ExecutionCrashMarker.Period);
            // Any effects entry switches the group, so a refused switch must stay out of the log.
            execution =
                Last == default
                    ? throw new RejectedException(RejectReason.Malformed, refusal)
                    : _executor.Refuse(job.Id, job.Command, refusal);
        }

        lock (_gate)
        {
            job.Complete(Last, execution);
            Last = job.Id;
            _heldBytes += job.HeldBytes;
            _isEnded = job.EndsExecutor;
            _transfer = execution.Parts is null ? null : job;
        }
    }

    private void ReadPart(ExecutionJob job)
    {
        byte[] buffer = NetworkBuffers.Pool.Rent(_partBytesMax);
        _crashes.Resume();
        int length = job.Execution.Parts!.Read(buffer.AsSpan(0, _partBytesMax));
        lock (_gate)
        {
            if (length == 0)
            {
                _transfer = null;
                NetworkBuffers.Pool.Return(buffer);
            }
            else
            {
                _parts.Enqueue(new ArraySegment<byte>(buffer, 0, length));
            }
        }
    }
}
