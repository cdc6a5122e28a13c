namespace Graft.Network;

/// <summary>Accepts inbound connections.</summary>
public interface IListener : IAsyncDisposable
{
    /// <summary>Gets the listen address, with the actual port if port 0 was requested.</summary>
    NodeAddress Address { get; }

    /// <summary>Waits for the next connection. Returns null once the listener is disposed.</summary>
    /// <remarks>
    /// A connection that the remote side resets before the accept completes is skipped without an error. The TLS
    /// handshake happens later, in <see cref="IConnection.OpenAsync"/>.
    /// </remarks>
    /// <exception cref="IOException">
    /// Accepting failed, for example because the process is out of file handles. The listener remains usable; retry
    /// later.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    ValueTask<IConnection?> AcceptAsync(CancellationToken cancellation);
}
