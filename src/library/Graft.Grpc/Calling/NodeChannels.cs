using Grpc.Net.Client;

namespace Graft.Grpc;

/// <summary>The channels to all nodes. Calls stick to one node until it fails to respond or cannot serve.</summary>
internal sealed class NodeChannels : IDisposable
{
    private readonly NodeChannel[] _channels;
    private int _current;

    internal NodeChannels(GraftGrpcClientOptions options, uint first)
    {
        Group = new GroupSelection(options);
        _channels = [.. options.Addresses.Select(address => new NodeChannel(address, Open(address, options), Group))];

        // Spread clients across the nodes.
        _current = (int)(first % (uint)_channels.Length);
    }

    internal GroupSelection Group { get; }

    /// <summary>The node that calls currently go to.</summary>
    internal NodeChannel Current => _channels[Volatile.Read(ref _current)];

    /// <summary>
    /// Fails over from a node that does not respond or cannot serve. The next call goes to another node.
    /// </summary>
    internal void FailOver(NodeChannel channel)
    {
        int at = Array.IndexOf(_channels, channel);
        Interlocked.CompareExchange(ref _current, (at + 1) % _channels.Length, at);
    }

    public void Dispose() => Array.ForEach(_channels, static channel => channel.Dispose());

    private static GrpcChannel Open(Uri address, GraftGrpcClientOptions options)
    {
        // Keep gRPC's reconnect backoff short, because the client has its own backoff between attempts.
        var channelOptions = new GrpcChannelOptions
        {
            MaxReceiveMessageSize = null,
            InitialReconnectBackoff = TimeSpan.FromMilliseconds(50),
            MaxReconnectBackoff = TimeSpan.FromSeconds(1),
        };
        options.ConfigureChannel?.Invoke(channelOptions);
        if (channelOptions.HttpHandler is null && channelOptions.HttpClient is null)
        {
            channelOptions.HttpHandler = new SocketsHttpHandler
            {
                ConnectTimeout = options.AttemptTimeout,
                EnableMultipleHttp2Connections = true,
            };
            channelOptions.DisposeHttpClient = true;
        }

        return GrpcChannel.ForAddress(address, channelOptions);
    }
}
