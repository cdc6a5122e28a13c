using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Pages.Tests.Store;

/// <summary>Runs readers against the writer and the store's own thread.</summary>
public sealed class StoreThreadTests
{
    private const int PageSize = 512;
    private const uint Pages = 8;

    [Fact]
    public async Task Readers_see_whole_versions_during_commits_rollbacks_folds_and_replacements()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        using var store = PageStore.Open(
            new MemoryDisk(),
            "pages",
            StoreDriver.Small(PageSize) with
            {
                Inline = false,
            }
        );
        Replace(store, 1);
        using var done = CancellationTokenSource.CreateLinkedTokenSource(limit.Token);
        long reads = 0;
        Task[] readers =
        [
            ReadUntilDoneAsync(PinKind.Cancelable),
            ReadUntilDoneAsync(PinKind.Cancelable),
            ReadUntilDoneAsync(PinKind.Protected),
        ];

        ulong version = 1;
        try
        {
            while (
                (version < TestTier.Size(3_000UL, 6_000UL, 50_000UL) || Volatile.Read(ref reads) < 1000)
                && !readers.Any(static reader => reader.IsCompleted)
            )
            {
                Write(store, ++version);
            }
        }
        finally
        {
            await done.CancelAsync();
            await Task.WhenAll(readers);
        }

        // Without further calls, the store's thread catches up.
        store.BeginFlush();
        await Poll.UntilAsync(() => store.Durable.Value == version);
        await Poll.UntilAsync(() => store.Sizes.JournalBytes < 30 * PageSize);
        Assert.Null(store.Failure);

        Task ReadUntilDoneAsync(PinKind kind) =>
            Task.Factory.StartNew(
                () =>
                {
                    while (!done.IsCancellationRequested)
                    {
                        Read(store, kind);
                        Interlocked.Increment(ref reads);
                    }
                },
                limit.Token,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
    }

    [Fact]
    public async Task One_of_many_stores_has_a_thread_only_while_it_has_work()
    {
        using var store = PageStore.Open(new MemoryDisk(), "pages", new() { Shared = new(1 << 20, 0) });
        Replace(store, 1);

        for (ulong version = 2; version < 5; version++)
        {
            await Poll.UntilAsync(() => !store.HasThread);
            Write(store, version);
            store.BeginFlush();
            await Poll.UntilAsync(() => store.Durable.Value == version);
        }

        Assert.Null(store.Failure);
    }

    [Fact]
    public async Task Stores_wait_for_the_shared_threads_and_can_be_closed_meanwhile()
    {
        var shared = new SharedPageBudget(1 << 20, 0);
        using var store = PageStore.Open(new MemoryDisk(), "pages", new() { Shared = shared });
        Replace(store, 1);
        var gate = new TaskCompletionSource();
        int running = 0;
        for (int i = 0; i < MaintenanceThreads.CountMax * 2; i++)
        {
            shared.Threads.TryPost(() =>
            {
                Interlocked.Increment(ref running);
                ((IAsyncResult)gate.Task).AsyncWaitHandle.WaitOne();
            });
        }

        await Poll.UntilAsync(() => Volatile.Read(ref running) >= MaintenanceThreads.CountMax);
        Write(store, 2);
        store.BeginFlush();
        using (var closed = PageStore.Open(new MemoryDisk(), "pages", new() { Shared = shared }))
        {
            closed.BeginFlush();
        }

        Assert.Equal((MaintenanceThreads.CountMax, 1UL), (Volatile.Read(ref running), store.Durable.Value));
        gate.SetResult();
        await Poll.UntilAsync(() => store.Durable.Value == 2);
    }

    [Fact]
    public void Stores_take_turns_to_scrub()
    {
        var shared = new SharedPageBudget(1 << 20, 0);
        long[] requests = [100, 100, 105, 500];

        Assert.Equal([100, 110, 120, 500], requests.Select(now => shared.ReserveScrub(now, duration: 10)));
    }

    [Fact]
    public void One_of_many_small_stores_keeps_a_small_journal()
    {
        using var store = PageStore.Open(new MemoryDisk(), "pages", new() { Inline = true, Shared = new(1 << 20, 0) });
        store.Create(0, 64 << 10);
        store.File(0).SetPageCount(1);
        for (ulong version = 1; version <= 120; version++)
        {
            store.File(0).Modify(1).Fill((byte)version);
            store.Commit(new LogIndex(version), [], []);
        }

        Assert.InRange(store.Sizes.JournalBytes, 2 << 20, 5 << 20);
        store.Reclaim(cancelsPins: false);
        Assert.InRange(store.Sizes.JournalBytes, 0, 1 << 20);
    }

    [Fact]
    public void A_pin_on_a_small_store_retains_few_segments()
    {
        var disk = new MemoryDisk();
        using var store = PageStore.Open(disk, "pages", new() { Inline = true, Shared = new(1 << 20, 0) });
        store.Create(0, 64 << 10);
        store.File(0).SetPageCount(1);
        using PagePin pin = store.Pin(PinKind.Protected);
        for (ulong version = 1; version <= 300; version++)
        {
            store.File(0).Modify(1).Fill((byte)(1 + (version % 255)));
            store.Commit(new LogIndex(version), [], []);
        }

        Assert.InRange(store.Sizes.JournalBytes, 18 << 20, 20 << 20);
        Assert.Equal(
            6,
            disk.ListFiles("pages").Count(static name => name.StartsWith("journal", StringComparison.Ordinal))
        );
    }

    // Version v writes its number to page 1 + v % Pages, so the expected value of any page follows from the version.
    private static ulong Expected(ulong version, uint page) => version + Pages - ((version + Pages + 1 - page) % Pages);

    private static void Fill(Span<byte> page, ulong value) => MemoryMarshal.Cast<byte, ulong>(page).Fill(value);

    private static void Write(PageStore store, ulong version)
    {
        if (version % 20 == 0)
        {
            for (uint page = 1; page <= Pages; page++)
            {
                Fill(store.File(0).Modify(page), 0);
            }

            store.Rollback();
        }

        if (version % 500 == 0)
        {
            Replace(store, version);
            return;
        }

        uint changed = 1 + (uint)(version % Pages);
        Fill(store.File(0).Modify(changed), Expected(version, changed));
        store.Commit(new LogIndex(version), [], []);
    }

    private static void Replace(PageStore store, ulong version)
    {
        StagedFile file = store.Stage(PageSize);
        file.SetPageCount(Pages);
        for (uint page = 1; page <= Pages; page++)
        {
            Fill(file.Modify(page), Expected(version, page));
        }

        store.Replace(0, file);
        store.Commit(new LogIndex(version), [], []);
    }

    private static void Read(PageStore store, PinKind kind)
    {
        using PagePin pin = store.Pin(kind);
        Span<byte> bytes = stackalloc byte[PageSize];
        try
        {
            for (uint page = 1; page <= Pages; page++)
            {
                if (page % 3 == 0)
                {
                    pin.Version.File(0).ReadMany(page, bytes);
                }
                else
                {
                    pin.Version.File(0).Read(page, bytes);
                }

                ulong expected = Expected(pin.Version.Applied.Value, page);
                Assert.False(MemoryMarshal.Cast<byte, ulong>(bytes).ContainsAnyExcept(expected));
            }
        }
        catch (PinCanceledException) when (kind == PinKind.Cancelable)
        {
            // This thread was descheduled for too many commits.
        }
    }
}
