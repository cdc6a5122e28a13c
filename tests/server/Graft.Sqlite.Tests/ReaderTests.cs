using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests queries that run concurrently with other work: none blocks forever, and each sees a single snapshot.
/// </summary>
public sealed class ReaderTests
{
    private const string Endless =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";

    private const int WalBytes = 64 * 1024;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_query_is_aborted_at_its_timeout()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Time = new VirtualTime { MovesPerLook = TimeSpan.TicksPerMillisecond },
            }
        );
        SqlAnswer answer = await database.QueryAsync(
            new SqlQuery([TestDatabase.Statement(Endless)]) { TimeMax = TimeSpan.FromSeconds(2) }
        );
        Assert.Equal("the query timed out after 2 s; narrow the query, or raise the timeout", answer.Refusal!.Message);
        Assert.Equal("1", await database.RowsAsync("SELECT 1"));
    }

    [Fact]
    public async Task TooManyRowsOrBytesAreRefusedAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string endless = Endless.Replace("count(*)", "i", StringComparison.Ordinal);
        SqlAnswer rows = await database.QueryAsync(new SqlQuery([TestDatabase.Statement(endless)]) { RowsMax = 10 });
        Assert.Equal(
            "the query has more than 10 rows; add a LIMIT clause, or raise the row limit "
                + "(max_rows over HTTP, or graft query --limit)",
            rows.Refusal!.Message
        );
        SqlAnswer bytes = await database.QueryAsync(
            new SqlQuery([TestDatabase.Statement(endless)]) { AnswerBytesMax = 1000 }
        );
        Assert.Equal(
            "the result would exceed 1000 bytes; select less data, or raise the result size limit "
                + "(max_bytes over HTTP)",
            bytes.Refusal!.Message
        );
        SqlAnswer error = await database.QueryAsync(
            new SqlQuery([TestDatabase.Statement($"SELECT {new string('a', 300)}")]) { AnswerBytesMax = 256 }
        );
        Assert.Equal(
            "the result would exceed 256 bytes; select less data, or raise the result size limit "
                + "(max_bytes over HTTP)",
            error.Refusal!.Message
        );
        SqlAnswer fits = await database.QueryAsync(
            new SqlQuery([TestDatabase.Statement("SELECT 1 UNION ALL SELECT 2"), TestDatabase.Statement("SELECT 3")])
            {
                RowsMax = 3,
            }
        );
        Assert.Equal("1\n2\n3", TestDatabase.Text(fits));
    }

    [Fact]
    public async Task A_query_is_aborted_when_its_caller_cancels()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
            }
        );
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task query = StartAsync(database, Endless, gone.Token);
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => query);
        Assert.Equal("1", await database.RowsAsync("SELECT 1"));
    }

    /// <summary>The client could not cancel these later, because it does not know their IDs yet.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_remote_query_or_transaction_is_aborted_on_disconnect(bool isTransaction)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
            }
        );
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        SqlTransactionOptions options = new() { StepBudget = long.MaxValue };
        byte[] statements = SqlCommandCodec.Encode(TestDatabase.Request(Endless));
        RemoteCall call = isTransaction
            ? new RemoteCall(RemoteCallKind.Begin, 0, 0, 0, RemoteCall.EncodeOptions(options, statements))
            : new RemoteCall(
                RemoteCallKind.Read,
                0,
                0,
                0,
                SqlQueryCodec.Encode(new SqlQuery([new SqlStatement(Endless)]))
            );
        Task<ReadOnlyMemory<byte>> answer = database.Machine.QueryAsync(call.Encode(), gone.Token).AsTask();

        await gone.CancelAsync();

        if (isTransaction)
        {
            RemoteCall.ReadAnswer(await answer, out SqlFailure? ended, out bool isOpen);
            Assert.Equal((true, false), (ended is not null, isOpen));
        }
        else
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => answer);
        }

        Assert.Equal(0, database.Machine.OpenTransactions.Open);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_query_waits_when_all_readers_are_busy()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
            }
        );
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        using var impatient = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task[] busy = [.. Enumerable.Range(0, 16).Select(_ => StartAsync(database, Endless, gone.Token))];
        Task<SqlAnswer> waiting = StartAsync(database, "SELECT 17", Cancellation);
        Task<SqlAnswer> leaving = StartAsync(database, "SELECT 18", impatient.Token);
        Assert.False(waiting.IsCompleted);
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leaving);

        await gone.CancelAsync();
        Assert.Equal("17", TestDatabase.Text(await waiting));
        foreach (Task one in busy)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => one);
        }
    }

    [Fact]
    public async Task A_restore_lets_running_queries_finish_and_moves_queued_ones_to_the_new_state()
    {
        await using TestDatabase other = await TestDatabase.OpenAsync();
        await other.ExecuteAsync("CREATE TABLE t AS SELECT 'new' AS a");
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
                ReadersMax = 2,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t AS SELECT 'old' AS a");
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task[] busy = [StartAsync(database, Endless, gone.Token), StartAsync(database, Endless, gone.Token)];
        Task<SqlAnswer>[] waiting =
        [
            .. Enumerable.Range(0, 5).Select(_ => StartAsync(database, "SELECT a FROM t", Cancellation)),
        ];

        await database.RestoreAsync(await other.ImageAsync(), 9);
        foreach (Task<SqlAnswer> one in waiting)
        {
            Assert.Equal("'new'", TestDatabase.Text(await one));
        }

        Assert.Equal("'new'", await database.RowsAsync("SELECT a FROM t"));
        Assert.DoesNotContain(busy, static one => one.IsCompleted);
        await gone.CancelAsync();
        foreach (Task one in busy)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => one);
        }
    }

    [Fact]
    public async Task Disposing_aborts_running_and_queued_queries()
    {
        TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
                ReadersMax = 1,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        Task<SqlAnswer> busy = StartAsync(database, Endless, Cancellation);
        Task<SqlAnswer> waiting = StartAsync(database, "SELECT 1", Cancellation);
        await database.DisposeAsync();
        Assert.Equal(QueryErrors.Closing, (await busy).Refusal!.Message);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }

    [Fact]
    public async Task A_reader_that_blocks_a_wal_reset_is_aborted()
    {
        await using TestDatabase database = await OpenWithSmallWalAsync(
            new VirtualTime { MovesPerLook = TimeSpan.TicksPerMillisecond }
        );
        Task<SqlAnswer> busy = StartAsync(database, Endless + ", t", Cancellation, TimeSpan.FromMinutes(10));
        await WriteUntilAsync(database, () => busy.IsCompleted);

        Assert.Equal(QueryErrors.BlockedCheckpoint, (await busy).Refusal!.Message);
        for (int i = 0; i < 20; i++)
        {
            await database.ExecuteAsync("UPDATE t SET a=randomblob(9000) WHERE rowid=2");
        }

        Assert.InRange(database.Machine.WalBytes, 1, 2 * WalBytes);
    }

    /// <summary>
    /// Back-to-back queries keep the WAL in use at all times. Resetting it must not abort running queries that are
    /// short.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Short_queries_wait_for_a_wal_reset_and_are_not_aborted()
    {
        var time = new VirtualTime();
        await using TestDatabase database = await OpenWithSmallWalAsync(time);
        bool isOver = false;
        Task[] readers = [.. Enumerable.Range(0, 4).Select(_ => ReadAsync())];
        for (int times = 0; times < 3; times++)
        {
            await WriteUntilAsync(database, () => database.Machine.WalBytes > 4 * WalBytes);
            await WriteUntilAsync(database, () => database.Machine.WalBytes < WalBytes);
        }

        // Held queries must be admitted even if no more writes arrive.
        await WriteUntilAsync(database, () => database.Machine.WalBytes > 4 * WalBytes);
        Volatile.Write(ref isOver, true);
        var ended = Task.WhenAll(readers);
        while (!ended.IsCompleted)
        {
            // The readers have their own timer, which fires many times before the hold expires.
            time.MoveToNext().ForEach(static due => due());
            await Task.Yield();
        }

        await ended;

        async Task ReadAsync()
        {
            while (!Volatile.Read(ref isOver))
            {
                SqlAnswer answer = await StartAsync(
                    database,
                    Endless.Replace("FROM n)", "FROM n WHERE i < 100000)", StringComparison.Ordinal) + ", t",
                    Cancellation
                );

                // Advancing the clock makes the last queries appear to have run for two seconds.
                Assert.True(answer.Refusal is null || Volatile.Read(ref isOver), answer.Refusal?.Message);
            }
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_digest_that_blocks_a_wal_reset_aborts_no_query_and_eventually_fails()
    {
        await using TestDatabase database = await OpenWithSmallWalAsync(
            new VirtualTime { MovesPerLook = TimeSpan.TicksPerMillisecond }
        );
        await database.ExecuteAsync(
            "CREATE TABLE u AS "
                + Endless
                    .Replace("FROM n)", "FROM n WHERE i < 5000)", StringComparison.Ordinal)
                    .Replace("count(*)", "i", StringComparison.Ordinal)
        );
        using IStateDigest digest = (await database.Machine.BeginDigestAsync())!;
        Task<SqlAnswer> busy = StartAsync(database, Endless + ", t", Cancellation, TimeSpan.FromMinutes(10));
        await WriteUntilAsync(database, () => database.Machine.WalBytes > 60 * WalBytes);
        Assert.False(busy.IsCompleted);

        await WriteUntilAsync(database, () => database.Machine.WalBytes > 70 * WalBytes);
        SqliteException givenUp = await Assert.ThrowsAsync<SqliteException>(async () =>
            await digest.ComputeAsync(Cancellation)
        );
        Assert.Contains("blocked WAL checkpoint", givenUp.Message, StringComparison.Ordinal);
        digest.Dispose();
        await WriteUntilAsync(database, () => busy.IsCompleted);
        Assert.Equal(QueryErrors.BlockedCheckpoint, (await busy).Refusal!.Message);
    }

    [Fact]
    public async Task ASnapshotOfAReplacedDatabaseDoesntLetTheNewWalGrowAsync()
    {
        var time = new VirtualTime { MovesPerLook = TimeSpan.TicksPerMillisecond };
        await using TestDatabase database = await OpenWithSmallWalAsync(time);
        using IStateImage ofReplaced = await database.Machine.CaptureAsync();
        await database.RestoreAsync(await database.ImageAsync(), 9);

        Task<SqlAnswer> busy = StartAsync(database, Endless + ", t", Cancellation, TimeSpan.FromMinutes(10));
        await WriteUntilAsync(database, () => busy.IsCompleted);

        Assert.Equal(QueryErrors.BlockedCheckpoint, (await busy).Refusal!.Message);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_query_sees_one_snapshot_despite_concurrent_commits()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (0)");
        for (int i = 1; i < 30; i++)
        {
            const string Slow =
                "SELECT a FROM t; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000) "
                + "SELECT count(*) FROM n; SELECT a FROM t";
            Task<SqlAnswer> query = StartAsync(database, Slow, Cancellation);
            await database.ExecuteAsync("UPDATE t SET a=a+1");
            string[] lines = TestDatabase.Text(await query).Split('\n');
            Assert.Equal($"{i - 1}", lines[0]);
            Assert.Equal(lines[0], lines[2]);
        }
    }

    private static async Task<TestDatabase> OpenWithSmallWalAsync(VirtualTime time)
    {
        TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Inline = false,
                WalBytesMax = WalBytes,
                Time = time,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1), (randomblob(2000000))");
        return database;
    }

    private static async Task WriteUntilAsync(TestDatabase database, Func<bool> isDone)
    {
        for (int commits = 0; !isDone(); commits++)
        {
            Assert.InRange(commits, 0, 20_000);
            await database.ExecuteAsync("UPDATE t SET a=randomblob(9000) WHERE rowid=1");
            await Task.Yield();
        }
    }

    private static async Task<SqlAnswer> StartAsync(
        TestDatabase database,
        string sql,
        CancellationToken cancellation,
        TimeSpan? most = null
    )
    {
        var query = new SqlQuery([TestDatabase.Statement(sql)]);
        return SqlWire.DecodeAnswer(
            await database.Machine.QueryAsync(
                SqlWire.Encode(most is { } time ? query with { TimeMax = time } : query),
                cancellation
            )
        );
    }
}
