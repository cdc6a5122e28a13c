using System.Data.Common;
using System.Transactions;
using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests how connections take part in the transactions of <c>System.Transactions</c>.</summary>
public sealed class TransactionScopeTests(SharedServer server)
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Connections_share_one_transaction_that_outlives_them(bool completes, bool isPooled)
    {
        string table = $"scoped_{completes}_{isPooled}";
        using GraftConnection outside = server.Open();
        outside.Run($"CREATE TABLE {table}(n)");

        using (TransactionScope scope = NewScope())
        {
            using (
                GraftConnection first = server.Open($"Pooling={isPooled}"),
                    second = server.Open()
            )
            {
                first.Run($"INSERT INTO {table} VALUES (1)");
                second.Run($"INSERT INTO {table} SELECT n + 1 FROM {table}");
            }

            Assert.Equal(0L, outside.Ask($"SELECT count(*) FROM {table}"));
            if (completes)
            {
                scope.Complete();
            }
        }

        Assert.Equal(completes ? 2L : 0L, outside.Ask($"SELECT count(*) FROM {table}"));
    }

    /// <summary>A scope's timeout rolls back in the same way.</summary>
    [Fact]
    public async Task A_rollback_on_another_thread_stops_the_command_and_rejects_the_rest_of_the_scope()
    {
        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection connection = server.Open("Default Timeout=0");
        connection.Run("CREATE TABLE timed_out(n)");

        using (NewScope())
        {
            Transaction transaction = Transaction.Current!;
            connection.EnlistTransaction(transaction);
            connection.Run("INSERT INTO timed_out VALUES (1)");
            Task running = connection.FetchAsync(Endless, cancellation);
            await Task.Run(transaction.Rollback, cancellation);

            await Assert.ThrowsAsync<TransactionAbortedException>(() => running);
            Assert.Throws<TransactionAbortedException>(() => connection.Run("INSERT INTO timed_out VALUES (2)"));
            Assert.ThrowsAny<TransactionException>(() => server.Open());
        }

        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM timed_out"));
    }

    [Fact]
    public void No_statement_escapes_from_the_scope()
    {
        using GraftConnection outside = server.Open();
        outside.Run("CREATE TABLE escaped(n NOT NULL)");
        using TransactionScope scope = NewScope();
        using GraftConnection connection = server.Open();
        connection.Run("INSERT INTO escaped VALUES (1)");

        Assert.Throws<InvalidOperationException>(() => connection.Run("COMMIT"));
        Assert.Throws<InvalidOperationException>(() => connection.BeginTransaction());
        Assert.Throws<InvalidOperationException>(() => connection.EnlistTransaction(null));
        Assert.Throws<GraftSqlException>(() => connection.Run("INSERT OR ROLLBACK INTO escaped VALUES (NULL)"));
        Assert.Throws<TransactionAbortedException>(() => connection.Run("INSERT INTO escaped VALUES (2)"));
        scope.Complete();

        Assert.IsType<GraftSqlException>(Assert.Throws<TransactionAbortedException>(scope.Dispose).InnerException);
        Assert.Equal(0L, outside.Ask("SELECT count(*) FROM escaped"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reopening_a_connection_does_not_change_the_state_of_its_scope(bool isPooled)
    {
        using TransactionScope scope = NewScope();
        using GraftConnection connection = server.Open($"Pooling={isPooled}");
        connection.Run("PRAGMA recursive_triggers = ON");
        connection.Close();
        connection.Open();
        connection.Close();

        using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
        {
            connection.Open();
            connection.Run("PRAGMA recursive_triggers = OFF");
            connection.Close();
        }

        connection.Open();
        Assert.Equal(1L, connection.Ask("PRAGMA recursive_triggers"));
    }

    [Fact]
    public void A_distributed_transaction_is_refused()
    {
        using TransactionScope scope = NewScope();
        using GraftConnection connection = server.Open();

        Assert.Throws<NotSupportedException>(() => server.Open($"Foreign Keys=False"));
        Exception refusal = Assert.ThrowsAny<TransactionException>(() => Transaction.Current!.GetPromotedToken());

        Assert.Contains("Graft does not support distributed", refusal.ToString(), StringComparison.Ordinal);
        Assert.Throws<TransactionAbortedException>(() => connection.Ask("SELECT 1"));
    }

    [Fact]
    public void Enlist_False_ignores_the_scope()
    {
        using (NewScope())
        {
            using GraftConnection connection = server.Open("Enlist=False");
            connection.Run("CREATE TABLE unscoped(n)");
        }

        using GraftConnection later = server.Open();
        Assert.Equal(0L, later.Ask("SELECT count(*) FROM unscoped"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Parallel_connections_and_the_commands_of_a_data_source_join_the_scope(bool completes)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using var source = new GraftDataSource(server.ConnectionString);
        await using GraftConnection outside = server.Open();
        string insert = $"INSERT INTO parallel_{completes} VALUES (1)";
        outside.Run($"CREATE TABLE parallel_{completes}(n)");

        using (TransactionScope scope = NewScope())
        {
            await Parallel.ForAsync(0, 8, cancellation, async (_, token) =>
            {
                await using GraftConnection connection = await source.OpenConnectionAsync(token);
                await connection.SendAsync(insert, token);
            });
            await using DbCommand command = source.CreateCommand(insert);
            await command.ExecuteNonQueryAsync(cancellation);
            await using DbBatch batch = source.CreateBatch();
            batch.BatchCommands.Add(batch.CreateBatchCommand());
            batch.BatchCommands[0].CommandText = insert;
            await batch.ExecuteNonQueryAsync(cancellation);
            if (completes)
            {
                scope.Complete();
            }
        }

        Assert.Equal(completes ? 10L : 0L, outside.Ask($"SELECT count(*) FROM parallel_{completes}"));
    }

    [Fact]
    public void Synchronous_calls_join_a_scope_without_async_flow()
    {
        using var source = new GraftDataSource(server.ConnectionString);
        using GraftConnection outside = server.Open();
        outside.Run("CREATE TABLE unflowed(n)");

        using (new TransactionScope(TransactionScopeOption.Required, TimeSpan.Zero))
        {
            using GraftConnection connection = server.Open();
            connection.Run("INSERT INTO unflowed VALUES (1)");
            using DbBatch batch = source.CreateBatch();
            batch.BatchCommands.Add(batch.CreateBatchCommand());
            batch.BatchCommands[0].CommandText = "INSERT INTO unflowed VALUES (2)";
            batch.ExecuteNonQuery();
        }

        Assert.Equal(0L, outside.Ask("SELECT count(*) FROM unflowed"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_commit_with_an_unknown_outcome_is_in_doubt() =>
        DataWorld.Play(async world =>
        {
            world.FlushTime = TimeSpan.FromMilliseconds(20);
            GraftDataSource source = world.Connect();
            await using GraftConnection connection = await source.OpenConnectionAsync(CancellationToken.None);
            await connection.SendAsync("CREATE TABLE t(n)", CancellationToken.None);
            await connection.SendAsync("DELETE FROM t", CancellationToken.None);
            using var transaction = new CommittableTransaction(TimeSpan.Zero);
            Cluster cluster = await source.Clusters.ConnectAsync(CancellationToken.None);
            var enlisted = EnlistedTransaction.Join(
                transaction,
                new Session(cluster, new ConnectionMemory()),
                Session.TimeoutOf(5)
            );
            await cluster.LeaveAsync();
            connection.EnlistTransaction(transaction);
            await connection.SendAsync("INSERT INTO t VALUES (1)", CancellationToken.None);

            // Transaction.Commit would block the simulation's only thread, so it only collects the outcome.
            Task commit = enlisted.EndAsync(isCommit: true);
            await world.DelayAsync(10);
            world.CutOff();
            await commit;
            Exception doubt = Assert.Throws<TransactionInDoubtException>(transaction.Commit);

            world.Heal();
            WriteId write = Assert.IsType<GraftSqlException>(doubt.InnerException).UnknownWrite!.Value;
            Assert.True(await connection.HasTakenEffectAsync(write, CancellationToken.None));
        });

    private static TransactionScope NewScope() =>
        new(TransactionScopeOption.Required, TimeSpan.Zero, TransactionScopeAsyncFlowOption.Enabled);
}
