#pragma warning disable RS0030 // This class runs threads on the real clock. Simulations run inline, without either.

namespace Graft.Pages;

/// <summary>Runs the background work of many stores in order, on a bounded number of threads. Thread-safe.</summary>
/// <remarks>The work blocks on the disk, so it stays off the thread pool.</remarks>
internal sealed class MaintenanceThreads
{
    internal const int CountMax = 16;

    // Longer than the interval at which a busy store looks for work.
    private const int LingerMilliseconds = 2000;

    private readonly Queue<Action> _queue = [];
    private int _threads;
    private int _idle;

    /// <summary>Queues work that must not throw.</summary>
    /// <returns>False, with no effect, if there is no thread and the process can't create one now.</returns>
    internal bool TryPost(Action work)
    {
        lock (_queue)
        {
            if (_queue.Count >= _idle && _threads < CountMax)
            {
                try
                {
                    new Thread(Run) { Name = "Graft page store", IsBackground = true }.UnsafeStart();
                    _threads++;
                }
                catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
                {
                    if (_threads == 0)
                    {
                        return false;
                    }
                }
            }

            _queue.Enqueue(work);
            Monitor.Pulse(_queue);
            return true;
        }
    }

    private void Run()
    {
        while (Take() is { } work)
        {
            work();
        }
    }

    private Action? Take()
    {
        lock (_queue)
        {
            for (bool isSignaled = true; _queue.Count == 0 && isSignaled; _idle--)
            {
                _idle++;
                isSignaled = Monitor.Wait(_queue, LingerMilliseconds);
            }

            _threads -= _queue.Count == 0 ? 1 : 0;
            return _queue.TryDequeue(out Action? work) ? work : null;
        }
    }
}
