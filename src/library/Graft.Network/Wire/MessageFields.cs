namespace Graft.Network;

/// <summary>
/// The fields present in an encoded message. An absent field is zero, except for the cluster and the sender's
/// incarnation, which then come from the handshake.
/// </summary>
[Flags]
internal enum MessageFields : ushort
{
    None = 0,
    Flags = 1,
    Reason = 1 << 1,
    Entry = 1 << 2,
    Last = 1 << 3,
    EntriesTerm = 1 << 4,
    Commit = 1 << 5,
    Round = 1 << 6,
    Sequence = 1 << 7,
    Bytes = 1 << 8,

    /// <summary>No bytes follow. The configuration is the payload of the last entry.</summary>
    Membership = 1 << 9,
    Snapshot = 1 << 10,
    ToIncarnation = 1 << 11,

    /// <summary>The sender's incarnation, if different from the one in the handshake.</summary>
    FromIncarnation = 1 << 12,

    /// <summary>The cluster, if different from the one in the handshake.</summary>
    Cluster = 1 << 13,

    /// <summary>A leader's history of terms.</summary>
    History = 1 << 14,
}
