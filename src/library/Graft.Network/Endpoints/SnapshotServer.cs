using System.Buffers;
using System.IO.Pipelines;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The accepting side of a snapshot connection. Serves fetch requests one at a time.</summary>
internal sealed class SnapshotServer(Endpoint endpoint, IConnection connection, Hello hello)
{
    // Chunks are written in slices of this size to detect progress on a link so slow that a whole chunk would exceed
    // the stall timeout.
    private const int SliceBytes = 16 << 10;

    private readonly EndpointOptions _options = endpoint.Options;

    /// <returns>The error that closed the connection, or null if the receiver disconnected normally.</returns>
    internal async Task<string?> RunAsync(FrameReader reader)
    {
        using var watch = new ConnectionWatch(endpoint.Time, connection, _options.SnapshotPatience);
        string? error = null;
        try
        {
            while (error is null && await reader.MoveNextAsync())
            {
                watch.Touch();
                error =
                    reader.Header.Type == FrameType.Fetch
                    && SnapshotCodec.TryReadFetch(
                        reader.Body.ToArray(),
                        out GroupId group,
                        out EntryId last,
                        out long offset
                    )
                        ? await ServeFetchAsync(group, last, offset, watch, endpoint.Stopping)
                        : "The receiver sent a frame that is not a valid fetch request on a snapshot connection.";
            }
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            error = exception.Message;
        }

        return watch.HasExpired
            ? "The snapshot transfer timed out: the receiver made no progress for "
                + $"{_options.SnapshotPatience.TotalSeconds:0.###} s."
            : error ?? reader.Error;
    }

    private async Task<string?> ServeFetchAsync(
        GroupId group,
        EntryId last,
        long offset,
        ConnectionWatch watch,
        CancellationToken cancellation
    )
    {
        if (!endpoint.Snapshots.TryEnter())
        {
            await RefuseAsync(
                SnapshotRefusal.Busy,
                $"The limit on concurrent snapshot transfers ({_options.SnapshotsMax}) has been reached."
            );
            return null;
        }

        try
        {
            using ISnapshotSource? source = endpoint.Host.FindSnapshot(group, last, hello.Node!.Value);
            if (source is null)
            {
                await RefuseAsync(
                    SnapshotRefusal.NotHere,
                    $"The sender has no snapshot of {group} that ends at entry {last}."
                );
            }
            else if (offset > source.TotalBytes)
            {
                await RefuseAsync(
                    SnapshotRefusal.BehindEnd,
                    $"The requested offset {offset} is past the end of the snapshot, which is "
                        + $"{source.TotalBytes} bytes long."
                );
            }
            else
            {
                return await SendAsync(source, offset, watch, cancellation);
            }

            return null;
        }
        finally
        {
            endpoint.Snapshots.Leave();
        }
    }

    private async Task<string?> SendAsync(
        ISnapshotSource source,
        long offset,
        ConnectionWatch watch,
        CancellationToken cancellation
    )
    {
        byte[] buffer = NetworkBuffers.Pool.Rent(
            FrameHeader.Size
                + SnapshotCodec.ChunkHeadBytes
                + Math.Max(_options.SnapshotChunkBytes, SnapshotCodec.HeaderBytes)
        );
        try
        {
            Memory<byte> body = buffer.AsMemory(FrameHeader.Size);
            SnapshotCodec.WriteHeader(body.Span, source.TotalBytes, source.Checksum);
            await WriteAsync(FrameType.SnapshotHeader, buffer, SnapshotCodec.HeaderBytes, watch);
            while (offset < source.TotalBytes)
            {
                int wanted = (int)Math.Min(_options.SnapshotChunkBytes, source.TotalBytes - offset);
                TimeSpan pause = endpoint.Snapshots.Reserve(wanted);
                if (pause > TimeSpan.Zero)
                {
                    await Task.Delay(pause, endpoint.Time, cancellation);
                    watch.Touch();
                }

                int read = await ReadAsync(
                    source,
                    offset,
                    body.Slice(SnapshotCodec.ChunkHeadBytes, wanted),
                    cancellation
                );
                if (read != wanted)
                {
                    await RefuseAsync(
                        SnapshotRefusal.Unreadable,
                        $"The sender failed to read the snapshot at offset {offset}."
                    );
                    return $"Failed to read a snapshot at offset {offset}.";
                }

                System.Buffers.Binary.BinaryPrimitives.WriteInt64LittleEndian(body.Span, offset);
                await WriteAsync(FrameType.Chunk, buffer, SnapshotCodec.ChunkHeadBytes + read, watch);
                offset += read;
            }

            await WriteAsync(FrameType.SnapshotEnd, buffer, 0, watch);
            return null;
        }
        finally
        {
            NetworkBuffers.Pool.Return(buffer);
        }
    }

    private static async ValueTask<int> ReadAsync(
        ISnapshotSource source,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellation
    )
    {
        try
        {
            return await source.ReadAsync(offset, buffer, cancellation);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    // The buffer holds space for the frame header, followed by the body.
    private async ValueTask WriteAsync(FrameType type, Memory<byte> buffer, int length, ConnectionWatch watch)
    {
        ReadOnlyMemory<byte> frame = buffer[..(FrameHeader.Size + length)];
        FrameHeader.Write(buffer.Span, type, length, 0);
        FrameHeader.Seal(buffer.Span[..frame.Length]);
        while (!frame.IsEmpty)
        {
            ReadOnlyMemory<byte> slice = frame[..Math.Min(frame.Length, SliceBytes)];
            FlushResult result = await connection.Output.WriteAsync(slice, CancellationToken.None);
            watch.Touch();
            if (result.IsCompleted)
            {
                throw new IOException("The receiver closed the connection.");
            }

            frame = frame[slice.Length..];
        }
    }

    private async Task RefuseAsync(SnapshotRefusal refusal, string text)
    {
        endpoint.Host.Happened(
            new NetworkEvent(NetworkEventKind.SnapshotBroken, connection.RemoteName, hello.Node, text)
        );
        byte[] body = new byte[WireLimits.HelloBytesMax];
        await Dialer.WriteFrameAsync(
            connection.Output,
            FrameType.FetchRefused,
            0,
            body.AsMemory(0, SnapshotCodec.WriteRefusal(body, refusal, text))
        );
    }
}
