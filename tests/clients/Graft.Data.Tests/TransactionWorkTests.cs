using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Counts the calls, statement executions and replicated batches of transactions.</summary>
[Trait("Tier", "All")]
public sealed class TransactionWorkTests
{
    private const string Schema = """
        CREATE TABLE account(id INTEGER PRIMARY KEY, n, filler);
        WITH i(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM i WHERE id < 127)
        INSERT INTO account SELECT id, 0, NULL FROM i;
        CREATE TABLE teller AS SELECT 0 AS n;
        CREATE TABLE branch AS SELECT 0 AS n;
        CREATE TABLE history(id INTEGER PRIMARY KEY AUTOINCREMENT, account)
        """;

    private static CancellationToken None => CancellationToken.None;

    [Theory]
    [InlineData(1, 5, 1)]
    [InlineData(64, 10, 2)]
    public void A_locked_TPC_B_transaction_does_bounded_work(int clients, int executionsMax, int perBatchMin) =>
        DataWorld.Play(async world =>
        {
            const int Count = 128;
            await WriteAsync(world, Schema);
            long before = CountExecutions(world);
            int flushes = world.LeaderFlushes;
            world.FlushTime = TimeSpan.FromMilliseconds(0.5);
            var backend = new CountingBackend(world);

            foreach (Task client in Enumerable.Range(0, clients).Select(RunClientAsync).ToArray())
            {
                await client;
            }

            Assert.Equal(7 * Count, backend.Calls);
            Assert.InRange(CountExecutions(world) - before, 5 * Count, executionsMax * Count);
            Assert.InRange(Math.Round((double)Count / (world.LeaderFlushes - flushes), 1), perBatchMin, Count);

            async Task RunClientAsync(int first)
            {
                for (int id = first; id < Count; id += clients)
                {
                    await backend.CommitAsync([
                        $"UPDATE account SET n = n + 1 WHERE id = {id}",
                        $"SELECT n FROM account WHERE id = {id}",
                        "UPDATE teller SET n = n + 1",
                        "UPDATE branch SET n = n + 1",
                        $"INSERT INTO history(account) VALUES ({id})",
                    ]);
                }
            }
        });

    [Fact]
    public void The_executions_are_linear_in_the_number_of_statements_with_large_rows() =>
        DataWorld.Play(static async world =>
        {
            await WriteAsync(world, $"{Schema}; UPDATE account SET filler = zeroblob(5000) WHERE id < 60");

            Assert.InRange(await MeasureAsync(60) - await MeasureAsync(30), 30, 2 * 30);

            async Task<long> MeasureAsync(int statements)
            {
                long before = CountExecutions(world);
                await new CountingBackend(world).CommitAsync([
                    .. Enumerable.Range(0, statements).Select(static id => $"UPDATE account SET n = 1 WHERE id = {id}"),
                ]);
                return CountExecutions(world) - before;
            }
        });

    private static long CountExecutions(DataWorld world) =>
        world.DatabaseAt("a").Machine.ReadStatementCosts().Sum(static each => each.Count);

    private static async Task WriteAsync(DataWorld world, string sql) =>
        Assert.Null(
            (await world.DatabaseAt("a").ExecuteAsync(new SqlRequest([new SqlStatement(sql)]), default, None))
                .Answer
                .FirstFailure
        );

    // The commit takes 2 ms to arrive, so a batch commits before the next transaction unless the leader delays it.
    private sealed class CountingBackend(DataWorld world) : ISqlBackend
    {
        private readonly GraftGroup _leader = world.DatabaseAt("a").Group;

        internal int Calls { get; private set; }

        public ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation) =>
            throw new InvalidOperationException("A query ran outside its transaction.");

        public ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation) =>
            throw new InvalidOperationException("A write ran outside its transaction.");

        public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
            SqlTransaction.BeginAsync(
                (query, level, token) =>
                {
                    Calls++;
                    return _leader.QueryAsync(query, level, default, token);
                },
                async (command, token) =>
                {
                    Calls++;
                    await world.DelayAsync(2);
                    return await _leader.WriteAsync(command, default, token);
                },
                options,
                cancellation
            );

        internal async Task CommitAsync(string[] statements)
        {
            await using var connection = new SqlConnection(this, new ConnectionMemory());
            foreach (string sql in statements.Prepend("BEGIN IMMEDIATE").Append("COMMIT"))
            {
                Assert.Null(
                    (
                        await connection.ExecuteAsync([ConnectionStatement.Of(sql)], ExecutionOptions.Streamed, None)
                    ).Failure
                );
            }
        }
    }
}
