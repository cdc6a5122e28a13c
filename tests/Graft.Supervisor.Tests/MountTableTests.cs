namespace Graft.Supervisor.Tests;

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

    [Theory]
    [InlineData("/my files/a", "8:1", "/srv/data/a,/my files/a")]
    [InlineData("/srv/data", "8:1", "/srv/data,/my files")]
    [InlineData("/srv/database", "8:1", "/srv/database")]
    [InlineData("/dev/a", "0:9", "/dev/a")]
    [InlineData("/mnt/hidden/data", "8:3", "/mnt/hidden/data")]
    public void A_file_has_a_path_through_each_visible_mount(string path, string device, string paths)
    {
        MountTable table = MountTable.Parse(Mounts);

        (string Device, string Path) file = table.Locate(path).GetValueOrDefault();

        Assert.Equal((device, paths), (file.Device, string.Join(',', table.ListPaths(file))));
    }
}
