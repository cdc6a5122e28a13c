using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Evaluates the usual calls of <c>instr</c>, <c>replace</c>, <c>trim</c> and <c>printf</c> on short strings, for which
/// a statement on a second connection would cost several times as much as the function.
/// </summary>
/// <remarks>
/// Results are replicated, and must equal those of every supported SQLite version (instrFunc, replaceFunc, trimFunc and
/// printfFunc in func.c). So calls that could reach a length limit, or that involve a blob, a real number or an empty
/// pattern, are left to SQLite.
/// </remarks>
internal sealed unsafe class StringFunctions(SqliteLibrary library)
{
    /// <summary>The lowest value length limit that none of the evaluated calls would reach in SQLite.</summary>
    internal const int ValueBytesMin = 4096;

    private const int TextBytesMax = ValueBytesMin / 2;

    // SQLite allocates 12 bytes for each character to trim, and applies the value length limit to that allocation.
    private const int TrimmedCharactersMax = ValueBytesMin / 16;

    private const int VectorizedBytesMin = 32;
    private const int Integer = 1;
    private const int Text = 3;

    // Once a value has been read as UTF-8, sqlite3_value_bytes converts nothing, and so can't call the managed
    // allocator (https://sqlite.org/c3ref/column_blob.html).
    private readonly delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, int> _lengthOfText =
        (delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, int>)library.ValueBytes;

    private readonly byte[] _result = new byte[TextBytesMax];
    private int _length;

    internal static StringOperation OperationOf(string function) =>
        function switch
        {
            "instr" => StringOperation.Find,
            "replace" => StringOperation.Replace,
            "trim" => StringOperation.Trim,
            "ltrim" => StringOperation.TrimStart,
            "rtrim" => StringOperation.TrimEnd,
            "printf" or "format" => StringOperation.Format,
            _ => StringOperation.None,
        };

    /// <summary>Sets the result of a call, unless SQLite must evaluate it.</summary>
    /// <param name="operation">The function.</param>
    /// <param name="context">The call's context.</param>
    /// <param name="values">The arguments.</param>
    /// <param name="cost">The call's cost in steps, if it was evaluated.</param>
    internal bool TryEvaluate(StringOperation operation, nint context, ReadOnlySpan<nint> values, out long cost)
    {
        (cost, _length) = (0, 0);
        if (values.IsEmpty || !TryRead(values[0], out ReadOnlySpan<byte> text))
        {
            return false;
        }

        if (operation == StringOperation.Format)
        {
            cost = CallCosts.OfFormat(text.Length);
            return TryFormat(text, values[1..]) && SetResult(context);
        }

        if (!TryRead(values[1], out ReadOnlySpan<byte> pattern) || pattern.IsEmpty || pattern[0] == 0)
        {
            return false;
        }

        cost = CallCosts.OfProduct(text.Length, pattern.Length);
        switch (operation)
        {
            case StringOperation.Find when IsContinuation(pattern[0]):
                return false;
            case StringOperation.Find:
                library.ResultInt64(context, Find(text, pattern));
                return true;
            case StringOperation.Replace:
                return TryRead(values[2], out ReadOnlySpan<byte> replacement)
                    && TryReplace(text, pattern, replacement)
                    && SetResult(context);
            default:
                return TryTrim(operation, text, pattern) && SetResult(context);
        }
    }

    private static bool IsContinuation(byte value) => (value & 0xC0) == 0x80;

    // The first byte starts a character even in malformed text.
    private static int Find(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        int offset = text.Length < VectorizedBytesMin ? ScanFor(text, pattern) : text.IndexOf(pattern);
        int position = offset + 1;
        for (int i = 1; i < offset; i++)
        {
            position -= IsContinuation(text[i]) ? 1 : 0;
        }

        return position;
    }

    private static int ScanFor(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        byte first = pattern[0];
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] == first && text[i..].StartsWith(pattern))
            {
                return i;
            }
        }

        return -1;
    }

    private bool TryReplace(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> replacement)
    {
        while (text.IndexOf(pattern) is >= 0 and int offset)
        {
            if (!TryAppend(text[..offset]) || !TryAppend(replacement))
            {
                return false;
            }

            text = text[(offset + pattern.Length)..];
        }

        return TryAppend(text);
    }

    private bool TryTrim(StringOperation operation, ReadOnlySpan<byte> text, ReadOnlySpan<byte> characters)
    {
        if (characters.Length > TrimmedCharactersMax || characters.ContainsAnyExceptInRange((byte)1, (byte)0x7F))
        {
            return false;
        }

        text = operation == StringOperation.TrimEnd ? text : text.TrimStart(characters);
        return TryAppend(operation == StringOperation.TrimStart ? text : text.TrimEnd(characters));
    }

    private bool TryFormat(ReadOnlySpan<byte> format, ReadOnlySpan<nint> values)
    {
        while (format.IndexOf((byte)'%') is >= 0 and int offset)
        {
            int used =
                values.IsEmpty || !TryAppend(format[..offset]) ? 0 : AppendValue(format[(offset + 1)..], values[0]);
            if (used == 0)
            {
                return false;
            }

            format = format[(offset + 1 + used)..];
            values = values[1..];
        }

        // SQLite ends a format or an argument at a NUL, and may return NULL for an empty result.
        return TryAppend(format) && _length > 0 && !_result.AsSpan(0, _length).Contains((byte)0);
    }

    // Supports %s, %d, and %01d to %09d. Returns the length of the conversion, or zero if SQLite must evaluate it.
    private int AppendValue(ReadOnlySpan<byte> conversion, nint value) =>
        conversion switch
        {
            [(byte)'s', ..] when TryRead(value, out ReadOnlySpan<byte> text) && TryAppend(text) => 1,
            [(byte)'s' or (byte)'d', ..] when TryAppendInteger(value, 1) => 1,
            [(byte)'0', >= (byte)'1' and <= (byte)'9' and byte width, (byte)'d', ..]
                when TryAppendInteger(value, width - '0') => 3,
            _ => 0,
        };

    private bool TryAppendInteger(nint value, int width)
    {
        if (library.ValueType(value) != Integer)
        {
            return false;
        }

        // The width includes the sign.
        long number = library.ValueInt64(value);
        var digits = new StandardFormat('D', (byte)(number < 0 ? width - 1 : width));
        bool fits = Utf8Formatter.TryFormat(number, _result.AsSpan(_length), out int written, digits);
        _length += written;
        return fits;
    }

    private bool TryAppend(ReadOnlySpan<byte> text)
    {
        bool fits = text.TryCopyTo(_result.AsSpan(_length));
        _length += fits ? text.Length : 0;
        return fits;
    }

    // Inlined, because each method that calls native code sets up its own transition frame.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryRead(nint value, out ReadOnlySpan<byte> text)
    {
        byte* start = library.ValueType(value) == Text ? library.ValueText(value) : null;
        text = start == null ? default : new ReadOnlySpan<byte>(start, _lengthOfText(value));
        return start != null && text.Length <= TextBytesMax;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool SetResult(nint context)
    {
        fixed (byte* start = _result)
        {
            library.ResultText(context, start, _length, SqliteLibrary.Transient);
        }

        return true;
    }
}
