using Graft.Archive;

namespace Graft.Cli;

/// <summary>Displays the progress of a restore from an archive.</summary>
internal sealed class ReplayProgress(Invocation run) : IDisposable
{
    private TransferBar? _loading;
    private TransferBar? _applying;

    public void Dispose()
    {
        _loading?.Dispose();
        _applying?.Dispose();
    }

    /// <summary>Creates a replay that reports its progress to this instance.</summary>
    internal GroupReplay Follow(GroupSource source, string scratch) =>
        new(source, scratch, run.SqliteLibrary, run.Terminal.Time)
        {
            Loading = (done, total) =>
                (_loading ??= TransferBar.OfBytes(run, "loading a snapshot", total)).Report(done),
            Applying = (done, total) =>
            {
                _loading?.Dispose();
                (_applying ??= new TransferBar(run, "replaying writes", total, Words.Number)).Report(done);
            },
        };
}
