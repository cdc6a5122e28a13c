using Graft.Network;
using Graft.Storage;
using static Graft.Tests.PeersTests;

namespace Graft.Tests;

/// <summary>A restore yields one cluster, however many peers restore.</summary>
public sealed class RestoredPeersTests
{
    private static readonly string[] Three = ["a", "b", "c"];

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("a,b,c")]
    [InlineData("b,c")]
    public void Peers_that_restore_the_same_backup_form_one_cluster(string restoring) =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("old"));
            Array.ForEach(restoring.Split(','), name => Restore(world, name, backup));
            UsePeers(world, Three);

            Task<GraftNode[]> early = StartAllAsync(world, "b", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.Single(world.Nodes);
            GraftNode[] nodes = [await world.StartAsync("a"), .. await early];

            Assert.Single(nodes.Select(static node => node.Cluster).Distinct());
            Assert.Equal("2:new", await MemoryCluster.WriteAsync(nodes[2], "new"));

            // Startup code that restores whenever the directory is empty does so after a disk loss too.
            await world.StopAsync("b");
            Restore(world, "b", backup);
            Assert.Equal("saved,new", await MemoryCluster.ReadAsync(await world.StartAsync("b")));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void An_inspection_does_not_count_as_a_start(bool isRecorded) =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("old"));
            foreach (string name in Three)
            {
                Restore(world, name, backup, isRecorded);
                _ = ClusterRecovery.Inspect(world.Disks[name]);
                _ = ClusterRecovery.Plan([world.Disks[name]]);
            }

            UsePeers(world, Three);
            GraftNode[] nodes = await StartAllAsync(world, Three);

            Assert.Single(nodes.Select(static node => node.Cluster).Distinct());
            foreach (string name in Three)
            {
                await world.StopAsync(name);
                _ = ClusterRecovery.Inspect(world.Disks[name]);
                Assert.Empty(new RestoredDirectory(world.Disks[name]).UnusedBackup);
            }
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void Different_backups_are_refused(bool isRecorded) =>
        MemoryCluster.Play(async world =>
        {
            GraftNode old = await world.StartAsync("old");
            Restore(world, "a", await BackUpAsync(old), isRecorded);
            Restore(world, "b", await BackUpAsync(old), isRecorded);
            UsePeers(world, "a", "b");
            Task<GraftNode> first = world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));

            IOException refused = await Assert.ThrowsAsync<IOException>(() => world.StartAsync("b"));

            Assert.Contains("different backups", refused.Message, StringComparison.Ordinal);
            world.Disks["b"] = new MemoryDisk();
            await world.StartAsync("b");
            Assert.Equal("saved", await MemoryCluster.ReadAsync(await first));
        });

    [Fact]
    public void A_restored_node_waits_while_its_peers_run_the_old_cluster() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, Three);
            GraftNode old = (await StartAllAsync(world, Three))[0];
            byte[] backup = await BackUpAsync(old);
            await MemoryCluster.WriteAsync(old, "undone");
            await world.StopAsync("c");
            Restore(world, "c", backup);

            Task<GraftNode> restored = world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            Assert.False(restored.IsCompleted);
            await world.StopAsync("a");
            await world.StopAsync("b");
            (world.Disks["a"], world.Disks["b"]) = (new MemoryDisk(), new MemoryDisk());
            await StartAllAsync(world, "a", "b");

            Assert.Equal("saved", await MemoryCluster.ReadAsync(await restored));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restored_node_with_Join_joins_the_restored_first_node(bool isRecorded) =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("old"));
            Restore(world, "a", backup, isRecorded);
            Restore(world, "b", backup, isRecorded);
            Task<GraftNode> second = world.StartAsync("b", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            GraftNode first = await world.StartAsync("a");

            Assert.Equal(first.Cluster, (await second).Cluster);
        });

    [Fact]
    public void A_restored_node_with_Join_starts_the_cluster_if_the_others_are_empty() =>
        MemoryCluster.Play(async world =>
        {
            Restore(world, "c", await BackUpAsync(await world.StartAsync("old")));

            GraftNode[] nodes = await ContextTasks.WhenAllAsync(Three.Select(name => world.StartAsync(name, Three)));

            Assert.Equal("saved", await MemoryCluster.ReadAsync(nodes[0]));
            Assert.Single(nodes.Select(static node => node.Cluster).Distinct());
        });

    // Release 0.6.0 ranks its rivals by the same strings.
    [Fact]
    public void A_restored_node_reports_an_address_that_outranks_empty_peers() =>
        MemoryCluster.Play(async world =>
        {
            Restore(world, "b", await BackUpAsync(await world.StartAsync("old")));
            UsePeers(world, "a", "b");
            Task<GraftNode> restored = world.StartAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await using CallConnection probe = await CallConnection.OpenAsync(
                new CallConnectionOptions { Expected = WaitingCall.Expected },
                world.Network.At("a"),
                MemoryCluster.At("b"),
                world.World.Time,
                CancellationToken.None
            );

            CallReply reply = await probe.CallAsync(
                CallMethod.Wait,
                GraftNode.DefaultGroup,
                new WaitingCall(false, []).Encode(),
                TimeSpan.FromSeconds(1),
                CancellationToken.None
            );

            Assert.True(WaitingReply.TryRead(reply.Body.Span, out WaitingReply waiting));
            Assert.True(waiting.IsFounding && string.CompareOrdinal(waiting.Address, "a:4001") < 0);
            Assert.Equal((await world.StartAsync("a")).Cluster, (await restored).Cluster);
        });

    private static async Task<byte[]> BackUpAsync(GraftNode node)
    {
        await MemoryCluster.WriteAsync(node, "saved");
        using var backup = new MemoryStream();
        await node.BackupAsync(backup, allowStale: false, CancellationToken.None);
        return backup.ToArray();
    }

    // Release 0.3.0 doesn't record a restore.
    private static void Restore(MemoryCluster world, string name, byte[] backup, bool isRecorded = true)
    {
        using var stream = new MemoryStream(backup);
        BackupInfo info = GraftBackup.Verify(stream);
        stream.Position = 0;
        ulong seed = name[0] + (ulong)world.World.Time.Elapsed.Ticks;
        BackupRestorer.Restore(stream, info, world.Disks[name] = new MemoryDisk(), seed, segmentBytes: 1 << 20);
        if (!isRecorded)
        {
            world.Disks[name].Delete(RestoredDirectory.File);
        }
    }
}
