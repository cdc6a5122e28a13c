using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Reads an uploaded SQL script one statement at a time, without holding the whole script in memory.</summary>
/// <remarks>
/// Chunks are deleted as they are read, so that the statements can reuse their pages. If the script rolls back, the
/// chunks reappear, but reading still continues after them. To restart after rolling back the whole entry, create a new
/// instance.
/// </remarks>
internal sealed class LoadedText(WriterSession session)
{
    // Large enough that a statement is rarely scanned twice, regardless of the chunk size.
    private const int FillBytes = Upload.PieceBytes;

    private byte[] _window = [];
    private int _start;
    private int _end;
    private long _read = -1;
    private bool _isAtEnd;

    /// <summary>
    /// Returns the next statement, including any preceding text and the closing semicolon; empty after the last
    /// statement. The span is valid until the next call.
    /// </summary>
    /// <remarks>
    /// A statement that exceeds the rule set's length limit may be returned incomplete. The caller must not read past
    /// it.
    /// </remarks>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal ReadOnlySpan<byte> Next()
    {
        while (true)
        {
            ReadOnlySpan<byte> rest = _window.AsSpan(_start, _end - _start);
            int length = session.Measure.LengthOf(rest, out bool isEmpty);

            // A statement that reaches the end of the buffer may be incomplete, so read more first.
            if (length == rest.Length && !_isAtEnd && length <= session.Rules.SqlBytesMax)
            {
                Fill();
                continue;
            }

            _start += length;
            if (!isEmpty || length == 0)
            {
                return rest[..length];
            }
        }
    }

    private void Fill()
    {
        _window.AsSpan(_start, _end - _start).CopyTo(_window);
        (_start, _end) = (0, _end - _start);

        // At least double the buffered bytes, because an incomplete statement is rescanned from its start.
        int wanted = _end + Math.Max(FillBytes, _end);
        while (_end < wanted && !_isAtEnd)
        {
            // Leave no statement open, because an open statement would block those that change tables.
            using (
                SqliteStatement chunk = session.Connection.Prepare(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"SELECT bytes, offset FROM _graft_load WHERE offset>{_read} ORDER BY offset LIMIT 1"
                    )
                )
            )
            {
                if (!chunk.StepOrThrow())
                {
                    _isAtEnd = true;
                    return;
                }

                ReadOnlySpan<byte> bytes = chunk.Bytes(0);
                if (_window.Length < _end + bytes.Length)
                {
                    Array.Resize(ref _window, Math.Max(_end + bytes.Length, 2 * _window.Length));
                }

                bytes.CopyTo(_window.AsSpan(_end));
                _end += bytes.Length;
                _read = chunk.Integer(1);
            }

            session.Connection.Execute(
                string.Create(CultureInfo.InvariantCulture, $"DELETE FROM _graft_load WHERE offset={_read}")
            );

            // Keep this delete out of the client's total_changes().
            session.Hooks.Uncount(1);
        }
    }
}
