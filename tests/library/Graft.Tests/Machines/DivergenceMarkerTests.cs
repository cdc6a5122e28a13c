using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Tests.Machines;

public sealed class DivergenceMarkerTests
{
    private readonly SimulatedDisk _disk = new(new SeededRandom(1));

    [Fact]
    public void A_state_is_not_taken_for_wrong_because_one_call_to_the_disk_failed()
    {
        var note = new DivergenceMarker(_disk, TestCluster.Group);

        _disk.FailCall(1);

        Assert.Null(note.Read());
        Assert.Equal(1, _disk.Count(DiskFault.Fail));
    }

    // The three disk calls are the existence check, the open and the read.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_marker_is_read_despite_one_failed_disk_call(int call)
    {
        var note = new DivergenceMarker(_disk, TestCluster.Group);
        Assert.Null(note.Write(new LogIndex(7)));

        _disk.FailCall(call);

        Assert.Equal(new LogIndex(7), note.Read());
        Assert.Equal(1, _disk.Count(DiskFault.Fail));
    }

    [Fact]
    public void An_unreadable_marker_means_that_the_state_has_diverged()
    {
        var note = new DivergenceMarker(_disk, TestCluster.Group);
        Assert.Null(note.Write(new LogIndex(7)));

        _disk.MakeUnreadable(DivergenceMarker.PathOf(TestCluster.Group), 0, 512);

        Assert.Equal(LogIndex.Zero, note.Read());
    }
}
