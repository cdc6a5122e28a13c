using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Schema introspection queries return the same results as plain SQLite, with Graft's internal tables hidden.
/// </summary>
public sealed class ReflectionTests
{
    private const string Schema = """
        CREATE TABLE customer(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL DEFAULT 'x',
          mail VARCHAR(80) COLLATE NOCASE UNIQUE, CHECK (name <> ''));
        CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INT REFERENCES customer(id) ON DELETE CASCADE,
          sum NUMERIC, twice AS (sum * 2) STORED);
        CREATE INDEX large ON orders(sum DESC) WHERE sum > 100;
        CREATE TABLE pair(a, b, PRIMARY KEY (a, b)) WITHOUT ROWID;
        CREATE VIEW paid AS SELECT sum FROM orders;
        CREATE VIEW tables(t) AS SELECT name FROM main.sqlite_master WHERE type='table' -- all of them
        ;
        CREATE VIEW first AS SELECT min(t) AS t FROM tables;
        CREATE VIEW numbered AS SELECT rowid > 0 AS n, name FROM sqlite_schema;
        CREATE TRIGGER t AFTER INSERT ON pair BEGIN DELETE FROM orders WHERE id=new.a; END;
        CREATE VIRTUAL TABLE text USING fts5(body);
        INSERT INTO customer(mail) VALUES ('a');
        INSERT INTO orders(sum) VALUES (1), (200);
        ANALYZE
        """;

    private static readonly string[] Questions =
    [
        // SQLAlchemy (lib/sqlalchemy/dialects/sqlite/base.py: get_schema_names to _get_table_pragma).
        "SELECT name FROM sqlite_master WHERE type='table' ORDER BY name",
        "SELECT name FROM \"main\".sqlite_master WHERE type='table' ORDER BY name",
        "SELECT name FROM sqlite_temp_master WHERE type='table' ORDER BY name",
        "SELECT name FROM sqlite_master WHERE type='view' ORDER BY name",
        "SELECT sql FROM  (SELECT * FROM sqlite_master UNION ALL   SELECT * FROM sqlite_temp_master) "
            + "WHERE name = 'paid' AND type='view'",
        "SELECT sql FROM \"main\".sqlite_master WHERE name = 'large' AND type = 'index'",
        "PRAGMA main.table_xinfo(\"orders\")",
        "PRAGMA temp.table_xinfo(\"orders\")",
        "PRAGMA main.foreign_key_list(\"orders\")",
        "PRAGMA main.index_list(\"customer\")",
        // Django (django/db/backends/sqlite3/introspection.py and operations.py).
        "SELECT name, type FROM sqlite_master WHERE type in ('table', 'view') "
            + "AND NOT name='sqlite_sequence' ORDER BY name",
        "SELECT sql FROM sqlite_master WHERE type='table' and name=\"customer\"",
        "SELECT sql, type FROM sqlite_master WHERE tbl_name = 'customer' AND type IN ('table', 'view')",
        "WITH tables AS (SELECT 'customer' name UNION SELECT sqlite_master.name FROM sqlite_master "
            + "JOIN tables ON (sql LIKE '%references ' || tables.name || '(%')) SELECT name FROM tables",
        // Rails (activerecord/lib/active_record/connection_adapters/sqlite3/schema_statements.rb).
        "SELECT name FROM sqlite_master WHERE name <> 'sqlite_sequence' AND type IN ('table','view')",
        "SELECT sql\nFROM sqlite_master\nWHERE name = 'large' AND type = 'index'\nUNION ALL\n"
            + "SELECT sql\nFROM sqlite_temp_master\nWHERE name = 'large' AND type = 'index'",
        // Entity Framework Core (src/EFCore.Sqlite.Core/Scaffolding/Internal/SqliteDatabaseModelFactory.cs).
        "SELECT COUNT(*) FROM \"sqlite_master\" WHERE \"name\" = 'geometry_columns' AND \"type\" = 'table'",
        "SELECT \"name\", \"type\" FROM \"sqlite_master\" WHERE \"type\" IN ('table', 'view') "
            + "AND instr(\"name\", 'sqlite_') <> 1",
        "SELECT \"name\", \"type\", \"notnull\", \"dflt_value\", \"hidden\" FROM pragma_table_xinfo('orders') "
            + "WHERE \"hidden\" IN (0, 2, 3) ORDER BY \"cid\"",
        "SELECT DISTINCT \"id\", \"table\", \"on_delete\" FROM pragma_foreign_key_list('orders') ORDER BY \"id\"",
        // Queries written by hand or by other tools.
        "SELECT count(*) FROM sqlite_master",
        "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY rowid",
        "SELECT s.name, s.rowid > 0 FROM main.sqlite_schema s WHERE s.oid IS NOT NULL",
        "SELECT sqlite_master.name FROM sqlite_master WHERE _rowid_ IN (SELECT rowid FROM sqlite_master)",
        "SELECT m.name, c.name FROM sqlite_master AS m, pragma_table_info(m.name) AS c ORDER BY m.name, c.cid",
        "SELECT a.name, b.name FROM sqlite_master a JOIN main.sqlite_master b USING (tbl_name) "
            + "WHERE a.type='table' AND b.type='index' ORDER BY 1, 2",
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 3), "
            + "sqlite_schema AS (SELECT 'mine' AS name) "
            + "SELECT i, (SELECT count(*) FROM sqlite_master), name FROM n, sqlite_schema",
        "SELECT 'sqlite_master', \"sqlite_master\" FROM pair UNION SELECT 1, \"sqlite_schema\"",
        "SELECT schema, name, type, ncol, wr, strict FROM pragma_table_list WHERE schema='main' ORDER BY name",
        "SELECT name, ncol FROM pragma_table_list('orders')",
        "SELECT * FROM tables ORDER BY t",
        "SELECT x.t FROM main.tables AS x ORDER BY 1",
        "SELECT * FROM first",
        "SELECT * FROM numbered ORDER BY name",
        "WITH tables AS (SELECT 1 AS t) SELECT * FROM tables",
        "PRAGMA table_info(_graft_row)",
        "PRAGMA index_list('_graft_row')",
        "SELECT * FROM pragma_table_info('_graft_setting')",
        "PRAGMA table_list(_graft_row)",
        "SELECT tbl, idx FROM sqlite_stat1 ORDER BY 1, 2",
        "SELECT * FROM sqlite_sequence",
        "PRAGMA foreign_key_check",
    ];

    // These results differ between nodes, so writes may not use them.
    private static readonly string[] Local =
    [
        "SELECT name FROM pragma_database_list WHERE name <> 'temp'",
        "PRAGMA integrity_check",
        "SELECT count(*) FROM sqlite_schema WHERE rootpage > 0",
    ];

    [Fact]
    public async Task Queries_return_the_same_results_as_plain_SQLite()
    {
        using SqliteConnection plain = OpenPlain();
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);

        // The second time most statements come from the cache.
        foreach (string question in Questions.Concat(Questions).Concat(Local))
        {
            string expected = Describe(question, Ask(plain, question));
            Assert.Equal(expected, Describe(question, await database.QueryAsync(question)));
        }
    }

    [Fact]
    public async Task Writes_return_the_same_results_as_plain_SQLite()
    {
        using SqliteConnection plain = OpenPlain();
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);

        var expected = new List<string>();
        var actual = new List<string>();
        foreach (string question in Questions.Concat(Questions))
        {
            expected.Add(Describe(question, Ask(plain, question)));
            actual.Add(Describe(question, await database.ExecuteAsync(question)));
        }

        Assert.Equal(string.Join('\n', expected.Except(actual)), string.Join('\n', actual.Except(expected)));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("INSERT INTO found(name) SELECT name FROM sqlite_master")]
    [InlineData("INSERT INTO found(name, n) SELECT name, rowid > 0 FROM main.sqlite_schema")]
    [InlineData("INSERT INTO found(n) VALUES ((SELECT count(*) FROM sqlite_master))")]
    [InlineData("REPLACE INTO main.found(name) SELECT * FROM tables")]
    [InlineData("UPDATE found SET n=(SELECT count(*) FROM sqlite_schema)")]
    [InlineData("UPDATE found SET name=m.name FROM sqlite_master AS m WHERE m.name LIKE '%row'")]
    [InlineData("DELETE FROM found WHERE n < (SELECT count(*) FROM sqlite_master WHERE substr(name, 1, 6)='_graft')")]
    [InlineData("WITH t AS (SELECT name FROM sqlite_master) INSERT INTO found(name) SELECT name FROM t")]
    [InlineData("DROP TABLE found; CREATE TABLE found AS SELECT name, sql FROM sqlite_master WHERE name <> 'found'")]
    [InlineData(
        "UPDATE \"sqlite_sequence\" SET \"seq\" = 0 WHERE \"name\" IN ('customer'); "
            + "INSERT INTO customer(mail) VALUES ('b'); UPDATE found SET n=last_insert_rowid()"
    )]
    [InlineData("DELETE FROM found; DELETE FROM sqlite_master")]
    [InlineData(
        "ALTER TABLE found RENAME n TO tables; DELETE FROM found AS main "
            + "WHERE EXISTS (SELECT 1 FROM (SELECT 2 AS tables) AS other WHERE other.tables = main.tables)"
    )]
    public async Task Writes_that_read_the_schema_behave_as_in_plain_SQLite(string sql)
    {
        const string Found = "CREATE TABLE found(name, n); INSERT INTO found VALUES ('a', 1)";
        using SqliteConnection plain = OpenPlain();
        plain.Execute(Found);
        string? failure = null;
        try
        {
            plain.Execute(sql);
        }
        catch (SqliteException failed)
        {
            failure = failed.Message;
        }

        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        await database.ExecuteAsync(Found);
        SqlFailure? refused = (await database.ExecuteAsync(sql)).FirstFailure;

        Assert.Equal(failure is null, refused is null);
        Assert.StartsWith(refused?.Message ?? "", failure ?? "", StringComparison.Ordinal);
        const string Left = "SELECT * FROM found";
        Assert.Equal(Describe(Left, Ask(plain, Left)), Describe(Left, await database.QueryAsync(Left)));
    }

    [Fact]
    public async Task Listed_tables_and_views_can_be_dropped_as_in_plain_SQLite()
    {
        const string Listed = "SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') ORDER BY name";
        using SqliteConnection plain = OpenPlain();
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);

        SqlRows listed = Assert.IsType<SqlRows>(Assert.Single((await database.QueryAsync(Listed)).Results));
        for (int i = 0; i < listed.Count; i++)
        {
            string sql = $"DROP {listed[i][0].Text} IF EXISTS \"{listed[i][1].Text}\"";
            SqlFailure? refused = (await database.ExecuteAsync(sql)).FirstFailure;
            int code = plain.TryPrepare(Encoding.UTF8.GetBytes(sql), keep: false, out SqliteStatement? drop, out _);
            Assert.Equal(refused is null, code == ResultCode.Ok);
            using (drop)
            {
                drop?.Run();
            }
        }

        Assert.Equal("'table'|'sqlite_sequence'", await database.RowsAsync(Listed));
        Assert.Equal(TestDatabase.Text(Ask(plain, Listed)), await database.RowsAsync(Listed));
    }

    private static SqliteConnection OpenPlain()
    {
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        SqliteConnection plain = SqliteConnection.Open(SqliteLibrary.Load(null), ":memory:", Flags, vfs: null);
        plain.Execute(Schema);
        return plain;
    }

    private static SqlAnswer Ask(SqliteConnection plain, string question)
    {
        using var answer = new SqlAnswerWriter();
        answer.Begin(SqlFormat.CommandAnswerBytesMax);
        using SqliteStatement statement = plain.Prepare(question);
        answer.BeginColumns(0, statement, statement.ColumnCount);
        while (statement.StepOrThrow())
        {
            answer.WriteRow(statement, statement.ColumnCount);
        }

        answer.EndRows(0, 0);
        return SqlWire.DecodeAnswer(answer.End(0));
    }

    private static string Describe(string question, SqlAnswer answer)
    {
        IEnumerable<SqlColumn> columns = answer.Results.OfType<SqlRows>().SelectMany(static rows => rows.Columns);
        string names = string.Join(", ", columns.Select(static column => $"{column.Name} {column.DeclaredType}"));
        return $"{question}\n{names}\n{TestDatabase.Text(answer)}";
    }
}
