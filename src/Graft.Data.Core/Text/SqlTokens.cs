using System.Buffers;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Tokenizes SQL text as SQLite does (tokenize.c), skipping whitespace and comments.</summary>
/// <remarks>
/// <c>SqlTokenReader</c> can't replace this type, because it reads UTF-8. The provider splits and slices the caller's
/// string by UTF-16 offsets, so it would have to encode each command text and map every offset back. The scanning of
/// strings, comments and words is shared with <see cref="SqlLexer"/>.
/// </remarks>
/// <param name="sql">The SQL text.</param>
internal ref struct SqlTokens(ReadOnlySpan<char> sql)
{
    private static readonly SearchValues<char> EndsOfSuffix = SearchValues.Create(") \t\n\r\f");

    private readonly ReadOnlySpan<char> _sql = sql;

    /// <summary>The kind of the current token.</summary>
    internal SqlTokenKind Kind { get; private set; }

    /// <summary>The start offset of the current token.</summary>
    internal int Start { get; private set; }

    /// <summary>The offset after the current token.</summary>
    internal int End { get; private set; }

    /// <summary>The text of the current token.</summary>
    internal readonly ReadOnlySpan<char> Text => _sql[Start..End];

    /// <summary>Returns whether the current token is the given word, ignoring case.</summary>
    internal readonly bool Is(string word) =>
        Kind == SqlTokenKind.Word && Text.Equals(word, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether the current token is the given character.</summary>
    internal readonly bool Is(char character) => Kind == SqlTokenKind.Other && Text is [var only] && only == character;

    /// <summary>Advances to the next token.</summary>
    /// <returns>False at the end of the text.</returns>
    internal bool Next()
    {
        for (Start = End; Start < _sql.Length; Start = End)
        {
            // SQLite treats a byte order mark as whitespace (CC_BOM in tokenize.c).
            char first = _sql[Start];
            End = first == '\uFEFF' ? Start + 1 : SqlLexer.EndOf(_sql, Start);
            if (first != '\uFEFF' && !SqlLexer.IsBlank(first, End - Start))
            {
                (Kind, End) = Read(first);
                return true;
            }
        }

        return false;
    }

    // Numbers and parameters span several of the lexer's tokens.
    private readonly (SqlTokenKind Kind, int End) Read(char first) =>
        first switch
        {
            '\'' or '"' or '`' or '[' => (SqlTokenKind.Quoted, End),
            '?' => (SqlTokenKind.Parameter, EndOfDigits()),
            ':' or '@' or '$' when Start + 1 < _sql.Length && SqlLexer.IsOfWord(_sql[Start + 1]) => (
                SqlTokenKind.Parameter,
                EndOfName()
            ),
            _ when char.IsAsciiDigit(first) => (SqlTokenKind.Other, EndOfNumber()),
            _ when SqlLexer.IsOfWord(first) => (SqlTokenKind.Word, End),
            _ => (SqlTokenKind.Other, End),
        };

    // For example, ?1.
    private readonly int EndOfDigits()
    {
        int length = _sql[End..].IndexOfAnyExceptInRange('0', '9');
        return length < 0 ? _sql.Length : End + length;
    }

    // For example, 1.5e3.
    private readonly int EndOfNumber()
    {
        int at = End;
        while (at < _sql.Length && _sql[at] == '.')
        {
            at = SqlLexer.EndOfWord(_sql, at + 1);
        }

        return at;
    }

    // A parameter name may have Tcl-style suffixes: $a::b(c).
    private readonly int EndOfName()
    {
        int at = SqlLexer.EndOfWord(_sql, Start + 1);
        while (at + 2 < _sql.Length && _sql[at] == ':' && _sql[at + 1] == ':' && SqlLexer.IsOfWord(_sql[at + 2]))
        {
            at = SqlLexer.EndOfWord(_sql, at + 2);
        }

        if (
            _sql[Start] == '$'
            && at < _sql.Length
            && _sql[at] == '('
            && _sql[at..].IndexOfAny(EndsOfSuffix) is > 0 and var close
            && _sql[at + close] == ')'
        )
        {
            at += close + 1;
        }

        return at;
    }
}
