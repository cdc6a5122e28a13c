using System.Diagnostics;
using System.Globalization;
using Graft.NodeProcess;

namespace Graft.Bench.Cluster;

/// <summary>The resource usage of idle nodes.</summary>
/// <param name="Share">Each node's CPU usage as a fraction of one core. The first node is the leader.</param>
/// <param name="Megabytes">Each node's memory in MiB.</param>
internal sealed record IdleNodes(IReadOnlyList<double> Share, IReadOnlyList<double> Megabytes)
{
    // Several times as long as groups take to quiesce.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);

    /// <summary>Starts node processes, waits for their groups to quiesce, and measures them.</summary>
    /// <exception cref="IOException">A node didn't start.</exception>
    internal static async Task<IdleNodes> MeasureAsync(int count, int groups, int seconds, CancellationToken stop)
    {
        string root = Directory.CreateTempSubdirectory("graft-idle-").FullName;
        List<NodeChild> nodes = [];
        try
        {
            long began = Stopwatch.GetTimestamp();
            for (int node = 0; node < count; node++)
            {
                var options = new NodeChildOptions
                {
                    Data = Path.Join(root, $"node{node}"),
                    Join = node == 0 ? [] : [nodes[0].Address],
                    Extra = ["--groups", groups.ToString(CultureInfo.InvariantCulture)],
                };
                nodes.Add(await NodeChild.StartAsync(options, stop));
                await Console.Error.WriteLineAsync(
                    $"node {node + 1} of {count} is up after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s",
                    CancellationToken.None
                );
            }

            await Task.Delay(Settling, stop);
            TimeSpan[] before = [.. nodes.Select(static node => node.Processor)];
            long start = Stopwatch.GetTimestamp();
            await Task.Delay(TimeSpan.FromSeconds(seconds), stop);
            double elapsed = Stopwatch.GetElapsedTime(start).TotalSeconds;
            return new IdleNodes(
                [.. nodes.Zip(before, (node, taken) => (node.Processor - taken).TotalSeconds / elapsed)],
                [.. nodes.Select(static node => node.ResidentBytes / 1048576.0)]
            );
        }
        finally
        {
            foreach (NodeChild node in nodes)
            {
                await node.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }
}
