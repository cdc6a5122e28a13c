using Graft.Network;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// A client's SQL gives the same result on the thread that read the request as on a worker thread.
/// </summary>
public sealed class HeldThreadTests
{
    private const string Read = "SELECT length(a) FROM t ORDER BY rowid";
    private const string Grow = "UPDATE t SET a = replace(a, 'a', ?)";

    [Fact]
    public async Task A_statement_and_the_commit_wait_for_no_other_thread()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        SqlRequest grow = TestDatabase.Request(Grow, [SqlValue.FromText("b")]);

        Served<ReadOnlyMemory<byte>> call = await ServeAsync(() =>
            transaction.CallAsync(grow, 1000, CancellationToken.None)
        );
        Served<byte[]?> commit = await ServeAsync(() => transaction.PrepareAsync(CancellationToken.None));

        Assert.True(call.WasInline && commit.WasInline);
        Assert.NotNull(commit.Result);
    }

    [Fact]
    public async Task A_query_waits_for_no_other_thread()
    {
        await using TestDatabase database = await OpenAsync();

        Served<SqlAnswer> query = await ServeAsync(() => QueryAsync(database));

        Assert.Equal((true, "1"), (query.WasInline, TestDatabase.Text(query.Result)));
    }

    [Fact]
    public async Task An_endless_query_can_be_canceled_and_does_not_delay_the_others_of_its_event()
    {
        await using TestDatabase database = await OpenAsync();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var endless = new SqlQuery([
            new SqlStatement("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT count(*) FROM c"),
        ]);

        Served<string> others = await ServeAsync(async () =>
        {
            Task<SqlAnswer> before = QueryAsync(database).AsTask();
            Task slow = database.Machine.QueryLocalAsync(SqlQueryCodec.ForReader(endless), new(), stop.Token).AsTask();
            string rows = TestDatabase.Text(await QueryAsync(database)) + TestDatabase.Text(await before);
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => slow);
            return rows;
        });

        Assert.Equal("11", others.Result);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Work_that_a_job_starts_follows_on_its_thread_unless_the_job_continues(bool continues)
    {
        using var first = new SqliteWorker("first", inline: false);
        using var second = new SqliteWorker("second", inline: false);
        var threads = new Thread?[2];

        await ServeAsync(async () =>
        {
            Task followUp = Task.CompletedTask;
            await first.RunForClientAsync(() =>
            {
                threads[0] = Thread.CurrentThread;
                InlineWork.AcceptFollowUp();
                followUp = second.RunForClientAsync(() => threads[1] = Thread.CurrentThread);
                if (continues)
                {
                    InlineWork.PassOnAfterEvent();
                    Block(followUp);
                }
            });
            await followUp;
            return true;
        });

        Assert.Equal(!continues, threads[0] == threads[1]);
    }

    [Fact]
    public async Task A_worker_runs_the_query_of_a_thread_that_has_other_work()
    {
        await using TestDatabase database = await OpenAsync();

        Served<SqlAnswer> query = await ServeAsync(() =>
        {
            Task<SqlAnswer> running = QueryAsync(database).AsTask();
            InlineWork.PassOnAfterEvent();
            Block(running);
            return new ValueTask<SqlAnswer>(running);
        });

        Assert.Equal("1", TestDatabase.Text(query.Result));
    }

    [Fact]
    public async Task Application_code_that_an_event_runs_may_block_on_a_query()
    {
        await using TestDatabase database = await OpenAsync();
        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement(Read)]));
        Task<ReadOnlyMemory<byte>>? running = null;
        var applier = new LongWork(() =>
        {
            running = database.Machine.QueryAsync(query, CancellationToken.None).AsTask();
            Block(running);
        });

        await ServeAsync(() =>
        {
            using (InlineWork.GatherInEvent())
            {
                return new ValueTask<bool>(InlineWork.TryAdd((ILongWork)applier));
            }
        });

        Assert.Equal("1", TestDatabase.Text(SqlWire.DecodeAnswer(await running!)));
    }

    [Fact]
    public async Task The_caller_of_a_large_result_continues_without_gathering_work()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );

        Served<bool> isGathering = await ServeAsync(async () =>
        {
            await transaction.CallAsync(
                TestDatabase.Request("SELECT zeroblob(100000)"),
                1 << 20,
                CancellationToken.None
            );
            return InlineWork.IsGathering;
        });

        Assert.False(isGathering.Result);
    }

    [Fact]
    public async Task A_value_that_grows_while_a_compiled_statement_runs_is_committed_whole()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );

        string[] lengths = new string[3];
        for (int round = 0; round < lengths.Length; round++)
        {
            await CallAsync(transaction, Grow, new string('a', 30));
            lengths[round] = await CallAsync(transaction, Read);
        }

        await CommitAsync(database, transaction);

        Assert.Equal(["30", "900", "27000"], lengths);
        Assert.Equal("27000", await database.RowsAsync(Read));
    }

    [Fact]
    public async Task A_statement_that_was_compiled_for_an_earlier_transaction_sees_a_changed_schema()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction first = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        string before = await CallAsync(first, "SELECT * FROM t");
        await first.EndAsync();
        await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b DEFAULT 7");

        OpenTransaction second = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        string after = await CallAsync(second, "SELECT * FROM t");

        Assert.Equal(await database.RowsAsync("SELECT a FROM t"), before);
        Assert.Equal(await database.RowsAsync("SELECT a, b FROM t"), after);
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync(static options => options with { Inline = false });
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES ('a')");
        return database;
    }

    private static void Block(Task running) => Poll.Until(() => running.IsCompleted);

    private static ValueTask<SqlAnswer> QueryAsync(TestDatabase database) =>
        database.Machine.QueryLocalAsync(
            SqlQueryCodec.ForReader(new SqlQuery([new SqlStatement(Read)])),
            new QueryContext(),
            CancellationToken.None
        );

    // Makes a call in a connection event, as a thread of the client poller does.
    private static async Task<Served<T>> ServeAsync<T>(Func<ValueTask<T>> call)
    {
        var served = new TaskCompletionSource<(Task<T>, bool)>(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(Serve, InlineWork.LargeStackBytes).Start();
        (Task<T> task, bool wasInline) = await served.Task;
        return new Served<T>(await task, wasInline);

        void Serve()
        {
            InlineWork.AcceptWorkAfterEvents();
            InlineWork.MarkOwnEvent();
            Task<T> running;
            using (InlineWork.ServeEvent())
            {
                running = call().AsTask();
            }

            InlineWork.RunAfterEvent();
            served.SetResult((running, running.IsCompleted));
        }
    }

    private static async Task<string> CallAsync(OpenTransaction transaction, string sql, params string[] values)
    {
        SqlRequest request = TestDatabase.Request(sql, [.. values.Select(SqlValue.FromText)]);
        SqlAnswer answer = SqlWire.DecodeAnswer(
            (await ServeAsync(() => transaction.CallAsync(request, 1000, CancellationToken.None))).Result
        );
        Assert.Null(answer.FirstFailure);
        return TestDatabase.Text(answer);
    }

    private static async Task CommitAsync(TestDatabase database, OpenTransaction transaction)
    {
        byte[]? command = await transaction.PrepareAsync(CancellationToken.None);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(command!);
        await database.CommitAsync();
        Assert.Null(SqlWire.DecodeAnswer(answers[0]).FirstFailure);
    }

    private sealed class LongWork(Action run) : ILongWork
    {
        public bool IsUrgent => false;

        public void Execute() => run();

        public void PassOn() => throw new InvalidOperationException("The event has no other long work.");
    }

    private readonly record struct Served<T>(T Result, bool WasInline);
}
