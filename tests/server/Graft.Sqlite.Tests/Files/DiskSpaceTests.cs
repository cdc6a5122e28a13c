using Graft.Storage;

namespace Graft.Sqlite.Tests;

public sealed class DiskSpaceTests
{
    // An unknown size selects the largest reserve, so a new node on a small disk would count as full.
    [Fact]
    public void A_new_node_knows_the_size_of_its_disk_before_its_directory_exists()
    {
        string existing = AppContext.BaseDirectory;

        long size = DiskCapacity.Of(Path.Join(existing, "missing", "sqlite", "g1")).TotalBytes;

        Assert.InRange(size, 1, long.MaxValue - 1);
        Assert.Equal(DiskCapacity.Of(existing).TotalBytes, size);
    }
}
