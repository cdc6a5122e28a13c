namespace Graft.Sqlite.Tests;

/// <summary>Tests the statement cache for accounts with table permissions.</summary>
public sealed class CachedPermissionTests
{
    private const string Schema = """
        CREATE TABLE t(a CHECK (a <> 42));
        CREATE TABLE s(x TEXT, y);
        CREATE INDEX s_x ON s(x);
        CREATE VIEW v AS SELECT x FROM s WHERE y > 0;
        INSERT INTO s VALUES ('a1', 1), ('a2', 0);
        """;

    [Fact]
    public async Task A_repeated_write_is_checked_once()
    {
        await using TestDatabase database = await OpenAsync("write:t");
        var rights = new BytecodePermissionCheck(database.Machine.Accounts.Accounts["ada"], "ada", isQuery: false);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, rights: rights);

        transaction.Execute("INSERT INTO t VALUES (1)");
        string result = transaction.Execute("INSERT INTO t VALUES (1)");

        Assert.Equal(("changed 1 last 2", 1L), (result, rights.Checks));
    }

    [Fact]
    public async Task A_repeated_query_is_checked_once()
    {
        await using TestDatabase database = await OpenAsync("read:v");
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        string path = Path.Combine(database.Directory, "copy");
        await File.WriteAllBytesAsync(path, await database.FileAsync(), cancellation);
        var engine = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest);
        using var factory = new ConnectionFactory(engine, database.Directory);
        using var reader = new Reader(
            factory.OpenReader(path),
            factory.OpenFunctions(entryClock: false),
            factory.Rules,
            TimeProvider.System,
            inline: true
        );
        ReaderQuery query = SqlQueryCodec.ForReader(new SqlQuery([new SqlStatement("SELECT x FROM v")]));

        long[] checks = [Run(), Run(), Run()];

        Assert.Equal([1, 0, 0], checks);

        long Run()
        {
            var rights = new BytecodePermissionCheck(database.Machine.Accounts.Accounts["ada"], "ada", isQuery: true);
            reader.Begin();
            reader.LimitTo(rights);
            QueryRun.Run(reader, query, emit: null, TimeSpan.Zero, cancellation);
            reader.End();
            return rights.Checks;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_revocation_applies_to_the_next_statement(bool isQuery)
    {
        await using TestDatabase database = await OpenAsync("read:v");
        Assert.Equal("'a1'", await RunAsync(database, isQuery, "SELECT x FROM v"));

        await PermitAsync(database, "read:t");

        Assert.Equal("error 23: ada lacks the permission read:v", await RunAsync(database, isQuery, "SELECT x FROM v"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_removed_user_cannot_run_an_administrators_statement(bool isQuery)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("SELECT 1");
        await database.QueryAsync("SELECT 1");

        Assert.Equal("error 23: user ada no longer exists", await RunAsync(database, isQuery, "SELECT 1"));
    }

    // SQLite compiles the statement again for each GLOB pattern. The overflow would reveal the hidden row.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_recompiled_statement_does_not_see_the_rows_that_a_view_hides(bool isQuery)
    {
        const string Sql = "SELECT x FROM v WHERE x GLOB ? AND abs(-9223372036854775807 - (x = 'a2'))";
        await using TestDatabase database = await OpenAsync("read:v");
        var pattern = SqlValue.FromText("a*");
        Assert.Equal("error 1: integer overflow", await database.RowsAsync(Sql, pattern));

        Assert.Equal("'a1'", await RunAsync(database, isQuery, Sql, pattern));
        Assert.Equal("'a1'", await RunAsync(database, isQuery, Sql, pattern));
    }

    [Fact]
    public async Task A_cached_write_does_not_reveal_the_condition_of_an_unreadable_table()
    {
        const string Sql = "INSERT INTO t VALUES (?)";
        await using TestDatabase database = await OpenAsync("write:t");
        await RunAsync(database, isQuery: false, Sql, SqlValue.FromInteger(1));

        string result = await RunAsync(database, isQuery: false, Sql, SqlValue.FromInteger(42));

        Assert.EndsWith("CHECK constraint failed", result, StringComparison.Ordinal);
    }

    private static async Task<TestDatabase> OpenAsync(string permission)
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        await PermitAsync(database, permission);
        return database;
    }

    private static async Task PermitAsync(TestDatabase database, string permission)
    {
        AccountRights rights = AccountRights.None.Change(permission, isGranted: true)!;
        var change = new AccountChange.Put(database.Machine.Accounts.Revision, "ada", rights, null);
        await database.ApplyCommandsAsync(SqlWire.Encode(change));
        await database.CommitAsync();
    }

    private static async Task<string> RunAsync(
        TestDatabase database,
        bool isQuery,
        string sql,
        params SqlValue[] values
    ) =>
        TestDatabase.Text(
            isQuery
                ? await database.QueryAsync(new SqlQuery([TestDatabase.Statement(sql, values)]) { User = "ada" })
                : (await database.ExecuteAsync(TestDatabase.Request(sql, values) with { User = "ada" }))[0]
        );
}
