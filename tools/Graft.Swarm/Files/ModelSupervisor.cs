using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>Pauses the model's application, and reports the ranges that it has written.</summary>
internal sealed class ModelSupervisor(ModelFileSystem files) : IApplicationControl
{
    internal bool IsPaused { get; private set; }

    /// <summary>The number of passes that have ended.</summary>
    internal int Passes { get; private set; }

    /// <summary>Called when the node must receive all hints.</summary>
    internal Action? Settling { get; set; }

    public ValueTask SettleAsync(CancellationToken cancellation)
    {
        Passes++;
        Settle();
        return default;
    }

    public ValueTask PauseAsync(CancellationToken cancellation)
    {
        IsPaused = true;
        Settle();
        return default;
    }

    public void Resume() => IsPaused = false;

    public ValueTask<WrittenRanges> TakeWrittenAsync(ILocalFile file, CancellationToken cancellation)
    {
        ModelInode inode = ModelFileSystem.InodeOf(file);
        (List<(long From, long To)>? written, inode.Written) = (inode.Written, []);
        return new ValueTask<WrittenRanges>(new WrittenRanges(written, written is null ? "untracked" : null));
    }

    private void Settle()
    {
        files.EndCall();
        Settling?.Invoke();
    }
}
