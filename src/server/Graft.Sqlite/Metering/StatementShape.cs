using System.Text;
using System.Text.RegularExpressions;

namespace Graft.Sqlite;

/// <summary>Normalizes a statement's SQL by removing literal values, so that executions can be aggregated.</summary>
internal static partial class StatementShape
{
    /// <summary>Replaces each literal with <c>?</c>, collapses whitespace and removes comments.</summary>
    /// <remarks>An IN list or repeated VALUES rows are collapsed to one element: <c>IN (?)</c>.</remarks>
    internal static string Of(string sql)
    {
        var shape = new StringBuilder(sql.Length);
        int at = 0;
        while (at < sql.Length)
        {
            char first = sql[at];
            int end = at + 1;
            if (char.IsWhiteSpace(first) || StartsComment(sql, at))
            {
                end = char.IsWhiteSpace(first) ? end : EndOfComment(sql, at);
                AddGap(shape);
            }
            else if (first == '\'' || (first is 'x' or 'X' && end < sql.Length && sql[end] == '\''))
            {
                end = EndOfQuoted(sql, sql.IndexOf('\'', at), '\'');
                shape.Append('?');
            }
            else if (first is '"' or '`' or '[')
            {
                end = EndOfQuoted(sql, at, first == '[' ? ']' : first);
                shape.Append(sql, at, end - at);
            }
            else if (IsWord(first))
            {
                bool isNumber = char.IsAsciiDigit(first);
                while (end < sql.Length && (IsWord(sql[end]) || (isNumber && IsOfNumber(sql, end))))
                {
                    end++;
                }

                // A parameter's number is not a literal.
                shape.Append(isNumber && !(at > 0 && sql[at - 1] == '?') ? "?" : sql[at..end]);
            }
            else
            {
                shape.Append(first);
            }

            at = end;
        }

        string text = shape.ToString().Trim(' ', ';');
        try
        {
            return RowsOfValues().Replace(InList().Replace(text, "IN (?)"), "${row}");
        }
        catch (RegexMatchTimeoutException)
        {
            // The timeout can also occur if the machine was merely busy.
            return text;
        }
    }

    private static bool IsWord(char character) =>
        char.IsLetterOrDigit(character) || character is '_' or '$' or '@' or ':';

    private static bool IsOfNumber(string sql, int at) =>
        sql[at] == '.' || (sql[at] is '+' or '-' && sql[at - 1] is 'e' or 'E');

    private static bool StartsComment(string sql, int at) =>
        string.CompareOrdinal(sql, at, "--", 0, 2) == 0 || string.CompareOrdinal(sql, at, "/*", 0, 2) == 0;

    private static int EndOfComment(string sql, int at)
    {
        string mark = sql[at] == '-' ? "\n" : "*/";
        int end = sql.IndexOf(mark, at + 2, StringComparison.Ordinal);
        return end < 0 ? sql.Length : end + mark.Length;
    }

    // An embedded quote is escaped by doubling.
    private static int EndOfQuoted(string sql, int at, char quote)
    {
        for (at++; at < sql.Length; at++)
        {
            if (sql[at] == quote && !(at + 1 < sql.Length && sql[at + 1] == quote))
            {
                return at + 1;
            }

            at += sql[at] == quote ? 1 : 0;
        }

        return sql.Length;
    }

    private static void AddGap(StringBuilder shape)
    {
        if (shape.Length > 0 && shape[^1] != ' ')
        {
            shape.Append(' ');
        }
    }

    [GeneratedRegex(
        @"\bIN ?\( ?\?( ?, ?\?)+ ?\)",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex InList();

    [GeneratedRegex(@"(?<row>\([?, ]+\))( ?, ?\k<row>)+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex RowsOfValues();
}
