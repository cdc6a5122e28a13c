namespace Graft;

/// <summary>
/// A background queue for slow disk work that must not block an actor's turn, such as reading old entries and writing
/// snapshots.
/// </summary>
/// <remarks>
/// Uses a dedicated thread in production, because blocking a thread pool thread could delay heartbeats. In simulation,
/// work runs as turns of the simulated scheduler.
/// </remarks>
internal sealed class BackgroundIoQueue : IDisposable
{
    // The wait is limited because application code may run on this thread and never return.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeScheduler _scheduler;
    private readonly INodeFailure _failure;
    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private readonly Thread? _thread;
    private bool _isStopping;

    internal BackgroundIoQueue(NodeScheduler scheduler, INodeFailure failure, string name)
    {
        (_scheduler, _failure) = (scheduler, failure);
        if (!scheduler.IsSimulated)
        {
            _thread = new Thread(Run) { IsBackground = true, Name = name };
            _thread.UnsafeStart();
        }
    }

    /// <summary>In simulation, the latency of the next read and the clock used for the delay.</summary>
    internal (Func<TimeSpan> Time, TimeProvider Clock)? Latency { private get; init; }

    /// <summary>Queues work. Thread-safe. Work posted after <see cref="Dispose"/> is dropped.</summary>
    internal void Post(Action work)
    {
        if (_thread is null)
        {
            if (!_isStopping)
            {
                _scheduler.Post(new WorkItem(work, _failure));
            }

            return;
        }

        lock (_gate)
        {
            if (!_isStopping)
            {
                _queue.Enqueue(work);
                Monitor.Pulse(_gate);
            }
        }
    }

    /// <summary>
    /// Queues a read that no later work depends on. In simulation the read is delayed, so later work may run first.
    /// </summary>
    internal void PostRead(Action read)
    {
        if (Latency is { } pace && pace.Time() is var time && time > TimeSpan.Zero)
        {
            _scheduler.Start(() => _ = PostLaterAsync(read, time, pace.Clock));
        }
        else
        {
            Post(read);
        }
    }

    /// <summary>
    /// Waits for the posted work to finish, up to a timeout. Work that runs longer is on a background thread and
    /// doesn't keep the process alive.
    /// </summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _thread?.Join(StopTimeout);
    }

    private async Task PostLaterAsync(Action read, TimeSpan time, TimeProvider clock)
    {
        await Task.Delay(time, clock, CancellationToken.None);
        Post(read);
    }

    private void Run()
    {
        while (true)
        {
            Action? work;
            lock (_gate)
            {
                while (!_queue.TryDequeue(out work))
                {
                    if (_isStopping)
                    {
                        return;
                    }

                    Monitor.Wait(_gate);
                }
            }

            try
            {
                work();
            }
            catch (Exception bug) when (_failure.Report(this, bug))
            {
                return;
            }
        }
    }

    private sealed class WorkItem(Action work, INodeFailure failure) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            try
            {
                work();
            }
            catch (Exception bug) when (failure.Report(this, bug))
            {
                return;
            }
        }
    }
}
