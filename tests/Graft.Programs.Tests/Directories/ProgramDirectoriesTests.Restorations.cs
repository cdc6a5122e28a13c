using Graft.DatabasePages;

namespace Graft.Programs.Tests.Directories;

// Reports of restorations.
public sealed partial class ProgramDirectoriesTests
{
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
