namespace Graft.Sqlite.Tests;

/// <summary>Tests the statement cache for connections whose foreign keys are off, as in Go and Python.</summary>
public sealed class ForeignKeyCacheTests
{
    private const string Schema = """
        CREATE TABLE parent(id INTEGER PRIMARY KEY, name UNIQUE);
        CREATE TABLE child(id INTEGER PRIMARY KEY, parent INTEGER REFERENCES parent ON DELETE CASCADE);
        CREATE TABLE target(id);
        INSERT INTO parent VALUES (1, 1), (2, 2);
        INSERT INTO child VALUES (1, 1);
        INSERT INTO target VALUES (2);
        """;

    private const string Insert = "INSERT INTO child(parent) SELECT id FROM target";
    private const string Delete = "DELETE FROM parent WHERE id IN target";

    private static readonly ConnectionState KeysOff = new() { Pragmas = PragmaFlags.ForeignKeysOff };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repeated_write_is_not_compiled_again(bool usesTransactions)
    {
        var observer = new ActionObserver();
        StateClient.Play(
            Schema,
            async client =>
            {
                (client.State, client.BeginsWithoutForeignKeys, client.TakesWriteLock) = (KeysOff, true, true);
                string[] write = usesTransactions ? ["BEGIN", Insert, "COMMIT"] : [Insert];
                await client.SucceedAsync(write);
                Assert.Contains("child", observer.CompiledInserts, StringComparer.Ordinal);
                observer.CompiledInserts.Clear();

                await client.SucceedAsync(write);

                Assert.DoesNotContain("child", observer.CompiledInserts, StringComparer.Ordinal);
            },
            observer
        );
    }

    [Theory]
    [InlineData(Insert, 9)]
    [InlineData("UPDATE child SET parent=(SELECT id FROM target)", 9)]
    [InlineData(Delete, 1)]
    [InlineData("UPDATE parent SET id=id + 10 WHERE id IN target", 1)]
    [InlineData("REPLACE INTO parent(name) SELECT id FROM target", 1)]
    public async Task A_cached_write_is_checked_like_a_new_one(string write, int violatingId)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        Assert.Null((await RunWithoutKeysAsync(database, write)).FirstFailure);
        await RunWithoutKeysAsync(database, $"UPDATE target SET id={violatingId}");

        SqlAnswer cached = await RunWithoutKeysAsync(database, write);
        SqlAnswer compiled = await RunWithoutKeysAsync(database, $"{write};");

        Assert.Equal(ResultCode.ConstraintForeignKey, cached.FirstFailure?.Code);
        Assert.Equal((compiled.FirstFailure, compiled.Steps), (cached.FirstFailure, cached.Steps));
    }

    [Fact]
    public async Task The_next_client_has_foreign_keys()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        await RunWithoutKeysAsync(database, Delete);
        await RunWithoutKeysAsync(database, "UPDATE target SET id=1");

        await database.ExecuteAsync(Delete);

        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM child"));
    }

    private static async Task<SqlAnswer> RunWithoutKeysAsync(TestDatabase database, string sql) =>
        (await database.ExecuteAsync(TestDatabase.Request(sql) with { Connection = KeysOff }))[0];
}
