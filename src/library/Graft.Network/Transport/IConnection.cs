using System.IO.Pipelines;

namespace Graft.Network;

/// <summary>An ordered, bidirectional byte stream.</summary>
/// <remarks>
/// Supports one reader and one writer at a time. When the connection is lost or aborted, pending and later reads and
/// writes either report <see cref="ReadResult.IsCompleted"/> or <see cref="FlushResult.IsCompleted"/>, or throw
/// <see cref="IOException"/>, <see cref="ObjectDisposedException"/>, <see cref="InvalidOperationException"/> or
/// <see cref="OperationCanceledException"/>.
/// </remarks>
public interface IConnection : IAsyncDisposable
{
    /// <summary>
    /// Performs any setup needed before data can flow, such as the TLS handshake. The code that serves an accepted
    /// connection must call this.
    /// </summary>
    /// <remarks>Opening is separate from accepting so that a slow handshake does not delay other connections.</remarks>
    /// <exception cref="IOException">The connection could not be established.</exception>
    /// <exception cref="OperationCanceledException">
    /// The operation was canceled. The connection is then unusable.
    /// </exception>
    ValueTask OpenAsync(CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Gets the incoming data. Supports one reader at a time.</summary>
    PipeReader Input { get; }

    /// <summary>
    /// Gets the writer for outgoing data, for one writer at a time. A flush sends the data and waits while the other
    /// side is not reading.
    /// </summary>
    PipeWriter Output { get; }

    /// <summary>Gets the remote address and port, for display.</summary>
    string RemoteName { get; }

    /// <summary>
    /// The names in the peer's certificate, subject alternative names first. Empty if the peer presented no
    /// certificate, as on an accepted connection without mutual TLS.
    /// </summary>
    IReadOnlyList<string> PeerNames { get; }

    /// <summary>
    /// Closes the connection immediately in both directions. Thread-safe and idempotent. Never throws.
    /// </summary>
    void Abort();
}
