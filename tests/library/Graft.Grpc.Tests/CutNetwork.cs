using Graft.Network;

namespace Graft.Grpc.Tests;

/// <summary>The network of one node, which a test can partition from all others.</summary>
internal sealed class CutNetwork : INetwork
{
    private readonly SocketNetwork _sockets = new();
    private readonly List<IConnection> _open = [];
    private bool _isCut;

    /// <summary>Aborts all current and future connections.</summary>
    internal void Cut()
    {
        lock (_open)
        {
            _isCut = true;
            _open.ForEach(static connection => connection.Abort());
        }
    }

    public async ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
        Keep(await _sockets.ConnectAsync(address, cancellation));

    public async ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
        new Listener(await _sockets.ListenAsync(address, cancellation), this);

    private IConnection Keep(IConnection connection)
    {
        lock (_open)
        {
            _open.Add(connection);
            if (_isCut)
            {
                connection.Abort();
            }

            return connection;
        }
    }

    private sealed class Listener(IListener sockets, CutNetwork network) : IListener
    {
        public NodeAddress Address => sockets.Address;

        public async ValueTask<IConnection?> AcceptAsync(CancellationToken cancellation) =>
            await sockets.AcceptAsync(cancellation) is { } connection ? network.Keep(connection) : null;

        public ValueTask DisposeAsync() => sockets.DisposeAsync();
    }
}
