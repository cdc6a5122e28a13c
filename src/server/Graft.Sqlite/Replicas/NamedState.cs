namespace Graft.Sqlite;

/// <summary>A named database's state as of this node's applied log. Thread-safe.</summary>
/// <param name="activity">The database's running work.</param>
/// <param name="isNamed">See <see cref="SqliteOptions.IsNamed"/>.</param>
#pragma warning disable CA1001 // The source has no timer, and its token outlives the state machine.
internal sealed class NamedState(ActivityMonitor activity, bool isNamed)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _retired = new();
    private volatile DatabaseState? _current;

    /// <summary>Null for the default database, and until a named one is open.</summary>
    internal DatabaseState? Current => _current;

    internal CancellationToken Retired => _retired.Token;

    /// <summary>The size of the pages that aren't free.</summary>
    internal long UsedBytes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    internal void Publish(DatabaseState? state)
    {
        _current = state;
        if (isNamed && state is { IsRetired: true })
        {
            _ = EndWorkAsync();
        }
    }

    /// <summary>Checks a read. Call after the wait for its consistency level.</summary>
    /// <exception cref="ReadFailedException">The database is being dropped.</exception>
    internal void ThrowIfRetired()
    {
        if (isNamed && _current is { IsRetired: true } state)
        {
            throw new ReadFailedException(RejectReason.NoSuchGroup, state.DroppedMessage);
        }
    }

    /// <summary>Checks a command on the leader. A retirement stops the work that it would have to wait for.</summary>
    /// <exception cref="RejectedException">The command is only for named databases.</exception>
    internal void Admit(ReadOnlyMemory<byte> command)
    {
        if (!isNamed && SqlCommandCodec.PeekKind(command) == SqlCommandKind.Database)
        {
            throw new RejectedException(RejectReason.Malformed, DatabaseErrors.NotNamed);
        }

        if (DatabaseChange.Retires(command.Span))
        {
            activity.StopAll(StopReasons.Dropped);
        }
    }

    private async Task EndWorkAsync()
    {
        // The callbacks must not run on the writer thread.
        await Task.Yield();
        EndWork();
    }

    private void EndWork()
    {
        activity.StopAll(StopReasons.Dropped);
        _retired.Cancel();
    }
}
