namespace Graft.Sqlite.Tests;

/// <summary>Tests scans that are long enough to read several pages at once.</summary>
public sealed class ReadAheadTests
{
    [Fact]
    public async Task A_long_scan_reads_every_page_and_leaves_no_stale_ones()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        // Each row fills one page.
        await database.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, n, padding);"
                + "INSERT INTO t WITH s(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM s LIMIT 4301) "
                + "SELECT i, i, zeroblob(2100) FROM s"
        );

        Assert.Equal("4301", await database.RowsAsync("SELECT sum(n=id) FROM t"));
        await database.ExecuteAsync("UPDATE t SET n=-1 WHERE id=4301");
        Assert.Equal("-1", await database.RowsAsync("SELECT n FROM t WHERE id=4301"));
    }
}
