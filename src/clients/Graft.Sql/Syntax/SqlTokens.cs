using System.Text;

namespace Graft.Sqlite;

/// <summary>The tokens of one statement.</summary>
/// <param name="isExact">
/// Whether to tokenize exactly like SQLite (<see cref="SqlTokenReader"/>), as all new code should. Otherwise uses
/// <see cref="SqlLexer"/>, which SQL rule sets 1 and 2 depend on.
/// </param>
internal sealed class SqlTokens(bool isExact = false)
{
    // An instance lives as long as its connection, so don't retain the memory that one huge statement needed.
    private const int KeptTokensMax = 1 << 14;

    // Includes what the analyses of a statement allocate for each token.
    private const int BytesPerToken = 32;

    private readonly List<SqlToken> _tokens = [];
    private readonly Stack<int> _open = new();

    internal int Count => _tokens.Count;

    /// <summary>Whether the tokens match SQLite's exactly and have kinds.</summary>
    internal bool IsExact { get; } = isExact;

    /// <summary>The statement's length in bytes, including the semicolon.</summary>
    internal int Length { get; private set; }

    /// <summary>The length of the longest string or blob literal, in bytes.</summary>
    internal int Longest { get; private set; }

    internal SqlToken this[int position] => _tokens[position];

    /// <summary>
    /// Tokenizes up to the semicolon that ends the first non-empty statement, or to the end of the text. Like SQLite,
    /// skips leading semicolons.
    /// </summary>
    internal void Read(ReadOnlySpan<byte> sql)
    {
        _tokens.Clear();
        _open.Clear();
        if (_tokens.Capacity > KeptTokensMax)
        {
            _tokens.TrimExcess();
            _open.TrimExcess();
        }

        Longest = 0;
        int at = 0;
        while (at < sql.Length)
        {
            byte first = sql[at];
            SqlTokenKind kind = default;
            int end = IsExact ? SqlTokenReader.EndOf(sql, at, out kind) : SqlLexer.EndOf(sql, at);
            if (first == (byte)';' && _tokens.Count > 0)
            {
                at = end;
                break;
            }

            if (first != (byte)';' && !(IsExact ? kind == SqlTokenKind.Blank : SqlLexer.IsBlank(first, end - at)))
            {
                Add(new SqlToken(at, end - at, -1, kind), first);
            }

            at = end;
        }

        Length = at;
    }

    /// <summary>Returns a token's text without the enclosing quotes.</summary>
    internal static ReadOnlySpan<byte> Name(ReadOnlySpan<byte> sql, in SqlToken token)
    {
        ReadOnlySpan<byte> text = sql.Slice(token.Start, token.Length);
        return text[0] is (byte)'"' or (byte)'`' or (byte)'[' or (byte)'\'' && text.Length > 1 ? text[1..^1] : text;
    }

    /// <summary>Whether a token is the given keyword, ignoring case. A quoted token never matches a keyword.</summary>
    internal bool Is(ReadOnlySpan<byte> sql, int at, ReadOnlySpan<byte> word) =>
        at >= 0
        && at < _tokens.Count
        && _tokens[at].Length == word.Length
        && Ascii.EqualsIgnoreCase(sql.Slice(_tokens[at].Start, word.Length), word);

    private void Add(in SqlToken token, byte first)
    {
        if (_tokens.Count == _tokens.Capacity)
        {
            using HeapLimit.Reservation reservation = HeapLimit.ForStatement(2L * _tokens.Count * BytesPerToken);
            _tokens.EnsureCapacity(_tokens.Count + 1);
        }

        if (first == (byte)'(')
        {
            _open.Push(_tokens.Count);
        }
        else if (first == (byte)')' && _open.TryPop(out int opened))
        {
            _tokens[opened] = _tokens[opened] with { Partner = _tokens.Count };
            _tokens.Add(token with { Partner = opened });
            return;
        }
        else if (first == (byte)'\'' || token.Kind == SqlTokenKind.Blob)
        {
            Longest = Math.Max(Longest, token.Length);
        }

        _tokens.Add(token);
    }
}
