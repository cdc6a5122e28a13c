using Graft.Consensus;
using Graft.Network;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>
/// A lagging node gets its snapshot from any member that has one, and from the leader only as a last resort.
/// </summary>
public sealed class SnapshotSourceTests
{
    private const int SnapshotSent = 1207;
    private const string Directory = "snapshots/0000000000000001";

    // Large enough for several chunks, so that a transfer can be interrupted midway.
    private static readonly string Large = new('x', 100_000);

    [Fact]
    public void A_follower_that_has_the_same_snapshot_or_a_newer_one_sends_it_in_the_leaders_place() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            await world.Nodes["a"].Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await AppliedAsync(world, "b", 2);
            await world.Nodes["b"].Group().TakeSnapshotAsync();

            GraftNode late = await world.StartAsync("d", "a");

            Assert.Equal(
                (0, 1, 0),
                (logs["a"].Count(SnapshotSent), logs["b"].Count(SnapshotSent), logs["c"].Count(SnapshotSent))
            );
            await MemoryCluster.WriteAsync(late, "last");
            Assert.Equal("first,newer,last", await MemoryCluster.ReadAsync(late));
        });

    [Fact]
    public void A_follower_whose_snapshot_is_older_than_the_leaders_sends_nothing() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await world.Nodes["a"].Group().TakeSnapshotAsync();

            GraftNode late = await world.StartAsync("d", "a");

            Assert.Equal(
                (1, 0, 0),
                (logs["a"].Count(SnapshotSent), logs["b"].Count(SnapshotSent), logs["c"].Count(SnapshotSent))
            );
            Assert.Equal("first,newer", await MemoryCluster.ReadAsync(late));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)] // the next source has the same snapshot
    [InlineData(true, false)] // no other follower has it, so the leader offers its own
    [InlineData(false, true)] // the source is alive but unreachable from the receiver
    public void A_source_that_is_lost_midway_is_replaced(bool isOnlyOne, bool isCut) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            for (int i = 0; i < 30; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, Large);
            }

            await world.Nodes["a"].Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await AppliedAsync(world, "b", 32);
            await AppliedAsync(world, "c", 32);
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            if (!isOnlyOne)
            {
                await world.Nodes["c"].Group().TakeSnapshotAsync();
            }

            Task<GraftNode> joining = world.StartAsync("d", "a");
            await world.World.UntilAsync(() => PartOf(world, "d") > 0, "some of it has come");
            string source = logs["b"].Count(SnapshotSent) > 0 ? "b" : "c";
            if (isCut)
            {
                world.Network.Cut(source, "d");
            }
            else
            {
                await world.StopAsync(source);
            }

            GraftNode late = await joining;

            Assert.Equal(isOnlyOne ? 1 : 0, logs["a"].Count(SnapshotSent));
            Assert.Equal(isOnlyOne ? 1 : 2, logs["b"].Count(SnapshotSent) + logs["c"].Count(SnapshotSent));
            Assert.EndsWith("newer", await MemoryCluster.ReadAsync(late), StringComparison.Ordinal);
            Assert.Equal(world.Machines["a"].Applied, world.Machines["d"].Applied);
        });

    [Fact]
    public void An_unreachable_snapshot_source_is_skipped() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            await world.Nodes["a"].Group().TakeSnapshotAsync();
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            world.Network.Cut("b", "d");

            GraftNode late = await world.StartAsync("d", "a");

            Assert.Equal((1, 0), (logs["a"].Count(SnapshotSent), logs["b"].Count(SnapshotSent)));
            Assert.Equal("first", await MemoryCluster.ReadAsync(late));
        });

    // "b" is a member in the leader's snapshot, but not in the newer one that it got from "c". A search for the newer
    // snapshot therefore doesn't ask "b".
    [Fact]
    public void A_snapshot_from_before_its_holder_rejoined_does_not_keep_a_node_from_catching_up() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            NodeId holder = world.Nodes["b"].Id;
            await world.StopAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await MemoryCluster.WriteAsync(world.Leader, "with b");
            await world.Leader.Group().TakeSnapshotAsync();
            Roster roster = world.Leader.Group().Roster;
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(holder)));
            await MemoryCluster.WriteAsync(world.Leader, "without b");
            await AppliedAsync(world, "c", 3);
            await world.Nodes["c"].Group().TakeSnapshotAsync();
            await roster.ChangeNowAsync(
                new MembersRequest(MembershipChange.None.AddLearner(holder))
                {
                    Addresses = [(holder, MemoryCluster.At("b"))],
                    Force = true,
                }
            );
            await world.StartAsync("b", "a");
            await AppliedAsync(world, "b", 3);
            world.Network.Cut("c", "d");

            GraftNode late = await world.StartAsync("d", "a");

            Assert.Equal("first,with b,without b", await MemoryCluster.ReadAsync(late));
            Assert.Equal((1, 1), (logs["a"].Count(SnapshotSent), logs["c"].Count(SnapshotSent)));
        });

    // The leader refuses because it isn't sending a snapshot to "c".
    [Fact]
    public void The_leader_is_the_source_if_it_refuses_to_offer_a_newer_snapshot() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            EntryId older = await world.Leader.Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await AppliedAsync(world, "b", 2);
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            GraftNode node = world.Nodes["c"];
            var search = new SnapshotSearch(node.NodeNetwork.Endpoint, node.Id, node.Runtime.Clock);
            var offered = new Snapshot(older, node.Group().Members, new LogIndex(1), 1);

            IReadOnlyList<NodeId> holders = await search.FindAsync(
                GraftNode.DefaultGroup,
                offered,
                world.Leader.Id,
                CancellationToken.None
            );

            Assert.Equal([world.Leader.Id], holders);
        });

    // The source keeps reporting that it has a snapshot.
    [Fact]
    public void A_corrupt_source_falls_back_to_the_leader() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            for (int i = 0; i < 10; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, Large);
            }

            await world.Nodes["a"].Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await AppliedAsync(world, "b", 12);
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            string file = world.Disks["b"].ListFiles(Directory).Single();
            using (
                Storage.IDiskFile snapshot = world.Disks["b"].Open($"{Directory}/{file}", Storage.DiskAccess.ReadWrite)
            )
            {
                snapshot.Write("rot"u8, 600_000);
            }

            GraftNode late = await world.StartAsync("d", "a");

            Assert.True(logs["a"].Count(SnapshotSent) > 0 && logs["b"].Count(SnapshotSent) > 0);
            Assert.EndsWith("newer", await MemoryCluster.ReadAsync(late), StringComparison.Ordinal);
        });

    // Without "b", nothing can be committed until "c" has caught up.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(null, true)] // deleted
    [InlineData(null, false)]
    [InlineData(10, true)] // a corrupt header
    [InlineData(600_000, true)] // corrupt content
    [InlineData(600_000, false)]
    public void An_unreadable_snapshot_is_replaced_and_the_follower_is_not_ready_until_then(int? offset, bool isIdle) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            GraftNode leader = world.Leader;
            await world.StopAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            for (int i = 0; i < 10; i++)
            {
                await MemoryCluster.WriteAsync(leader, Large);
            }

            await leader.Group().TakeSnapshotAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Damage(world, "a", offset);
            if (!isIdle)
            {
                await MemoryCluster.WriteAsync(leader, "newer");
            }

            await world.StopAsync("b");
            GraftNode late = await world.StartAsync("c", "a");
            GroupStatus status;
            while (!(status = await late.Group().StatusAsync()).AwaitsSnapshot)
            {
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(5));
            }

            Assert.Contains("waiting for a snapshot", status.Explain(), StringComparison.Ordinal);
            while (!(await late.StatusAsync()).IsReady)
            {
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(5));
            }

            Assert.InRange(world.Machines["c"].Applied.Count, 11, 12);
            await MemoryCluster.WriteAsync(late, "last");
        });

    [Theory]
    [InlineData(null)]
    [InlineData(600_000)]
    public void A_backup_of_an_idle_group_replaces_an_unreadable_snapshot(int? offset) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            for (int i = 0; i < 10; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, Large);
            }

            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.Leader.Group().TakeSnapshotAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Damage(world, "a", offset);
            using var backup = new MemoryStream();

            await world.Leader.BackupAsync(backup, cancellation: CancellationToken.None);

            Assert.True(backup.Length > 10 * Large.Length);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void The_leader_retains_its_log_during_a_peers_transfer() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, TestLog> logs = await StartAsync(world);
            for (int i = 0; i < 30; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, Large);
            }

            await world.Nodes["a"].Group().TakeSnapshotAsync();
            await AppliedAsync(world, "b", 31);
            await world.Nodes["b"].Group().TakeSnapshotAsync();
            Task<GraftNode> joining = world.StartAsync("d", "a");
            await world.World.UntilAsync(() => PartOf(world, "d") > 0, "some of it has come");

            await MemoryCluster.WriteAsync(world.Leader, "newer");
            await world.Nodes["a"].Group().TakeSnapshotAsync();
            GraftNode late = await joining;

            Assert.Equal(
                (0, 1, 0),
                (logs["a"].Count(SnapshotSent), logs["b"].Count(SnapshotSent), logs["c"].Count(SnapshotSent))
            );
            Assert.EndsWith("newer", await MemoryCluster.ReadAsync(late), StringComparison.Ordinal);
        });

    // A lagging log and a diverged state each need a snapshot, and a group receives only one at a time.
    [Fact]
    [Trait("Tier", "All")]
    public void A_node_under_repair_still_gets_the_leaders_snapshot() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            world.Around = static (_, machine) => new DigestMachine(machine);
            world.Configure = static (_, options) => options.CompareInterval = TimeSpan.FromSeconds(30);
            await world.StartThreeAsync();
            Assert.Same(world.Nodes["a"], world.Leader);
            for (int i = 0; i < 30; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, Large);
            }

            await AppliedAsync(world, "b", 30);
            world.Machines["b"].Applied[0] = "bent";
            await MemoryCluster.WriteAsync(world.Leader, "one");
            await world.World.UntilAsync(
                () => world.Nodes["b"].Group().Halted is not null,
                "its state is found to be wrong"
            );

            // Only "c" has a correct snapshot within reach of the log of "b". The leader's log then starts after the
            // end of that of "b".
            await MemoryCluster.WriteAsync(world.Leader, "two");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
            await world.Nodes["c"].Group().TakeSnapshotAsync();
            world.Network.Cut("b", "a");
            world.Network.Cut("b", "c");
            await MemoryCluster.WriteAsync(world.Leader, "three");
            await world.Leader.Group().TakeSnapshotAsync();

            // Reset the connection to drop what the leader sent in the meantime.
            world.Network.Reset("b", "a");
            world.Network.Heal("b", "a");
            await world.World.UntilAsync(() => PartOf(world, "b") > 0, "some of the leader's snapshot has come");

            // While that transfer is stuck, the other snapshot becomes available.
            world.Network.Cut("b", "a");
            world.Network.Heal("b", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            world.Network.Heal("b", "a");

            await world.World.UntilAsync(
                () => world.Machines["b"].Applied.Count == 33 && world.Nodes["b"].Group().Halted is null,
                "it has the whole state"
            );
            await MemoryCluster.WriteAsync(world.Nodes["b"], "four");
            await AppliedAsync(world, "b", 34);
            Assert.Equal(world.Machines["a"].Applied, world.Machines["b"].Applied);
        });

    // Starts three nodes led by "a", with one command applied and no trailing entries kept after a snapshot.
    private static async Task<Dictionary<string, TestLog>> StartAsync(MemoryCluster world)
    {
        Dictionary<string, TestLog> logs = [];
        world.TrailingEntries = 0;
        world.Configure = (name, options) => options.Logger = logs[name] = new TestLog();
        await world.StartThreeAsync();
        Assert.Same(world.Nodes["a"], world.Leader);
        await MemoryCluster.WriteAsync(world.Leader, "first");
        await AppliedAsync(world, "b", 1);
        return logs;
    }

    private static void Damage(MemoryCluster world, string name, int? offset)
    {
        Storage.MemoryDisk disk = world.Disks[name];
        string path = $"{Directory}/{disk.ListFiles(Directory).Single()}";
        if (offset is null)
        {
            disk.Delete(path);
            return;
        }

        using Storage.IDiskFile snapshot = disk.Open(path, Storage.DiskAccess.ReadWrite);
        snapshot.Write("rot"u8, offset.Value);
    }

    private static Task AppliedAsync(MemoryCluster world, string name, int count) =>
        world.World.UntilAsync(() => world.Machines[name].Applied.Count == count, $"{name} has applied {count}");

    private static long PartOf(MemoryCluster world, string name)
    {
        if (
            !world.Disks.TryGetValue(name, out Storage.MemoryDisk? disk)
            || disk.ListFiles(Directory).FirstOrDefault(static file => file.EndsWith(".part", StringComparison.Ordinal))
                is not { } part
        )
        {
            return 0;
        }

        using Storage.IDiskFile file = disk.Open($"{Directory}/{part}", Storage.DiskAccess.Read);
        return file.Length;
    }
}
