namespace Graft.Network;

/// <summary>An accepted connection and the loop that serves it.</summary>
/// <param name="number">A sequence number in order of arrival.</param>
/// <param name="connection">The connection.</param>
internal sealed class AcceptedConnection(ulong number, IConnection connection)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal ulong Number { get; } = number;

    internal IConnection Connection { get; } = connection;

    /// <summary>The remote address, without the port.</summary>
    internal string Address { get; } =
        connection.RemoteName.LastIndexOf(':') is > 0 and var colon
            ? connection.RemoteName[..colon]
            : connection.RemoteName;

    /// <summary>
    /// Completes with the outcome of the serving loop. The task exists before the loop starts, so a concurrent disposal
    /// also waits for the loop.
    /// </summary>
    internal Task Task => _ended.Task;

    /// <summary>The connection limit that this connection counts against.</summary>
    internal ConnectionClass Class { get; set; } = ConnectionClass.Unheard;

    /// <summary>Whether the connection was evicted before completing the handshake, to admit another.</summary>
    internal bool IsEvicted { get; set; }

    /// <summary>The message receiver, if this is an admitted peer connection.</summary>
    internal PeerReceiver? Receiver { get; set; }

    /// <summary>
    /// The handshake and the names in the remote certificate. Set before the host authorizes the connection.
    /// </summary>
    internal (Hello Hello, IReadOnlyList<string> Names)? Handshake { get; set; }

    /// <summary>Whether the host has revoked the connection's authorization.</summary>
    internal bool IsExpelled { get; set; }

    internal async Task RunAsync(Func<AcceptedConnection, Task> serve)
    {
        try
        {
            await serve(this);
            _ended.SetResult();
        }
        catch (Exception exception)
        {
            _ended.SetException(exception);
            throw;
        }
    }
}
