namespace Graft.Tests;

/// <summary>
/// Tests two full members and a witness: any one of the three can fail at any time without data loss.
/// </summary>
public sealed class SingleCopyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_of_two_members_and_a_witness_outlives_its_leader(bool isSecondCopyLate) =>
        Play(
            async (world, leader, other) =>
            {
                // The leader dies a few milliseconds after a write starts, before the second member has it.
                if (isSecondCopyLate)
                {
                    world.Network.Cut(leader, other);
                }

                Task<string> writing = MemoryCluster.WriteAsync(world.Nodes[leader], "late");
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
                Assert.Equal(!isSecondCopyLate, writing.IsCompletedSuccessfully);
                Isolate(world, leader, other);

                await world.World.UntilAsync(() => world.Nodes[other].Group().IsLeader, "the second member leads");
                await MemoryCluster.WriteAsync(world.Nodes[other], "after");
                Assert.Equal(
                    isSecondCopyLate ? ["before", "after"] : ["before", "late", "after"],
                    world.Machines[other].Applied
                );
            }
        );

    [Fact]
    public void The_leader_reports_when_writes_have_a_single_copy() =>
        Play(
            async (world, leader, other) =>
            {
                Assert.Null((await world.Nodes[leader].Group().StatusAsync()).CopyShortage);
                await world.StopAsync(other);
                await MemoryCluster.WriteAsync(world.Nodes[leader], "alone");

                GroupStatus status = await world.Nodes[leader].Group().StatusAsync();
                Assert.True(status.CopyShortage is { IsSingleCopy: true });
                Assert.Contains("Single copy", status.Explain(), StringComparison.Ordinal);

                await world.StartAsync(other, leader);
                await world.World.UntilAsync(() => world.Machines[other].Applied.Count == 2, "it has all again");
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                Assert.Null((await world.Nodes[leader].Group().StatusAsync()).CopyShortage);

                // Having caught up, it can become leader.
                Isolate(world, leader, other);
                await world.World.UntilAsync(() => world.Nodes[other].Group().IsLeader, "the second member leads");
            },
            log => Assert.Equal((1, 1), (log.Count(1217), log.Count(1218)))
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_cluster_that_was_shut_down_restarts_without_its_last_leader(bool stepsDownFirst) =>
        Play(
            async (world, leader, other) =>
            {
                await MemoryCluster.WriteAsync(world.Nodes[leader], "last");

                // The leader doesn't learn that the member has stopped, and tries to transfer leadership to it.
                world.Network.Cut(leader, other);
                await world.StopAsync(other);
                if (stepsDownFirst)
                {
                    await world.Nodes[leader].StepDownAsync();
                }

                await world.StopAsync(leader);

                GraftNode restarted = await world.StartAsync(other);

                await world.World.UntilAsync(() => restarted.Group().IsLeader, "the second member leads");
                Assert.Equal("3:after", await MemoryCluster.WriteAsync(restarted, "after"));
            }
        );

    private static void Play(Func<MemoryCluster, string, string, Task> story, Action<TestLog>? then = null) =>
        MemoryCluster.Play(async world =>
        {
            var logs = new Dictionary<string, TestLog>(StringComparer.Ordinal);
            world.Configure = (name, options) =>
            {
                options.JoinAs = name == "c" ? MemberKind.Witness : MemberKind.Voter;
                options.Logger = logs.TryGetValue(name, out TestLog? log) ? log : logs[name] = new TestLog();
            };
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "before");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            string leader = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
            await story(world, leader, leader == "a" ? "b" : "a");
            then?.Invoke(logs[leader]);
        });

    private static void Isolate(MemoryCluster world, string leader, string other)
    {
        world.Network.Cut(leader, other);
        world.Network.Cut(leader, "c");
    }
}
