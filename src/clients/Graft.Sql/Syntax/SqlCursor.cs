namespace Graft.Sqlite;

/// <summary>Steps through the tokens of a SQL text, skipping whitespace and comments.</summary>
/// <param name="sql">The text, in UTF-8.</param>
internal ref struct SqlCursor(ReadOnlySpan<byte> sql)
{
    private readonly ReadOnlySpan<byte> _sql = sql;

    /// <summary>The kind of the current token. The end of the text counts as a semicolon.</summary>
    internal SqlTokenKind Kind { get; private set; } = SqlTokenKind.Semicolon;

    internal int Start { get; private set; }

    internal int End { get; private set; }

    /// <summary>The number of parentheses that are open after the current token.</summary>
    internal int Depth { get; private set; }

    internal readonly ReadOnlySpan<byte> Text => _sql[Start..End];

    /// <summary>Whether SQLite accepts the current token as an identifier.</summary>
    internal readonly bool IsName => Kind is SqlTokenKind.Word or SqlTokenKind.Name or SqlTokenKind.Text;

    /// <summary>The current token without its quotes.</summary>
    internal readonly string Name => NameText.Of(SqlTokenReader.NameOf(Text));

    /// <summary>Whether the current token is a keyword or symbol, ignoring case.</summary>
    internal readonly bool Is(ReadOnlySpan<byte> word) => OwnNames.Is(Text, word);

    /// <summary>Advances to the next token. Returns false at the end of the text.</summary>
    internal bool Next()
    {
        for (Start = End; Start < _sql.Length; Start = End)
        {
            End = SqlTokenReader.EndOf(_sql, Start, out SqlTokenKind kind);
            if (kind != SqlTokenKind.Blank)
            {
                Kind = kind;
                Depth += (kind == SqlTokenKind.Open ? 1 : 0) - (kind == SqlTokenKind.Close ? 1 : 0);
                return true;
            }
        }

        Kind = SqlTokenKind.Semicolon;
        return false;
    }

    /// <summary>Advances to the next token that isn't a semicolon. Returns false if there is none.</summary>
    internal bool NextStatement()
    {
        while (Next() && Kind == SqlTokenKind.Semicolon) { }

        return Kind != SqlTokenKind.Semicolon;
    }

    /// <summary>Advances if the current token is a given keyword or symbol, and returns whether it was.</summary>
    internal bool Skip(ReadOnlySpan<byte> word)
    {
        bool matches = Is(word);
        if (matches)
        {
            Next();
        }

        return matches;
    }
}
