using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// Clients may hold indexes of entries lost in a recovery from quorum loss. Those indexes must never be reused.
/// </summary>
public sealed class RecoveryGapTests
{
    [Fact]
    public void A_lost_session_id_is_never_reused() =>
        MemoryCluster.Play(async world =>
        {
            (string survivor, ulong lost, LogIndex _, WriteId _) = await LoseAsync(world);

            GraftNode recovered = await world.StartAsync(survivor);
            for (int client = 0; client < 40; client++)
            {
                // Open more sessions than the number of lost entries.
                Assert.NotEqual(lost, await recovered.Group().OpenSessionAsync(TimeSpan.FromHours(1)));
            }

            await Assert.ThrowsAsync<SessionExpiredException>(() =>
                MemoryCluster.WriteAsync(recovered, "again", new WriteOptions { Session = lost, Sequence = 1 })
            );
        });

    [Fact]
    public void A_client_that_waits_for_its_lost_write_is_told_that_it_is_lost() =>
        MemoryCluster.Play(async world =>
        {
            (string survivor, ulong _, LogIndex lost, WriteId write) = await LoseAsync(world);

            GraftNode recovered = await world.StartAsync(survivor);
            Assert.Equal("4:after", await MemoryCluster.WriteAsync(recovered, "after"));
            ReadFailedException told = await Assert.ThrowsAsync<ReadFailedException>(() =>
                MemoryCluster.ReadAsync(recovered, ReadConsistency.AtLeast(lost))
            );
            Assert.Equal(RejectReason.Superseded, told.Reason);
            Assert.True(recovered.Group().IsLost(lost));
            Assert.False(recovered.Group().IsLost(new LogIndex(1)));
            RejectedException settled = await Assert.ThrowsAsync<RejectedException>(async () =>
                await recovered.Group().ResolveAsync(write)
            );
            Assert.Equal(RejectReason.Superseded, settled.Reason);

            // A new member and a restarted node report the same.
            world.Disks["new"] = new MemoryDisk();
            GraftNode joined = await world.StartAsync("new", survivor);
            await Assert.ThrowsAsync<ReadFailedException>(() =>
                MemoryCluster.ReadAsync(joined, ReadConsistency.AtLeast(lost))
            );
            await world.StopAsync(survivor);
            recovered = await world.StartAsync(survivor);
            await Assert.ThrowsAsync<ReadFailedException>(() =>
                MemoryCluster.ReadAsync(recovered, ReadConsistency.AtLeast(lost))
            );
        });

    [Fact]
    public void Surviving_entries_and_sessions_keep_their_ids() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            ulong session = await world.Leader.Group().OpenSessionAsync(TimeSpan.FromHours(1));
            var numbered = new WriteOptions { Session = session, Sequence = 1 };
            WriteResult written = await world
                .Leader.Group()
                .WriteAsync("kept"u8.ToArray(), numbered, CancellationToken.None);
            await world.World.UntilAsync(() => world.Machines["b"].Applied.Count == 1, "the survivor has it");
            await StopAllAsync(world);
            ClusterRecovery.Recover(world.Disks["b"], [], new RecoveryOptions { Drawn = 7 });

            GraftNode recovered = await world.StartAsync("b");

            WriteResult again = await recovered
                .Group()
                .WriteAsync("kept"u8.ToArray(), numbered, CancellationToken.None);
            Assert.Equal((written.Index, "1:kept"), (again.Index, Encoding.UTF8.GetString(again.Answer.Span)));
            Assert.Equal("kept", await MemoryCluster.ReadAsync(recovered, ReadConsistency.AtLeast(written.Index)));
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(recovered, "after"));
        });

    [Theory]
    [InlineData("capture capture", true)]
    [InlineData("disk disk capture", true)]
    [InlineData("write capture wrapped disk", true)]
    [InlineData("capture capture capture", false)]
    [InlineData("write write write", false)]
    [InlineData("write full capture write", false)]
    public void A_recovery_omits_the_gap_only_if_the_state_machine_keeps_failing(string failures, bool hasGap) =>
        MemoryCluster.Play(async world =>
        {
            (string survivor, ulong _, LogIndex lost, WriteId _) = await LoseAsync(world);
            var pending = new Queue<string>(failures.Split(' '));
            void Fail(bool isCapture)
            {
                if (pending.TryPeek(out string? next) && isCapture == (next == "capture"))
                {
                    var disk = new DiskException(DiskError.Failed, "write", "snapshot", "I/O error");
                    throw pending.Dequeue() switch
                    {
                        "disk" => disk,
                        "full" => new DiskException(DiskError.NoSpace, "write", "snapshot", "no space"),
                        "wrapped" => new InvalidOperationException("Serialization failed.", disk),
                        _ => new InvalidOperationException("NaN can't be serialized."),
                    };
                }
            }

            world.Around = (_, machine) =>
            {
                int captures = 0;
                machine.OnCapture = () =>
                {
                    // The first capture is for InitialState, not for a snapshot.
                    if (captures++ > 0)
                    {
                        machine.OnWrite = () => Fail(isCapture: false);
                        Fail(isCapture: true);
                    }
                };
                return machine;
            };

            GraftGroup group = (await world.StartAsync(survivor)).Group();
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            WriteResult written = await group.WriteAsync("after"u8.ToArray(), default, CancellationToken.None);
            Assert.Equal(hasGap, written.Index > lost);
            Assert.Empty(pending);

            // If the state still recorded an omitted gap, new writes would be reported as lost.
            await group.TakeSnapshotAsync();
            await world.StopAsync(survivor);
            GraftNode restarted = await world.StartAsync(survivor);
            await MemoryCluster.ReadAsync(restarted);
            Assert.Equal(
                "kept0,kept1,kept2,after",
                await MemoryCluster.ReadAsync(restarted, ReadConsistency.AtLeast(written.Index))
            );
        });

    [Fact]
    public void A_node_that_takes_no_snapshots_is_recovered_without_a_gap() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, machine) => new Uncaptured(machine);
            (string survivor, ulong _, LogIndex lost, WriteId _) = await LoseAsync(world);

            GraftNode recovered = await world.StartAsync(survivor);

            Assert.Equal("4:after", await MemoryCluster.WriteAsync(recovered, "after"));
            WriteResult written = await recovered
                .Group()
                .WriteAsync("later"u8.ToArray(), default, CancellationToken.None);
            Assert.True(written.Index <= lost, $"{written.Index} {lost}");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_crash_before_the_gap_is_crossed_leaves_it_to_the_next_start() =>
        MemoryCluster.Play(async world =>
        {
            (string survivor, ulong _, LogIndex lost, WriteId _) = await LoseAsync(world);
            GraftNode first = await world.StartAsync(survivor);
            var killed = new List<MemoryDisk>();
            while (!first.Group().IsLeader)
            {
                killed.Add(MemoryCluster.CopyOf(world.Disks[survivor]));
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(50));
            }

            await world.StopAsync(survivor);
            foreach (MemoryDisk disk in killed)
            {
                world.Disks[survivor] = disk;
                GraftNode node = await world.StartAsync(survivor);
                WriteResult written = await node.Group()
                    .WriteAsync("after"u8.ToArray(), default, CancellationToken.None);
                Assert.Equal("4:after", Encoding.UTF8.GetString(written.Answer.Span));
                Assert.True(
                    written.Index.Value > IndexGap.Stride && written.Index.Value < 2 * IndexGap.Stride,
                    $"{written.Index} {lost}"
                );
                await world.StopAsync(survivor);
            }
        });

    [Fact]
    public void Each_recovery_has_a_gap_of_its_own()
    {
        var marks = new SkippedEntrySet();
        ulong kept = IndexGap.Stride + 5;
        foreach (
            ulong mark in (ulong[])
                [
                    17,
                    21,
                    IndexGap.EndAfter(new LogIndex(22)).Value,
                    kept + 1,
                    IndexGap.EndAfter(new LogIndex(kept)).Value,
                ]
        )
        {
            marks.Add(new LogIndex(mark));
        }

        ulong[] held =
        [
            16,
            17,
            20,
            21,
            22,
            IndexGap.Stride - 1,
            IndexGap.Stride,
            kept,
            kept + 1,
            (2 * IndexGap.Stride) - 1,
            2 * IndexGap.Stride,
            (2 * IndexGap.Stride) + 1,
        ];
        Assert.Equal(
            [false, false, false, true, true, true, false, false, true, true, false, false],
            held.Select(index => IndexGap.Holds(marks, new LogIndex(index)))
        );
    }

    // Creates a session, an entry and a write that only the two lost nodes have, then recovers from the survivor.
    private static async Task<(string Survivor, ulong Session, LogIndex Index, WriteId Write)> LoseAsync(
        MemoryCluster world
    )
    {
        await world.StartThreeAsync();
        for (int i = 0; i < 3; i++)
        {
            await MemoryCluster.WriteAsync(world.Leader, $"kept{i}");
        }

        await world.World.UntilAsync(
            () => world.Machines.Values.All(static machine => machine.Applied.Count == 3),
            "all have all"
        );
        string leader = world.Nodes.Single(static pair => pair.Value.Group().IsLeader).Key;
        string survivor = world.Nodes.Keys.First(name => name != leader);
        string[] others = [.. world.Nodes.Keys.Where(name => name != survivor)];
        foreach (string other in others)
        {
            world.Network.Cut(survivor, other);
        }

        for (int i = 0; i < 20; i++)
        {
            await MemoryCluster.WriteAsync(world.Nodes[leader], $"lost{i}");
        }

        GraftGroup group = world.Nodes[leader].Group();
        ulong session = await group.OpenSessionAsync(TimeSpan.FromHours(1));
        WriteResult written = await group.WriteAsync(
            "lost20"u8.ToArray(),
            new WriteOptions { Session = session, Sequence = 1 },
            CancellationToken.None
        );
        var write = new WriteId(
            new EntryId((await group.StatusAsync()).Term, written.Index),
            0,
            group.Sessions.Origin.Value
        );
        await StopAllAsync(world);
        foreach (string other in others)
        {
            world.Network.Heal(survivor, other);
        }

        ClusterRecovery.Recover(world.Disks[survivor], [], new RecoveryOptions { Drawn = 7 });
        return (survivor, session, written.Index, write);
    }

    private static async Task StopAllAsync(MemoryCluster world)
    {
        foreach (string name in world.Nodes.Keys.ToArray())
        {
            await world.StopAsync(name);
        }
    }

    private sealed class Uncaptured(TestMachine machine) : IStateMachine
    {
        public ValueTask ApplyAsync(CommandBatch batch) => machine.ApplyAsync(batch);

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            machine.QueryAsync(query, cancellation);

        public ValueTask<IStateImage> CaptureAsync() =>
            throw new NotSupportedException("This machine takes no snapshots.");

        public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);
    }
}
