using Graft.Run.Files;

namespace Graft.Run.Tests.Directories;

// Notices about costly comparisons.
public sealed partial class ProgramDirectoriesTests
{
    [Fact]
    public async Task A_notice_names_a_file_that_is_read_in_full_for_small_changes_and_the_reason()
    {
        _first.Write("index", new byte[4 << 20]);
        await _first.StartAsync();
        _first.Sync.Application = new MappingApplication();

        for (int i = 0; i < 20; i++)
        {
            _first.Hint(FileHint.Synced, "index");
            await _first.CommitAsync();
        }

        Assert.Equal(
            $"Syncs and commits are slow, because Graft keeps reading 4 MiB of {_first["index"]} to find small "
                + "changes. It is mapped.",
            _first.Directories.Describe().Notes
        );
    }

    private sealed class MappingApplication : IApplicationControl
    {
        public ValueTask SettleAsync(CancellationToken cancellation) => default;

        public ValueTask PauseAsync(CancellationToken cancellation) => default;

        public void Resume() { }

        public ValueTask<WrittenRanges> TakeWrittenAsync(ILocalFile file, CancellationToken cancellation) =>
            new(new WrittenRanges([(0, long.MaxValue)], "It is mapped."));
    }
}
