using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A node's handshake policy: the information that the node presents, and which connections to accept.
/// </summary>
internal interface IHelloPolicy
{
    /// <summary>
    /// Gets this node's cluster, or zero while the cluster is unknown. Read for every inbound and outbound handshake.
    /// </summary>
    ClusterId Cluster { get; }

    /// <summary>
    /// Gets the epoch of this node's configurations, or none until the node has a configuration. Read for every
    /// outbound handshake.
    /// </summary>
    Epoch Epoch => Epoch.None;

    /// <summary>
    /// Gets the extent of this node's log, or the default value to report none. Read on any thread, for every handshake
    /// of an outbound peer link and whenever a link writes.
    /// </summary>
    LogExtent Log => default;

    /// <summary>
    /// Gets the credential for outbound connections, or null for no authentication. Read for every outbound handshake.
    /// </summary>
    Credential? Credential => null;

    /// <summary>
    /// Gets the credential store that authenticates inbound connections, or null to skip authentication.
    /// </summary>
    ILogins? Logins => null;

    /// <summary>
    /// Authorizes a handshake. <see cref="HelloRules"/> has already checked the versions, the expected node,
    /// self-connection, and the cluster if the sender named one. The host decides the rest: who may connect without a
    /// cluster, which certificates are allowed, and whether the node is ready.
    /// </summary>
    /// <param name="hello">The other side's handshake.</param>
    /// <param name="peerNames">The names in the other side's certificate; empty without mutual TLS.</param>
    /// <returns>Null to accept the connection, or the refusal.</returns>
    /// <remarks>Called on the connection's loop, so the implementation must be fast.</remarks>
    HelloRefusal? Judge(Hello hello, IReadOnlyList<string> peerNames);
}
