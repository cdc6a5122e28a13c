using Graft.Run.Files;

namespace Graft.Run.Tests.Directories;

// Reports of restorations.
public sealed partial class ProgramDirectoriesTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deletion_during_a_hidden_call_is_undone_and_reported_only_after_a_wipe(bool isWiped)
    {
        _first.Write("photo", "1");
        await _first.StartAsync();
        _first.Sync.Add(FileHint.RemovingHidden, (int)HiddenCalls.Unlink, default);
        File.Delete(_first["photo"]);
        _first.Sync.Add(FileHint.RemovingHidden, (int)HiddenCalls.None, default);
        await _first.CommitAsync();

        if (isWiped)
        {
            Directory.Delete(_first.Root.Path);
        }

        await _first.Directories.EndRunAsync(mayFlush: false);
        await _second.StartAsync();

        Assert.Equal(
            (isWiped, isWiped, false),
            (
                File.Exists(_second["photo"]),
                _first.Directories.Restorations.Exists,
                _second.Directories.Restorations.Exists
            )
        );
    }

    [Fact]
    public async Task A_restoration_that_commits_after_leadership_was_lost_is_reported()
    {
        await InterruptWipeAsync();
        byte[] proposed = [];
        _log.Applying = command =>
        {
            if (TreeBatchReader.IsBatch(command.Span))
            {
                proposed = command.ToArray();
                throw new OperationCanceledException();
            }
        };

        await Assert.ThrowsAsync<IOException>(() => _first.StartAsync());
        _log.Applying = null;
        await _log.WriteAsync(proposed, CancellationToken.None);
        await _second.StartAsync();

        Assert.Equal(("1", false), (_second.Read("album/photo"), _second.Directories.Restorations.Exists));
        string report = Path.Join(_first.Home, "restored-files.txt");
        Assert.Contains("  data/album", await File.ReadAllLinesAsync(report, TestContext.Current.CancellationToken));
    }
}
