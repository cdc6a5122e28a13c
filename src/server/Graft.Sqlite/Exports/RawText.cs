using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Represents database text as strings with one character per byte, so that invalid UTF-8 passes through unchanged.
/// </summary>
internal static class RawText
{
    /// <summary>Converts an ordinary string to raw form.</summary>
    internal static string From(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    /// <summary>Decodes a raw string for display. Invalid UTF-8 becomes U+FFFD.</summary>
    internal static string Readable(string raw) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw));

    internal static void Write(ArrayBufferWriter<byte> output, string raw) =>
        output.Advance(Encoding.Latin1.GetBytes(raw, output.GetSpan(raw.Length)));

    /// <summary>Reads a column as a raw string; empty for NULL.</summary>
    internal static string Of(SqliteStatement row, int column) => Encoding.Latin1.GetString(row.Bytes(column));

    /// <summary>Folds a name for case-insensitive comparison. As in SQLite, only ASCII letters are folded.</summary>
    internal static string Key(string raw) => NameText.Fold(raw);

    /// <exception cref="SqliteException">SQLite rejected the statement.</exception>
    internal static SqliteStatement Prepare(SqliteConnection connection, string raw)
    {
        int code = connection.TryPrepare(
            Encoding.Latin1.GetBytes(raw),
            keep: false,
            out SqliteStatement? statement,
            out _
        );
        return code == ResultCode.Ok && statement is not null ? statement : throw connection.Failed(code);
    }
}
