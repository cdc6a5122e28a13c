using System.IO.Hashing;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage.Tests.SimulatedDisks;

namespace Graft.Pages.Tests.Store;

/// <summary>Tests the journal's records of small changes. Commit N changes one byte of the only page.</summary>
public sealed class PatchTests
{
    private const string Journal = "pages/journal-00000001";

    private static readonly PageStoreOptions Options = new() { Inline = true, CacheBytes = 0 };

    private readonly SimulatedDisk _disk = new(new SeededRandom(1));

    [Theory]
    [InlineData(4096)]
    [InlineData(65536)]
    public void Small_changes_write_a_fraction_of_their_pages(int pageSize)
    {
        using PageStore store = Create(pageSize);
        CommitUpTo(store, 10);
        PagePin older = store.Pin(PinKind.Protected);

        CommitUpTo(store, 200);

        Assert.InRange(store.Sizes.JournalBytes, pageSize, 200 * pageSize / 5);
        Assert.Equal(10, Verify(older));
        store.Fold();
        Assert.Equal(200, Verify(store.Pin(PinKind.Protected)));
    }

    [Fact]
    public void No_patch_is_written_before_the_format_version_is_durable()
    {
        using PageStore store = Create(4096, upgrades: false);
        store.UpgradeFormat();

        CommitUpTo(store, 10);

        Assert.Equal(1, _disk.ReadDurable("pages/control")[8]);
        Assert.True(store.Sizes.JournalBytes > 10 * 4096);
    }

    [Fact]
    public void Patches_count_as_whole_pages_toward_flushes_and_retention()
    {
        using PageStore store = Create(4096, options: StoreDriver.Small(4096));
        using PagePin pin = store.Pin(PinKind.Cancelable);

        CommitUpTo(store, 45);

        Assert.True(pin.IsCanceled);
        Assert.InRange(store.Durable.Value, 37UL, 45UL);
    }

    [Fact]
    public void A_power_loss_leaves_a_whole_version()
    {
        using PageStore store = Create(512);
        CommitUpTo(store, 3);
        store.Flush();
        CommitUpTo(store, 15);

        foreach (Action<SimulatedDisk> crash in Survivals.Of(_disk))
        {
            SimulatedDisk fork = _disk.Fork();
            crash(fork);
            Assert.InRange(Recover(fork), 3, 15);
        }

        _disk.Kill();
        Assert.Equal(15, Recover(_disk));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_damaged_patch_is_corruption_if_durable_and_a_torn_write_otherwise(bool isDurable)
    {
        using PageStore store = Create(512);
        CommitUpTo(store, 2);
        if (isDurable)
        {
            store.Flush();
        }

        // The last 14 bytes are the patch: its length, a range's offset and length, and one word.
        for (int bit = 0; bit < 14 * 8; bit++)
        {
            SimulatedDisk fork = _disk.Fork();
            fork.Crash(CrashMode.KeepAll);
            fork.FlipBit(Journal, (int)store.Sizes.JournalBytes - 1 - (bit / 8), bit % 8);
            fork.Crash(CrashMode.LoseAll);
            if (isDurable)
            {
                Assert.True(Assert.Throws<PageStoreException>(() => Recover(fork)).IsStateLost);
            }
            else
            {
                Assert.Equal(1, Recover(fork));
            }
        }
    }

    [Fact]
    public void The_bytes_of_format_version_2_do_not_change()
    {
        using PageStore store = Create(512);

        CommitUpTo(store, 3);

        Assert.Equal(2, _disk.ReadDurable("pages/control")[8]);
        Assert.Equal("9DD993B4B84283FF", Convert.ToHexString(XxHash3.Hash(_disk.ReadVisible(Journal))));
    }

    private static void Change(Span<byte> page, int commit) => page[^(1 + (commit * 29 % page.Length))] = (byte)commit;

    private static void CommitUpTo(PageStore store, int last)
    {
        using PagePin pin = store.Pin(PinKind.Cancelable);
        for (int commit = (int)pin.Version.Number + 1; commit <= last; commit++)
        {
            Change(store.File(0).Modify(1), commit);
            store.Commit(new LogIndex((ulong)commit), [], []);
        }
    }

    private static int Recover(SimulatedDisk disk)
    {
        using var store = PageStore.Open(disk, "pages", Options);
        return Verify(store.Pin(PinKind.Protected));
    }

    // Compares the page on disk with its expected contents, releases the pin, and returns its version.
    private static int Verify(PagePin pin)
    {
        using (pin)
        {
            byte[] expected = new byte[pin.Version.File(0).PageSize];
            byte[] actual = new byte[expected.Length];
            for (int commit = 1; commit <= pin.Version.Number; commit++)
            {
                Change(expected, commit);
            }

            pin.Version.File(0).ReadMany(1, actual);
            Assert.Equal(expected, actual);
            return (int)pin.Version.Number;
        }
    }

    private PageStore Create(int pageSize, bool upgrades = true, PageStoreOptions? options = null)
    {
        var store = PageStore.Open(_disk, "pages", options ?? Options);
        if (upgrades)
        {
            store.UpgradeFormat();
        }

        store.Create(0, pageSize);
        store.File(0).SetPageCount(1);
        CommitUpTo(store, 1);
        return store;
    }
}
