using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Validates that SQLite will read a SQL text exactly as sent: the text must be UTF-8, and only whitespace and more
/// zero bytes may follow a zero byte, at which SQLite stops reading. Accepts the text in chunks.
/// </summary>
internal sealed class SqlTextCheck
{
    private const int PartBytes = 1 << 16;

    private int _line = 1;
    private long _checked;
    private long _zeroAt = -1;

    /// <summary>The UTF-8 byte order mark, which some editors add. The mark isn't part of any statement.</summary>
    internal static ReadOnlySpan<byte> Bom => [0xEF, 0xBB, 0xBF];

    /// <summary>Validates and decodes a SQL text that is entirely in memory.</summary>
    /// <exception cref="RequestRefusedException">
    /// The text is invalid. The message gives the line and a remedy.
    /// </exception>
    internal static string Read(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> text = body.StartsWith(Bom) ? body[Bom.Length..] : body;
        var check = new SqlTextCheck();
        check.Add(text, isLast: true);
        return Encoding.UTF8.GetString(text[..(int)check.Length]);
    }

    /// <summary>Validates a statement that arrived as a JSON string or in a URL.</summary>
    /// <returns>The statement without trailing zero characters.</returns>
    /// <exception cref="RequestRefusedException">The statement has an embedded zero character.</exception>
    internal static string WithoutZeros(string sql)
    {
        int zero = sql.IndexOf('\0', StringComparison.Ordinal);
        return zero < 0 ? sql
            : sql.AsSpan(zero).ContainsAnyExcept("\0 \t\r\n") ? throw ZeroIn(1 + sql.AsSpan(0, zero).Count('\n'))
            : sql[..zero];
    }

    /// <summary>Validates a whole file, starting at position zero.</summary>
    /// <returns>The file's length without trailing zero bytes.</returns>
    /// <exception cref="RequestRefusedException">
    /// The text is invalid. The message gives the line and a remedy.
    /// </exception>
    internal static async Task<long> MeasureAsync(Stream file, CancellationToken cancellation)
    {
        file.Position = 0;
        var check = new SqlTextCheck();
        byte[] buffer = new byte[PartBytes];
        int kept = 0;
        int count;
        do
        {
            count = await file.ReadAsync(buffer.AsMemory(kept), cancellation);
            int length = kept + count;
            int done = check.Add(buffer.AsSpan(0, length), isLast: count == 0);
            buffer.AsSpan(done, length - done).CopyTo(buffer);
            kept = length - done;
        } while (count > 0);
        return check.Length;
    }

    // Excludes trailing zero bytes, which a full disk can leave at the end of a file.
    private long Length => _zeroAt < 0 ? _checked : _zeroAt;

    // Returns the bytes consumed. A chunk's last character may continue in the next chunk.
    private int Add(ReadOnlySpan<byte> part, bool isLast)
    {
        ReadOnlySpan<byte> whole = isLast ? part : part[..TextEncoding.CompleteLength(part)];
        if (!Utf8.IsValid(whole))
        {
            int at = TextEncoding.ValidUtf8Length(whole);
            throw new RequestRefusedException(
                $"the SQL text is not valid UTF-8: line {_line + whole[..at].Count((byte)'\n')} contains the byte "
                    + $"0x{whole[at]:X2}. Specify the encoding, for example Content-Type: text/plain; "
                    + "charset=windows-1252,"
                    + " or convert the file: iconv -f WINDOWS-1252 -t UTF-8 dump.sql > utf8.sql"
            );
        }

        int zero = _zeroAt >= 0 ? 0 : whole.IndexOf((byte)0);
        _line += whole[..(zero < 0 ? whole.Length : zero)].Count((byte)'\n');
        if (zero >= 0)
        {
            _zeroAt = _zeroAt >= 0 ? _zeroAt : _checked + zero;
            if (whole[zero..].ContainsAnyExcept("\0 \t\r\n"u8))
            {
                throw ZeroIn(_line);
            }
        }

        _checked += whole.Length;
        return whole.Length;
    }

    private static RequestRefusedException ZeroIn(int line) =>
        new(
            $"line {line} of the SQL contains a zero byte (NUL), and SQLite would ignore everything after it. "
                + "Remove the byte, or write the value in hexadecimal: CAST(x'610062' AS TEXT)"
        );
}
