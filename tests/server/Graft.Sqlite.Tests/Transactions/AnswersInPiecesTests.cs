#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Consensus;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests results of unbounded size, inside transactions and for remote clients.</summary>
[Trait("Tier", "All")]
public sealed class AnswersInPiecesTests
{
    private const string Rows =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 4000) "
        + "INSERT INTO t SELECT i, printf('%01000d', i) FROM n";

    private const string Schema = "CREATE TABLE t(id INTEGER PRIMARY KEY, text); CREATE TABLE u(x); CREATE TABLE v(x)";

    [Theory]
    [InlineData("", "")]
    [InlineData("INSERT INTO v VALUES (1)", "")]
    [InlineData("UPDATE t SET text='other' WHERE id=3999", "conflict")]
    public void Conflict_detection_covers_all_chunks(string others, string expected) =>
        Play(
            async (world, at) =>
            {
                SqliteDatabase database = at("b");
                await using SqlTransaction transaction = await database.BeginAsync();
                await transaction.ExecuteAsync(TestDatabase.Request("INSERT INTO u VALUES (0)"));

                SqlRequest request = TestDatabase.Request("SELECT 7; SELECT * FROM t; SELECT 8");
                SqlStream stream = await transaction.StreamAsync(request);
                if (others.Length > 0)
                {
                    await ExecuteAsync(at("a"), others);
                }

                Task<LogIndex> commit = transaction.CommitAsync().AsTask();
                Exception? refused = await Record.ExceptionAsync(async () => await commit);

                // The chunks can still be read after the commit.
                List<SqlAnswer> pieces = await TakeAsync(stream);
                Assert.InRange(pieces.Count, 25, 40);
                Assert.Equal(4002, RowsOf(pieces));
                Assert.StartsWith(expected, refused?.Message ?? "", StringComparison.Ordinal);
                Assert.Equal(expected.Length > 0, refused is TransactionConflictException);
            }
        );

    [Fact]
    public void Inserted_rows_come_in_pieces_and_the_last_one_counts_them() =>
        Play(
            static async (world, at) =>
            {
                await using SqlTransaction transaction = await at("b").BeginAsync();
                List<SqlAnswer> pieces = await TakeAsync(
                    await transaction.StreamAsync(TestDatabase.Request("INSERT INTO u SELECT text FROM t RETURNING x"))
                );
                await transaction.CommitAsync();

                Assert.Equal(4000, ((SqlRows)pieces[^1].Results[^1]).RowsAffected);
                Assert.Equal(4000, RowsOf(pieces));
                Assert.Equal("4000", await TextAsync(at("a"), "SELECT count(*) FROM u"));
            }
        );

    /// <summary>A statement is rerun from the start when a value is longer than expected.</summary>
    [Fact]
    public async Task A_rerun_for_a_longer_value_duplicates_no_chunk()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"{Schema}; {Rows}; INSERT INTO t VALUES (5000, zeroblob(100000))");
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());

        var all = new List<SqlAnswer>();
        await foreach (
            SqlAnswer piece in (
                await transaction.RunAsync(TestDatabase.Request("SELECT * FROM t"), default)
            ).Stream!.ReadAsync(default)
        )
        {
            Assert.Null(piece.FirstFailure);
            all.Add(piece);
        }

        Assert.Equal(4001, RowsOf(all));
    }

    [Fact]
    public async Task A_statement_that_fails_midway_reports_the_error_after_its_rows_and_commits()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"{Schema}; {Rows}");
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        await transaction.CallAsync(TestDatabase.Request("INSERT INTO u VALUES (0)"), 1000, default);

        var all = new List<SqlAnswer>();
        SqlRequest request = TestDatabase.Request(
            "SELECT id, text, abs(iif(id=3000, -9223372036854775807-1, 1)) FROM t"
        );
        await foreach (SqlAnswer piece in (await transaction.RunAsync(request, default)).Stream!.ReadAsync(default))
        {
            all.Add(piece);
        }

        Assert.InRange(RowsOf(all), 2000, 2999);
        Assert.Equal("integer overflow", Assert.IsType<SqlFailure>(Assert.Single(all[^1].Results)).Message);
        byte[]? command = await transaction.PrepareAsync(default);
        Assert.Null(SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command!))[0]).FirstFailure);
    }

    [Theory]
    [InlineData("SELECT * FROM t", 4000)]
    [InlineData("SELECT 1", 1)]
    [InlineData("SELECT zeroblob(20000000) UNION ALL SELECT 1", 2)]
    public void A_remote_client_gets_each_chunk_once_despite_retries(string sql, int rows) =>
        Play(
            async (world, at) =>
            {
                GraftGroup group = at("b").Group;
                int calls = 0;
                SqlStream stream = await SqlStream.ReadAsync(AskTwiceAsync, Query(sql));
                List<SqlAnswer> pieces = await TakeAsync(stream);
                Assert.Equal(rows, RowsOf(pieces));
                Assert.Equal(rows == 1, calls == 1);

                await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                    AskTwiceAsync,
                    (command, cancellation) => group.WriteAsync(command, default, cancellation)
                );
                SqlRequest request = TestDatabase.Request($"INSERT INTO u VALUES (1); {sql}");
                pieces = await TakeAsync(await transaction.StreamAsync(request));
                await transaction.CommitAsync();
                Assert.Equal(rows, RowsOf(pieces));
                Assert.Equal("1", await TextAsync(at("a"), "SELECT count(*) FROM u"));

                async ValueTask<QueryResult> AskTwiceAsync(
                    ReadOnlyMemory<byte> query,
                    ReadConsistency consistency,
                    CancellationToken cancellation
                )
                {
                    calls++;
                    await group.QueryAsync(query, consistency, default, cancellation);
                    return await group.QueryAsync(query, consistency, default, cancellation);
                }
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stream_fails_if_its_node_is_lost_or_the_result_expired(bool isLost) =>
        Play(
            async (world, at) =>
            {
                string asked = "b";
                SqlStream stream = await SqlStream.ReadAsync(
                    (query, level, cancellation) => at(asked).Group.QueryAsync(query, level, default, cancellation),
                    Query("SELECT * FROM t")
                );
                await using IAsyncEnumerator<SqlAnswer> pieces = stream.Pieces.GetAsyncEnumerator();
                Assert.True(await pieces.MoveNextAsync());
                Assert.Equal(1, at("b").Machine.Remote.PagedResultCount);
                asked = isLost ? "c" : "b";
                await Task.Delay(TimeSpan.FromSeconds(isLost ? 1 : 61), world.World.Time, CancellationToken.None);

                // The second chunk was prefetched while the first was being consumed.
                Assert.True(await pieces.MoveNextAsync());
                ReadFailedException failed = await Assert.ThrowsAsync<ReadFailedException>(async () =>
                    await pieces.MoveNextAsync()
                );

                Assert.StartsWith("The rest of the result is lost", failed.Message, StringComparison.Ordinal);
                await Task.Delay(TimeSpan.FromSeconds(61), world.World.Time, CancellationToken.None);
                Assert.Equal(0, at("b").Machine.Remote.PagedResultCount);
            }
        );

    [Fact]
    public void A_slow_consumer_does_not_delay_checkpoints() =>
        Play(
            static async (world, at) =>
            {
                SqliteDatabase database = at("a");
                SqlStream stream = await database.StreamAsync(Query("SELECT * FROM t"));
                await using IAsyncEnumerator<SqlAnswer> pieces = stream.Pieces.GetAsyncEnumerator();
                Assert.True(await pieces.MoveNextAsync());
                long longest = 0;
                for (int i = 0; i < 60; i++)
                {
                    await ExecuteAsync(database, "DELETE FROM t; INSERT INTO t(text) VALUES (randomblob(1000000))");
                    longest = Math.Max(longest, database.Machine.WalBytes);
                    await Task.Delay(TimeSpan.FromSeconds(1), world.World.Time, CancellationToken.None);
                }

                Assert.InRange(longest, 10 << 20, 20 << 20);
                int rows = RowsOf([pieces.Current]);
                while (await pieces.MoveNextAsync())
                {
                    rows += RowsOf([pieces.Current]);
                }

                Assert.Equal(4000, rows);
            },
            isUnconverted: true
        );

    private static SqlQuery Query(string sql) =>
        new([new SqlStatement(sql)]) { RowsMax = int.MaxValue, AnswerBytesMax = int.MaxValue };

    private static int RowsOf(IEnumerable<SqlAnswer> pieces) =>
        pieces.SelectMany(static piece => piece.Results).OfType<SqlRows>().Sum(static rows => rows.Count);

    private static async Task<List<SqlAnswer>> TakeAsync(SqlStream stream)
    {
        var pieces = new List<SqlAnswer>();
        await foreach (SqlAnswer piece in stream.Pieces)
        {
            Assert.Null(piece.FirstFailure);
            pieces.Add(piece);
        }

        return pieces;
    }

    private static void Play(
        Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story,
        bool isUnconverted = false
    ) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                await world.StartThreeAsync();
                await ExecuteAsync(at("a"), $"{Schema}; {Rows}");
                await story(world, at);
            },
            isUnconverted: isUnconverted
        );

    private static async Task ExecuteAsync(SqliteDatabase database, string sql) =>
        Assert.Null((await database.ExecuteAsync(TestDatabase.Request(sql))).Answer.FirstFailure);

    private static async Task<string> TextAsync(SqliteDatabase database, string sql) =>
        TestDatabase.Text(
            (
                await database.QueryAsync(
                    new SqlQuery([new SqlStatement(sql)]),
                    default,
                    default,
                    CancellationToken.None
                )
            ).Answer
        );
}
