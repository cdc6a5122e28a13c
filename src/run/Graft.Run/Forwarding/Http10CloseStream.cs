namespace Graft.Run;

/// <summary>Adds <c>Connection: close</c> to a connection's first response if that response is HTTP/1.0.</summary>
/// <remarks>
/// An HTTP/1.0 server, such as Python's <c>http.server</c>, closes the connection after one response without announcing
/// it (RFC 9112, section 9.3). <see cref="SocketsHttpHandler"/> looks only at the header, so it would send the next
/// request on that connection, and the request would fail.
/// </remarks>
/// <param name="inner">The connection to the application, which is disposed with this stream.</param>
internal sealed class Http10CloseStream(Stream inner) : DelegatingStream(inner)
{
    // The number of bytes of the status line that have been read, or null once nothing remains to be inserted.
    private int? _seen = 0;

    // The header and the bytes that followed the status line, until the reader has taken them.
    private ReadOnlyMemory<byte> _pending;

    private static ReadOnlySpan<byte> Version => "HTTP/1.0 "u8;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_pending.IsEmpty)
        {
            return _seen is null
                ? Inner.ReadAsync(buffer, cancellationToken)
                : ReadStatusLineAsync(buffer, cancellationToken);
        }

        int count = Math.Min(buffer.Length, _pending.Length);
        _pending[..count].CopyTo(buffer);
        _pending = _pending[count..];
        return ValueTask.FromResult(count);
    }

    private async ValueTask<int> ReadStatusLineAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        int count = await Inner.ReadAsync(buffer, cancellation);
        for (int i = 0; i < count && _seen is { } seen; i++)
        {
            byte next = buffer.Span[i];
            if (seen > Version.Length && next == '\n')
            {
                (_seen, _pending) = (null, (byte[])[.. "Connection: close\r\n"u8, .. buffer.Span[(i + 1)..count]]);
                return i + 1;
            }

            // A status of 1xx, such as the upgrade to a WebSocket, doesn't end the exchange.
            bool matches = seen < Version.Length ? next == Version[seen] : seen > Version.Length || next != '1';
            _seen = matches ? seen + 1 : null;
        }

        return count;
    }
}
