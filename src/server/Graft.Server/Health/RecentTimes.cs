namespace Graft.Server;

/// <summary>Computes the count and latency quantiles of a histogram over a sliding window.</summary>
/// <remarks>
/// A histogram accumulates from node startup, so one bad minute would vanish in a week of data. This class samples the
/// histogram periodically and uses the difference from the oldest sample.
/// </remarks>
/// <param name="read">
/// Returns the buckets' upper bounds, in seconds, and their counts, with one extra count for overflow. Null while there
/// is no data.
/// </param>
/// <param name="time">The clock.</param>
internal sealed class RecentTimes(Func<(double[] Bounds, long[] Counts)?> read, TimeProvider time)
{
    /// <summary>The sampling interval.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // Covers one minute, plus the time since the last sample.
    private const int SamplesMax = 7;

    // The minimum count for a 99th percentile. With fewer values, the percentile would be just the slowest one, which
    // says nothing about a disk or network.
    private const int CountMin = 100;

    // The minimum count for which the median shows a lasting condition rather than an outlier.
    private const int MedianCountMin = 5;

    private readonly Lock _gate = new();
    private readonly Queue<(long At, long[] Counts)> _samples = new([(time.GetTimestamp(), [])]);

    internal void Sample()
    {
        long[] counts = read()?.Counts ?? [];
        lock (_gate)
        {
            _samples.Enqueue((time.GetTimestamp(), counts));
            if (_samples.Count > SamplesMax)
            {
                _samples.Dequeue();
            }
        }
    }

    /// <returns>
    /// The window's length, the count, the median and the 99th percentile. A quantile is null if there are too few
    /// values.
    /// </returns>
    internal (TimeSpan Window, long Count, TimeSpan? Median, TimeSpan? Slow) Sum()
    {
        (long since, long[] before) = OldestSample();
        TimeSpan window = time.GetElapsedTime(since);
        if (read() is not var (bounds, now))
        {
            return (window, 0, null, null);
        }

        long[] counts = [.. now.Select((count, bucket) => count - (bucket < before.Length ? before[bucket] : 0))];
        long all = counts.Sum();
        return (
            window,
            all,
            all > 0 ? Quantile(bounds, counts, 0.5) : null,
            all >= CountMin ? Quantile(bounds, counts, 0.99) : null
        );
    }

    /// <summary>
    /// Returns the 99th percentile of fsync times. The slowest disks never complete enough fsyncs for it, so a median
    /// that is itself slow is returned instead, as a lower bound.
    /// </summary>
    internal TimeSpan? SlowOrMedian()
    {
        (_, long count, TimeSpan? median, TimeSpan? slow) = Sum();
        return slow ?? (count >= MedianCountMin && DiskStatus.IsSlow(median!.Value) ? median : null);
    }

    /// <summary>
    /// Estimates a quantile by linear interpolation within its bucket, as Prometheus does, so both show the same value.
    /// </summary>
    internal static TimeSpan Quantile(double[] bounds, long[] counts, double part)
    {
        double rank = part * counts.Sum();
        double below = 0;
        for (int bucket = 0; bucket < bounds.Length; bucket++)
        {
            if (below + counts[bucket] >= rank)
            {
                double from = bucket == 0 ? 0 : bounds[bucket - 1];
                return TimeSpan.FromSeconds(from + ((bounds[bucket] - from) * (rank - below) / counts[bucket]));
            }

            below += counts[bucket];
        }

        return TimeSpan.FromSeconds(bounds[^1]);
    }

    private (long At, long[] Counts) OldestSample()
    {
        lock (_gate)
        {
            return _samples.Peek();
        }
    }
}
