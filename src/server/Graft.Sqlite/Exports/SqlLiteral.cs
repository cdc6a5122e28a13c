using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Graft.Sqlite;

/// <summary>Formats values as SQL literals that round-trip exactly.</summary>
internal static class SqlLiteral
{
    // The longest number is a real such as -1.2345678901234567E-308.
    private const int NumberBytesMax = 32;

    // Most texts have only these characters, and need neither validation nor escapes.
    private static readonly SearchValues<byte> Verbatim = SearchValues.Create([
        .. Enumerable.Range(' ', '~' - ' ' + 1).Where(static each => each != '\'').Select(static each => (byte)each),
    ]);

    /// <summary>Quotes a raw string (<see cref="RawText"/>) for use in Graft's own queries.</summary>
    internal static string Of(string raw) => $"'{raw.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>Formats a column value as a raw SQL literal.</summary>
    internal static string Of(SqliteStatement row, int column) =>
        row.Type(column) switch
        {
            SqlValueKind.Integer => row.Integer(column).ToString(CultureInfo.InvariantCulture),
            SqlValueKind.Real => Of(row.Real(column)),
            SqlValueKind.Text when IsPlain(row.Bytes(column)) => Of(Encoding.Latin1.GetString(row.Bytes(column))),
            SqlValueKind.Text => LiteralForm.HexText.Format(row.Bytes(column)),
            SqlValueKind.Blob => LiteralForm.Blob.Format(row.Bytes(column)),
            _ => "NULL",
        };

    internal static void Write(ArrayBufferWriter<byte> output, long value)
    {
        value.TryFormat(output.GetSpan(NumberBytesMax), out int length, default, CultureInfo.InvariantCulture);
        output.Advance(length);
    }

    internal static void Write(ArrayBufferWriter<byte> output, double value) =>
        output.Advance(Format(value, output.GetSpan(NumberBytesMax)));

    /// <summary>Writes a text or a blob for a script that a shell may run.</summary>
    internal static void Write(ArrayBufferWriter<byte> output, SqlValueKind kind, ReadOnlySpan<byte> value)
    {
        if (kind == SqlValueKind.Text && !value.ContainsAnyExcept(Verbatim))
        {
            Span<byte> quoted = output.GetSpan(value.Length + 2);
            quoted[0] = quoted[value.Length + 1] = (byte)'\'';
            value.CopyTo(quoted[1..]);
            output.Advance(value.Length + 2);
            return;
        }

        LiteralForm form = FormOf(kind, value);
        RawText.Write(output, form.Prefix);
        form.WriteEscaped(output, value);
        RawText.Write(output, form.Suffix);
    }

    /// <summary>Formats a value for a script that a shell may run, as an ordinary string.</summary>
    internal static string ForScript(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => Of(value.Real),
            SqlValueKind.Text => RawText.Readable(FormOf(value.Kind, value.Bytes.Span).Format(value.Bytes.Span)),
            _ => value.ToString(),
        };

    /// <summary>Chooses the form of a text or a blob in such a script. A shell drops carriage returns.</summary>
    internal static LiteralForm FormOf(SqlValueKind kind, ReadOnlySpan<byte> text) =>
        kind == SqlValueKind.Blob ? LiteralForm.Blob
        : !IsPlain(text) ? LiteralForm.HexText
        : !text.Contains((byte)'\r') ? LiteralForm.Text
        : text.IndexOf(@"\r"u8) >= 0 ? LiteralForm.HexText
        : LiteralForm.TextWithReturns;

    // SQL text ends at a NUL, and a program that reads the dump may reject or replace invalid UTF-8.
    private static bool IsPlain(ReadOnlySpan<byte> text) => !text.Contains((byte)0) && Utf8.IsValid(text);

    private static string Of(double value)
    {
        Span<byte> digits = stackalloc byte[NumberBytesMax];
        return Encoding.Latin1.GetString(digits[..Format(value, digits)]);
    }

    // Without a decimal point the value would be parsed as an integer.
    private static int Format(double value, Span<byte> digits)
    {
        int length = 0;
        if (double.IsFinite(value))
        {
            value.TryFormat(digits, out length, "R", CultureInfo.InvariantCulture);
        }

        ReadOnlySpan<byte> end =
            length == 0 ? (value > 0 ? "9e999"u8 : "-9e999"u8)
            : digits[..length].ContainsAny((byte)'.', (byte)'E') ? []
            : ".0"u8;
        end.CopyTo(digits[length..]);
        return length + end.Length;
    }
}
