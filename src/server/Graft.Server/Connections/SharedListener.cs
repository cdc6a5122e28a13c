using System.Threading.Channels;
using Graft.Network;

namespace Graft.Server;

/// <summary>The listener through which the node receives native protocol connections from the web server.</summary>
/// <param name="address">The web server's listen address.</param>
/// <param name="close">Called when the listener closes.</param>
internal sealed class SharedListener(NodeAddress address, Action<SharedListener> close) : IListener
{
    // Unbounded, because the node accepts each connection immediately and enforces connection limits afterward.
    private readonly Channel<IConnection> _arrived = Channel.CreateUnbounded<IConnection>();

    public NodeAddress Address => address;

    internal bool TryEnter(IConnection connection) => _arrived.Writer.TryWrite(connection);

    public async ValueTask<IConnection?> AcceptAsync(CancellationToken cancellation) =>
        await _arrived.Reader.WaitToReadAsync(cancellation) && _arrived.Reader.TryRead(out IConnection? connection)
            ? connection
            : null;

    public async ValueTask DisposeAsync()
    {
        close(this);
        _arrived.Writer.TryComplete();
        while (_arrived.Reader.TryRead(out IConnection? connection))
        {
            connection.Abort();
            await connection.DisposeAsync();
        }
    }
}
