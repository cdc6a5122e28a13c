using System.Globalization;
using Graft.Network;
using Graft.NodeProcess;

namespace Graft.Bench.Answers;

/// <summary>
/// Measures how long writes are unavailable when the leader is killed, shuts down gracefully or transfers leadership.
/// </summary>
internal static class FailoverAnswer
{
    // The default: the minimum time, in milliseconds, that a follower waits before it campaigns.
    private const double ElectionTimeout = 500;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(0.7);

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        int rounds = arguments.Pace.Rounds(5);
        string root = Directory.CreateTempSubdirectory("graft-failover-").FullName;
        NodeAddress[] addresses = [.. FreePorts.Find(3).Select(static port => new NodeAddress("127.0.0.1", port))];
        var nodes = new NodeChild[addresses.Length];
        try
        {
            for (int node = 0; node < nodes.Length; node++)
            {
                nodes[node] = await StartAsync(node);
            }

            await using var writers = new Writers(addresses);
            await using var connections = new NodeConnections(addresses);
            (string Name, List<double> Pauses, Func<int, Task> Go)[] ways =
            [
                ("is killed (SIGKILL)", [], node => nodes[node].KillAsync()),
                ("shuts down gracefully (SIGTERM)", [], node => nodes[node].StopAsync()),
                ("transfers leadership", [], node => TransferAsync(connections, node)),
            ];
            for (int round = 0; round < rounds; round++)
            {
                foreach ((string name, List<double> pauses, Func<int, Task> go) in ways)
                {
                    await Task.Delay(Settling, stop);
                    int leader = await FindLeaderAsync(connections, nodes, stop);
                    writers.Watch();
                    await go(leader);
                    await FindLeaderAsync(connections, nodes, stop);
                    await Task.Delay(Settling, stop);
                    pauses.Add(writers.Longest.TotalMilliseconds);
                    await Progress.SayAsync($"round {round + 1} of {rounds}, the leader {name}: {pauses[^1]:0} ms");
                    if (nodes[leader].HasExited)
                    {
                        await nodes[leader].DisposeAsync();
                        nodes[leader] = await StartAsync(leader);
                    }
                }
            }

            return new Answer(
                $"Six clients write continuously to three nodes with default options. Each of {rounds} rounds "
                    + $"measures the longest gap between two acknowledged writes. A follower waits {ElectionTimeout} "
                    + "ms or more before it starts an election.",
                ["the leader", "median ms", "min", "max"],
                [
                    .. ways.Select(static way =>
                        (string[])
                            [way.Name, Text(Median.Of(way.Pauses)), Text(way.Pauses.Min()), Text(way.Pauses.Max())]
                    ),
                ],
                [
                    new BarGroup(
                        "the leader",
                        [
                            .. ways.Select(static way => (way.Name, Pause: Median.Of(way.Pauses)))
                                .Select(static way => Bar.Own(way.Pause, $"{Text(way.Pause)} ms", way.Name)),
                            Bar.Limit("minimum election timeout", ElectionTimeout, $"{Text(ElectionTimeout)} ms"),
                        ]
                    ),
                ]
            );
        }
        finally
        {
            foreach (NodeChild? node in nodes)
            {
                await (node?.DisposeAsync() ?? default);
            }

            Directory.Delete(root, recursive: true);
        }

        Task<NodeChild> StartAsync(int node) =>
            NodeChild.StartAsync(
                new NodeChildOptions
                {
                    Data = Path.Join(root, $"node{node}"),
                    Listen = addresses[node],
                    Join = node == 0 ? [] : [addresses[0]],
                },
                stop
            );
    }

    private static string Text(double milliseconds) => milliseconds.ToString("0", CultureInfo.InvariantCulture);

    private static async Task<int> FindLeaderAsync(
        NodeConnections connections,
        NodeChild[] nodes,
        CancellationToken stop
    )
    {
        while (true)
        {
            for (int node = 0; node < nodes.Length; node++)
            {
                try
                {
                    if (!nodes[node].HasExited && (await connections.FiguresAsync(node, stop)).IsLeader)
                    {
                        return node;
                    }
                }
                catch (IOException)
                {
                    // Retry on the next pass.
                }
            }

            await Task.Delay(20, stop);
        }
    }

    private static async Task TransferAsync(NodeConnections connections, int leader)
    {
        CallEnd end = await new NodeCaller(connections, leader).CallAsync(
            CallMethod.Transfer,
            new TransferCall(null).Encode(),
            isRepeatable: false,
            TimeSpan.FromSeconds(5)
        );
        if (end.Outcome != CallOutcome.Done)
        {
            throw new BenchmarkFailedException($"The leadership transfer failed. {end.Text}");
        }
    }
}
