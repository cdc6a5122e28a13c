namespace Graft.Network;

/// <summary>The protocol's hard limits, identical on both sides and listed in docs/internals/wire-format.md.</summary>
/// <remarks>
/// The length in a frame header is checked against these limits before any memory is allocated for the body (bug L03 in
/// docs/internals/museum.md). The limits are not configurable, because a limit changed on only one side would reject
/// frames that the other side considers valid.
/// </remarks>
internal static class WireLimits
{
    /// <summary>
    /// The maximum size of a batch body, in bytes. One Raft message and its entries must fit: an entry can be 8 MiB,
    /// and hosts keep appends below this limit.
    /// </summary>
    public const int BatchBytesMax = 16 << 20;

    /// <summary>
    /// The maximum number of messages in a batch. Senders' batches are too small to hold more; see <c>Outbox</c>.
    /// </summary>
    public const int MessagesMax = 32_768;

    /// <summary>
    /// The maximum number of entries in an append. Without this limit, entries of a few bytes each could make the
    /// receiver allocate a large array.
    /// </summary>
    public const int EntriesMax = 65_536;

    /// <summary>The maximum size of a request or response body in bytes, excluding the fixed fields.</summary>
    public const int CallBodyBytesMax = 16 << 20;

    /// <summary>The maximum size of an item pushed during a call, in bytes.</summary>
    public const int ItemBytesMax = 64 << 10;

    /// <summary>The maximum size of a snapshot chunk, in bytes.</summary>
    public const int ChunkBytesMax = 1 << 20;

    /// <summary>
    /// The maximum body size of handshake and refusal frames, with headroom for fields of later versions.
    /// </summary>
    internal const int HelloBytesMax = 1024;

    internal const int FetchBytesMax = 64;

    internal const int FragmentBytesMax = 64 << 10;

    /// <summary>Returns the maximum body length for a frame type, or -1 if the type is unknown.</summary>
    internal static int BodyBytesMax(FrameType type) =>
        type switch
        {
            FrameType.Hello
            or FrameType.Welcome
            or FrameType.Refused
            or FrameType.Challenge
            or FrameType.Proof
            or FrameType.FetchRefused => HelloBytesMax,
            FrameType.Ping or FrameType.Durable or FrameType.Cancel or FrameType.SnapshotEnd => 0,
            FrameType.Pong => PongBody.Size,
            FrameType.Batch => BatchBytesMax,
            FrameType.Fragment => FragmentBytesMax,
            FrameType.Request => CallCodec.RequestHeadBytes + CallBodyBytesMax,
            FrameType.Response => CallCodec.ResponseHeadBytes + CallBodyBytesMax,
            FrameType.Item => ItemBytesMax,
            FrameType.Fetch or FrameType.SnapshotHeader => FetchBytesMax,
            FrameType.Chunk => SnapshotCodec.ChunkHeadBytes + ChunkBytesMax,
            _ => -1,
        };
}
