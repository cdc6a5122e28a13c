using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Using a transaction after it has completed reports its outcome.</summary>
public sealed class TransactionEndTests(SharedServer server)
{
    [Theory]
    [InlineData("ROLLBACK")]
    [InlineData("COMMIT")]
    public void A_transaction_completed_by_SQL_rejects_further_statements(string end)
    {
        using GraftConnection connection = server.Open();
        string table = $"ended_by_{end}";
        connection.Run($"CREATE TABLE {table}(n)");
        using GraftTransaction transaction = connection.BeginTransaction();
        connection.Run($"INSERT INTO {table} VALUES (1)");
        connection.Run(end);

        var ended = Assert.Throws<InvalidOperationException>(() => connection.Run($"INSERT INTO {table} VALUES (2)"));

        Assert.Equal("This GraftTransaction has completed; it is no longer usable.", ended.Message);
        using GraftConnection other = server.Open();
        Assert.Equal(end == "COMMIT" ? 1L : 0L, other.Ask($"SELECT count(*) FROM {table}"));
    }

    [Theory]
    [InlineData("ROLLBACK")]
    [InlineData("COMMIT")]
    [InlineData("INSERT INTO {0} VALUES (8)")]
    public void A_script_that_fails_in_its_own_transaction_leaves_it_as_SQLite_does(string next)
    {
        using GraftConnection graft = server.Open();
        using SqliteConnection local = LocalSqlite.Open();
        string table = $"midway_{next.Length}";

        string[] told =
        [
            .. new DbConnection[] { local, graft }.Select(connection =>
            {
                connection.Execute($"CREATE TABLE {table}(n INTEGER PRIMARY KEY)");
                string insert = $"INSERT INTO {table} VALUES";
                string first = Outcome.Of(() =>
                    connection.Execute($"BEGIN; {insert} (1); {insert} (1); {insert} (2); COMMIT")
                );
                string second = Outcome.Of(() => connection.Execute(string.Format(null, next, table)));
                string rows = Outcome.Of(() =>
                    connection.ExecuteScalar<string>($"SELECT group_concat(n) FROM {table}")
                );
                string third = Outcome.Of(() => connection.Execute("COMMIT") >= 0);
                return string.Join('\n', first, second, rows, third);
            }),
        ];

        Assert.Equal(told[0], told[1]);
    }

    [Fact]
    public async Task Cancelling_a_script_rolls_back_the_transaction_it_began()
    {
        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        await using GraftConnection connection = server.Open("Default Timeout=0");
        await using GraftCommand command = connection.CreateCommand();
        command.CommandText = $"BEGIN; CREATE TABLE left_behind(n); SELECT 1; {Endless}; ROLLBACK";

        Task<int> running = command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
        command.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM sqlite_schema WHERE name = 'left_behind'"));
    }

    /// <summary>The response to the commit is lost, and all nodes are unreachable for a while.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_retried_commit_reports_the_outcome_of_the_first(bool isCommit) =>
        DataWorld.Play(async world =>
        {
            world.FlushTime = TimeSpan.FromMilliseconds(20);
            GraftDataSource source = world.Connect();
            await using GraftConnection connection = await source.OpenConnectionAsync(CancellationToken.None);
            await connection.SendAsync("CREATE TABLE booked(n)", CancellationToken.None);

            // The second write opens a session, so the commit needs only its own log entry.
            await connection.SendAsync("DELETE FROM booked", CancellationToken.None);
            GraftTransaction transaction = await connection.BeginTransactionAsync(CancellationToken.None);
            await connection.SendAsync("INSERT INTO booked VALUES (1)", CancellationToken.None);

            Task commit = transaction.CommitAsync(CancellationToken.None);
            await world.DelayAsync(10);
            world.CutOff();
            GraftSqlException first = await Assert.ThrowsAsync<GraftSqlException>(() => commit);
            GraftSqlException second = await Assert.ThrowsAsync<GraftSqlException>(() =>
                transaction.CommitAsync(CancellationToken.None)
            );
            GraftSqlException third = await Assert.ThrowsAsync<GraftSqlException>(() =>
                transaction.RollbackAsync(CancellationToken.None)
            );
            Assert.Equal([true, true, true], new[] { first, second, third }.Select(each => each.IsOutcomeUnknown));

            world.Heal();
            if (isCommit)
            {
                await transaction.CommitAsync(CancellationToken.None);
            }
            else
            {
                GraftSqlException late = await Assert.ThrowsAsync<GraftSqlException>(() =>
                    transaction.RollbackAsync(CancellationToken.None)
                );
                Assert.Contains("the transaction has been committed", late.Message, StringComparison.Ordinal);
            }

            Assert.Equal(1L, await connection.FetchAsync("SELECT count(*) FROM booked", CancellationToken.None));
        });
}
