using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Graft.Sqlite;

/// <summary>Formats values as SQL literals that round-trip exactly.</summary>
internal static class SqlLiteral
{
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

    /// <summary>Formats a value for a script that a shell may run, as an ordinary string.</summary>
    internal static string ForScript(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => Of(value.Real),
            SqlValueKind.Text => RawText.Readable(FormOf(value.Bytes.Span).Format(value.Bytes.Span)),
            _ => value.ToString(),
        };

    /// <summary>Chooses the form of a text in such a script. A shell drops carriage returns.</summary>
    internal static LiteralForm FormOf(ReadOnlySpan<byte> text) =>
        !IsPlain(text) ? LiteralForm.HexText
        : !text.Contains((byte)'\r') ? LiteralForm.Text
        : text.IndexOf(@"\r"u8) >= 0 ? LiteralForm.HexText
        : LiteralForm.TextWithReturns;

    // SQL text ends at a NUL, and a program that reads the dump may reject or replace invalid UTF-8.
    private static bool IsPlain(ReadOnlySpan<byte> text) => !text.Contains((byte)0) && Utf8.IsValid(text);

    // Without a decimal point the value would be parsed as an integer.
    private static string Of(double value)
    {
        if (double.IsInfinity(value))
        {
            return value > 0 ? "9e999" : "-9e999";
        }

        string digits = value.ToString("R", CultureInfo.InvariantCulture);
        return digits.AsSpan().ContainsAny('.', 'E') ? digits : $"{digits}.0";
    }
}
