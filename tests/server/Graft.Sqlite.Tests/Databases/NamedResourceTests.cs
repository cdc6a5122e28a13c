using System.IO.Pipelines;
using Graft.Consensus;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the limits on what each of many databases uses.</summary>
public sealed class NamedResourceTests
{
    private const string Fill =
        "CREATE TABLE t AS WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 100) "
        + "SELECT i, randomblob(3000) b FROM s";

    private readonly VirtualTime _time = new();
    private readonly NodeBudgets _budgets = new(memory: null, new VirtualTime());

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_executor_keeps_little_journal_memory_and_none_while_idle()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(Fill);
        await database.ExecuteAsync("UPDATE t SET i = 1");
        var executor = (OverlayExecutor)await database.Leader.GetExecutorAsync();
        Assert.Equal(256 << 10, executor.JournalMemoryBytes);

        await Poll.UntilAsync(() =>
        {
            _time.MoveToNext().ForEach(static fire => fire());
            return executor.JournalMemoryBytes == 0;
        });

        await database.ExecuteAsync("UPDATE t SET i = i + 1");
        Assert.Equal("200", await database.RowsAsync("SELECT sum(i) FROM t"));
    }

    [Fact]
    public async Task A_snapshot_waits_for_a_slot_and_returns_it_even_after_a_failure()
    {
        await using TestDatabase database = await OpenAsync();
        using IStateImage image = await database.Machine.CaptureAsync();
        using var stop = new CancellationTokenSource();
        var unread = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        SemaphoreSlim large = _budgets.SnapshotSlots(1L << 30);
        await Task.WhenAll(large.WaitAsync(Token), large.WaitAsync(Token));
        Assert.Equal(2, _budgets.SnapshotSlots(0).CurrentCount);
        await _budgets.SnapshotSlots(0).WaitAsync(Token);

        Task stalled = image.WriteAsync(unread.Writer.AsStream(), stop.Token).AsTask();
        Task<byte[]> waiting = database.ImageAsync();
        (int Slots, bool IsWritten) during = (_budgets.SnapshotSlots(0).CurrentCount, waiting.IsCompleted);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stalled);
        Assert.NotEmpty(await waiting);
        Assert.Equal((0, false), during);
        Assert.Equal(1, _budgets.SnapshotSlots(0).CurrentCount);
    }

    [Fact]
    public async Task Occasional_queries_keep_only_one_reader_of_a_burst()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string path = Path.Combine(database.Directory, "copy");
        await File.WriteAllBytesAsync(path, await database.FileAsync(), Token);
        using var files = new ConnectionFactory(
            new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest),
            database.Directory
        );
        var pool = new ReaderPool(Open, max: 3, _time, watches: false) { Shared = (_budgets.Queries, _budgets.Idle) };
        List<Reader> burst = await UseAsync(3);

        while (_time.Elapsed < IdleTimer.Interval * 2)
        {
            await using ITimer step = _time.CreateTimer(
                static _ => { },
                null,
                IdleTimer.Interval / 5,
                Timeout.InfiniteTimeSpan
            );
            _time.MoveToNext();
            await UseAsync(1);
        }

        Assert.Single(burst.Intersect(await UseAsync(3)));
        pool.Retire(next: null);

        Reader Open() =>
            new(files.OpenReader(path), files.OpenFunctions(entryClock: false), files.Rules, _time, inline: true);

        async Task<List<Reader>> UseAsync(int count)
        {
            List<Reader> readers = [];
            while (readers.Count < count)
            {
                readers.Add((await pool.TakeAsync(default, isStream: false, Token)).Reader);
            }

            readers.ForEach(reader => pool.Return(reader, isSound: true));
            return readers;
        }
    }

    [Fact]
    public async Task An_executor_closes_its_connection_if_the_node_keeps_too_many()
    {
        await using TestDatabase database = await OpenAsync();
        while (_budgets.Idle.TryKeep(isFirst: true)) { }

        await database.ExecuteAsync(Fill);
        var executor = (OverlayExecutor)await database.Leader.GetExecutorAsync();

        await Poll.UntilAsync(() => executor.JournalMemoryBytes == 0);
        Assert.Equal("100", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_query_waits_while_the_queries_of_other_databases_use_all_slots()
    {
        await using TestDatabase database = await OpenAsync();
        using var others = new WorkSlots.Share(_budgets.Queries, static () => { });
        while (others.TryTake()) { }

        others.Withdraw();
        int held = _budgets.Queries.Held;
        Task<string> query = database.RowsAsync("SELECT 1");
        await Poll.UntilAsync(() => _budgets.Queries.HasWaiters);
        others.Release();

        Assert.Equal("1", await query);
        Assert.Equal(held - 1, _budgets.Queries.Held);
    }

    [Fact]
    public void Writes_wait_for_a_slot_of_the_node_and_an_open_transaction_holds_none() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            (SqliteDatabase shop, SqliteDatabase blog) = (
                await cluster.CreateAsync("shop"),
                await cluster.CreateAsync("blog")
            );
            WorkSlots slots = cluster
                .World.Nodes["a"]
                .Runtime.Find(shop.Group.Id)!
                .Services.LimitsOf(shop.Group.Id)!
                .Writes;
            await HostCluster.WriteAsync(shop, Fill);
            OpenTransaction open = await shop.Machine.Transactions.BeginAsync(new() { TakesWriteLock = true }, Token);
            await cluster.WaitAsync(1);
            Assert.Equal(0, slots.Held);
            await open.EndAsync(OpenTransaction.Gone());
            using var others = new WorkSlots.Share(slots, static () => { });
            while (others.TryTake()) { }

            others.Withdraw();
            DateTimeOffset began = cluster.World.World.Time.GetUtcNow();
            Assert.Null(await HostCluster.WriteAsync(blog, Fill));

            Assert.InRange(cluster.World.World.Time.GetUtcNow() - began, WorkSlots.StallTime, 3 * WorkSlots.StallTime);
        });

    [Fact]
    public void A_follower_without_memory_drops_large_entries_and_catches_up_later() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b", "c");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            await cluster.WaitAsync(10);
            GroupActor follower = ((string[])["a", "b", "c"])
                .Select(name => cluster.World.Nodes[name])
                .Last(each => !each.Group(shop.Group.Id).IsLeader)
                .Runtime.Find(shop.Group.Id)!;
            GroupServices node = follower.Services;
            node.Memory.AddPinned(3 * node.Memory.BytesMax);
            LogIndex before = node.Log.LastOf(shop.Group.Id).Index;

            Assert.Null(await HostCluster.WriteAsync(shop, "CREATE TABLE small(v)"));
            await cluster.WaitAsync(1);
            LogIndex small = node.Log.LastOf(shop.Group.Id).Index;
            Assert.Null(await HostCluster.WriteAsync(shop, Fill));
            await cluster.WaitAsync(5);
            Assert.Equal((true, small), (small > before, node.Log.LastOf(shop.Group.Id).Index));

            node.Memory.AddPinned(-3 * node.Memory.BytesMax);
            await cluster.WaitAsync(5);
            Assert.True(node.Log.LastOf(shop.Group.Id).Index > small);
        });

    [Fact]
    public void Other_databases_leave_space_for_both_the_fold_and_the_snapshot_of_new_rows() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");

            await HostCluster.WriteAsync(shop, Fill);
            await HostCluster.ReadAsync(shop, "SELECT 1");
            await cluster.WaitAsync(1);
            await HostCluster.WriteAsync(shop, "DELETE FROM t WHERE 0");

            DiskLedger ledger = cluster.World.Nodes["a"].Runtime.Find(GraftNode.DefaultGroup)!.Governor.Ledger;
            Assert.InRange(ledger.SumUnsavedBytes(except: GraftNode.DefaultGroup), 700 << 10, 1 << 20);
        });

    [Fact]
    public void Groups_keep_their_own_log_settings_unless_the_node_has_named_databases() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            DiskGovernor governor = cluster.World.Nodes["a"].Runtime.Find(GraftNode.DefaultGroup)!.Governor;
            governor.SharedLogBytesMax = 1;
            for (ulong id = 2; id < 20; id++)
            {
                governor.Ledger.Record(new(id), default(GroupUsage));
            }

            Assert.Null(governor.LogShare);
            governor.Ledger.Record(GroupNames.FirstIdOf(default), default(GroupUsage));
            Assert.NotNull(governor.LogShare);
        });

    private async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        await database.ReopenAsync(options =>
            options with
            {
                IsNamed = true,
                Inline = false,
                Time = _time,
                Budgets = _budgets,
            }
        );
        return database;
    }
}
