using System.Text;

namespace Graft.Sqlite;

/// <summary>Checks where an <c>INSERT</c> calls <c>fts5_locale</c>.</summary>
/// <remarks>
/// The function's result starts with a random per-connection header, which the full-text index strips. Inside a larger
/// expression, such as <c>rtrim(fts5_locale('en', 'a'))</c>, the header would be stored.
/// </remarks>
internal static class LocaleCalls
{
    private const int Top = -1;

    /// <summary>Whether the result of every call is used directly as a column value.</summary>
    /// <param name="sql">An <c>INSERT</c> statement.</param>
    internal static bool AreColumns(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        var open = new List<int>();
        for (int i = 0; i < tokens.Count; i++)
        {
            if (tokens[i].Kind == SqlTokenKind.Open)
            {
                open.Add(i);
            }
            else if (tokens[i].Kind == SqlTokenKind.Close && open.Count > 0)
            {
                open.RemoveAt(open.Count - 1);
            }
            else if (
                Ascii.EqualsIgnoreCase(SqlTokens.Name(sql, tokens[i]), "fts5_locale"u8)
                && tokens.Is(sql, i + 1, "("u8)
                && !IsColumn(sql, tokens, i, open)
            )
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Whether a SELECT with <c>UNION</c> sorts its rows, so that the random header in the result of <c>fts5_locale</c>
    /// could determine their order.
    /// </summary>
    /// <param name="sql">An <c>INSERT</c>.</param>
    internal static bool AreSortedWithOtherValues(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        (bool hasUnion, bool sorts) = (false, false);
        for (int i = 0; i < tokens.Count; i = Math.Max(i, tokens[i].Partner) + 1)
        {
            bool isUnion = tokens.Is(sql, i, "UNION"u8);
            hasUnion |= isUnion;
            sorts |=
                (isUnion && !tokens.Is(sql, i + 1, "ALL"u8))
                || tokens.Is(sql, i, "ORDER"u8)
                || tokens.Is(sql, i, "EXCEPT"u8)
                || tokens.Is(sql, i, "INTERSECT"u8);
        }

        return hasUnion && sorts;
    }

    // The list "open" contains the token indexes of the parentheses that enclose the call, outermost first.
    private static bool IsColumn(ReadOnlySpan<byte> sql, SqlTokens tokens, int call, List<int> open)
    {
        int after = tokens[call + 1].Partner + 1;
        bool ends =
            after == tokens.Count
            || tokens.Is(sql, after, ","u8)
            || tokens.Is(sql, after, ")"u8)
            || tokens.Is(sql, after, "FROM"u8);
        int row = open.Count == 0 ? Top : open[^1];
        bool begins =
            row == Top
                ? tokens.Is(sql, call - 1, "SELECT"u8) || tokens.Is(sql, call - 1, ","u8)
                : open.Count == 1
                    && (tokens.Is(sql, row - 1, "VALUES"u8) || tokens.Is(sql, row - 1, ","u8))
                    && (row == call - 1 || tokens.Is(sql, call - 1, ","u8));
        return begins && ends;
    }
}
