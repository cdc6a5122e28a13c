using System.Diagnostics;
using Dapper;

namespace Graft.Data.Tests;

/// <summary>The outcome of a cancelled command is always known.</summary>
public sealed class CancellationTests(SharedServer server)
{
    private const string Endless =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_query_ends_when_it_is_cancelled(bool isInTransaction)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = server.Open("Default Timeout=0");
        await using GraftTransaction? transaction = isInTransaction
            ? await connection.BeginTransactionAsync(cancellation)
            : null;
        await using var command = new GraftCommand(Endless, connection, transaction);

        Task<object?> running = command.ExecuteScalarAsync(cancellation);
        command.Cancel();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    /// <summary>A retry would take just as long, so the error is not transient.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public void A_query_that_takes_too_long_is_not_repeated()
    {
        using GraftConnection connection = server.Open("Default Timeout=1");

        var failed = Assert.Throws<GraftSqlException>(() => connection.Ask(Endless));

        Assert.Equal((9, false), (failed.SqliteErrorCode, failed.IsTransient));
    }

    [Fact]
    public async Task A_cancelled_write_has_happened_or_never_will()
    {
        await using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE cancelled(n)");
        long written = 0;
        for (int n = 0; n < 20; n++)
        {
            using var cancelling = new CancellationTokenSource();
            await using var command = new GraftCommand("INSERT INTO cancelled VALUES (1)", connection);
            Task<int> running = command.ExecuteNonQueryAsync(cancelling.Token);
            await cancelling.CancelAsync();
            try
            {
                written += await running;
            }
            catch (OperationCanceledException)
            {
                // The write had no effect.
            }
        }

        Assert.Equal(written, connection.Ask("SELECT count(*) FROM cancelled"));
    }

    /// <summary>
    /// A write's rows arrive after it has taken effect. In a transaction, the next commit would keep the write.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, 100_000)]
    [InlineData(true, 100_000)]
    [InlineData(false, 3)]
    [InlineData(true, 3)]
    public async Task An_applied_write_is_not_reported_as_cancelled(bool isInTransaction, int rows)
    {
        string table = $"kept_{isInTransaction}_{rows}";
        await using GraftConnection connection = server.Open();
        connection.Run($"CREATE TABLE {table}(i INTEGER PRIMARY KEY, text TEXT)");
        using var cancelling = new CancellationTokenSource();
        await using GraftTransaction? transaction = isInTransaction
            ? await connection.BeginTransactionAsync(TestContext.Current.CancellationToken)
            : null;
        var command = new CommandDefinition(
            $"""
            INSERT INTO {table}
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
            SELECT i, printf('%0{table.Length + 50}d', i) FROM n
            RETURNING text
            """,
            transaction: transaction,
            cancellationToken: cancelling.Token
        );

        // The activity stops when the first rows have arrived.
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Graft.Data",
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                if (
                    activity.GetTagItem("db.query.text") is string text
                    && text.Contains(table, StringComparison.Ordinal)
                )
                {
                    cancelling.Cancel();
                }
            },
        };
        ActivitySource.AddActivityListener(listener);

        IEnumerable<string> texts = await connection.QueryAsync<string>(command);

        Assert.True(cancelling.IsCancellationRequested);
        Assert.Equal(rows, texts.Count());
        await (transaction?.CommitAsync(TestContext.Current.CancellationToken) ?? Task.CompletedTask);
        Assert.Equal((long)rows, connection.Ask($"SELECT count(*) FROM {table}"));
    }
}
