namespace Graft.Sqlite;

/// <summary>Classifies SQL commands for the write lock. A transaction's token is its seed.</summary>
internal static class LockUses
{
    /// <inheritdoc cref="IExecutingStateMachine.IsBackground"/>
    internal static bool IsBackground(ReadOnlyMemory<byte> command)
    {
        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadKind(CommandSender.Strip(command), out ReadOnlyMemory<byte> body);
            return kind == SqlCommandKind.Part
                ? CommandParts.IsDiscard(body)
                : kind
                    is SqlCommandKind.ExpireChanges
                        or SqlCommandKind.Optimize
                        or SqlCommandKind.Webhooks
                        or SqlCommandKind.Agree
                        or SqlCommandKind.Offer
                        or SqlCommandKind.Renew;
        }
        catch (SqlFormatException)
        {
            return false;
        }
    }

    /// <inheritdoc cref="ILockingStateMachine.LockUseOf"/>
    internal static LockUse Of(ReadOnlyMemory<byte> command)
    {
        try
        {
            switch (SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body))
            {
                case SqlCommandKind.Transaction:
                    // An unexpanded reference changes nothing, and its transaction may hold the lock.
                    return CommitReference.Find(command) is null
                        ? new LockUse(Token: TransactionCodec.ReadHead(body).Seed)
                        : new LockUse(Bypasses: true);
                case SqlCommandKind.Part:
                    (long upload, int number, ReadOnlyMemory<byte> bytes) = CommandParts.ReadPart(body);
                    bool hasToken = number == 0 && SqlCommandCodec.PeekOwnKind(bytes) == SqlCommandKind.Transaction;
                    return new LockUse(Bypasses: true, hasToken ? Of(bytes).Token : 0, upload);
                case SqlCommandKind.PartsEnd:
                    return new LockUse(Upload: CommandParts.ReadEnd(body));
                case SqlCommandKind.PartsBegin:
                case SqlCommandKind.Webhooks:
                case SqlCommandKind.Setting:
                case SqlCommandKind.Database:
                case SqlCommandKind.Statements when ClaimStatement.Is(body):
                    return new LockUse(Bypasses: true);
                default:
                    return default;
            }
        }
        catch (SqlFormatException)
        {
            // The command will be rejected when it is executed.
            return default;
        }
    }
}
