namespace Graft.Server;

/// <summary>Finds the first keyword of a SQL text, skipping whitespace and comments.</summary>
internal static class FirstWord
{
    private static readonly string[] Reading = ["SELECT", "VALUES", "WITH", "EXPLAIN", "PRAGMA"];

    /// <summary>
    /// Whether a SQL text may be read-only. This is a heuristic: a WITH can write, and so can a later statement.
    /// </summary>
    internal static bool MayRead(string sql)
    {
        ReadOnlySpan<char> word = Of(sql);
        foreach (string reading in Reading)
        {
            if (word.Equals(reading, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the first word, or an empty span if the text doesn't start with one.</summary>
    internal static ReadOnlySpan<char> Of(ReadOnlySpan<char> sql)
    {
        sql = From(sql);
        int length = 0;
        while (length < sql.Length && char.IsAsciiLetter(sql[length]))
        {
            length++;
        }

        return sql[..length];
    }

    /// <summary>Returns the text without leading whitespace, comments, semicolons and opening parentheses.</summary>
    internal static ReadOnlySpan<char> From(ReadOnlySpan<char> sql)
    {
        while (true)
        {
            sql = sql.TrimStart(" \t\r\n\f;(");
            if (sql.StartsWith("--", StringComparison.Ordinal))
            {
                int end = sql.IndexOf('\n');
                sql = end < 0 ? default : sql[end..];
            }
            else if (sql.StartsWith("/*", StringComparison.Ordinal))
            {
                int end = sql[2..].IndexOf("*/", StringComparison.Ordinal);
                sql = end < 0 ? default : sql[(end + 4)..];
            }
            else
            {
                return sql;
            }
        }
    }
}
