namespace Graft.Network;

/// <summary>
/// A work item that a <see cref="SocketPoller"/> thread runs once it has finished an event, instead of waking a thread
/// of the pool. See <see cref="InlineWork.TryAddAfterEvent"/>.
/// </summary>
internal sealed class AfterEventWork
{
    // The work runs application code or SQL, which may block. Most poller threads must stay available for heartbeats.
    private const int ThreadsMax = 4;

    private static int _threads;

    private readonly ExecutionContext _clean = ExecutionContext.Capture()!;
    private IThreadPoolWorkItem? _next;
    private bool _isRunning;

    /// <summary>Whether the event is a request or a peer's message, and not a response that a client awaits.</summary>
    internal bool IsOwnEvent { get; set; }

    /// <summary>Whether the event's thread is running work that may call the application, such as an applier.</summary>
    internal bool MayCallApplication { get; set; }

    /// <summary>Whether the running work item is about to return, so that another may wait for it.</summary>
    internal bool AcceptsFollowUp { private get; set; }

    internal bool HasNext => _next is not null;

    internal bool HasOpenBatch => _next is IBatchWork { MayWait: true };

    internal bool TryAdd(IThreadPoolWorkItem work)
    {
        // While the application's code is running, nothing guarantees that this thread returns soon.
        if (_next is not null || (_isRunning && !AcceptsFollowUp))
        {
            return false;
        }

        if (Interlocked.Increment(ref _threads) > ThreadsMax)
        {
            Interlocked.Decrement(ref _threads);
            return false;
        }

        _next = work;
        return true;
    }

    /// <summary>Hands the waiting work item, if any, to another thread.</summary>
    internal void PassOn()
    {
        AcceptsFollowUp = false;
        if (_next is not { } work)
        {
            return;
        }

        _next = null;
        Interlocked.Decrement(ref _threads);
        if (work is ILongWork longWork)
        {
            longWork.PassOn();
            return;
        }

#pragma warning disable RS0030 // Simulated code never runs on a poller thread.
        ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
#pragma warning restore RS0030
    }

    internal void Run()
    {
        while (_next is { } work)
        {
            // The event may have run application code that left a context on this thread.
            ExecutionContext.Restore(_clean);
            SynchronizationContext.SetSynchronizationContext(null);
            (_next, _isRunning, AcceptsFollowUp) = (null, true, false);
            work.Execute();
            TryLeave();
        }

        IsOwnEvent = false;
    }

    /// <summary>Records that the running work item has finished with the application's code.</summary>
    /// <returns>False if the thread isn't running such a work item.</returns>
    internal bool TryLeave()
    {
        if (!_isRunning)
        {
            return false;
        }

        _isRunning = false;
        Interlocked.Decrement(ref _threads);
        return true;
    }
}
