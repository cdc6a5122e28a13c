using System.Buffers;

namespace Graft.Sqlite;

/// <summary>Tokenizes SQL exactly like SQLite (<c>sqlite3GetToken</c> in tokenize.c).</summary>
/// <remarks>
/// Use this tokenizer for all new code. <see cref="SqlLexer"/> differs from SQLite, but can't be changed because SQL
/// rule sets 1 and 2 depend on the differences.
/// </remarks>
internal static class SqlTokenReader
{
    private static readonly SearchValues<byte> NotBlank = SearchValues.Create([
        .. Enumerable.Range(0, 256).Select(static each => (byte)each).Where(static each => !IsBlank(each)),
    ]);

    private static readonly SearchValues<byte> NotOfWord = SearchValues.Create([
        .. Enumerable.Range(0, 256).Select(static each => (byte)each).Where(static each => !IsOfWord(each)),
    ]);

    /// <summary>Returns the end of the token that starts at a position.</summary>
    /// <param name="sql">The bytes passed to SQLite, normally UTF-8. Must contain no zero bytes.</param>
    /// <param name="at">The token's start. Must be within the text.</param>
    /// <param name="kind">The token's kind.</param>
    internal static int EndOf(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        byte first = sql[at];
        switch (first)
        {
            case (byte)' ' or (byte)'\t' or (byte)'\n' or (byte)'\f' or (byte)'\r':
                kind = SqlTokenKind.Blank;
                return EndOf(sql, at + 1, NotBlank);
            case (byte)'-' when Next(sql, at) == '-':
                kind = SqlTokenKind.Blank;
                int line = sql[at..].IndexOf((byte)'\n');
                return line < 0 ? sql.Length : at + line;
            case (byte)'-' when Next(sql, at) == '>':
                kind = SqlTokenKind.Sign;
                return Next(sql, at + 1) == '>' ? at + 3 : at + 2;
            case (byte)'/' when Next(sql, at) == '*' && at + 2 < sql.Length:
                kind = SqlTokenKind.Blank;

                // The asterisk that opens a comment can't also close it.
                int closed = sql[(at + 2)..].IndexOf("*/"u8);
                return closed < 0 ? sql.Length : at + 2 + closed + 2;
            case (byte)'(':
                kind = SqlTokenKind.Open;
                return at + 1;
            case (byte)')':
                kind = SqlTokenKind.Close;
                return at + 1;
            case (byte)',':
                kind = SqlTokenKind.Comma;
                return at + 1;
            case (byte)';':
                kind = SqlTokenKind.Semicolon;
                return at + 1;
            case (byte)'.' when !IsDigit(Next(sql, at)):
                kind = SqlTokenKind.Dot;
                return at + 1;
            case (byte)'.' or (>= (byte)'0' and <= (byte)'9'):
                return EndOfNumber(sql, at, out kind);
            case (byte)'\'' or (byte)'"' or (byte)'`':
                return EndOfQuoted(sql, at, out kind);
            case (byte)'[':
                int bracket = sql[at..].IndexOf((byte)']');
                kind = bracket < 0 ? SqlTokenKind.Illegal : SqlTokenKind.Name;
                return bracket < 0 ? sql.Length : at + bracket + 1;
            case (byte)'?':
                kind = SqlTokenKind.Parameter;
                return EndOfDigits(sql, at + 1);
            case (byte)'$' or (byte)'@' or (byte)':' or (byte)'#':
                return EndOfParameter(sql, at, out kind);
            case (byte)'x' or (byte)'X' when Next(sql, at) == '\'':
                return EndOfBlob(sql, at, out kind);
            case 0xEF when Next(sql, at) == 0xBB && Next(sql, at + 1) == 0xBF:
                // U+FEFF is whitespace before an identifier, but a word character inside one.
                kind = SqlTokenKind.Blank;
                return at + 3;
            case (byte)'*' or (byte)'+' or (byte)'-' or (byte)'/' or (byte)'%' or (byte)'&' or (byte)'~':
                kind = SqlTokenKind.Sign;
                return at + 1;
            case (byte)'=' or (byte)'<' or (byte)'>' or (byte)'|' or (byte)'!':
                return EndOfOperator(sql, at, out kind);
            default:
                kind = IsOfWord(first) ? SqlTokenKind.Word : SqlTokenKind.Illegal;
                return kind == SqlTokenKind.Word ? EndOf(sql, at + 1, NotOfWord) : at + 1;
        }
    }

    /// <summary>
    /// Returns the identifier that a token denotes, without the enclosing quotes and with doubled quotes unescaped.
    /// </summary>
    /// <param name="token">A complete token.</param>
    internal static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> token)
    {
        if (token.Length < 2 || token[0] is not ((byte)'"' or (byte)'`' or (byte)'[' or (byte)'\''))
        {
            return token;
        }

        byte quote = token[0];
        ReadOnlySpan<byte> name = token[1..^1];
        return quote == (byte)'[' || !name.Contains(quote) ? name : WithoutDoubled(name, quote);
    }

    /// <summary>
    /// Whether a byte can be part of a word. Any such byte except a digit or dollar sign can also start one.
    /// </summary>
    internal static bool IsOfWord(byte each) =>
        each
            is >= (byte)'a'
                and <= (byte)'z'
                or >= (byte)'A'
                and <= (byte)'Z'
                or >= (byte)'0'
                and <= (byte)'9'
                or (byte)'_'
                or (byte)'$'
                or >= 0x80;

    private static byte[] WithoutDoubled(ReadOnlySpan<byte> name, byte quote)
    {
        var single = new List<byte>(name.Length);
        for (int i = 0; i < name.Length; i++)
        {
            single.Add(name[i]);
            i += name[i] == quote ? 1 : 0;
        }

        return [.. single];
    }

    private static int EndOfNumber(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        kind = SqlTokenKind.Number;
        int end;
        if (sql[at] == '0' && (Next(sql, at) | 0x20) == 'x' && char.IsAsciiHexDigit((char)Next(sql, at + 1)))
        {
            end = at + 3;
            while (end < sql.Length && (char.IsAsciiHexDigit((char)sql[end]) || sql[end] == '_'))
            {
                end++;
            }
        }
        else
        {
            end = EndOfDigits(sql, at, withSeparators: true);
            end = Byte(sql, end) == '.' ? EndOfDigits(sql, end + 1, withSeparators: true) : end;
            if ((Byte(sql, end) | 0x20) == 'e')
            {
                int digits = Next(sql, end) is (byte)'+' or (byte)'-' ? end + 2 : end + 1;
                end = IsDigit(Byte(sql, digits)) ? EndOfDigits(sql, digits, withSeparators: true) : end;
            }
        }

        // A number directly followed by word characters, such as 1FROM, is an illegal token.
        int whole = EndOf(sql, end, NotOfWord);
        kind = whole > end ? SqlTokenKind.Illegal : kind;
        return whole;
    }

    private static int EndOfQuoted(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        byte quote = sql[at];
        for (int end = at + 1; end < sql.Length; end += 2)
        {
            int found = sql[end..].IndexOf(quote);
            if (found < 0)
            {
                break;
            }

            end += found;
            if (Next(sql, end) != quote)
            {
                kind = quote == (byte)'\'' ? SqlTokenKind.Text : SqlTokenKind.Name;
                return end + 1;
            }
        }

        kind = SqlTokenKind.Illegal;
        return sql.Length;
    }

    private static int EndOfBlob(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        int digits = at + 2;
        int end = digits;
        while (end < sql.Length && char.IsAsciiHexDigit((char)sql[end]))
        {
            end++;
        }

        if (Byte(sql, end) == '\'' && (end - digits) % 2 == 0)
        {
            kind = SqlTokenKind.Blob;
            return end + 1;
        }

        kind = SqlTokenKind.Illegal;
        int quote = sql[end..].IndexOf((byte)'\'');
        return quote < 0 ? sql.Length : end + quote + 1;
    }

    // Handles :name and Tcl-style $a::b(anything but whitespace).
    private static int EndOfParameter(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        bool hasLetters = false;
        int end = at + 1;
        for (; end < sql.Length; end++)
        {
            if (IsOfWord(sql[end]))
            {
                hasLetters = true;
            }
            else if (sql[end] == '(' && hasLetters)
            {
                do
                {
                    end++;
                } while (end < sql.Length && sql[end] != ')' && !IsBlank(sql[end]));
                kind = Byte(sql, end) == ')' ? SqlTokenKind.Parameter : SqlTokenKind.Illegal;
                return kind == SqlTokenKind.Parameter ? end + 1 : end;
            }
            else if (sql[end] == ':' && Next(sql, end) == ':')
            {
                end++;
            }
            else
            {
                break;
            }
        }

        kind = hasLetters ? SqlTokenKind.Parameter : SqlTokenKind.Illegal;
        return end;
    }

    private static int EndOfOperator(ReadOnlySpan<byte> sql, int at, out SqlTokenKind kind)
    {
        (byte first, byte second) = (sql[at], Next(sql, at));
        bool isDouble =
            (first, second)
            is
                ((byte)'=', (byte)'=')
                or
                ((byte)'!', (byte)'=')
                or
                ((byte)'|', (byte)'|')
                or
                ((byte)'<', (byte)'=' or (byte)'>' or (byte)'<')
                or
                ((byte)'>', (byte)'=' or (byte)'>');
        kind = first == '!' && !isDouble ? SqlTokenKind.Illegal : SqlTokenKind.Sign;
        return isDouble ? at + 2 : at + 1;
    }

    private static int EndOfDigits(ReadOnlySpan<byte> sql, int at, bool withSeparators = false)
    {
        while (at < sql.Length && (IsDigit(sql[at]) || (withSeparators && sql[at] == '_')))
        {
            at++;
        }

        return at;
    }

    private static int EndOf(ReadOnlySpan<byte> sql, int at, SearchValues<byte> others)
    {
        int length = sql[at..].IndexOfAny(others);
        return length < 0 ? sql.Length : at + length;
    }

    private static byte Byte(ReadOnlySpan<byte> sql, int at) => at < sql.Length ? sql[at] : (byte)0;

    private static byte Next(ReadOnlySpan<byte> sql, int at) => Byte(sql, at + 1);

    private static bool IsDigit(byte each) => each is >= (byte)'0' and <= (byte)'9';

    // After other whitespace, a vertical tab also counts as whitespace (sqlite3Isspace).
    private static bool IsBlank(byte each) => each is (byte)' ' or (>= 0x09 and <= 0x0D);
}
