using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Results of any size arrive complete.</summary>
public sealed class PagedResultTests(SharedServer server)
{
    private const string Rows = """
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200000)
        SELECT i, 'a text that takes some room, number ' || i AS text FROM n
        """;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_result_is_streamed_in_chunks(bool isInTransaction)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = server.Open();
        await using GraftTransaction? transaction = isInTransaction
            ? await connection.BeginTransactionAsync(cancellation)
            : null;
        await using GraftCommand command = connection.CreateCommand();
        command.CommandText = $"{Rows}; SELECT 'after'";

        await using GraftDataReader reader = await command.ExecuteReaderAsync(cancellation);
        long expected = 0;
        while (await reader.ReadAsync(cancellation))
        {
            Assert.Equal(++expected, reader.GetInt64(0));
        }

        Assert.Equal(200_000, expected);
        Assert.True(await reader.NextResultAsync(cancellation));
        Assert.True(await reader.ReadAsync(cancellation));
        Assert.Equal("after", reader.GetString(0));
    }

    [Fact]
    public void Unread_rows_are_skipped()
    {
        using GraftConnection connection = server.Open();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = $"{Rows}; SELECT 'after'";

        using GraftDataReader reader = command.ExecuteReader();
        Assert.True(reader.Read());
        Assert.True(reader.NextResult());
        Assert.True(reader.Read());
        Assert.Equal("after", reader.GetString(0));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_write_may_return_a_large_result()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE long_write(i INTEGER PRIMARY KEY, text TEXT)");
        using GraftCommand command = connection.CreateCommand();
        string rows = Rows.Replace("200000", "60000", StringComparison.Ordinal);
        command.CommandText = $"INSERT INTO long_write {rows} RETURNING text";

        int count = 0;
        using (GraftDataReader reader = command.ExecuteReader())
        {
            while (reader.Read())
            {
                count++;
            }

            Assert.Equal(60_000, reader.RecordsAffected);
        }

        Assert.Equal(60_000, count);
        Assert.Equal(60_000L, connection.Ask("SELECT count(*) FROM long_write"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(30_000)]
    [InlineData(30_001)]
    public void A_write_with_a_large_result_checks_its_expected_row_count(int expected)
    {
        using GraftConnection connection = server.Open();
        string table = $"long_count_{expected}";
        connection.Run($"CREATE TABLE {table}(i INTEGER PRIMARY KEY, text TEXT)");
        using GraftCommand command = connection.CreateCommand();
        string rows = Rows.Replace("200000", "30000", StringComparison.Ordinal);
        command.CommandText = $"INSERT INTO {table} {rows} RETURNING text";
        command.ExpectedRowCounts = [expected];

        if (expected == 30_000)
        {
            Assert.Equal(expected, command.ExecuteNonQuery());
        }
        else
        {
            var failed = Assert.Throws<GraftSqlException>(() => command.ExecuteNonQuery());
            Assert.Equal(new RowCountMismatch(0, expected, 30_000), failed.RowCountMismatch);
        }

        Assert.Equal(expected == 30_000 ? 30_000L : 0L, connection.Ask($"SELECT count(*) FROM {table}"));
    }

    [Fact]
    public async Task A_write_is_not_retryable_if_only_the_rest_of_its_result_is_lost()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        SqlResponse part = await SqlResponse.ReadAsync(new SqlStream(LosingAsync(), default), cancellation);
        part.Rest!.IsCommitted = true;

        Exception lost = await Assert.ThrowsAsync<UnknownOutcomeException>(() => part.Rest!.TakeAsync(cancellation));

        Assert.False(FailureMap.Of(lost).IsTransient);
        Assert.Contains("The write was applied", FailureMap.Of(lost).Message, StringComparison.Ordinal);
        await part.Rest!.DisposeAsync();

        static async IAsyncEnumerable<SqlAnswer> LosingAsync()
        {
            yield return new SqlAnswer([], 0, null);
            await Task.Yield();
            throw new ReadFailedException(RejectReason.TimedOut, "The rest of the answer is lost.");
        }
    }

    /// <summary>The query would never produce its next row.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Disposing_a_reader_does_not_wait_for_more_rows(bool isCancelled)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = server.Open("Default Timeout=0");
        await using GraftCommand command = connection.CreateCommand();
        command.CommandText = $"""
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
            SELECT i, '{new string('a', 100)}' FROM n WHERE i <= 1800
            """;

        GraftDataReader reader = await command.ExecuteReaderAsync(cancellation);
        Assert.True(await reader.ReadAsync(cancellation));
        if (isCancelled)
        {
            command.Cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
            {
                while (await reader.ReadAsync(cancellation)) { }
            });
        }

        await reader.DisposeAsync();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void An_error_long_after_the_first_rows_rolls_back_a_write()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE late(i INTEGER PRIMARY KEY)");
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = $"INSERT INTO late VALUES (1); {Rows}; INSERT INTO late VALUES (1)";

        var failed = Assert.Throws<GraftSqlException>(() =>
        {
            using GraftDataReader reader = command.ExecuteReader();
            while (reader.Read()) { }

            reader.NextResult();
        });

        Assert.Equal((1555, 2), (failed.SqliteExtendedErrorCode, failed.StatementIndex));
        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM late"));
    }
}
