using Graft.Consensus;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>
/// Tests how a cluster that replicates effects gets past bad entries, diverged states and staged parts.
/// </summary>
public sealed class EffectsRecoveryTests
{
    // The offset of the last execution's number in the header row (docs/internals/entry-format.md).
    private const int LastNumberOffset = 60;

    private readonly Dictionary<string, ToyStore> _stores = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ToyExecutingMachine> _machines = new(StringComparer.Ordinal);

    [Fact]
    public void Skipping_bad_effects_voids_their_successors_on_every_node() =>
        MemoryCluster.Play(async cluster =>
        {
            await StartAsync(cluster, "a", "b", "c");
            Task<string>[] writes =
            [
                MemoryCluster.WriteAsync(cluster.Leader, "bad"),
                MemoryCluster.WriteAsync(cluster.Leader, "next"),
            ];
            WriteId bad = (await Assert.ThrowsAsync<UnknownOutcomeException>(() => writes[0])).Write;
            WriteId next = (await Assert.ThrowsAsync<UnknownOutcomeException>(() => writes[1])).Write;
            await cluster.World.UntilAsync(
                () => cluster.Nodes.Values.All(static node => node.Group().Halted is not null),
                "all halt"
            );

            await SkipAsync(cluster, bad.Entry.Index);

            Assert.Equal((0UL, bad.Entry.Index.Next), (next.Session, next.Entry.Index));
            foreach (GraftNode node in cluster.Nodes.Values)
            {
                await Assert.ThrowsAsync<RejectedException>(async () => await node.Group().ResolveAsync(bad));
                await Assert.ThrowsAsync<RejectedException>(async () => await node.Group().ResolveAsync(next));
            }

            await MemoryCluster.WriteAsync(cluster.Nodes["b"], "two");
            Assert.Equal("one,two", await MemoryCluster.ReadAsync(cluster.Nodes["c"]));
            LogPage log = await cluster.Nodes["c"].Group().ReadLogAsync(new LogIndex(1), 100, CancellationToken.None);
            Assert.Equal(next.Entry, Assert.Single(log.Entries, static entry => entry.IsVoid).Id);
        });

    [Fact]
    public void A_node_that_missed_an_execution_fetches_the_state() =>
        MemoryCluster.Play(async cluster =>
        {
            await StartAsync(cluster, "a", "b", "c");
            await MemoryCluster.ReadAsync(cluster.Nodes["c"]);
            await cluster.StopAsync("c");
            await MemoryCluster.WriteAsync(cluster.Leader, "two");
            _stores["c"].Rows["01"][LastNumberOffset]--;
            var alarms = new List<GroupAlarm>();
            cluster.Configure = (_, options) => options.OnAlarm = alarms.Add;

            await cluster.StartAsync("c");

            await cluster.World.UntilAsync(
                () => _machines["c"].Text == "one,two" && cluster.Nodes["c"].Group().Halted is null,
                "c is repaired"
            );
            Assert.Equal(HaltReason.Diverged, Assert.Single(alarms).Reason);
            await MemoryCluster.WriteAsync(cluster.Leader, "three");
            Assert.Equal("one,two,three", await MemoryCluster.ReadAsync(cluster.Nodes["c"]));
        });

    [Fact]
    public void The_only_node_can_skip_an_entry_whose_predecessor_it_missed() =>
        MemoryCluster.Play(async cluster =>
        {
            await StartAsync(cluster, "a");
            await MemoryCluster.ReadAsync(cluster.Leader);
            ToyStore before = _stores["a"].Copy();
            await MemoryCluster.WriteAsync(cluster.Leader, "two");
            await cluster.StopAsync("a");
            before.Rows["01"][LastNumberOffset]--;
            _stores["a"] = before;
            GraftGroup group = (await cluster.StartAsync("a")).Group();
            await cluster.World.UntilAsync(() => group.Halted is not null, "the node halts");
            Assert.Contains($"graft log skip {group.Halted!.Index}", group.Halted.Message, StringComparison.Ordinal);

            await SkipAsync(cluster, group.Halted.Index);

            await MemoryCluster.WriteAsync(cluster.Nodes["a"], "three");
            Assert.Equal("one,three", await MemoryCluster.ReadAsync(cluster.Nodes["a"]));
        });

    [Fact]
    public void If_all_nodes_missed_an_execution_one_is_recovered_alone_and_skips_the_entry() =>
        MemoryCluster.Play(async cluster =>
        {
            string[] names = ["a", "b", "c"];
            await StartAsync(cluster, names);
            Dictionary<string, ToyStore> before = new(StringComparer.Ordinal);
            foreach (string name in names)
            {
                await MemoryCluster.ReadAsync(cluster.Nodes[name]);
                before[name] = _stores[name].Copy();
                before[name].Rows["01"][LastNumberOffset]--;
            }

            await MemoryCluster.WriteAsync(cluster.Leader, "two");
            foreach (string name in names)
            {
                await cluster.StopAsync(name);
                _stores[name] = before[name];
            }

            foreach (string name in names)
            {
                await cluster.StartAsync(name);
            }

            await cluster.World.UntilAsync(
                () => cluster.Nodes.Values.All(static node => node.Group().Halted is { Reason: HaltReason.Diverged }),
                "all wait for another node's state"
            );
            foreach (string name in names)
            {
                await cluster.StopAsync(name);
            }

            cluster.Disks.Remove("b");
            cluster.Disks.Remove("c");
            ClusterRecovery.Recover(cluster.Disks["a"], [], new RecoveryOptions { Drawn = 7 });
            GraftGroup group = (await cluster.StartAsync("a")).Group();
            await cluster.World.UntilAsync(() => group.Halted is not null, "the node halts");
            Assert.Contains($"graft log skip {group.Halted!.Index}", group.Halted.Message, StringComparison.Ordinal);
            await SkipAsync(cluster, group.Halted.Index);

            // A new node first replays the skipped entry, and then fetches the state.
            await cluster.StartAsync("d", "a");
            await MemoryCluster.WriteAsync(cluster.Nodes["a"], "three");
            await cluster.World.UntilAsync(
                () => _machines["d"].Text == "one,three" && cluster.Nodes["d"].Group().Halted is null,
                "d has the state"
            );
            Assert.Equal("one,three", await MemoryCluster.ReadAsync(cluster.Nodes["d"]));
        });

    [Fact]
    public void A_snapshot_during_staging_is_taken_once_and_does_not_wait() =>
        TestCluster.Play(
            3,
            async cluster =>
            {
                cluster.Nodes.ForEach(static node => node.Machines = static () => new ToyExecutingMachine());
                await cluster.StartAllAsync();
                TestNode leader = cluster.Leader;
                TestNode follower = cluster.Nodes.First(node => node != leader);
                var machine = (ToyExecutingMachine)follower.MachineMade!;
                await leader.WriteAsync(ToyExecutingMachine.Switch);
                LogIndex beforeParts = leader.Actor.Processed;
                machine.OnStage = _ => cluster.Cut(leader.Id, follower.Id, isCut: true);
                await leader.WriteAsync("large 200000");
                await cluster.UntilAsync(() => follower.Actor.Processed > beforeParts);

                EntryId[] taken = [await follower.Actor.TakeSnapshotAsync(), await follower.Actor.TakeSnapshotAsync()];
                await cluster.DelayAsync(100);

                Assert.All(taken, last => Assert.Equal(beforeParts, last.Index));
                Assert.Equal((1, true), (machine.ImagesWritten, machine.StagedParts > 0));
                machine.OnStage = null;
                cluster.Cut(leader.Id, follower.Id, isCut: false);
                Assert.Equal("large 200000", await follower.ReadAsync(ReadConsistency.Linearizable));
            },
            settings: new GroupSettings { CommandBytesMax = 4096 }
        );

    private async Task StartAsync(MemoryCluster cluster, params string[] names)
    {
        cluster.Around = (name, _) =>
        {
            _stores.TryAdd(name, new ToyStore());
            return _machines[name] = new ToyExecutingMachine(_stores[name])
            {
                Amend = static (command, execution) =>
                    command == "bad" ? execution with { Effects = "99:bad"u8.ToArray() } : execution,
            };
        };
        foreach (string name in names)
        {
            await cluster.StartAsync(name, name == names[0] ? [] : [names[0]]);
        }

        await MemoryCluster.WriteAsync(cluster.Nodes[names[0]], ToyExecutingMachine.Switch);
        await MemoryCluster.WriteAsync(cluster.Nodes[names[0]], "one");
    }

    // A stored state continues without the entry only after a restart.
    private static async Task SkipAsync(MemoryCluster cluster, LogIndex entry)
    {
        await Assert.ThrowsAnyAsync<GraftException>(() =>
            cluster.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None)
        );
        await cluster.World.UntilAsync(
            () => cluster.Nodes.Values.All(static node => node.Group().Halted!.LastSuspect == LogIndex.Zero),
            "all have found the skip command"
        );
        foreach (string name in cluster.Disks.Keys)
        {
            await cluster.StopAsync(name);
            await cluster.StartAsync(name);
        }

        await cluster.World.UntilAsync(
            () => cluster.Nodes.Values.All(node => node.Group() is { Halted: null } group && group.Applied > entry),
            "all resume"
        );
    }
}
