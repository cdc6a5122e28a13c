using System.Buffers.Binary;
using System.Globalization;
using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>A transaction that writes every page of a database, as <c>VACUUM</c> does.</summary>
[Collection(nameof(LargeCommitTests))]
[CollectionDefinition(nameof(LargeCommitTests), DisableParallelization = true)]
[Trait("Tier", "All")]
public sealed class LargeCommitTests
{
    private const int PageSize = 4096;
    private const int MessagePages = 256;

    [Theory]
    [InlineData(10_000, false, Traits = ["Tier", "All"])]
    [InlineData(10_000, true)]
    public async Task A_transaction_takes_as_little_memory_as_one_of_its_parts(int size, bool hasTree)
    {
        string root = Directory.CreateTempSubdirectory("graft-pages-").FullName;
        try
        {
            var time = new VirtualTime();
            var machine = new PageStateMachine(new PageOptions { Directory = root, JournalBytesMax = 1 << 20 }, time);
            await machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
            var log = new PageLog(new DirectLog(machine), time);
            if (hasTree)
            {
                await log.SwitchAsync(CancellationToken.None);
            }

            PageRun run = await log.BeginRunAsync(CancellationToken.None);
            PageCommit commit = run.Begin("large.db", 1, PageSize, (uint)size);

            long before = GC.GetTotalMemory(forceFullCollection: true);
            long most = 0;
            for (int first = 1; first <= size; first += MessagePages)
            {
                int count = Math.Min(MessagePages, size - first + 1);
                uint[] numbers = [.. Enumerable.Range(first, count).Select(static page => (uint)page)];
                PageOutcome outcome = await commit.SendAsync(numbers, Draw(numbers, size), first + MessagePages > size);
                Assert.True(outcome == PageOutcome.Done, commit.Reason);
                most = first % 4096 == 1 ? Math.Max(most, GC.GetTotalMemory(forceFullCollection: true) - before) : most;
            }

            string path = Path.Combine(root, "program.db");
            using (PageSource source = machine.OpenSource())
            {
                Assert.True(source.MakeFile("large.db", path, CancellationToken.None));
            }

            await using FileStream file = File.OpenRead(path);
            Assert.Equal((long)size * PageSize, file.Length);
            file.Position = (long)(size - 1) * PageSize;
            byte[] last = new byte[PageSize];
            await file.ReadExactlyAsync(last, TestContext.Current.CancellationToken);
            Assert.Equal(Draw([(uint)size], size), last);
            Assert.InRange(most, 0, 16 << 20);
            await machine.DisposeAsync();
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    /// <summary>
    /// Three nodes with their logs, snapshots and page stores on the real disk. <c>GRAFT_VACUUM_MB=1024</c> takes
    /// several minutes and 20 GB.
    /// </summary>
    [Fact]
    public void A_transaction_of_any_size_takes_little_memory_on_all_nodes()
    {
        int size = Megabytes * (1 << 20) / PageSize;
        string root = Directory.CreateTempSubdirectory("graft-pages-").FullName;
        try
        {
            var watch = new MemoryWatch(root);
            WorldContext.Run(
                1,
                async world =>
                {
                    await using var nodes = new DiskNodes(world, root);
                    await nodes.StartAsync();
                    var log = new PageLog(new GroupPageWriter(nodes.Leader.Group()), world.Time);
                    await log.SwitchAsync(CancellationToken.None);
                    PageRun run = await log.BeginRunAsync(CancellationToken.None);

                    // A small transaction fills the shared buffer pool, which earlier tests may or may not have done.
                    await CommitAsync(world, run, 1, 2 * MessagePages, new MemoryWatch(root));
                    watch.Begin();
                    for (ulong number = 2; number <= 3; number++)
                    {
                        await CommitAsync(world, run, number, size, watch);
                    }

                    await nodes.CompareAsync();
                },
                TimeSpan.FromHours(10),
                clockMoves: true
            );
            TestContext.Current.TestOutputHelper?.WriteLine($"{Megabytes} MiB: {watch}");
            Assert.InRange(watch.Most, 0, 25 << 20);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task CommitAsync(WorldContext world, PageRun run, ulong number, int size, MemoryWatch watch)
    {
        PageCommit commit = run.Begin("large.db", number, PageSize, (uint)size);
        for (int first = 1; first <= size; first += MessagePages)
        {
            uint[] numbers =
            [
                .. Enumerable.Range(first, Math.Min(MessagePages, size - first + 1)).Select(static page => (uint)page),
            ];
            PageOutcome outcome = await commit.SendAsync(
                numbers,
                Draw(numbers, size),
                isLast: first + MessagePages > size
            );
            Assert.True(outcome == PageOutcome.Done, commit.Reason);
            watch.Look(first);
            await world.DelayAsync(TimeSpan.FromMilliseconds(1));
        }
    }

    private static int Megabytes =>
        int.Parse(Environment.GetEnvironmentVariable("GRAFT_VACUUM_MB") ?? "40", CultureInfo.InvariantCulture);

    private static byte[] Draw(uint[] numbers, int size)
    {
        byte[] pages = new byte[numbers.Length * PageSize];
        for (int place = 0; place < numbers.Length; place++)
        {
            Span<byte> page = pages.AsSpan(place * PageSize, PageSize);
            ulong content = numbers[place];
            for (int at = 0; at < PageSize; at += sizeof(ulong))
            {
                // Incompressible data.
                content = unchecked((content * 6364136223846793005) + 1442695040888963407);
                BinaryPrimitives.WriteUInt64LittleEndian(page[at..], content ^ (content >> 29));
            }

            if (numbers[place] == 1)
            {
                "SQLite format 3\0"u8.CopyTo(page);
                BinaryPrimitives.WriteUInt16BigEndian(page[16..], PageSize);
                BinaryPrimitives.WriteInt32BigEndian(page[28..], size);
            }
        }

        return pages;
    }
}
