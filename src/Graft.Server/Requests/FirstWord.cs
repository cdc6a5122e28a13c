using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Classifies a SQL text by its first keyword.</summary>
internal static class FirstWord
{
    /// <summary>
    /// Whether a SQL text may be read-only. This is a heuristic: a WITH can write, and so can a later statement.
    /// </summary>
    internal static bool MayRead(SqlStatement statement)
    {
        var tokens = new SqlCursor(statement.ToUtf8());
        while (tokens.NextStatement() && tokens.Kind == SqlTokenKind.Open) { }

        return tokens.Is("SELECT"u8)
            || tokens.Is("VALUES"u8)
            || tokens.Is("WITH"u8)
            || tokens.Is("EXPLAIN"u8)
            || tokens.Is("PRAGMA"u8);
    }
}
