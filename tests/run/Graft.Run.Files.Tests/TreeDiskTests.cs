using Graft.Consensus;
using Graft.Pages;
using Graft.Simulation.Disks;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>Tests a replica whose disk is full or damaged.</summary>
public sealed class TreeDiskTests : IAsyncDisposable
{
    private const long Reserve = 100_000;

    private readonly SimulatedDisk _disk = new(new SeededRandom(1));
    private readonly List<string> _notices = [];
    private readonly List<Exception> _failures = [];
    private PageStateMachine _machine = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _machine.DisposeAsync();

    [Fact]
    public async Task The_disk_counts_as_full_once_the_commit_of_the_staged_parts_would_not_fit()
    {
        PageRun run = await StartAsync(freeBytes: Reserve + 1000);
        PageCommit commit = run.Begin("app.db", 1, Transaction.PageSize, 3);
        byte[] page = Transaction.DrawPage(new SeededRandom(1));

        await commit.SendAsync((uint[])[2], page, isLast: false);
        Assert.False(_machine.IsDiskFull);
        await commit.SendAsync((uint[])[3], page, isLast: false);
        Assert.True(_machine.IsDiskFull);
        await commit.DropAsync();
        Assert.False(_machine.IsDiskFull);
    }

    [Fact]
    public async Task The_size_of_the_state_includes_uploads_but_not_holes()
    {
        const int Stored = 2 * TreeBatch.BlockBytes;
        PageRun run = await StartAsync();
        IDiskStateMachine machine = _machine;
        (TreeBatch write, TreeBatch publish, ulong upload) = (run.NewBatch(), run.NewBatch(), run.NextUpload());
        write.TryAddWrite(upload, 0, [.. Enumerable.Repeat((byte)1, Stored)]);
        publish.TryAddPublish(TreePath.Of("sparse"), default, 1 << 30, upload, 2);

        await run.SendAsync(write);
        Assert.Equal((Stored, 0), (machine.StateBytes, _machine.Tree.TotalBytes));
        await run.SendAsync(publish);
        Assert.Equal((Stored, 1 << 30), (machine.StateBytes, _machine.Tree.TotalBytes));

        PageCommit commit = run.Begin("app.db", 1, Transaction.PageSize, 3);
        await commit.SendAsync((uint[])[2], Transaction.DrawPage(new SeededRandom(1)), isLast: false);
        Assert.Equal(Stored + Transaction.PageSize, machine.StateBytes);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 2)]
    public async Task Only_a_commit_that_enlarges_a_database_counts_as_growth(uint size, int addedPages)
    {
        PageRun run = await StartAsync();
        byte[] page = new byte[Transaction.PageSize];
        FirstPage.Magic.CopyTo(page);

        // The header's page size and page count, big-endian.
        (page[16], page[31]) = (Transaction.PageSize >> 8, 1);
        await run.Begin("app.db", 1, Transaction.PageSize, 1).SendAsync((uint[])[1], page, isLast: true);
        byte[] command = new byte[PageCommand.HeadSize("app.db") + PageSet.HeadBytes];
        new PageCommand(PageCommandKind.Commit, 1, "app.db", 2, 0, Transaction.PageSize, size, default).WriteHead(
            command
        );

        long growth = ((IDiskStateMachine)_machine).GrowthOf(command);

        Assert.Equal(addedPages * Transaction.PageSize, growth);
    }

    [Fact]
    public async Task A_write_to_a_full_disk_waits_without_blocking_readers_and_then_succeeds()
    {
        PageRun run = await StartAsync();
        await PutAsync(run, "a");
        var seenMeanwhile = new List<int>();
        ((IDiskStateMachine)_machine).ReportTo(
            _ =>
            {
                var reader = new Thread(() =>
                {
                    using IFrozenTree frozen = _machine.Freeze();
                    seenMeanwhile.Add(frozen.EntryCount);
                });
                reader.Start();
                reader.Join();
            },
            _failures.Add
        );
        _disk.FailCall(DiskCall.Write, 1, DiskFault.NoSpace);

        await PutAsync(run, "b");

        Assert.Equal((2, 0), (_machine.Tree.EntryCount, _failures.Count));
        Assert.Equal([1], seenMeanwhile);
    }

    [Fact]
    public async Task A_node_that_stops_does_not_wait_for_space()
    {
        PageRun run = await StartAsync();
        _disk.SetRate(DiskCall.Write, DiskFault.NoSpace, 1000);
        ((IDiskStateMachine)_machine).ReportTo(_ => _machine.Abandon(), _failures.Add);

        await Assert.ThrowsAsync<PageStoreException>(() => PutAsync(run, "a"));
    }

    [Fact]
    public async Task An_unreadable_page_is_an_io_error_that_halts_the_node_and_is_reported_at_the_next_start()
    {
        await PutAsync(await StartAsync(), "a");
        using ITreeContent content = _machine.Tree.Open(TreePath.Of("a"))!;
        _disk.FailCall(DiskCall.Read, 1);

        Assert.Throws<IOException>(() => content.Read(0, new byte[TreeBatch.BlockBytes]));

        Assert.Single(_failures);
        await _machine.DisposeAsync();
        await OpenAsync(long.MaxValue);
        Assert.Contains("Check the disk", Assert.Single(_notices), StringComparison.Ordinal);
        Assert.Equal(0, _machine.Tree.EntryCount);
    }

    [Fact]
    public async Task Readers_never_see_the_older_tree_of_a_repair()
    {
        await PutAsync(await StartAsync(), "a");
        using ITreeContent content = _machine.Tree.Open(TreePath.Of("a"))!;
        _disk.FailCall(DiskCall.Read, 1);
        Assert.Throws<IOException>(() => content.Read(0, new byte[TreeBatch.BlockBytes]));
        IRepairableStateMachine repairable = _machine;
        Assert.True(repairable.IsDamaged);

        await repairable.BeginRepairAsync();

        Assert.Equal((1, 2, false), (_machine.Tree.EntryCount, _machine.Rules, repairable.IsDamaged));
        Assert.Throws<IOException>(_machine.Freeze);
        Assert.Throws<IOException>(() => content.Read(0, new byte[TreeBatch.BlockBytes]));
        var log = new PageLog(new DirectLog(_machine), new VirtualTime());
        await log.SwitchAsync(Token);
        await PutAsync(await log.BeginRunAsync(Token), "b");
        repairable.EndRepair();
        repairable.DeleteDamagedFiles();
        Assert.True(_machine.Tree.TryFind(TreePath.Of("b"), out _));
        Assert.DoesNotContain(_disk.VisibleFiles, StoreNames.IsFailed);
    }

    private static async Task PutAsync(PageRun run, string path)
    {
        (TreeBatch batch, ulong upload) = (run.NewBatch(), run.NextUpload());
        batch.TryAddWrite(upload, 0, "contents"u8);
        batch.TryAddPublish(TreePath.Of(path), default, TreeBatch.BlockBytes, upload, 1);
        await run.SendAsync(batch);
    }

    private async Task<PageRun> StartAsync(long freeBytes = long.MaxValue)
    {
        await OpenAsync(freeBytes);
        var log = new PageLog(new DirectLog(_machine), new VirtualTime());
        await log.SwitchAsync(Token);
        return await log.BeginRunAsync(Token);
    }

    private async Task OpenAsync(long freeBytes)
    {
        var options = new PageOptions
        {
            Directory = "/",
            Disk = _disk,
            Inline = true,
            MeasureDisk = () => (freeBytes, 10 * Reserve),
        };
        _machine = new PageStateMachine(options, new VirtualTime());
        ((IDiskStateMachine)_machine).ReportTo(_notices.Add, _failures.Add);
        await _machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
    }
}
