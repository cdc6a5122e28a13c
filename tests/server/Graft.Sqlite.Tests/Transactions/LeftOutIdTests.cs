namespace Graft.Sqlite.Tests;

/// <summary>
/// One transaction holds ID 6 in an <c>AUTOINCREMENT</c> table, and another with a higher ID commits first. Other
/// clients then use ID 6 and delete their rows.
/// </summary>
public sealed class LeftOutIdTests
{
    private const string Schema = "CREATE TABLE auto(id INTEGER PRIMARY KEY AUTOINCREMENT, a NOT NULL);";
    private const string Insert = "INSERT INTO auto(a) VALUES (1)";

    private const string UseAndDelete =
        "INSERT INTO auto(a) VALUES (1), (2), (3), (4), (5), (6), (7); DELETE FROM auto";

    [Theory]
    [InlineData("SAVEPOINT s", Insert, "ROLLBACK TO s")]
    [InlineData("INSERT INTO auto(a) VALUES (1), (NULL)")]
    [InlineData("SAVEPOINT s", Insert, "ROLLBACK TO s", "INSERT INTO auto VALUES (6, 1), (20, 1)", "DELETE FROM auto")]
    public Task A_rolled_back_row_leaves_no_reusable_id_gap(params string[] script) =>
        ExpectConflictAsync(script, static database => database.ExecuteAsync(UseAndDelete));

    [Theory]
    [InlineData("DROP TABLE auto")]
    [InlineData("ALTER TABLE auto RENAME TO old")]
    public Task A_recreated_table_does_not_inherit_id_gaps(string change) =>
        ExpectConflictAsync([Insert], database => database.ExecuteAsync($"{change}; {Schema} {UseAndDelete}"));

    [Fact]
    public Task A_loaded_table_does_not_inherit_id_gaps() =>
        ExpectConflictAsync([Insert], static database =>
            SnapshotTests.LoadAsync(
                database,
                LoadedDatabaseTests.Make($"PRAGMA page_size=4096; {Schema} {UseAndDelete}")
            )
        );

    private static async Task ExpectConflictAsync(string[] script, Func<TestDatabase, Task<SqlAnswer>> useAndDelete)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            $"{Schema} INSERT INTO auto VALUES (5, 1); DELETE FROM auto; CREATE TABLE other(a)"
        );
        var ids = new GeneratedIds();
        using IdShare ofLate = ids.Open(1);
        using IdShare ofFirst = ids.Open(2);
        using TestTransaction late = await TestTransaction.BeginAsync(database, head => head with { Ids = ofLate });
        using TestTransaction first = await TestTransaction.BeginAsync(database, head => head with { Ids = ofFirst });
        Assert.Equal("6", late.Execute($"{Insert} RETURNING id"));
        foreach (string sql in script)
        {
            first.Execute(sql);
        }

        first.Execute("INSERT INTO other VALUES (1)");
        Assert.Equal("", await first.CommitAsync());

        Assert.Null((await useAndDelete(database)).FirstFailure);

        Assert.Contains("with the ids", await late.CommitAsync(), StringComparison.Ordinal);
    }
}
