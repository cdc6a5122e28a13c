using System.Buffers;
using Graft.DatabasePages;

namespace Graft.Programs;

/// <summary>An HTTP connection to the application whose responses wait until earlier files are replicated.</summary>
/// <remarks>
/// Any part of a response may confirm an upload, and so may the close that completes a response without a length.
/// Nothing waits between responses. The application may close an idle connection at any time (RFC 9112, section 9.5),
/// and the connection pool must see that at once, or it sends the next request there and can't retry it.
/// </remarks>
/// <param name="inner">The connection, which is disposed with this stream. Requests must not be pipelined.</param>
/// <param name="barrier">The run's barrier.</param>
/// <param name="time">The clock.</param>
internal sealed class BarrierStream(Stream inner, IFileBarrier barrier, TimeProvider time) : DelegatingStream(inner)
{
    // The HTTP client reads small chunks 4 KiB at a time, and each wait costs at least a round trip to the supervisor.
    private const int BufferBytes = 64 << 10;

    private volatile bool _hasRequest;
    private ResponseFraming? _response;
    private TimeSpan _waited;

    // The bytes that have passed the barrier, in a rented array.
    private ArraySegment<byte> _released;

    /// <summary>Called at the end of each response, with its total wait and whether it was discarded.</summary>
    internal Action<TimeSpan, bool>? ResponseEnded { get; init; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_released.Count == 0)
        {
            if (buffer.IsEmpty)
            {
                return await Inner.ReadAsync(buffer, cancellationToken);
            }

            // After a failure, the array is left to the garbage collector.
            byte[] rented = ArrayPool<byte>.Shared.Rent(Math.Max(BufferBytes, buffer.Length));
            var received = new ArraySegment<byte>(rented, 0, await Inner.ReadAsync(rented, cancellationToken));
            await HoldAsync(received, cancellationToken);
            _released = received;
        }

        int count = Math.Min(buffer.Length, _released.Count);
        _released.AsMemory(0, count).CopyTo(buffer);
        _released = _released[count..];
        if (_released.Count == 0)
        {
            ArrayPool<byte>.Shared.Return(_released.Array!);
            _released = default;
        }

        return count;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hasRequest = true;
        return Inner.WriteAsync(buffer, cancellationToken);
    }

    private async ValueTask HoldAsync(ReadOnlyMemory<byte> received, CancellationToken cancellation)
    {
        if (_response is null && received.IsEmpty)
        {
            return;
        }

        if (_response is null && !_hasRequest)
        {
            // For example, status 408 before a close. It must not become the response to a request that is on its way.
            throw new IOException("The application sent data on an idle connection.");
        }

        _response ??= new ResponseFraming();
        long started = time.GetTimestamp();
        string? failure = await barrier.WaitAsync(cancellation);
        _waited += time.GetElapsedTime(started);
        if (failure is not null)
        {
            ResponseEnded?.Invoke(_waited, true);
            throw new IOException($"The response was discarded, because files could not be replicated. {failure}");
        }

        // The next request isn't written before the reader has received these bytes.
        if (received.IsEmpty || _response.Advance(received.Span))
        {
            ResponseEnded?.Invoke(_waited, false);
            (_response, _waited) = (null, TimeSpan.Zero);
            _hasRequest = false;
        }
    }
}
