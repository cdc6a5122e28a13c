using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Writes SQL values as JSON, as SQLite does (<c>jsonAppendSqlValue</c> in json.c). Rare cases are delegated to
/// SQLite's built-in functions.
/// </summary>
/// <param name="original">A connection that has the built-in functions and the same value limit.</param>
internal sealed unsafe class JsonValues(SqliteConnection original) : IDisposable
{
    internal const int TextType = 3;

    private const int IntegerType = 1;
    private const int RealType = 2;
    private const int NullType = 5;
    private const uint JsonSubtype = 'J';

    // The length of \u0000.
    private const int EscapedBytes = 6;

    private static readonly SearchValues<byte> Escaped = SearchValues.Create([
        .. Enumerable.Range(0, 32).Select(static i => (byte)i),
        (byte)'"',
        (byte)'\\',
    ]);

    private readonly SqliteLibrary _library = original.Library;
    private readonly Dictionary<string, SqliteStatement> _statements = [with(StringComparer.Ordinal)];

    public void Dispose()
    {
        foreach (SqliteStatement statement in _statements.Values)
        {
            statement.Dispose();
        }

        _statements.Clear();
    }

    /// <summary>Reads a value as text.</summary>
    /// <returns>False if the value is NULL.</returns>
    internal bool TryReadText(nint value, out ReadOnlySpan<byte> text)
    {
        // Get the text before the length, because the conversion may change the length.
        byte* start = _library.ValueText(value);
        text = new ReadOnlySpan<byte>(start, start == null ? 0 : _library.ValueBytes(value));
        return start != null;
    }

    /// <summary>Appends a value.</summary>
    /// <returns>False after reporting an error to SQLite.</returns>
    internal bool TryAdd(ref TextBuffer json, nint context, nint value, ReadOnlySpan<byte> prefix, int maxLength)
    {
        int type = _library.ValueType(value);
        if (type == NullType)
        {
            return TryAddRaw(ref json, context, "null"u8, prefix, maxLength);
        }

        if (type is IntegerType or RealType or TextType)
        {
            TryReadText(value, out ReadOnlySpan<byte> text);
            if (type == TextType && _library.ValueSubtype(value) != JsonSubtype)
            {
                return TryAddQuoted(ref json, context, text, prefix, maxLength);
            }

            // Infinity has no digits and falls through to json_quote below.
            if (type != RealType || (text[^1] >= (byte)'0' && text[^1] <= (byte)'9'))
            {
                return TryAddRaw(ref json, context, text, prefix, maxLength);
            }
        }

        SqliteStatement? statement = Run("SELECT json_quote(?1)", context, value, 0);
        bool isAdded = statement is not null && TryAddRaw(ref json, context, statement.Bytes(0), prefix, maxLength);
        Release(statement);
        return isAdded;
    }

    /// <summary>Appends bytes that are already JSON.</summary>
    internal bool TryAddRaw(
        ref TextBuffer json,
        nint context,
        ReadOnlySpan<byte> raw,
        ReadOnlySpan<byte> prefix,
        int maxLength
    )
    {
        if (!json.TryReserve(prefix.Length + raw.Length, maxLength))
        {
            _library.ResultTooBig(context);
            return false;
        }

        json.Add(prefix);
        json.Add(raw);
        return true;
    }

    /// <summary>Appends a quoted and escaped string.</summary>
    internal bool TryAddQuoted(
        ref TextBuffer json,
        nint context,
        ReadOnlySpan<byte> text,
        ReadOnlySpan<byte> prefix,
        int maxLength
    )
    {
        const int Quotes = 2;
        if (!json.TryReserve(prefix.Length + Quotes + text.Length, maxLength))
        {
            _library.ResultTooBig(context);
            return false;
        }

        json.Add(prefix);
        json.Add((byte)'"');
        for (int next; (next = text.IndexOfAny(Escaped)) >= 0; text = text[(next + 1)..])
        {
            json.Add(text[..next]);
            if (!json.TryReserve(EscapedBytes + text.Length - next, maxLength + EscapedBytes))
            {
                _library.ResultTooBig(context);
                return false;
            }

            Escape(ref json, text[next]);
        }

        json.Add(text);
        json.Add((byte)'"');
        return true;
    }

    /// <summary>Sets the function's result to the JSON, converted to JSONB by SQLite.</summary>
    internal void SetBinaryResult(nint context, ReadOnlySpan<byte> json)
    {
        if (!TryPrepare("SELECT jsonb(?1)", context, out SqliteStatement? statement))
        {
            return;
        }

        statement!.BindText(1, json);
        if (HasRow(statement, context))
        {
            ReadOnlySpan<byte> bytes = statement.Bytes(0);
            fixed (byte* start = bytes)
            {
                _library.ResultBlob(context, start, bytes.Length, SqliteLibrary.Transient);
            }
        }

        Release(statement);
    }

    /// <summary>Pretty-prints JSON with one value per line.</summary>
    /// <param name="context">The context of the calling SQL function.</param>
    /// <param name="values">The JSON and an optional indent.</param>
    /// <param name="maxLength">The maximum length of the result.</param>
    /// <param name="text">The result, valid until <see cref="Forget"/>.</param>
    /// <returns>False if the JSON is NULL, or after reporting an error to SQLite.</returns>
    internal bool TryIndent(nint context, ReadOnlySpan<nint> values, int maxLength, out ReadOnlySpan<byte> text)
    {
        const int DefaultIndent = 4;
        text = default;
        if (Run("SELECT json(?1)", context, values[0], 0) is not { } line)
        {
            return false;
        }

        // SQLite truncates the indent at its first NUL.
        long indent = DefaultIndent;
        if (values.Length > 1 && TryReadText(values[1], out ReadOnlySpan<byte> given))
        {
            indent = JsonGroup.UpToZero(given).Length;
        }

        bool isNull = _library.ValueType(line.ValueHandle(0)) == NullType;
        bool fits = isNull || IndentedLength(line.Bytes(0), indent, maxLength) <= maxLength;
        Release(line);
        if (!fits)
        {
            _library.ResultTooBig(context);
        }

        if (
            isNull
            || !fits
            || Run(
                values.Length == 1 ? "SELECT json_pretty(?1)" : "SELECT json_pretty(?1,?2)",
                context,
                values[0],
                values.Length == 1 ? 0 : values[1]
            )
                is not { } pretty
        )
        {
            return false;
        }

        text = pretty.Bytes(0);
        return true;
    }

    /// <summary>Releases the result of <see cref="TryIndent"/>.</summary>
    internal void Forget()
    {
        foreach (SqliteStatement statement in _statements.Values)
        {
            Release(statement);
        }
    }

    // Each element of an array or object gets its own line, and so does the closing bracket.
    private static long IndentedLength(ReadOnlySpan<byte> json, long indent, long maxLength)
    {
        long length = json.Length;
        bool isInText = false;
        int depth = 0;
        for (int i = 0; i < json.Length && length <= maxLength; i++)
        {
            byte next = i + 1 < json.Length ? json[i + 1] : (byte)0;
            switch (json[i])
            {
                case (byte)'"':
                    isInText = !isInText;
                    break;
                case (byte)'\\':
                    i++;
                    break;
                case (byte)'[' or (byte)'{' when !isInText && next is (byte)']' or (byte)'}':
                    i++;
                    break;
                case (byte)'[' or (byte)'{' when !isInText:
                    length += 1 + (++depth * indent);
                    break;
                case (byte)']' or (byte)'}' when !isInText:
                    length += 1 + (--depth * indent);
                    break;
                case (byte)',' when !isInText:
                    length += 1 + (depth * indent);
                    break;
                case (byte)':' when !isInText:
                    length++;
                    break;
            }
        }

        return length;
    }

    private static void Escape(ref TextBuffer json, byte value)
    {
        if (value is (byte)'"' or (byte)'\\')
        {
            json.Add((byte)'\\');
            json.Add(value);
            return;
        }

        ReadOnlySpan<byte> letters = "btn\0fr"u8;
        byte letter = value is >= 8 and <= 13 ? letters[value - 8] : (byte)0;
        if (letter != 0)
        {
            json.Add((byte)'\\');
            json.Add(letter);
            return;
        }

        json.Add("\\u00"u8);
        json.Add("0123456789abcdef"u8[value >> 4]);
        json.Add("0123456789abcdef"u8[value & 15]);
    }

    // Runs a built-in function and returns the statement positioned on its row; null after reporting an error to
    // SQLite.
    private SqliteStatement? Run(string sql, nint context, nint first, nint second)
    {
        if (!TryPrepare(sql, context, out SqliteStatement? statement))
        {
            return null;
        }

        statement!.Bind(1, first);
        if (second != 0)
        {
            statement.Bind(2, second);
        }

        if (HasRow(statement, context))
        {
            return statement;
        }

        Release(statement);
        return null;
    }

    // Rebind the parameter so that the old value does not stay in memory.
    private static void Release(SqliteStatement? statement)
    {
        statement?.Reset();
        statement?.BindInteger(1, 0);
    }

    private bool TryPrepare(string sql, nint context, out SqliteStatement? statement)
    {
        if (_statements.TryGetValue(sql, out statement))
        {
            return true;
        }

        int code = original.TryPrepare(Encoding.UTF8.GetBytes(sql), keep: true, out statement, out _);
        if (code != ResultCode.Ok || statement is null)
        {
            Fail(context, code);
            return false;
        }

        _statements.Add(sql, statement);
        return true;
    }

    private bool HasRow(SqliteStatement statement, nint context)
    {
        int code = statement.Step();
        if (code != ResultCode.Row)
        {
            Fail(context, code);
        }

        return code == ResultCode.Row;
    }

    private void Fail(nint context, int code)
    {
        if (ResultCode.Primary(code) == ResultCode.TooBig)
        {
            _library.ResultTooBig(context);
            return;
        }

        byte[] text = Encoding.UTF8.GetBytes(original.Message);
        fixed (byte* start = text)
        {
            _library.ResultError(context, start, text.Length);
        }

        _library.ResultErrorCode(context, code);
    }
}
