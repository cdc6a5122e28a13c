#pragma warning disable RS0030 // Simulated code never runs on these threads.
namespace Graft.Network;

/// <summary>Runs work that may block, on threads that are kept for a while after their work. Thread-safe.</summary>
/// <param name="name">The name of the threads.</param>
/// <param name="stackBytes">The size of their stacks; zero for the default.</param>
/// <param name="idleMax">How long an idle thread is kept.</param>
internal sealed class ThreadCache(string name, int stackBytes, TimeSpan idleMax)
{
    private readonly Lock _gate = new();

    // The last worker is reused first, so that the threads of a burst expire.
    private readonly List<Worker> _idle = [];

    /// <summary>Starts the work on an idle thread, or else on a new one.</summary>
    /// <returns>False if the process can't create more threads.</returns>
    internal bool TryRun(Action work)
    {
        if (TakeIdle() is { } worker)
        {
            worker.Assign(work);
            return true;
        }

        try
        {
            new Thread(new Worker(this, work).Serve, stackBytes) { IsBackground = true, Name = name }.UnsafeStart();
            return true;
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }

    private TimeSpan IdleMax => idleMax;

    private Worker? TakeIdle()
    {
        lock (_gate)
        {
            if (_idle is not [.., var last])
            {
                return null;
            }

            _idle.RemoveAt(_idle.Count - 1);
            return last;
        }
    }

    private sealed class Worker(ThreadCache cache, Action first)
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
                SynchronizationContext.SetSynchronizationContext(null);
                lock (cache._gate)
                {
                    cache._idle.Add(this);
                }
            }
        }

        private bool WaitForWork()
        {
            lock (_assigned)
            {
                while (_work is null)
                {
                    if (!Monitor.Wait(_assigned, cache.IdleMax) && TryRetire())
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
            lock (cache._gate)
            {
                return cache._idle.Remove(this);
            }
        }
    }
}
