using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Collects the lines of an incomplete statement, without scanning all of them again for each line.</summary>
internal sealed class PendingSql
{
    private readonly StringBuilder _text = new();

    // The characters that have opened the string, quoted name or comment in which the text ends, if any.
    private string _opener = "";
    private bool _hasToken;

    /// <summary>Whether neither a statement nor a comment is incomplete.</summary>
    internal bool IsEmpty => _text.Length == 0;

    public override string ToString() => _text.ToString();

    internal void Clear() => (_text.Length, _opener, _hasToken) = (0, "", false);

    /// <summary>Adds a line without its terminator, and removes the statements that are now complete.</summary>
    internal List<string> Add(string line)
    {
        line += "\n";
        if (!IsEmpty && !Scan(line))
        {
            Keep(line);
            return [];
        }

        List<string> statements = SqlScript.TakeComplete(IsEmpty ? line : $"{_text}{line}", out string rest);
        Clear();
        if (rest != "\n")
        {
            Scan(rest);
            Keep(rest);
        }

        return statements;
    }

    // Whitespace and complete comments between statements are dropped.
    private void Keep(string text)
    {
        // SQLite takes a space outside ASCII, as in text from a web page, for a name.
        bool isBlank = IsEmpty && string.IsNullOrWhiteSpace(text);
        _text.Append(text);
        if (isBlank || (!_hasToken && _opener.Length == 0))
        {
            Clear();
        }
    }

    // Continues after the earlier text, and returns whether a semicolon may end a statement.
    private bool Scan(string text)
    {
        // The text ends with a line feed, so its last token is either whitespace or unterminated.
        ReadOnlySpan<byte> sql = Encoding.UTF8.GetBytes(_opener + text);
        bool hasSemicolon = false;
        int start = 0;
        for (int at = 0; at < sql.Length; )
        {
            start = at;
            at = SqlTokenReader.EndOf(sql, at, out SqlTokenKind kind);
            hasSemicolon |= kind == SqlTokenKind.Semicolon;
            _hasToken |= kind is not (SqlTokenKind.Blank or SqlTokenKind.Semicolon);
        }

        _opener = sql[start..] switch
        {
            [(byte)'/', ..] => "/*",
            [(byte)'x' or (byte)'X', ..] => "x'",
            [var quote and ((byte)'\'' or (byte)'"' or (byte)'`' or (byte)'['), ..] => $"{(char)quote}",
            _ => "",
        };
        return hasSemicolon;
    }
}
