namespace Graft.Network;

/// <summary>
/// Limits the bytes of log entries in flight on a peer connection to what the path delivers in a short time. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// A heartbeat can't overtake bytes that are already in the buffers of a kernel, router or proxy, and those buffers can
/// hold seconds of data. The peer responds to every ping in order, so a pong acknowledges all bytes before its ping.
/// The window is a minimum plus the bytes that were acknowledged within the last round trip and
/// <paramref name="queueDelay"/>. It therefore grows exponentially until the path's queues cause that delay.
/// </remarks>
/// <param name="queueDelay">The time that data should wait in the path's queues.</param>
/// <param name="time">The clock.</param>
internal sealed class SendWindow(TimeSpan queueDelay, TimeProvider time)
{
    internal const int BytesMin = 64 << 10;

    private readonly Queue<(long Position, long SentAt, bool IsUnloaded)> _pings = new();
    private readonly Queue<(long Bytes, long At)> _recent = new();
    private TimeSpan _roundTrip = TimeSpan.MaxValue;
    private long _size = BytesMin;
    private long _pinged;

    /// <summary>The total number of bytes sent.</summary>
    internal long Sent { get; private set; }

    /// <summary>The total number of bytes that the peer has read.</summary>
    internal long Acknowledged { get; private set; }

    /// <summary>The number of bytes sent since the last ping.</summary>
    internal long SincePing => Sent - _pinged;

    /// <summary>The number of bytes between pings that keeps data flowing while pongs return.</summary>
    internal long Step => Size / 4;

    /// <summary>The limit for the window, unless it is below <see cref="BytesMin"/>.</summary>
    internal long BytesMax { private get; set; } = long.MaxValue;

    private long Size => Math.Min(_size, Math.Max(BytesMin, BytesMax));

    /// <summary>Returns whether a frame may be sent now. A frame that exceeds the window is sent alone.</summary>
    internal bool Admits(long bytes) => Sent == Acknowledged || Sent - Acknowledged + bytes <= Size;

    internal void OnSent(long bytes) => Sent += bytes;

    /// <param name="isUnloaded">Whether the connection has spare capacity, so that the ping shouldn't queue.</param>
    internal void OnPing(bool isUnloaded)
    {
        _pings.Enqueue((Sent, time.GetTimestamp(), isUnloaded));
        _pinged = Sent;
    }

    internal void OnPong()
    {
        if (!_pings.TryDequeue(out (long Position, long SentAt, bool IsUnloaded) ping))
        {
            return;
        }

        // The estimate must exclude our own queue, or both would keep growing. It rises slowly after a route change.
        long now = time.GetTimestamp();
        TimeSpan sample = time.GetElapsedTime(ping.SentAt, now);
        if (sample < _roundTrip)
        {
            _roundTrip = sample;
        }
        else if (ping.IsUnloaded)
        {
            _roundTrip += (sample - _roundTrip) / 8;
        }

        _recent.Enqueue((ping.Position - Acknowledged, now));
        _size += ping.Position - Acknowledged;
        Acknowledged = ping.Position;
        while (time.GetElapsedTime(_recent.Peek().At, now) > _roundTrip + queueDelay)
        {
            _size -= _recent.Dequeue().Bytes;
        }
    }
}
