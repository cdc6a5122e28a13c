namespace Graft.Sqlite.Tests;

public sealed class JournalSizeTests
{
    [Theory]
    [InlineData(4, 4096, 10_000)]
    [InlineData(5, 100, 1500)]
    public async Task Small_rows_write_whole_pages_only_while_a_downgrade_is_possible(int ruleSet, int min, int max)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[ruleSet - 1],
                Inline = true,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        await database.ReopenAsync(static options => options with { Rules = RuleSets.Newest });
        await database.ImageAsync();
        long before = database.Machine.WalBytes;

        for (int i = 0; i < 50; i++)
        {
            await database.ExecuteAsync("INSERT INTO t VALUES (randomblob(30))");
        }

        Assert.InRange((database.Machine.WalBytes - before) / 50, min, max);
        await database.ReopenAsync();
        Assert.Equal("50", await database.RowsAsync("SELECT count(DISTINCT a) FROM t"));
    }
}
