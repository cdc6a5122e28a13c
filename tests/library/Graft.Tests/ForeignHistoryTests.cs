using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests clusters whose volumes were all restored from copies of different instants.</summary>
public sealed class ForeignHistoryTests
{
    private static readonly string[] Names = ["a", "b", "c"];

    [Theory]
    [InlineData(false, false, 3)]
    [InlineData(false, false, 9)]
    [InlineData(true, false, 3)]
    [InlineData(false, true, 9)]
    [InlineData(true, true, 9)]
    public void A_node_with_entries_of_a_reused_term_keeps_them_and_serves_nothing(
        bool isOwnLogCompacted,
        bool isLeadersLogCompacted,
        int writes
    ) =>
        MemoryCluster.Play(async world =>
        {
            await RestoreAsync(world, changesLeader: true, isOwnLogCompacted);
            await WriteAsync(world, "new", writes);
            if (isLeadersLogCompacted)
            {
                await world.Leader.Group().TakeSnapshotAsync();
            }

            GraftNode late = await world.StartAsync("c");
            Assert.Equal(world.Leader.Runtime.Find(GraftNode.DefaultGroup)!.View.Term, TermOf(late));

            await AssertRefusesAsync(world, late);
        });

    [Fact]
    public void A_snapshot_does_not_replace_committed_entries_that_the_leader_has_lost() =>
        MemoryCluster.Play(async world =>
        {
            await RestoreAsync(world, changesLeader: false, isCompacted: true);
            await WriteAsync(world, "new", 9);
            await world.Leader.Group().TakeSnapshotAsync();

            await AssertRefusesAsync(world, await world.StartAsync("c"));
        });

    [Fact]
    public void A_node_with_a_foreign_history_offers_no_snapshot_to_others() =>
        MemoryCluster.Play(async world =>
        {
            await RestoreAsync(world, changesLeader: true, isCompacted: true);
            await world.Leader.Group().TakeSnapshotAsync();

            GraftNode late = await world.StartAsync("c");

            Assert.Equal(default, await late.Runtime.Find(GraftNode.DefaultGroup)!.FindSnapshotAsync(default));
            Assert.NotEqual(
                default,
                await world.Leader.Runtime.Find(GraftNode.DefaultGroup)!.FindSnapshotAsync(default)
            );
        });

    [Fact]
    public void Commit_marks_survive_the_restart_of_an_idle_node_that_has_compacted_its_log() =>
        MemoryCluster.Play(async world =>
        {
            await RestoreAsync(world, changesLeader: false, isCompacted: true);
            await WriteAsync(world, "new", 9);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            string leader = world.Nodes.Single(static each => each.Value.Group().IsLeader).Key;
            string follower = leader == "a" ? "b" : "a";
            await world.Nodes[follower].Group().TakeSnapshotAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            await world.StopAsync(follower);

            using var log = WriteAheadLog.Open(world.Disks[follower], OptionsOf(world.Disks[follower]));
            Assert.True(Assert.Single(log.Recovery.Groups).History.Records[^1].IsCommitted);
        });

    [Fact]
    public void A_recovery_ends_the_conflict_between_the_survivors() =>
        MemoryCluster.Play(async world =>
        {
            await RestoreAsync(world, changesLeader: true, isCompacted: false);
            await WriteAsync(world, "new", 9);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.StopAsync("a");
            await world.StopAsync("b");
            SurvivorState[] others = [.. Names[1..].SelectMany(name => ClusterRecovery.Inspect(world.Disks[name]))];

            IReadOnlyCollection<SurvivorState> recovered = ClusterRecovery.Recover(
                world.Disks["a"],
                others,
                new RecoveryOptions { Drawn = 7 }
            );
            await world.StartAsync("a");
            foreach (string name in Names[1..])
            {
                ClusterRecovery.Follow(world.Disks[name], recovered);
                await world.StartAsync(name);
            }

            foreach (string name in Names[1..])
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(10));
                await world
                    .Leader.Group()
                    .TransferLeadershipAsync(world.Nodes[name].Id, default, CancellationToken.None);
                await MemoryCluster.WriteAsync(world.Nodes[name], name);
            }

            string expected = await MemoryCluster.ReadAsync(world.Nodes["a"]);
            Assert.Equal(expected, await MemoryCluster.ReadAsync(world.Nodes["b"]));
            Assert.Equal(expected, await MemoryCluster.ReadAsync(world.Nodes["c"]));
            Assert.Equal(world.Machines["a"].Applied, world.Machines["c"].Applied);
        });

    private static LogOptions OptionsOf(MemoryDisk disk)
    {
        NodeIdentity identity = NodeRuntime.FindIdentity(disk)!.Value;
        return new LogOptions
        {
            Cluster = identity.Cluster,
            Node = identity.Node,
            Salt = 1,
            SegmentBytes = 1 << 20,
        };
    }

    private static Term TermOf(GraftNode node) => node.Runtime.Find(GraftNode.DefaultGroup)!.View.Term;

    private static async Task AssertRefusesAsync(MemoryCluster world, GraftNode late)
    {
        await Assert.ThrowsAsync<ReadFailedException>(() => MemoryCluster.ReadAsync(late));
        await Assert.ThrowsAsync<ReadFailedException>(() => MemoryCluster.ReadAsync(late, ReadConsistency.Lease));
        Assert.Contains("save its data directory", late.Group().Divergence, StringComparison.Ordinal);
        Assert.False((await late.StatusAsync()).IsReady);

        // The leader has no quorum unless the late node acknowledges entries.
        GraftNode leader = world.Leader;
        await world.StopAsync(world.Nodes.Single(each => each.Value != leader && each.Value != late).Key);
        await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(leader, "unacknowledged"));

        await world.StopAsync("c");
        ClusterRecovery.Recover(world.Disks["c"], [], new RecoveryOptions { Drawn = 7 });
        await MemoryCluster.WriteAsync(await world.StartAsync("c"), "recovered");
        Assert.Equal(["shared", "old0", "old1", "old2", "old3", "old4", "recovered"], world.Machines["c"].Applied);
    }

    // Leaves "a" and "b" running on copies from before the writes that the copy of "c" has.
    private static async Task RestoreAsync(MemoryCluster world, bool changesLeader, bool isCompacted)
    {
        world.TrailingEntries = 0;
        await world.StartThreeAsync();
        await MemoryCluster.WriteAsync(world.Leader, "shared");
        await world.World.DelayAsync(TimeSpan.FromSeconds(3));
        (MemoryDisk a, MemoryDisk b) = (MemoryCluster.CopyOf(world.Disks["a"]), MemoryCluster.CopyOf(world.Disks["b"]));
        if (changesLeader)
        {
            await world.Leader.Group().TransferLeadershipAsync(world.Nodes["c"].Id, default, CancellationToken.None);
        }

        await WriteAsync(world, "old", 5);
        await world.World.DelayAsync(TimeSpan.FromSeconds(1));
        if (isCompacted)
        {
            await world.Nodes["c"].Group().TakeSnapshotAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
        }

        MemoryDisk c = MemoryCluster.CopyOf(world.Disks["c"]);
        foreach (string name in Names)
        {
            await world.StopAsync(name);
        }

        (world.Disks["a"], world.Disks["b"], world.Disks["c"]) = (a, b, c);
        await world.StartAsync("a");
        await world.StartAsync("b");
        await MemoryCluster.WriteAsync(world.Nodes["a"], "restored");
    }

    private static async Task WriteAsync(MemoryCluster world, string prefix, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await MemoryCluster.WriteAsync(world.Nodes["a"], $"{prefix}{i}");
        }
    }
}
