using Graft.Consensus;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Pages.Tests.Store;

/// <summary>Tests that a store on a real disk notices what another process does to its files.</summary>
public sealed class ForeignWriteTests : IDisposable
{
    private const int PageSize = 512;

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-foreign-");

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("base-*.db", true)]
    [InlineData("base-*.db", false)]
    [InlineData("journal-*", true)]
    [InlineData("journal-*", false)]
    public async Task An_idle_store_is_given_up_after_a_file_is_truncated_or_overwritten(string pattern, bool truncates)
    {
        Prerequisite.RequireLinuxX64();
        using PageStore store = Open(new PageStoreOptions());
        Commit(store, pages: 8, fill: 1);
        store.Fold();
        store.File(0).Modify(1).Fill(2);
        store.Commit(new LogIndex(2), [], []);
        string path = Directory.GetFiles(Path.Join(_root.FullName, "pages"), pattern).Max(StringComparer.Ordinal)!;

        await using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            await file.WriteAsync(new byte[truncates ? 0 : file.Length], TestContext.Current.CancellationToken);
            file.SetLength(truncates ? file.Length - 1 : file.Length);
        }

        // Timestamps are coarse, and the store has to have seen the journal's previous one.
        DateTime modified = DateTime.UnixEpoch;
        await Poll.UntilAsync(() =>
        {
            File.SetLastWriteTimeUtc(path, modified = modified.AddSeconds(1));
            return store.Failure is not null;
        });

        Assert.True(store.Failure!.IsStateLost);
        Assert.Contains(Path.GetFileName(path), store.Failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(3000, false)]
    [InlineData(3000, true)]
    public void A_commit_does_not_hide_that_the_journal_was_truncated_or_overwritten(int keptBytes, bool overwrites)
    {
        Prerequisite.RequireLinuxX64();

        // Without a thread, the store checks its files only after each commit.
        using PageStore store = Open(new PageStoreOptions { Inline = true });
        Commit(store, pages: 8, fill: 1);
        Commit(store, pages: 8, fill: 2);
        string path = Directory.GetFiles(Path.Join(_root.FullName, "pages"), "journal-*").Single();
        using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            long length = file.Length;
            file.SetLength(keptBytes);
            file.SetLength(overwrites ? length : keptBytes);
        }

        PageStoreException failure = Assert.Throws<PageStoreException>(() => Commit(store, pages: 8, fill: 3));

        Assert.True(failure.IsStateLost);
        Assert.Contains(Path.GetFileName(path), failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Its_own_folds_and_rollbacks_and_a_new_timestamp_are_no_damage()
    {
        using PageStore store = Open(StoreDriver.Small(PageSize));

        foreach (uint pages in (uint[])[40, 3, 20, 1, 30])
        {
            Commit(store, pages, (byte)pages);
            store.Fold();
            Fill(store, 25, 9);
            store.Fold();
            store.Rollback();
            Array.ForEach(_root.GetFiles("*", SearchOption.AllDirectories), static file =>
                file.LastWriteTimeUtc = DateTime.UnixEpoch
            );
            store.Fold();
        }

        Assert.True(store.Scrub(long.MaxValue));
    }

    private static void Commit(PageStore store, uint pages, byte fill)
    {
        Fill(store, pages, fill);
        store.Commit(new LogIndex(1), [], []);
    }

    private static void Fill(PageStore store, uint pages, byte fill)
    {
        store.File(0).SetPageCount(pages);
        for (uint page = 1; page <= pages; page++)
        {
            store.File(0).Modify(page).Fill(fill);
        }
    }

    private PageStore Open(PageStoreOptions options)
    {
        var store = PageStore.Open(new FileDisk(_root.FullName), "pages", options);
        store.Create(0, PageSize);
        return store;
    }
}
