#pragma warning disable RS0030 // Simulated code never runs on these threads.
namespace Graft.Network;

/// <summary>
/// Dedicated threads for a node's short work: running Raft groups, sending frames, and handling deadlines.
/// </summary>
/// <remarks>
/// An application may starve the thread pool. Heartbeats that depended on the pool would stall, and healthy nodes would
/// hold one election after another. Blocking work and application code must not run here. A thread also runs the short
/// work that its work item triggers, and hands long work to other threads (<see cref="InlineWork"/>).
/// </remarks>
internal static class NodeThreads
{
    private static readonly int ThreadsMax = Math.Max(4, Environment.ProcessorCount);
    private static readonly object Gate = new();
    private static readonly Queue<IThreadPoolWorkItem> Work = new();
    private static int _threads;
    private static int _waiting;

    [ThreadStatic]
    private static bool _isOwn;

    /// <summary>Whether the current thread is one of these threads.</summary>
    internal static bool IsHere => _isOwn;

    /// <summary>Queues a work item to these threads. Thread-safe.</summary>
    internal static void Post(IThreadPoolWorkItem work)
    {
        if (SimulatedThreads.Current is { } simulated)
        {
            simulated.PostOwn(work);
            return;
        }

        lock (Gate)
        {
            Work.Enqueue(work);
            if (_waiting > 0)
            {
                _waiting--;
                Monitor.Pulse(Gate);
                return;
            }

            if (_threads == ThreadsMax)
            {
                return;
            }

            _threads++;
        }

        AddThread();
    }

    /// <summary>Returns an awaitable that resumes the calling method on one of these threads.</summary>
    internal static Hop HopAsync() => default;

    /// <summary>Runs a work item as one of these threads does.</summary>
    internal static void Execute(IThreadPoolWorkItem work)
    {
        using (InlineWork.Gather())
        {
            work.Execute();
        }
    }

    private static void AddThread()
    {
        try
        {
            new Thread(Run) { IsBackground = true, Name = "graft-node" }.UnsafeStart();
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            // The process cannot create more threads. Fall back to the thread pool, because there may be no node thread
            // at all.
            lock (Gate)
            {
                _threads--;
            }

            ThreadPool.UnsafeQueueUserWorkItem(static _ => DoOne(), null);
        }
    }

    private static void DoOne()
    {
        IThreadPoolWorkItem? work;
        lock (Gate)
        {
            Work.TryDequeue(out work);
        }

        work?.Execute();
    }

    private static void Run()
    {
        _isOwn = true;
        ExecutionContext clean = ExecutionContext.Capture()!;
        while (true)
        {
            Execute(Take());
            ExecutionContext.Restore(clean);
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    private static IThreadPoolWorkItem Take()
    {
        lock (Gate)
        {
            IThreadPoolWorkItem? work;
            while (!Work.TryDequeue(out work))
            {
                _waiting++;
                Monitor.Wait(Gate);
            }

            return work;
        }
    }

    /// <summary>The awaitable returned by <see cref="HopAsync"/>.</summary>
    internal readonly struct Hop : System.Runtime.CompilerServices.ICriticalNotifyCompletion
    {
        public bool IsCompleted => false;

        public Hop GetAwaiter() => this;

        public void GetResult() { }

        public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

        public void UnsafeOnCompleted(Action continuation) => Post(new Continuation(continuation));
    }

    private sealed class Continuation(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
