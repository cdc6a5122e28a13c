namespace Graft.Sqlite;

/// <summary>The transaction of the write lock's holder, while it runs on the executor's connection.</summary>
/// <param name="request">The grant.</param>
/// <param name="head">The transaction's settings.</param>
/// <param name="user">The user whose permissions apply; null for full access.</param>
/// <param name="account">That user's committed account.</param>
internal sealed class HostedTransaction(LockRequest request, TransactionHead head, string? user, Account? account)
{
    /// <summary>Whether no later write has been admitted, other than those that bypass the lock.</summary>
    internal bool HasLock => request.State == WriteLockState.Held;

    internal DateTimeOffset Time => head.Time;

    /// <summary>The open transaction; null before its first call.</summary>
    internal TransactionRun? Run { get; private set; }

    /// <summary>The connection's schema number before the first call.</summary>
    internal long SchemaNumber { get; private set; }

    /// <inheritdoc cref="WriteLimits.Allowed"/>
    internal TimeSpan TimeLimit { get; private set; }

    /// <summary>The command that keeps the changes without a replay; null until the commit is prepared.</summary>
    internal byte[]? Commit { get; set; }

    /// <summary>Opens the transaction. Returns false if a write in flight has changed the user's permissions.</summary>
    internal bool TryBegin(ExecutorConnection connection)
    {
        SchemaNumber = connection.Session.SchemaNumber;
        Run = connection.Batch.BeginInteractive(head, user, account);
        TimeLimit = connection.Session.Limits.Allowed;
        return Run is not null;
    }

    /// <summary>Returns whether a command is <see cref="Commit"/>, with the same user's permissions.</summary>
    internal bool IsCommittedBy(ReadOnlyMemory<byte> command)
    {
        if (Commit is null || command.IsEmpty)
        {
            return false;
        }

        try
        {
            return SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body)
                    == SqlCommandCodec.ReadOwnKind(Commit, out ReadOnlyMemory<byte> own)
                && body.Span.SequenceEqual(own.Span)
                && SqlWire.UserOf(command) == user;
        }
        catch (SqlFormatException)
        {
            return false;
        }
    }
}
