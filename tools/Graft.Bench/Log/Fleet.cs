using System.Diagnostics;

namespace Graft.Bench.Log;

/// <summary>A set of appenders of one kind, their log, and their measurements per round.</summary>
/// <param name="Append">
/// Runs the appenders until the predicate returns false, and returns after the last append completes.
/// </param>
/// <param name="Appended">Returns the number of entries appended.</param>
/// <param name="Flushes">Returns the number of fsyncs.</param>
/// <param name="Bytes">Returns the number of bytes synced.</param>
internal sealed record Fleet(Action<Func<bool>> Append, Func<long> Appended, Func<long> Flushes, Func<long> Bytes)
{
    private readonly List<double> _ratios = [];
    private readonly List<double> _raws = [];
    private readonly List<double> _rates = [];
    private double _entries;
    private double _flushes;
    private double _bytes;
    private double _seconds;
    private double _processor;

    internal double BytesPerEntry => _bytes / Math.Max(1, _entries);

    internal double BytesPerFlush => _bytes / Math.Max(1, _flushes);

    internal void Run(TimeSpan duration)
    {
        long begin = Stopwatch.GetTimestamp();
        Append(() => Stopwatch.GetElapsedTime(begin) < duration);
    }

    /// <summary>Measures one round: the appenders, then the raw loop with the same number of bytes per fsync.</summary>
    internal void Measure(TimeSpan duration, RawLoop raw)
    {
        (long appended, long flushes, long bytes) = (Appended(), Flushes(), Bytes());
        TimeSpan processor = Environment.CpuUsage.TotalTime;
        long begin = Stopwatch.GetTimestamp();
        Run(duration);
        double seconds = Stopwatch.GetElapsedTime(begin).TotalSeconds;
        _processor += (Environment.CpuUsage.TotalTime - processor).TotalMicroseconds;
        (appended, flushes, bytes) = (Appended() - appended, Flushes() - flushes, Bytes() - bytes);
        _entries += appended;
        _flushes += flushes;
        _bytes += bytes;
        _seconds += seconds;
        _rates.Add(flushes / seconds);
        _raws.Add(raw.Rate((int)(bytes / Math.Max(1, flushes)), duration));
        _ratios.Add(_rates[^1] / _raws[^1]);
    }

    internal LogReport.FleetRow ToRow() =>
        new(
            _entries / _seconds,
            _entries / _flushes,
            BytesPerFlush,
            Median.Of(_rates),
            Median.Of(_raws),
            Median.Of(_ratios),
            _processor / _entries
        );
}
