namespace Graft.Cli;

/// <summary>
/// Splits SQL text into statements as SQLite does: at semicolons outside literals, quoted names, comments and trigger
/// bodies.
/// </summary>
internal static class SqlScript
{
    /// <summary>Splits off the first complete statement.</summary>
    /// <param name="text">The input typed or piped so far.</param>
    /// <param name="statement">The statement, including its semicolon.</param>
    /// <param name="rest">The remaining input.</param>
    /// <returns>False if no statement is complete yet.</returns>
    internal static bool TryTake(string text, out string statement, out string rest)
    {
        int end = EndOfStatement(text, 0);
        (statement, rest) = end < 0 ? ("", text) : (text[..end], text[end..]);
        return end >= 0;
    }

    /// <summary>
    /// Returns the position just past the semicolon of the statement that starts at <c>at</c>, or -1 if the statement
    /// is incomplete.
    /// </summary>
    internal static int EndOfStatement(string text, int at)
    {
        var words = new List<string>();
        string last = "";
        string beforeLast = "";
        while (at < text.Length)
        {
            at = Skip(text, at, out string token);
            if (token.Length == 0)
            {
                continue;
            }

            if (token == ";" && (!IsTrigger(words) || (last == "END" && beforeLast == ";")))
            {
                return at;
            }

            if (words.Count < 4 && token != ";")
            {
                words.Add(token);
            }

            (beforeLast, last) = (last, token);
        }

        return -1;
    }

    /// <summary>Splits SQL text into statements, keeping their semicolons and skipping empty statements.</summary>
    internal static IEnumerable<string> Split(string text)
    {
        int at = 0;
        while (EndOfStatement(text, at) is var end && end >= 0)
        {
            string statement = text[at..end];
            at = end;
            if (!IsEmpty(statement))
            {
                yield return statement;
            }
        }

        if (!IsEmpty(text[at..]))
        {
            yield return text[at..];
        }
    }

    /// <summary>Whether the SQL contains only whitespace, comments and semicolons.</summary>
    internal static bool IsEmpty(string text) => FirstWord(text).Length == 0;

    /// <summary>Whether the SQL ends inside a block comment.</summary>
    internal static bool EndsInComment(string text)
    {
        for (int at = 0; at < text.Length; at = Skip(text, at, out _))
        {
            if (
                text.AsSpan(at).StartsWith("/*", StringComparison.Ordinal)
                && text.IndexOf("*/", at + 2, StringComparison.Ordinal) < 0
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the first word or symbol in upper case, or an empty string if there is none.</summary>
    internal static string FirstWord(string text)
    {
        int at = 0;
        while (at < text.Length)
        {
            at = Skip(text, at, out string token);
            if (token.Length > 0 && token != ";")
            {
                return token;
            }
        }

        return "";
    }

    /// <summary>
    /// Whether the statement appears to change every row of a table: a <c>DELETE</c> or <c>UPDATE</c> with no
    /// <c>WHERE</c> or <c>LIMIT</c> outside its subqueries.
    /// </summary>
    internal static bool ChangesEverything(string text)
    {
        if (FirstWord(text) is not ("DELETE" or "UPDATE" or "WITH"))
        {
            return false;
        }

        // Words in parentheses belong to subqueries and table expressions.
        bool isChange = false;
        int depth = 0;
        for (int at = 0; at < text.Length; )
        {
            at = Skip(text, at, out string token);
            switch (token)
            {
                case "(":
                    depth++;
                    break;
                case ")":
                    depth--;
                    break;
                case "WHERE" or "LIMIT" or "INTO" when depth == 0:
                    return false;
                case "DELETE" or "UPDATE" when depth == 0:
                    isChange = true;
                    break;
                default:
                    break;
            }
        }

        return isChange;
    }

    /// <summary>
    /// Whether a statement that starts with <c>WITH</c> writes, as determined by the keyword after its parenthesized
    /// table expressions.
    /// </summary>
    internal static bool WritesAfterWith(string text)
    {
        int depth = 0;
        for (int at = 0; at < text.Length; )
        {
            at = Skip(text, at, out string token);
            depth +=
                token == "(" ? 1
                : token == ")" ? -1
                : 0;
            if (depth == 0 && token is "SELECT" or "VALUES" or "INSERT" or "INTO" or "UPDATE" or "DELETE")
            {
                // Match INTO rather than REPLACE, which can also be a table name.
                return token is not ("SELECT" or "VALUES");
            }
        }

        return false;
    }

    /// <summary>
    /// Returns true for a statement that turns foreign keys on, false for one that turns them off, and null for any
    /// other statement.
    /// </summary>
    internal static bool? SwitchesForeignKeys(string text)
    {
        var tokens = new List<string>();
        for (int at = 0; at < text.Length && tokens.Count < 8; )
        {
            int start = at;
            at = Skip(text, at, out string token);
            if (token.Length > 0)
            {
                tokens.Add(token == "'" ? text[start..at].Trim('"', '`', '[', ']', '\'').ToUpperInvariant() : token);
            }
        }

        int name = tokens.IndexOf("FOREIGN_KEYS");
        return tokens is not ["PRAGMA", ..]
            || name is not (1 or 3)
            || tokens.Count <= name + 2
            || tokens[name + 1] is not ("=" or "(")
                ? null
            : tokens[name + 2] is "OFF" or "0" or "NO" or "FALSE" ? false
            : true;
    }

    /// <summary>Returns all words and quoted names in the SQL, without their quotes.</summary>
    internal static IEnumerable<string> Words(string text)
    {
        int at = 0;
        while (at < text.Length)
        {
            int start = at;
            at = Skip(text, at, out string token);
            if (token == "'" || (token.Length > 0 && (char.IsLetter(token[0]) || token[0] == '_')))
            {
                yield return text[start..at].Trim('"', '`', '[', ']', '\'');
            }
        }
    }

    private static bool IsTrigger(List<string> words)
    {
        int at = words is ["EXPLAIN", ..] ? 1 : 0;
        return words.Count > at + 1
            && words[at] == "CREATE"
            && (
                words[at + 1] == "TRIGGER"
                || (words[at + 1] is "TEMP" or "TEMPORARY" && words.Count > at + 2 && words[at + 2] == "TRIGGER")
            );
    }

    // Skips one token. Whitespace and comments yield an empty token. Literals and quoted names yield a single quote.
    private static int Skip(string text, int at, out string token)
    {
        token = "";
        char first = text[at];
        switch (first)
        {
            case '\'' or '"' or '`' or '[':
                token = "'";
                int close = text.IndexOf(first == '[' ? ']' : first, at + 1);
                return close < 0 ? text.Length : close + 1;
            case '-' when text.AsSpan(at).StartsWith("--", StringComparison.Ordinal):
                int line = text.IndexOf('\n', at);
                return line < 0 ? text.Length : line + 1;
            case '/' when text.AsSpan(at).StartsWith("/*", StringComparison.Ordinal):
                int end = text.IndexOf("*/", at + 2, StringComparison.Ordinal);
                return end < 0 ? text.Length : end + 2;
            case var _ when char.IsWhiteSpace(first):
                return at + 1;
            case var _ when char.IsLetter(first) || first == '_':
                int stop = at;
                while (stop < text.Length && (char.IsLetterOrDigit(text[stop]) || text[stop] is '_' or '$'))
                {
                    stop++;
                }

                token = text[at..stop].ToUpperInvariant();
                return stop;
            default:
                token = first.ToString();
                return at + 1;
        }
    }
}
