#pragma warning disable RS0030 // This class exists to own a thread; simulations run inline.

using System.Collections.Concurrent;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Runs SQLite on a dedicated thread whose stack is large enough for SQLite's compiler, or inline on the caller's
/// thread in simulations.
/// </summary>
/// <remarks>
/// SQLite compiles nested views, triggers and cascades recursively. On a thread-pool thread, a chain of 3,000 of them
/// overflows the stack, which crashes the process. Under statement replication, it crashes every node, and does so
/// again at every restart (docs/internals/sqlite.md, K5).
/// </remarks>
internal sealed class SqliteWorker : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(50);

    private static readonly ThreadCache Threads = new("SQLite worker", InlineWork.LargeStackBytes, IdleTimer.Interval);

    // Workers of the same name share slots, so that slow queries and transactions can't delay the applying of entries.
    private static readonly ConcurrentDictionary<string, WorkSlots> ThreadSlots = new(StringComparer.Ordinal);

    private readonly Queue<(Action Work, TaskCompletionSource Done)> _jobs = new();
    private readonly bool _isInline;

    // Null unless the worker borrows its thread.
#pragma warning disable CA2213 // The thread releases the slot after the last job, which may be the one that disposes.
    private readonly WorkSlots.Share? _slot;
#pragma warning restore CA2213
    private readonly TaskCreationOptions _completionOptions;

    // The remainder of a job that started on a caller's thread. The remainder runs before all queued jobs.
    private (Action Work, TaskCompletionSource Done)? _remainder;
    private volatile Thread? _thread;
    private ITimer? _retry;
    private bool _hasThread;
    private bool _isTaken;
    private bool _isDisposed;

    /// <summary>Starts the worker.</summary>
    /// <param name="name">The thread name, for debuggers.</param>
    /// <param name="inline">Whether all work runs immediately on the caller's thread.</param>
    /// <param name="keepsCaller">
    /// Whether continuations run on the worker thread, where further work runs immediately. A caller that submits work
    /// repeatedly then pays for one thread wake-up instead of one per step.
    /// </param>
    /// <param name="isOnDemand">Whether the worker borrows a shared thread, only while it has jobs.</param>
    internal SqliteWorker(string name, bool inline, bool keepsCaller = false, bool isOnDemand = false)
    {
        _isInline = inline;
        _slot = isOnDemand && !inline ? new(SlotsOf(name), () => NodeThreads.Post(new Grant(this))) : null;
        _completionOptions = keepsCaller
            ? TaskCreationOptions.None
            : TaskCreationOptions.RunContinuationsAsynchronously;
        if (!inline && !isOnDemand)
        {
            new Thread(Run, InlineWork.LargeStackBytes) { Name = name, IsBackground = true }.UnsafeStart();
            _hasThread = true;
        }
    }

    /// <summary>The budget that the thread is charged to; null if the jobs choose their own, or none.</summary>
    internal SqliteMemory? Memory { get; set; }

    /// <summary>The threads that <see cref="RunForClientAsync"/> prefers to the worker's own, if any.</summary>
    internal QueryThreads? SharedThreads { get; init; }

    /// <summary>Fault injection for tests: called before a thread starts on demand, and may throw.</summary>
    internal Action? InjectFault { get; init; }

    private bool HasJobs_NeedsLock => _isTaken || _remainder is not null || _jobs.Count > 0;

    /// <summary>
    /// Stops the worker after the queued jobs. Waits for them, unless called from the worker thread.
    /// </summary>
    public void Dispose()
    {
        lock (_jobs)
        {
            _isDisposed = true;

            Monitor.PulseAll(_jobs);

            // This also waits for a job that is running on a caller's thread.
            while (Thread.CurrentThread != _thread && (_hasThread || HasJobs_NeedsLock))
            {
                TryEnsureThread();
                Monitor.Wait(_jobs, RetryInterval);
            }

            _retry?.Dispose();
        }
    }

    /// <summary>Runs an action on the worker.</summary>
    /// <exception cref="ObjectDisposedException">The worker has been disposed.</exception>
    internal Task RunAsync(Action work)
    {
        if (_isInline || Thread.CurrentThread == _thread)
        {
            work();
            return Task.CompletedTask;
        }

        var done = new TaskCompletionSource(_completionOptions);
        lock (_jobs)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _jobs.Enqueue((work, done));
            EnsureThread();
            Monitor.Pulse(_jobs);
        }

        return done.Task;
    }

    /// <summary>
    /// Runs a client's SQL. In <see cref="InlineWork.IsOwnEvent"/>, the work and the caller's continuation run on the
    /// current thread after the event, unless that thread has other work. Waking the worker, and then a thread for the
    /// response, takes longer than most statements.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The worker has been disposed.</exception>
    internal Task RunForClientAsync(Action work)
    {
        if (_isInline || (SharedThreads is null && !InlineWork.IsOwnEvent))
        {
            return RunAsync(work);
        }

        var job = new ClientJob(this, work);
        if (!InlineWork.IsOwnEvent || !InlineWork.TryAddAfterEvent(job))
        {
            job.PassOn();
        }

        return job.Task;
    }

    /// <summary>
    /// Runs work that is usually short and needs little stack, so that waking a thread would take longer than the work.
    /// The work starts on the caller's thread unless the worker is busy or has queued jobs.
    /// </summary>
    /// <param name="begin">Does the part that can run on any thread. Returns whether the work is complete.</param>
    /// <param name="rest">Does the remainder on the worker, with no other job in between.</param>
    /// <exception cref="ObjectDisposedException">The worker has been disposed.</exception>
    internal Task RunAsync(Func<bool> begin, Action rest)
    {
        if (_isInline || Thread.CurrentThread == _thread || !TryTake())
        {
            return RunAsync(rest);
        }

        TaskCompletionSource? done = null;
        try
        {
            done = begin() ? null : new TaskCompletionSource(_completionOptions);
        }
        finally
        {
            Release(done is null ? null : (rest, done));
        }

        return done?.Task ?? Task.CompletedTask;
    }

    /// <summary>
    /// Runs work that needs little stack on the caller's thread, without allocating, or on the worker if the worker is
    /// busy or has queued jobs.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The worker has been disposed.</exception>
    internal ValueTask<TResult> RunShortAsync<TState, TResult>(Func<TState, TResult> work, TState state)
    {
        if (_isInline || Thread.CurrentThread == _thread)
        {
            return new(work(state));
        }

        if (!TryTake())
        {
            return RunQueuedAsync(work, state);
        }

        try
        {
            return new(work(state));
        }
        finally
        {
            Release(remainder: null);
        }
    }

    private async ValueTask<TResult> RunQueuedAsync<TState, TResult>(Func<TState, TResult> work, TState state)
    {
        TResult result = default!;
        await RunAsync(() => result = work(state));
        return result;
    }

    private void Release((Action Work, TaskCompletionSource Done)? remainder)
    {
        lock (_jobs)
        {
            (_isTaken, _remainder) = (false, remainder);
            if (_remainder is not null || _jobs.Count > 0 || _isDisposed)
            {
                EnsureThread();
                Monitor.PulseAll(_jobs);
            }
        }
    }

    // Needs the lock. At the process's limit on threads, the jobs wait until idle threads have exited. Failing them
    // would halt a replica, or leave a job half done.
    private void EnsureThread()
    {
        if (!_isDisposed && !TryEnsureThread())
        {
            _retry ??= NodeTimer.Create(
                TimeProvider.System,
                static self => ((SqliteWorker)self!).Retry(),
                this,
                isBrief: true
            );
            _retry.Change(RetryInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void Retry()
    {
        lock (_jobs)
        {
            EnsureThread();
        }
    }

    private static WorkSlots SlotsOf(string name) =>
        ThreadSlots.GetOrAdd(name, static _ =>
            new(Math.Clamp(2 * Environment.ProcessorCount, 32, 128), max: 256, TimeProvider.System)
        );

    private bool TryEnsureThread()
    {
        if (_hasThread || _slot is null || (_remainder is null && _jobs.Count == 0) || !_slot.TryTake())
        {
            return true;
        }

        try
        {
            InjectFault?.Invoke();
            _hasThread = Threads.TryRun(Run);
        }
        catch (OutOfMemoryException)
        {
            // The caller retries.
        }

        if (!_hasThread)
        {
            _slot.Release();
        }

        return _hasThread;
    }

    private bool TryTake()
    {
        lock (_jobs)
        {
            bool isFree = !_isDisposed && !HasJobs_NeedsLock;
            _isTaken |= isFree;
            return isFree;
        }
    }

    private bool TryDequeue(out (Action Work, TaskCompletionSource Done) job)
    {
        if (_isTaken)
        {
            job = default;
            return false;
        }

        if (_remainder is { } rest)
        {
            (job, _remainder) = (rest, null);
            return true;
        }

        return _jobs.TryDequeue(out job);
    }

    private void Run()
    {
        _thread = Thread.CurrentThread;
        bool hasTaken = false;
        while (true)
        {
            (Action Work, TaskCompletionSource Done) job;
            lock (_jobs)
            {
                _isTaken &= !hasTaken;
                while (!TryDequeue(out job))
                {
                    // A job on a caller's thread asks for a thread again when it ends.
                    if (_slot is not null || (_isDisposed && !_isTaken))
                    {
                        (_thread, _hasThread) = (null, false);
                        _slot?.Release();
                        Monitor.PulseAll(_jobs);
                        return;
                    }

                    Monitor.Wait(_jobs);
                }

                _isTaken = hasTaken = true;
            }

#pragma warning disable CA1031 // Every exception is passed to the awaiting caller.
            try
            {
                using (MemoryScope.Enter(Memory))
                {
                    job.Work();
                }

                job.Done.SetResult();
            }
            catch (Exception failure)
            {
                job.Done.SetException(failure);
            }
#pragma warning restore CA1031
        }
    }

    private sealed class Grant(SqliteWorker worker) : IThreadPoolWorkItem
    {
        public void Execute() => worker.Retry();
    }

    private sealed class ClientJob(SqliteWorker worker, Action work) : TaskCompletionSource, ILongWork
    {
        private bool _wasPassedOn;

        public bool IsUrgent => false;

        public void Execute()
        {
            if (!worker.TryTake())
            {
                QueueOnWorker();
                return;
            }

            Task outcome = Task.CompletedTask;
            try
            {
                using var scope = MemoryScope.Enter(worker.Memory);
                work();
            }
#pragma warning disable CA1031 // Every exception is passed to the awaiting caller.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                outcome = Task.FromException(failure);
            }

            worker.Release(remainder: null);

            // Outside an event the continuation may be application code, and responses can share a write.
            using (_wasPassedOn ? default : InlineWork.GatherAfterEvent())
            {
                SetFromTask(outcome);
            }
        }

        public void PassOn()
        {
            bool isFirst = !_wasPassedOn;
            _wasPassedOn = true;
            if (!isFirst || worker.SharedThreads?.TryAdd(this) != true)
            {
                QueueOnWorker();
            }
        }

        private void QueueOnWorker()
        {
            Task queued;
            try
            {
                queued = worker.RunAsync(work);
            }
            catch (ObjectDisposedException disposed)
            {
                queued = Task.FromException(disposed);
            }

            _ = queued.ContinueWith(SetFromTask, TaskScheduler.Default);
        }
    }
}
