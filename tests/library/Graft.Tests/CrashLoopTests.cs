using System.Text;
using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>Tests committed entries that crash every process that applies them, on full nodes.</summary>
[Trait("Tier", "All")]
public sealed class CrashLoopTests
{
    private const string Lethal = "lethal";

    [Fact]
    public void After_four_crashes_on_an_entry_nodes_halt_but_stay_up() => Play([.. "abc"], async (world, deaths) =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            _ = MemoryCluster.WriteAsync(world.Leader, Lethal);

            await LiveOnAsync(world, deaths, () => AllHold(world, 3));

            Assert.Equal([4, 4, 4], deaths.Values.Select(static each => each.Count));
            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "somebody leads"
            );
            foreach (GraftNode node in world.Nodes.Values)
            {
                ApplyHaltedException why = node.Group().Halted!;
                Assert.Contains(
                    $"stopped applying the log at entry {why.Index}. The process crashed on every attempt to "
                        + "apply this entry",
                    why.Message,
                    StringComparison.Ordinal
                );
                Assert.Equal("one", await MemoryCluster.ReadAsync(node, ReadConsistency.Local));
                Assert.Contains(
                    "the node still votes",
                    string.Join(' ', (await node.StatusAsync()).Explain()),
                    StringComparison.Ordinal
                );
                await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.ReadAsync(node));
                await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(node, "two"));
            }
        });

    [Fact]
    public void A_node_that_alone_crashes_installs_a_snapshot() => Play(['b'], async (world, deaths) =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Nodes["a"], "one");
            await MemoryCluster.WriteAsync(world.Nodes["a"], Lethal);

            await LiveOnAsync(world, deaths, () => world.Machines["b"].Applied.Count == 2);

            Assert.Equal(4, deaths["b"].Count);
            Assert.Null(world.Nodes["b"].Group().Halted);
            await MemoryCluster.WriteAsync(world.Nodes["b"], "three");
            Assert.Equal($"one,{Lethal},three", await MemoryCluster.ReadAsync(world.Nodes["b"]));
        });

    [Fact]
    public void The_first_fixed_node_repairs_the_others() => Play([.. "abc"], async (world, deaths) =>
        {
            await world.StartThreeAsync();
            _ = MemoryCluster.WriteAsync(world.Leader, Lethal);
            await LiveOnAsync(world, deaths, () => AllHold(world, 3));

            // Simulates deploying a fixed build.
            await world.StopAsync("c");
            world.Disks["c"].Delete(ApplyCrashMarker.PathOf(GraftNode.DefaultGroup));
            deaths.Remove("c");
            await world.StartAsync("c");

            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            Assert.Equal([4, 4], deaths.Values.Select(static each => each.Count));
            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "somebody leads"
            );
            await MemoryCluster.WriteAsync(world.Nodes["a"], "two");
            Assert.All(world.Nodes.Keys, name => Assert.Equal(Lethal, world.Machines[name].Applied[0]));
        });

    [Fact]
    public void All_nodes_resume_after_an_entry_is_skipped() => Play([.. "abc"], async (world, deaths) =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            ulong session = await world.Leader.Group().OpenSessionAsync(TimeSpan.FromHours(1));
            var numbered = new WriteOptions { Session = session, Sequence = 1 };
            Task<string> lost = MemoryCluster.WriteAsync(world.Leader, Lethal, numbered);
            await LiveOnAsync(world, deaths, () => AllHold(world, 3));
            await Assert.ThrowsAnyAsync<GraftException>(() => lost);
            LogIndex entry = world.Nodes["a"].Group().Halted!.Index;

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                world.Nodes["b"].Group().SkipAsync(entry.Next, default, CancellationToken.None)
            );
            Assert.Equal(RejectReason.SkipRefused, refused.Reason);
            LogIndex decided = await world.Nodes["b"].Group().SkipAsync(entry, default, CancellationToken.None);

            Assert.True(decided > entry);
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await MemoryCluster.WriteAsync(world.Nodes["c"], "two");
            RejectedException never = await Assert.ThrowsAsync<RejectedException>(() =>
                MemoryCluster.WriteAsync(world.Nodes["a"], Lethal, numbered)
            );
            Assert.Equal(RejectReason.Fenced, never.Reason);
            never = await Assert.ThrowsAsync<RejectedException>(async () =>
                await world
                    .Nodes["a"]
                    .Group()
                    .ResolveAsync(
                        new WriteId(EntryId.Of(1, entry.Value), 0, world.Nodes["a"].Group().Sessions.Origin.Value)
                    )
            );
            Assert.Equal(RejectReason.Superseded, never.Reason);
            foreach (string name in deaths.Keys)
            {
                await world.StopAsync(name);
                GraftNode again = await world.StartAsync(name);
                Assert.Equal("one,two", await MemoryCluster.ReadAsync(again));
            }

            Assert.Equal([4, 4, 4], deaths.Values.Select(static each => each.Count));
        });

    [Fact]
    public void A_node_that_applied_a_skipped_entry_is_repaired() => Play(['a', 'b'], async (world, deaths) =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            _ = MemoryCluster.WriteAsync(world.Leader, Lethal);
            await world.World.UntilAsync(() => world.Machines["c"].Applied.Count == 2, "c has applied it");
            await world.StopAsync("c");
            await LiveOnAsync(world, deaths, () => AllHold(world, 2));
            await world
                .Nodes["a"]
                .Group()
                .SkipAsync(world.Nodes["a"].Group().Halted!.Index, default, CancellationToken.None);
            await MemoryCluster.WriteAsync(world.Nodes["b"], "two");

            await world.StartAsync("c");

            await world.World.UntilAsync(
                () => string.Join(',', world.Machines["c"].Applied) == "one,two",
                "c has the state of the others"
            );
            await MemoryCluster.WriteAsync(world.Nodes["c"], "three");
            Assert.Equal("one,two,three", await MemoryCluster.ReadAsync(world.Nodes["c"]));
        });

    // An on-disk state machine does not replay the skip entry after a restart.
    [Fact]
    public void A_pending_state_repair_survives_a_restart() => Play(['a', 'b'], async (world, deaths) =>
        {
            var disk = new TestStateDisk();
            Func<string, TestMachine, IStateMachine> mortals = world.Around;
            world.Around = (name, machine) => name == "c" ? new TestDiskMachine(disk) : mortals(name, machine);
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            _ = MemoryCluster.WriteAsync(world.Leader, Lethal);
            await world.World.UntilAsync(() => disk.Committed.Lines.Count == 2, "c has applied it");
            await world.StopAsync("c");
            await LiveOnAsync(world, deaths, () => AllHold(world, 2));
            await world
                .Nodes["a"]
                .Group()
                .SkipAsync(world.Nodes["a"].Group().Halted!.Index, default, CancellationToken.None);
            await MemoryCluster.WriteAsync(world.Nodes["b"], "two");

            await world.StartAsync("c");
            await world.World.UntilAsync(
                () => world.Nodes["c"].Group().Halted is not null,
                "it knows that its state is wrong"
            );
            await world.StopAsync("c");
            Assert.Contains(Lethal, disk.Committed.Lines);
            await world.StartAsync("c");

            await world.World.UntilAsync(() => disk.Committed.Lines is ["one", "two"], "c has the state of the others");
            await MemoryCluster.WriteAsync(world.Nodes["c"], "three");
            Assert.Equal("one,two,three", await MemoryCluster.ReadAsync(world.Nodes["c"]));
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.False(world.Disks["c"].FileExists(DivergenceMarker.PathOf(GraftNode.DefaultGroup)));
        });

    [Fact]
    public void A_skip_is_rejected_if_no_node_has_halted() => Play([], async (world, _) =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                world.Nodes["b"].Group().SkipAsync(new LogIndex(3), default, CancellationToken.None)
            );

            Assert.Equal(RejectReason.SkipRefused, refused.Reason);
            Assert.Contains("is not halted at any entry", refused.Message, StringComparison.Ordinal);
        });

    // An invariant violation stops the node, not the process. The host then exits cleanly, and a supervisor would
    // restart it forever.
    [Fact]
    public void A_failed_invariant_counts_like_a_crash() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, machine) =>
                new MortalMachine(machine, static command => command == Lethal, static () => Invariant.Check(false));
            GraftNode node = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(node, "one");
            _ = MemoryCluster.WriteAsync(node, Lethal);
            for (int end = 0; end < 4; end++)
            {
                Assert.IsType<InvariantViolationException>(await node.Failed);
                await world.StopAsync("a");
                node = await world.StartAsync("a");
            }

            await world.World.UntilAsync(() => node.Group().Halted is not null, "it's held");
            Assert.Equal("one", await MemoryCluster.ReadAsync(node, ReadConsistency.Local));
        });

    [Fact]
    public void An_entry_that_takes_long_is_not_to_blame_for_kills_from_outside() =>
        MemoryCluster.Play(async world =>
        {
            Task WaitAsync() => world.World.DelayAsync(TimeSpan.FromSeconds(4));
            world.Around = (_, machine) => new SlowMachine(machine, "slow", WaitAsync);
            GraftNode node = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(node, "one");
            _ = MemoryCluster.WriteAsync(node, "slow");

            for (int kill = 0; kill < 5; kill++)
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(3));
                node = await KillAsync(world, "a");
                Assert.Null(node.Group().Halted);
            }

            await world.World.UntilAsync(() => world.Machines["a"].Applied.Count == 2, "it's applied");
            Assert.Equal("one,slow", await MemoryCluster.ReadAsync(node));
        });

    [Fact]
    public void A_leader_that_delays_a_suspect_entry_steps_down() =>
        MemoryCluster.Play(async world =>
        {
            Task WaitAsync() => world.World.DelayAsync(TimeSpan.FromSeconds(10));
            world.Around = (name, machine) => name == "a" ? new SlowMachine(machine, "slow", WaitAsync) : machine;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            _ = MemoryCluster.WriteAsync(world.Leader, "slow");
            for (int kill = 0; kill < 3; kill++)
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(9));
                await KillAsync(world, "a");
            }

            await world.World.UntilAsync(() => world.Nodes["a"].Group().Leader is not null, "a has heard who leads");
            await world
                .Nodes["a"]
                .Group()
                .TransferLeadershipAsync(world.Nodes["a"].Id, cancellation: TestContext.Current.CancellationToken);
            await MemoryCluster.WriteAsync(world.Nodes["b"], "two");

            Assert.False(world.Nodes["a"].Group().IsLeader);
            Assert.Equal(["one"], world.Machines["a"].Applied);
        });

    private static async Task<GraftNode> KillAsync(MemoryCluster world, string name)
    {
        MemoryDisk left = MemoryCluster.CopyOf(world.Disks[name]);
        world.Silence(name);
        world.Disks[name] = left;
        await world.StopAsync(name);
        return await world.StartAsync(name);
    }

    private static bool AllHold(MemoryCluster world, int nodes) =>
        world.Nodes.Count == nodes && world.Nodes.Values.All(static node => node.Group().Halted is not null);

    /// <param name="mortals">The nodes whose processes crash on the entry.</param>
    /// <param name="story">The scenario. It receives a copy of each such node's disk at each crash.</param>
    private static void Play(
        char[] mortals,
        Func<MemoryCluster, SortedDictionary<string, List<MemoryDisk>>, Task> story
    ) =>
        MemoryCluster.Play(async world =>
        {
            SortedDictionary<string, List<MemoryDisk>> deaths = new(StringComparer.Ordinal);
            foreach (char name in mortals)
            {
                deaths.Add($"{name}", []);
            }

            world.Around = (name, machine) =>
                new MortalMachine(
                    machine,
                    command => command == Lethal && deaths.ContainsKey(name),
                    () =>
                    {
                        deaths[name].Add(MemoryCluster.CopyOf(world.Disks[name]));
                        world.Silence(name);
                    }
                );
            await story(world, deaths);
        });

    // Acts like systemd: restarts each crashed node with its disk as of the crash.
    private static async Task LiveOnAsync(
        MemoryCluster world,
        SortedDictionary<string, List<MemoryDisk>> deaths,
        Func<bool> isOver
    )
    {
        SortedDictionary<string, int> seen = new(StringComparer.Ordinal);
        for (int i = 0; !isOver(); i++)
        {
            Assert.True(i < 10_000, "They live and die without end.");
            foreach ((string name, List<MemoryDisk> disks) in deaths)
            {
                Assert.True(disks.Count < 10, $"{name} has died ten times.");
                if (disks.Count > seen.GetValueOrDefault(name))
                {
                    seen[name] = disks.Count;
                    world.Disks[name] = disks[^1];
                    await world.StopAsync(name);
                    await world.StartAsync(name);
                }
            }

            await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));
        }
    }

    private sealed class SlowMachine(TestMachine machine, string slow, Func<Task> wait) : IStateMachine
    {
        public async ValueTask ApplyAsync(CommandBatch batch)
        {
            for (int i = 0; i < batch.Count; i++)
            {
                if (batch[i].Span.SequenceEqual(Encoding.UTF8.GetBytes(slow)))
                {
                    await wait();
                }
            }

            await machine.ApplyAsync(batch);
        }

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            machine.QueryAsync(query, cancellation);

        public ValueTask<IStateImage> CaptureAsync() => machine.CaptureAsync();

        public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);
    }
}
