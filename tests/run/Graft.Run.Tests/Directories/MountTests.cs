using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run.Tests.Directories;

/// <summary>Tests the recognition of mounts, with tables in the format of proc_pid_mountinfo(5).</summary>
public sealed class MountTests
{
    [Fact]
    public void A_replaced_bind_mount_is_reported_and_a_renamed_one_is_not()
    {
        MountTable before = Parse("40 1 8:1 /a /data/uploads", "41 1 8:2 / /data/old/disk", "42 1 0:9 / /run");
        MountTable after = Parse("40 1 8:1 /b /data/uploads", "41 1 8:2 / /data/new/disk");

        FileEvent[] events = MountWatcher.Compare(before, after, static path =>
            path.AsSpan().StartsWith("/data/"u8) ? new TreePath(path.AsMemory(1)) : null
        );

        Assert.Equal(
            ["Unmounted data/uploads", "Mounted data/uploads"],
            events.Select(static change => $"{change.Kind} {Encoding.UTF8.GetString(change.Name)}")
        );

        static MountTable Parse(params string[] lines) =>
            MountTable.Parse(string.Concat(lines.Select(static line => $"{line} rw - ext4 /dev/sda rw\n")));
    }

    [Theory]
    [InlineData(0xEF53, "ext4", null)]
    [InlineData(0x6969, "nfs4", "NFS")]
    [InlineData(0x01021997, "9p", "9p")]
    [InlineData(0x65735546, "fuse.glusterfs", "fuse.glusterfs")]
    [InlineData(0x65735546, "virtiofs", "virtiofs")]
    [InlineData(0x65735546, "fuse.fuse-overlayfs", null)]
    public void File_systems_that_machines_may_share_are_recognized(long magic, string type, string? name) =>
        Assert.Equal(name, SharedFileSystems.FindName(magic, () => type));
}
