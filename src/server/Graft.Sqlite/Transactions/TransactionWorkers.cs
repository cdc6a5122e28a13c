namespace Graft.Sqlite;

/// <summary>
/// The threads that run the calls of interactive transactions. They are created on demand, up to a small limit.
/// </summary>
/// <param name="inline">Whether all work runs on the caller's thread.</param>
internal sealed class TransactionWorkers(bool inline) : IDisposable
{
    private static readonly int WorkersMax = Math.Clamp(Environment.ProcessorCount, 2, 16);

    private readonly Lock _gate = new();
    private readonly List<WorkerSlot> _workers = [];

    // Sorts use temporary files on the database's disk. All transactions share the same allowance as one user's
    // queries.
    private readonly TemporaryShare _temporary = new();
    private bool _disposed;

    internal bool IsInline => inline;

    /// <summary>Whether a call is waiting for a thread.</summary>
    internal bool HasWaiters
    {
        get
        {
            lock (_gate)
            {
                return _workers.Exists(static worker => worker.Jobs > 1);
            }
        }
    }

    /// <summary>Whether the database is one of many. Those share a limit on threads.</summary>
    internal bool IsNamed { private get; init; }

    private string Name => IsNamed ? "SQLite transactions of named databases" : "SQLite transactions";

    /// <summary>The budget that the work is charged to; null if there is none.</summary>
    internal SqliteMemory? Memory { get; init; }

    /// <summary>Runs work on the least busy thread.</summary>
    /// <exception cref="ObjectDisposedException">The workers have been disposed.</exception>
    internal Task RunAsync(Action work)
    {
        WorkerSlot chosen;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            WorkerSlot? free = _workers.Find(static worker => worker.Jobs == 0)
                ?? _workers.MinBy(static worker => worker.Jobs);
            if (free is null || (free.Jobs > 0 && _workers.Count < WorkersMax))
            {
                free = new WorkerSlot(new SqliteWorker(Name, inline, isOnDemand: true));
                _workers.Add(free);
            }

            chosen = free;

            chosen.Jobs++;
        }

        return chosen.Worker.RunForClientAsync(() =>
        {
            try
            {
                WithinShare(work);
            }
            finally
            {
                lock (_gate)
                {
                    chosen.Jobs--;
                }
            }
        });
    }

    private void WithinShare(Action work)
    {
        TemporaryBudget.Current = _temporary;
        using var scope = MemoryScope.Enter(Memory);
        try
        {
            work();
        }
        catch (Exception exception)
            when (exception is OutOfMemoryException || (exception is SqliteException && scope is { WasRefused: true }))
        {
            throw new SqliteException(ResultCode.NoMemory, "out of memory", exception);
        }
        finally
        {
            TemporaryBudget.Current = null;

            // A poller thread may run a query next.
            WriterHooks.Leave();
        }
    }

    /// <summary>Stops the threads after their queued work.</summary>
    public void Dispose()
    {
        WorkerSlot[] workers;
        lock (_gate)
        {
            _disposed = true;
            workers = [.. _workers];
            _workers.Clear();
        }

        foreach (WorkerSlot busy in workers)
        {
            busy.Worker.Dispose();
        }
    }

    private sealed class WorkerSlot(SqliteWorker worker)
    {
        internal SqliteWorker Worker { get; } = worker;

        internal int Jobs { get; set; }
    }
}
