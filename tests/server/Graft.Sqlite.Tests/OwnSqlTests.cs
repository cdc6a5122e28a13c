using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>When Graft's own SQL fails on a client's schema, the request fails and the node continues.</summary>
public sealed class OwnSqlTests
{
    private const string Cities =
        "CREATE TABLE country(code TEXT); CREATE UNIQUE INDEX country_code ON country(code);"
        + "CREATE TABLE city(country REFERENCES country(code)); CREATE TABLE other(a)";

    [Theory]
    [InlineData(3, "rtree(id, x0, x1)", "data")]
    [InlineData(3, "fts4(a)", "data")]
    [InlineData(3, "fts5(a)", "segments")]
    [InlineData(3, "fts5(a)", "segdir")]
    [InlineData(4, "rtree(id, x0, x1)", "data")]
    [InlineData(4, "rtree(id, x0, x1)", "stat")]
    [InlineData(4, "fts5(a)", "stat")]
    public async Task A_table_named_like_a_shadow_table_of_another_module_is_an_ordinary_table(
        int rules,
        string module,
        string suffix
    )
    {
        await using TestDatabase database = await OpenAsync(rules);
        await database.ExecuteAsync($"CREATE VIRTUAL TABLE v USING {module}; CREATE TABLE v_{suffix}(name)");

        SqlAnswer answer = await database.ExecuteAsync($"INSERT INTO v_{suffix}(rowid) VALUES (2), (11)");

        Assert.Equal("changed 2 last 11", TestDatabase.Text(answer));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_migration_that_causes_a_foreign_key_mismatch_is_rejected(int rules)
    {
        await using TestDatabase database = await OpenAsync(rules);
        await database.ExecuteAsync(Cities);

        SqlAnswer answer = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DROP INDEX country_code");

        Assert.Contains("foreign key mismatch", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='country_code'"));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task An_existing_foreign_key_mismatch_does_not_block_other_migrations(int rules)
    {
        await using TestDatabase database = await OpenAsync(rules);
        await database.ExecuteAsync($"{Cities}; DROP INDEX country_code");

        SqlAnswer answer = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; ALTER TABLE other ADD b");

        Assert.Null(answer.FirstFailure);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_failed_check_rejects_only_its_own_request_in_the_batch(int rules)
    {
        await using TestDatabase database = await OpenAsync(3);

        // This table shadows the table-valued function that Graft uses to find foreign keys, which makes the check
        // fail until the upgrade to rule set 4.
        await database.ExecuteAsync($"{Cities}; CREATE TABLE pragma_foreign_key_list(a)");
        if (rules == 4)
        {
            await database.ReopenAsync(static options => options with { Rules = RuleSets.Fourth });
            Fingerprint next = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Fourth).Fingerprint;
            await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new NodeId(1), next));
            Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);
        }

        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request("INSERT INTO other VALUES (1)"),
            TestDatabase.Request("PRAGMA foreign_keys=OFF; INSERT INTO other VALUES (2)"),
            TestDatabase.Request("INSERT INTO other VALUES (3)"),
            TestDatabase.Request("INSERT INTO city VALUES ('nowhere')")
        );

        Assert.Equal(
            rules == 3 ? true : null,
            answers[1].Refusal?.Message.Contains("pragma_foreign_key_list", StringComparison.Ordinal)
        );
        Assert.Equal(ResultCode.ConstraintForeignKey, answers[3].FirstFailure?.Code);
        Assert.Equal(rules == 3 ? "1\n3" : "1\n2\n3", await database.RowsAsync("SELECT a FROM other"));
    }

    [Theory]
    [InlineData(3, "_graft_row(value)")]
    [InlineData(4, "_graft_row(value)")]
    [InlineData(4, "_graft_row(key) ON DELETE CASCADE")]
    [InlineData(4, "\"_GRAFT_setting\"(missing)")]
    public async Task A_foreign_key_to_an_internal_table_is_rejected(int rules, string parent)
    {
        await using TestDatabase database = await OpenAsync(rules);

        SqlAnswer answer = await database.ExecuteAsync($"CREATE TABLE c(a REFERENCES {parent})");

        Assert.Contains("internal table", answer.Refusal?.Message, StringComparison.Ordinal);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync("CREATE TABLE c(a)")).FirstFailure);
    }

    [Fact]
    public async Task The_digest_covers_every_column_of_the_widest_table()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        IEnumerable<string> columns = Enumerable.Range(1, FixedSettings.ColumnsMax).Select(static i => $"c{i}");
        await database.ExecuteAsync($"CREATE TABLE w({string.Join(',', columns)}); INSERT INTO w(c1) VALUES (1)");
        UInt128 before = await database.DigestAsync();

        await database.ExecuteAsync($"UPDATE w SET c{FixedSettings.ColumnsMax}=1");

        Assert.NotEqual(before, await database.DigestAsync());
    }

    private static Task<TestDatabase> OpenAsync(int rules) =>
        TestDatabase.OpenAsync(options => options with { Rules = RuleSets.All[rules - 1] });
}
