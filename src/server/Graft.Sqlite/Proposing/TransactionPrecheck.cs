namespace Graft.Sqlite;

/// <summary>
/// Protects a request's transaction during a rolling upgrade, while the rule set lacks
/// <see cref="SqlRules.AbortsFailedTransactions"/> and would commit the statements around a failed one.
/// </summary>
internal static class TransactionPrecheck
{
    internal const string NotAlone =
        "until all nodes run Graft 0.7.0 or later, a request with a transaction can't have statements outside it, "
        + "because a failure could commit half of the transaction. Nothing was applied; send the transaction on its "
        + "own, or make the request atomic (?transaction)";

    private enum Position
    {
        Before,
        AfterWrite,
        Inside,
        After,
    }

    /// <summary>Makes a command atomic if it consists of one transaction.</summary>
    /// <param name="command">The command. May be any bytes, and isn't modified.</param>
    /// <param name="isUnsafe">
    /// Whether the command has a transaction that can't be protected, because the flag would also roll back statements
    /// whose results say that they were committed.
    /// </param>
    /// <returns>The atomic command, or null if the command stays as it is.</returns>
    internal static byte[]? MakeAtomic(ReadOnlyMemory<byte> command, out bool isUnsafe)
    {
        isUnsafe = false;
        try
        {
            if (
                SqlCommandCodec.PeekOwnKind(command) != SqlCommandKind.Statements
                || !TransactionTracker.MayBegin(command.Span)
            )
            {
                return null;
            }

            SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body);
            if (SqlCommandCodec.ReadHead(body, out SqlItemReader items).AllOrNothing || !IsAlone(items, out isUnsafe))
            {
                return null;
            }

            byte[] atomic = command.ToArray();
            atomic[^body.Length] |= SqlFormat.AllOrNothing;
            return atomic;
        }
        catch (SqlFormatException)
        {
            // The command will be rejected when it is applied.
            return null;
        }
    }

    /// <summary>Reports the rollback of a request that was made atomic, which its client didn't ask for.</summary>
    /// <remarks>A retry can get the results of an older node's attempt, which continued after an error.</remarks>
    internal static SqlAnswer MarkRollback(SqlAnswer answer) =>
        answer.Results is [.., SqlFailure last] && ReferenceEquals(last, answer.FirstFailure)
            ? answer with
            {
                RolledBackFrom = 0,
            }
            : answer;

    // Whether the items contain a transaction, and nothing else that the flag would affect.
    private static bool IsAlone(SqlItemReader items, out bool isUnsafe)
    {
        Position position = Position.Before;
        ReadOnlyMemory<byte> plain = default;
        isUnsafe = false;
        while (!isUnsafe && items.ReadItem())
        {
            // A repeated text takes no space in the command, and changes nothing here unless it did so before.
            if (items.Sql.Equals(plain))
            {
                continue;
            }

            plain = items.Sql;
            ReadOnlySpan<byte> sql = items.Sql.Span;
            for (int length; !isUnsafe && !sql.IsEmpty; sql = sql[length..])
            {
                length = StatementEnd.Find(sql, out bool isEmpty);
                if (!isEmpty)
                {
                    StatementInfo info = StatementInfo.Of(sql[..length]);
                    Position? next = Next(position, info);
                    plain = next == position ? plain : default;
                    (position, isUnsafe) = (next ?? position, next is null);
                }
            }
        }

        return !isUnsafe && position is Position.Inside or Position.After;
    }

    // Returns null if the statement makes the request unsafe.
    private static Position? Next(Position position, StatementInfo info) =>
        position switch
        {
            Position.Inside => info.Kind is StatementKind.Commit or StatementKind.Rollback ? Position.After : position,
            Position.After => info.ForeignKeys is null ? null : position,
            Position.AfterWrite => Begins(info) ? null : position,
            _ when Begins(info) => Position.Inside,
            _ => info.Writes ? Position.AfterWrite : position,
        };

    // These rule sets reject SAVEPOINT, and would run the following statements without a transaction.
    private static bool Begins(StatementInfo info) =>
        TransactionTracker.IsBegin(info) || info.Kind == StatementKind.Savepoint;
}
