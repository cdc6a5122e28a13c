namespace Graft.Sqlite;

/// <summary>
/// The threads on which the calls of open transactions run. There are as many as needed, up to a few.
/// </summary>
/// <param name="inline">Everything runs at once where it's asked for.</param>
internal sealed class TransactionWorkers(bool inline) : IDisposable
{
    private static readonly int Most = Math.Clamp(Environment.ProcessorCount, 2, 16);

    private readonly Lock _gate = new();
    private readonly List<Busy> _workers = [];

    // What they sort lies on the disk of the database. All together have as much room there as the queries of one user.
    private readonly TemporaryShare _temporary = new();
    private bool _disposed;

    /// <summary>Runs something on the thread that has the least to do.</summary>
    /// <param name="work">What is to be done.</param>
    /// <param name="tryHere">
    /// Tried first on the caller's thread, in the place of a thread that is free. Says whether it has done the work.
    /// </param>
    /// <exception cref="ObjectDisposedException">It has ended.</exception>
    internal async Task RunAsync(Action work, Func<bool>? tryHere = null)
    {
        Busy chosen;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            Busy? free = _workers.MinBy(static worker => worker.Jobs);
            if (free is null || (free.Jobs > 0 && _workers.Count < Most))
            {
                free = new Busy(new SqliteWorker("SQLite transactions", inline));
                _workers.Add(free);
            }

            chosen = free;

            chosen.Jobs++;
        }

        try
        {
            await (tryHere is null
                ? chosen.Worker.RunAsync(Work)
                : chosen.Worker.RunAsync(() => WithinShare(tryHere), Work));
        }
        finally
        {
            lock (_gate)
            {
                chosen.Jobs--;
            }
        }

        void Work() => WithinShare(() =>
        {
            work();
            return true;
        });
    }

    private bool WithinShare(Func<bool> work)
    {
        TemporaryBudget.Current = _temporary;
        try
        {
            return work();
        }
        finally
        {
            TemporaryBudget.Current = null;
        }
    }

    /// <summary>Ends them behind what was asked for.</summary>
    public void Dispose()
    {
        Busy[] workers;
        lock (_gate)
        {
            _disposed = true;
            workers = [.. _workers];
            _workers.Clear();
        }

        foreach (Busy busy in workers)
        {
            busy.Worker.Dispose();
        }
    }

    private sealed class Busy(SqliteWorker worker)
    {
        internal SqliteWorker Worker { get; } = worker;

        internal int Jobs { get; set; }
    }
}
