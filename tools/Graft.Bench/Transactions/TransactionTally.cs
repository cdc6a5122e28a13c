using System.Diagnostics;

namespace Graft.Bench.Transactions;

/// <summary>Collects transaction measurements. Not thread-safe.</summary>
internal sealed class TransactionTally
{
    private readonly List<long> _whole = [];
    private readonly List<long>[] _requests =
    [
        [],
        [],
        [],
    ];
    private long _firstTries;
    private long _conflicts;

    /// <summary>The kinds of request in a transaction.</summary>
    internal enum Request
    {
        Begin,
        Statement,
        Commit,
    }

    /// <summary>The number of committed transactions.</summary>
    internal int Committed => _whole.Count;

    /// <summary>Records a request's latency.</summary>
    internal void Note(Request request, long ticks) => _requests[(int)request].Add(ticks);

    /// <summary>Records a commit that was rejected because other writes changed the transaction's results.</summary>
    internal void NoteConflict() => _conflicts++;

    /// <summary>Records a committed transaction.</summary>
    /// <param name="ticks">Its latency, including retries.</param>
    /// <param name="isFirstTry">Whether it committed on the first attempt.</param>
    internal void NoteCommitted(long ticks, bool isFirstTry)
    {
        _whole.Add(ticks);
        _firstTries += isFirstTry ? 1 : 0;
    }

    /// <summary>Merges another thread's measurements into these.</summary>
    internal void Add(TransactionTally other)
    {
        _whole.AddRange(other._whole);
        _firstTries += other._firstTries;
        _conflicts += other._conflicts;
        for (int i = 0; i < _requests.Length; i++)
        {
            _requests[i].AddRange(other._requests[i]);
        }
    }

    /// <summary>Computes the results.</summary>
    /// <exception cref="BenchmarkFailedException">No transaction was committed.</exception>
    internal TransactionFigures Figures(double seconds)
    {
        double[] whole = Milliseconds(_whole);
        return whole.Length == 0
            ? throw new BenchmarkFailedException("No transaction committed during the measurement.")
            : new TransactionFigures(
                whole.Length / seconds,
                (double)_firstTries / whole.Length,
                _conflicts / seconds,
                whole[whole.Length / 2],
                whole[(int)(whole.Length * 0.99)],
                whole[^1],
                Median(Request.Begin),
                Median(Request.Statement),
                Median(Request.Commit)
            );
    }

    private static double[] Milliseconds(List<long> ticks) =>
        [.. ticks.Order().Select(static each => each * 1000.0 / Stopwatch.Frequency)];

    private double Median(Request request)
    {
        double[] times = Milliseconds(_requests[(int)request]);
        return times.Length == 0 ? 0 : times[times.Length / 2];
    }
}
