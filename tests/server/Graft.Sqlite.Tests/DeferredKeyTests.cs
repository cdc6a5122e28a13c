namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests deferred foreign keys in a database with existing violations. SQLite decrements its violation counter for each
/// repaired row and rejects a commit if the counter is negative.
/// </summary>
public sealed class DeferredKeyTests
{
    private const string Schema = """
        CREATE TABLE parent(id INTEGER PRIMARY KEY);
        CREATE TABLE child(parent REFERENCES parent(id) DEFERRABLE INITIALLY DEFERRED);
        INSERT INTO parent VALUES (1);
        INSERT INTO child VALUES (1), (8), (8), (8);
        """;

    // Orphans one row and repairs three.
    private const string Mend = "BEGIN; DELETE FROM parent; INSERT INTO parent VALUES (8); COMMIT";
    private const string Break = "INSERT INTO child VALUES (99)";

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_request_may_fix_more_violations_than_it_adds(int rules)
    {
        await using TestDatabase database = await OpenAsync(rules);

        SqlAnswer answer = await database.ExecuteAsync(Mend);

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
        Assert.Equal("8", await database.RowsAsync("SELECT id FROM parent"));
    }

    /// <summary>Batch boundaries differ between nodes.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Fixed_violations_do_not_offset_a_later_entry_in_the_batch(int rules)
    {
        await using TestDatabase database = await OpenAsync(rules);

        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request(Mend),
            TestDatabase.Request(Break),
            TestDatabase.Request($"{Break}; SELECT 1")
        );

        Assert.Null(answers[0].FirstFailure);
        Assert.All(answers[1..], static answer =>
            Assert.Contains("FOREIGN KEY constraint failed", answer.FirstFailure?.Message, StringComparison.Ordinal)
        );
        Assert.Equal("4", await database.RowsAsync("SELECT count(*) FROM child"));
    }

    [Theory]
    [InlineData(2, "5")]
    [InlineData(3, "4")]
    public async Task Fixed_violations_do_not_offset_a_later_statement(int rules, string rows)
    {
        await using TestDatabase database = await OpenAsync(rules);

        await database.ExecuteAsync($"{Mend}; {Break}");

        Assert.Equal(rows, await database.RowsAsync("SELECT count(*) FROM child"));
    }

    /// <summary>
    /// SQLite keeps the failed row in its violation count and rejects the COMMIT (observed with 3.53).
    /// </summary>
    [Fact]
    public async Task A_statement_that_violates_an_immediate_key_leaves_no_deferred_violation()
    {
        await using TestDatabase database = await TestDatabase.OpenSeventhAsync();
        await database.ExecuteAsync(
            "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(x REFERENCES a(id) REFERENCES a(id) DEFERRABLE "
                + "INITIALLY DEFERRED)"
        );

        SqlAnswer answer = await database.ExecuteAsync(
            "BEGIN; INSERT INTO a VALUES (1); REPLACE INTO b VALUES (5); COMMIT"
        );

        Assert.IsType<SqlFailure>(answer.Results[2]);
        Assert.IsType<SqlChange>(answer.Results[3]);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM a"));
    }

    // Such rows can only come from a loaded file or from a cluster bootstrapped without foreign keys.
    private static async Task<TestDatabase> OpenAsync(int rules)
    {
        await using TestDatabase free = await TestDatabase.OpenAsync(static options =>
            options with
            {
                ForeignKeys = false,
            }
        );
        Assert.Null((await free.ExecuteAsync(Schema)).FirstFailure);
        using var file = new MemoryStream();
        await free.Machine.BackupAsync(file, vacuum: false, TestContext.Current.CancellationToken);
        TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[rules - 1],
            }
        );
        Assert.Null((await SnapshotTests.LoadAsync(database, file.ToArray())).Refusal);
        return database;
    }
}
