using System.Diagnostics;
using Graft.Consensus;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Kills processes while clients write. For a longer run, use <c>GRAFT_CHAOS_SECONDS=60 ./test --filter-class
/// '*ChaosTests'</c>.
/// </summary>
[Collection(nameof(Busy))]
public sealed class ChaosTests(ITestOutputHelper output)
{
    private const int WithSession = 32;
    private const int WithoutSession = 8;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    [Fact]
    [Trait("Tier", "All")]
    public async Task No_acknowledged_write_is_lost_or_duplicated_while_nodes_are_killed_stopped_and_suspended()
    {
        TimeSpan duration = Settings.ChaosDuration;
        var random = new SeededRandom(Settings.ChaosSeed);
        using CancellationTokenSource bound = HangLimit.Start(duration);
        CancellationToken cancellation = bound.Token;

        // Small segment and snapshot thresholds force log compaction, so a node that was down needs a snapshot.
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(
            ["--segment", "1048576", "--snapshot-log", "1048576", "--trailing", "500"],
            cancellation
        );
        NodeConnections[] connections =
        [
            .. Enumerable.Range(0, WithSession + WithoutSession).Select(_ => new NodeConnections(cluster.Addresses)),
        ];
        ChaosClient[] clients =
        [
            .. connections
                .Index()
                .Select(each => new ChaosClient((ulong)each.Index + 1, each.Item, each.Index < WithSession)),
        ];
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(
            clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, cancellation), cancellation))
        );
        var faults = new SortedDictionary<string, int>(StringComparer.Ordinal);

        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < duration)
        {
            TimeSpan next = Stopwatch.GetElapsedTime(start) + Period;
            await Task.Delay(random.Next(TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(600)), cancellation);
            string fault = await HurtAsync(cluster, random, cancellation);
            faults[fault] = faults.GetValueOrDefault(fault) + 1;
            cluster.AssertAlive();
            TimeSpan rest = next - Stopwatch.GetElapsedTime(start);
            await Task.Delay(rest > TimeSpan.Zero ? rest : TimeSpan.Zero, cancellation);
        }

        await stop.CancelAsync();
        await writing;
        foreach (NodeConnections each in connections)
        {
            await each.DisposeAsync();
        }

        cluster.AssertAlive();
        output.WriteLine($"faults: {string.Join(", ", faults.Select(each => $"{each.Key} {each.Value}"))}");
        output.WriteLine(
            $"acknowledged {clients.Sum(each => each.Account.Acknowledged)}, rejected "
                + $"{clients.Sum(each => each.Account.Rejected)}, unknown {clients.Sum(each => each.Account.Unknown)}"
        );
        await cluster.AssertLedgerAsync(clients, cancellation);
        Assert.All(clients, client =>
            Assert.True(client.Account.Acknowledged > 0, $"client {client.Id} got nothing done")
        );
    }

    private static async Task<string> HurtAsync(
        ProcessCluster cluster,
        SeededRandom random,
        CancellationToken cancellation
    )
    {
        int node = random.Next(0, 2);
        int kind = random.Next(0, 9);
        TimeSpan away = random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(1));
        if (kind < 2)
        {
            cluster[node].Suspend();
            await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
            cluster[node].Resume();
            return "suspended";
        }

        bool isKill = kind < 8;
        await (isKill ? cluster.KillAsync(node) : cluster.StopAsync(node));
        await Task.Delay(away, cancellation);
        await cluster.RestartAsync(node, cancellation);
        return isKill ? "killed" : "stopped";
    }
}
