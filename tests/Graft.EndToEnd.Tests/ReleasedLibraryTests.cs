using System.Globalization;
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

    [Fact]
    [Trait("Needs", "released-node")]
    public async Task A_typed_application_rolls_back_before_the_last_node_and_then_upgrades()
    {
        string released = Prepared.PathOf($"released-node-{Settings.ReleasedCommit}");
        await using var cluster = new TypedCluster(Path.GetDirectoryName(released)!);
        int[] all = [0, 1, 2];
        await Task.WhenAll(all.Select(node => cluster.StartAsync(node, isReleased: true, hasNotes: false)));
        await Task.WhenAll(all.Select(node => cluster.UntilAsync(node, "ready", "True")));

        // Each node needs a snapshot from the other release of the library. The last one stays behind at first.
        await DeployAsync(0, isReleased: false, leader: 2);
        await DeployAsync(1, isReleased: false, leader: 2);
        await RequireNoteRejectedAsync(leader: 1);
        await DeployAsync(1, isReleased: true, leader: 0);
        await DeployAsync(0, isReleased: true, leader: 2);

        // The released leader has the new property, and must read the other node's contract to know that it doesn't.
        await DeployAsync(1, isReleased: true, leader: 2, hasNotes: true);
        await DeployAsync(2, isReleased: true, leader: 1, hasNotes: true);
        await DeployAsync(0, isReleased: false, leader: 1, hasNotes: false);
        await RequireNoteRejectedAsync(leader: 1);

        foreach (int node in all)
        {
            await DeployAsync(node, isReleased: false, leader: (node + 1) % 3);
        }

        // The history has begun, so a snapshot no longer hides what a command has used.
        string count = await cluster.CallAsync(0, "send a note");
        Assert.Equal(count, await cluster.CallAsync(2, "count"));
        await cluster.CallAsync(2, "snapshot");
        await cluster.StopAsync(2);
        await cluster.StartAsync(2, isReleased: false, hasNotes: false);
        await cluster.UntilAsync(2, "halted", "doesn't know the property 'note' of Order");

        async Task DeployAsync(int node, bool isReleased, int leader, bool? hasNotes = null)
        {
            await cluster.UntilAsync(leader, "lead", "True");
            await cluster.StopAsync(node);
            long sent = 0;
            for (int i = 0; i < 10; i++)
            {
                sent = long.Parse(await cluster.CallAsync(leader, "send"), CultureInfo.InvariantCulture);
            }

            foreach (int other in all.Where(other => other != node))
            {
                Assert.Equal($"{sent}", await cluster.CallAsync(other, "count"));
                await cluster.CallAsync(other, "snapshot");
            }

            await cluster.StartAsync(node, isReleased, hasNotes ?? !isReleased);
            await cluster.UntilAsync(node, "ready", "True");
            Assert.Equal($"{sent}", await cluster.CallAsync(node, "loaded"));
            Assert.Equal($"{sent + 1}", await cluster.CallAsync(node, "send"));
        }

        async Task RequireNoteRejectedAsync(int leader)
        {
            await cluster.UntilAsync(leader, "lead", "True");
            string result = await cluster.CallAsync(leader, "send a note");
            Assert.Contains("doesn't know the property 'note'", result, StringComparison.Ordinal);
        }
    }
}
