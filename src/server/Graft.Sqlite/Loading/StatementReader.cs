using System.Text;

namespace Graft.Sqlite;

/// <summary>Reads an SQL script one statement at a time. The script may be larger than memory.</summary>
internal sealed class StatementReader(TextReader text)
{
    private const int BlockCharacters = 1 << 18;

    private readonly Encoder _encoder = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false).GetEncoder();
    private readonly char[] _block = new char[BlockCharacters];
    private byte[] _window = [];
    private int _start;
    private int _end;
    private long _line = 1;
    private bool _isAtEnd;

    /// <summary>
    /// Returns the next statement, including any preceding text and the closing semicolon; empty after the last
    /// statement. The span is valid until the next call.
    /// </summary>
    /// <exception cref="DatabaseFileException">
    /// The script contains a NUL, after which SQLite would ignore everything.
    /// </exception>
    internal ReadOnlySpan<byte> Next()
    {
        while (true)
        {
            ReadOnlySpan<byte> rest = _window.AsSpan(_start, _end - _start);
            int length = StatementEnd.Find(rest, out _);

            // A statement that reaches the end of the buffer may be incomplete, so read more first.
            if (length == rest.Length && !_isAtEnd)
            {
                Fill();
                continue;
            }

            _start += length;
            _line += rest[..length].Count((byte)'\n');
            return rest[..length];
        }
    }

    // At least doubles the buffered bytes, because an incomplete statement is rescanned from its start.
    private void Fill()
    {
        int kept = _end - _start;
        _window.AsSpan(_start, kept).CopyTo(_window);
        (_start, _end) = (0, kept);
        do
        {
            int count = text.ReadBlock(_block);
            _isAtEnd = count < _block.Length;
            int maxBytes = Encoding.UTF8.GetMaxByteCount(count);
            if (_window.Length < _end + maxBytes)
            {
                Array.Resize(
                    ref _window,
                    Math.Max(_end + maxBytes, (int)Math.Min(2L * _window.Length, Array.MaxLength))
                );
            }

            int added = _encoder.GetBytes(_block.AsSpan(0, count), _window.AsSpan(_end), flush: _isAtEnd);
            if (_window.AsSpan(_end, added).IndexOf((byte)0) is >= 0 and var zero)
            {
                throw new DatabaseFileException(
                    $"line {_line + _window.AsSpan(0, _end + zero).Count((byte)'\n')} contains a NUL byte, after "
                        + "which SQLite would ignore the rest of the script"
                );
            }

            _end += added;
        } while (!_isAtEnd && _end < 2 * kept);
    }
}
