using System.Text.Json;
using Graft.Consensus;

namespace Graft.Tests.Machines;

/// <summary>Nodes compare their results by default, and report a difference through the health report.</summary>
public sealed class ResultComparisonTests
{
    private const int DifferenceEvent = 1103;

    private readonly TestLog _log = new();

    [Fact]
    public void One_different_result_fails_the_check_on_every_node_until_a_restart() =>
        Play(async world =>
        {
            await world.StartThreeAsync();
            LogIndex entry = await DivergeAsync(world, "b");

            foreach (GraftNode node in world.Nodes.Values)
            {
                HealthReport health = (await node.Health.SampleAsync()).Health;
                Assert.Equal(2, Differences(health).Count);
                Assert.All(Differences(health), found =>
                    Assert.EndsWith($"results for entry {entry} of group g1", found.Reason, StringComparison.Ordinal)
                );
                Assert.True(health is { Passes: false, CanWrite: true, CanLose: 1 });
                Assert.DoesNotContain(health.ForRestart(world.Nodes["b"].Id), static each => each.FailsCheck);
                Assert.Null(node.Group().Halted);
            }

            Assert.InRange(_log.Count(DifferenceEvent), 2, 4);
            await world.StopAsync("b");
            await world.StartAsync("b");
            Assert.Empty(await FindDifferencesAsync(world));
        });

    [Fact]
    public void A_set_whose_order_differs_after_a_snapshot_is_noticed() =>
        Play(async world =>
        {
            world.Around = static (_, _) => Typed(new Pool());
            await world.StartThreeAsync();
            foreach (string command in (string[])["\"a\"", "\"b\"", "\"take\""])
            {
                await MemoryCluster.WriteAsync(world.Leader, command);
            }

            Assert.Empty(await FindDifferencesAsync(world));
            await world.Nodes["c"].Group().TakeSnapshotAsync();
            await world.StopAsync("c");
            await world.StartAsync("c");
            await MemoryCluster.WriteAsync(world.Leader, "\"c\"");
            await MemoryCluster.WriteAsync(world.Leader, "\"take\"");

            Assert.Equal(2, (await FindDifferencesAsync(world)).Count);
        });

    [Fact]
    public void Every_group_is_compared_although_one_round_covers_only_some() =>
        Play(async world =>
        {
            const int Groups = 260;
            world.Others = static (name, _) =>
            {
                var machine = new TestMachine();
                machine.Applied.AddRange(name == "b" ? ["bent"] : []);
                return machine;
            };
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            GraftNode node = world.Nodes["a"];
            GraftGroup[] groups = await ContextTasks.WhenAllAsync(
                Enumerable
                    .Range(2, Groups)
                    .Select(id => node.CreateGroupAsync(new GroupId((ulong)id), default, CancellationToken.None))
            );
            await ContextTasks.WhenAllAsync(
                groups.Select(static group =>
                    group.WriteAsync("write"u8.ToArray(), default, CancellationToken.None).AsTask()
                )
            );

            Assert.EndsWith(
                $"and in {Groups - 1} other groups",
                Assert.Single(await FindDifferencesAsync(world)).Reason,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_node_that_opts_out_is_not_compared() =>
        Play(async world =>
        {
            world.Configure += static (name, options) => options.CompareResults = name != "b";
            await world.StartThreeAsync();

            await DivergeAsync(world, "b");

            await RequireNoAlarmAsync(world);
        });

    [Theory]
    [InlineData(1u, 7u, 0)]
    [InlineData(2u, 7u, 2)]
    public void Only_nodes_whose_common_assemblies_are_equal_are_compared(uint assembly, uint build, int expected) =>
        Play(async world =>
        {
            await world.StartThreeAsync();
            foreach ((string name, GraftNode node) in world.Nodes)
            {
                node.Results.ListAssemblies = () =>
                    new LoadedAssemblies(name == "b" ? new() { [assembly] = build } : new() { [1] = 1 });
            }

            await DivergeAsync(world, "b");

            Assert.Equal(expected, (await FindDifferencesAsync(world)).Count);
        });

    [Fact]
    public void An_idle_group_is_not_sent_again_to_a_peer_that_rejects_the_method() =>
        Play(async world =>
        {
            int rejections = 0;
            await world.StartThreeAsync();
            foreach (GraftNode node in world.Nodes.Values)
            {
                node.Results.ListAssemblies = () =>
                {
                    rejections++;
                    throw new RejectedException(RejectReason.Malformed, "Unknown method.");
                };
            }

            await DivergeAsync(world, "b");
            await world.World.DelayAsync(NodeMaintenance.Interval * 10);

            Assert.InRange(rejections, 2, 4);
        });

    [Fact]
    public void A_release_with_other_types_is_not_compared() =>
        Play(async world =>
        {
            world.Around = static (name, _) => name == "b" ? Typed(new Constant<bool>()) : Typed(new Constant<int>());
            await world.StartThreeAsync();

            await MemoryCluster.WriteAsync(world.Leader, "\"write\"");

            await RequireNoAlarmAsync(world);
        });

    [Fact]
    public void A_witness_restarts_snapshots_and_duplicates_raise_no_alarm() =>
        Play(async world =>
        {
            world.TrailingEntries = 0;
            world.Configure += static (name, options) =>
                options.JoinAs = name == "c" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartThreeAsync();
            GraftNode node = world.Nodes["a"];
            ulong session = await node.Group().OpenSessionAsync(TimeSpan.FromHours(1));
            for (ulong sequence = 1; sequence <= 4; sequence++)
            {
                var options = new WriteOptions { Session = session, Sequence = sequence };
                await MemoryCluster.WriteAsync(node, "write", options);
                await RequireNoAlarmAsync(world);
                string restarted = sequence % 2 == 0 ? "b" : "c";
                await world.StopAsync(restarted);
                await MemoryCluster.WriteAsync(node, "write", options);
                await node.Group().TakeSnapshotAsync();
                await world.StartAsync(restarted);
            }

            await RequireNoAlarmAsync(world);
        });

    [Fact]
    public void A_node_that_applies_a_skipped_entry_is_repaired_without_an_alarm() =>
        Play(async world =>
        {
            world.Around = static (name, machine) =>
            {
                machine.Poison = name == "c" ? null : "poison";
                return machine;
            };
            await world.StartThreeAsync();
            await world.StopAsync("c");
            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(world.Leader, "poison"));
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is not null),
                "both halt"
            );
            GraftGroup group = world.Nodes["a"].Group();
            await group.SkipAsync(group.Halted!.Index, default, CancellationToken.None);
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "both resume"
            );
            await MemoryCluster.WriteAsync(world.Nodes["a"], "write");

            await world.StartAsync("c");

            await RequireNoAlarmAsync(world);
            Assert.Equal("write", await MemoryCluster.ReadAsync(world.Nodes["c"]));
        });

    private static TypedStateMachine<string, TResult> Typed<TResult>(IStateMachine<string, TResult> machine) =>
        new(machine, JsonSerializerOptions.Web.GetTypeInfo<string>(), JsonSerializerOptions.Web.GetTypeInfo<TResult>());

    private static async Task<LogIndex> DivergeAsync(MemoryCluster world, string name)
    {
        world.Machines[name].Applied.Add("bent");
        WriteResult written = await world
            .Leader.Group()
            .WriteAsync("write"u8.ToArray(), default, CancellationToken.None);
        await world.World.DelayAsync(NodeMaintenance.Interval * 2);
        return written.Index;
    }

    private static List<Condition> Differences(HealthReport health) =>
        [.. health.Conditions.Where(static condition => condition.Kind == ResultRules.Results)];

    private static async Task<List<Condition>> FindDifferencesAsync(MemoryCluster world)
    {
        await world.World.DelayAsync(NodeMaintenance.Interval * 4);
        return Differences((await world.Nodes["a"].Health.SampleAsync()).Health);
    }

    private async Task RequireNoAlarmAsync(MemoryCluster world)
    {
        Assert.Empty(await FindDifferencesAsync(world));
        Assert.Equal(0, _log.Count(DifferenceEvent));
    }

    private void Play(Func<MemoryCluster, Task> story) =>
        MemoryCluster.Play(world =>
        {
            world.Configure = (_, options) => options.Logger = _log;
            return story(world);
        });

    private sealed class Pool : IStateMachine<string, string>
    {
        private HashSet<string> _free = [];

        public string Apply(string command, AppliedAt at)
        {
            string item = command == "take" ? _free.First() : command;
            _ = command == "take" ? _free.Remove(item) : _free.Add(item);
            return item;
        }

        public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _free);

        public void Load(Stream snapshot) => _free = JsonSnapshot.Load<HashSet<string>>(snapshot);
    }

    private sealed class Constant<T> : IStateMachine<string, T>
        where T : struct
    {
        public T Apply(string command, AppliedAt at) => default;

        public void Save(Stream snapshot) { }

        public void Load(Stream snapshot) { }
    }
}
