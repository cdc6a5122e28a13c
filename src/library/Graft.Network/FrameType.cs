namespace Graft.Network;

/// <summary>The type of a frame. The values are part of the wire format.</summary>
internal enum FrameType : byte
{
    Hello = 1,
    Welcome = 2,
    Refused = 3,
    Ping = 4,
    Pong = 5,
    Challenge = 6,
    Proof = 7,
    Durable = 8,

    Batch = 16,
    Fragment = 17,

    Request = 32,
    Response = 33,
    Cancel = 34,
    Item = 35,

    Fetch = 48,
    SnapshotHeader = 49,
    Chunk = 50,
    SnapshotEnd = 51,
    FetchRefused = 52,
}
