using System.Data;
using Dapper;

namespace Graft.Data.Tests;

/// <summary>
/// A connection executes its calls in order, as Microsoft's provider does, even if the caller has not awaited them.
/// </summary>
public sealed class ParallelCallsTests(SharedServer server)
{
    [Fact]
    public async Task Calls_that_begin_together_in_a_new_transaction_are_all_committed()
    {
        await using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE together(n)");
        await using GraftTransaction transaction = await connection.BeginTransactionAsync(
            TestContext.Current.CancellationToken
        );

        await Task.WhenAll(
            Enumerable
                .Range(1, 5)
                .Select(n => connection.ExecuteAsync("INSERT INTO together VALUES (@n)", new { n }, transaction))
        );
        await transaction.CommitAsync(TestContext.Current.CancellationToken);

        Assert.Equal("1,2,3,4,5", connection.Ask("SELECT group_concat(n) FROM together"));
    }

    [Fact]
    public async Task Calls_run_in_order_without_being_awaited()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using var connection = new GraftConnection(server.ConnectionString);
        await using var create = new GraftCommand("CREATE TABLE unawaited(n)", connection);
        await using var command = new GraftCommand("INSERT INTO unawaited VALUES (@n)", connection);
        GraftParameter value = command.Parameters.AddWithValue("@n", 0);

        var calls = new List<Task> { connection.OpenAsync(cancellation), create.ExecuteNonQueryAsync(cancellation) };
        for (int n = 1; n <= 3; n++)
        {
            value.Value = n;
            calls.Add(command.ExecuteNonQueryAsync(cancellation));
        }

        calls.Add(connection.CloseAsync());
        await Task.WhenAll(calls);

        Assert.Equal(ConnectionState.Closed, connection.State);
        Assert.Equal("1,2,3", await connection.ExecuteScalarAsync("SELECT group_concat(n) FROM unawaited"));
    }

    /// <summary>Applications set pragmas this way.</summary>
    [Fact]
    public void A_StateChange_handler_may_run_commands_on_open()
    {
        using var connection = new GraftConnection(server.ConnectionString);
        connection.StateChange += (_, change) =>
        {
            if (change.CurrentState == ConnectionState.Open)
            {
                connection.Run("PRAGMA foreign_keys=OFF");
            }
        };

        connection.Open();

        Assert.Equal(0L, connection.Ask("PRAGMA foreign_keys"));
    }

    [Fact]
    public async Task A_queued_call_can_be_cancelled()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = server.Open("Default Timeout=0");
        await using GraftCommand endless = connection.CreateCommand();
        endless.CommandText = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        using var giving = new CancellationTokenSource();

        Task<object?> first = endless.ExecuteScalarAsync(cancellation);
        Task<int> second = connection.ExecuteAsync(new CommandDefinition("SELECT 2", cancellationToken: giving.Token));
        Task<long> third = connection.ExecuteScalarAsync<long>("SELECT 3");
        await giving.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        Assert.False(third.IsCompleted);
        endless.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.Equal(3, await third);
    }

    [Fact]
    public void Open_connections_keep_working_after_the_pool_is_cleared()
    {
        string own = $"{server.ConnectionString};Connect Timeout=14";
        using var connection = new GraftConnection(own);
        connection.Open();

        GraftConnection.ClearPool(connection);

        Assert.Equal(1L, connection.Ask("SELECT 1"));
        using var next = new GraftConnection(own);
        next.Open();
        Assert.Equal(2L, next.Ask("SELECT 2"));
    }
}
