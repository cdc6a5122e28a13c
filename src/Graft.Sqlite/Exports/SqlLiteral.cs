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
            SqlValueKind.Text => AsBytes(row.Bytes(column)),
            SqlValueKind.Blob => $"X'{Convert.ToHexString(row.Bytes(column))}'",
            _ => "NULL",
        };

    /// <summary>Formats a column value as a raw SQL expression for a script that a shell may run.</summary>
    internal static string ForScript(SqliteStatement row, int column) =>
        row.Type(column) == SqlValueKind.Text ? WithoutReturns(row.Bytes(column)) : Of(row, column);

    /// <summary>Formats a value for such a script, as an ordinary string.</summary>
    internal static string ForScript(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => Of(value.Real),
            SqlValueKind.Text => RawText.Readable(WithoutReturns(value.Bytes.Span)),
            _ => value.ToString(),
        };

    // A shell reads a script line by line, and drops carriage returns.
    private static string WithoutReturns(ReadOnlySpan<byte> text)
    {
        bool hasReturn = text.Contains((byte)'\r');
        if (!IsPlain(text) || (hasReturn && text.IndexOf(@"\r"u8) >= 0))
        {
            return AsBytes(text);
        }

        string quoted = Of(Encoding.Latin1.GetString(text));
        return hasReturn ? $@"replace({quoted.Replace("\r", @"\r", StringComparison.Ordinal)},'\r',char(13))" : quoted;
    }

    private static string AsBytes(ReadOnlySpan<byte> text) => $"CAST(X'{Convert.ToHexString(text)}' AS TEXT)";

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
