namespace Graft.Data.Tests;

public sealed class CommandTests(SharedServer server)
{
    [Fact]
    public void A_command_writes_and_reads()
    {
        using GraftConnection connection = server.Open();

        Assert.Equal(0, connection.Run("CREATE TABLE a_command(id INTEGER PRIMARY KEY, name TEXT)"));
        Assert.Equal(
            2,
            connection.Run("INSERT INTO a_command(name) VALUES (@one), ($two)", ("@one", "ann"), ("two", "bob"))
        );

        using GraftCommand command = connection.CreateCommand();
        command.CommandText = "SELECT id, name FROM a_command ORDER BY id";
        using GraftDataReader reader = command.ExecuteReader();
        Assert.True(reader.Read());
        Assert.Equal((1L, "ann"), (reader.GetInt64(0), reader.GetString(1)));
        Assert.True(reader.Read());
        Assert.Equal("bob", reader["name"]);
        Assert.False(reader.Read());
        Assert.Equal(-1, reader.RecordsAffected);
    }

    [Fact]
    public void A_command_may_return_several_results()
    {
        using GraftConnection connection = server.Open();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = """
            CREATE TABLE several(id INTEGER PRIMARY KEY, n);
            INSERT INTO several(n) VALUES (7), (8) RETURNING id;
            UPDATE several SET n = n + 1;
            SELECT sum(n) AS total, changes() FROM several;
            """;

        using GraftDataReader reader = command.ExecuteReader();

        Assert.True(reader.Read());
        Assert.True(reader.Read());
        Assert.Equal(2, reader.GetInt64(0));
        Assert.True(reader.NextResult());
        Assert.True(reader.Read());
        Assert.Equal((17L, 2L), (reader.GetInt64(0), reader.GetInt64(1)));
        Assert.Equal("total", reader.GetName(0));
        Assert.False(reader.NextResult());
        Assert.Equal(4, reader.RecordsAffected);
    }

    [Fact]
    public void Each_statement_of_a_command_binds_its_parameters()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE finds(a, b)");

        connection.Run(
            "INSERT INTO finds VALUES (@p0, $p1); INSERT INTO finds VALUES (@p2, @p0);"
                + "UPDATE finds SET b = @p2 WHERE a = @p0",
            ("p0", 1),
            ("$p1", 2),
            ("@p2", 3)
        );

        Assert.Equal("1 3, 3 1", connection.Ask("SELECT group_concat(a || ' ' || b, ', ') FROM finds"));
    }

    [Fact]
    public void A_connection_tracks_its_last_rowid_and_change_count()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE remembers(id INTEGER PRIMARY KEY, n)");
        connection.Run("INSERT INTO remembers VALUES (41, 1), (42, 2)");

        Assert.Equal(42L, connection.Ask("SELECT last_insert_rowid()"));
        Assert.Equal(2L, connection.Ask("SELECT changes()"));

        using GraftCommand command = connection.CreateCommand();
        command.CommandText = "SELECT last_insert_rowid(), 1 AS one";
        using GraftDataReader reader = command.ExecuteReader();
        Assert.Equal("last_insert_rowid()", reader.GetName(0));
    }

    [Theory]
    [InlineData("\n    SELECT last_insert_rowid();\n")]
    [InlineData("/* which? */ SELECT last_insert_rowid()")]
    [InlineData(" ; SELECT last_insert_rowid(); -- that one")]
    public void The_last_rowid_query_may_follow_whitespace_and_comments(string question)
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE IF NOT EXISTS asked_oddly(id INTEGER PRIMARY KEY)");
        connection.Run("INSERT OR REPLACE INTO asked_oddly VALUES (43)");

        Assert.Equal(43L, connection.Ask(question));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_update_leaves_the_last_rowid_unchanged(bool isInTransaction)
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE IF NOT EXISTS updated(id INTEGER PRIMARY KEY, n)");
        connection.Run("INSERT OR REPLACE INTO updated VALUES (44, 1)");
        using GraftTransaction? transaction = isInTransaction ? connection.BeginTransaction() : null;

        Assert.Equal(44L, connection.Ask("UPDATE updated SET n = 2 WHERE id = 44; SELECT last_insert_rowid()"));
        Assert.Equal(44L, connection.Ask("SELECT last_insert_rowid() WHERE changes() = 1"));
        Assert.Equal(45L, connection.Ask("INSERT OR REPLACE INTO updated VALUES (45, 1); SELECT last_insert_rowid()"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_last_rowid_advances_within_an_insert(bool isInTransaction)
    {
        using GraftConnection connection = server.Open();
        connection.Run("DROP TABLE IF EXISTS chain; CREATE TABLE chain(id INTEGER PRIMARY KEY, parent)");
        connection.Run("INSERT INTO chain VALUES (40, 0)");
        using GraftTransaction? transaction = isInTransaction ? connection.BeginTransaction() : null;

        connection.Run("INSERT INTO chain(parent) VALUES (last_insert_rowid()), (last_insert_rowid())");
        connection.Run("INSERT INTO chain(parent) SELECT last_insert_rowid() FROM chain LIMIT 2");

        // The last statement reads the table that it writes, so SQLite computes all rows before inserting the first.
        Assert.Equal("0 40 41 42 42", connection.Ask("SELECT group_concat(parent, ' ') FROM chain"));
    }

    [Fact]
    public void An_insert_with_a_large_result_sees_the_last_rowid()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE large_chain(id INTEGER PRIMARY KEY, parent)");
        connection.Run("INSERT INTO large_chain VALUES (40, 0)");

        connection.Run(
            "INSERT INTO large_chain(parent) VALUES (last_insert_rowid()), (last_insert_rowid()) "
                + "RETURNING zeroblob(600000)"
        );

        // RETURNING is implemented as a trigger, so SQLite computes all rows before inserting the first.
        Assert.Equal("0 40 40", connection.Ask("SELECT group_concat(parent, ' ') FROM large_chain"));
    }

    [Fact]
    public void A_trigger_evaluates_the_last_rowid_each_time()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE heard(id INTEGER PRIMARY KEY); CREATE TABLE heard_ids(id)");
        connection.Run(
            "CREATE TRIGGER tells AFTER INSERT ON heard BEGIN INSERT INTO heard_ids VALUES (last_insert_rowid()); END"
        );

        connection.Run("INSERT INTO heard VALUES (7)");
        connection.Run("INSERT INTO heard VALUES (9)");

        Assert.Equal("7 9", connection.Ask("SELECT group_concat(id, ' ') FROM heard_ids"));
        connection.Run("CREATE TABLE copied AS SELECT last_insert_rowid() AS id");
        Assert.Equal(9L, connection.Ask("SELECT id FROM copied"));
    }

    [Fact]
    public void A_transaction_is_seen_by_others_once_it_is_committed()
    {
        using GraftConnection one = server.Open();
        using GraftConnection other = server.Open();
        one.Run("CREATE TABLE seen(n)");
        using GraftTransaction transaction = one.BeginTransaction();
        one.Run("INSERT INTO seen VALUES (1)");
        transaction.Save("here");
        one.Run("INSERT INTO seen VALUES (2)");
        transaction.Rollback("here");

        Assert.Equal(1L, one.Ask("SELECT count(*) FROM seen"));
        Assert.Equal(0L, other.Ask("SELECT count(*) FROM seen"));
        transaction.Commit();
        Assert.Equal(1L, other.Ask("SELECT count(*) FROM seen"));
    }

    [Fact]
    public void An_error_has_the_codes_of_SQLite()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE codes(n UNIQUE)");
        connection.Run("INSERT INTO codes VALUES (1)");

        var failed = Assert.Throws<GraftSqlException>(() => connection.Run("INSERT INTO codes VALUES (1)"));

        Assert.Equal((19, 2067), (failed.SqliteErrorCode, failed.SqliteExtendedErrorCode));
        Assert.Equal("SQLite Error 19: 'UNIQUE constraint failed: codes.n'.", failed.Message);
        Assert.False(failed.IsTransient);
    }
}
