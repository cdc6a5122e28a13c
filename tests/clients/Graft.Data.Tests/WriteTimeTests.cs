using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests how much time a connection's writes ask for.</summary>
public sealed class WriteTimeTests
{
    [Theory]
    [InlineData(30, "DELETE FROM t", "0 0")]
    [InlineData(600, "DELETE FROM t", "steps 600")]
    [InlineData(0, "DELETE FROM t", "steps 3600")]
    [InlineData(600, "BEGIN; DELETE FROM t", "600")]
    [InlineData(30, "PRAGMA write_time_limit = 90; DELETE FROM t", "90")]
    [InlineData(30, "BEGIN; PRAGMA main.WRITE_TIME_LIMIT(90); DELETE FROM t", "90")]
    [InlineData(30, "PRAGMA write_time_limit=90; PRAGMA write_time_limit=0; DELETE FROM t", "0 0")]
    [InlineData(30, "PRAGMA write_time_limit=3601; PRAGMA write_time_limit=-1", "error error")]
    [InlineData(30, "PRAGMA write_time_limit=1.5; PRAGMA write_time_limit=", "error error")]
    public async Task A_long_timeout_or_the_pragma_asks_for_more_time(int timeout, string sql, string expected)
    {
        var backend = new RecordingBackend(
            new ClusterBackend(null!) { Timeout = Session.TimeoutOf(timeout) }.TimeLimit
        );
        await using var connection = new SqlConnection(backend, new ConnectionMemory());

        foreach (string statement in sql.Split(';'))
        {
            SqlResponse response = await connection.ExecuteAsync(
                [ConnectionStatement.Of(statement)],
                ExecutionOptions.None,
                TestContext.Current.CancellationToken
            );
            if (response.Failure is { Code: ResultCode.Error })
            {
                backend.Requests.Add("error");
            }
        }

        Assert.Equal(expected, string.Join(' ', backend.Requests));
    }

    private sealed class RecordingBackend(TimeSpan timeLimit) : ISqlBackend
    {
        public TimeSpan TimeLimit => timeLimit;

        internal List<string> Requests { get; } = [];

        public ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation) =>
            new(SqlResponse.Of(new SqlChange(0, 0, 0)));

        public ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation)
        {
            Requests.Add(
                WriteAllowance.IsStandard(request.StepBudget) ? $"{(int)request.TimeLimit.TotalSeconds}" : "steps"
            );
            return new(new SqlAnswer([], 0, new SqlFailure(SqlFailure.OfRequest, ResultCode.Interrupt, "expensive")));
        }

        public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
        {
            Requests.Add($"{(int)options.TimeLimit.TotalSeconds}");
            throw new TransactionRefusedException(new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, "locked"));
        }
    }
}
