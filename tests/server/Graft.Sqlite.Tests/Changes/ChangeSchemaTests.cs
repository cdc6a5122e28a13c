using Graft.Network;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the schema items of the stream of row changes: migrations, and who may see which text.</summary>
public sealed class ChangeSchemaTests
{
    [Fact]
    [Trait("Tier", "All")]
    public async Task Mirrors_of_all_tables_of_one_table_and_of_a_restricted_user_survive_migrations()
    {
        for (ulong seed = 1; seed <= TestTier.Size(quick: 2UL, all: 8UL); seed++)
        {
            await using TestDatabase database = await OpenAsync("read:orders");
            await SnapshotTests.ExecuteAloneAsync(database, SqlWire.EncodeDropTableCascade(isOn: seed % 2 == 0));
            var options = new ChangeStreamOptions { IncludeRows = true };
            await using ChangeSubscription all = database.Subscribe(options);
            await using ChangeSubscription one = database.Subscribe(options with { Tables = ["orders"] });
            await using ChangeSubscription ada = database.Subscribe(options with { User = "ada" });
            using var ofAll = new Mirror();
            using var ofOne = new Mirror();
            using var ofAda = new Mirror();
            foreach (string request in SeededMigrations.Requests(seed))
            {
                await database.WriteAsync(request);
                List<RowChange> visible = await ada.DrainAsync();
                (await all.DrainAsync()).ForEach(ofAll.Apply);
                (await one.DrainAsync()).ForEach(ofOne.Apply);
                visible.ForEach(ofAda.Apply);

                await ofAll.AssertEqualAsync(sql => database.QueryAsync(sql));
                await ofOne.AssertEqualAsync(sql => database.QueryAsync(sql), "orders");
                await ofAda.AssertRowsEqualAsync(sql => database.QueryAsync(sql), "orders");
                Assert.DoesNotContain("secret", SqlOf(visible), StringComparison.Ordinal);
            }
        }
    }

    // Nodes of two releases must build the same webhook messages from these records.
    [Theory]
    [InlineData(4, false, "Schema t; Commit")]
    [InlineData(5, true, "Schema t; Reset t; Commit")]
    public async Task The_records_of_a_rename_depend_on_the_rule_set(int rules, bool isLegacy, string items)
    {
        await using TestDatabase database = await ChangeTesting.OpenAsync(rules: RuleSets.All[rules - 1]);
        await database.WriteAsync("CREATE TABLE t(a)");
        await using ChangeSubscription stream = await database.SubscribeAsync("t");

        await database.WriteAsync("PRAGMA legacy_alter_table=ON; ALTER TABLE t RENAME TO u");

        List<RowChange> changes = await stream.DrainAsync();
        Assert.Equal((isLegacy, items), (changes[0].LegacyAlterTable, ChangeTesting.Text(changes)));
    }

    // A subscriber without copies would discard rows that it never receives again.
    [Fact]
    public async Task A_legacy_rename_that_changes_foreign_keys_resets_no_table()
    {
        await using TestDatabase database = await ChangeTesting.OpenAsync();
        await SnapshotTests.ExecuteAloneAsync(database, SqlWire.EncodeDropTableCascade(isOn: true));
        await database.WriteAsync("CREATE TABLE p(id PRIMARY KEY, up REFERENCES p); CREATE TABLE c(p REFERENCES p)");
        await using ChangeSubscription stream = await database.SubscribeAsync();
        await using ChangeSubscription copy = database.Subscribe(new ChangeStreamOptions { IncludeRows = true });
        using var mirror = new Mirror();
        (await copy.DrainAsync()).ForEach(mirror.Apply);

        await database.WriteAsync("PRAGMA legacy_alter_table=ON; ALTER TABLE p RENAME TO q");

        Assert.Equal("'q'", await database.RowsAsync("SELECT [table] FROM pragma_foreign_key_list('c')"));
        Assert.Equal("Schema p; Commit", await stream.TextAsync());
        (await copy.DrainAsync()).ForEach(mirror.Apply);
        await mirror.AssertEqualAsync(sql => database.QueryAsync(sql));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "CREATE TABLE t(id INTEGER /* x */ CONSTRAINT x PRIMARY KEY DESC, \"check\" DECIMAL(1, 2) DEFAULT 'x' "
            + "CHECK (id IN (1, 2)) REFERENCES x, g INT GENERATED ALWAYS AS ('x') STORED -- x\n)",
        "CREATE TABLE t(id INTEGER PRIMARY KEY DESC, \"check\" DECIMAL(1, 2), g INT)"
    )]
    [InlineData(
        "CREATE TABLE t(a ANY, b INT, CHECK (a<>'x') CONSTRAINT x PRIMARY KEY(b, a), UNIQUE(a)) STRICT, WITHOUT ROWID",
        "CREATE TABLE t(a ANY, b INT, PRIMARY KEY(b, a)) STRICT, WITHOUT ROWID"
    )]
    [InlineData(
        "CREATE TABLE t(a); ALTER TABLE t ADD b REFERENCES x ON DELETE SET DEFAULT CHECK (b<>'x') DEFAULT (NULL); "
            + "ALTER TABLE t DROP /* x */ COLUMN b; ALTER TABLE t RENAME TO x",
        "CREATE TABLE t(a)|ALTER TABLE t ADD COLUMN b DEFAULT (NULL)|ALTER TABLE t DROP COLUMN b|DROP TABLE IF EXISTS t"
    )]
    [InlineData(
        "CREATE TABLE t(a); CREATE INDEX x ON t(a); CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END; "
            + "DROP TRIGGER x",
        "CREATE TABLE t(a)|||"
    )]
    [InlineData("CREATE VIEW t AS SELECT 'x'", "")]
    [InlineData("CREATE VIRTUAL TABLE t USING fts5(a, content=x); DROP TABLE t", "|DROP TABLE IF EXISTS \"t\"")]
    [InlineData("CREATE VIRTUAL TABLE t USING fts5(a); ALTER TABLE t RENAME TO u", "|")]
    public async Task A_user_who_may_not_read_the_schema_sees_only_columns_and_keys(string sql, string visible)
    {
        await using TestDatabase database = await OpenAsync("read:t", "read:u");
        await using ChangeSubscription ada = database.Subscribe(new ChangeStreamOptions { User = "ada", From = 0 });

        await database.WriteAsync(sql);

        Assert.Equal(visible, SqlOf(await ada.DrainAsync()));
    }

    [Theory]
    [InlineData("read:u", "Reset t; Schema t; Insert t 1; Commit", false)]
    [InlineData("read:sqlite_master", "Schema t; Schema t; Insert t 1; Commit", true)]
    public async Task Statements_that_span_several_parts_need_the_permission_too(string grant, string items, bool sees)
    {
        await using TestDatabase database = await OpenAsync("read:t", grant);
        var options = new ChangeStreamOptions { User = "ada" };
        await using ChangeSubscription stream = database.Subscribe(options with { From = 0 });
        await using ChangeSubscription copy = database.Subscribe(options with { IncludeRows = true });
        string comment = $"/* {new string('x', 140_000)} */";

        await database.WriteAsync(
            $"CREATE TABLE t(a {comment}); CREATE INDEX i ON t(a {comment}); INSERT INTO t VALUES (1)"
        );

        List<RowChange> changes = await stream.DrainAsync();
        Assert.Equal(items, ChangeTesting.Text(changes));
        Assert.Equal(sees, SqlOf(changes).Contains('x', StringComparison.Ordinal));
        Assert.Equal(sees, SqlOf(await copy.DrainAsync()).Contains('x', StringComparison.Ordinal));
    }

    private static string SqlOf(List<RowChange> changes) =>
        string.Join('|', changes.Select(static change => change.Sql).OfType<string>());

    private static async Task<TestDatabase> OpenAsync(params string[] permissions)
    {
        TestDatabase database = await ChangeTesting.OpenAsync();
        AccountRights rights = permissions.Aggregate(AccountRights.None, static (all, each) =>
            all.Change(each, isGranted: true)!
        );
        var put = new AccountChange.Put(database.Machine.Accounts.Revision, "ada", rights, Verifier.OfSecret("x"));
        Assert.Null((await SnapshotTests.ExecuteAloneAsync(database, SqlWire.Encode(put))).Refusal);
        return database;
    }
}
