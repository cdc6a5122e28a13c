using System.Diagnostics;
using Graft.DatabasePages;
using Graft.Testing;

namespace Graft.Programs.Tests.Directories;

[Trait("Tier", "All")]
public sealed class SynchronousFilesTests : IDisposable
{
    private readonly string _folder;

    public SynchronousFilesTests()
    {
        Prerequisite.RequireLinuxX64();
        _folder = Directory.CreateTempSubdirectory("graft-sync-").FullName;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("chattr +S .", "true", "chattr")]
    [InlineData("chattr +D d", "true", "chattr")]
    [InlineData("chattr +S file", "true", "chattr")]
    [InlineData("mount -t tmpfs -o sync none d", "umount -l d", "sync or dirsync")]
    [InlineData("mount -t tmpfs -o dirsync none d", "umount -l d", "sync or dirsync")]
    public void A_path_whose_changes_the_kernel_syncs_is_rejected(string setup, string cleanup, string advice)
    {
        Assert.True(TryRun("mkdir d && touch file"));
        Assert.SkipUnless(TryRun(setup), $"This user or file system doesn't support: {setup}");

        Exception? failure = Record.Exception(() =>
        {
            using var tree = new LinuxLocalTree([new ProgramRoot("r", _folder)]);
            tree.List(TreePath.Of("r/d"));
            tree.Open(TreePath.Of("r/file"), isWritable: false)?.Dispose();
        });

        Assert.True(TryRun(cleanup));
        Assert.Contains(advice, Assert.IsType<IOException>(failure).Message, StringComparison.Ordinal);
    }

    private bool TryRun(string command)
    {
        using Process shell = Process.Start(
            new ProcessStartInfo("sh", ["-c", $"{command} 2>/dev/null"])
            {
                WorkingDirectory = _folder,
                UseShellExecute = false,
            }
        )!;
        shell.WaitForExit();
        return shell.ExitCode == 0;
    }
}
