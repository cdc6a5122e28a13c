namespace Graft.Sqlite.Tests;

/// <summary>One client cannot starve others of readers.</summary>
[Trait("Tier", "All")]
public sealed class SharingTests
{
    private const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT max(i) FROM n";

    [Theory]
    [InlineData("ada", "bob")]
    [InlineData("anybody", "anybody")]
    public async Task A_client_using_all_readers_yields_one_and_its_query_restarts(string one, string other)
    {
        await using TestDatabase database = await OpenAsync();
        using var over = new CancellationTokenSource();
        Task<SqlAnswer>[] endless =
        [
            .. Enumerable.Range(0, 8).Select(_ => AskAsync(database, Endless, one, "10.0.0.1", over.Token)),
        ];

        SqlAnswer answer = await AskAsync(
            database,
            "SELECT 1",
            other,
            "10.0.0.2",
            TestContext.Current.CancellationToken
        );

        Assert.Equal("1", TestDatabase.Text(answer));
        Assert.DoesNotContain(endless, static query => query.IsCompleted);
        await over.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(endless));
    }

    [Fact]
    public async Task A_restarted_query_reports_the_index_of_its_new_snapshot()
    {
        // With two readers, none is reserved for other users.
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Inline = false,
                ReadersMax = 2,
                Time = TimeProvider.System,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        using var over = new CancellationTokenSource();
        const string UntilWritten =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n WHERE NOT EXISTS (SELECT 1 FROM t)) "
            + "SELECT count(*) FROM n";
        ReaderQuery query = SqlQueryCodec.ForReader(
            new SqlQuery([new SqlStatement(UntilWritten)]) { Asker = ("ada", ""), TimeMax = SqlQuery.TimeCeiling }
        );
        QueryContext[] contexts = [new(), new()];
        Task<SqlAnswer>[] running = Array.ConvertAll(contexts, context =>
            database.Machine.QueryLocalAsync(query, context, over.Token).AsTask()
        );
        await database.ExecuteAsync("INSERT INTO t VALUES (1)");

        await AskAsync(database, "SELECT 1", "bob", "", TestContext.Current.CancellationToken);
        Task<SqlAnswer> restarted = await Task.WhenAny(running);
        await over.CancelAsync();
        await Record.ExceptionAsync(() => Task.WhenAll(running));

        Assert.Equal("1", TestDatabase.Text(await restarted));
        Assert.Equal(database.Index, contexts[Array.IndexOf(running, restarted)].Applied.Value);
    }

    [Fact]
    public async Task A_restarted_query_keeps_its_timeout()
    {
        await using TestDatabase database = await OpenAsync();
        Task<SqlAnswer>[] endless =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(_ => AskAsync(database, Endless, "ada", "", TestContext.Current.CancellationToken, seconds: 2)),
        ];
        await AskAsync(database, "SELECT 1", "bob", "", TestContext.Current.CancellationToken);

        foreach (SqlAnswer answer in await Task.WhenAll(endless))
        {
            Assert.Contains("timed out after 2 s", answer.Refusal?.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_timeout_aborts_a_query_at_its_next_large_value()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await AskAsync(
            database,
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT "
                + "max(hex(zeroblob(20000000+i%2))) FROM n",
            "ada",
            "",
            TestContext.Current.CancellationToken,
            seconds: 1
        );

        // SQLite calls the progress handler every thousand steps, which would take many seconds here.
        Assert.Contains("timed out after 1 s", TestDatabase.Text(answer), StringComparison.Ordinal);
        Assert.InRange(answer.Steps, 1, 999);
    }

    [Fact]
    public async Task A_sort_that_needs_too_much_disk_space_fails_without_affecting_others()
    {
        await using TestDatabase database = await OpenAsync(static options =>
            options with
            {
                TemporaryBytesMax = 64 << 20,
            }
        );
        const string Sorts =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT {0}), m AS MATERIALIZED (SELECT "
            + "randomblob(1000000) b FROM n) SELECT count(*) FROM (SELECT b FROM m ORDER BY b)";

        SqlAnswer large = await AskAsync(
            database,
            string.Format(null, Sorts, 200),
            "ada",
            "",
            TestContext.Current.CancellationToken,
            seconds: 60
        );
        SqlAnswer small = await AskAsync(
            database,
            string.Format(null, Sorts, 10),
            "ada",
            "",
            TestContext.Current.CancellationToken,
            seconds: 60
        );

        Assert.Contains(
            "needs more temporary disk space than is available",
            TestDatabase.Text(large),
            StringComparison.Ordinal
        );
        Assert.Equal("10", TestDatabase.Text(small));
        Assert.Empty(Directory.GetFiles(database.Directory, "*.tmp"));
    }

    [Fact]
    public async Task Query_sorts_leave_disk_space_for_writes()
    {
        long free = 60 << 20;
        await using TestDatabase database = await OpenAsync(options =>
            options with
            {
                FreeBytes = () => free -= 1 << 20,
            }
        );

        SqlAnswer answer = await AskAsync(
            database,
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 100) SELECT count(*) FROM (SELECT "
                + "randomblob(1000000) b FROM n ORDER BY b)",
            "ada",
            "",
            TestContext.Current.CancellationToken,
            seconds: 60
        );

        Assert.Contains(
            "needs more temporary disk space than is available",
            TestDatabase.Text(answer),
            StringComparison.Ordinal
        );
    }

    private static Task<TestDatabase> OpenAsync(Func<SqliteOptions, SqliteOptions>? change = null) =>
        TestDatabase.OpenAsync(options =>
            (change?.Invoke(options) ?? options) with
            {
                Inline = false,
                ReadersMax = 4,
                Time = TimeProvider.System,
            }
        );

    private static async Task<SqlAnswer> AskAsync(
        TestDatabase database,
        string sql,
        string user,
        string address,
        CancellationToken cancellation,
        int seconds = 600
    )
    {
        var query = new SqlQuery([new SqlStatement(sql)])
        {
            Asker = (user, address),
            TimeMax = TimeSpan.FromSeconds(seconds),
        };
        return SqlWire.DecodeAnswer(await database.Machine.QueryAsync(SqlWire.Encode(query), cancellation));
    }
}
