namespace Graft.Network;

/// <summary>Options for <see cref="SocketNetwork"/>.</summary>
public sealed record SocketNetworkOptions
{
    /// <summary>The TLS options, or null for plain TCP.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// The listen backlog: the number of connections that the OS queues until they are accepted. The default is 512.
    /// The OS may impose a lower limit.
    /// </summary>
    public int Backlog { get; init; } = 512;

    /// <summary>
    /// A callback for successful and failed certificate reloads. The callback runs on the thread that detected the
    /// change: during a handshake, or while reading <see cref="SocketNetwork.CertificateExpires"/>.
    /// </summary>
    public Action<NetworkEvent>? Happened { get; init; }
}
