#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Statements that write only temporary objects neither take the write lock nor wait for it.</summary>
[Trait("Tier", "All")]
public sealed class TemporaryWriteTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Create = "CREATE TEMP TABLE total AS SELECT n FROM t";

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", true)]
    public void A_connection_changes_its_temporary_objects_beside_a_holder(string node, bool isRemote) =>
        Play(
            async (_, at) =>
            {
                await using SqlConnection report = Connect(at(node), isRemote);
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                await RunAsync(holder, Add);

                await SendAsync(
                    report,
                    "DROP TABLE IF EXISTS temp.total",
                    Create,
                    "CREATE UNIQUE INDEX i ON total(n)",
                    "WITH c(n) AS (SELECT 1) INSERT OR IGNORE INTO \"Total\" SELECT n FROM c",
                    "UPDATE OR ABORT temp.total SET n = n + 10",
                    "DELETE FROM total WHERE n = 10",
                    "ALTER TABLE total ADD m",
                    "CREATE UNIQUE INDEX IF NOT EXISTS i ON total(n)",
                    "ANALYZE total",
                    "REINDEX total",
                    "CREATE TEMP TRIGGER r AFTER INSERT ON item BEGIN SELECT 1; END",
                    "DROP INDEX i",
                    "CREATE UNIQUE INDEX i ON total(n)",
                    "BEGIN",
                    "DROP TABLE IF EXISTS scratch",
                    "INSERT INTO total(n) VALUES (12)",
                    "COMMIT"
                );
                const string Failing = "INSERT OR FAIL INTO total(n) VALUES (20), (11)";
                Assert.Contains("UNIQUE", await TryAsync(report, Failing, ExecutionOptions.Atomic), Ordinal);
                Assert.Equal("11\n12", await TryAsync(report, "SELECT n FROM total ORDER BY n"));
                Assert.Contains("UNIQUE", await TryAsync(report, Failing), Ordinal);
                Assert.Equal("11\n12\n20", await TryAsync(report, "SELECT n FROM total ORDER BY n"));

                Assert.Equal((1, 0), (StatusOf(at("a")).Grants, StatusOf(at("a")).Yields));
                await holder.CommitAsync();
            }
        );

    [Fact]
    public void A_transaction_takes_the_lock_only_when_a_statement_or_trigger_writes_to_the_database() =>
        Play(
            static async (_, at) =>
            {
                await using SqlConnection report = Connect(at("b"), isRemote: true);
                await SendAsync(report, "BEGIN", Create, $"CREATE TRIGGER r AFTER INSERT ON total BEGIN {Add}; END");
                await WriteAsync(at("a"), Add);
                Assert.Equal(0, StatusOf(at("a")).Grants);

                await SendAsync(report, "INSERT INTO total VALUES (1)");
                Assert.NotNull(StatusOf(at("a")).HolderNode);
                await SendAsync(report, "COMMIT");
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void A_conditional_drop_that_once_did_nothing_is_committed_when_the_table_exists() =>
        Play(
            static async (_, at) =>
            {
                await using SqlConnection connection = Connect(at("a"), isRemote: false);
                string[] drop = ["BEGIN", "DROP TABLE IF EXISTS u", "COMMIT"];
                await SendAsync(connection, drop);
                await WriteAsync(at("a"), "CREATE TABLE u(n)");

                await SendAsync(connection, drop);
                await SendAsync(connection, "BEGIN", drop[1], "CREATE TABLE u(n)", drop[1], "COMMIT");

                Assert.Equal("0", await QueryAsync(at("b"), "SELECT count(*) FROM sqlite_master WHERE name = 'u'"));
            }
        );

    [Fact]
    public void A_trigger_that_writes_to_the_database_and_BEGIN_IMMEDIATE_wait_for_the_holder() =>
        Play(
            static async (world, at) =>
            {
                await using SqlConnection first = Connect(at("a"), isRemote: false);
                await using SqlConnection second = Connect(at("b"), isRemote: true);
                await SendAsync(first, Create, $"CREATE TEMP TRIGGER r AFTER INSERT ON total BEGIN {Add}; END");
                ConnectionStatement[] whole = Array.ConvertAll(["BEGIN IMMEDIATE", Create, "END"], static sql =>
                    ConnectionStatement.Of(sql)
                );
                SqlTransaction holder = await at("a").BeginAsync(Locking);

                Task triggered = SendAsync(first, "INSERT INTO total VALUES (1)");
                Task immediate = second.ExecuteWholeAsync(whole, ExecutionOptions.None, default).AsTask();
                await world.World.DelayAsync(10 * Flush);
                Assert.Equal(2, StatusOf(at("a")).HeldWrites);

                await IncrementAsync(holder);
                await triggered;
                await immediate;
                Assert.Equal("2|2", await TryAsync(first, "SELECT n, (SELECT count(*) FROM total) FROM t"));
            }
        );

    [Fact]
    public void A_request_without_a_connection_skips_the_lock_if_it_drops_its_temporary_tables() =>
        Play(
            static async (_, at) =>
            {
                SqlRequest report = TestDatabase.Request($"{Create}; SELECT n + 7 FROM total; DROP TABLE total");
                SqlTransaction holder = await at("a").BeginAsync(Locking);

                SqlWritten[] both = [await at("a").ExecuteAsync(report), await at("b").ExecuteOnceAsync(report)];

                Assert.All(both, static each => Assert.Equal("7", TestDatabase.Text(each.Answer.Results[1])));
                Assert.Equal(0, StatusOf(at("a")).Yields);
                await holder.RollbackAsync();
                Assert.False(TemporaryRequests.Matches(TestDatabase.Request("CREATE TEMP TABLE total(n)")));
            }
        );

    internal static SqlConnection Connect(SqliteDatabase node, bool isRemote) =>
        new(new Backend(node, isRemote), new ConnectionMemory());

    private static async Task SendAsync(SqlConnection connection, params string[] statements)
    {
        foreach (string sql in statements)
        {
            Assert.Null((await connection.ExecuteAsync([ConnectionStatement.Of(sql)], default, default)).Failure);
        }
    }

    private static async Task<string> TryAsync(
        SqlConnection connection,
        string sql,
        ExecutionOptions options = default
    ) => TestDatabase.Text((await connection.ExecuteAsync([ConnectionStatement.Of(sql)], options, default)).First);

    private sealed class Backend(SqliteDatabase node, bool isRemote) : ISqlBackend
    {
        public async ValueTask<SqlResponse> QueryAsync(
            SqlQuery query,
            bool isStreamed,
            CancellationToken cancellation
        ) => new((await node.QueryAsync(query, cancellation: cancellation)).Answer);

        public async ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation) =>
            (await node.ExecuteAsync(request, cancellation: cancellation)).Answer;

        public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
            isRemote
                ? SqlTransaction.BeginAsync(
                    (query, level, token) => node.Group.QueryAsync(query, level, default, token),
                    (command, token) => node.Group.WriteAsync(command, default, token),
                    options,
                    cancellation
                )
                : node.BeginAsync(options, cancellation: cancellation);
    }
}
