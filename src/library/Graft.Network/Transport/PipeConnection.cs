using System.IO.Pipelines;

namespace Graft.Network;

/// <summary>
/// Adapts a connection accepted by another listener, such as a web server that shares the node's port, for
/// <see cref="Endpoint.AcceptAsync"/>.
/// </summary>
internal sealed class PipeConnection : IConnection
{
    private readonly IDuplexPipe _pipe;
    private readonly Action _abort;

    /// <summary>Wraps a connection's pipes without reading or writing.</summary>
    /// <param name="pipe">
    /// The connection's pipes. The initial bytes may have been examined but must not have been consumed.
    /// </param>
    /// <param name="remoteName">The remote address, for display.</param>
    /// <param name="peerNames">The names in the peer's certificate; empty without mutual TLS.</param>
    /// <param name="abort">
    /// Closes the connection immediately. Must be thread-safe and idempotent, and must not throw.
    /// </param>
    public PipeConnection(IDuplexPipe pipe, string remoteName, IReadOnlyList<string> peerNames, Action abort)
    {
        ArgumentNullException.ThrowIfNull(pipe);
        ArgumentNullException.ThrowIfNull(abort);
        (_pipe, RemoteName, PeerNames, _abort) = (pipe, remoteName, peerNames, abort);
    }

    /// <inheritdoc/>
    public PipeReader Input => _pipe.Input;

    /// <inheritdoc/>
    public PipeWriter Output => _pipe.Output;

    /// <inheritdoc/>
    public string RemoteName { get; }

    /// <inheritdoc/>
    public IReadOnlyList<string> PeerNames { get; }

    /// <inheritdoc/>
    public void Abort() => _abort();

    /// <summary>Completes both pipes.</summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        await _pipe.Input.CompleteAsync();
        await _pipe.Output.CompleteAsync();
    }
}
