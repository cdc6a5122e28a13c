using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Testing;

namespace Graft.Pages.Tests.Store;

/// <summary>Compares the store with a model over seeded histories.</summary>
public sealed class StoreModelTests
{
    public static TheoryData<ulong> Seeds => TestTier.Seeds(quick: 6, all: 12, soak: 60);

    public static TheoryData<int> PageSizes => [512, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void The_store_matches_the_model_across_repeated_crashes(ulong seed)
    {
        var random = new SeededRandom(seed);
        JournalOrder order = seed % 2 == 0 ? JournalOrder.Ordered : JournalOrder.Adversarial;
        var disk = new SimulatedDisk(random.Fork(), new SimulatedDiskOptions { Journal = order });
        var driver = new StoreDriver(disk, StoreDriver.Small(512 << (int)(seed % 3)), seed, 512, 1024);
        disk.SetRate(DiskCall.Read, DiskFault.ShortRead, 50);

        for (int life = 0; life < 12; life++)
        {
            // Short lives end during recovery.
            disk.DieAtCall(random.Next(1, random.Chance(300) ? 80 : 1200));
            Assert.Throws<ProcessDiedException>(() =>
            {
                driver.Open();
                driver.Run(int.MaxValue);
            });
            if (random.Chance(300))
            {
                disk.Kill();
            }
            else
            {
                disk.Crash(CrashMode.Drawn);
            }
        }

        driver.Open();
        driver.Finish();
    }

    [Theory]
    [MemberData(nameof(PageSizes))]
    public void Every_page_size_survives_a_power_loss(int pageSize)
    {
        var disk = new SimulatedDisk(new SeededRandom(1), new SimulatedDiskOptions { SectorBytes = 4096 });
        var driver = new StoreDriver(disk, StoreDriver.Small(pageSize), (ulong)pageSize, pageSize);
        driver.Open();
        driver.Run(TestTier.Size(100, 600));

        disk.Crash(CrashMode.Random);

        driver.Open();
        driver.Run(20);
        driver.Finish();
    }

    [Fact]
    public void An_inline_store_makes_the_same_disk_calls_in_every_run()
    {
        static IReadOnlyCollection<string> Trace()
        {
            var disk = new SimulatedDisk(new SeededRandom(1), new SimulatedDiskOptions { TraceLines = 10_000 });
            var driver = new StoreDriver(disk, StoreDriver.Small(512), 1, 512);
            driver.Open();
            driver.Run(200);
            return disk.TraceLines;
        }

        Assert.Equal(Trace(), Trace());
    }
}
