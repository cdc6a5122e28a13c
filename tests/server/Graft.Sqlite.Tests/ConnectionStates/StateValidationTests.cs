using Graft.Network;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the states that a node must reject or ignore.</summary>
public sealed class StateValidationTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TABLE main.x(a)")]
    [InlineData("CREATE TABLE x AS SELECT * FROM _graft_setting")]
    [InlineData("CREATE TABLE y(a); DELETE FROM book")]
    [InlineData("CREATE TABLE _graft_setting(name, value)")]
    [InlineData("CREATE VIEW x AS SELECT * FROM _graft_setting")]
    [InlineData("CREATE INDEX x ON book(author)")]
    [InlineData("CREATE TRIGGER x AFTER INSERT ON _graft_row BEGIN DELETE FROM book; END")]
    [InlineData("CREATE VIRTUAL TABLE x USING dbstat")]
    [InlineData("DELETE FROM book")]
    public async Task A_definition_can_do_no_more_than_create_a_permitted_object(string definition)
    {
        await using TestDatabase database = await TemporaryObjectTests.OpenAsync();
        UInt128 before = await database.DigestAsync();
        ConnectionState state = StateWith(definition);

        SqlAnswer written = await WriteAsync(database, "SELECT * FROM x", state);
        SqlAnswer? read = null;
        Exception? malformed = await Record.ExceptionAsync(async () =>
            read = await ReadAsync(database, "SELECT * FROM x", state)
        );

        Assert.NotNull(written.FirstFailure);
        Assert.True(malformed is SqlFormatException || read?.FirstFailure is not null, malformed?.ToString());
        Assert.Equal(before, await database.DigestAsync());
        Assert.Equal("0", TestDatabase.Text(await database.ExecuteAsync("SELECT count(*) FROM sqlite_temp_master")));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_state_grants_no_permissions()
    {
        await using TestDatabase database = await TemporaryObjectTests.OpenAsync();
        AccountRights rights = AccountRights.None.Change("read:book", isGranted: true)!;
        await database.ApplyCommandsAsync(
            SqlWire.Encode(new AccountChange.Put(0, "ada", rights, Verifier.OfPassword("correct horse")))
        );
        await database.CommitAsync();
        ConnectionState view = StateWith("CREATE VIEW book AS SELECT * FROM author");
        const string AllowedToAll =
            "PRAGMA recursive_triggers=ON; PRAGMA legacy_alter_table=ON; PRAGMA writable_schema=ON";
        const string Sql = "SELECT *, changes() FROM book";

        SqlAnswer[] answers =
        [
            await ReadAsync(database, Sql, view, "ada"),
            await WriteAsync(database, Sql, view, "ada"),
            await WriteAsync(database, Sql, new() { Pragmas = PragmaFlags.ForeignKeysOff }, "ada"),
        ];

        Assert.All(answers, static each => Assert.Equal(ResultCode.Authorization, each.Refusal?.Code));
        Assert.Null((await WriteAsync(database, AllowedToAll, ConnectionState.Initial, "ada")).FirstFailure);
        Assert.Equal("1|5", TestDatabase.Text(await ReadAsync(database, Sql, new() { Changes = 5 }, "ada")));
    }

    [Fact]
    public Task Rule_set_4_ignores_the_state_and_returns_none() =>
        AssertIgnoredAsync(ReplicationMode.Effects, RuleSets.Fourth);

    [Fact]
    public Task Statement_replication_ignores_the_state_and_returns_none() =>
        AssertIgnoredAsync(ReplicationMode.Statements, RuleSets.Seventh);

    private static async Task AssertIgnoredAsync(ReplicationMode mode, SqlRules rules)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(mode, options =>
            options with
            {
                Rules = rules,
            }
        );
        var state = new ConnectionState { Changes = 5 };

        SqlAnswer[] answers =
        [
            await WriteAsync(database, "SELECT changes()", state),
            await ReadAsync(database, "SELECT changes()", state),
        ];

        Assert.All(answers, static each => Assert.Equal(("0", null), (TestDatabase.Text(each), each.Connection)));
    }

    // Replaces the text after the constructor has checked it.
    private static ConnectionState StateWith(string definition)
    {
        byte[] sql = NameText.Bytes("CREATE TABLE x(a)".PadRight(100));
        var placeholder = new TemporaryObject(sql);
        NameText.Bytes(definition.PadRight(100)).CopyTo(sql, 0);
        return new ConnectionState { Temporary = TemporaryImage.Of([placeholder]) };
    }

    private static async Task<SqlAnswer> WriteAsync(
        TestDatabase database,
        string sql,
        ConnectionState state,
        string? user = null
    ) =>
        (
            await database.ExecuteAsync(
                TestDatabase.Request(sql) with
                {
                    Connection = state,
                    User = user,
                    BindStrictly = true,
                }
            )
        )[0];

    private static Task<SqlAnswer> ReadAsync(
        TestDatabase database,
        string sql,
        ConnectionState state,
        string? user = null
    ) =>
        database.QueryAsync(
            new SqlQuery([new(sql)])
            {
                Connection = state,
                User = user,
                BindStrictly = true,
            }
        );
}
