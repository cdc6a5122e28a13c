using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests.Machines;

public sealed class LogReplayTests
{
    private const int Steps = 90;

    private static readonly string[] Names = ["a", "b", "c"];

    public static TheoryData<ulong> Seeds { get; } = [.. Enumerable.Range(1, 12).Select(seed => (ulong)seed)];

    [Fact]
    public void A_request_fails_if_the_state_machine_has_failed_since_the_previous_one()
    {
        var host = new ReplayHost(onIneffective: null);
        ((IApplierHost)host).ApplyHalted(new ApplyHaltedException(new GroupId(1), new LogIndex(1), "bad page"));

        Assert.True(host.RequestAsync(static () => { }).IsFaulted);
    }

    /// <summary>
    /// The comparison includes the node's system state: sessions with cached results, addresses and the log time.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void A_replay_that_stops_anywhere_has_the_state_of_a_node_that_stopped_there(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                var random = new SeededRandom(seed);
                var disks = Names.ToDictionary(
                    static name => name,
                    static _ => new TestStateDisk { CheckpointEvery = 3 }
                );
                world.Around = (name, _) => new TestDiskMachine(disks[name]) { LeavesOpen = seed % 2 == 0 };
                await world.StartThreeAsync();
                var copy = new LogCopy(random);
                var stopped = new List<TestStateDisk.Content>();

                var history = new History(world, random);
                for (int i = 0; i < Steps; i++)
                {
                    string name = Names[random.Next(0, 2)];
                    if (random.Chance(70))
                    {
                        await world.StopAsync(name);
                        stopped.Add(disks[name].Committed);
                        await history.WriteAsync();
                        await world.StartAsync(name);
                    }
                    else if (random.Chance(70))
                    {
                        copy.Keep(world.Disks[name], await world.Nodes[name].Group().TakeSnapshotAsync());
                    }
                    else if (random.Chance(100))
                    {
                        await copy.FollowAsync(world.Nodes[name].Group());
                    }
                    else
                    {
                        await history.WriteAsync();
                    }
                }

                await history.WriteAsync();
                await copy.FollowAsync(world.Nodes["a"].Group());
                Assert.NotEmpty(stopped);
                foreach (TestStateDisk.Content expected in stopped)
                {
                    var disk = new TestStateDisk();
                    var options = new ReplayOptions { Through = new LogIndex(expected.Index) };
                    await using LogReplay replay = await copy.ReplayAsync(
                        new TestDiskMachine(disk),
                        ContextOf(world),
                        options
                    );

                    Assert.True(replay.HasStopped);
                    Assert.Equal(expected.Index, replay.Applied.Index.Value);
                    Assert.Equal(expected.Lines, disk.Committed.Lines);
                    Assert.Equal(TextOf(expected), TextOf(disk.Committed));
                }
            },
            seed
        );

    [Fact]
    public void A_replay_stops_before_the_first_later_command() =>
        MemoryCluster.Play(async world =>
        {
            (LogCopy copy, List<string> written) = await WriteAsync(world, 30);
            foreach (StoredEntry entry in copy.Entries.Where(static entry => entry.Kind == EntryKind.Command))
            {
                DateTimeOffset until = EntryText.TimeOf(entry.Kind, entry.Payload)!.Value;
                var machine = new TestMachine();
                await using LogReplay replay = await copy.ReplayAsync(
                    machine,
                    ContextOf(world),
                    new ReplayOptions { Until = until }
                );

                Assert.True(replay.Applied.Index >= entry.Id.Index);
                Assert.Equal(until, replay.Time);
                Assert.Equal(written.Take(machine.Applied.Count), machine.Applied);
                Assert.All(copy.Entries.Skip((int)replay.Applied.Index.Value).Take(1), next =>
                    Assert.True(EntryText.TimeOf(next.Kind, next.Payload) > until)
                );
            }
        });

    /// <summary>The skip is recorded in a later entry, possibly after the end of the replay.</summary>
    [Fact]
    public void Skipped_entries_are_not_applied() =>
        MemoryCluster.Play(async world =>
        {
            const string Poison = "poison";
            world.Around = static (_, machine) =>
            {
                machine.Poison = Poison;
                return machine;
            };
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(world.Leader, Poison));
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is not null),
                "all have stopped"
            );
            LogIndex entry = world.Nodes["a"].Group().Halted!.Index;
            LogIndex decided = await world.Nodes["a"].Group().SkipAsync(entry, default, CancellationToken.None);
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await MemoryCluster.WriteAsync(world.Leader, "two");
            var copy = new LogCopy(new SeededRandom(1));
            await copy.FollowAsync(world.Leader.Group());
            LogIndex[] skipped = [.. copy.Entries.Select(static each => LogReplay.SkippedBy(each)).OfType<LogIndex>()];
            Assert.Equal([entry], skipped);

            var machine = new TestMachine { Poison = Poison };
            var options = new ReplayOptions { Skipped = skipped };
            await using (await copy.ReplayAsync(machine, ContextOf(world), options))
            {
                Assert.Equal(["one", "two"], machine.Applied);
            }

            machine = new TestMachine { Poison = Poison };
            await using (await copy.ReplayAsync(machine, ContextOf(world), options with { Through = decided.Previous }))
            {
                Assert.Equal(["one"], machine.Applied);
            }

            // A state machine that does not throw applies the entry, and the replay fails when it reaches the skip.
            InvalidDataException told = await Assert.ThrowsAsync<InvalidDataException>(() =>
                copy.ReplayAsync(new TestMachine(), ContextOf(world), new ReplayOptions())
            );
            Assert.Contains($"entry {entry}", told.Message, StringComparison.Ordinal);
            ApplyHaltedException halted = await Assert.ThrowsAsync<ApplyHaltedException>(() =>
                copy.ReplayAsync(new TestMachine { Poison = Poison }, ContextOf(world), new ReplayOptions())
            );
            Assert.True(halted.Index <= entry, halted.Message);
        });

    [Fact]
    public void A_snapshot_is_refused_that_is_beyond_the_end_or_has_a_skipped_entry() =>
        MemoryCluster.Play(async world =>
        {
            (LogCopy copy, List<string> _) = await WriteAsync(world, 5);
            EntryId last = await world.Nodes["a"].Group().TakeSnapshotAsync();
            copy.Keep(world.Disks["a"], last);
            ReplayOptions[] refused =
            [
                new() { Through = last.Index.Previous },
                new() { Until = DateTimeOffset.UnixEpoch.AddSeconds(1) },
                new() { Skipped = [last.Index] },
            ];
            foreach (ReplayOptions options in refused)
            {
                await Assert.ThrowsAsync<InvalidDataException>(() =>
                    LogReplay.BeginAsync(new TestMachine(), ContextOf(world), copy.OpenLast(), options)
                );
            }

            MachineContext other = ContextOf(world) with { Group = new GroupId(7) };
            using SnapshotReader snapshot = copy.OpenLast();
            await Assert.ThrowsAsync<ArgumentException>(() => LogReplay.BeginAsync(new TestMachine(), other, snapshot));
        });

    [Fact]
    public void A_replay_applies_entries_up_to_the_first_invalid_one() =>
        MemoryCluster.Play(async world =>
        {
            (LogCopy copy, List<string> _) = await WriteAsync(world, 9);
            List<StoredEntry> log = copy.Entries;
            int at = log.Count - 3;
            StoredEntry sound = log[at];
            byte[] rotten = sound.Payload.ToArray();
            rotten[^1] ^= 1;
            var followers = new Dictionary<string, StoredEntry>
            {
                ["is missing"] = log[at + 1],
                ["is corrupt"] = sound with { Payload = rotten },
                ["has no payload"] = sound with { Payload = default, IsHeaderOnly = true },
                ["does not belong to the same log"] = StoredEntry.Born(
                    new EntryId(Term.Zero, sound.Id.Index),
                    sound.Kind,
                    sound.Payload
                ),
            };
            foreach ((string why, StoredEntry follower) in followers)
            {
                await using LogReplay replay = await LogReplay.BeginAsync(new TestMachine(), ContextOf(world));

                InvalidDataException told = await Assert.ThrowsAsync<InvalidDataException>(() =>
                    replay.ApplyAsync([.. log.Take(at), follower])
                );

                Assert.Contains(why, told.Message, StringComparison.Ordinal);
                Assert.Equal(log[at - 1].Id, replay.Applied);
                await Assert.ThrowsAsync<InvalidOperationException>(() => replay.ApplyAsync(log));
            }
        });

    private static async Task<(LogCopy Copy, List<string> Written)> WriteAsync(MemoryCluster world, int count)
    {
        var random = new SeededRandom((ulong)count);
        GraftNode node = await world.StartAsync("a");
        var written = new List<string>();
        for (int i = 0; i < count; i++)
        {
            written.Add($"c{i}");
            await MemoryCluster.WriteAsync(node, written[i]);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(random.Next(0, 9)));
        }

        var copy = new LogCopy(random);
        await copy.FollowAsync(node.Group());
        return (copy, written);
    }

    private static MachineContext ContextOf(MemoryCluster world) =>
        new(world.Nodes["a"].Cluster, new NodeId(99), GraftNode.DefaultGroup);

    private static string TextOf(TestStateDisk.Content content) =>
        string.Join('\n', content.Rows.Select(static row => $"{row.Key} {Convert.ToHexString(row.Value)}"));

    /// <summary>Simulates clients, some of which retry or abandon writes.</summary>
    private sealed class History(MemoryCluster world, SeededRandom random)
    {
        private readonly List<ulong> _sessions = [];
        private int _written;

        internal async Task WriteAsync()
        {
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(random.Next(0, 500)));
            GraftNode[] running = [.. world.Nodes.Values];
            GraftGroup group = running[random.Next(0, running.Length - 1)].Group();
            try
            {
                if (_sessions.Count == 0 || random.Chance(80))
                {
                    _sessions.Add(await group.OpenSessionAsync(TimeSpan.FromSeconds(random.Next(1, 30))));
                    return;
                }

                // Sequence numbers are close together, so that many are reused.
                ulong number = (ulong)((_written / 4) + random.Next(1, 6));
                ulong session = _sessions[random.Next(0, _sessions.Count - 1)];
                var options = new WriteOptions { Session = session, Sequence = number };
                if (random.Chance(60))
                {
                    await group.ResolveAsync(new WriteId(default, options.Session, number));
                }
                else if (random.Chance(60))
                {
                    await group.AnnounceAsync(new NodeId((ulong)random.Next(50, 60)), MemoryCluster.At("elsewhere"));
                }
                else
                {
                    string command = $"c{++_written}";
                    await group.WriteAsync(
                        Encoding.UTF8.GetBytes(command),
                        random.Chance(700) ? options : default,
                        CancellationToken.None
                    );
                }
            }
            catch (GraftException)
            {
                // The session expired, or there is no leader. Whatever reached the log is the history to replay.
            }
        }
    }
}
