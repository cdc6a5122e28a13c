using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Texts of a database as strings that have a character for each byte. What isn't UTF-8 passes through them unchanged.</summary>
internal static class RawText
{
    /// <summary>The raw form of an ordinary string.</summary>
    internal static string From(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    /// <summary>What people read; U+FFFD where a byte isn't UTF-8.</summary>
    internal static string Readable(string raw) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw));

    internal static void Write(IBufferWriter<byte> output, string raw) => Encoding.Latin1.GetBytes(raw, output);

    /// <summary>A column of a row; empty for NULL.</summary>
    internal static string Of(SqliteStatement row, int column) => Encoding.Latin1.GetString(row.Bytes(column));

    /// <summary>A name without regard to case, as SQLite compares names: only the letters of ASCII have two cases.</summary>
    internal static string Key(string raw) => NameText.Fold(raw);

    /// <exception cref="SqliteException">SQLite refused it.</exception>
    internal static SqliteStatement Prepare(SqliteConnection connection, string raw)
    {
        int code = connection.TryPrepare(Encoding.Latin1.GetBytes(raw), keep: false, out SqliteStatement? statement, out _);
        return code == ResultCode.Ok && statement is not null ? statement : throw connection.Failed(code);
    }
}
