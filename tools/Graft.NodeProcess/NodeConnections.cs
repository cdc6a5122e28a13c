using Graft.Network;

namespace Graft.NodeProcess;

/// <summary>Keeps one shared connection to each node, opened on demand and reopened after it is lost.</summary>
internal sealed class NodeConnections(IReadOnlyList<NodeAddress> addresses) : IAsyncDisposable
{
    private static readonly CallConnectionOptions Options = new()
    {
        ConnectTimeout = TimeSpan.FromSeconds(1),
        HelloTimeout = TimeSpan.FromSeconds(1),
    };

    private readonly SocketNetwork _network = new();
    private readonly SemaphoreSlim[] _gates = [.. addresses.Select(static _ => new SemaphoreSlim(1))];
    private readonly CallConnection?[] _connections = new CallConnection?[addresses.Count];

    internal int Count => addresses.Count;

    /// <summary>Returns a connection that isn't known to be closed.</summary>
    /// <exception cref="IOException">The node is unreachable.</exception>
    internal ValueTask<CallConnection> GetAsync(int node, CancellationToken cancellation) =>
        Volatile.Read(ref _connections[node]) is { WhyClosed: null } up
            ? ValueTask.FromResult(up)
            : OpenAsync(node, cancellation);

    /// <summary>Queries the statistics of one specific node.</summary>
    /// <exception cref="IOException">The node didn't return them.</exception>
    internal async Task<NodeFigures> FiguresAsync(int node, CancellationToken cancellation = default)
    {
        CallConnection connection = await GetAsync(node, cancellation);
        byte[] body = new ReadCall(ReadConsistency.Local, LedgerQuery.Figures).Encode();
        CallReply reply = await connection.CallAsync(
            CallMethod.Read,
            GraftNode.DefaultGroup,
            body,
            TimeSpan.FromSeconds(2),
            cancellation
        );
        return
            reply.Status == ReplyStatus.Done
            && ReadReply.TryRead(reply.Body, out QueryResult result)
            && NodeFigures.TryDecode(result.Answer.Span, out NodeFigures figures)
            ? figures
            : throw new IOException($"{connection.Address} didn't return its statistics (status {reply.Status:x}).");
    }

    /// <summary>Closes an unresponsive connection, which fails the calls of its other users.</summary>
    internal async ValueTask DropAsync(int node, CallConnection connection)
    {
        if (Interlocked.CompareExchange(ref _connections[node], null, connection) == connection)
        {
            await connection.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        for (int i = 0; i < _connections.Length; i++)
        {
            if (_connections[i] is { } connection)
            {
                await connection.DisposeAsync();
            }

            _gates[i].Dispose();
        }
    }

    private async ValueTask<CallConnection> OpenAsync(int node, CancellationToken cancellation)
    {
        await _gates[node].WaitAsync(cancellation);
        try
        {
            if (_connections[node] is { } connection)
            {
                if (connection.WhyClosed is null)
                {
                    return connection;
                }

                await DropAsync(node, connection);
            }

            CallConnection opened = await CallConnection.OpenAsync(
                Options,
                _network,
                addresses[node],
                TimeProvider.System,
                cancellation
            );
            Volatile.Write(ref _connections[node], opened);
            return opened;
        }
        finally
        {
            _gates[node].Release();
        }
    }
}
