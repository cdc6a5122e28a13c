using Graft.Consensus;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Run.Files.Tests;

/// <summary>
/// Tests application transactions on simulated nodes, on one thread and in virtual time, with the replicas in a
/// directory.
/// </summary>
public sealed class PageLogTests
{
    private const string Name = "app.db";

    [Fact]
    public void A_program_finds_what_an_earlier_one_has_committed_on_another_node() =>
        Play(
            static async (world, log, files) =>
            {
                await world.StartThreeAsync();
                PageRun first = await log("a").BeginRunAsync(world.Nodes["a"].Group().Leadership);
                var random = new SeededRandom(1);

                // Large enough to need several entries. One page appears twice.
                uint[] numbers = [1, .. Enumerable.Range(2, 999).Select(static page => (uint)page), 7];
                byte[] pages =
                [
                    .. numbers.SelectMany(number =>
                        number == 1 ? Transaction.DrawFirstPage(random, 1000) : Transaction.DrawPage(random)
                    ),
                ];
                PageCommit commit = first.Begin(Name, 1, Transaction.PageSize, 1000);
                Assert.Equal(
                    PageOutcome.Done,
                    await commit.SendAsync(numbers.AsMemory(0, 400), pages.AsMemory(0, 400 * 512), isLast: false)
                );
                Assert.Equal(
                    PageOutcome.Done,
                    await commit.SendAsync(numbers.AsMemory(400), pages.AsMemory(400 * 512), isLast: true)
                );

                await world.Nodes["a"].Group().TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: default);
                PageRun second = await log("b").BeginRunAsync(world.Nodes["b"].Group().Leadership);
                string path = Path.Combine(files, "program", Name);
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                LeaveWal(path);
                var b = new GroupPageWriter(world.Nodes["b"].Group());
                using (PageSource? source = await b.OpenSourceAsync(second, default))
                {
                    Assert.True(source!.MakeFile(Name, path, default));
                    Assert.False(source.MakeFile("other.db", path + "x", default));
                }

                pages.AsSpan(1000 * 512).CopyTo(pages.AsSpan(6 * 512));
                Assert.True(Read(path).AsSpan().SequenceEqual(pages.AsSpan(0, 1000 * 512)));
                Assert.False(File.Exists(path + "-wal"));
            }
        );

    [Fact]
    public void The_switch_keeps_a_transaction_in_progress_and_is_the_only_entry_that_halts_older_releases() =>
        Play(
            static async (world, log, _) =>
            {
                await world.StartThreeAsync();
                PageRun run = await log("a").BeginRunAsync(world.Nodes["a"].Group().Leadership);
                var random = new SeededRandom(1);
                (byte[] first, byte[] second) = (Transaction.DrawFirstPage(random, 2), Transaction.DrawPage(random));
                PageCommit commit = run.Begin(Name, 1, Transaction.PageSize, 2);
                await commit.SendAsync((uint[])[1], first, isLast: false);

                Assert.Equal(PageOutcome.Done, (await log("a").SwitchAsync(default)).Outcome);

                Assert.Equal(PageOutcome.Done, await commit.SendAsync((uint[])[2], second, isLast: true));
                QueryResult read = await world
                    .Nodes["b"]
                    .Group()
                    .QueryAsync("app.db"u8.ToArray(), cancellation: default);
                Assert.Equal([.. first, .. second], read.Answer[sizeof(ulong)..].ToArray());
                EntryPage page = await world
                    .Nodes["a"]
                    .Group()
                    .ReadEntriesAsync(new LogIndex(run.Number), cancellation: default);
                Assert.Equal(
                    [false, false, true, false],
                    page.Entries.Where(static entry =>
                            EntryEnvelope.TryReadCommand(entry.Payload, out ReadOnlyMemory<byte> _)
                        )
                        .Select(static entry => entry.Payload.Span[1] > 3)
                );
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_follower_applies_commits_in_batches_unless_a_reader_is_waiting() =>
        Play(
            static async (world, log, _) =>
            {
                await world.StartThreeAsync();
                PageRun run = await log("a").BeginRunAsync(world.Nodes["a"].Group().Leadership);
                (GraftGroup leader, GraftGroup follower) = (world.Nodes["a"].Group(), world.Nodes["b"].Group());
                byte[] page = Transaction.DrawFirstPage(new SeededRandom(1), 1);
                ulong number = 0;
                await Task.Delay(TimeSpan.FromSeconds(1), world.World.Time, CancellationToken.None);
                LogIndex before = follower.Applied;

                await CommitAsync(3);
                Assert.Equal(before, follower.Applied);
                await CommitAsync(ApplyDelay.EntriesMax);
                Assert.InRange(follower.Applied.Value - before.Value, (ulong)ApplyDelay.EntriesMax, number - 1);

                long asked = world.World.Time.GetTimestamp();
                await follower.WaitAsync(ReadConsistency.Linearizable, default, default);
                Assert.Equal(leader.Applied, follower.Applied);
                Assert.InRange(world.World.Time.GetElapsedTime(asked), TimeSpan.Zero, ApplyDelay.Longest / 2);

                // The second commit tells the follower that the first is committed.
                before = follower.Applied;
                await CommitAsync(2);
                await Task.Delay(ApplyDelay.Longest * 1.2, world.World.Time, CancellationToken.None);
                Assert.True(follower.Applied > before);

                async Task CommitAsync(int count)
                {
                    for (int i = 0; i < count; i++)
                    {
                        PageCommit commit = run.Begin(Name, ++number, Transaction.PageSize, 1);
                        Assert.Equal(PageOutcome.Done, await commit.SendAsync((uint[])[1], page, isLast: true));
                    }
                }
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void The_log_of_a_small_file_stays_short_however_often_its_pages_are_written() =>
        Play(
            static async (world, log, _) =>
            {
                const int LogBytes = 2 << 20;
                world.Configure = static (_, options) => options.SnapshotLogBytes = LogBytes;
                await world.StartThreeAsync();
                PageRun run = await log("a").BeginRunAsync(world.Nodes["a"].Group().Leadership);
                var random = new SeededRandom(1);
                uint[] numbers = [.. Enumerable.Range(1, 200).Select(static page => (uint)page)];
                byte[] pages =
                [
                    .. Transaction.DrawFirstPage(random, 200),
                    .. numbers.Skip(1).SelectMany(_ => Transaction.DrawPage(random)),
                ];

                for (ulong number = 1; number * (ulong)pages.Length < 10 * LogBytes; number++)
                {
                    PageCommit commit = run.Begin(Name, number, Transaction.PageSize, 200);
                    Assert.Equal(PageOutcome.Done, await commit.SendAsync(numbers, pages, isLast: true));
                }

                Assert.All(world.Disks.Values, static disk => Assert.InRange(disk.ListFiles("log").Count, 2, 8));
            }
        );

    [Fact]
    public void Pages_of_a_finished_run_are_rejected() =>
        Play(
            static async (world, log, _) =>
            {
                await world.StartThreeAsync();
                CancellationToken leadership = world.Nodes["a"].Group().Leadership;
                PageRun old = await log("a").BeginRunAsync(leadership);
                byte[] page = Transaction.DrawFirstPage(new SeededRandom(1), 1);
                PageCommit cut = old.Begin(Name, 1, Transaction.PageSize, 1);
                Assert.Equal(PageOutcome.Done, await cut.SendAsync(default, default, isLast: false));
                PageRun run = await log("a").BeginRunAsync(leadership);

                Assert.Equal(PageOutcome.RunIsOver, await cut.SendAsync(new uint[] { 1 }, page, isLast: true));
                Assert.Null(await new GroupPageWriter(world.Nodes["a"].Group()).OpenSourceAsync(old, default));

                // An invalid commit is rejected, and the run continues.
                PageCommit empty = run.Begin(Name, 1, Transaction.PageSize, 0);
                Assert.Equal(PageOutcome.Refused, await empty.SendAsync(default, default, isLast: true));
                Assert.Contains("without a page", empty.Reason, StringComparison.Ordinal);
                Assert.Equal(
                    PageOutcome.Done,
                    await run.Begin(Name, 2, Transaction.PageSize, 1).SendAsync(new uint[] { 1 }, page, isLast: true)
                );
            }
        );

    [Fact]
    public void The_end_of_a_run_is_recorded_even_after_a_leader_change() =>
        Play(
            static async (world, log, _) =>
            {
                await world.StartThreeAsync();
                GraftGroup a = world.Nodes["a"].Group();
                var b = new GroupPageWriter(world.Nodes["b"].Group());
                Assert.Equal((0UL, true), await b.FindRunAsync(default));
                PageRun run = await log("a").BeginRunAsync(a.Leadership);
                Assert.Equal((run.Number, false), await b.FindRunAsync(default));
                await a.TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: default);

                Assert.Equal(PageOutcome.Done, await run.EndAsync(default));

                Assert.Equal((run.Number, true), await b.FindRunAsync(default));
                Assert.Equal(PageOutcome.Done, await run.EndAsync(default));
                PageRun next = await log("b").BeginRunAsync(world.Nodes["b"].Group().Leadership);
                Assert.Equal(PageOutcome.RunIsOver, await run.EndAsync(default));
                Assert.Equal((next.Number, false), await b.FindRunAsync(default));
            }
        );

    [Fact]
    public void Pages_are_neither_forwarded_to_another_leader_nor_queued_without_one() =>
        Play(
            static async (world, log, _) =>
            {
                await world.StartThreeAsync();
                GraftGroup a = world.Nodes["a"].Group();
                PageRun run = await log("a").BeginRunAsync(CancellationToken.None);
                await a.TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: default);
                byte[] page = Transaction.DrawFirstPage(new SeededRandom(1), 1);

                Assert.Equal(
                    PageOutcome.RunIsOver,
                    await run.Begin(Name, 1, Transaction.PageSize, 1).SendAsync(new uint[] { 1 }, page, isLast: true)
                );

                world.Silence("b");
                world.Silence("c");
                while (a.Leader is not null)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(10), world.World.Time, CancellationToken.None);
                }

                RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
                    await log("a").BeginRunAsync(CancellationToken.None)
                );
                Assert.Equal(RejectReason.NotLeader, refused.Reason);
            }
        );

    [Fact]
    public void A_cluster_that_is_still_forming_accepts_the_switch_but_no_run() =>
        Play(
            static async (world, log, _) =>
            {
                FormationGate.Expect(world.Disks["a"] = new MemoryDisk(), voters: 3);
                world.Configure = static (_, options) => options.ForceNew = false;
                GraftGroup group = (await world.StartAsync("a")).Group();
                CancellationToken leading = await group.LeadAsync(CancellationToken.None);

                (PageOutcome outcome, string reason) = await log("a").SwitchAsync(leading);
                RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(async () =>
                    await new GroupPageWriter(group).WriteAsync(PageCommand.BeginRun, leading)
                );

                Assert.True(outcome == PageOutcome.Done, reason);
                Assert.Equal(RejectReason.NoQuorum, rejected.Reason);
            }
        );

    [Fact]
    public void A_full_disk_accepts_commands_that_discard_partial_transactions()
    {
        byte[] page = Transaction.DrawPage(new SeededRandom(1));
        byte[] part = Transaction.Encode(PageCommandKind.Part, 1, Name, 1, 0, 2, [(2, page)]);
        var machine = new PageStateMachine(new PageOptions { Directory = "/" }, TimeProvider.System);

        Assert.True(machine.HasRoomFor(part, isDiskFull: false));
        Assert.False(machine.HasRoomFor(part, isDiskFull: true));
        Assert.True(machine.HasRoomFor(PageCommand.BeginRun, isDiskFull: true));
        Assert.True(machine.HasRoomFor(PageCommand.EndRun(1), isDiskFull: true));
        Assert.True(machine.HasRoomFor(PageCommand.TryRead(part)!.Value.EncodeDrop(), isDiskFull: true));
    }

    [Fact]
    public async Task A_partial_transaction_is_dropped_if_a_full_disk_rejects_the_rest()
    {
        var log = new FullLog();
        PageRun run = await new PageLog(log, TimeProvider.System).BeginRunAsync(CancellationToken.None);
        PageCommit commit = run.Begin(Name, 1, Transaction.PageSize, 2);
        byte[] page = Transaction.DrawPage(new SeededRandom(1));

        Assert.Equal(PageOutcome.Done, await commit.SendAsync(new uint[] { 2 }, page, isLast: false));
        log.IsFull = true;
        Assert.Equal(PageOutcome.Refused, await commit.SendAsync(new uint[] { 2 }, page, isLast: true));

        Assert.Equal(
            [PageCommandKind.BeginRun, PageCommandKind.Part, PageCommandKind.Commit, PageCommandKind.Drop],
            log.Asked
        );
    }

    [Fact]
    public void The_rejection_of_the_first_file_for_lack_of_space_has_no_advice_for_programmers() =>
        Play(
            static async (world, log, _) =>
            {
                world.Configure = static (_, options) =>
                    (options.SegmentBytes, options.CommandBytesMax) = (128 << 10, 30_000);
                world.ChangeSeams = static (_, seams) =>
                    seams with
                    {
                        MeasureDisk = static () => new DiskCapacity(1 << 20, 3 << 20),
                    };
                await world.StartAsync("a");
                await log("a").SwitchAsync(default);
                PageRun run = await log("a").BeginRunAsync(world.Nodes["a"].Group().Leadership);
                var batch = new TreeBatch(1 << 20);
                Assert.True(batch.TryAddWrite(run.NextUpload(), 0, new byte[400 << 10]));

                BatchOutcome outcome = await run.SendAsync(batch);

                Assert.True(outcome.IsDiskFull, outcome.Reason);
                Assert.Contains("would grow to", outcome.Reason, StringComparison.Ordinal);
                Assert.DoesNotContain("IDeletionClassifier", outcome.Reason, StringComparison.Ordinal);
            }
        );

    private static void Play(Func<MemoryCluster, Func<string, PageLog>, string, Task> story)
    {
        string root = Directory.CreateTempSubdirectory("graft-pages-").FullName;
        try
        {
            MemoryCluster.Play(async world =>
            {
                world.Around = (name, _) =>
                    new PageStateMachine(
                        new PageOptions
                        {
                            Directory = Path.Combine(root, name),
                            Inline = true,
                            JournalBytesMax = 200_000,
                        },
                        world.World.Time
                    );
                await story(
                    world,
                    name => new PageLog(new GroupPageWriter(world.Nodes[name].Group()), world.World.Time),
                    root
                );
            });
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    /// <summary>A fake log that rejects pages once its disk is marked full.</summary>
    private sealed class FullLog : IPageWriter
    {
        private static readonly byte[] Done = [0];

        public int CommandBytesMax => 1 << 20;

        public bool IsLeader => true;

        internal bool IsFull { get; set; }

        internal List<PageCommandKind> Asked { get; } = [];

        public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
        {
            Asked.Add(PageCommand.TryRead(command)!.Value.Kind);
            return IsFull && !PageCommand.FreesSpace(command.Span)
                ? throw new RejectedException(RejectReason.DiskFull, "The disk is full.")
                : ValueTask.FromResult(new WriteResult(new LogIndex((ulong)Asked.Count), Done));
        }

        public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
            WriteAsync(command, cancellation);
    }

    private static void LeaveWal(string path) => File.WriteAllText(path + "-wal", "left over");

    private static byte[] Read(string path) => File.ReadAllBytes(path);
}
