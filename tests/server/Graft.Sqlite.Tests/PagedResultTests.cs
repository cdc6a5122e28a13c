namespace Graft.Sqlite.Tests;

public sealed class PagedResultTests
{
    [Fact]
    public async Task Rows_of_a_large_result_are_decoded_on_demand()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlAnswer answer = await database.QueryAsync(
            "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM n WHERE i<9999) SELECT i, 'a'||i, NULL FROM n"
        );

        SqlRows rows = Assert.IsType<SqlRows>(Assert.Single(answer.Results));

        Assert.Equal(10_000, rows.Count);
        foreach (int row in (int[])[0, 9999, 1365, 1364, 5000, 0])
        {
            Assert.Equal((row, $"a{row}", true), ((int)rows[row][0].Integer, rows[row][1].Text, rows[row][2].IsNull));
        }

        Assert.Throws<ArgumentOutOfRangeException>(() => rows[10_000].Length);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_answer_of_many_small_values_takes_little_more_memory_than_its_bytes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string nulls = string.Join(',', Enumerable.Repeat("NULL", 200));
        var query = new SqlQuery([
            new SqlStatement(
                $"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 50000) SELECT {nulls} FROM n"
            ),
        ]);
        await database.QueryAsync("SELECT 1");
        long before = GC.GetAllocatedBytesForCurrentThread();

        SqlAnswer answer = await database.QueryAsync(query);

        // Ten million values of one byte each. Decoded, each would take 32 bytes.
        Assert.Equal(50_000, Assert.IsType<SqlRows>(Assert.Single(answer.Results)).Count);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 60_000_000);
    }
}
