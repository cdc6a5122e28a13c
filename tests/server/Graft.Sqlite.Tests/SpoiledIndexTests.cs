namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests loaded full-text indexes that fail to write their buffered data. SQLite makes them write at a savepoint or at
/// the batch's commit, after the statement has already produced its result.
/// </summary>
public sealed class SpoiledIndexTests
{
    private const string Five = "fts5(a, content='t')";
    private const string Four = "fts4(a, content=\"t\")";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(Five, "UPDATE f_data SET block=x'01' WHERE id=10")]
    [InlineData(Five, "UPDATE f_data SET block=x'00000000ffffffff' WHERE id=10")]
    [InlineData(Five, "DELETE FROM f_data WHERE id=10")]
    [InlineData(Four, "DROP TABLE f_segments")]
    public async Task A_write_to_a_corrupt_index_is_rejected(string module, string spoil)
    {
        string[] requests =
        [
            "INSERT INTO f(rowid, a) VALUES (5, 'five')",
            "INSERT INTO f(rowid, a) VALUES (6, 'six'); INSERT INTO t VALUES (1); SELECT 1",
            "BEGIN; INSERT INTO f(rowid, a) VALUES (7, 'seven'); COMMIT",
        ];
        foreach (SqlRules rules in RuleSets.All)
        {
            await using TestDatabase database = await LoadAsync(module, spoil, rules);

            // Run the requests in one batch, then one per batch.
            SqlAnswer[] answers = await database.ExecuteAsync([
                .. requests.Append("INSERT INTO t VALUES (2)").Select(static sql => TestDatabase.Request(sql)),
            ]);
            foreach (string sql in requests)
            {
                answers = [await database.ExecuteAsync(sql), .. answers];
            }

            Assert.Null(answers[^1].Refusal);
            Assert.All(answers[..^1], static answer =>
                Assert.Contains("VALUES ('rebuild')", answer.Refusal?.Message, StringComparison.Ordinal)
            );
            Assert.Equal("2", await database.RowsAsync("SELECT a FROM t"));
        }
    }

    [Theory]
    [InlineData("UPDATE f_data SET block=x'00000000ffffffff' WHERE id=10")]
    [InlineData("DELETE FROM f_data WHERE id=10")]
    public async Task A_corrupt_index_can_be_rebuilt(string spoil)
    {
        await using TestDatabase database = await LoadAsync(Five, spoil, RuleSets.Newest);
        await database.ExecuteAsync("INSERT INTO t VALUES ('words')");

        Assert.Null((await database.ExecuteAsync("INSERT INTO f(f) VALUES ('rebuild')")).FirstFailure);

        Assert.Equal("1", await database.RowsAsync("SELECT rowid FROM f WHERE f MATCH 'words'"));
    }

    private static async Task<TestDatabase> LoadAsync(string module, string spoil, SqlRules rules)
    {
        byte[] file = LoadedDatabaseTests.Make(
            $"PRAGMA page_size=4096; CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING {module};"
                + $"INSERT INTO f(rowid, a) VALUES (1, 'one'); PRAGMA writable_schema=ON; {spoil}"
        );
        TestDatabase database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
        Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
        return database;
    }
}
