using System.Diagnostics;
using Graft.Run.Files;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Tests.Directories;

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

    [Theory]
    [InlineData("chattr +D .")]
    [InlineData("chattr +D d && ln -s file d/link && rm d/link")]
    [InlineData("chattr +S d/file && echo more >> d/file")]
    public async Task A_run_ends_if_a_path_becomes_synchronous_and_none_begins_until_that_is_undone(string change)
    {
        Assert.SkipUnless(TryRun("chattr +S +D ."), "This file system doesn't support chattr.");
        var failure = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using LocalPageLog log = await LocalPageLog.OpenAsync(TimeProvider.System);
        await using var machine = new DirectoryMachine(log, "data/cache")
        {
            OnFailure = reason => failure.TrySetResult(reason),
        };
        machine.Write("d/file", "text");
        Assert.True(TryRun($"cd '{machine.Root.Path}' && mkdir cache && chattr +D cache"));
        await machine.StartAsync();

        Assert.True(TryRun($"cd '{machine.Root.Path}' && {change}"));

        Assert.Contains("chattr -R -S -D", await failure.Task, StringComparison.Ordinal);
        await machine.StopAsync();
        await Assert.ThrowsAsync<IOException>(() => machine.StartAsync());
        Assert.True(TryRun($"cd '{machine.Root.Path}' && chattr -D . && chattr -R -S -D d"));
        await machine.StartAsync();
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
