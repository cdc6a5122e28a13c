using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// Tests data directories restored from an older copy, where the node has forgotten votes and acknowledgements.
/// </summary>
public sealed class OldCopyTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_stale_directory_is_rejected(bool isRestartedSince, bool isLeaderGone) =>
        MemoryCluster.Play(async world =>
        {
            (string node, string leader) = await StartAsync(world);
            MemoryDisk copy = MemoryCluster.CopyOf(world.Disks[node]);
            await MemoryCluster.WriteAsync(world.Leader, "since");
            await world.World.UntilAsync(
                () => world.Machines[node].Applied.Contains("since"),
                "it has acknowledged that"
            );

            // The other follower learns of the acknowledgement with the next ping.
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            if (isRestartedSince)
            {
                await world.StopAsync(node);
                await world.StartAsync(node);
            }

            await world.StopAsync(node);
            if (isLeaderGone)
            {
                // Only one remaining voter knows the truth. It could be elected with the stale copy's vote.
                await world.StopAsync(leader);
            }

            world.Disks[node] = copy;
            OutdatedDirectoryException refused = await Assert.ThrowsAsync<OutdatedDirectoryException>(() =>
                world.StartAsync(node)
            );

            Assert.Contains(
                "Empty the directory and add the node as a new member.",
                refused.Message,
                StringComparison.Ordinal
            );
            Assert.Contains("graft help quorum-loss", refused.Message, StringComparison.Ordinal);
            if (!isLeaderGone)
            {
                // Rejoin with an empty directory.
                world.Disks.Remove(node);
                await world.StartAsync(node, leader);
                await world.World.UntilAsync(
                    () => world.Machines[node].Applied.Contains("since"),
                    "it has everything again"
                );
            }
        });

    [Fact]
    public void Nodes_that_all_were_down_start_again_on_their_directories() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            string[] names = [.. world.Nodes.Keys];
            foreach (string name in names)
            {
                await world.StopAsync(name);
            }

            TimeSpan began = world.World.Time.Elapsed;
            foreach (string name in names)
            {
                await world.StartAsync(name);
            }

            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "somebody leads"
            );
            await MemoryCluster.WriteAsync(world.Leader, "again");
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_was_killed_starts_again_on_its_directory() =>
        MemoryCluster.Play(async world =>
        {
            (string node, string _) = await StartAsync(world);
            for (int i = 0; i < 20; i++)
            {
                // Capture the disk mid-write, as a killed process would leave it.
                Task<string> writing = MemoryCluster.WriteAsync(world.Leader, $"w{i}");
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(i % 4));
                MemoryDisk left = MemoryCluster.CopyOf(world.Disks[node]);
                world.Silence(node);
                await world.StopAsync(node);
                world.Disks[node] = left;
                await world.StartAsync(node);
                await writing;
            }
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stale_directory_stays_refused_until_it_is_recovered(bool isMarkerTorn) =>
        MemoryCluster.Play(async world =>
        {
            await RollBackAsync(world);
            await Assert.ThrowsAsync<OutdatedDirectoryException>(() => world.StartAsync("b"));
            await world.StopAsync("a");
            if (isMarkerTorn)
            {
                world.Disks["b"].Delete("outdated");
                world.Disks["b"].Open("outdated", DiskAccess.Create).Dispose();
            }

            DirectoryListing before = LogTools.Describe(world.Disks["b"]);
            await Assert.ThrowsAsync<OutdatedDirectoryException>(() => world.StartAsync("b"));
            Assert.Equal(before.Incarnation, LogTools.Describe(world.Disks["b"]).Incarnation);

            ClusterRecovery.Recover(world.Disks["b"], [], new RecoveryOptions { Drawn = 7 });
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(await world.StartAsync("b"), "after"));
        });

    [Fact]
    public void A_node_keeps_committed_entries_that_the_leader_has_lost() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            await RollBackAsync(world);
            world.Silence("a");
            await world.StartAsync("b");
            await world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await MemoryCluster.WriteAsync(world.Nodes["c"], "later");
            if (!world.Nodes["c"].Group().IsLeader)
            {
                await world
                    .Leader.Group()
                    .TransferLeadershipAsync(world.Nodes["c"].Id, cancellation: CancellationToken.None);
            }

            world.Network.Heal("a", "c");
            GraftNode keeper = world.Nodes["a"];
            await world.World.UntilAsync(() => keeper.Group().Divergence is not null, "the conflict is reported");
            await MemoryCluster.WriteAsync(world.Leader, "last");
            await world.Leader.Group().TakeSnapshotAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            Assert.Equal(["before", "paid"], world.Machines["a"].Applied);
            Assert.False((await keeper.StatusAsync()).IsReady);
            Assert.Contains(await world.Leader.AskPeersAsync(TimeSpan.FromSeconds(1)), static report =>
                report.Vitals?.Trouble.Contains("lost acknowledged writes", StringComparison.Ordinal) == true
            );

            await world.StopAsync("a");
            keeper = await world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.NotNull(keeper.Group().Divergence);

            await world.StopAsync("a");
            ClusterRecovery.Recover(world.Disks["a"], [], new RecoveryOptions { Drawn = 7 });
            keeper = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(keeper, "after");
            Assert.Equal(["before", "paid", "after"], world.Machines["a"].Applied);
            Assert.Null(keeper.Group().Divergence);
        });

    [Fact]
    public void A_seed_that_has_moved_refuses_a_stale_directory_until_it_is_recovered() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            MemoryDisk old = MemoryCluster.CopyOf(world.Disks["b"]);
            await world.StopAsync("a");
            world.Disks["moved"] = world.Disks["a"];
            await world.StartAsync("moved");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await world.StopAsync("b");
            await world.StopAsync("c");
            world.Disks["old"] = old;

            await Assert.ThrowsAsync<OutdatedDirectoryException>(async () =>
            {
                GraftNode stale = await world.StartAsync("old", "moved");
                Exception? failure = await stale.Failed;
                await world.StopAsync("old");
                throw failure!;
            });

            ClusterRecovery.Recover(old, [], new RecoveryOptions { Drawn = 7 });
            GraftNode recovered = await world.StartAsync("old", "moved");
            recovered.NodeNetwork.OnSeedRefused(new HelloRefusal(RefusalCode.OlderLog, 1, 2, ""));
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(recovered, "after"));
        });

    [Fact]
    public void A_stale_directory_stays_refused_until_every_group_is_recovered() =>
        MemoryCluster.Play(async world =>
        {
            var second = new GroupId(2);
            world.Others = static (_, _) => new TestMachine();
            GraftNode node = await world.StartAsync("a");
            await node.CreateGroupAsync(second, default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(2));
            await world.StopAsync("a");
            MemoryDisk disk = world.Disks["a"];
            OutdatedMarker.Write(disk, OutdatedDirectoryException.Stale(node.Id, ""));

            ClusterRecovery.Recover(disk, [], new RecoveryOptions { Groups = [GraftNode.DefaultGroup], Drawn = 7 });
            OutdatedDirectoryException refused = await Assert.ThrowsAsync<OutdatedDirectoryException>(() =>
                world.StartAsync("a")
            );
            Assert.EndsWith("yet to be recovered: g2.", refused.Message, StringComparison.Ordinal);

            ClusterRecovery.Recover(disk, [], new RecoveryOptions { Groups = [second], Drawn = 7 });
            await world.StartAsync("a");
        });

    [Fact]
    public void Repeating_an_earlier_recovery_keeps_the_verdict() =>
        MemoryCluster.Play(async world =>
        {
            await RollBackAsync(world);
            await world.StopAsync("a");
            MemoryDisk disk = world.Disks["b"];
            SurvivorState[] recovered =
            [
                .. ClusterRecovery.Recover(
                    world.Disks["a"],
                    ClusterRecovery.Inspect(disk),
                    new RecoveryOptions { Drawn = 7 }
                ),
            ];
            ClusterRecovery.Follow(disk, recovered);
            OutdatedMarker.Write(disk, OutdatedDirectoryException.Stale(recovered[0].Node, ""));

            ClusterRecovery.Follow(disk, recovered);

            await Assert.ThrowsAsync<OutdatedDirectoryException>(() => world.StartAsync("b"));
        });

    [Theory]
    [InlineData("corrupt")]
    [InlineData("truncated")]
    [InlineData("missing")]
    public void A_damaged_log_is_repaired_unless_the_node_cannot_see_the_damage(string damage) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            for (int i = 0; i < 5; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, $"w{i}");
            }

            await world.StopAsync("b");
            MemoryDisk disk = world.Disks["b"];
            string path =
                "log/"
                + disk.ListFiles("log")
                    .Order(StringComparer.Ordinal)
                    .Last(static name => !name.StartsWith("spare", StringComparison.Ordinal));
            byte[] bytes = disk.ReadIfExists(path, 2 << 20).ToArray();
            int at = bytes.AsSpan().IndexOf("before"u8);
            bytes[at] ^= 1;
            disk.Delete(path);
            if (damage != "missing")
            {
                using IDiskFile file = disk.Open(path, DiskAccess.Create);
                file.Write(bytes.AsSpan(0, damage == "truncated" ? at : bytes.Length), 0);
            }

            if (damage == "truncated")
            {
                // This looks like a torn write, so the node would vote as if it had lost nothing.
                await Assert.ThrowsAsync<OutdatedDirectoryException>(() => world.StartAsync("b", "a"));
                Assert.True(disk.FileExists("outdated"));
                world.Disks["b"] = disk = new MemoryDisk();
            }

            await world.StartAsync("b", "a");

            await world.World.UntilAsync(() => world.Machines["b"].Applied.Contains("w4"), "the log is repaired");
            Assert.False(disk.FileExists("outdated"));
        });

    [Fact]
    public void A_peer_whose_link_is_closed_no_longer_blocks_the_start()
    {
        var hellos = new StartupHandshakeGate(static (_, _) => { });
        hellos.Await([new NodeId(2)]);
        hellos.OnResponded(new NodeId(2), isIdInUse: true);
        hellos.OnTimeout();
        hellos.OnLinksClosed(static peer => peer == new NodeId(3));
        Assert.False(hellos.HasPassed);

        hellos.OnLinksClosed(static peer => peer == new NodeId(2));

        Assert.True(hellos.HasPassed);
    }

    [Fact]
    public void Messages_are_held_until_all_voters_complete_the_handshake()
    {
        List<Message> sent = [];
        var hellos = new StartupHandshakeGate((_, message) => sent.Add(message));
        Message vote = Vote();
        hellos.Await([new NodeId(2), new NodeId(3)]);

        Assert.True(hellos.TryHold(new GroupId(1), vote));
        hellos.OnResponded(new NodeId(2));
        Assert.Empty(sent);
        hellos.OnResponded(new NodeId(3));

        Assert.Equal([vote], sent);
        Assert.False(hellos.TryHold(new GroupId(1), vote));
        Assert.True(hellos.Ended.IsCompleted);
    }

    [Fact]
    public void No_message_is_sent_after_a_voter_rejects_the_directory()
    {
        List<Message> sent = [];
        var hellos = new StartupHandshakeGate((_, message) => sent.Add(message));
        hellos.Await([new NodeId(2), new NodeId(3)]);
        Assert.True(hellos.TryHold(new GroupId(1), Vote()));

        hellos.Close();
        hellos.OnResponded(new NodeId(2));
        hellos.OnResponded(new NodeId(3));
        hellos.OnTimeout();

        Assert.True(hellos.TryHold(new GroupId(1), Vote()));
        Assert.Empty(sent);
        Assert.True(hellos.Ended.IsCompleted);
    }

    // Leaves only "a" running, with a write that "c" has missed and that "b" has acknowledged and forgotten.
    private static async Task RollBackAsync(MemoryCluster world)
    {
        await StartAsync(world);
        MemoryDisk old = MemoryCluster.CopyOf(world.Disks["b"]);
        await world.StopAsync("c");
        await MemoryCluster.WriteAsync(world.Nodes["a"], "paid");
        await world.StopAsync("b");
        world.Disks["b"] = old;
    }

    private static Message Vote() =>
        new()
        {
            Kind = MessageKind.RequestVoteReply,
            Flags = MessageFlags.Granted,
            Cluster = new ClusterId(1),
            From = new NodeId(1),
            FromIncarnation = new Incarnation(2),
            To = new NodeId(2),
            Term = new Term(5),
        };

    // Starts three nodes and commits one write. Returns a follower and the leader.
    private static async Task<(string Node, string Leader)> StartAsync(MemoryCluster world)
    {
        await world.StartThreeAsync();
        await MemoryCluster.WriteAsync(world.Leader, "before");

        // After this delay, each node is connected to both others.
        await world.World.DelayAsync(TimeSpan.FromSeconds(3));
        string leader = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
        return (world.Nodes.Keys.First(name => name != leader), leader);
    }
}
