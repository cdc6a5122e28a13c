using Graft.Consensus;
using Graft.Tests.Machines;
using Microsoft.Extensions.Logging;

namespace Graft.Tests;

/// <summary>Tests state machines that throw on a committed entry, on full nodes.</summary>
public sealed class ThrowingMachineTests
{
    private const string Poison = "poison";

    [Fact]
    public void The_failing_command_in_a_batch_is_identified_and_skipped() =>
        Play(async world =>
        {
            await MemoryCluster.WriteAsync(world.Leader, "one");
            await world.Leader.Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(world.Leader, "two");

            LogIndex entry = await PoisonAsync(world, ["three", Poison, "four"]);

            Assert.All(world.Nodes.Values, node =>
                Assert.Contains($"failed at entry {entry}", node.Group().Halted!.Message, StringComparison.Ordinal)
            );
            IReadOnlyList<MemberReport> members = await world
                .Nodes["b"]
                .AskMembersAsync(GraftNode.DefaultGroup, TimeSpan.FromSeconds(1), CancellationToken.None);
            Assert.All(members, member =>
                Assert.True(
                    member.Vitals is { IsHalted: true } own
                        && own.Trouble.Contains($"log skip {entry}", StringComparison.Ordinal)
                )
            );
            LogIndex decided = await world.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None);
            Assert.True(decided > entry);
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await MemoryCluster.WriteAsync(world.Nodes["c"], "five");
            foreach (GraftNode node in world.Nodes.Values)
            {
                Assert.Equal("one,two,three,four,five", await MemoryCluster.ReadAsync(node));
            }

            RejectedException never = await Assert.ThrowsAsync<RejectedException>(async () =>
                await world
                    .Nodes["a"]
                    .Group()
                    .ResolveAsync(
                        new WriteId(EntryId.Of(1, entry.Value), 0, world.Nodes["a"].Group().Sessions.Origin.Value)
                    )
            );
            Assert.Equal(RejectReason.Superseded, never.Reason);
        });

    [Fact]
    public void An_entry_that_another_node_has_applied_cannot_be_skipped() =>
        Play(
            async world =>
            {
                await MemoryCluster.WriteAsync(world.Leader, "one");
                LogIndex entry = await PoisonAsync(world, [Poison], stopped: 2);
                GraftNode stopped = world.Nodes["a"];
                await world.World.UntilAsync(
                    () => world.Nodes["c"].Group().IsLeader,
                    "leadership goes to the node that can serve"
                );

                RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                    stopped.Group().SkipAsync(entry, default, CancellationToken.None)
                );

                Assert.Equal(RejectReason.SkipRefused, refused.Reason);
                await world.World.UntilAsync(() => world.Nodes["c"].Group().IsLeader, "it still leads");
                Assert.Equal($"one,{Poison}", await MemoryCluster.ReadAsync(world.Nodes["c"]));
            },
            "ab"
        );

    // The state cannot be rebuilt while the node runs, because there is no snapshot to start from.
    [Fact]
    public void A_state_machine_without_snapshots_skips_the_entry_after_a_restart() =>
        Play(
            async world =>
            {
                await MemoryCluster.WriteAsync(world.Leader, "one");
                LogIndex entry = await PoisonAsync(world, [Poison]);

                await Assert.ThrowsAnyAsync<GraftException>(() =>
                    world.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None)
                );
                await world.World.UntilAsync(
                    () =>
                        world.Nodes.Values.All(static node =>
                            node.Group().Halted!.Message.Contains("Restart this node", StringComparison.Ordinal)
                        ),
                    "all ask for a start"
                );
                foreach (string name in (string[])["a", "b", "c"])
                {
                    await world.StopAsync(name);
                    await world.StartAsync(name);
                }

                await world.World.UntilAsync(
                    () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                    "all go on"
                );
                await MemoryCluster.WriteAsync(world.Nodes["b"], "two");
                Assert.Equal("one,two", await MemoryCluster.ReadAsync(world.Nodes["c"]));
            },
            hasSnapshots: false
        );

    [Fact]
    public void An_on_disk_state_skips_the_entry_after_a_restart() =>
        MemoryCluster.Play(async world =>
        {
            var disks = new Dictionary<string, TestStateDisk>
            {
                ["a"] = new(),
                ["b"] = new(),
                ["c"] = new(),
            };
            world.Around = (name, _) => new TestDiskMachine(disks[name]) { Poison = Poison };
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            LogIndex entry = await PoisonAsync(world, [Poison]);

            GraftException told = await Assert.ThrowsAnyAsync<GraftException>(() =>
                world.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None)
            );
            Assert.Contains("Restart this node", told.Message, StringComparison.Ordinal);
            await world.World.UntilAsync(() => world.Nodes.Values.All(AsksForStart), "all ask for a start");
            foreach (string name in disks.Keys)
            {
                await world.StopAsync(name);
                await world.StartAsync(name);
            }

            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await MemoryCluster.WriteAsync(world.Nodes["b"], "two");
            Assert.All(disks.Values, static disk => Assert.DoesNotContain(Poison, disk.Committed.Lines));
            Assert.Equal("one,two", await MemoryCluster.ReadAsync(world.Nodes["c"]));

            static bool AsksForStart(GraftNode node) =>
                node.Group().Halted!.Message.Contains("Restart this node", StringComparison.Ordinal);
        });

    // Each node has then applied the entry by the time it reaches the skip in the log.
    [Fact]
    public void A_skipped_entry_stays_skipped_after_the_bug_is_fixed() =>
        MemoryCluster.Play(async world =>
        {
            bool isCorrected = false;
            world.Around = (_, machine) =>
            {
                machine.Poison = isCorrected ? null : Poison;
                return new UnsavedMachine(machine, isSavedEmpty: true);
            };
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            LogIndex entry = await PoisonAsync(world, [Poison]);
            await world.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None);
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            string[] names = [.. world.Nodes.Keys];
            foreach (string name in names)
            {
                await world.StopAsync(name);
            }

            isCorrected = true;
            foreach (string name in names)
            {
                await world.StartAsync(name);
            }

            await world.World.UntilAsync(
                () => world.Machines.Values.All(static machine => machine.Applied is ["one"]),
                "all are without it"
            );
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await MemoryCluster.WriteAsync(world.Nodes["b"], "two");
            Assert.Equal("one,two", await MemoryCluster.ReadAsync(world.Nodes["c"]));
        });

    [Fact]
    public void The_host_log_has_the_entry_and_the_stack_trace() =>
        MemoryCluster.Play(async world =>
        {
            var log = new ThrownLog();
            world.Configure = (_, options) => options.Logger = log;
            world.Around = static (_, machine) =>
            {
                machine.Poison = Poison;
                return machine;
            };
            GraftNode node = await world.StartAsync("a");

            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(node, Poison));
            await world.World.UntilAsync(() => log.Thrown.Count > 0, "it's in the log");

            (string line, Exception thrown) = Assert.Single(log.Thrown);
            Assert.Contains("graft log skip", line, StringComparison.Ordinal);
            Assert.Contains(nameof(TestMachine.ApplyAsync), thrown.StackTrace, StringComparison.Ordinal);
        });

    /// <summary>Sends the commands concurrently and waits until the nodes have halted on the poisoned one.</summary>
    private static async Task<LogIndex> PoisonAsync(MemoryCluster world, string[] commands, int stopped = 3)
    {
        GraftNode leader = world.Leader;
        Task[] writes = [.. commands.Select(command => MemoryCluster.WriteAsync(leader, command))];
        foreach (Task write in writes)
        {
            try
            {
                await write;
            }
            catch (GraftException)
            {
                // The outcome is not yet known.
            }
        }

        await world.World.UntilAsync(
            () =>
                world.Nodes.Values.Count(static node =>
                    node.Group().Halted?.Message.Contains("log skip", StringComparison.Ordinal) == true
                ) == stopped,
            "they have stopped, and know where"
        );
        return world.Nodes["a"].Group().Halted!.Index;
    }

    private static void Play(Func<MemoryCluster, Task> story, string poisoned = "abc", bool hasSnapshots = true) =>
        MemoryCluster.Play(async world =>
        {
            world.Around = (name, machine) =>
            {
                machine.Poison = poisoned.Contains(name, StringComparison.Ordinal) ? Poison : null;
                return hasSnapshots ? machine : new UnsavedMachine(machine);
            };
            await world.StartThreeAsync();
            await story(world);
        });

    private sealed class UnsavedMachine(TestMachine machine, bool isSavedEmpty = false) : IStateMachine
    {
        public ValueTask ApplyAsync(CommandBatch batch) => machine.ApplyAsync(batch);

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            machine.QueryAsync(query, cancellation);

        public ValueTask<IStateImage> CaptureAsync() =>
            isSavedEmpty && machine.Applied.Count == 0
                ? machine.CaptureAsync()
                : throw new NotSupportedException("It takes no snapshots.");

        public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);
    }

    private sealed class ThrownLog : ILogger
    {
        internal List<(string Line, Exception Thrown)> Thrown { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception is not null)
            {
                Thrown.Add((formatter(state, exception), exception));
            }
        }
    }
}
