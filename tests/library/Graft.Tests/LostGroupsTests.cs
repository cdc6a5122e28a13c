using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// A corrupt log may have contained groups that it no longer mentions. The node discovers them and then becomes a
/// normal member again.
/// </summary>
public sealed class LostGroupsTests
{
    private static readonly GroupId Second = new(2);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public void Repaired_nodes_can_start_a_new_group(int damaged, bool isWhole) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            int written = await StartAsync(world);
            string leader = LeaderOf(world);
            foreach (string name in world.Nodes.Keys.Where(name => name != leader).Take(damaged).ToArray())
            {
                await world.StopAsync(name);
                Damage(world.Disks[name], isWhole);
                Assert.NotEmpty((await world.StartAsync(name, leader)).Notes);
                await world.World.UntilAsync(
                    () => world.Machines[name].Applied.Count == written,
                    "it has everything again"
                );
                await world.World.DelayAsync(TimeSpan.FromSeconds(10));

                await world.StopAsync(name);
                Assert.Empty((await world.StartAsync(name, leader)).Notes);
            }

            GraftGroup group = await world.Leader.CreateGroupAsync(Second, default, CancellationToken.None);

            Assert.Equal("1:x", await WriteAsync(group, "x"));
        });

    [Fact]
    public void A_node_without_a_host_logs_the_corruption_that_it_finds_at_startup() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            await StartAsync(world);
            await world.StopAsync("c");
            Damage(world.Disks["c"], isWhole: true);
            world.Configure += (_, options) => options.Logger = log;

            GraftNode node = await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            Assert.NotEmpty(node.Notes);
            Assert.Equal(node.Notes.Count, log.Count(1003));
        });

    // Only the leader and the recovered node are running, so the new group needs both.
    [Fact]
    public void A_group_opened_during_repair_can_be_bootstrapped_later() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await StartAsync(world);
            string leader = LeaderOf(world);
            string[] followers = [.. world.Nodes.Keys.Where(name => name != leader)];
            await world.StopAsync(followers[0]);
            Damage(world.Disks[followers[0]], isWhole: false);
            world.Configure = static (_, options) => options.Groups.Add(Second);
            GraftNode damaged = await world.StartAsync(followers[0], leader);
            Assert.NotNull(damaged.Runtime.Find(Second));
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await world.StopAsync(followers[1]);

            GraftGroup group = await world.Nodes[leader].CreateGroupAsync(Second, default, CancellationToken.None);

            Assert.Equal("1:x", await WriteAsync(group, "x"));
        });

    // B has acknowledged an entry that C never received. B then loses its log, and discovers its groups while its
    // application knows only the default group.
    [Fact]
    public void A_lost_group_stays_lost_until_its_leader_restores_it() =>
        MemoryCluster.Play(async world =>
        {
            HashSet<string> without = [];
            Dictionary<string, TestMachine> machines = [];
            world.Others = (name, _) => without.Contains(name) ? null : machines[name] = new TestMachine();
            await StartAsync(world);
            await world.Leader.CreateGroupAsync(Second, default, CancellationToken.None);
            await WriteAsync(world.Nodes["a"].Group(Second), "x");
            await world.World.UntilAsync(
                () => machines.Count == 3 && machines.Values.All(static machine => machine.Applied.Count == 1),
                "all have the first write"
            );
            without.Add("c");
            await RestartAsync(world, "c");
            await WriteAsync(world.Nodes["a"].Group(Second), "y");
            await world.StopAsync("b");
            Damage(world.Disks["b"], isWhole: true);
            without.Add("b");
            await world.StartAsync("b", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            without.Clear();
            await world.StopAsync("a");
            await RestartAsync(world, "b");
            await RestartAsync(world, "c");
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));
            Assert.DoesNotContain(world.Nodes.Values, static node => node.Group(Second).IsLeader);

            await world.StartAsync("a");
            await world.World.UntilAsync(
                () => machines.Values.All(static machine => machine.Applied is ["x", "y"]),
                "all have what was confirmed"
            );
        });

    // A witness has no state that lists groups, so it asks another member. The new group needs its vote.
    [Fact]
    public void A_witness_that_was_damaged_once_votes_in_another_group() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = static (name, options) =>
                options.JoinAs = name == "c" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "x");
            await world.StopAsync("c");
            Damage(world.Disks["c"], isWhole: true);
            await world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await world.StopAsync("c");
            Assert.Empty((await world.StartAsync("c", "a")).Notes);
            await world.StopAsync("b");
            await world.World.UntilAsync(() => world.Nodes["a"].Group().IsLeader, "the other member leads");

            GraftGroup group = await world.Nodes["a"].CreateGroupAsync(Second, default, CancellationToken.None);

            Assert.Equal("1:x", await WriteAsync(group, "x"));
        });

    // The node is configured as the bootstrap node, and its log no longer records that the default group exists.
    [Fact]
    public void A_lost_log_does_not_recreate_the_default_group() =>
        MemoryCluster.Play(async world =>
        {
            int written = await StartAsync(world);
            await world.StopAsync("a");
            Damage(world.Disks["a"], isWhole: true);
            GraftNode founder = await world.StartAsync("a");
            Assert.True(founder.Group().Members.Members.IsEmpty);

            GraftGroup first = await founder.CreateGroupAsync(GraftNode.DefaultGroup, default, CancellationToken.None);

            Assert.Equal($"{written + 1}:x", await WriteAsync(first, "x"));
        });

    private static async Task<int> StartAsync(MemoryCluster world)
    {
        const int Written = 40;
        await world.StartThreeAsync();
        for (int i = 0; i < Written; i++)
        {
            await MemoryCluster.WriteAsync(world.Leader, $"c{i}");
        }

        await world.World.UntilAsync(
            () => world.Machines.Values.All(static machine => machine.Applied.Count == Written),
            "all have everything"
        );
        return Written;
    }

    private static async Task RestartAsync(MemoryCluster world, string name)
    {
        await world.StopAsync(name);
        await world.StartAsync(name, "a");
    }

    private static string LeaderOf(MemoryCluster world) =>
        world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;

    private static async Task<string> WriteAsync(GraftGroup group, string command)
    {
        WriteResult result = await group.WriteAsync(
            System.Text.Encoding.UTF8.GetBytes(command),
            new WriteOptions { Timeout = TimeSpan.FromMinutes(1) },
            CancellationToken.None
        );
        return System.Text.Encoding.UTF8.GetString(result.Answer.Span);
    }

    // Deletes the whole log, or overwrites 200 bytes two thirds of the way through its newest segment.
    private static void Damage(MemoryDisk disk, bool isWhole)
    {
        string[] segments =
        [
            .. disk.ListFiles("log")
                .Where(static name => name.EndsWith(".log", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];
        if (isWhole)
        {
            Array.ForEach(segments, name => disk.Delete($"log/{name}"));
            return;
        }

        using IDiskFile file = disk.Open($"log/{segments[^1]}", DiskAccess.ReadWrite);
        byte[] content = new byte[file.Length];
        file.Read(content, 0);
        int end = Array.FindLastIndex(content, static each => each != 0);
        byte[] patch = new byte[200];
        Array.Fill(patch, (byte)0x5A);
        file.Write(patch, 4096 + (((end - 4096) * 2L / 3) & ~7));
    }
}
