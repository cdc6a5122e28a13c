using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage.Tests.SimulatedDisks;
using Graft.Testing;

namespace Graft.Pages.Tests.Store;

/// <summary>Runs one seeded history repeatedly, injecting a fault into each disk call in turn.</summary>
public sealed class StoreFaultTests
{
    private const ulong Seed = 3;

    private static readonly int Steps = TestTier.Size(45, 60);

    // The default tier injects a fault into every fifth call only.
    private static readonly int CallStride = TestTier.Size(5, 1);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(JournalOrder.Ordered)]
    [InlineData(JournalOrder.Adversarial)]
    internal void Power_may_be_lost_in_any_call_with_any_subset_of_pending_writes(JournalOrder order) =>
        ForEachDeath(order, driver =>
        {
            // Only --long checks every outcome. The other tiers start with a different one at each call.
            int stride = TestTier.Size(7, 3, 1);
            foreach ((int index, Action<SimulatedDisk> crash) in Survivals.Of(driver.Disk).Index())
            {
                if ((index + driver.Disk.CallCount) % stride == 0)
                {
                    Recover(driver, crash);
                }
            }
        });

    [Fact]
    public void A_killed_process_loses_no_commit() =>
        ForEachDeath(JournalOrder.Ordered, driver =>
            Assert.True(Recover(driver, static disk => disk.Kill()) >= driver.Committed)
        );

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(DiskCall.Flush)]
    [InlineData(DiskCall.FlushDirectory)]
    [InlineData(DiskCall.Write)]
    [InlineData(DiskCall.SetLength)]
    [InlineData(DiskCall.Create)]
    [InlineData(DiskCall.Open)]
    [InlineData(DiskCall.Rename)]
    [InlineData(DiskCall.Delete)]
    [InlineData(DiskCall.Read)]
    internal void Any_call_may_fail(DiskCall call) =>
        ForEachFault(call, DiskFault.Fail, StoreDriver.Small(512), (driver, failure) =>
        {
            bool isLost = failure?.IsStateLost == true;
            Assert.True(!isLost || call is DiskCall.Flush or DiskCall.FlushDirectory or DiskCall.Read);
            if (driver.Failure is not null)
            {
                // A failed store stays failed, although the disk works again.
                Assert.Throws<PageStoreException>(driver.Store.Flush);
                Assert.Throws<PageStoreException>(() => driver.Store.Pin(PinKind.Protected));
                Assert.Throws<PageStoreException>(() => driver.Store.Commit(default, [], []));
            }

            // Reads during recovery may give up the store without an exception.
            bool mayBeLost = isLost || call == DiskCall.Read;
            int version = Recover(driver, static disk => disk.Kill(), mayBeLost);
            Assert.True(!isLost || version == 0, "The store was opened again after it had been given up.");
            Recover(driver, static disk => disk.Crash(CrashMode.Random), mayBeLost);
        });

    [Fact]
    public void A_failed_fsync_is_never_ignored() =>
        ForEachFault(DiskCall.Flush, DiskFault.Fail, StoreDriver.Small(512), static (_, failure) =>
            Assert.NotNull(failure)
        );

    /// <summary>
    /// The page cache still shows the data that the failed fsync dropped, and the store isn't marked.
    /// </summary>
    [Fact]
    public void A_process_may_die_between_a_failed_fsync_and_giving_up() =>
        ForEachFault(DiskCall.Flush, DiskFault.Fail, StoreDriver.Small(512), static (driver, _) =>
        {
            if (driver.Disk.FileExists("pages/given-up"))
            {
                driver.Disk.Rename("pages/given-up", "pages/control");
            }

            Recover(driver, static disk => disk.Kill());
        });

    [Theory]
    [InlineData(DiskCall.Write)]
    [InlineData(DiskCall.SetLength)]
    [InlineData(DiskCall.Create)]
    [InlineData(DiskCall.Rename)]
    internal void A_call_that_finds_no_space_is_repeated(DiskCall call) =>
        ForEachFault(
            call,
            DiskFault.NoSpace,
            StoreDriver.Small(512) with
            {
                OnDiskFull = static () => true,
            },
            (driver, failure) =>
            {
                Assert.Null(failure);
                driver.Finish();
                Recover(driver, static disk => disk.Crash(CrashMode.LoseAll));
            }
        );

    [Fact]
    public void A_full_disk_never_costs_the_state_if_waiting_is_canceled() =>
        ForEachFault(DiskCall.Write, DiskFault.NoSpace, StoreDriver.Small(512), static (driver, failure) =>
        {
            Assert.False(failure?.IsStateLost ?? false);
            Recover(driver, static disk => disk.Crash(CrashMode.Random));
        });

    [Fact]
    public void A_flipped_bit_is_harmless_or_detected()
    {
        StoreDriver driver = Begin(JournalOrder.Ordered, StoreDriver.Small(512));
        driver.Open();
        driver.Run(Steps);
        driver.Finish();
        driver.Run(25);
        driver.Store.Flush();
        (int harmless, int detected) = (0, 0);

        foreach (string path in driver.Disk.VisibleFiles)
        {
            int length = driver.Disk.ReadDurable(path).Length;
            for (int offset = 0; offset < length; offset += TestTier.Size(quick: 61, all: 3, soak: 1))
            {
                SimulatedDisk fork = driver.Disk.Fork();
                fork.FlipBit(path, offset, offset % 8);
                fork.Crash(CrashMode.LoseAll);
                StoreDriver after = driver.On(fork);
                try
                {
                    after.Open(mayBeLost: !path.EndsWith(StoreNames.Control, StringComparison.Ordinal));
                    Assert.True(!after.Store.HasState || after.Committed == driver.Committed, $"{path} at {offset}");
                    _ = after.Store.HasState ? harmless++ : detected++;
                }
                catch (PageStoreException damage) when (damage.IsStateLost)
                {
                    detected++;
                    after.Open(mayBeLost: true);
                    Assert.False(after.Store.HasState);
                }
            }
        }

        Assert.True(harmless > 0 && detected > 0, $"{harmless} harmless, {detected} detected");
    }

    private static StoreDriver Begin(JournalOrder order, PageStoreOptions options) =>
        new(new SimulatedDisk(new SeededRandom(5), new SimulatedDiskOptions { Journal = order }), options, Seed, 512);

    private static void PlayWithRestart(StoreDriver driver, bool mayBeLost = false)
    {
        driver.Open(mayBeLost);
        driver.Run(Steps);
        driver.Store.Dispose();
        driver.Open(mayBeLost);
        driver.Run(10);
        driver.Store.Fold();
    }

    private static void ForEachDeath(JournalOrder order, Action<StoreDriver> judge)
    {
        for (long call = 1; ; call += CallStride)
        {
            StoreDriver driver = Begin(order, StoreDriver.Small(512));
            driver.Disk.DieAtCall(call);
            try
            {
                PlayWithRestart(driver);
                Assert.True(call > 200, $"The history has only {call} calls.");
                return;
            }
            catch (ProcessDiedException)
            {
                judge(driver);
            }
        }
    }

    private static void ForEachFault(
        DiskCall call,
        DiskFault fault,
        PageStoreOptions options,
        Action<StoreDriver, PageStoreException?> judge
    )
    {
        for (long nth = 1; ; nth += CallStride)
        {
            StoreDriver driver = Begin(JournalOrder.Ordered, options);
            driver.Disk.FailCall(call, nth, fault);
            PageStoreException? failure = null;
            try
            {
                PlayWithRestart(driver, mayBeLost: call == DiskCall.Read);
            }
            catch (PageStoreException thrown)
            {
                failure = thrown;
            }

            if (driver.Disk.Count(fault) == 0)
            {
                Assert.Null(failure);
                Assert.True(nth > 1, $"The history has no call of kind {call}.");
                return;
            }

            judge(driver, failure);
        }
    }

    // The recovered state must match the model, survive the loss of everything not fsynced, and accept new commits.
    private static int Recover(StoreDriver driver, Action<SimulatedDisk> crash, bool mayBeLost = false)
    {
        SimulatedDisk fork = driver.Disk.Fork();
        crash(fork);
        StoreDriver after = driver.On(fork);
        after.Open(mayBeLost);
        int version = after.Committed;
        fork.Crash(CrashMode.LoseAll);
        after.Open();
        after.Run(3);
        after.Finish();
        return version;
    }
}
