using Graft.Archive;
using Graft.Run;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Displays the progress of a restore from an archive.</summary>
internal sealed class ReplayProgress(Invocation run) : IDisposable
{
    private TransferBar? _loading;
    private TransferBar? _applying;

    public void Dispose() => Clear();

    /// <summary>Removes the progress bars. They appear again if the replay continues.</summary>
    internal void Clear()
    {
        _loading?.Dispose();
        _applying?.Dispose();
        (_loading, _applying) = (null, null);
    }

    /// <summary>Creates a replay that reports its progress to this instance.</summary>
    internal GroupReplay Follow(GroupSource source, string scratch, WriteHistory? history = null) =>
        new(source, scratch, run.SqliteLibrary, run.Terminal.Time)
        {
            History = history,
            Extensions = history is null ? ExtensionFlag.ReadTyped(run) : ExtensionFlag.Read(run),
            CreateMachine = source.Group == ProgramNode.Pages ? TreeExport.CreateMachine : null,
            Loading = (done, total) =>
                (_loading ??= TransferBar.OfBytes(run, "loading a snapshot", total)).Report(done),
            Applying = (done, total) =>
            {
                _loading?.Dispose();
                (_applying ??= new TransferBar(run, "replaying writes", total, Words.Number)).Report(done);
            },
        };
}
