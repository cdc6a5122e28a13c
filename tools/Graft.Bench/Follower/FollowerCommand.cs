using System.Globalization;
using System.Text.Json;
using Graft.Storage;

namespace Graft.Bench.Follower;

/// <summary><c>./bench follower</c>: measures the garbage that a follower allocates per entry.</summary>
internal static class FollowerCommand
{
    private const string Usage = """
        usage: ./bench follower [options]

        Feeds a leader's frames to a follower in this process and measures the allocations of decoding, the group's
        actor, the log (with fsync enabled), the commit and the state machine. See docs/internals/benchmarks.md.
        Defaults are in parentheses.

          --appends N      number of appends of each size, 10 to 1000000  (1000)
          --dir PATH       where to create the temporary log directory    (system temp directory)
          --types          add a pass that samples the allocated types, about once per 100 KB
          --json           print JSON instead of text
          --help           show this help
        """;

    // The number of recent entries kept in memory, each with its message if it arrived alone. The pools reach their
    // full size once this many have cycled through.
    private const int TailEntries = 1024;

    private static readonly int[] Sizes = [1, 16, 256];

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        (int appends, string directory, bool isJson, bool hasTypes) = (1000, Path.GetTempPath(), false, false);
        for (int i = 0; i < args.Length; i++)
        {
            string value = i + 1 < args.Length ? args.Span[i + 1] : "";
            switch (args.Span[i])
            {
                case "--json":
                    isJson = true;
                    break;
                case "--types":
                    hasTypes = true;
                    break;
                case "--appends"
                    when int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out appends)
                        && appends is >= 10 and <= 1_000_000:
                    i++;
                    break;
                case "--dir" when Directory.Exists(value):
                    directory = value;
                    i++;
                    break;
                case "--help" or "-h":
                    await Console.Out.WriteLineAsync(Usage);
                    return BenchCommand.Success;
                default:
                    await Console.Error.WriteLineAsync(
                        $"Invalid option or value for ./bench follower: '{args.Span[i]} {value}'.\n\n{Usage}"
                    );
                    return BenchCommand.BadArguments;
            }
        }

        try
        {
            FollowerReport report = await MeasureAsync(directory, appends, hasTypes);
            await Console.Out.WriteLineAsync(
                isJson ? JsonSerializer.Serialize(report, BenchCommand.Json) : report.ToText()
            );
            return BenchCommand.Success;
        }
        catch (Exception exception)
            when (exception is BenchmarkFailedException or StorageFailedException or IOException)
        {
            await Console.Error.WriteLineAsync(exception.Message);
            return BenchCommand.Failure;
        }
    }

    /// <param name="parent">The parent of the temporary log directory.</param>
    /// <param name="appends">The number of appends of each size.</param>
    /// <param name="hasTypes">Whether to add a pass that samples the allocated types.</param>
    internal static async Task<FollowerReport> MeasureAsync(string parent, int appends, bool hasTypes)
    {
        string root = Path.Join(parent, $"graft-follower-{Environment.ProcessId}");
        Directory.CreateDirectory(root);
        try
        {
            await using var follower = new FollowerBenchmark(root);

            // The log's index grows until compaction frees space in it, so warm up through two compactions.
            follower.Measure(Sizes[^1], 2 * FollowerBenchmark.SnapshotEntries / Sizes[^1]);
            List<FollowerReport.Row> rows = [];
            foreach (int size in Sizes)
            {
                follower.Measure(size, 64 + (2 * TailEntries / size));
                FollowerReport.Row row = follower.Measure(size, appends);
                if (hasTypes)
                {
                    using var sampler = new AllocationSampler();
                    follower.Measure(size, appends);
                    row = row with { Types = sampler.Take() };
                }

                rows.Add(row);
            }

            return new FollowerReport(FollowerBenchmark.PayloadBytes, rows);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }
}
