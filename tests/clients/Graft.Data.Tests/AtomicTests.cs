namespace Graft.Data.Tests;

/// <summary>Tests which commands are atomic, and which statement a failure identifies.</summary>
public sealed class AtomicTests(SharedServer server)
{
    [Fact]
    public void A_multi_statement_command_outside_a_transaction_is_atomic()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE whole(n UNIQUE)");

        var failed = Assert.Throws<GraftSqlException>(() =>
            connection.Run("INSERT INTO whole VALUES (1); INSERT INTO whole VALUES (1)")
        );

        Assert.Equal((1, 2067), (failed.StatementIndex, failed.SqliteExtendedErrorCode));
        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM whole"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_unexpected_row_count_rolls_back_the_command(bool isInTransaction)
    {
        using GraftConnection connection = server.Open();
        connection.Run($"CREATE TABLE counts{isInTransaction}(n); INSERT INTO counts{isInTransaction} VALUES (1), (1)");
        using GraftTransaction? transaction = isInTransaction ? connection.BeginTransaction() : null;
        using GraftCommand command = connection.CreateCommand();
        command.CommandText =
            $"DELETE FROM counts{isInTransaction}; UPDATE counts{isInTransaction} SET n = 2 WHERE n = 3";
        command.ExpectedRowCounts = [null, 1];

        var failed = Assert.Throws<GraftSqlException>(() => command.ExecuteNonQuery());

        Assert.Equal(new RowCountMismatch(1, 1, 0), failed.RowCountMismatch);
        Assert.Equal(2L, connection.Ask($"SELECT count(*) FROM counts{isInTransaction}"));
        command.ExpectedRowCounts = [2, 0];
        Assert.Equal(2, command.ExecuteNonQuery());
        transaction?.Commit();
        Assert.Equal(0L, connection.Ask($"SELECT count(*) FROM counts{isInTransaction}"));
    }

    [Fact]
    public void An_empty_list_makes_a_command_of_a_transaction_all_or_nothing()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE listed(n UNIQUE)");
        using GraftTransaction transaction = connection.BeginTransaction();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = "INSERT INTO listed VALUES (1); INSERT INTO listed VALUES (1)";
        command.ExpectedRowCounts = [];

        Assert.Equal(1, Assert.Throws<GraftSqlException>(() => command.ExecuteNonQuery()).StatementIndex);
        Assert.Equal(0L, connection.Ask("SELECT count(*) FROM listed"));

        // Without the list, SQLite's rules apply: earlier statements keep their effect.
        command.ExpectedRowCounts = null;
        Assert.Throws<GraftSqlException>(() => command.ExecuteNonQuery());
        Assert.Equal(1L, connection.Ask("SELECT count(*) FROM listed"));
    }

    [Fact]
    public void A_batch_is_atomic_and_identifies_the_command_that_fails()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE batched(n UNIQUE, text)");
        using GraftBatch batch = connection.CreateBatch();
        for (int n = 0; n < 3; n++)
        {
            GraftBatchCommand insert = batch.BatchCommands.Add("INSERT INTO batched VALUES ($n, $text)");
            insert.Parameters.AddWithValue("$n", n);
            insert.Parameters.AddWithValue("$text", $"row {n}");
        }

        batch.BatchCommands.Add("SELECT text FROM batched WHERE n = 2");
        Assert.Equal("row 2", batch.ExecuteScalar());
        Assert.Equal([1, 1, 1, -1], batch.BatchCommands.Select(static command => command.RecordsAffected));

        batch.BatchCommands[0].Parameters[0].Value = 7;
        var failed = Assert.Throws<GraftSqlException>(() => batch.ExecuteNonQuery());
        Assert.Same(batch.BatchCommands[1], failed.BatchCommand);
        Assert.Equal(3L, connection.Ask("SELECT count(*) FROM batched"));
    }

    [Fact]
    public void Transactions_may_be_written_as_SQL()
    {
        using GraftConnection connection = server.Open();
        using GraftConnection other = server.Open();
        connection.Run("CREATE TABLE typed(n)");

        connection.Run("BEGIN IMMEDIATE");
        connection.Run("INSERT INTO typed VALUES (1)");
        Assert.Equal(1L, connection.Ask("SELECT count(*) FROM typed"));
        Assert.Equal(0L, other.Ask("SELECT count(*) FROM typed"));
        connection.Run("COMMIT");
        connection.Run("BEGIN; INSERT INTO typed VALUES (2); COMMIT;");
        connection.Run("BEGIN; INSERT INTO typed VALUES (3); ROLLBACK;");

        Assert.Equal(2L, other.Ask("SELECT count(*) FROM typed"));
        Assert.Throws<GraftSqlException>(() => connection.Run("COMMIT"));
    }

    [Fact]
    public void Foreign_keys_are_switched_for_a_connection_as_in_SQLite()
    {
        using GraftConnection connection = server.Open("Foreign Keys=False");
        using GraftConnection strict = server.Open();
        connection.Run("CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE child(p REFERENCES parent)");

        Assert.Equal(0L, connection.Ask("PRAGMA foreign_keys"));
        Assert.Equal(
            787,
            Assert.Throws<GraftSqlException>(() => strict.Run("INSERT INTO child VALUES (7)")).SqliteExtendedErrorCode
        );
        strict.Run(
            "PRAGMA foreign_keys = OFF; INSERT INTO child VALUES (7); DELETE FROM child; PRAGMA foreign_keys = ON;"
        );
        Assert.Equal(1L, strict.Ask("PRAGMA foreign_keys"));
        Assert.Throws<GraftSqlException>(() => strict.Run("INSERT INTO child VALUES (7)"));
    }

    [Fact]
    public void A_transaction_that_rebuilds_a_table_keeps_the_rows_that_reference_it()
    {
        using GraftConnection connection = server.Open("Foreign Keys=True");
        connection.Run(
            "CREATE TABLE shelf(id INTEGER PRIMARY KEY); CREATE TABLE shelved(s REFERENCES shelf ON DELETE CASCADE); "
                + "INSERT INTO shelf VALUES (1); INSERT INTO shelved VALUES (1)"
        );

        using GraftTransaction transaction = connection.BeginTransaction();
        connection.Run("CREATE TABLE new_shelf(id INTEGER PRIMARY KEY); INSERT INTO new_shelf SELECT * FROM shelf");
        connection.Run("DROP TABLE shelf");
        Assert.Equal(1L, connection.Ask("SELECT count(*) FROM shelved"));
        Assert.Equal(1L, connection.Ask("PRAGMA foreign_keys"));
        connection.Run("ALTER TABLE new_shelf RENAME TO shelf");
        transaction.Commit();

        Assert.Equal(1L, connection.Ask("SELECT count(*) FROM shelved"));
    }

    [Fact]
    public async Task A_conflict_has_a_code_and_is_transient()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftConnection one = server.Open();
        await using GraftConnection other = server.Open();
        one.Run("CREATE TABLE disputed(n); INSERT INTO disputed VALUES (1)");
        await using GraftTransaction transaction = await one.BeginTransactionAsync(
            System.Data.IsolationLevel.Snapshot,
            cancellation
        );
        Assert.Equal(1L, one.Ask("SELECT n FROM disputed"));
        one.Run("UPDATE disputed SET n = 2");
        other.Run("UPDATE disputed SET n = 3");

        var failed = await Assert.ThrowsAsync<GraftSqlException>(() => transaction.CommitAsync(cancellation));

        Assert.Equal((5, 517, true), (failed.SqliteErrorCode, failed.SqliteExtendedErrorCode, failed.IsTransient));
        await transaction.RollbackAsync(cancellation);
        Assert.Equal(3L, one.Ask("SELECT n FROM disputed"));
    }
}
