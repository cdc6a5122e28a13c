using System.Globalization;
using Graft.Bench.Follower;
using Graft.Bench.Log;
using Graft.Bench.Wire;

namespace Graft.Bench;

/// <summary>Runs every benchmark briefly and checks that it does its work without allocating.</summary>
internal static class SmokeCheck
{
    private const double EntryBytesMax = 4;

    // A file system on which fsync is free. Used if it exists.
    private const string Memory = "/dev/shm";

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(20);

    /// <returns>One message per failed check.</returns>
    /// <exception cref="BenchmarkFailedException">A cluster did not commit its proposals.</exception>
    internal static async Task<IReadOnlyList<string>> RunAsync()
    {
        var failures = new List<string>();
        foreach (ProposalCase shape in ProposalCase.All([3, 5], [1, 64]))
        {
            var benchmark = new ProposalBenchmark(shape);
            benchmark.WarmUp(Moment);
            Expect(failures, benchmark.Measure, $"a proposal ({shape.Mode}, {shape.Nodes} nodes, batch {shape.Batch})");
        }

        foreach (int followers in CoreBenchmarks.FollowerCounts)
        {
            var benchmark = new HeartbeatBenchmark(followers);
            benchmark.MeasureFull(Moment);
            Expect(failures, benchmark.MeasureLeader, $"a leader's heartbeats to {followers} followers");
            Expect(failures, benchmark.MeasureFull, $"a heartbeat round with {followers} followers");
        }

        foreach (int runs in CoreBenchmarks.RunCounts)
        {
            var benchmark = new TermRunsBenchmark(runs);
            Expect(failures, benchmark.MeasureRandom, $"a random term lookup in {runs} runs");
            Expect(failures, benchmark.MeasureNewest, $"a term lookup in the newest of {runs} runs");
        }

        foreach (WireBenchmark benchmark in WireBenchmark.All)
        {
            Expect(failures, benchmark.Measure, $"a message on the wire ({benchmark.Name})");
        }

        ExpectSmallIndex(failures);
        await ExpectLeanFollowerAsync(failures);
        return failures;
    }

    // The smallest object is 24 bytes, so less than a sixth of that per entry must be overhead per append, segment or
    // snapshot. A failure is measured again over more appends: that dilutes the one-time growth of a pool, but not a
    // real per-entry allocation. Only the last attempt samples types, because the sampler itself allocates.
    private static async Task ExpectLeanFollowerAsync(List<string> failures)
    {
        FollowerReport follower = await MeasureFollowerAsync(appends: 200, hasTypes: false);
        if (follower.BytesPerEntry > EntryBytesMax)
        {
            follower = await MeasureFollowerAsync(appends: 4000, hasTypes: true);
        }

        if (follower.BytesPerEntry > EntryBytesMax)
        {
            failures.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Expected a follower to allocate nothing per entry, but it allocated "
                        + $"{follower.BytesPerEntry:0.##} bytes.\n{follower.ToText()}"
                )
            );
        }
    }

    private static Task<FollowerReport> MeasureFollowerAsync(int appends, bool hasTypes) =>
        FollowerCommand.MeasureAsync(Directory.Exists(Memory) ? Memory : Path.GetTempPath(), appends, hasTypes);

    // The index may use 64 MiB per ten million entries. Allocations must be per segment (every 200,000 entries), not
    // per entry.
    private static void ExpectSmallIndex(List<string> failures)
    {
        LogReport.MemoryRow memory = LogBenchmarks.Memory(entries: 1_000_000);
        if (memory.BytesPerEntry > 6.7)
        {
            failures.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Expected the log index to use at most 6.7 bytes per entry, but it used "
                        + $"{memory.BytesPerEntry:0.00}."
                )
            );
        }

        if (memory.AllocatedPerEntry > 0.02)
        {
            failures.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Expected no allocation per appended entry, but measured {memory.AllocatedPerEntry:0.####} bytes."
                )
            );
        }
    }

    // The runtime allocates when it recompiles a method, at unpredictable times, so retry. Allocations by the measured
    // code recur every time.
    private static void Expect(List<string> failures, Func<TimeSpan, Sample> measure, string what)
    {
        Sample sample = measure(Moment);
        for (int again = 0; again < 2 && sample.Bytes > 0; again++)
        {
            sample = measure(Moment);
        }

        if (sample.Bytes > 0)
        {
            failures.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Expected {what} to allocate nothing, but it allocated {sample.Bytes:0.####} bytes."
                )
            );
        }
    }
}
