using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests which transactions of a connection request the write lock.</summary>
public sealed class TransactionModeTests
{
    [Theory]
    [InlineData("BEGIN IMMEDIATE", true)]
    [InlineData("BEGIN EXCLUSIVE TRANSACTION", true)]
    [InlineData("BEGIN; DELETE FROM t", true)]
    [InlineData("BEGIN; PRAGMA user_version=1", true)]
    [InlineData("BEGIN; PRAGMA busy_timeout=5; PRAGMA defer_foreign_keys=1; SAVEPOINT a; DELETE FROM t", true)]
    [InlineData("SAVEPOINT a; WITH x AS (SELECT 1) DELETE FROM t", true)]
    [InlineData("SAVEPOINT a; SELECT 1", false)]
    [InlineData("BEGIN DEFERRED; PRAGMA user_version", false)]
    [InlineData("BEGIN CONCURRENT; DELETE FROM t", false)]
    [InlineData("BEGIN TRANSACTION READONLY; DELETE FROM t", false)]
    public async Task The_statement_that_opens_the_transaction_can_be_repeated_after_a_timeout(
        string sql,
        bool takesLock
    )
    {
        var backend = new BusyBackend();
        await using var connection = new SqlConnection(backend, new ConnectionMemory());
        string[] statements = sql.Split(';');

        SqlResponse? last = null;
        foreach (string statement in statements.Append(statements[^1]))
        {
            last = await connection.ExecuteAsync(
                [ConnectionStatement.Of(statement)],
                ExecutionOptions.None,
                TestContext.Current.CancellationToken
            );
        }

        Assert.Equal([takesLock, takesLock], backend.Requests);
        Assert.Equal(ResultCode.Busy, last?.Failure?.Code);
        Assert.Equal(statements.Length > 1, connection.IsInTransaction);
    }

    private sealed class BusyBackend : ISqlBackend
    {
        internal List<bool> Requests { get; } = [];

        public ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation) =>
            new(SqlResponse.Of(new SqlChange(0, 0, 0)));

        public ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation) =>
            throw new InvalidOperationException("A statement ran outside its transaction.");

        public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
        {
            Requests.Add(options.TakesWriteLock);
            throw new TransactionRefusedException(new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, "locked"));
        }
    }
}
