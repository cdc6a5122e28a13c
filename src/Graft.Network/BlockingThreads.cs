#pragma warning disable RS0030 // Simulated code never runs on these threads.
namespace Graft.Network;

/// <summary>Runs work that may block. Starts a thread whenever none is idle, so no work waits for other work.</summary>
internal static class BlockingThreads
{
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(20);
    private static readonly Lock Gate = new();

    // The last worker is reused first, so that the threads of a burst expire.
    private static readonly List<Worker> Idle = [];

    internal static void Run(Action work)
    {
        if (TakeIdle() is { } worker)
        {
            worker.Assign(work);
            return;
        }

        try
        {
            new Thread(new Worker(work).Serve) { IsBackground = true, Name = "graft-blocking" }.UnsafeStart();
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            // The process cannot create more threads.
            ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
        }
    }

    private static Worker? TakeIdle()
    {
        lock (Gate)
        {
            if (Idle is not [.., var last])
            {
                return null;
            }

            Idle.RemoveAt(Idle.Count - 1);
            return last;
        }
    }

    private sealed class Worker(Action first)
    {
        private readonly object _assigned = new();
        private Action? _work = first;

        internal void Assign(Action work)
        {
            lock (_assigned)
            {
                _work = work;
                Monitor.Pulse(_assigned);
            }
        }

        internal void Serve()
        {
            ExecutionContext clean = ExecutionContext.Capture()!;
            while (WaitForWork())
            {
                _work!();
                _work = null;
                ExecutionContext.Restore(clean);
                lock (Gate)
                {
                    Idle.Add(this);
                }
            }
        }

        private bool WaitForWork()
        {
            lock (_assigned)
            {
                while (_work is null)
                {
                    if (!Monitor.Wait(_assigned, IdleMax) && TryRetire())
                    {
                        return false;
                    }
                }

                return true;
            }
        }

        // Fails if another thread has just taken this worker, and is about to assign work.
        private bool TryRetire()
        {
            lock (Gate)
            {
                return Idle.Remove(this);
            }
        }
    }
}
