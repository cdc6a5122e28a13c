namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests statements with an expected row count, which applications use for optimistic concurrency checks.
/// </summary>
public sealed class RowCountTests
{
    private const string People =
        "CREATE TABLE people(id INTEGER PRIMARY KEY, name UNIQUE, version INT);"
        + "INSERT INTO people VALUES (1, 'ada', 1), (2, 'grace', 1)";

    private const string Update = "UPDATE people SET name=name || '!', version=2 WHERE id=? AND version=?";

    [Fact]
    public async Task A_row_that_another_has_changed_undoes_the_whole_request()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await ExecuteAsync(database, Expecting(1, Update, 1, 1), Expecting(1, Update, 2, 7));

        SqlFailure failure = Assert.IsType<SqlFailure>(answer.Results[^1]);
        Assert.Equal((1, new SqlRowCountMismatch(1, 0)), (failure.Item, failure.RowCountMismatch));
        Assert.Equal("'ada'\n'grace'", await database.RowsAsync("SELECT name FROM people"));
    }

    [Fact]
    public async Task A_request_with_the_rows_that_it_expects_takes_effect()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await ExecuteAsync(
            database,
            Expecting(1, Update, 1, 1),
            Expecting(0, Update, 1, 1),
            Expecting(2, "SELECT id FROM people"),
            new SqlStatement("DELETE FROM people WHERE id=9")
        );

        Assert.Null(answer.FirstFailure);
        Assert.Equal("'ada!'\n'grace'", await database.RowsAsync("SELECT name FROM people ORDER BY id"));
    }

    /// <summary>SQLite counts no changes for a view, but it does return the rows.</summary>
    [Theory]
    [InlineData("UPDATE people SET version=3 WHERE version=1 RETURNING id", 2)]
    [InlineData("UPDATE people SET version=3 WHERE version=2 RETURNING id", 0)]
    [InlineData("UPDATE shown SET version=3 RETURNING version", 2)]
    [InlineData("INSERT INTO people VALUES (1, 'x', 1) ON CONFLICT(id) DO NOTHING", 0)]
    [InlineData("DELETE FROM people", 2)]
    [InlineData("CREATE TABLE t(a)", 0)]
    public async Task The_count_is_the_returned_rows_or_else_the_changed_rows(string sql, long rows)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            """
            CREATE VIEW shown AS SELECT id, version FROM people;
            CREATE TRIGGER r INSTEAD OF UPDATE ON shown BEGIN
                UPDATE people SET version=new.version WHERE id=new.id;
            END
            """
        );

        SqlAnswer other = await ExecuteAsync(database, Expecting(rows + 1, sql));
        SqlAnswer same = await ExecuteAsync(database, Expecting(rows, sql));

        Assert.Equal(new SqlRowCountMismatch(rows + 1, rows), other.FirstFailure?.RowCountMismatch);
        Assert.Null(same.FirstFailure);
    }

    [Fact]
    public async Task Any_other_error_undoes_the_request_too()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await ExecuteAsync(
            database,
            Expecting(1, Update, 1, 1),
            new SqlStatement("INSERT INTO people VALUES (3, 'grace', 1)")
        );

        Assert.Equal(2067, answer.FirstFailure?.Code);
        Assert.Null(answer.FirstFailure?.RowCountMismatch);
        Assert.Equal("'ada'\n'grace'", await database.RowsAsync("SELECT name FROM people"));
    }

    [Fact]
    public async Task The_expected_count_applies_to_each_statement_in_the_sql()
    {
        await using TestDatabase database = await OpenAsync();
        SqlStatement text = Expecting(1, "UPDATE people SET version=2 WHERE id=1; UPDATE people SET version=2");

        SqlAnswer answer = await ExecuteAsync(database, text);

        Assert.Equal(new SqlRowCountMismatch(1, 2), answer.FirstFailure?.RowCountMismatch);
        Assert.Equal([1, 1], text.Split().Select(static each => each.ExpectedRowCount));
    }

    [Fact]
    public async Task In_an_interactive_transaction_a_mismatch_undoes_only_the_call()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction open = await TestTransaction.BeginAsync(database);
        open.Execute("INSERT INTO people VALUES (3, 'mary', 1)");

        SqlAnswer answer = Call(open, Expecting(1, Update, 3, 1), Expecting(1, Update, 2, 7));
        SqlAnswer next = Call(
            open,
            Expecting(1, Update, 2, 1),
            Expecting(1, "INSERT INTO people(name) VALUES ('joan')")
        );

        Assert.Null(answer.Refusal);
        Assert.Equal(new SqlRowCountMismatch(1, 0), answer.FirstFailure?.RowCountMismatch);
        Assert.Null(next.FirstFailure);
        Assert.Equal("", await open.CommitAsync());
        Assert.Equal(
            "1|'ada'\n2|'grace!'\n3|'mary'\n4|'joan'",
            await database.RowsAsync("SELECT id, name FROM people ORDER BY id")
        );
    }

    /// <summary>
    /// Undoing the call would release the client's savepoint, or the client's rollback would undo the call.
    /// </summary>
    [Fact]
    public async Task A_call_with_expected_counts_rejects_savepoint_statements()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction open = await TestTransaction.BeginAsync(database);
        open.Execute("SAVEPOINT a");

        SqlAnswer answer = Call(open, Expecting(1, Update, 1, 1), new SqlStatement("ROLLBACK TO a"));

        Assert.Equal(SqlErrors.Standard.SavepointWithRowCounts, answer.FirstFailure?.Message);
        Assert.Equal("changed 0 last 0", open.Execute("RELEASE a"));
        Assert.Equal("'ada'\n'grace'", open.Execute("SELECT name FROM people"));
    }

    /// <summary>First-release nodes reject it this way, and all nodes must return the same result.</summary>
    [Fact]
    public async Task Rule_set_1_rejects_an_expected_count_as_a_malformed_command()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        SqlAnswer answer = await ExecuteAsync(database, Expecting(0, "CREATE TABLE t(a)"));

        Assert.Equal("Expected the flags of a command, found 0x07.", answer.Refusal?.Message);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='t'"));
    }

    [Fact]
    public void An_expected_count_is_rejected_on_a_query_or_if_negative()
    {
        Assert.Throws<ArgumentException>(() => SqlWire.Encode(new SqlQuery([Expecting(1, "SELECT 1")])));
        Assert.Throws<ArgumentOutOfRangeException>(static () => Expecting(-1, "SELECT 1"));
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(People)).FirstFailure);
        return database;
    }

    private static SqlStatement Expecting(long rows, string sql, params long[] values) =>
        TestDatabase.Statement(sql, [.. values.Select(SqlValue.FromInteger)]) with
        {
            ExpectedRowCount = rows,
        };

    /// <summary>A released rule set that ignored the flag would commit the request.</summary>
    [Fact]
    public async Task Rule_set_7_rejects_a_dry_run_as_a_malformed_command()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Seventh,
            }
        );
        var request = new SqlRequest([new SqlStatement("CREATE TABLE t(a)")]) { IsDryRun = true };

        SqlAnswer answer = (await database.ExecuteAsync(request))[0];

        Assert.Equal("Expected the flags of a command, found 0x0a.", answer.Refusal?.Message);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='t'"));
    }

    private static async Task<SqlAnswer> ExecuteAsync(TestDatabase database, params SqlStatement[] statements) =>
        (await database.ExecuteAsync(new SqlRequest(statements)))[0];

    private static SqlAnswer Call(TestTransaction open, params SqlStatement[] statements) =>
        SqlWire.DecodeAnswer(open.Run.Call(SqlCommandCodec.EncodeCall(new SqlRequest(statements))));
}
