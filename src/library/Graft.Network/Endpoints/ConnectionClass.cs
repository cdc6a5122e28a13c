namespace Graft.Network;

/// <summary>
/// The limit that an accepted connection counts against. The limits are separate, so that no class of connections can
/// starve the others.
/// </summary>
internal enum ConnectionClass
{
    /// <summary>A connection whose handshake has not been received yet, or was rejected.</summary>
    Unheard,

    /// <summary>A client connection.</summary>
    Client,

    /// <summary>A connection from a node: peer messages, a snapshot transfer or calls.</summary>
    Node,
}
