using System.Buffers;
using System.Buffers.Binary;

namespace Graft.Run;

/// <summary>
/// A connection to the application through another node. Both directions are sent in chunks, because TLS and HTTP offer
/// no half-close, and a crash of the other node must not look like the end of the application's output.
/// </summary>
/// <remarks>
/// A chunk is a 32-bit unsigned little-endian length followed by that many bytes. An empty chunk marks the end.
/// </remarks>
/// <param name="connection">The connection, which is disposed with this stream.</param>
/// <param name="owner">The connection's owner, which is also disposed with this stream.</param>
internal sealed class ChunkedStream(Stream connection, IDisposable? owner = null) : DelegatingStream(connection)
{
    private const int HeadBytes = sizeof(uint);
    private const int ChunkBytesMax = 64 * 1024;

    private readonly byte[] _head = new byte[HeadBytes];
    private uint _unread;
    private bool _hasOutput;
    private bool _hasEnded;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread == 0 && !_hasEnded)
        {
            int length = await Inner.ReadAtLeastAsync(_head, HeadBytes, throwOnEndOfStream: false, cancellationToken);
            _unread =
                length == HeadBytes
                    ? BinaryPrimitives.ReadUInt32LittleEndian(_head)
                    : throw new TunnelAbortedException(_hasOutput);
            _hasEnded = _unread == 0;
        }

        if (_hasEnded)
        {
            return 0;
        }

        int count = await Inner.ReadAsync(buffer[..(int)Math.Min(buffer.Length, _unread)], cancellationToken);
        _unread -= (uint)count;
        _hasOutput |= count > 0;
        return count > 0 || buffer.IsEmpty ? count : throw new TunnelAbortedException(_hasOutput);
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        while (buffer.Length > 0)
        {
            int count = Math.Min(buffer.Length, ChunkBytesMax);
            await WriteChunkAsync(buffer[..count], cancellationToken);
            buffer = buffer[count..];
        }
    }

    /// <summary>Signals the end of input.</summary>
    internal ValueTask EndAsync() => WriteChunkAsync(default, CancellationToken.None);

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing)
        {
            owner?.Dispose();
        }
    }

    // Send header and data in one write, because each write may become a TLS record and a packet.
    private async ValueTask WriteChunkAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        byte[] chunk = ArrayPool<byte>.Shared.Rent(HeadBytes + bytes.Length);
        try
        {
            BinaryPrimitives.WriteUInt32LittleEndian(chunk, (uint)bytes.Length);
            bytes.CopyTo(chunk.AsMemory(HeadBytes));
            await Inner.WriteAsync(chunk.AsMemory(0, HeadBytes + bytes.Length), cancellation);
            await Inner.FlushAsync(cancellation);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }
    }
}
