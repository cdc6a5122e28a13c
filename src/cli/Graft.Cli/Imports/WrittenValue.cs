using System.Buffers;

namespace Graft.Cli;

/// <summary>Parses the notations in which Graft and PostgreSQL write blobs, booleans and infinities as text.</summary>
/// <remarks>
/// See https://www.postgresql.org/docs/current/datatype-binary.html and datatype-boolean.html. Each parser returns null
/// for any other text.
/// </remarks>
internal static class WrittenValue
{
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdefABCDEF");

    /// <summary>Whether the text is a <c>bytea</c> in PostgreSQL's default format: <c>\x00ff</c>.</summary>
    internal static bool IsHexBytea(ReadOnlySpan<char> text) => text is ['\\', 'x', .. var digits] && IsHex(digits);

    /// <summary>Whether the text is such a <c>bytea</c>, or SQLite's <c>x'00ff'</c>.</summary>
    internal static bool IsBlob(ReadOnlySpan<char> text) =>
        IsHexBytea(text) || (text is ['x' or 'X', '\'', .. var digits, '\''] && IsHex(digits));

    internal static byte[]? Blob(string text) =>
        IsBlob(text) ? Convert.FromHexString(text.AsSpan(2).TrimEnd('\'')) : null;

    /// <summary>Parses the format of <c>bytea_output=escape</c>: printable ASCII, <c>\\</c> and <c>\377</c>.</summary>
    internal static byte[]? EscapedBytea(ReadOnlySpan<char> text)
    {
        var bytes = new List<byte>(text.Length);
        while (!text.IsEmpty)
        {
            (int value, int length) = text switch
            {
                ['\\', '\\', ..] => ('\\', 2),
                ['\\', >= '0' and <= '3', >= '0' and <= '7', >= '0' and <= '7', ..] => (
                    Convert.ToInt32(text[1..4].ToString(), 8),
                    4
                ),
                [>= ' ' and <= '~' and not '\\', ..] => (text[0], 1),
                _ => (0, 0),
            };
            if (length == 0)
            {
                return null;
            }

            bytes.Add((byte)value);
            text = text[length..];
        }

        return [.. bytes];
    }

    internal static bool? Boolean(string text) =>
        Word(text) switch
        {
            "T" or "TRUE" or "Y" or "YES" or "ON" => true,
            "F" or "FALSE" or "N" or "NO" or "OFF" => false,
            _ => null,
        };

    internal static double? Infinity(string text) =>
        Word(text) switch
        {
            "INF" or "+INF" or "INFINITY" or "+INFINITY" => double.PositiveInfinity,
            "-INF" or "-INFINITY" => double.NegativeInfinity,
            _ => null,
        };

    /// <summary>Whether the text is a number that PostgreSQL writes as a string in JSON.</summary>
    internal static bool IsNonFinite(string text) => text is "Infinity" or "-Infinity" or "NaN";

    /// <summary>Whether PostgreSQL writes this JSON string for a value of the column that isn't text.</summary>
    internal static bool IsAmbiguousInJson(string text, TableColumn column) =>
        (IsHexBytea(text) && column.IsBlob) || (IsNonFinite(text) && column.IsForNumbers);

    private static string Word(string text) => text.Trim() is { Length: < 10 } word ? word.ToUpperInvariant() : "";

    private static bool IsHex(ReadOnlySpan<char> digits) =>
        digits.Length % 2 == 0 && !digits.ContainsAnyExcept(HexDigits);
}
