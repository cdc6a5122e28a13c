namespace Graft.Sqlite;

/// <summary>
/// Decides which commands are accepted while the disk is full: mainly those that free space in the database or on the
/// disk.
/// </summary>
internal static class DiskFullCommandFilter
{
    // The log always has this much space left when the disk is considered full.
    private const int CommandBytesMax = 64 * 1024;

    /// <summary>Whether a command may be appended to the log although the disk is full.</summary>
    internal static bool Allows(ReadOnlyMemory<byte> command)
    {
        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body);
            return command.Length <= CommandBytesMax
                && (
                    kind
                        is SqlCommandKind.Accounts
                            or SqlCommandKind.ChangeRetention
                            or SqlCommandKind.ExpireChanges
                            or SqlCommandKind.Webhooks
                            or SqlCommandKind.Setting
                            or SqlCommandKind.Database
                    || (kind == SqlCommandKind.Part && CommandParts.IsDiscard(body))
                    || (kind == SqlCommandKind.Statements && FreesSpace(body))
                    || (
                        kind == SqlCommandKind.Transaction
                        && Array.TrueForAll(TransactionCodec.Read(body, out _), static call =>
                            call.Body.IsEmpty || FreesSpace(call.Body)
                        )
                    )
                );
        }
        catch (SqlFormatException)
        {
            // A malformed command is rejected when it is applied.
            return false;
        }
    }

    private static bool FreesSpace(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        while (items.ReadItem())
        {
            if (!FreesSpace(items.Sql.Span))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether every statement in an SQL text is a DELETE, a DROP, a SELECT or transaction control.</summary>
    internal static bool FreesSpace(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        for (int at = 0; at < sql.Length; at += tokens.Length)
        {
            tokens.Read(sql[at..]);
            if (tokens.Count > 0 && !FreesSpace(sql[at..], tokens))
            {
                return false;
            }
        }

        return true;
    }

    private static bool FreesSpace(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        int verb = 0;
        if (tokens.Is(sql, 0, "WITH"u8))
        {
            // The main verb follows the common table expressions and is outside any parentheses.
            while (verb < tokens.Count && !tokens.Is(sql, verb, "DELETE"u8) && !IsOtherVerb(sql, tokens, verb))
            {
                verb = Math.Max(verb, tokens[verb].Partner) + 1;
            }
        }

        return tokens.Is(sql, verb, "DELETE"u8)
            || tokens.Is(sql, verb, "DROP"u8)
            || tokens.Is(sql, verb, "SELECT"u8)
            || tokens.Is(sql, verb, "BEGIN"u8)
            || tokens.Is(sql, verb, "COMMIT"u8)
            || tokens.Is(sql, verb, "END"u8)
            || tokens.Is(sql, verb, "ROLLBACK"u8)
            || tokens.Is(sql, verb, "SAVEPOINT"u8)
            || tokens.Is(sql, verb, "RELEASE"u8);
    }

    private static bool IsOtherVerb(ReadOnlySpan<byte> sql, SqlTokens tokens, int at) =>
        tokens.Is(sql, at, "SELECT"u8)
        || tokens.Is(sql, at, "INSERT"u8)
        || tokens.Is(sql, at, "REPLACE"u8)
        || tokens.Is(sql, at, "UPDATE"u8)
        || tokens.Is(sql, at, "VALUES"u8);
}
