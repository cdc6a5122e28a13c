using Graft.Network;
using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>This test of the server is here because <c>./test --platforms</c> runs this project on Windows.</summary>
public sealed class UnmeasurableDiskTests
{
    [Fact]
    public void A_health_report_omits_the_disk_size_of_a_UNC_path()
    {
        // On Windows, DriveInfo rejects every path that starts with two backslashes, and this one needs no file server.
        // Elsewhere, only a NUL character causes the same exception.
        string directory = OperatingSystem.IsWindows() ? $@"\\?\{Path.GetTempPath()}" : "//server/share\0";
        Assert.Throws<ArgumentException>(() => new DriveInfo(directory));

        NodeVitals vitals = NodeHealthCollector.WithDisk(new NodeVitals { Name = "a", Version = "" }, directory);

        Assert.Null(vitals.DiskSize);
        Assert.NotNull(NodeHealthCollector.WithDisk(vitals, AppContext.BaseDirectory).DiskSize);
    }
}
