namespace Graft.Sqlite.Tests;

/// <summary>Tests statements for which SQLite runs nested statements, which also go through the authorizer.</summary>
public sealed class InnerStatementTests
{
    private const string Schema = """
        CREATE TABLE t(a); INSERT INTO t VALUES (1), (2);
        CREATE TABLE s(a INT) STRICT; INSERT INTO s VALUES (1);
        CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, t REFERENCES p(id)); CREATE INDEX i ON t(a);
        CREATE VIRTUAL TABLE f5 USING fts5(a, prefix='1 2'); INSERT INTO f5 VALUES ('one');
        CREATE VIRTUAL TABLE f4 USING fts4(a); INSERT INTO f4 VALUES ('one');
        CREATE VIRTUAL TABLE outer5 USING fts5(a, content='t');
        CREATE VIRTUAL TABLE r USING rtree(id, x0, x1, +note); INSERT INTO r VALUES (1, 1, 2, 'n');
        """;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("ALTER TABLE t ADD COLUMN state TEXT NOT NULL DEFAULT 'new' CHECK(state IN ('new','old'))")]
    [InlineData("ALTER TABLE t ADD COLUMN b INT CHECK(b>0)")]
    [InlineData("ALTER TABLE t ADD COLUMN c INT NOT NULL AS (a+1)")]
    [InlineData("ALTER TABLE s ADD COLUMN b TEXT DEFAULT 'x'")]
    [InlineData("ALTER TABLE t RENAME COLUMN a TO z")]
    [InlineData("ALTER TABLE t RENAME TO z")]
    [InlineData("ALTER TABLE p DROP COLUMN t")]
    [InlineData("ALTER TABLE t ALTER COLUMN a SET NOT NULL")]
    [InlineData("ALTER TABLE t ADD CONSTRAINT c CHECK (a>0)")]
    [InlineData("ALTER TABLE t ADD CONSTRAINT c CHECK (a>0); ALTER TABLE t DROP CONSTRAINT c")]
    [InlineData("ALTER TABLE f5 RENAME TO g")]
    [InlineData("ALTER TABLE f4 RENAME TO g")]
    [InlineData("ALTER TABLE r RENAME TO g")]
    [InlineData("CREATE TABLE z AS SELECT * FROM t")]
    [InlineData("DROP TABLE p")]
    [InlineData("DROP TABLE f5; DROP TABLE f4; DROP TABLE r")]
    [InlineData("ANALYZE; ANALYZE t; REINDEX; REINDEX i; REINDEX NOCASE")]
    [InlineData("INSERT INTO f5(f5) VALUES ('integrity-check'), ('optimize'), ('rebuild')")]
    [InlineData("INSERT INTO f5(f5, rank) VALUES ('integrity-check', 1), ('merge', 4), ('rank', 'bm25(2.0)')")]
    [InlineData("INSERT INTO f4(f4) VALUES ('integrity-check'), ('optimize'), ('rebuild'), ('merge=4,4')")]
    [InlineData("INSERT INTO outer5(outer5) VALUES ('rebuild'), ('integrity-check')")]
    [InlineData("CREATE VIRTUAL TABLE v USING fts5vocab(f5, row); SELECT * FROM v; DROP TABLE v")]
    [InlineData("CREATE VIRTUAL TABLE v USING fts4aux(f4); SELECT * FROM v; DROP TABLE v")]
    [InlineData("SELECT snippet(f5, 0, '[', ']', '', 4) FROM f5 WHERE f5 MATCH 'one'; SELECT rtreecheck('r')")]
    public async Task Nested_statements_run_by_sqlite_are_allowed(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);

        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Fact]
    public async Task An_added_column_is_validated_against_existing_rows()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        Assert.Equal(
            "error 1: CHECK constraint failed",
            TestDatabase.Text(await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b DEFAULT 0 CHECK(b>0)"))
        );
        Assert.Equal(
            "error 1: NOT NULL constraint failed",
            TestDatabase.Text(await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b NOT NULL AS (nullif(a, 2))"))
        );
        Assert.Equal("1|2", (await database.RowsAsync("SELECT a FROM t")).Replace('\n', '|'));

        // The check is allowed only as part of ALTER TABLE.
        Assert.Contains(
            "PRAGMA quick_check isn't allowed",
            TestDatabase.Text(await database.ExecuteAsync("SELECT * FROM pragma_quick_check")),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// The check takes time proportional to the row count, and a request may contain many such statements.
    /// </summary>
    [Fact]
    public async Task Validating_existing_rows_costs_steps()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)"
                + " INSERT INTO t SELECT i FROM n"
        );

        long plain = (await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b")).Steps;
        long priced = (await database.ExecuteAsync("ALTER TABLE t ADD COLUMN c CHECK(c>0)")).Steps;

        int rows = 50_000 / RuleSets.Newest.StepsOfUpkeep;
        Assert.InRange(priced - plain, 3 * rows, 30 * rows);
    }

    /// <summary>A function's flags determine where it may be used.</summary>
    [Fact]
    public async Task Functions_have_the_same_flags_as_sqlites_built_ins()
    {
        const string Flags = "SELECT name, narg, type, flags & 0x200800 FROM pragma_function_list";
        await using TestDatabase database = await TestDatabase.OpenAsync();
        using SqliteConnection plain = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        foreach (
            string sql in new[]
            {
                "CREATE TABLE u(a, b AS (a LIKE 'x%'), c AS (a GLOB 'y*' AND a LIKE 'z!%' ESCAPE '!'))",
                "CREATE INDEX i ON u(a) WHERE a LIKE 'x%' AND substr(a, 2) LIKE 'y%'",
                "CREATE TABLE other(a)",
            }
        )
        {
            Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);
            Assert.Equal("1", await database.RowsAsync("SELECT 1"));
            Assert.Equal("", await database.RowsAsync("SELECT b FROM u"));
        }

        string[] expected = Rows(plain, Flags);
        string[] found = (await database.RowsAsync(Flags)).Split('\n');
        Assert.Empty(expected.Except(found));
    }

    private static string[] Rows(SqliteConnection connection, string sql)
    {
        using SqliteStatement statement = connection.Prepare(sql);
        var rows = new List<string>();
        while (statement.StepOrThrow())
        {
            IEnumerable<int> columns = Enumerable.Range(0, statement.ColumnCount);
            rows.Add(string.Join('|', columns.Select(column => statement.Value(column))));
        }

        return [.. rows];
    }
}
