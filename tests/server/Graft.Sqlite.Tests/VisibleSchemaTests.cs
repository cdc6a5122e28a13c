namespace Graft.Sqlite.Tests;

/// <summary>Tools that list, compare or drop all tables see only user tables.</summary>
public sealed class VisibleSchemaTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT name FROM sqlite_master ORDER BY name", "'log'\n'orders'\n'paid'")]
    [InlineData("select NAME from \"Sqlite_Master\" where type='table' order by 1", "'log'\n'orders'")]
    [InlineData("SELECT sqlite_schema.name FROM main . sqlite_schema WHERE sqlite_schema.type='view'", "'paid'")]
    [InlineData("SELECT name FROM \"main\".sqlite_master WHERE type='table' ORDER BY name", "'log'\n'orders'")]
    [InlineData("SELECT 1; -- the schema\nSELECT count(*) FROM [sqlite_master] AS m", "1\n3")]
    [InlineData(
        "SELECT name FROM (SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master) WHERE name='orders'",
        "'orders'"
    )]
    [InlineData("WITH t AS (SELECT name FROM sqlite_schema) SELECT count(*) FROM t", "3")]
    [InlineData(
        "SELECT m.name, c.name FROM sqlite_master AS m, pragma_table_info(m.name) AS c WHERE m.name='log'",
        "'log'|'note'"
    )]
    [InlineData(
        "SELECT name FROM pragma_table_list WHERE schema='main' ORDER BY name",
        "'log'\n'orders'\n'paid'\n'sqlite_schema'"
    )]
    [InlineData("SELECT count(*) FROM pragma_table_list() WHERE schema='main'", "4")]
    [InlineData("SELECT count(*) FROM main.PRAGMA_table_list( /**/ )t WHERE t.schema='main'", "4")]
    [InlineData("SELECT note FROM log WHERE note='sqlite_master'", "'sqlite_master'")]
    [InlineData("SELECT 'sqlite_master' || ' of ' || \"note\" FROM log", "'sqlite_master of sqlite_master'")]
    [InlineData("SELECT count(*) FROM log WHERE note = \"sqlite_master\"", "1")]
    [InlineData("SELECT \"sqlite_master\".name FROM \"sqlite_master\" WHERE \"type\" = 'view'", "'paid'")]
    [InlineData("SELECT sqlite_master FROM (SELECT note AS sqlite_master FROM log)", "'sqlite_master'")]
    [InlineData("SELECT name FROM sqlite_temp_master", "")]
    public async Task Queries_do_not_see_internal_tables(string sql, string rows)
    {
        await using TestDatabase database = await OpenAsync();

        // The second time the statement comes from the cache.
        Assert.Equal(rows, await database.RowsAsync(sql));
        Assert.Equal(rows, await database.RowsAsync(sql));
    }

    [Fact]
    public async Task Pragma_table_list_omits_internal_tables()
    {
        await using TestDatabase database = await OpenAsync();

        string listed = await database.RowsAsync("PRAGMA table_list");

        Assert.Contains("'orders'", listed, StringComparison.Ordinal);
        Assert.DoesNotContain("_graft_", listed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Schema_changes_are_visible_immediately()
    {
        await using TestDatabase database = await OpenAsync();
        const string Tables = "SELECT name FROM sqlite_master WHERE type='table' ORDER BY name";
        Assert.Equal("'log'\n'orders'", await database.RowsAsync(Tables));

        await database.ExecuteAsync("DROP VIEW paid; DROP TABLE orders; CREATE TABLE more(a)");

        Assert.Equal("'log'\n'more'", await database.RowsAsync(Tables));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("read", "SELECT count(*) FROM sqlite_master", "4")]
    [InlineData("read:sqlite_master", "SELECT count(*) FROM sqlite_master", "4")]
    [InlineData("read:log", "SELECT count(*) FROM sqlite_master", "read:sqlite_master")]
    [InlineData("read:log", "SELECT count(*) FROM sqlite_graft_schema", "read:sqlite_master")]
    [InlineData("read:log", "SELECT name FROM sqlite_graft_schema", "read:sqlite_master")]
    [InlineData("read:log", "SELECT rowid FROM sqlite_graft_schema", "read:sqlite_master")]
    [InlineData(
        "read:log",
        "SELECT 1 FROM (SELECT 'log' AS name FROM log) JOIN \"sqlite_graft_schema\" USING (name)",
        "read:sqlite_master"
    )]
    [InlineData(
        "read:log",
        "WITH t AS (SELECT count(*) FROM sqlite_graft_schema) SELECT * FROM t",
        "read:sqlite_master"
    )]
    [InlineData("read:log", "SELECT rowid FROM sqlite_master", "read:sqlite_master")]
    [InlineData("read:tables", "SELECT group_concat(name) FROM tables", "'log,orders'")]
    [InlineData("read:tables", "SELECT * FROM tables, sqlite_master", "read:sqlite_master")]
    public async Task Reading_the_schema_requires_permission(string permission, string sql, string expected)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            "CREATE VIEW tables AS SELECT name FROM sqlite_master WHERE type='table' ORDER BY name"
        );
        await database.ApplyCommandsAsync(
            SqlWire.Encode(
                new AccountChange.Put(0, "ada", AccountRights.None.Change(permission, isGranted: true)!, null)
            )
        );
        await database.CommitAsync();

        string answer = TestDatabase.Text(
            await database.QueryAsync(new SqlQuery([new SqlStatement(sql)]) { User = "ada" })
        );

        Assert.EndsWith(expected, answer, StringComparison.Ordinal);
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE orders(id INTEGER PRIMARY KEY, sum); CREATE TABLE log(note); INSERT INTO log "
                + "VALUES('sqlite_master'); CREATE VIEW paid AS SELECT sum FROM orders WHERE sum > 0"
        );
        return database;
    }
}
