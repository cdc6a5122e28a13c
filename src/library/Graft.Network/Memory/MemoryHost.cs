namespace Graft.Network;

/// <summary>One host's view of a <see cref="MemoryNetwork"/>.</summary>
internal sealed class MemoryHost(MemoryNetwork network, string host) : INetwork
{
    public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
        network.ConnectAsync(host, address, cancellation);

    public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        return ValueTask.FromResult<IListener>(network.Listen(host, address));
    }
}
