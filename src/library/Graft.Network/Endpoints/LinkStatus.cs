using Graft.Consensus;

namespace Graft.Network;

/// <summary>The status of an outbound link.</summary>
/// <param name="IsConnected">Whether the link is connected.</param>
/// <param name="Since">When the link entered its current state.</param>
/// <param name="Address">The peer's address, or null if not yet known.</param>
/// <param name="Incarnation">The peer's incarnation on the current or most recent connection.</param>
/// <param name="LastError">
/// The most recent reason for being disconnected, or empty if the link has never failed.
/// </param>
/// <param name="QueuedBytes">The number of bytes queued or being written.</param>
/// <param name="RoundTrip">
/// The round-trip time of the last completed ping on this connection, or null before the first ping completes.
/// </param>
/// <param name="Drops">
/// The number of messages dropped since the link was created, excluding those that were lost with an established
/// connection.
/// </param>
/// <param name="ClockOffset">
/// How far the peer's wall clock is ahead of this node's; negative if the peer's clock is behind. Measured by the last
/// completed ping and accurate to half a round trip. Null before the first ping completes.
/// </param>
public readonly record struct LinkStatus(
    bool IsConnected,
    DateTimeOffset Since,
    NodeAddress? Address,
    Incarnation Incarnation,
    string LastError,
    int QueuedBytes,
    TimeSpan? RoundTrip,
    long Drops,
    TimeSpan? ClockOffset
);
