using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Readiness, leadership and health follow each node's progress.</summary>
[Trait("Tier", "All")]
public sealed class FitnessTests
{
    private static readonly GroupId Second = new(2);

    [Theory]
    [InlineData("a", "bc", false)]
    [InlineData("c", "ab", true)]
    [InlineData("abc", "abc", true)] // A long command.
    public void A_blocked_state_machine_counts_only_if_another_does_better(
        string blocked,
        string ready,
        bool keepsLeader
    ) =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = await StartAsync(world);
            Task gate = WaitAsync(world, 9);

            Array.ForEach([.. blocked], name => world.Machines[$"{name}"].Gate = gate);
            _ = MemoryCluster.WriteAsync(first, "x");
            await WaitAsync(world, 7);

            Assert.Equal(keepsLeader, world.Leader == first);
            Assert.Equal(ready, await ListReadyAsync(world));
            await WaitAsync(world, 3);
            Assert.Equal("abc", await ListReadyAsync(world));
        });

    [Theory]
    [InlineData(MemberKind.Voter, "abc")]
    [InlineData(MemberKind.Witness, "ac")]
    public void A_voter_that_stores_nothing_is_unready_and_beside_a_witness_at_once(MemberKind third, string atFirst) =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan until = default;
            world.FlushTime = name => name == "b" ? until - world.World.Time.Elapsed : TimeSpan.Zero;
            world.Configure = (name, options) => options.JoinAs = name == "c" ? third : MemberKind.Voter;
            GraftNode first = await StartAsync(world);

            until = world.World.Time.Elapsed + TimeSpan.FromSeconds(8);
            await MemoryCluster.WriteAsync(first, "x");
            await WaitAsync(world, 0.1);

            Assert.Equal(atFirst, await ListReadyAsync(world));
            await WaitAsync(world, 6);
            Assert.Equal("ac", await ListReadyAsync(world));
            await WaitAsync(world, 3);
            Assert.Equal("abc", await ListReadyAsync(world));
        });

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    public void A_voter_that_is_too_slow_for_elections_adds_no_tolerance(int seconds, int canLose) =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan latency = default;
            world.FlushTime = name => name == "c" ? latency : TimeSpan.Zero;
            GraftNode first = await StartAsync(world);

            latency = TimeSpan.FromSeconds(seconds);
            for (int i = 0; i < 3; i++)
            {
                await MemoryCluster.WriteAsync(first, "x");
                await WaitAsync(world, 7);
            }

            Assert.Equal(canLose, (await first.Health.SampleAsync()).Health.CanLose);
        });

    [Fact]
    public void A_node_that_is_shutting_down_is_unready_and_adds_no_tolerance() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = await StartAsync(world);

            world.Nodes["c"].BeginDraining();

            Assert.Equal("ab", await ListReadyAsync(world));
            Assert.True((await first.Health.SampleAsync()).Health is { CanLose: 0, CanWrite: true });
        });

    [Theory]
    [InlineData("abc", "abc")]
    [InlineData("ab", "c")]
    public void A_halted_group_makes_nodes_unready_only_if_it_runs_elsewhere(string halted, string ready) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = (name, _) =>
                new TestMachine { Poison = halted.Contains(name, StringComparison.Ordinal) ? "x" : null };
            GraftNode first = await StartAsync(world);
            GraftGroup group = await first.CreateGroupAsync(Second, default, CancellationToken.None);

            await Record.ExceptionAsync(async () =>
                await group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None)
            );
            await WaitAsync(world, 2);

            // Long enough for leadership to rotate among halted nodes.
            for (int i = 0; i < 24; i++)
            {
                Assert.Equal(ready, await ListReadyAsync(world));
                await WaitAsync(world, 0.5);
            }

            HealthReport health = (await first.Health.SampleAsync()).Health;
            Assert.Equal(("DEGRADED", ready == "abc" ? 1 : 0), (health.Word, health.CanLose));
            Assert.Equal(
                ready == "abc" ? $"group {Second}: halted on all nodes, so writes fail" : null,
                health.Conditions.SingleOrDefault(static each => each.Kind == FitnessRules.GroupHalted)?.Reason
            );
        });

    [Fact]
    public void A_group_that_has_never_had_a_leader_leaves_its_host_ready() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, _) => name == "a" ? new TestMachine() : null;
            GraftNode first = await StartAsync(world);

            _ = first.CreateGroupAsync(Second, default, CancellationToken.None);
            await WaitAsync(world, 1);

            Assert.Equal("abc", await ListReadyAsync(world));
            Assert.True((await first.Health.SampleAsync()).Health.Fails(GroupRules.Leaderless));
        });

    [Fact]
    public void One_node_stays_ready_although_each_is_behind_in_some_group() =>
        MemoryCluster.Play(async world =>
        {
            Task gate = WaitAsync(world, 20);
            world.Others = (name, _) => new TestMachine { Gate = name == "a" ? gate : null };
            GraftNode first = await StartAsync(world);
            GraftGroup group = await first.CreateGroupAsync(Second, default, CancellationToken.None);

            world.Machines["b"].Gate = world.Machines["c"].Gate = gate;
            await MemoryCluster.WriteAsync(first, "x");
            _ = group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None).AsTask();
            await WaitAsync(world, 13);

            Assert.False((await group.StatusAsync()).IsReady);
            Assert.Equal("a", await ListReadyAsync(world));
            await gate;
        });

    [Fact]
    public void A_slow_write_in_a_named_group_leaves_its_follower_ready() =>
        MemoryCluster.Play(async world =>
        {
            var slow = new TestMachine();
            world.Others = (name, _) => name == "c" ? slow : new TestMachine();
            GraftNode first = await StartAsync(world);
            CancellationToken token = CancellationToken.None;
            GroupId id = (await first.NamedGroups.CreateAsync("tenant", Guid.AllBitsSet, default, default, token)).Id;
            await first.NamedGroups.FindGroup(id)!.WriteAsync("x"u8.ToArray(), default, token);
            await WaitAsync(world, 2);

            slow.Gate = WaitAsync(world, 9);
            await first.NamedGroups.FindGroup(id)!.WriteAsync("y"u8.ToArray(), default, token);
            await WaitAsync(world, 7);

            Assert.False((await world.Nodes["c"].NamedGroups.FindGroup(id)!.StatusAsync()).IsReady);
            Assert.Equal("abc", await ListReadyAsync(world));
            await slow.Gate;
        });

    [Fact]
    public void A_leader_hands_over_while_one_of_its_reads_hangs()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("graft-fitness-");
        var disk = new FileDisk(root.FullName);
        MemoryCluster.Play(async world =>
        {
            world.ChangeSeams = (name, seams) => name == "a" ? seams with { Disk = disk } : seams;
            GraftNode first = await StartAsync(world);

            int read = disk.Tracked.Reads.Begin();
            await WaitAsync(world, 11);

            Assert.NotSame(first, world.Leader);
            Assert.Equal("bc", await ListReadyAsync(world));
            Assert.True((await world.Leader.Health.SampleAsync()).Health.Fails(MachineRules.Stall));
            disk.Tracked.Reads.End(read);
            Assert.Equal("abc", await ListReadyAsync(world));
        });
        root.Delete(recursive: true);
    }

    private static async Task<GraftNode> StartAsync(MemoryCluster world)
    {
        await world.StartThreeAsync();
        await WaitAsync(world, 2);
        Assert.Equal("abc", await ListReadyAsync(world));
        return world.Nodes["a"];
    }

    private static async Task<string> ListReadyAsync(MemoryCluster world)
    {
        List<string> ready = [];
        foreach ((string name, GraftNode node) in world.Nodes)
        {
            ready.Add(ServingRules.FindObstacle(await node.StatusAsync()) is null ? name : "");
        }

        return string.Concat(ready);
    }

    private static Task WaitAsync(MemoryCluster world, double seconds) =>
        world.World.DelayAsync(TimeSpan.FromSeconds(seconds));
}
