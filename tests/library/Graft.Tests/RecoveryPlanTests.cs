using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests the recovery of all groups on a and b, the survivors of five nodes.</summary>
[Trait("Tier", "All")]
public sealed class RecoveryPlanTests
{
    private static readonly GroupId Shared = new(10);
    private static readonly GroupId Other = new(11);

    private static CancellationToken Token => CancellationToken.None;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Groups_with_different_members_are_writable_after_an_interrupted_recovery_is_repeated(int done) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            await world.Nodes["b"].Group(Other).ChangeMembersAsync(MembershipChange.None.Remove(world.Nodes["a"].Id));
            (await StopAndPlanAsync(world)).ListSteps(acceptsLoss: false)[..done].ForEach(static step => step.Write());

            RecoveryPlan plan = Plan(world);
            plan.Apply();

            Assert.Equal((true, false), (plan.IsNeeded, Plan(world).IsNeeded));
            await AssertWritableAsync(world, "b", GraftNode.DefaultGroup, Shared, Other);
            Assert.Equal(2, world.Nodes["a"].Group(Shared).Members.IncomingVoters.Length);
        });

    [Fact]
    public void A_survivor_that_only_the_default_group_has_removed_stays_in_the_other_groups() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            await world.Nodes["b"].Group().ChangeMembersAsync(MembershipChange.None.Remove(world.Nodes["a"].Id));

            (await StopAndPlanAsync(world)).Apply();

            await AssertWritableAsync(world, "b", GraftNode.DefaultGroup, Shared, Other);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_group_that_no_survivor_has_is_reported_before_any_write(bool hasSnapshot) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, hostsOther: static name => name is not ("a" or "b"));
            await world.Nodes["a"].DeleteGroupAsync(Shared, cancellation: Token);
            if (hasSnapshot)
            {
                await world.Nodes["a"].Group().TakeSnapshotAsync();
            }

            RecoveryPlan plan = await StopAndPlanAsync(world);

            Assert.Equal([Other], plan.LostGroups);
            Assert.Throws<RecoveryRefusedException>(() => plan.Apply());
            Assert.Equal(Epoch.First, Assert.Single(Plan(world).Sources).Epoch);
            plan.Apply(acceptsLoss: true);
            world.Others = static (_, _) => new TestMachine();
            await AssertWritableAsync(world, "a", GraftNode.DefaultGroup);
            Assert.Null(world.Nodes["a"].Group(Other).Leader);
            Assert.Contains((await world.Leader.Health.SampleAsync()).Health.Conditions, static each =>
                each.Kind == GroupRules.Leaderless
            );
            Assert.Null(ServingRules.FindObstacle(await world.Nodes["a"].StatusAsync()));
            Assert.Null(ServingRules.FindObstacle(await world.Nodes["b"].StatusAsync()));
        });

    [Fact]
    public void The_plan_counts_the_snapshots_and_logs_of_all_groups_against_the_free_space() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            await world.Nodes["a"].Group(Shared).WriteAsync(new byte[50_000], cancellation: Token);
            await world.Nodes["a"].Group(Other).WriteAsync(new byte[50_000], cancellation: Token);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.Nodes["a"].Group(Shared).TakeSnapshotAsync();

            RecoveryPlan plan = await StopAndPlanAsync(world);

            Assert.Empty(plan.Warnings);
            Assert.Equal(2, plan.Space.Count(static each => each.NeededBytes is > 100_000 and < 200_000));
            Assert.NotNull((plan.Space[0] with { FreeBytes = 90_000 }).Warning);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_survivor_that_missed_the_creation_of_a_group_becomes_its_voter(bool recoversAllGroups) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            await world.StopAsync("b");
            GraftGroup group = await world.Nodes["a"].CreateGroupAsync(Other, cancellation: Token);
            await group.WriteAsync("x"u8.ToArray(), cancellation: Token);
            await world.StopAsync("c");
            await world.StopAsync("a");

            if (recoversAllGroups)
            {
                Plan(world).Apply();
            }
            else
            {
                // The other group keeps its members, and needs the vote of the survivor that lacks it.
                var options = new RecoveryOptions { Groups = [GraftNode.DefaultGroup] };
                ClusterRecovery.Follow(
                    world.Disks["b"],
                    ClusterRecovery.Recover(world.Disks["a"], ClusterRecovery.Inspect(world.Disks["b"]), options)
                );
            }

            await AssertWritableAsync(world, "b", Other);
            Assert.True(world.Nodes["a"].Group(Other).Members.IsVoter(world.Nodes["b"].Id));
        });

    private static async Task StartAsync(MemoryCluster world, Func<string, bool>? hostsOther = null)
    {
        world.Others = (name, id) => id == Other && hostsOther?.Invoke(name) == false ? null : new TestMachine();
        await world.StartThreeAsync();
        await world.StartAsync("d", "a");
        await world.StartAsync("e", "a");
        foreach (GroupId id in new[] { GraftNode.DefaultGroup, Shared, Other })
        {
            GraftGroup group = await world.Nodes["c"].CreateGroupAsync(id, cancellation: Token);
            await group.WriteAsync("x"u8.ToArray(), cancellation: Token);
        }

        await world.World.DelayAsync(TimeSpan.FromSeconds(10));
    }

    private static async Task<RecoveryPlan> StopAndPlanAsync(MemoryCluster world)
    {
        await world.World.DelayAsync(TimeSpan.FromSeconds(1));
        foreach (string name in new[] { "e", "d", "c", "b", "a" })
        {
            await world.StopAsync(name);
        }

        return Plan(world);
    }

    private static RecoveryPlan Plan(MemoryCluster world) => ClusterRecovery.Plan([world.Disks["a"], world.Disks["b"]]);

    private static async Task AssertWritableAsync(MemoryCluster world, string node, params GroupId[] groups)
    {
        await world.StartAsync("a");
        await world.StartAsync("b");
        await world.World.DelayAsync(TimeSpan.FromSeconds(30));
        foreach (GroupId id in groups)
        {
            WriteResult written = await world.Nodes[node].Group(id).WriteAsync("y"u8.ToArray(), cancellation: Token);
            Assert.Equal("2:y"u8.ToArray(), written.Answer.ToArray());
        }
    }
}
