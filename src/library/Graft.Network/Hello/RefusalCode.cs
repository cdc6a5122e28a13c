namespace Graft.Network;

/// <summary>The reason that a handshake was refused. The values are part of the wire format.</summary>
/// <remarks>Codes 13 to 16 are internal, and are declared in <see cref="HelloRefusal"/>.</remarks>
public enum RefusalCode : ushort
{
    /// <summary>The handshake is malformed. Both values are zero.</summary>
    Malformed = 1,

    /// <summary>
    /// The two sides have no protocol version in common. Values: min × 65,536 + max, for the sender and for the
    /// acceptor.
    /// </summary>
    VersionUnknown = 2,

    /// <summary>The two sides belong to different clusters. Values: the cluster ids.</summary>
    OtherCluster = 3,

    /// <summary>
    /// A different node is at this address (bugs M03 and M05 in docs/internals/museum.md). Values: the expected node
    /// and the actual node.
    /// </summary>
    OtherNode = 4,

    /// <summary>
    /// The sender is the acceptor or claims the acceptor's ID (bug L06 in docs/internals/museum.md). Values: the
    /// incarnations.
    /// </summary>
    SelfConnection = 5,

    /// <summary>
    /// A later incarnation of the sender is or was connected (bug M04 in docs/internals/museum.md). Values: the
    /// incarnations.
    /// </summary>
    EarlierLife = 6,

    /// <summary>
    /// Authentication failed, or the certificate does not permit this connection. Both values are zero.
    /// </summary>
    Unauthorized = 7,

    /// <summary>
    /// There are too many connections. Values: the current count and the limit. Also sent, with both values zero, when
    /// authentication attempts are throttled.
    /// </summary>
    Busy = 8,

    /// <summary>The node is shutting down. Both values are zero.</summary>
    Draining = 9,

    /// <summary>The node is not ready yet; retry later. Both values are zero.</summary>
    NotReady = 10,

    /// <summary>
    /// The cluster was recovered from a lost quorum without the sender, which must be wiped and rejoin. Values: the
    /// epochs.
    /// </summary>
    OtherEpoch = 11,

    /// <summary>
    /// The sender's log is shorter than the extent that the sender previously reported as durable, or the sender has
    /// started the same incarnation twice, so the data directory is an older copy. Values: the last durable log
    /// batches.
    /// </summary>
    OlderLog = 12,
}
