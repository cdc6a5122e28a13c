namespace Graft.Network;

/// <summary>The reason that a node refuses to send a snapshot. The values are part of the wire format.</summary>
internal enum SnapshotRefusal : ushort
{
    /// <summary>The request was not refused.</summary>
    None = 0,

    /// <summary>
    /// The node does not have, or no longer has, a snapshot that ends at this entry. Ask the leader for a newer one.
    /// </summary>
    NotHere = 1,

    /// <summary>
    /// The offset is past the end of the snapshot, so the partial download belongs to a different file.
    /// </summary>
    BehindEnd = 2,

    /// <summary>Too many snapshots are being sent. Retry later.</summary>
    Busy = 3,

    /// <summary>The snapshot could not be read.</summary>
    Unreadable = 4,
}
