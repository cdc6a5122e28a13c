using Graft.Consensus;

namespace Graft.Network;

/// <summary>RPC channels to other nodes, with one connection per node, opened on first use. Thread-safe.</summary>
internal sealed class RpcChannelPool(Endpoint endpoint)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, CallLine> _channels = [];

    /// <summary>Gets or creates the channel to a node. A new channel is not yet connected.</summary>
    internal CallLine To(NodeId node)
    {
        lock (_gate)
        {
            if (!_channels.TryGetValue(node, out CallLine? channel))
            {
                channel = new CallLine(() => OpenAsync(node), node.ToString(), endpoint.Time);
                _channels.Add(node, channel);
            }

            return channel;
        }
    }

    /// <summary>Closes the channel to a node. The next call creates a new one.</summary>
    internal Task ForgetAsync(NodeId node)
    {
        CallLine? channel;
        lock (_gate)
        {
            _channels.Remove(node, out channel);
        }

        return channel?.DisposeAsync().AsTask() ?? Task.CompletedTask;
    }

    /// <summary>Closes all channels.</summary>
    internal async Task EndAsync()
    {
        CallLine[] all;
        lock (_gate)
        {
            all = [.. _channels.Values];
            _channels.Clear();
        }

        foreach (CallLine channel in all)
        {
            await channel.DisposeAsync();
        }
    }

    private async Task<CallConnection> OpenAsync(NodeId node)
    {
        CallerContext.Leave();
        NodeAddress address = endpoint.FindPeer(node)?.Address
            ?? endpoint.FindAddress?.Invoke(node)
            ?? throw new IOException($"The address of {node} is unknown.");
        EndpointOptions limits = endpoint.Options;
        var options = new CallConnectionOptions
        {
            Cluster = endpoint.Host.Cluster,
            Node = limits.Node,
            Incarnation = limits.Incarnation,
            Expected = node,
            Advertised = endpoint.Advertised,
            Epoch = endpoint.Host.Epoch,
            Log = endpoint.Host.Log,
            Credential = endpoint.Host.Credential,
            ConnectTimeout = limits.ConnectTimeout,
            HelloTimeout = limits.HelloTimeout,
            PingInterval = limits.PingInterval,
            SilenceMax = limits.SilenceMax,
            QueuedBytesMax = limits.QueuedBytesMax,
        };
        return await CallConnection.OpenAsync(options, endpoint.Network, address, endpoint.Time, endpoint.Stopping);
    }
}
