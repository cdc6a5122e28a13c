using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Collects this node's statement timings, grouped by normalized SQL. Thread-safe.</summary>
/// <remarks>
/// The executing thread only records the SQL text and the duration. New texts are normalized when the statistics are
/// read, or on another thread once enough have accumulated. Nothing here affects a statement.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="schedule">Schedules background work. The default is the thread pool.</param>
internal sealed class StatementTimes(TimeProvider time, Action<Action>? schedule = null)
{
    /// <summary>Starts the statements that the web console generates, which aren't recorded.</summary>
    internal const string ConsolePrefix = "/* console */ ";

    private const int TextBytesMax = 4096;
    private const int TextsMax = 4096;
    private const int CostsMax = 500;
    private const int WaitingMax = 500;
    private const int ProcessThreshold = WaitingMax / 5;

    private static readonly byte[] ConsolePrefixBytes = Encoding.UTF8.GetBytes(ConsolePrefix);

    private readonly Lock _gate = new();

    // Held while runs are in neither the list nor the statistics, so that a reader doesn't miss them. Executing threads
    // never take this lock.
    private readonly Lock _processing = new();
    private readonly Dictionary<(uint, int), Cost> _byText = [];
    private readonly Dictionary<string, Cost> _byShape = new(StringComparer.Ordinal);
    private readonly List<Run> _waiting = [];

    internal long Now => time.GetTimestamp();

    /// <summary>The number of statements dropped because there were too many distinct ones.</summary>
    internal long Forgotten { get; private set; }

    /// <summary>Records an execution that has just finished.</summary>
    internal void Record(ReadOnlySpan<byte> sql, long began, long rows, bool isWrite)
    {
        if (!isWrite && sql.StartsWith(ConsolePrefixBytes))
        {
            return;
        }

        TimeSpan elapsed = time.GetElapsedTime(began);
        ReadOnlySpan<byte> text = sql.Length > TextBytesMax ? sql[..TextBytesMax] : sql;
        (uint, int) key = (Crc32C.Of(text), sql.Length);
        bool shouldProcess = false;
        lock (_gate)
        {
            if (_byText.TryGetValue(key, out Cost? cost))
            {
                cost.Add(elapsed, rows, time.GetUtcNow());
            }
            else if (_waiting.Count < WaitingMax)
            {
                _waiting.Add(new Run(key, text.ToArray(), elapsed, rows, isWrite, time.GetUtcNow()));
                shouldProcess = _waiting.Count == ProcessThreshold;
            }
            else
            {
                Forgotten++;
            }
        }

        if (shouldProcess)
        {
            (schedule ?? OnThreadPool)(ProcessPending);
        }
    }

#pragma warning disable RS0030 // Simulations pass their own scheduler.
    private static void OnThreadPool(Action work) =>
        ThreadPool.UnsafeQueueUserWorkItem(static action => action(), work, preferLocal: false);
#pragma warning restore RS0030

    /// <summary>Normalizes the pending texts and adds them to the statistics.</summary>
    internal void ProcessPending()
    {
        using Lock.Scope processing = _processing.EnterScope();
        Run[] waiting;
        lock (_gate)
        {
            waiting = [.. _waiting];
            _waiting.Clear();
        }

        foreach (Run run in waiting)
        {
            string shape = StatementShape.Of(Encoding.UTF8.GetString(run.Text));
            lock (_gate)
            {
                if (!_byShape.TryGetValue(shape, out Cost? cost))
                {
                    EvictIfFull();
                    _byShape[shape] = cost = new Cost(shape, run.IsWrite);
                }

                if (_byText.Count >= TextsMax)
                {
                    _byText.Clear();
                }

                _byText[run.Key] = cost;
                cost.Add(run.Elapsed, run.Rows, run.At);
            }
        }
    }

    internal IReadOnlyList<SqlStatementCost> Read()
    {
        ProcessPending();
        lock (_gate)
        {
            return [.. _byShape.Values.Select(static cost => cost.Read())];
        }
    }

    internal void Forget()
    {
        using Lock.Scope processing = _processing.EnterScope();
        lock (_gate)
        {
            _byShape.Clear();
            _byText.Clear();
            _waiting.Clear();
            Forgotten = 0;
        }
    }

    // Evicts the entry with the lowest total time.
    private void EvictIfFull()
    {
        if (_byShape.Count < CostsMax || _byShape.Values.MinBy(static cost => cost.Total) is not { } least)
        {
            return;
        }

        Forgotten++;
        _byShape.Remove(least.Shape);
        _byText.Clear();
    }

    private readonly record struct Run(
        (uint, int) Key,
        byte[] Text,
        TimeSpan Elapsed,
        long Rows,
        bool IsWrite,
        DateTimeOffset At
    );

    private sealed class Cost(string shape, bool isWrite)
    {
        // Histogram buckets per doubling. The range is one microsecond to about 18 minutes.
        private const int PerOctave = 4;

        private readonly int[] _counts = new int[30 * PerOctave];
        private long _count;
        private long _rows;
        private TimeSpan _longest;
        private DateTimeOffset _last;

        internal string Shape => shape;

        internal TimeSpan Total { get; private set; }

        internal void Add(TimeSpan elapsed, long rows, DateTimeOffset at)
        {
            double octave = Math.Log2(Math.Max(1, elapsed.TotalMicroseconds));
            _counts[Math.Min((int)(octave * PerOctave), _counts.Length - 1)]++;
            (_count, _rows, Total, _last) = (_count + 1, _rows + rows, Total + elapsed, at);
            _longest = elapsed > _longest ? elapsed : _longest;
        }

        internal SqlStatementCost Read() =>
            new(shape, _count, Total, _rows, _last)
            {
                IsWrite = isWrite,
                Median = Quantile(0.5),
                Slow = Quantile(0.99),
                Longest = _longest,
            };

        private TimeSpan Quantile(double part)
        {
            long left = (long)Math.Ceiling(part * _count);
            int bucket = 0;
            while (bucket < _counts.Length - 1 && (left -= _counts[bucket]) > 0)
            {
                bucket++;
            }

            TimeSpan end = TimeSpan.FromMicroseconds(Math.Pow(2, (bucket + 1.0) / PerOctave));
            return end < _longest ? end : _longest;
        }
    }
}
