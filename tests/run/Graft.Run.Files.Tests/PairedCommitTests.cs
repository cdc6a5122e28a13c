using Graft.Consensus;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Run.Files.Tests;

/// <summary>A transaction may share a round of replication with its files, but is never applied without them.</summary>
public sealed class PairedCommitTests : IAsyncLifetime, IPageWriter
{
    private const int Block = TreeBatch.BlockBytes;

    private static readonly TreePath LogFile = TreePath.Of("log");

    private readonly PageStateMachine _machine = new(
        new PageOptions
        {
            Directory = "/",
            Disk = new MemoryDisk(),
            Inline = true,
            Limits = new TreeLimits { BytesMax = 8 * Block },
        },
        TimeProvider.System
    );

    private readonly SeededRandom _random = new(1);
    private DirectLog _log = null!;
    private PageRun _run = null!;

    // What the next command waits for before it enters the log.
    private Task _next = Task.CompletedTask;

    int IPageWriter.CommandBytesMax => _log.CommandBytesMax;

    bool IPageWriter.IsLeader => true;

    private ulong Version => _machine.Tree.TryFind(LogFile, out TreeEntry entry) ? entry.Version : 0;

    public async ValueTask InitializeAsync()
    {
        await _machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        _log = new DirectLog(_machine);
        await _log.WriteAsync(PageCommand.Switch, CancellationToken.None);
        _run = await new PageLog(this, TimeProvider.System).BeginRunAsync(CancellationToken.None);
        await _run.SendAsync(Patch(version: 0));
    }

    public ValueTask DisposeAsync() => _machine.DisposeAsync();

    [Fact]
    public async Task A_transaction_is_sent_together_with_a_change_to_an_existing_file()
    {
        WaitingCommit commit = Prepare();

        BatchOutcome published = await _run.SendAsync(Patch(Version), commit);

        Assert.Equal(PageOutcome.Done, commit.Outcome?.Outcome);
        Assert.Equal(published.Index + 1, commit.Outcome?.Index);
    }

    [Theory]
    [InlineData(1UL, 1, 1U)]
    [InlineData(0UL, 1, 2U)]
    [InlineData(0UL, 8, 8U)]
    public async Task A_transaction_is_not_sent_with_a_batch_that_is_refused(ulong later, int written, uint expected)
    {
        WaitingCommit commit = Prepare();

        BatchOutcome published = await _run.SendAsync(Patch(Version + later, written, expected), commit);

        Assert.Equal(PageOutcome.Refused, published.Outcome);
        Assert.Null(commit.Outcome);
        Assert.Empty(_machine.Tree.ListDatabases());
    }

    [Fact]
    public async Task A_transaction_is_not_sent_with_a_batch_that_another_command_may_precede()
    {
        var held = new TaskCompletionSource();
        _next = held.Task;
        byte[] page = Transaction.DrawFirstPage(_random, 1);
        ValueTask<PageOutcome> other = _run.Begin("log", 1, Transaction.PageSize, 1).SendAsync((uint[])[1], page, true);
        WaitingCommit commit = Prepare();

        await _run.SendAsync(Patch(Version), commit);
        held.SetResult();
        await other;

        Assert.Null(commit.Outcome);
    }

    [Fact]
    public async Task A_transaction_is_left_to_its_owner_if_the_leader_rejects_the_batch()
    {
        WaitingCommit commit = Prepare();
        _next = Task.FromException(new RejectedException(RejectReason.DiskFull, "The disk is full."));

        BatchOutcome published = await _run.SendAsync(Patch(Version), commit);

        Assert.Equal(PageOutcome.Refused, published.Outcome);
        Assert.Null(commit.Outcome);
    }

    [Fact]
    public void A_pair_of_writes_takes_no_longer_than_one_write() =>
        MemoryCluster.Play(static async world =>
        {
            var flush = TimeSpan.FromMilliseconds(1);
            world.FlushTime = _ => flush;
            await world.StartThreeAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            var writer = new GroupPageWriter(world.Nodes["a"].Group());
            long began = world.World.Time.GetTimestamp();

            (Task<WriteResult> first, Task<WriteResult> second) = writer.WritePair(
                "x"u8.ToArray(),
                "y"u8.ToArray(),
                default
            );

            Assert.Equal((await first).Index + 1, (await second).Index);
            Assert.InRange(world.World.Time.GetElapsedTime(began), flush, 1.9 * flush);
        });

    [Fact]
    public void The_second_write_of_a_pair_is_rejected_if_the_first_is() =>
        MemoryCluster.Play(static async world =>
        {
            await world.StartThreeAsync();
            var writer = new GroupPageWriter(world.Nodes["a"].Group());
            byte[] tooLarge = new byte[writer.CommandBytesMax + 1];

            (Task<WriteResult> first, Task<WriteResult> second) = writer.WritePair(tooLarge, "y"u8.ToArray(), default);

            await Assert.ThrowsAsync<RejectedException>(async () => await first);
            await Assert.ThrowsAsync<RejectedException>(async () => await second);
            Assert.DoesNotContain("y", world.Machines["a"].Applied);
        });

    async ValueTask<WriteResult> IPageWriter.WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        await Interlocked.Exchange(ref _next, Task.CompletedTask);
        return await _log.WriteAsync(command, cancellation);
    }

    ValueTask<WriteResult> IPageWriter.ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        _log.WriteAsync(command, cancellation);

    private WaitingCommit Prepare()
    {
        byte[] page = Transaction.DrawFirstPage(_random, 1);
        var commit = new WaitingCommit(_run.Begin("db", 1, Transaction.PageSize, 1), (uint[])[1], page, _machine);
        commit.Prepare(CancellationToken.None);
        return commit;
    }

    private TreeBatch Patch(ulong version, int written = 1, uint expected = 1)
    {
        (TreeBatch batch, ulong upload) = (_run.NewBatch(), _run.NextUpload());
        for (uint block = 0; block < written; block++)
        {
            batch.TryAddWrite(upload, block, "line"u8);
        }

        batch.TryAddPublish(LogFile, default, size: 4, upload, expected, version);
        return batch;
    }
}
