using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests that leadership moves to the preferred healthy node, and doesn't flap.</summary>
public sealed class LeaderPriorityTests
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(30);
    private static readonly GroupId Second = new(2);

    [Fact]
    public void Leadership_moves_once_to_the_highest_priority_and_returns_after_a_restart() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, b: 1, c: 2);
            Term first = world.Nodes["a"].Group().View.Term;

            await UntilLeadsAsync(world, "c");
            await world.World.DelayAsync(Delay * 5);
            Assert.Equal(first.Value + 1, world.Nodes["c"].Group().View.Term.Value);

            await world.StopAsync("c");
            await UntilLeadsAsync(world, "b");
            await world.StartAsync("c", "a");
            Assert.InRange(await UntilLeadsAsync(world, "c"), Delay, Delay * 2);
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(world.Nodes["a"], "x"));
        });

    [Fact]
    public void Equal_priorities_never_displace_each_other() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, a: 5, b: 5, c: 5);
            Term first = world.Leader.Group().View.Term;

            await world.World.DelayAsync(Delay * 10);

            Assert.Equal(first, world.Leader.Group().View.Term);
            Assert.Equal("", await ObstacleAsync(world, "b"));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("a", false)] // The preferred node gave up leadership.
    [InlineData("b", false)] // Another node did.
    [InlineData("b", true)] // That node is then stopped, as the operator intended.
    public void A_requested_transfer_holds_for_the_pause(string preferred, bool isFormerLeaderStopped) =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, a: preferred == "a" ? 1 : 0, b: preferred == "b" ? 1 : 0);

            await world
                .Nodes["a"]
                .Group()
                .TransferLeadershipAsync(world.Nodes["c"].Id, default, CancellationToken.None);
            await world.World.DelayAsync(Delay / 2);
            if (isFormerLeaderStopped)
            {
                await world.StopAsync("a");
            }

            Assert.Contains("transferred on request", await ObstacleAsync(world, preferred), StringComparison.Ordinal);
            Assert.InRange(await UntilLeadsAsync(world, preferred), Pause - Delay, Pause + Delay);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_keeps_losing_leadership_waits_longer_each_time() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, c: 1);
            await UntilLeadsAsync(world, "c");

            foreach (int factor in (int[])[4, 16])
            {
                world.Silence("c");
                await world.World.UntilAsync(() => !world.Nodes["c"].Group().IsLeader, "c steps down");
                await world.World.DelayAsync(TimeSpan.FromSeconds(2));
                world.Network.Heal("c", "a");
                world.Network.Heal("c", "b");

                Assert.InRange(await UntilLeadsAsync(world, "c"), Delay * factor, Delay * (factor + 3));
            }
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_restarts_whenever_it_leads_takes_over_less_and_less_often() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, c: 1);
            TimeSpan end = world.World.Time.Elapsed + (Delay * 40);
            int takeovers = 0;

            while (world.World.Time.Elapsed < end)
            {
                if (world.Nodes["c"].Group().IsLeader)
                {
                    takeovers++;
                    await world.StopAsync("c");
                    await world.StartAsync("c", "a");
                }

                await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            }

            // Without a backoff there are about 30. Each of the two other nodes yields at most four times.
            Assert.InRange(takeovers, 3, 8);
            Assert.Contains("keeps losing", await ObstacleAsync(world, "c"), StringComparison.Ordinal);
        });

    [Fact]
    public void The_backoff_of_a_leader_is_limited_and_ends_after_a_stable_period()
    {
        var backoff = new TakeoverBackoff();
        var node = new NodeId(1);
        Instant now = default;

        foreach (int factor in (int[])[0, 4, 16, 64, 256, 256])
        {
            backoff.Record(node, Delay, now);
            Assert.Equal(Delay * factor, backoff.Until(node) - now);
            now = backoff.Until(node);
        }

        now += Delay * 30;
        backoff.Record(node, Delay, now);
        Assert.Equal(now, backoff.Until(node));
    }

    [Fact]
    public void Metrics_show_the_priority_and_the_wait() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, c: 7);
            using var seen = new TestMeterListener(world.Nodes["c"].Runtime.Meters);

            await world.World.DelayAsync(Delay / 2);
            seen.Collect();
            Assert.Equal(7, seen.Single("graft.leader.priority").Value);
            Assert.Equal(1, seen.Single("graft.leader.priority.waiting").Value);

            await UntilLeadsAsync(world, "c");
            await world.World.DelayAsync(Delay);
            seen.Collect();
            Assert.Equal(0, seen.Single("graft.leader.priority.waiting").Value);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("halted", "its state machine has halted")]
    [InlineData("slow", "its state machine stays behind the leader's")]
    [InlineData("clock", "its clock is ahead")]
    [InlineData("learner", "it is not a voter")]
    [InlineData("draining", "it is shutting down")]
    [InlineData("declined", "its application has failed")]
    public void A_preferred_node_does_not_take_over_if_that_would_hurt(string condition, string obstacle) =>
        MemoryCluster.Play(async world =>
        {
            var gate = new TaskCompletionSource();
            world.Skews["c"] = TimeSpan.FromHours(condition == "clock" ? 1 : 0);
            world.Configure = (name, options) =>
                options.JoinAs = (name, condition) == ("c", "learner") ? MemberKind.Learner : MemberKind.Voter;
            await StartAsync(world, c: 1);
            Term first = world.Leader.Group().View.Term;
            world.Machines["c"].Poison = condition == "halted" ? "x" : null;
            world.Machines["c"].Gate = condition == "slow" ? gate.Task : null;
            world.Nodes["c"].DeclineLeadershipWhile(() => condition == "declined" && !gate.Task.IsCompleted);
            if (condition == "draining")
            {
                world.Nodes["c"].BeginDraining();
            }

            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            await world.World.DelayAsync(Delay * 5);

            Assert.Equal(first, world.Leader.Group().View.Term);
            string reported = await ObstacleAsync(world, "c");
            Assert.NotEmpty(reported);
            Assert.Contains(obstacle, reported, StringComparison.Ordinal);
            gate.SetResult();
            if (condition is "slow" or "declined")
            {
                await UntilLeadsAsync(world, "c");
            }
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Priorities_move_every_group_except_a_dependent_one(bool isDependent) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = (_, options) =>
            {
                options.Groups.Add(Second);
                options.DependentGroup = isDependent ? Second : null;
            };
            await StartAsync(world, c: 1);

            await UntilLeadsAsync(world, "c");
            await world.World.DelayAsync(Delay * 3);

            Assert.True(world.Nodes[isDependent ? "a" : "c"].Group(Second).IsLeader);
        });

    [Theory]
    [InlineData(-1, MemberKind.Voter)]
    [InlineData(1001, MemberKind.Voter)]
    [InlineData(1, MemberKind.Witness)]
    public void An_invalid_priority_is_rejected(int priority, MemberKind kind)
    {
        var options = new NodeOptions { LeaderPriority = priority, JoinAs = kind };

        ArgumentException invalid = Assert.Throws<ArgumentException>(() => options.Validate(hasDisk: true));

        Assert.StartsWith("LeaderPriority ", invalid.Message, StringComparison.Ordinal);
    }

    private static Task StartAsync(MemoryCluster world, int a = 0, int b = 0, int c = 0)
    {
        world.Configure += (name, options) =>
        {
            options.LeaderPriority = name switch
            {
                "a" => a,
                "b" => b,
                _ => c,
            };
            (options.LeaderPriorityDelay, options.LeaderPriorityPause) = (Delay, Pause);
        };
        return world.StartThreeAsync();
    }

    private static async Task<TimeSpan> UntilLeadsAsync(MemoryCluster world, string name)
    {
        TimeSpan began = world.World.Time.Elapsed;
        while (!world.Nodes[name].Group().IsLeader)
        {
            Assert.True(world.World.Time.Elapsed - began < Pause * 2, $"{name} has not become the leader.");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
        }

        return world.World.Time.Elapsed - began;
    }

    // Asks another node, so that the report passes through the wire format.
    private static async Task<string> ObstacleAsync(MemoryCluster world, string name)
    {
        IReadOnlyList<MemberReport> reports = await world
            .Nodes.First(other => other.Key != name)
            .Value.AskMembersAsync(GraftNode.DefaultGroup, TimeSpan.FromMilliseconds(100), CancellationToken.None);
        NodeVitals vitals = reports.Single(report => report.Node == world.Nodes[name].Id).Vitals!;
        Assert.NotEqual(0, vitals.LeaderPriority);
        return vitals.LeaderPriorityObstacle;
    }
}
