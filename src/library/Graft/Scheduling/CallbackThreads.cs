namespace Graft;

/// <summary>Threads for work that must start at once, but that runs application code and may therefore block.</summary>
/// <remarks>
/// Work never waits for other work: if no thread is idle, a new one starts. The thread pool may be starved, and a
/// node's own threads must not block.
/// </remarks>
internal static class CallbackThreads
{
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(10);
    private static readonly object Gate = new();
    private static readonly Queue<Action> Work = new();
    private static int _idle;

    /// <summary>Starts the work, unless the process can't create another thread.</summary>
    internal static bool TryStart(Action work)
    {
        lock (Gate)
        {
            if (_idle > Work.Count)
            {
                Work.Enqueue(work);
                Monitor.Pulse(Gate);
                return true;
            }
        }

        try
        {
            new Thread(() => Run(work)) { IsBackground = true, Name = "graft-callback" }.UnsafeStart();
            return true;
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }

    private static void Run(Action first)
    {
        ExecutionContext clean = ExecutionContext.Capture()!;
        for (Action? work = first; work is not null; work = Take())
        {
            work();
            ExecutionContext.Restore(clean);
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    private static Action? Take()
    {
        lock (Gate)
        {
            if (Work.Count == 0)
            {
                _idle++;
                Monitor.Wait(Gate, IdleLimit);
                _idle--;
            }

            return Work.TryDequeue(out Action? work) ? work : null;
        }
    }
}
