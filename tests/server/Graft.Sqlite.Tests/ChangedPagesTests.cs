namespace Graft.Sqlite.Tests;

/// <summary>Dirty pages stay in memory until the commit, as long as they fit the memory budget.</summary>
/// <remarks>All databases in the process share the budget, so these tests run alone.</remarks>
[CollectionDefinition(nameof(ChangedPagesTests), DisableParallelization = true)]
[Collection(nameof(ChangedPagesTests))]
public sealed class ChangedPagesTests
{
    // 24 MiB of pages, more than SQLite's cache holds.
    private const string Fill =
        "INSERT INTO t WITH RECURSIVE x(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM x WHERE i<6144)"
        + " SELECT zeroblob(4000) FROM x";

    [Fact]
    [Trait("Tier", "All")]
    public async Task AStatementThatChangesMoreThanTheCacheHoldsWritesNothingBeforeTheCommitAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Inline = false,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        long before = WalBytes(database);

        await database.ApplyAsync(TestDatabase.Request(Fill));

        Assert.Equal(before, WalBytes(database));
        await database.CommitAsync();
        Assert.Equal("6144", await database.RowsAsync("SELECT count(*) FROM t"));
        Assert.InRange(WalBytes(database), 24 << 20, long.MaxValue);
    }

    [Fact]
    public void Sqlite_honors_a_spill_limit_whose_lowest_byte_is_zero()
    {
        using var connection = SqliteConnection.Open(
            SqliteLibrary.Load(path: null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );

        ChangedPages.Limit(connection, ChangedPages.ShareOf(writers: 1));

        Assert.Equal(["32768"], TableShape.Column(connection, "PRAGMA cache_spill"));
    }

    [Theory]
    [InlineData(1, 32_768)]
    [InlineData(2, 32_768)]
    [InlineData(8, 8_192)]
    [InlineData(1_000_000, 1)]
    public void All_databases_in_a_process_share_the_page_budget(int writers, int pages) =>
        Assert.Equal(pages, ChangedPages.ShareOf(writers));

    private static long WalBytes(TestDatabase database) =>
        Directory.GetFiles(database.Directory, "*.db-wal").Sum(static file => new FileInfo(file).Length);
}
