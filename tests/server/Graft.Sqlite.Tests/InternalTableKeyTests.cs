namespace Graft.Sqlite.Tests;

/// <summary>Foreign keys, indexes and triggers that refer to shadow tables or to SQLite's own tables.</summary>
public sealed class InternalTableKeyTests
{
    private const string Check = "INSERT INTO f(f) VALUES ('integrity-check')";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE c(a REFERENCES f_data)")]
    [InlineData("CREATE TABLE c(a REFERENCES \"F_Data\"(id)); CREATE VIRTUAL TABLE f USING fts5(a)")]
    [InlineData("CREATE TABLE c(a REFERENCES f_data); CREATE VIRTUAL TABLE g USING fts5(a); ALTER TABLE g RENAME TO f")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE c(a REFERENCES f_docsize)")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts4(a); CREATE TABLE c(a REFERENCES f_segments)")]
    public async Task A_key_to_the_structure_of_an_index_blocks_writes_until_it_is_dropped(string schema)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync($"{schema}; INSERT INTO f VALUES ('a')");

        Assert.Contains("remove the foreign key", answer.FirstFailure?.Message, StringComparison.Ordinal);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync($"DROP TABLE c; INSERT INTO f VALUES ('a'); {Check}")).FirstFailure);
    }

    [Fact]
    public async Task An_index_on_the_data_of_a_full_text_index_blocks_writes_until_it_is_dropped()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE VIRTUAL TABLE f USING fts5(a); CREATE INDEX i ON f_data(abs(id)); CREATE INDEX j ON f_content(c0)"
        );

        SqlAnswer answer = await database.ExecuteAsync("INSERT INTO f VALUES ('a')");

        Assert.Contains("remove the index i", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync($"DROP INDEX i; INSERT INTO f VALUES ('a'); {Check}")).FirstFailure);
    }

    [Theory]
    [InlineData("", "CREATE TRIGGER g AFTER INSERT ON f_data BEGIN INSERT INTO t VALUES (new.block); END;")]
    [InlineData("UNIQUE CHECK (length(block) >= 0)", "")]
    [InlineData("REFERENCES t(a)", "")]
    public async Task A_dump_with_an_unsafe_data_table_loads_but_blocks_writes(string constraint, string trigger)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlAnswer loaded = await database.ExecuteAsync(
            $"""
            CREATE TABLE t(a NOT NULL UNIQUE);
            INSERT INTO t VALUES (x''), (x'00000000000000');
            PRAGMA writable_schema=ON;
            INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)
                VALUES('table','f','f',0,'CREATE VIRTUAL TABLE f USING fts5(a)');
            CREATE TABLE f_data(id INTEGER PRIMARY KEY, block BLOB {constraint});
            INSERT INTO f_data VALUES (1, x''), (10, x'00000000000000');
            CREATE TABLE f_idx(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
            CREATE TABLE f_content(id INTEGER PRIMARY KEY, c0);
            CREATE TABLE f_docsize(id INTEGER PRIMARY KEY, sz BLOB);
            CREATE TABLE f_config(k PRIMARY KEY, v) WITHOUT ROWID;
            INSERT INTO f_config VALUES ('version', 4);
            {trigger}
            PRAGMA writable_schema=OFF
            """
        );

        SqlAnswer answer = await database.ExecuteAsync("INSERT INTO f VALUES ('a')");

        Assert.Null(loaded.FirstFailure);
        Assert.Contains("internal table f_data", answer.FirstFailure?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CREATE TABLE c(a REFERENCES f_data)")]
    [InlineData("ALTER TABLE t ADD b REFERENCES f_data")]
    [InlineData("CREATE INDEX i ON f_data(abs(id))")]
    public async Task A_key_may_be_added_while_the_index_has_unwritten_terms(string addKey)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE t(a)");

        await database.ExecuteAsync($"BEGIN; INSERT INTO f VALUES ('a'); {addKey}; COMMIT");

        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM f('a')"));
    }

    [Theory]
    [InlineData("fts5", "DELETE FROM f WHERE rowid=1")]
    [InlineData("fts4", "DELETE FROM f WHERE rowid=1")]
    [InlineData("fts5", "BEGIN; DELETE FROM f WHERE rowid=1; COMMIT")]
    public async Task A_delete_that_violates_a_key_to_the_content_leaves_the_index_intact(string module, string delete)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            $"CREATE VIRTUAL TABLE f USING {module}(a); CREATE TABLE c(a REFERENCES f_content);"
                + "INSERT INTO f VALUES ('word'); INSERT INTO c VALUES (1)"
        );

        SqlAnswer answer = await database.ExecuteAsync(delete);

        Assert.NotNull(answer.FirstFailure);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM f WHERE f MATCH 'word'"));
        Assert.Null((await database.ExecuteAsync(Check)).FirstFailure);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_key_to_a_column_of_the_schema_table_does_not_halt_the_node(int rules)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[rules - 1],
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a UNIQUE); CREATE TABLE c(a REFERENCES sqlite_master)");
        await database.ExecuteAsync("PRAGMA foreign_keys=OFF; ALTER TABLE c ADD b REFERENCES sqlite_master(name)");

        SqlAnswer answer = await database.ExecuteAsync("INSERT OR ROLLBACK INTO t VALUES (1), (1)");

        Assert.Contains("UNIQUE", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.NotNull((await database.ExecuteAsync("INSERT INTO c VALUES (1, 1)")).FirstFailure);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DROP TABLE c")).FirstFailure);
    }

    [Theory]
    [InlineData("sqlite_master")]
    [InlineData("sqlite_stat1")]
    public async Task A_key_to_a_table_of_SQLite_does_not_prevent_backups(string parent)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"CREATE TABLE c(a REFERENCES {parent}); ANALYZE");
        using var backup = new MemoryStream();
        using var dump = new MemoryStream();

        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        await database.Machine.DumpAsync(dump, [], TestContext.Current.CancellationToken);

        Assert.NotEqual(0, backup.Length);
        Assert.NotEqual(0, dump.Length);
    }
}
