namespace Graft.Sqlite.Tests;

/// <summary>Tests inserts by a transaction into a table whose columns change in the meantime.</summary>
public sealed class ChangedTableTests
{
    private const string Schema = """
        CREATE TABLE t(a TEXT, b TEXT);
        CREATE TABLE keyed(id INTEGER PRIMARY KEY, a);
        CREATE TABLE log(a);
        INSERT INTO t VALUES ('old a', 'old b');
        INSERT INTO keyed VALUES (7, 'seven');
        """;

    /// <summary>Each case is a request of several statements, which must behave as in SQLite.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("DROP TABLE t", "CREATE TABLE t(b TEXT, a TEXT)", "INSERT INTO t VALUES ('b', 'a')")]
    [InlineData("ALTER TABLE t DROP COLUMN a", "ALTER TABLE t ADD COLUMN a", "INSERT INTO t VALUES ('b', 'a')")]
    [InlineData("ALTER TABLE t RENAME COLUMN a TO c", "INSERT INTO t VALUES ('c', 'b')")]
    [InlineData("ALTER TABLE t ADD COLUMN c DEFAULT 5", "INSERT INTO t VALUES ('a', 'b', 'c')")]
    [InlineData("INSERT INTO t VALUES (1, 2)", "ALTER TABLE t ADD COLUMN c", "INSERT INTO t VALUES (1, 2)")]
    [InlineData("INSERT INTO t VALUES (1, 2)", "ALTER TABLE t RENAME a TO c", "INSERT INTO t VALUES (1, 2)")]
    [InlineData("ALTER TABLE t RENAME TO u", "ALTER TABLE log RENAME TO t", "INSERT INTO t VALUES ('log')")]
    [InlineData(
        "DROP TABLE t",
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a)",
        "INSERT INTO t VALUES (NULL, 1), (NULL, 2)"
    )]
    [InlineData(
        "DROP TABLE keyed",
        "CREATE TABLE keyed(a INTEGER, id INTEGER PRIMARY KEY)",
        "INSERT INTO keyed VALUES (NULL, 5), (NULL, NULL)"
    )]
    [InlineData(
        "DROP TABLE keyed",
        "CREATE TABLE keyed(id PRIMARY KEY, a) WITHOUT ROWID",
        "INSERT INTO keyed VALUES (1, 2)"
    )]
    [InlineData("DROP TABLE t", "CREATE TABLE t(a, twice AS (a * 2), b)", "INSERT INTO t VALUES (1, 2)")]
    [InlineData(
        "DROP TABLE t",
        "CREATE VIEW t AS SELECT a AS x FROM log",
        "CREATE TRIGGER through INSTEAD OF INSERT ON t BEGIN INSERT INTO log VALUES (new.x); END",
        "INSERT INTO t VALUES ('through')"
    )]
    [InlineData("DROP TABLE t", "CREATE VIRTUAL TABLE t USING fts5(x, y, z)", "INSERT INTO t VALUES (1, 2, 3)")]
    [InlineData(
        "CREATE TRIGGER more AFTER INSERT ON keyed WHEN new.a<>0 BEGIN INSERT INTO keyed(a) VALUES (0); END",
        "INSERT INTO keyed(a) VALUES (1), (2)"
    )]
    [InlineData("PRAGMA defer_foreign_keys=ON", "INSERT INTO keyed(a) VALUES (1)")]
    public async Task An_insert_uses_the_tables_current_columns(params string[] script)
    {
        await using TestDatabase database = await OpenAsync();
        await using TestDatabase plain = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await BeginAsync(database, share);
        var request = new SqlRequest([.. script.Select(static sql => new SqlStatement(sql))]);
        SqlAnswer expected = (await plain.ExecuteAsync(request))[0];

        string told = transaction.Execute(request);

        Assert.Equal(string.Join('\n', expected.Results.Select(TestDatabase.Text)), told);
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal(await plain.DigestAsync(), await database.DigestAsync());
    }

    [Fact]
    public async Task A_schema_change_undone_by_a_savepoint_is_ignored()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await BeginAsync(database, share);

        transaction.Execute(
            new SqlRequest([
                new("SAVEPOINT s"),
                new("DROP TABLE t"),
                new("CREATE TABLE t(b, a)"),
                new("INSERT INTO t VALUES (2, 1)"),
                new("ROLLBACK TO s"),
                new("INSERT INTO t VALUES (1, 2)"),
            ])
        );

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("'old a'|'old b'\n'1'|'2'", await database.RowsAsync("SELECT a, b FROM t"));
    }

    /// <summary>The new row still gets a reserved ID, so other transactions can insert too.</summary>
    [Fact]
    public async Task Rows_still_get_distinct_ids_after_a_schema_change()
    {
        await using TestDatabase database = await OpenAsync();
        var ids = new GeneratedIds();
        using IdShare first = ids.Open(1);
        using IdShare second = ids.Open(2);
        using TestTransaction one = await BeginAsync(database, first);
        using TestTransaction two = await BeginAsync(database, second);

        one.Execute(new SqlRequest([new("CREATE TABLE more(x)"), new("INSERT INTO keyed(a) VALUES (1)")]));
        two.Execute("INSERT INTO keyed(a) VALUES (2)");

        Assert.Equal("", await two.CommitAsync());
        Assert.Equal("", await one.CommitAsync());
        Assert.Equal("7|'seven'\n8|1\n9|2", await database.RowsAsync("SELECT * FROM keyed"));
    }

    /// <summary>Another client changes the columns between the INSERT and the COMMIT.</summary>
    [Fact]
    public async Task OtherColumnsAtTheCommitAreAConflictAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await BeginAsync(database, share);
        transaction.Execute("INSERT INTO t VALUES ('a', 'b')");
        await database.ExecuteAsync("DROP TABLE t; CREATE TABLE t(b TEXT, a TEXT)");

        Assert.StartsWith("517", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("", await database.RowsAsync("SELECT * FROM t"));
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        return database;
    }

    private static Task<TestTransaction> BeginAsync(TestDatabase database, IdShare? ids) =>
        TestTransaction.BeginAsync(database, head => head with { Ids = ids });
}
