namespace Graft.Network;

/// <summary>The purpose of a connection. The values are part of the wire format.</summary>
public enum ConnectionKind : byte
{
    /// <summary>Raft messages from the dialing node to the accepting node.</summary>
    Peer = 1,

    /// <summary>Requests and responses, from clients and from nodes that forward requests.</summary>
    Call = 2,

    /// <summary>
    /// Snapshots fetched by the dialing side. They use a separate connection so that they cannot delay heartbeats.
    /// </summary>
    Snapshot = 3,
}
