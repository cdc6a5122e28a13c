namespace Graft.Sqlite;

/// <summary>Opens the leader's executors, and classifies the commands that the leader passes to them.</summary>
internal static class SqlExecutors
{
    /// <summary>The smallest part size that leaves room for the headers and some pages.</summary>
    internal const int PartBytesMin = 128;

    /// <summary>Opens an executor on the committed state. The first execution opens the database.</summary>
    /// <param name="host">The state machine.</param>
    /// <param name="last">The last execution in the committed state; the default value before the switch.</param>
    /// <param name="partBytesMax">The maximum size of the effects' final piece, and of each part.</param>
    internal static ValueTask<ICommandExecutor> OpenAsync(ExecutorHost host, ExecutionId last, int partBytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partBytesMax, PartBytesMin);
        return ValueTask.FromResult<ICommandExecutor>(
            host.Pin is { } pin
                ? new OverlayExecutor(host, pin, last, partBytesMax)
                : new SwitchExecutor(host, partBytesMax)
        );
    }

    /// <summary>Returns whether a command asks for the switch to effects replication. Accepts any bytes.</summary>
    internal static bool IsSwitch(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.PeekKind(command) == SqlCommandKind.Switch;

    /// <summary>Returns whether a command stores its own log index in the database. Accepts any bytes.</summary>
    internal static bool NeedsIndex(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.PeekOwnKind(command) is SqlCommandKind.Accounts or SqlCommandKind.PartsBegin;
}
