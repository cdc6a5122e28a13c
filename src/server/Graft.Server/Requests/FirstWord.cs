using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Classifies a SQL text by the first keywords of its statements.</summary>
internal static class FirstWord
{
    /// <summary>Whether a SQL text may be read-only. This is a heuristic: a WITH or a PRAGMA can write.</summary>
    internal static bool MayRead(SqlStatement statement)
    {
        // A query stops at a statement such as BEGIN, and so would never reach the write that follows.
        bool hasRead = false;
        ReadOnlySpan<byte> rest = statement.ToUtf8();
        for (int length; !rest.IsEmpty; rest = rest[length..])
        {
            length = StatementEnd.Find(rest, out bool isEmpty);
            if (!isEmpty && !StartsLikeRead(rest[..length]))
            {
                return false;
            }

            hasRead |= !isEmpty;
        }

        return hasRead;
    }

    private static bool StartsLikeRead(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlCursor(sql);
        while (tokens.NextStatement() && tokens.Kind == SqlTokenKind.Open) { }

        return tokens.Is("SELECT"u8)
            || tokens.Is("VALUES"u8)
            || tokens.Is("WITH"u8)
            || tokens.Is("EXPLAIN"u8)
            || tokens.Is("PRAGMA"u8);
    }
}
