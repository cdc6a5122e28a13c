using System.Text;

namespace Graft.Sqlite;

/// <summary>Refuses a user's SQL script of which SQLite would silently ignore a part.</summary>
/// <remarks>
/// Only a line feed ends a <c>--</c> comment. If a script's lines end with carriage returns alone, its first such
/// comment hides the rest. Converting the line ends would change strings, and could run SQL that is commented out.
/// </remarks>
internal static class ScriptCheck
{
    /// <summary>Reads and checks a script of any length.</summary>
    /// <exception cref="FormatException">SQLite would ignore a part of the script.</exception>
    internal static void ThrowIfPartIsIgnored(TextReader script, CancellationToken cancellation = default)
    {
        var statements = new StatementReader(script);
        try
        {
            for (ReadOnlySpan<byte> sql = statements.Next(); !sql.IsEmpty; sql = statements.Next())
            {
                cancellation.ThrowIfCancellationRequested();
                if (FindProblem(sql) is { } problem)
                {
                    throw new FormatException(problem);
                }
            }
        }
        catch (DatabaseFileException hasNul)
        {
            throw new FormatException(hasNul.Message, hasNul);
        }
    }

    /// <inheritdoc cref="FindProblem(ReadOnlySpan{byte})"/>
    internal static string? FindProblem(string sql) =>
        sql.Contains('\r', StringComparison.Ordinal) ? FindProblem(Encoding.UTF8.GetBytes(sql)) : null;

    /// <summary>Describes the comment that hides SQL, or returns null if there is none.</summary>
    internal static string? FindProblem(ReadOnlySpan<byte> sql)
    {
        sql = sql.Contains((byte)'\r') ? sql.TrimEnd(" \t\r\n"u8) : [];
        for (int at = 0, end; at < sql.Length; at = end)
        {
            end = SqlLexer.EndOf(sql, at);
            ReadOnlySpan<byte> token = sql[at..end];

            // A dump repeats the comments of a schema, which may contain a harmless carriage return.
            if (
                token.StartsWith("--"u8)
                && token.IndexOf((byte)'\r') is > 0 and var lineEnd
                && (end == sql.Length || token[lineEnd..].Contains((byte)';'))
            )
            {
                return $"the comment '{Encoding.UTF8.GetString(token[..Math.Min(lineEnd, 40)])}' ends with a carriage "
                    + "return instead of a line feed, so SQLite would ignore the SQL after it; save the script with LF "
                    + "or CRLF line ends";
            }
        }

        return null;
    }
}
