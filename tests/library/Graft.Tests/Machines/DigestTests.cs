using Graft.Consensus;

namespace Graft.Tests.Machines;

public sealed class DigestTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    [Fact]
    public void A_digest_that_fails_to_begin_fails_only_that_comparison() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Configure = (_, options) => (options.Logger, options.CompareInterval) = (log, Interval);
            world.Around = static (_, machine) =>
                new DigestMachine(machine) { OnDigest = static () => throw new InvalidOperationException("NaN") };
            GraftNode node = await world.StartAsync("a");

            for (int i = 1; i <= 2; i++)
            {
                await MemoryCluster.WriteAsync(node, "write");
                await world.World.DelayAsync(Interval * 2);

                Assert.Null(node.Group().Halted);
                Assert.Equal(i, log.Lines.Count(static line => line.Text.Contains("NaN", StringComparison.Ordinal)));
            }
        });

    [Fact]
    public void A_diverged_follower_is_detected_and_repaired() =>
        Play(
            async (world, alarms, _) =>
            {
                await world.StartThreeAsync();
                await MemoryCluster.WriteAsync(world.Leader, "one");
                string wrong = world.Nodes.First(node => !node.Value.Group().IsLeader).Key;
                await world.World.UntilAsync(() => world.Machines[wrong].Applied.Count == 1, "it's applied");
                world.Machines[wrong].Applied[0] = "bent";
                await MemoryCluster.WriteAsync(world.Leader, "two");

                await world.World.UntilAsync(() => world.Nodes[wrong].Group().Halted is not null, "it's found");

                Assert.Contains(
                    $"{world.Nodes[wrong].Id} is in the minority",
                    world.Nodes[wrong].Group().Halted!.Message,
                    StringComparison.Ordinal
                );
                GraftException refused = await Assert.ThrowsAnyAsync<GraftException>(() =>
                    MemoryCluster.ReadAsync(world.Nodes[wrong])
                );
                Assert.Contains("in the minority", refused.Message, StringComparison.Ordinal);
                await world.World.UntilAsync(() => world.Nodes[wrong].Group().Halted is null, "it has another state");
                Assert.Equal(
                    ["a", "b", "c"],
                    alarms
                        .Where(alarm => alarm.Alarm.Kind == GroupAlarmKind.StatesDiffer)
                        .Select(alarm => alarm.Node)
                        .Order()
                );
                Assert.Equal(
                    [wrong],
                    alarms.Where(alarm => alarm.Alarm.Kind == GroupAlarmKind.ApplyHalted).Select(alarm => alarm.Node)
                );
                Assert.All(world.Nodes.Values, node =>
                    Assert.Contains("differ after entry", node.Group().Divergence, StringComparison.Ordinal)
                );

                await MemoryCluster.WriteAsync(world.Nodes[wrong], "three");
                Assert.Equal("one,two,three", await MemoryCluster.ReadAsync(world.Nodes[wrong]));
                await world.World.DelayAsync(Interval * 2);
                Assert.All(world.Nodes.Values, static node => Assert.Null(node.Group().Divergence));
                Assert.Equal(4, alarms.Count);
            }
        );

    [Fact]
    public void A_failure_to_write_the_divergence_marker_is_logged() =>
        Play(
            async (world, _, _) =>
            {
                var log = new TestLog();
                world.Configure += (name, options) => options.Logger = name == "b" ? log : null;
                await world.StartThreeAsync();
                await MemoryCluster.WriteAsync(world.Leader, "one");
                await world.World.UntilAsync(() => world.Machines["b"].Applied.Count == 1, "it's applied");
                world.Disks["b"].CreateDirectory(DivergenceMarker.PathOf(GraftNode.DefaultGroup));
                world.Machines["b"].Applied[0] = "bent";

                await MemoryCluster.WriteAsync(world.Leader, "two");
                await world.World.DelayAsync(Interval * 2);

                Assert.Contains(log.Lines, static line =>
                    line.Text.Contains("marker could not be written", StringComparison.Ordinal)
                );
            }
        );

    [Fact]
    public void A_diverged_leader_hands_over_and_writes_continue() =>
        Play(
            async (world, _, _) =>
            {
                await world.StartThreeAsync();
                GraftNode wrong = world.Leader;
                await MemoryCluster.WriteAsync(wrong, "one");
                world.Machines[world.Nodes.Single(node => node.Value == wrong).Key].Applied[0] = "bent";
                await MemoryCluster.WriteAsync(wrong, "two");

                await world.World.UntilAsync(
                    () =>
                        wrong.Group().Halted is not null
                        && !wrong.Group().IsLeader
                        && world.Nodes.Values.Any(node => node.Group().IsLeader),
                    "another leads"
                );

                Assert.Equal("3:three", await MemoryCluster.WriteAsync(world.Leader, "three"));
                await world.World.UntilAsync(() => wrong.Group().Halted is null, "it has another state");
                Assert.Equal("one,two,three", await MemoryCluster.ReadAsync(wrong));
            }
        );

    [Fact]
    public void Two_diverged_nodes_both_alarm_and_neither_halts() =>
        Play(
            async (world, alarms, _) =>
            {
                await world.StartAsync("a");
                await world.StartAsync("b", "a");
                await MemoryCluster.WriteAsync(world.Leader, "one");
                await world.World.UntilAsync(() => world.Machines["b"].Applied.Count == 1, "it's applied");
                world.Machines["b"].Applied[0] = "bent";
                await MemoryCluster.WriteAsync(world.Leader, "two");

                await world.World.UntilAsync(() => alarms.Count == 2, "both are told");

                Assert.Equal(["a", "b"], alarms.Select(alarm => alarm.Node).Order());
                Assert.All(alarms, alarm =>
                    Assert.Contains(
                        "the correct state cannot be determined",
                        alarm.Alarm.Message,
                        StringComparison.Ordinal
                    )
                );
                await world.World.DelayAsync(Interval);
                Assert.All(world.Nodes.Values, node => Assert.Null(node.Group().Halted));
                Assert.Equal("3:three", await MemoryCluster.WriteAsync(world.Nodes["b"], "three"));
            }
        );

    [Fact]
    public void A_diverged_learner_installs_the_voters_state() =>
        Play(
            async (world, alarms, _) =>
            {
                world.Configure += (name, options) =>
                    options.JoinAs = name == "d" ? MemberKind.Learner : MemberKind.Voter;
                await world.StartThreeAsync();
                await world.StartAsync("d", "a");
                await MemoryCluster.WriteAsync(world.Leader, "one");
                await world.World.UntilAsync(() => world.Machines["d"].Applied.Count == 1, "it's applied");
                world.Machines["d"].Applied[0] = "bent";
                await MemoryCluster.WriteAsync(world.Leader, "two");

                await world.World.UntilAsync(() => world.Nodes["d"].Group().Halted is not null, "it's found");

                Assert.Equal(
                    ["d"],
                    alarms.Where(alarm => alarm.Alarm.Kind == GroupAlarmKind.ApplyHalted).Select(alarm => alarm.Node)
                );
                await world.World.UntilAsync(() => world.Nodes["d"].Group().Halted is null, "it has another state");
                Assert.Equal(["one", "two"], world.Machines["d"].Applied);
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Healthy_nodes_never_alarm_across_snapshots_restarts_and_learners() =>
        Play(
            async (world, alarms, made) =>
            {
                world.TrailingEntries = 2;
                world.Configure += (name, options) =>
                    options.JoinAs = name == "d" ? MemberKind.Learner : MemberKind.Voter;
                await world.StartThreeAsync();
                for (int round = 0; round < 12; round++)
                {
                    for (int i = 0; i < 5; i++)
                    {
                        await MemoryCluster.WriteAsync(world.Leader, $"c{round}-{i}");
                    }

                    if (round % 3 == 0)
                    {
                        await world.Leader.Group().TakeSnapshotAsync();
                    }

                    if (round == 4)
                    {
                        await world.StartAsync("d", "a");
                    }

                    if (round % 4 == 2)
                    {
                        string restarted =
                            round == 6
                                ? "d"
                                : world.Nodes.First(node => !node.Value.Group().IsLeader && node.Key != "d").Key;
                        await world.StopAsync(restarted);
                        await world.World.DelayAsync(TimeSpan.FromSeconds(round * 3));
                        await world.StartAsync(restarted, "a");
                    }

                    await world.World.DelayAsync(Interval);
                    await world.World.UntilAsync(
                        () => world.Nodes.Values.Any(node => node.Group().IsLeader),
                        "somebody leads"
                    );
                }

                await world.World.UntilAsync(
                    () => world.Machines.Values.All(machine => machine.Applied.Count == 60),
                    "all have all"
                );
                Assert.Empty(alarms);
                Assert.All(world.Nodes.Values, node => Assert.Null(node.Group().Divergence));
                Assert.All(made, machine => Assert.True(machine.Value.Digests > 0, machine.Key));
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void An_idle_group_is_not_compared_again() =>
        Play(
            async (world, _, made) =>
            {
                await world.StartThreeAsync();
                await MemoryCluster.WriteAsync(world.Leader, "one");
                await world.World.DelayAsync(Interval * 2);
                LogIndex applied = world.Leader.Group().Applied;

                await world.World.DelayAsync(Interval * 10);

                Assert.All(made.Values, machine => Assert.Equal(1, machine.Digests));
                Assert.Equal(applied, world.Leader.Group().Applied);
            }
        );

    [Fact]
    public void The_majority_counts_voters_and_ignores_witnesses()
    {
        var tally = new DigestTally();
        var entry = new LogIndex(9);
        Membership members = Membership.Of([
            new Member(new NodeId(1), MemberRole.Voter),
            new Member(new NodeId(2), MemberRole.Voter),
            new Member(new NodeId(3), MemberRole.Voter, IsWitness: true),
        ]);

        tally.Add(entry, new NodeId(1), 5);
        Assert.Equal(DigestVerdict.Open, tally.Evaluate(entry, members, new NodeId(1)));
        tally.Add(entry, new NodeId(2), 6);
        Assert.Equal(DigestVerdict.Differ, tally.Evaluate(entry, members, new NodeId(1)));
        tally.Add(entry, new NodeId(2), 5);
        Assert.Equal(DigestVerdict.Differ, tally.Evaluate(entry, members, new NodeId(1)));

        var next = new LogIndex(10);
        tally.Add(next, new NodeId(2), 5);
        tally.Add(next, new NodeId(1), 5);
        Assert.Equal(DigestVerdict.Agree, tally.Evaluate(next, members, new NodeId(1)));
        tally.Add(next, new NodeId(4), 6);
        Assert.Equal(DigestVerdict.AnothersIsWrong, tally.Evaluate(next, members, new NodeId(1)));
        Assert.Equal(DigestVerdict.OursIsWrong, tally.Evaluate(next, members, new NodeId(4)));
        Assert.Equal(
            "n1, n2 have 00000000000000000000000000000005; n4 has 00000000000000000000000000000006",
            tally.Describe(next)
        );
    }

    // The scenario receives the alarms raised and the state machines by node name.
    private static void Play(
        Func<MemoryCluster, List<(string Node, GroupAlarm Alarm)>, SortedDictionary<string, DigestMachine>, Task> story
    ) =>
        MemoryCluster.Play(async world =>
        {
            var alarms = new List<(string, GroupAlarm)>();
            var made = new SortedDictionary<string, DigestMachine>(StringComparer.Ordinal);
            world.Around = (name, machine) => made[name] = new DigestMachine(machine);
            world.Configure = (name, options) =>
            {
                options.CompareInterval = Interval;
                options.OnAlarm = alarm => alarms.Add((name, alarm));
            };
            await story(world, alarms, made);
        });
}
