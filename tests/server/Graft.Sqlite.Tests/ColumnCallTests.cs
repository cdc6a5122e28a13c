namespace Graft.Sqlite.Tests;

/// <summary>Functions that the authorizer refuses can't be reached through a table's definition.</summary>
public sealed class ColumnCallTests
{
    [Theory]
    [InlineData(3, "rtreecheck('r')", false)]
    [InlineData(4, "rtreecheck('r')", true)]
    [InlineData(4, "1 + \"GEOPOLY_area\" /* */ ('[[0,0],[1,0],[1,1],[0,0]]')", true)]
    [InlineData(4, "length('geopoly_area(1)')", false)]
    public async Task A_forbidden_call_in_a_default_blocks_inserts(int rules, string expression, bool isRejected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[rules - 1],
            }
        );
        await database.ExecuteAsync("CREATE VIRTUAL TABLE r USING rtree(id, x0, x1)");

        SqlAnswer answer = await database.ExecuteAsync(
            $"CREATE TABLE geopoly_t(a, b DEFAULT ({expression})); INSERT INTO geopoly_t(a) VALUES (1)"
        );

        Assert.Equal(isRejected, TestDatabase.Text(answer).Contains("its definition calls", StringComparison.Ordinal));
        Assert.Equal(isRejected ? "0" : "1", await database.RowsAsync("SELECT count(*) FROM geopoly_t"));
        Assert.Null((await database.ExecuteAsync("DROP TABLE geopoly_t")).FirstFailure);
    }
}
