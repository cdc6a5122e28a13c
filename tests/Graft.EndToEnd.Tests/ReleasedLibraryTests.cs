using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Upgrades an application that embeds the library from <see cref="Settings.ReleasedCommit"/>, and rolls it back.
/// </summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class ReleasedLibraryTests
{
    [Fact]
    [Trait("Needs", "released-node")]
    public async Task No_write_is_lost_in_a_rollback_and_a_rolling_upgrade_under_load()
    {
        using CancellationTokenSource bound = HangLimit.Start(TimeSpan.Zero);
        CancellationToken cancellation = bound.Token;
        string released = Prepared.PathOf($"released-node-{Settings.ReleasedCommit}");

        // With these thresholds, each build also reads the snapshots of the other.
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(
            ["--segment", "1048576", "--snapshot-log", "131072", "--trailing", "100"],
            released,
            cancellation
        );
        NodeConnections[] connections = [.. Enumerable.Range(0, 8).Select(_ => new NodeConnections(cluster.Addresses))];
        ChaosClient[] clients =
        [
            .. connections.Select(static (each, at) => new ChaosClient((ulong)at + 1, each, hasSession: at % 4 != 0)),
        ];
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(
            clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, cancellation), cancellation))
        );

        foreach (string? program in (string?[])[null, released, null])
        {
            cluster.Program = program;
            for (int node = 0; node < 3; node++)
            {
                await cluster.StopAsync(node);
                await UntilWrittenAsync();
                await cluster.RestartAsync(node, cancellation);
                await UntilWrittenAsync();
            }
        }

        await stop.CancelAsync();
        await writing;
        foreach (NodeConnections each in connections)
        {
            await each.DisposeAsync();
        }

        cluster.AssertAlive();
        await cluster.AssertLedgerAsync(clients, cancellation);

        Task UntilWrittenAsync()
        {
            int before = Acknowledged();
            return Poll.UntilAsync(() => Acknowledged() > before + 500);
        }

        int Acknowledged() => clients.Sum(static client => client.Account.Acknowledged);
    }
}
