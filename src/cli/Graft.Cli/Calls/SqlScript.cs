using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Examines SQL text that arrives in pieces, and may end within a statement.</summary>
internal static class SqlScript
{
    /// <summary>Splits off the complete statements.</summary>
    /// <param name="text">The input typed or read so far.</param>
    /// <param name="rest">The remaining input.</param>
    /// <returns>The statements, including their semicolons.</returns>
    internal static List<string> TakeComplete(string text, out string rest)
    {
        // With the added space, only an incomplete statement extends to the end.
        ReadOnlySpan<byte> sql = Encoding.UTF8.GetBytes(text + " ");
        var statements = new List<string>();
        int at = 0;
        while (StatementEnd.Find(sql, out _) is var length && length < sql.Length)
        {
            statements.Add(text.Substring(at, Encoding.UTF8.GetCharCount(sql[..length])));
            at += statements[^1].Length;
            sql = sql[length..];
        }

        rest = text[at..];
        return statements;
    }

    /// <summary>Splits SQL text into statements, keeping their semicolons and skipping empty statements.</summary>
    internal static IEnumerable<string> Split(string text) =>
        new SqlStatement(text).Split().Select(static statement => statement.Sql);

    /// <summary>Whether the SQL contains only whitespace, comments and semicolons.</summary>
    internal static bool IsEmpty(string text) =>
        text.AsSpan().TrimStart() is var start
        && (start.IsEmpty || (!char.IsAsciiLetter(start[0]) && FirstWord(text).Length == 0));

    /// <summary>Returns the offset at which the first statement begins, after whitespace and comments.</summary>
    internal static int StartOf(string text)
    {
        if (text.AsSpan().TrimStart() is [var first, ..] rest && char.IsAsciiLetter(first))
        {
            return text.Length - rest.Length;
        }

        byte[] sql = Encoding.UTF8.GetBytes(text);
        var tokens = new SqlCursor(sql);
        tokens.NextStatement();
        return Encoding.UTF8.GetCharCount(sql.AsSpan(0, tokens.Start));
    }

    /// <summary>Returns the first word or symbol in upper case, or an empty string if there is none.</summary>
    internal static string FirstWord(string text) => StatementInfo.Of(text).Keyword;

    /// <summary>
    /// Whether the statement appears to change every row of a table: a <c>DELETE</c> or <c>UPDATE</c> with no
    /// <c>WHERE</c> or <c>LIMIT</c> outside its subqueries.
    /// </summary>
    internal static bool ChangesEverything(string text)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(text));
        while (tokens.Next())
        {
            if (tokens.Depth == 0 && (tokens.Is("WHERE"u8) || tokens.Is("LIMIT"u8)))
            {
                return false;
            }
        }

        return StatementInfo.Of(text) is { ChangesRows: true, InsertsRows: false };
    }

    /// <summary>Returns all words and quoted names in the SQL, without their quotes.</summary>
    internal static List<string> Words(string text)
    {
        var words = new List<string>();
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(text));
        while (tokens.Next())
        {
            if (tokens.IsName)
            {
                words.Add(tokens.Name);
            }
        }

        return words;
    }
}
