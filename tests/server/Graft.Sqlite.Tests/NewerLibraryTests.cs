namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests a SQLite library other than the bundled one, as selected by <c>graft start --sqlite</c>. Its newer features
/// must not make nodes diverge or stall.
/// </summary>
public sealed class NewerLibraryTests
{
    private const string OfTheSystem = "libsqlite3.so.0";

    [Fact]
    public async Task Newer_sqlite_features_are_available()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(doc TEXT NOT NULL) STRICT; INSERT INTO t VALUES ('{\"a\":[1,2]}')");

        Assert.Equal(3091, (await database.ExecuteAsync("INSERT INTO t VALUES (x'00')")).FirstFailure!.Code);
        Assert.Equal("'[1,2]'|1", await database.RowsAsync("SELECT doc ->> '$.a', unixepoch() > 0 FROM t"));
    }

    /// <summary>The C library computes these, and the last digit varies by library and CPU.</summary>
    [Theory]
    [InlineData("pow(2, 0.5)")]
    [InlineData("log(2, 10)")]
    [InlineData("sin(1)")]
    public async Task Platform_dependent_math_is_allowed_only_in_queries(string expression)
    {
        await using TestDatabase database = await OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(x)");

        Assert.Equal(
            SqlErrors.Standard.InexactFunction(expression.Split('(')[0]),
            (await database.ExecuteAsync($"INSERT INTO t VALUES ({expression})")).FirstFailure!.Message
        );
        Assert.Equal("1", await database.RowsAsync($"SELECT {expression} > 0"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_alias_of_an_expensive_function_is_metered_too()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100000000) SELECT "
                + "sum(length(format(replace(hex(zeroblob(600)), '0', '%f'), i))) FROM n"
        );

        Assert.StartsWith("the request is too expensive: ", answer.Refusal?.Message, StringComparison.Ordinal);
    }

    [Fact] // 3.53 reported it as corrupt; before 3.44 it was not checked
    public async Task An_index_written_since_the_last_check_passes_the_integrity_check()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(x)");
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));

        await database.ExecuteAsync("INSERT INTO f VALUES ('one')");

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    private static async Task<TestDatabase> OpenAsync(ReplicationMode mode = ReplicationMode.Effects)
    {
        try
        {
            Assert.SkipUnless(
                SqliteLibrary.Load(OfTheSystem).HasNewerFunctions,
                $"{OfTheSystem} lacks what is asked for here."
            );
        }
        catch (SqliteLibraryException)
        {
            Assert.Skip($"This machine has no {OfTheSystem}.");
        }

        return await TestDatabase.OpenAsync(mode, static options => options with { Library = OfTheSystem });
    }
}
