using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Looks whether a text of SQL says to SQLite what its sender wrote: it's UTF-8, and has no zero byte, behind which SQLite reads nothing. It may come in parts.</summary>
internal sealed class SqlTextCheck
{
    private const int PartBytes = 1 << 16;

    private int _line = 1;
    private long _checked;
    private long _zeroAt = -1;

    /// <summary>What some editors put in front of UTF-8. It belongs to no statement.</summary>
    internal static ReadOnlySpan<byte> Mark => [0xEF, 0xBB, 0xBF];

    /// <summary>Reads a text that is there as a whole.</summary>
    /// <exception cref="RequestRefusedException">It's something else; the message has the line and what to do.</exception>
    internal static string Read(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> text = body.StartsWith(Mark) ? body[Mark.Length..] : body;
        var check = new SqlTextCheck();
        check.Add(text, isLast: true);
        return Encoding.UTF8.GetString(text[..(int)check.Length]);
    }

    /// <summary>Checks a statement that came as a string of JSON, or in an address.</summary>
    /// <returns>It, without zero characters at its end.</returns>
    /// <exception cref="RequestRefusedException">There's one within it.</exception>
    internal static string WithoutZeros(string sql)
    {
        int zero = sql.IndexOf('\0', StringComparison.Ordinal);
        return zero < 0 ? sql
            : sql.AsSpan(zero).ContainsAnyExcept("\0 \t\r\n") ? throw ZeroIn(1 + sql.AsSpan(0, zero).Count('\n'))
            : sql[..zero];
    }

    /// <summary>Checks a file from its beginning.</summary>
    /// <returns>How long it is without the zero bytes at its end.</returns>
    /// <exception cref="RequestRefusedException">It's something else; the message has the line and what to do.</exception>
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
        }
        while (count > 0);
        return check.Length;
    }

    // A disk that was full leaves zero bytes behind a text.
    private long Length => _zeroAt < 0 ? _checked : _zeroAt;

    // The last character of a part may go on in the next one.
    private int Add(ReadOnlySpan<byte> part, bool isLast)
    {
        ReadOnlySpan<byte> whole = isLast ? part : part[..TextEncoding.WithoutHalfLetter(part)];
        if (!Utf8.IsValid(whole))
        {
            int at = TextEncoding.WholeLetters(whole);
            throw new RequestRefusedException(
                $"the text isn't UTF-8: line {_line + whole[..at].Count((byte)'\n')} has the byte 0x{whole[at]:X2}. Say what it is, for example Content-Type: text/plain; charset=windows-1252,"
                + " or convert it: iconv -f WINDOWS-1252 -t UTF-8 dump.sql > utf8.sql");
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
        new($"line {line} of the SQL has a zero byte, behind which SQLite reads nothing. Remove it; a value that has one is written as its bytes: CAST(x'610062' AS TEXT)");
}
