using Graft.Consensus;
using Graft.Simulation.Disks;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>A log that may have lost whole groups reports this until its host confirms which groups it had.</summary>
public sealed class MissingGroupsTests
{
    private static readonly GroupId H = new(8);

    [Fact]
    public void Every_start_says_that_groups_may_be_missing_until_that_is_settled()
    {
        SimulatedDisk disk = WithoutSegments();
        for (int start = 0; start < 3; start++)
        {
            using WriteAheadLog log = Open(disk);
            log.Append(G, 2, (ulong)start + 1, (ulong)start + 1);
            log.MaintainAll();
            Assert.True(log.Recovery.MayLackGroups);
            log.Close();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Once_it_is_settled_the_next_start_names_the_missing_groups_though_nothing_was_written_since(
        bool isClosed
    )
    {
        SimulatedDisk disk = WithoutSegments();
        using (WriteAheadLog log = Open(disk))
        {
            log.Append(G, 2, 1, 3);
            log.SettleGroups([G, H]);
            log.MaintainAll();
            if (isClosed)
            {
                log.Close();
            }
        }

        disk.Crash(CrashMode.LoseAll);
        using WriteAheadLog again = Open(disk);

        Assert.False(again.Recovery.MayLackGroups);
        Assert.Equal([G, H], again.Recovery.Groups.Select(static group => group.Id));
        Assert.Null(again.Recovery.Groups[0].Lost);
        Assert.Equal(EntryId.Of(2, 3), again.Recovery.Groups[0].Last);
        Assert.Equal(new LostEntries(null), again.Recovery.Groups[1].Lost);
    }

    [Fact]
    public void A_crash_before_the_next_segment_takes_the_settlement_back()
    {
        SimulatedDisk disk = WithoutSegments();
        using (WriteAheadLog log = Open(disk))
        {
            log.SettleGroups([H]);
            log.Append(G, 2, 1, 3);
        }

        disk.Crash(CrashMode.LoseAll);
        using WriteAheadLog again = Open(disk);

        Assert.True(again.Recovery.MayLackGroups);
        Assert.Equal([G], again.Recovery.Groups.Select(static group => group.Id));
    }

    [Fact]
    public void Where_no_group_can_be_missing_nothing_is_settled()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        using (WriteAheadLog log = Open(disk))
        {
            log.Append(G, 2, 1, 3);
            log.SettleGroups([H]);
            log.MaintainAll();
            log.Close();
        }

        using WriteAheadLog again = Open(disk);

        Assert.Equal([G], again.Recovery.Groups.Select(static group => group.Id));
    }

    private static SimulatedDisk WithoutSegments()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        using (WriteAheadLog log = Open(disk))
        {
            log.Append(G, 1, 1, 3);
            log.Append(H, 1, 1, 3);
            log.Close();
        }

        foreach (string name in disk.ListFiles("log"))
        {
            disk.Delete($"log/{name}");
        }

        disk.FlushDirectory("log");
        return disk;
    }
}
