namespace Graft.Sqlite.Tests;

/// <summary>Tests libSQL's <c>ALTER TABLE … ALTER COLUMN … TO …</c>.</summary>
public sealed class AlterColumnTests
{
    private const string Author =
        "CREATE TABLE `author` ( -- people\n id INTEGER PRIMARY KEY AUTOINCREMENT, /* a, b */ \"name\" TEXT "
        + "UNIQUE, -- c\n"
        + " age DECIMAL(3, 0), twice AS (age * 2), CONSTRAINT adult CHECK (\"author\".age > 17))";

    private const string Schema =
        $"{Author}; CREATE INDEX by_age ON author(age); CREATE VIEW names AS SELECT name FROM author; "
        + "CREATE TABLE book(title, author REFERENCES author(id) ON DELETE CASCADE, pen REFERENCES author(name)); "
        + "CREATE TABLE log(what); CREATE VIRTUAL TABLE f USING fts5(x); "
        + "INSERT INTO author VALUES (1, 'ann', 30), (5, NULL, 30), (9, 'gone', 40); DELETE FROM author WHERE id=9; "
        + "INSERT INTO book VALUES ('one', 1, 'ann'); "
        + "CREATE TRIGGER added AFTER INSERT ON author BEGIN INSERT INTO log VALUES ('added'); END; "
        + "CREATE TRIGGER removed AFTER DELETE ON author BEGIN INSERT INTO log VALUES ('removed'); END; ANALYZE";

    private const string Others =
        "SELECT type, name, sql FROM sqlite_master WHERE name<>'author' ORDER BY name; SELECT * FROM book; "
        + "SELECT * FROM log; SELECT * FROM names; SELECT * FROM sqlite_sequence; "
        + "SELECT * FROM sqlite_stat1 ORDER BY 1, 2";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_column_changes(bool dropsWithCascade)
    {
        await using TestDatabase database = await OpenAsync(Schema);
        await database.ApplyCommandsAsync(SqlWire.EncodeDropTableCascade(dropsWithCascade));
        await database.CommitAsync();
        string others = await database.RowsAsync(Others);

        SqlAnswer answer = await database.ExecuteAsync(
            "UPDATE book SET title=title; ALTER TABLE main.`Author` ALTER COLUMN \"AGE\" TO age text NOT NULL "
                + "DEFAULT ';' -- x\n;"
                + "SELECT changes(), total_changes(), last_insert_rowid()"
        );

        Assert.Equal("changed 1 last 0\nchanged 0 last 0\n1|1|0", TestDatabase.Text(answer));
        Assert.Equal(
            Author.Replace("age DECIMAL(3, 0)", "age text NOT NULL DEFAULT ';'", StringComparison.Ordinal),
            ((SqlRows)(await database.QueryAsync("SELECT sql FROM sqlite_master WHERE name='author'")).Results[0])[0][
                0
            ].Text
        );
        Assert.Equal(
            "1|'ann'|'30'|60\n5|NULL|'30'|60\n'ok'",
            await database.RowsAsync("SELECT * FROM author; PRAGMA integrity_check")
        );
        Assert.Equal(others, await database.RowsAsync(Others));
        Assert.Equal(
            "10\n'added'",
            TestDatabase.Text(
                await database.ExecuteAsync("INSERT INTO author(age) VALUES (20) RETURNING id; SELECT * FROM log")
            )
        );
    }

    [Theory]
    [InlineData("CREATE TABLE t(k, v)", "rowid, k, v", "7|1|'2'")]
    [InlineData("CREATE TABLE t(k INT PRIMARY KEY, v ANY) STRICT", "rowid, k, v", "7|1|'2'")]
    [InlineData("CREATE TABLE t(k, v, \"rowid\")", "oid, k, v", "7|1|'2'")]
    [InlineData("CREATE TABLE t(k, v, PRIMARY KEY(k, v)) WITHOUT ROWID", "k, v", "1|'2'")]
    public async Task Rows_keep_their_rowids_and_get_the_new_affinity(string table, string columns, string row)
    {
        await using TestDatabase database = await OpenAsync(
            $"{table}; INSERT INTO t({columns}) VALUES "
                + $"({row.Replace("'", "", StringComparison.Ordinal).Replace('|', ',')})"
        );

        Assert.Null((await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN v TO v TEXT")).FirstFailure);

        Assert.Equal(row, await database.RowsAsync($"SELECT {columns} FROM t"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "author ALTER COLUMN name TO name TEXT UNIQUE NOT NULL",
        "existing rows violate the new definition: NOT NULL constraint failed: author.name"
    )]
    [InlineData(
        "author ALTER COLUMN name TO name UNIQUE NOT NULL ON CONFLICT REPLACE DEFAULT 'x'",
        "NOT NULL constraint failed"
    )]
    [InlineData("author ALTER COLUMN age TO age UNIQUE ON CONFLICT IGNORE", "UNIQUE constraint failed: author.age")]
    [InlineData("author ALTER COLUMN age TO age CHECK (age > 35)", "CHECK constraint failed")]
    [InlineData("author ALTER COLUMN age TO age REFERENCES author(id)", "rows in author would reference missing rows")]
    [InlineData("author ALTER COLUMN name TO name TEXT", "foreign key mismatch")]
    [InlineData("author ALTER COLUMN id TO id INTEGER", "neither add nor remove PRIMARY KEY")]
    [InlineData("author ALTER COLUMN age TO age AS (20)", "neither add nor remove PRIMARY KEY or GENERATED")]
    [InlineData("author ALTER COLUMN age TO years INT", "can't rename")]
    [InlineData("author ALTER COLUMN age TO age INT, extra TEXT", "near \",\": syntax error")]
    [InlineData("author ALTER COLUMN age TO age INT) STRICT --", "near \")\": syntax error")]
    [InlineData("author ALTER COLUMN age TO age CHECK (1", "syntax error")]
    [InlineData("author ALTER COLUMN age TO age NOT", "syntax error")]
    [InlineData("author ALTER COLUMN age TO age DEFAULT (?)", "not constant")]
    [InlineData("author ALTER COLUMN age TO age COLLATE nosuch", "no such collation")]
    [InlineData("author ALTER COLUMN age TO age COLLATE EF_DECIMAL", "EF_DECIMAL isn't allowed")]
    [InlineData("author ALTER COLUMN age TO age CHECK (rtreecheck('f') = 1)", "rtreecheck")]
    [InlineData("author ALTER COLUMN age TO age CHECK (vector32('[1]') NOTNULL)", "vector32() isn't allowed")]
    [InlineData("author ALTER COLUMN adult TO adult INT", "no such column: \"adult\"")]
    [InlineData("nosuch ALTER COLUMN a TO a", "no such table: nosuch")]
    [InlineData("other.author ALTER COLUMN age TO age", "no such table: other.author")]
    [InlineData("names ALTER COLUMN name TO name", "requires an ordinary table")]
    [InlineData("f ALTER COLUMN x TO x", "requires an ordinary table")]
    [InlineData("sqlite_sequence ALTER COLUMN seq TO seq", "requires an ordinary table")]
    [InlineData("f_content ALTER COLUMN c0 TO c0 TEXT", "may not be")]
    [InlineData("_graft_setting ALTER COLUMN value TO value TEXT", "reserved")]
    public async Task A_failure_changes_nothing_and_leaves_a_transaction_open(string alteration, string error)
    {
        await using TestDatabase database = await OpenAsync(Schema);
        UInt128 before = await database.DigestAsync();

        SqlAnswer answer = await database.ExecuteAsync($"ALTER TABLE {alteration}");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("UPDATE book SET title=title");
        Assert.Contains(error, transaction.Execute($"ALTER TABLE {alteration}"), StringComparison.Ordinal);
        Assert.Contains(
            "FOREIGN KEY",
            transaction.Execute("INSERT INTO book VALUES (1, 2, NULL)"),
            StringComparison.Ordinal
        );
        Assert.Equal("", await transaction.CommitAsync());

        Assert.Contains(error, answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("TEXT", "'007'", "INTEGER", "'007' to 7")]
    [InlineData("TEXT", "'-01.5'", "DECIMAL(5, 2)", "'-01.5' to -1.5")]
    [InlineData("TEXT", "'+4930123'", "BIGINT", "'+4930123' to 4930123")]
    [InlineData("TEXT", "'12E3'", "NUMERIC", "'12E3' to 12000")]
    [InlineData("TEXT", "'12345678901234567890123'", "NUMERIC", "'12345678901234567890123' to 1.23456789012345")]
    [InlineData("TEXT", "'0.12345678901234567890123'", "REAL", "'0.12345678901234567890123' to 0.123456789012345")]
    [InlineData("TEXT", "'9007199254740993'", "DOUBLE", "'9007199254740993' to 9007199254740992")]
    [InlineData("TEXT", "'1234567890123456800.0'", "INTEGER", "'1234567890123456800.0' to 1")]
    [InlineData("TEXT", "'1e999'", "REAL", "'1e999' to Infinity")]
    [InlineData("TEXT", "'1e-999'", "REAL", "'1e-999' to 0")]
    [InlineData("", "'007'", "ANY", "'007' to 7")]
    [InlineData("INTEGER", "9007199254740993", "REAL", "9007199254740993 to 9007199254740992")]
    [InlineData("REAL", "1e999", "VARCHAR(9)", "Infinity to 'Inf'")]
    public async Task A_lossy_conversion_requires_the_suggested_update(
        string oldType,
        string value,
        string newType,
        string change
    )
    {
        await using TestDatabase database = await OpenAsync(
            $"CREATE TABLE t(g AS (1), v {oldType}); INSERT INTO t(rowid, v) VALUES (1, 'n/a'), (2, 5), (8, {value})"
        );
        string alter = $"ALTER TABLE t ALTER COLUMN V TO V {newType}";
        UInt128 before = await database.DigestAsync();

        string error = (await database.ExecuteAsync(alter)).FirstFailure?.Message ?? "";

        Assert.Contains($"would change {change}", error, StringComparison.Ordinal);
        Assert.Contains("in the row with rowid=8,", error, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
        string update = error[error.IndexOf("UPDATE", StringComparison.Ordinal)..];
        Assert.Null((await database.ExecuteAsync($"{update}; {alter}")).FirstFailure);
        Assert.Equal("'n/a'", await database.RowsAsync("SELECT v FROM t WHERE rowid=1"));
    }

    [Theory]
    [InlineData("('42'), ('1.5'), ('19.90'), ('0'), ('-0.50'), (' 7 '), ('1.0e+20'), ('100.0')", "NUMERIC", 0)]
    [InlineData("('9223372036854775807'), ('-9223372036854775808'), (NULL)", "INTEGER", 0)]
    [InlineData("('42'), ('19.90'), ('0.10000000000000001'), ('.5'), (9007199254740992), (0.1)", "REAL", 0)]
    [InlineData("('007 Bond'), ('0x10'), (''), ('2026-01-02'), (x'303037')", "INTEGER", 4)]
    [InlineData("('007'), (1.5), (19.9), (9223372036854775807)", "TEXT", 4)]
    [InlineData("('007')", "BLOB", 1)]
    public async Task A_lossless_conversion_succeeds(string rows, string type, int texts)
    {
        await using TestDatabase database = await OpenAsync($"CREATE TABLE t(v); INSERT INTO t VALUES {rows}");

        Assert.Null((await database.ExecuteAsync($"ALTER TABLE t ALTER COLUMN v TO v {type}")).FirstFailure);

        Assert.Equal(
            "1",
            await database.RowsAsync(FormattableString.Invariant($"SELECT sum(typeof(v)='text')={texts} FROM t"))
        );
    }

    [Fact]
    public async Task A_lossy_conversion_in_a_strict_table_without_rowids_names_the_primary_key()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(a TEXT, v TEXT, b INT, PRIMARY KEY(a, b)) STRICT, WITHOUT ROWID; "
                + "INSERT INTO t VALUES ('x', '007', 3)"
        );

        Assert.Contains(
            "'007' to 7 in the row with a='x', b=3,",
            (await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN v TO v INT")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
        Assert.Null((await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN v TO v ANY")).FirstFailure);
        Assert.Equal("'007'", await database.RowsAsync("SELECT v FROM t"));
    }

    [Fact]
    public async Task A_transaction_alters_a_table_with_long_values_and_a_temporary_trigger()
    {
        await using TestDatabase database = await OpenAsync($"{Schema}; INSERT INTO log VALUES (zeroblob(70000))");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        transaction.Execute("CREATE TEMP TRIGGER r AFTER INSERT ON log BEGIN UPDATE book SET title=new.what; END");
        Assert.StartsWith(
            "changed 0",
            transaction.Execute("ALTER TABLE log ALTER COLUMN what TO what DEFAULT 'two'"),
            StringComparison.Ordinal
        );
        transaction.Execute("INSERT INTO log DEFAULT VALUES");
        await database.ExecuteAsync("INSERT INTO book VALUES ('concurrent', 5, NULL)");

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal(
            "70000\n3\n'two'\n'two'",
            await database.RowsAsync("SELECT length(what) FROM log; SELECT title FROM book")
        );
    }

    /// <summary>drizzle-kit's migrations run with foreign keys off, and add references with this statement.</summary>
    [Fact]
    public async Task With_foreign_keys_off_the_keys_are_checked_at_the_end_of_the_request()
    {
        await using TestDatabase database = await OpenAsync($"{Schema}; INSERT INTO log VALUES (2)");
        const string Alter = "PRAGMA foreign_keys=OFF; ALTER TABLE log ALTER COLUMN what TO what REFERENCES author(id)";

        Assert.Equal(ResultCode.ConstraintForeignKey, (await database.ExecuteAsync(Alter)).FirstFailure?.Code);
        Assert.Null((await database.ExecuteAsync($"{Alter}; UPDATE log SET what=1")).FirstFailure);
    }

    [Theory]
    [InlineData("CREATE TEMP TABLE x(id INTEGER PRIMARY KEY AUTOINCREMENT)")]
    [InlineData("CREATE TEMP TABLE x(id UNIQUE); ANALYZE temp")]
    public async Task SQLites_own_temporary_tables_are_not_taken_for_stored_ones(string temporary)
    {
        await using TestDatabase database = await OpenAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");

        Assert.Null((await database.ExecuteAsync($"{temporary}; ALTER TABLE t ALTER COLUMN a TO a TEXT")).FirstFailure);

        Assert.Equal("'1'", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task A_null_key_does_not_become_a_new_rowid()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(id INT PRIMARY KEY, v); INSERT INTO t VALUES (7, 'a'), (NULL, 'b')"
        );

        SqlAnswer answer = await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN id TO id INTEGER PRIMARY KEY");

        Assert.Contains("is NULL in the row with", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal("7\nNULL", await database.RowsAsync("SELECT id FROM t ORDER BY v"));
    }

    [Fact]
    public async Task Removing_a_deferred_key_removes_its_violation()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p DEFERRABLE INITIALLY DEFERRED, q)"
        );
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        transaction.Execute("INSERT INTO c VALUES (1, 1); ALTER TABLE c ALTER COLUMN q TO q INT");
        Assert.Equal(ResultCode.ConstraintForeignKey, transaction.Run.WhyNotCommit()?.Code);
        transaction.Execute("ALTER TABLE c ALTER COLUMN p TO p INT");

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1", await database.RowsAsync("SELECT p FROM c"));
    }

    [Fact]
    public async Task A_unique_constraint_that_is_not_repeated_is_removed()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(a TEXT UNIQUE); ALTER TABLE t ALTER COLUMN a TO a TEXT NOT NULL"
        );

        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES ('x'), ('x')")).FirstFailure);
    }

    [Fact]
    public async Task A_vector_index_survives()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(a, v F32_BLOB(2)); CREATE INDEX i ON t(libsql_vector_idx(v)); "
                + "INSERT INTO t(rowid, a, v) VALUES (4, 1, vector32('[1,0]')), (8, 2, vector32('[0,1]'))"
        );

        Assert.Null((await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN a TO a TEXT")).FirstFailure);

        Assert.Equal("8", await database.RowsAsync("SELECT id FROM vector_top_k('i', '[0,2]', 1)"));
    }

    [Fact]
    public async Task A_rebuild_is_charged_to_the_step_budget()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<20000) INSERT "
                + "INTO t SELECT i FROM n"
        );
        SqlRequest request = TestDatabase.Request("ALTER TABLE t ALTER COLUMN a TO a TEXT");

        SqlAnswer[] answers = await database.ExecuteAsync(request with { StepBudget = 6000 }, request);

        Assert.Equal(ResultCode.Interrupt, answers[0].Refusal?.Code);
        Assert.Null(answers[1].FirstFailure);
        Assert.Equal("20000", await database.RowsAsync("SELECT count(*) FROM t WHERE typeof(a)='text'"));
    }

    private static async Task<TestDatabase> OpenAsync(string schema)
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.ExecuteAsync(schema)).FirstFailure);
        return database;
    }
}
