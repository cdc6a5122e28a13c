namespace Graft.Network;

/// <summary>A log entry as transmitted in an append. The term and index are derived from the message.</summary>
/// <param name="Kind">The entry kind, which is opaque to the transport.</param>
/// <param name="Checksum">
/// The checksum that the leader computed when creating the entry. The transport never recomputes or interprets the
/// checksum; the storage layer verifies it.
/// </param>
/// <param name="IsHeaderOnly">Whether the payload is omitted, as in entries sent to a witness.</param>
/// <param name="Payload">
/// The payload. A received payload refers to the message's buffer and is valid until <see cref="PeerMessage.Release"/>.
/// </param>
internal readonly record struct WireEntry(byte Kind, uint Checksum, bool IsHeaderOnly, ReadOnlyMemory<byte> Payload);
