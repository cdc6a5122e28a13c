using System.Threading.Tasks.Sources;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// An asynchronous auto-reset event for a single waiting loop. Signals set while the loop is not waiting are coalesced
/// into one.
/// </summary>
/// <remarks>
/// May be set from any thread. The loop never resumes inside the call that sets the signal, but may run on the same
/// thread afterward (see <see cref="LoopWork"/>). Unlike a semaphore, this class does not allocate for each wait.
/// </remarks>
internal sealed class AsyncSignal : IValueTaskSource, ILongWork
{
    private readonly Lock _gate = new();
    private ManualResetValueTaskSourceCore<bool> _core = new() { RunContinuationsAsynchronously = true };
    private bool _isSet;
    private bool _isAwaited;

    // Whether resuming the loop has been deferred to a thread (see InlineWork) that has not run the loop yet.
    private bool _isDeferred;

    // Whether the loop may resume on any thread.
    private bool _isFree;

    // In a simulation, the threads on which the loop may resume.
    private SimulatedThreads? _simulated;
    private Registration _registration;
    private Resumption? _resumption;

    /// <summary>The kind of work that the loop does between waits.</summary>
    public LoopWork Work { get; init; }

    /// <summary>Lets a loop with long work join a <see cref="LoopBatch"/>. Must be null in a simulation.</summary>
    internal LoopPace? Pace { get; init; }

    /// <summary>
    /// Whether the loop is running inline on a borrowed thread that has other work to do (see
    /// <see cref="InlineWork"/>).
    /// </summary>
    internal bool IsInline { get; private set; }

    /// <summary>Wakes the loop, or makes the next wait complete immediately. Thread-safe.</summary>
    public void Set()
    {
        bool wasDeferred;
        bool isShort;
        lock (_gate)
        {
            if (!_isAwaited && (!_isDeferred || InlineWork.Has(this)))
            {
                _isSet = true;
                return;
            }

            // If the loop was deferred to another thread, that thread is still busy, perhaps with disk I/O, so schedule
            // the loop again.
            wasDeferred = _isAwaited && TryDefer();
            (_isAwaited, _isDeferred) = (false, wasDeferred && Work == LoopWork.Long);
            isShort = Work == LoopWork.Short && _isFree;
        }

        if (wasDeferred)
        {
            return;
        }

        if (isShort)
        {
            ResumeOnNodeThread();
        }
        else
        {
            Resume();
        }
    }

    private void ResumeOnNodeThread()
    {
        _resumption ??= new Resumption(this);
        if (_simulated is { } simulated)
        {
            simulated.PostOwn(_resumption);
        }
        else
        {
            NodeThreads.Post(_resumption);
        }
    }

    private void Resume()
    {
        if (_simulated is { } simulated)
        {
            simulated.PostToPool(_resumption ??= new Resumption(this));
        }
        else
        {
            _core.SetResult(true);
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (Work == LoopWork.Short || TryTake())
        {
            IsInline = true;
            ResumeHere();
        }
    }

    private void ResumeHere()
    {
        _registration.Await();
        _core.RunContinuationsAsynchronously = false;
        _core.SetResult(true);
    }

    bool ILongWork.IsUrgent => false;

    void ILongWork.PassOn()
    {
        if (TryTake())
        {
            Resume();
        }
    }

    // Never defer under an application's synchronization context, because that context controls scheduling.
    private bool TryDefer() =>
        SynchronizationContext.Current == _simulated
        && Work switch
        {
            LoopWork.Short => InlineWork.TryAdd((IThreadPoolWorkItem)this),
            LoopWork.Long => InlineWork.TryAdd((ILongWork)this),
            _ => false,
        };

    private bool TryTake()
    {
        lock (_gate)
        {
            bool wasDeferred = _isDeferred;
            _isDeferred = false;
            return wasDeferred;
        }
    }

    /// <summary>Records that the loop has left the borrowed thread.</summary>
    internal void EndInline() => IsInline = false;

    /// <summary>Waits for the next signal. Only the owning loop may call this, with one wait at a time.</summary>
    /// <exception cref="InvariantViolationException">A wait is already pending.</exception>
    public ValueTask WaitAsync()
    {
        lock (_gate)
        {
            Invariant.Check(!_isAwaited);
            if (_isSet)
            {
                _isSet = false;
                return ValueTask.CompletedTask;
            }

            (_isAwaited, IsInline) = (true, false);
            _simulated = Work == LoopWork.Any ? null : SimulatedThreads.Current;
            _isFree = SynchronizationContext.Current == _simulated && TaskScheduler.Current == TaskScheduler.Default;
            _registration.Reset();
            _core.Reset();
            _core.RunContinuationsAsynchronously = true;
            return new ValueTask(this, _core.Version);
        }
    }

    void IValueTaskSource.GetResult(short token) => _core.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    )
    {
        // In a simulation, as in production, this class chooses the thread, so ignore the scheduling context.
        _core.OnCompleted(
            continuation,
            state,
            token,
            _simulated is null ? flags : flags & ~ValueTaskSourceOnCompletedFlags.UseSchedulingContext
        );
        _registration.Make();
    }

    /// <summary>A work item that resumes the loop on the executing thread.</summary>
    private sealed class Resumption(AsyncSignal signal) : IThreadPoolWorkItem
    {
        public void Execute() => signal.ResumeHere();
    }
}
