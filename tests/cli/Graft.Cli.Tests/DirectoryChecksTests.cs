using Graft.Testing;

namespace Graft.Cli.Tests;

public sealed class DirectoryChecksTests
{
    [Fact]
    public void A_directory_is_measured_on_its_own_file_system_whatever_its_path_begins_with()
    {
        Prerequisite.RequireLinuxX64();
        var checks = new Checks();

        // The path begins with the mount point /proc, which has no free space, but leads to another file system.
        DirectoryChecks.AddFileSystem(checks, $"/proc/self/root{AppContext.BaseDirectory}");

        Assert.Matches(@"^  \w+ +[1-9].* free on", checks.ToString());
    }
}
