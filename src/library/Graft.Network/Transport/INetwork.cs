namespace Graft.Network;

/// <summary>
/// The transport abstraction: sockets in production (<see cref="SocketNetwork"/>) and memory in tests
/// (<see cref="MemoryNetwork"/>).
/// </summary>
/// <remarks>
/// The network code above this interface uses an injected clock and can run under a simulator's scheduling context.
/// Thread-safe.
/// </remarks>
public interface INetwork
{
    /// <summary>Opens a connection. A host name is resolved on every call, because DNS records may change.</summary>
    /// <exception cref="IOException">
    /// The address is unreachable, the name is unknown, or a certificate was rejected. The message gives the cause.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled. Nothing is left open.</exception>
    ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation);

    /// <summary>
    /// Starts listening. With port 0, the OS chooses a port, which <see cref="IListener.Address"/> reports.
    /// </summary>
    /// <exception cref="IOException">The address is in use or does not belong to this machine.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled. No listener is left open.</exception>
    ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation);

    /// <summary>Returns all IP addresses of a host. A network without DNS returns the host itself.</summary>
    /// <exception cref="IOException">The name is unknown, or the lookup failed.</exception>
    internal ValueTask<IReadOnlyList<string>> ResolveAllAsync(string host, CancellationToken cancellation) =>
        new([host]);

    /// <summary>
    /// Subscribes to events that are not tied to a connection, such as successful and failed certificate reloads.
    /// </summary>
    /// <param name="watcher">The callback, which may be invoked on any thread and should return quickly.</param>
    /// <returns>An object that unsubscribes when disposed, or null if this network raises no such events.</returns>
    IDisposable? Watch(Action<NetworkEvent> watcher) => null;

    /// <summary>
    /// Gets the expiry time of this side's certificate or of the longest-lived trusted certificate authority, whichever
    /// is earlier. Null if certificates are not used.
    /// </summary>
    DateTimeOffset? CertificateExpires => null;
}
