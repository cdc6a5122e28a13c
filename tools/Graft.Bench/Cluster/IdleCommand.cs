using System.Globalization;

namespace Graft.Bench.Cluster;

/// <summary><c>./bench idle</c>: measures the cost of idle groups.</summary>
internal static class IdleCommand
{
    private const string Usage = """
        usage: ./bench idle [--groups N] [--seconds S] [--nodes K]

        Starts K node processes that are members of the same N groups, waits for the groups to quiesce, and measures
        each node's CPU time and memory for S seconds. Defaults are in parentheses.

          --groups N    number of groups                    (1000)
          --seconds S   measurement time                    (20)
          --nodes K     number of nodes                     (3)
        """;

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        (int groups, int seconds, int count) = (1000, 20, 3);
        for (int i = 0; i < args.Length; i += 2)
        {
            if (
                i + 1 == args.Length
                || !int.TryParse(args.Span[i + 1], CultureInfo.InvariantCulture, out int value)
                || value < 1
            )
            {
                await Console.Error.WriteLineAsync(Usage);
                return args.Span[i] is "--help" or "-h" ? BenchCommand.Success : BenchCommand.BadArguments;
            }

            switch (args.Span[i])
            {
                case "--groups":
                    groups = value;
                    break;
                case "--seconds":
                    seconds = value;
                    break;
                case "--nodes":
                    count = value;
                    break;
                default:
                    await Console.Error.WriteLineAsync(Usage);
                    return BenchCommand.BadArguments;
            }
        }

        return await StoppableRun.RunAsync(async stop =>
        {
            IdleNodes idle = await IdleNodes.MeasureAsync(count, groups, seconds, stop);
            return $"{count} nodes, {groups} idle groups on each, {seconds} s\n"
                + string.Join(
                    '\n',
                    idle.Share.Select(
                        (share, node) => $"node {node + 1}: {share:0.0%} of a core, {idle.Megabytes[node]:0} MiB"
                    )
                );
        });
    }
}
