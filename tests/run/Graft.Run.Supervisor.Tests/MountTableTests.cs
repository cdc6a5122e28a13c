namespace Graft.Run.Supervisor.Tests;

public sealed class MountTableTests
{
    private const string Mounts = """
        2 1 0:9 / /dev rw - tmpfs tmpfs rw
        1 1 8:1 / / rw - ext4 /dev/sda1 rw
        3 1 8:1 /srv/data /my\040files rw - ext4 /dev/sda1 rw
        4 1 8:1 /srv /mnt/hidden rw - ext4 /dev/sda1 rw
        5 1 8:2 / /mnt rw - ext4 /dev/sda2 rw
        6 5 8:3 / /mnt rw - ext4 /dev/sda3 rw
        """;

    [Fact]
    public void A_line_is_parsed_whatever_characters_its_paths_have()
    {
        MountTable table = MountTable.Parse(
            "36 35 8:300 /a\\011b /srv/my\\040app\\134040\r rw master:1 shared:2 - fuse.sshfs host:/ rw,dirsync\n"
        );

        Assert.Equal(
            new Mount("36", "35", 0x10082C, "/a\tb", "/srv/my app\\040\r", "fuse.sshfs", "rw,dirsync"),
            Assert.Single(table.Mounts)
        );
    }

    [Theory]
    [InlineData("/my files/a", 0x801UL, "/srv/data/a,/my files/a")]
    [InlineData("/srv/data", 0x801UL, "/srv/data,/my files")]
    [InlineData("/srv/database", 0x801UL, "/srv/database")]
    [InlineData("/dev/a", 9UL, "/dev/a")]
    [InlineData("/mnt/hidden/data", 0x803UL, "/mnt/hidden/data")]
    public void A_file_has_a_path_through_each_visible_mount(string path, ulong device, string paths)
    {
        MountTable table = MountTable.Parse(Mounts);

        (ulong Device, string Path) file = table.Locate(path).GetValueOrDefault();

        Assert.Equal((device, paths), (file.Device, string.Join(',', table.ListPaths(file))));
    }
}
