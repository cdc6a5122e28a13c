using System.Buffers;
using System.Buffers.Binary;

namespace Graft.Programs;

/// <summary>
/// A connection to the application through another node. Writes are sent in chunks, so that the end of input can be
/// signaled while the application is still responding. TLS and HTTP offer no half-close.
/// </summary>
/// <remarks>
/// A chunk is a 32-bit unsigned little-endian length followed by that many bytes. An empty chunk marks the end.
/// </remarks>
/// <param name="connection">The connection, which is disposed with this stream.</param>
/// <param name="owner">The connection's owner, which is also disposed with this stream.</param>
internal sealed class ChunkedStream(Stream connection, IDisposable owner) : SequentialStream
{
    internal const int HeadBytes = sizeof(uint);

    private const int ChunkBytesMax = 64 * 1024;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        connection.ReadAsync(buffer, cancellationToken);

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

    public override Task FlushAsync(CancellationToken cancellationToken) => connection.FlushAsync(cancellationToken);

    public override void Flush() => connection.Flush();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            connection.Dispose();
            owner.Dispose();
        }

        base.Dispose(disposing);
    }

    // Send header and data in one write, because each write may become a TLS record and a packet.
    private async ValueTask WriteChunkAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        byte[] chunk = ArrayPool<byte>.Shared.Rent(HeadBytes + bytes.Length);
        try
        {
            BinaryPrimitives.WriteUInt32LittleEndian(chunk, (uint)bytes.Length);
            bytes.CopyTo(chunk.AsMemory(HeadBytes));
            await connection.WriteAsync(chunk.AsMemory(0, HeadBytes + bytes.Length), cancellation);
            await connection.FlushAsync(cancellation);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }
    }
}
