using System.Diagnostics;
using Graft.Consensus;

namespace Graft.Bench;

/// <summary>Measures term lookups in a long log with a given number of terms.</summary>
internal sealed class TermRunsBenchmark
{
    private const ulong EntriesPerRun = 1000;
    private const int LookupCount = 4096;

    private readonly TermRuns _runs = new(EntryId.Zero);
    private readonly LogIndex[] _random = new LogIndex[LookupCount];
    private readonly LogIndex[] _newest = new LogIndex[LookupCount];

    internal TermRunsBenchmark(int runs)
    {
        for (int term = 1; term <= runs; term++)
        {
            _runs.Append(new Term((ulong)term), EntriesPerRun);
        }

        var random = new Random(1);
        ulong last = _runs.Last.Index.Value;
        for (int i = 0; i < LookupCount; i++)
        {
            _random[i] = new LogIndex((ulong)random.NextInt64(1, (long)last + 1));
            _newest[i] = new LogIndex(last - (ulong)random.NextInt64(0, (long)EntriesPerRun));
        }
    }

    internal Sample MeasureRandom(TimeSpan duration) => Measure(_random, duration);

    internal Sample MeasureNewest(TimeSpan duration) => Measure(_newest, duration);

    private Sample Measure(LogIndex[] indexes, TimeSpan duration)
    {
        ulong lookups = 0;
        ulong sum = 0;
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        long start = Stopwatch.GetTimestamp();
        TimeSpan elapsed;
        do
        {
            foreach (LogIndex index in indexes)
            {
                sum += _runs.TermAt(index).Value;
            }

            lookups += LookupCount;
            elapsed = Stopwatch.GetElapsedTime(start);
        } while (elapsed < duration);
        allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;

        // Use the results, so that the compiler can't eliminate the lookups.
        return sum >= lookups
            ? new Sample(elapsed.TotalNanoseconds / lookups, (double)allocated / lookups)
            : throw new BenchmarkFailedException(
                $"Expected a term of at least 1 for each of {lookups} lookups, but the sum of the terms is {sum}."
            );
    }
}
