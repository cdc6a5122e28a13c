using Graft.Consensus;

namespace Graft.Network;

/// <summary>A node's network identity and limits. The protocol's hard limits are in <see cref="WireLimits"/>.</summary>
/// <remarks>
/// Durations and limits must be positive. The <see cref="Endpoint"/> constructor rejects invalid or inconsistent
/// values.
/// </remarks>
internal sealed record EndpointOptions
{
    /// <summary>The ID of this node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>
    /// The incarnation of this node, which identifies the current start. Must not be <see cref="Incarnation.Unknown"/>.
    /// </summary>
    public required Incarnation Incarnation { get; init; }

    /// <summary>
    /// The address to listen on. Null if another listener accepts connections and passes them to
    /// <see cref="Endpoint.AcceptAsync"/>.
    /// </summary>
    public NodeAddress? Listen { get; init; }

    /// <summary>
    /// The address at which others reach this node, sent in every handshake. If null, the listen address is used.
    /// </summary>
    public NodeAddress? Advertised { get; init; }

    /// <summary>The timeout for establishing a connection, excluding the handshake.</summary>
    /// <remarks>The default is two seconds, because a lost SYN is retransmitted after one.</remarks>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The timeout for the handshake, enforced by both sides. Slower connections are closed (bug L07 in
    /// docs/internals/museum.md). The default is five seconds.
    /// </summary>
    public TimeSpan HelloTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The election timeout that this node reports to other nodes, whose leases must not exceed this value. Zero for a
    /// node that never votes.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>The interval at which the dialing side sends pings. The default is one second.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The idle timeout: either side closes a connection after receiving no bytes for this long. Must be at least two
    /// ping intervals. The default is three seconds.
    /// </summary>
    /// <remarks>
    /// The dialing side checks at every ping, and the accepting side four times per timeout. With the defaults, a
    /// half-open connection is detected within 4 s.
    /// </remarks>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The initial delay between connection attempts. The delay doubles up to <see cref="BackOffMax"/>, and is
    /// multiplied by a random factor between 0.5 and 1.5. The default is 50 ms.
    /// </summary>
    public TimeSpan BackOffMin { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The upper bound of the exponential backoff. Must be at least <see cref="BackOffMin"/>. The default is two
    /// seconds.
    /// </summary>
    public TimeSpan BackOffMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The maximum number of concurrent client connections. Further clients are rejected as busy and try another node
    /// (bug L09 in docs/internals/museum.md). One address may use at most three quarters of the limit. The default is
    /// 1,024.
    /// </summary>
    public int ClientConnectionsMax { get; init; } = 1024;

    /// <summary>
    /// The maximum number of concurrent inbound connections from nodes, counted separately from clients. Each other
    /// node needs two, for Raft messages and for calls, and a few more during snapshot transfers. The default is 256.
    /// </summary>
    public int NodeConnectionsMax { get; init; } = 256;

    /// <summary>
    /// The maximum number of connections that have not completed the handshake. At the limit, a new connection evicts
    /// the oldest one from the address that has the most. The default is 256.
    /// </summary>
    public int UnheardConnectionsMax { get; init; } = 256;

    /// <summary>
    /// The byte limit for partially received frames larger than 64 KiB, applied separately to clients and to nodes.
    /// Beyond the limit, requests are rejected as overloaded and batches are dropped, in both cases unread. The default
    /// is 128 MiB.
    /// </summary>
    public long UnfinishedBytesMax { get; init; } = 128L << 20;

    /// <summary>
    /// The limit on bytes queued for one connection: messages to a peer, or responses to a caller. Beyond the limit,
    /// messages are dropped, and responses wait and count as in-flight requests. Must be at least 4,096.
    /// </summary>
    /// <remarks>
    /// The default is twice the largest frame, so that one frame can accumulate while another is being written.
    /// </remarks>
    public int QueuedBytesMax { get; init; } = 2 * (WireLimits.BatchBytesMax + (64 << 10));

    /// <summary>
    /// The limit on bytes of received entries that the host has not yet released. Beyond the limit, appends are
    /// dropped, but messages without entries are still delivered. The default is 256 MiB.
    /// </summary>
    public long ReceivedBytesMax { get; init; } = 256L << 20;

    /// <summary>The limit on the entries of many groups that wait to be sent, divided among the peers.</summary>
    internal long SendQueuesBytesMax { get; init; } = long.MaxValue;

    /// <summary>
    /// The maximum number of in-flight requests per connection. The default is 1,024. A request that exceeds this
    /// limit, <see cref="CallBytesPerConnectionMax"/>, <see cref="CallsMax"/> or <see cref="CallBytesMax"/> is rejected
    /// with <see cref="CallStatus.Overloaded"/>. A response that is waiting for buffer space counts as a request of the
    /// same size.
    /// </summary>
    public int CallsPerConnectionMax { get; init; } = 1024;

    /// <summary>The limit on in-flight request bytes per connection. The default is 32 MiB.</summary>
    public long CallBytesPerConnectionMax { get; init; } = 32L << 20;

    /// <summary>
    /// The maximum number of in-flight requests across all connections, applied separately to clients and to nodes. The
    /// default is 16,384.
    /// </summary>
    public int CallsMax { get; init; } = 16_384;

    /// <summary>
    /// The limit on in-flight request bytes across all connections, applied separately to clients and to nodes. The
    /// default is 256 MiB.
    /// </summary>
    public long CallBytesMax { get; init; } = 256L << 20;

    /// <summary>
    /// The retry delay suggested to a caller whose request is rejected as overloaded. The default is 100 ms.
    /// </summary>
    public TimeSpan OverloadedRetryAfter { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The maximum number of snapshots being sent concurrently. Further requests are rejected with
    /// <see cref="SnapshotRefusal.Busy"/>. The default is four.
    /// </summary>
    public int SnapshotsMax { get; init; } = 4;

    /// <summary>
    /// The combined rate limit for sending snapshots, in bytes per second. Must allow one chunk of every concurrent
    /// snapshot within half of <see cref="SnapshotPatience"/>. The default is 64 MiB.
    /// </summary>
    public long SnapshotBytesPerSecond { get; init; } = 64L << 20;

    /// <summary>
    /// Returns the number of writes that the node has made to its log. While the count is unchanged, snapshots may
    /// exceed <see cref="SnapshotBytesPerSecond"/>. If null, the rate limit always applies.
    /// </summary>
    internal Func<long>? CountWrites { get; init; }

    /// <summary>
    /// The snapshot chunk size in bytes. Must not exceed <see cref="WireLimits.ChunkBytesMax"/>. The default is 256
    /// KiB.
    /// </summary>
    public int SnapshotChunkBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The stall timeout: either side abandons a snapshot transfer after this long without progress. The total duration
    /// is not limited. The default is 20 seconds.
    /// </summary>
    public TimeSpan SnapshotPatience { get; init; } = TimeSpan.FromSeconds(20);

    /// <exception cref="ArgumentException">A value is out of range, or two values are inconsistent.</exception>
    internal void ThrowIfInvalid()
    {
        Check(Incarnation != Incarnation.Unknown, nameof(Incarnation), "must not be Unknown");
        Check(
            ConnectTimeout > TimeSpan.Zero && HelloTimeout > TimeSpan.Zero,
            nameof(HelloTimeout),
            "must be positive, and so must ConnectTimeout"
        );
        Check(PingInterval > TimeSpan.Zero, nameof(PingInterval), "must be positive");
        Check(
            SilenceMax >= PingInterval * 2,
            nameof(SilenceMax),
            "must be at least twice PingInterval, or one late ping would be mistaken for a dead connection"
        );
        Check(
            BackOffMin > TimeSpan.Zero && BackOffMax >= BackOffMin,
            nameof(BackOffMin),
            "must be positive and at most BackOffMax"
        );
        Check(
            ClientConnectionsMax > 0 && NodeConnectionsMax > 0 && UnheardConnectionsMax > 0,
            nameof(ClientConnectionsMax),
            "must be positive, and so must NodeConnectionsMax and UnheardConnectionsMax"
        );
        Check(UnfinishedBytesMax > 0, nameof(UnfinishedBytesMax), "must be positive");
        Check(QueuedBytesMax >= 4096, nameof(QueuedBytesMax), "must be at least 4,096");
        Check(ReceivedBytesMax > 0, nameof(ReceivedBytesMax), "must be positive");
        Check(
            CallsPerConnectionMax > 0 && CallBytesPerConnectionMax > 0,
            nameof(CallsPerConnectionMax),
            "must be positive, and so must CallBytesPerConnectionMax"
        );
        Check(CallsMax > 0 && CallBytesMax > 0, nameof(CallsMax), "must be positive, and so must CallBytesMax");
        Check(
            SnapshotsMax > 0 && SnapshotBytesPerSecond > 0,
            nameof(SnapshotsMax),
            "must be positive, and so must SnapshotBytesPerSecond"
        );
        Check(
            SnapshotChunkBytes is > 0 and <= WireLimits.ChunkBytesMax,
            nameof(SnapshotChunkBytes),
            $"must be between 1 and {WireLimits.ChunkBytesMax}"
        );
        Check(SnapshotPatience > TimeSpan.Zero, nameof(SnapshotPatience), "must be positive");
        TimeSpan chunkTime = TimeSpan.FromSeconds((double)SnapshotChunkBytes / SnapshotBytesPerSecond);
        Check(
            chunkTime * SnapshotsMax <= SnapshotPatience / 2,
            nameof(SnapshotBytesPerSecond),
            "must allow one chunk of each concurrent snapshot within half of SnapshotPatience, or the rate limit "
                + "would be mistaken for a stalled transfer"
        );
    }

    private static void Check(bool holds, string name, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"{name} {rule}.", name);
        }
    }
}
