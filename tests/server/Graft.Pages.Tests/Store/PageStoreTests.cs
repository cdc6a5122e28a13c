using System.Buffers.Binary;
using System.IO.Hashing;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Pages.Tests.Store;

public sealed class PageStoreTests
{
    private const int PageSize = 512;

    private static readonly PageStoreOptions Small = StoreDriver.Small(PageSize);

    private readonly SimulatedDisk _disk = new(new SeededRandom(1));

    [Fact]
    public void Stores_that_share_a_cache_never_read_each_others_pages()
    {
        PageStoreOptions options = Small with { Shared = new SharedPageBudget(cacheBytes: PageSize, overlayBytes: 0) };
        using var first = PageStore.Open(_disk, "first", options);
        using var second = PageStore.Open(_disk, "second", options);
        foreach (PageStore store in new[] { first, second })
        {
            store.Create(0, PageSize);
            store.File(0).SetPageCount(1);
            store.File(0).Modify(1).Fill(store == first ? (byte)1 : (byte)2);
            store.Commit(new LogIndex(1), [], []);
        }

        using PagePin one = first.Pin(PinKind.Protected);
        using PagePin two = second.Pin(PinKind.Protected);
        Assert.Equal(1, FirstByte(one, 1));
        Assert.Equal(2, FirstByte(two, 1));
        Assert.Equal(PageSize, first.Sizes.CacheBytes + second.Sizes.CacheBytes);
    }

    [Fact]
    public void An_outdated_page_is_detected_even_if_its_hash_on_disk_is_outdated_too()
    {
        using PageStore store = OpenWithPages(12);
        store.Fold();
        SimulatedDisk before = _disk.Fork();
        CommitMany(store, 1);
        store.Fold();
        using PagePin pin = store.Pin(PinKind.Protected);

        // Displaces page 1 and its hash from the caches.
        Assert.Equal(0, FirstByte(pin, 10) + FirstByte(pin, 11) + FirstByte(pin, 12));
        foreach (string path in before.VisibleFiles.Where(path => path.Contains("base-", StringComparison.Ordinal)))
        {
            using IDiskFile old = before.Open(path, DiskAccess.ReadWrite);
            using IDiskFile current = _disk.Open(path, DiskAccess.ReadWrite);
            byte[] bytes = new byte[old.Length];
            Assert.True(old.TryReadFully(bytes, 0));
            current.Write(bytes, 0);
        }

        Assert.True(Assert.Throws<PageStoreException>(() => FirstByte(pin, 1)).IsStateLost);
    }

    [Fact]
    public void The_limit_on_retained_journal_cancels_only_the_oldest_query()
    {
        using PageStore store = OpenWithPages(4);
        using PagePin oldest = store.Pin(PinKind.Cancelable);
        CommitMany(store, 10);
        using PagePin newer = store.Pin(PinKind.Cancelable);

        CommitMany(store, 25);

        Assert.Equal((true, false, 1), (oldest.IsCanceled, newer.IsCanceled, store.Sizes.PinsCanceled));
        Assert.Throws<PinCanceledException>(() => FirstByte(oldest, 1));
        Assert.Throws<PinCanceledException>(() => oldest.Version.File(0).ReadMany(1, new byte[4 * PageSize]));
        Assert.Equal(10, FirstByte(newer, 1));
        Assert.Null(store.Failure);
    }

    [Fact]
    public void A_protected_pin_is_never_canceled_and_its_journal_is_freed_after_it()
    {
        using PageStore store = OpenWithPages(4);
        PagePin snapshot = store.Pin(PinKind.Protected);
        PagePin shared = snapshot.Share();
        snapshot.Dispose();

        CommitMany(store, 100);

        Assert.Equal(0, FirstByte(shared, 1));
        Assert.True(store.Sizes.JournalBytes > 100 * PageSize);
        shared.Dispose();
        CommitMany(store, 1);
        Assert.True(store.Sizes.JournalBytes < Small.FoldBytes + Small.FlushBytes);
    }

    [Fact]
    public void A_huge_transaction_spills_and_its_commit_cancels_no_query()
    {
        using PageStore store = OpenWithPages(1, Small with { FlushBytes = long.MaxValue });
        using PagePin query = store.Pin(PinKind.Cancelable);
        long used = _disk.UsedBytes;

        store.File(0).SetPageCount(10_000);
        for (uint page = 1; page <= 1000; page++)
        {
            store.File(0).Modify(page).Fill(7);
        }

        Assert.True(_disk.UsedBytes - used >= (1000 * PageSize) - Small.DirtyBytesMax);
        long calls = _disk.CallCount;
        store.Commit(new LogIndex(2), [], []);
        Assert.Equal(1, _disk.CallCount - calls);
        Assert.Equal(0, FirstByte(query, 1));
    }

    [Fact]
    public void A_commit_with_an_intact_record_but_a_torn_page_is_cut_off()
    {
        using PageStore store = OpenWithPages(1);
        CommitMany(store, 1);

        _disk.CrashKeeping(static (item, sector) => item.Sectors == 1 || sector < item.Sectors - 1);

        using var recovered = PageStore.Open(_disk, "pages", Small);
        using PagePin pin = recovered.Pin(PinKind.Cancelable);
        Assert.Equal((1, 0), (pin.Version.Number, FirstByte(pin, 1)));
    }

    [Fact]
    public void Zeroing_covers_committed_spilled_and_buffered_pages_and_survives_a_restart()
    {
        ulong zeros;
        using (PageStore store = OpenWithPages(200))
        {
            zeros = store.File(0).Checksum;
            for (uint page = 1; page <= 200; page++)
            {
                store.File(0).Modify(page).Fill(7);
                if (page == 50)
                {
                    store.Commit(new LogIndex(2), [], []);
                }
            }

            using PagePin before = store.Pin(PinKind.Protected);

            store.Zero(0, 1, 200);
            store.Commit(new LogIndex(3), [], []);

            Assert.Equal(7, FirstByte(before, 1));
        }

        using var reopened = PageStore.Open(_disk, "pages", Small);
        using PagePin after = reopened.Pin(PinKind.Protected);
        Assert.Equal((3UL, zeros), (after.Version.Applied.Value, after.Version.File(0).Checksum));
        Assert.All(Enumerable.Range(1, 200), page => Assert.Equal(0, FirstByte(after, (uint)page)));
    }

    [Fact]
    public void A_rollback_frees_the_spilled_pages()
    {
        using PageStore store = OpenWithPages(100);
        long used = _disk.UsedBytes;
        IPageFile file = store.File(0);
        for (uint page = 1; page <= 100; page++)
        {
            file.Modify(page).Fill(7);
        }

        store.Rollback();

        Assert.Equal((used, 0, false), (_disk.UsedBytes, store.UncommittedBytes, store.HasChanges));
        Assert.Throws<InvalidOperationException>(() => file.SetPageCount(1));
    }

    [Fact]
    public void Pinning_and_reading_a_hot_page_need_neither_allocations_nor_the_disk()
    {
        using PageStore store = OpenWithPages(4);
        CommitMany(store, 1);
        byte[] buffer = new byte[PageSize];
        void Query()
        {
            using PagePin pin = store.Pin(PinKind.Cancelable);
            pin.Version.File(0).Read(1, buffer);
        }

        Query();
        (long allocated, long calls) = (GC.GetAllocatedBytesForCurrentThread(), _disk.CallCount);

        Query();

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - allocated);
        Assert.Equal(calls, _disk.CallCount);
    }

    [Fact]
    public void A_commit_changes_only_the_version_of_the_changed_file()
    {
        using PageStore store = OpenWithPages(1);
        store.Create(1, 4096);
        store.Commit(new LogIndex(2), [], []);

        CommitMany(store, 1);

        using PagePin pin = store.Pin(PinKind.Cancelable);
        Assert.Equal((3, 2), (pin.Version.File(0).ChangedAt, pin.Version.File(1).ChangedAt));
    }

    [Fact]
    public void A_commit_that_moves_the_applied_index_back_is_durable_at_once()
    {
        using PageStore store = OpenWithPages(1);
        store.Commit(new LogIndex(50), [], []);
        store.Flush();

        store.Commit(new LogIndex(20), [], []);

        Assert.Equal(new LogIndex(20), store.Durable);
    }

    [Fact]
    public void A_wrong_state_is_kept_as_a_plain_file_once_its_readers_finish()
    {
        using PageStore store = OpenWithPages(2);
        CommitMany(store, 3);
        PagePin reader = store.Pin(PinKind.Cancelable);
        store.File(0).Modify(2).Fill(9);

        store.Replace(0, store.Stage(4096), setAside: true);
        store.Commit(new LogIndex(9), [], []);

        Assert.Equal(3, FirstByte(reader, 1));
        reader.Dispose();
        store.Fold();
        byte[] expected = [.. Enumerable.Repeat<byte>(3, PageSize), .. new byte[PageSize]];
        Assert.Equal(expected, _disk.ReadVisible("pages/wrong.db"));
    }

    [Fact]
    public void Scrubbing_finds_a_damaged_page_that_the_cache_hides()
    {
        List<PageStoreException> reported = [];
        using PageStore store = OpenWithPages(3, Small with { OnFailure = reported.Add });
        store.Fold();
        Assert.Equal([false, false, true], [store.Scrub(1), store.Scrub(1), store.Scrub(1)]);
        using PagePin pin = store.Pin(PinKind.Cancelable);
        FirstByte(pin, 3);
        _disk.FlipBit("pages/base-0000000000000001.db", 2 * PageSize, 0);
        Assert.Equal(0, FirstByte(pin, 3));

        PageStoreException damage = Assert.Throws<PageStoreException>(() => store.Scrub(long.MaxValue));

        Assert.Same(damage, Assert.Single(reported));
        Assert.Contains("Page 3 in pages/base-0000000000000001.db", damage.Message, StringComparison.Ordinal);
        _disk.Crash(CrashMode.LoseAll);
        using var reopened = PageStore.Open(_disk, "pages", Small);
        Assert.False(reopened.HasState);
        Assert.NotNull(reopened.DiscardReason);
        Assert.True(_disk.FileExists("pages/base-0000000000000001.db.failed"));
    }

    [Theory]
    [InlineData("control")]
    [InlineData("journal-00000001")]
    [InlineData("base-0000000000000001.db")]
    [InlineData("base-0000000000000001.hashes")]
    public void A_missing_file_is_reported(string name)
    {
        OpenWithPages(1).Dispose();

        _disk.Delete($"pages/{name}");

        using var store = PageStore.Open(_disk, "pages", Small);
        Assert.False(store.HasState);
        Assert.Contains(name, store.DiscardReason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_full_disk_makes_the_store_fold_early()
    {
        int waits = 0;
        using PageStore store = OpenWithPages(
            4,
            Small with
            {
                FoldBytes = long.MaxValue,
                OnDiskFull = () => ++waits < 50,
            }
        );
        store.Fold();
        _disk.QuotaBytes = _disk.UsedBytes + (30 * PageSize);

        CommitMany(store, 100);

        Assert.InRange(waits, 1, 20);
    }

    [Fact]
    public void A_full_disk_cancels_the_query_that_retains_the_journal()
    {
        int waits = 0;
        using PageStore store = OpenWithPages(
            4,
            Small with
            {
                RetainedBytesMax = long.MaxValue,
                OnDiskFull = () => ++waits < 50,
            }
        );
        store.Fold();
        using PagePin query = store.Pin(PinKind.Cancelable);
        _disk.QuotaBytes = _disk.UsedBytes + (30 * PageSize);

        CommitMany(store, 100);

        Assert.True(query.IsCanceled);
    }

    [Fact]
    public void A_journal_that_is_larger_than_the_free_space_is_folded_in_steps()
    {
        using PageStore store = OpenWithPages(0, Small with { FoldBytes = long.MaxValue });
        for (int commits = 0; commits < 20; commits++)
        {
            AppendPages(store, 5);
        }

        _disk.QuotaBytes = _disk.UsedBytes + (20 * PageSize);

        store.Fold();

        Assert.InRange(store.Sizes.JournalBytes, 0, PageSize);
        _disk.Crash(CrashMode.LoseAll);
        using var reopened = PageStore.Open(_disk, "pages", Small);
        using PagePin pin = reopened.Pin(PinKind.Protected);
        Assert.All(Enumerable.Range(1, 100), page => Assert.Equal(page, FirstByte(pin, (uint)page)));
    }

    [Fact]
    public void A_fold_that_does_not_fit_returns_its_space_and_is_repeated_after_a_pause()
    {
        using PageStore store = OpenWithPages(0);
        PagePin snapshot = store.Pin(PinKind.Protected);
        AppendPages(store, 1000);
        snapshot.Dispose();
        long used = _disk.UsedBytes;
        _disk.QuotaBytes = used + (700 * PageSize);

        store.BeginFlush();

        Assert.Equal(used, _disk.UsedBytes);
        long calls = _disk.CallCount;
        store.BeginFlush();
        Assert.Equal(calls, _disk.CallCount);
        _disk.QuotaBytes = long.MaxValue;
        CommitMany(store, 40);
        Assert.InRange(store.Sizes.JournalBytes, 0, 100 * PageSize);
        Assert.True(store.Scrub(long.MaxValue));
    }

    [Fact]
    public void A_newer_format_is_refused_and_left_untouched()
    {
        OpenWithPages(1).Dispose();
        byte[] copy = _disk.ReadVisible("pages/control")[..512];
        copy[8] = 3;
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(504), XxHash3.HashToUInt64(copy.AsSpan(0, 504)));
        using (IDiskFile control = _disk.Open("pages/control", DiskAccess.ReadWrite))
        {
            control.Write(copy, 0);
        }

        IReadOnlyList<string> files = _disk.VisibleFiles;

        PageStoreException refusal = Assert.Throws<PageStoreException>(() => PageStore.Open(_disk, "pages", Small));

        Assert.Contains("format version 3", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(files, _disk.VisibleFiles);
    }

    /// <summary>If this fails, raise <see cref="ControlFile.FormatVersion"/> and keep reading the old format.</summary>
    [Fact]
    public void The_bytes_of_format_version_1_do_not_change()
    {
        using PageStore store = OpenWithPages(2);
        store.File(0).Modify(2).Fill(1);
        store.Commit(new LogIndex(2), "tag"u8, [new StoreRow("a"u8.ToArray(), "b"u8.ToArray())]);
        store.Fold();
        store.File(0).SetPageCount(3);
        store.File(0).Modify(1).Fill(2);
        store.Commit(new LogIndex(3), [], [new StoreRow("a"u8.ToArray(), null)]);

        IEnumerable<string> files = _disk.VisibleFiles.Select(path =>
            $"{path} {Convert.ToHexString(XxHash3.Hash(_disk.ReadVisible(path)))}"
        );

        Assert.Equal(
            [
                "pages/base-0000000000000001.db B9FD67092A4FF1A5",
                "pages/base-0000000000000001.hashes F20E2F38770C9570",
                "pages/control 2DE109C1195A323C",
                "pages/journal-00000002 8C384A96E55CCB06",
            ],
            files,
            StringComparer.Ordinal
        );
    }

    [Fact]
    public void A_destroyed_store_stays_gone()
    {
        OpenWithPages(1).Dispose();
        Assert.True(PageStore.Exists(_disk, "pages"));

        PageStore.Destroy(_disk, "pages");

        Assert.Empty(_disk.DurableFiles);
        Assert.False(PageStore.Exists(_disk, "pages"));
    }

    [Fact]
    public void Bad_arguments_leave_the_store_usable()
    {
        using PageStore store = OpenWithPages(1);

        Assert.Throws<ArgumentOutOfRangeException>(() => store.Create(1, 1000));
        Assert.Throws<ArgumentException>(() => store.Create(0, PageSize));
        Assert.Throws<KeyNotFoundException>(() => store.Delete(1));
        Assert.Throws<ArgumentOutOfRangeException>(() => store.File(0).Write(0, new byte[PageSize]));
        Assert.Throws<ArgumentOutOfRangeException>(() => store.File(0).Write(2, new byte[PageSize]));
        Assert.Throws<ArgumentOutOfRangeException>(() => store.File(0).Write(1, new byte[100]));

        Assert.False(store.HasChanges);
        CommitMany(store, 1);
    }

    [Fact]
    public void Every_planted_bug_changes_some_line()
    {
        var bugs = new PlantedBugs(typeof(Planted), "Graft.Pages");

        Assert.Equal(bugs.Listed.Order(StringComparer.Ordinal), bugs.Used.Order(StringComparer.Ordinal));
    }

    // Fills page 1 with 1, 2, and so on, in one commit each.
    private static void CommitMany(PageStore store, int count)
    {
        for (int value = 1; value <= count; value++)
        {
            store.File(0).Modify(1).Fill((byte)value);
            store.Commit(new LogIndex(2), [], []);
        }
    }

    // Fills each new page with its number.
    private static void AppendPages(PageStore store, int count)
    {
        IPageFile file = store.File(0);
        for (int added = 0; added < count; added++)
        {
            file.SetPageCount(file.PageCount + 1);
            file.Modify(file.PageCount).Fill((byte)(file.PageCount % 256));
        }

        store.Commit(new LogIndex(2), [], []);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 7)]
    public void A_replacement_is_visible_at_once_but_is_recovered_only_after_a_flush(bool flushes, int recovered)
    {
        using PageStore store = OpenWithPages(1);
        StagedFile file = store.Stage(PageSize);
        file.Append([7, .. new byte[PageSize - 1]]);
        store.Replace(0, file);
        store.Commit(new LogIndex(2), [], [], defersFlush: true);
        using (PagePin pin = store.Pin(PinKind.Protected))
        {
            Assert.Equal((7, 1UL), (FirstByte(pin, 1), store.Durable.Value));
        }

        if (flushes)
        {
            store.Flush();
        }

        // The journal has the commit in both cases.
        SimulatedDisk left = _disk.Fork();
        left.Crash(flushes ? CrashMode.LoseAll : CrashMode.KeepAll);
        using var restarted = PageStore.Open(left, "pages", Small);
        using PagePin after = restarted.Pin(PinKind.Protected);
        Assert.Equal((recovered, null), (FirstByte(after, 1), restarted.DiscardReason));
    }

    private static int FirstByte(PagePin pin, uint page)
    {
        byte[] bytes = new byte[PageSize];
        pin.Version.File(0).Read(page, bytes);
        return bytes[0];
    }

    private PageStore OpenWithPages(uint count, PageStoreOptions? options = null)
    {
        var store = PageStore.Open(_disk, "pages", options ?? Small);
        store.Create(0, PageSize);
        store.File(0).SetPageCount(count);
        store.Commit(new LogIndex(1), [], []);
        return store;
    }
}
