#pragma warning disable RS0030 // Simulated code never runs on these threads.

using System.Runtime.CompilerServices;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A few threads with large stacks, which run clients' queries one after another. Thread-safe.</summary>
/// <remarks>
/// <para>
/// Waking a <see cref="SqliteWorker"/> for a query, and then another thread for the response, costs more CPU time
/// than most queries. Under load these threads are already awake. Transactions don't use them, because the holder of
/// the write lock must not wait behind queries.
/// </para>
/// <para>
/// A query or its continuation may run for any length of time. Work that has waited for a whole
/// <see cref="WaitInterval"/> is therefore passed on to other threads, and while all threads are stuck, no work is
/// accepted.
/// </para>
/// </remarks>
/// <param name="threadsMax">The number of threads. They start on demand, and never exit.</param>
/// <param name="time">The clock.</param>
internal sealed class QueryThreads(int threadsMax, TimeProvider time)
{
    internal static readonly TimeSpan WaitInterval = TimeSpan.FromMilliseconds(2);

    private readonly Queue<(ILongWork Work, long QueuedAt)> _queue = new();
    private ITimer? _timer;
    private bool _isTimerSet;
    private bool _isStuck;
    private long _takenAt;
    private int _threads;
    private int _sleeping;

    /// <summary>The threads that all databases of the process share.</summary>
    internal static QueryThreads Shared { get; } = new(Math.Min(Environment.ProcessorCount, 16), TimeProvider.System);

    /// <summary>Queues work.</summary>
    /// <returns>False if the caller must schedule the work.</returns>
    internal bool TryAdd(ILongWork work)
    {
        // The context may belong to a simulation, which must control all scheduling.
        if (SynchronizationContext.Current is not null)
        {
            return false;
        }

        lock (_queue)
        {
            if (_isStuck)
            {
                return false;
            }

            long now = time.GetTimestamp();
            if (_sleeping > 0)
            {
                _sleeping--;
                Monitor.Pulse(_queue);
            }
            else if (!TryStartThread_NeedsLock())
            {
                if (_threads == 0)
                {
                    return false;
                }

                SetTimer_NeedsLock();
            }

            _queue.Enqueue((work, now));
            return true;
        }
    }

    private bool TryStartThread_NeedsLock()
    {
        if (_threads == threadsMax)
        {
            return false;
        }

        try
        {
            new Thread(Run, InlineWork.LargeStackBytes) { IsBackground = true, Name = "graft-query" }.UnsafeStart();
            _threads++;
            return true;
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            // The process can't create more threads.
            return false;
        }
    }

    private void SetTimer_NeedsLock()
    {
        if (!_isTimerSet)
        {
            _timer ??= NodeTimer.Create(
                time,
                static self => ((QueryThreads)self!).PassOnOverdue(),
                this,
                isBrief: true
            );
            _timer.Change(WaitInterval, Timeout.InfiniteTimeSpan);
            _isTimerSet = true;
        }
    }

    private void PassOnOverdue()
    {
        List<ILongWork> overdue = [];
        lock (_queue)
        {
            _isTimerSet = false;
            while (_queue.Count > 0 && time.GetElapsedTime(_queue.Peek().QueuedAt) >= WaitInterval)
            {
                overdue.Add(_queue.Dequeue().Work);
            }

            _isStuck |= overdue.Count > 0 && _sleeping == 0 && time.GetElapsedTime(_takenAt) >= WaitInterval;
            if (_queue.Count > 0)
            {
                SetTimer_NeedsLock();
            }
        }

        overdue.ForEach(static work => work.PassOn());
    }

    private void Run()
    {
        ExecutionContext clean = ExecutionContext.Capture()!;
        while (true)
        {
            RunNext();

            // A continuation may have left a context on this thread.
            ExecutionContext.Restore(clean);
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    // A separate frame, so that a sleeping thread doesn't keep its last result alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RunNext() => Take().Execute();

    private ILongWork Take()
    {
        lock (_queue)
        {
            while (true)
            {
                _isStuck = false;
                if (_queue.Count > 0)
                {
                    _takenAt = time.GetTimestamp();
                    return _queue.Dequeue().Work;
                }

                _sleeping++;
                Monitor.Wait(_queue);
            }
        }
    }
}
