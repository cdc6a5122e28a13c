using Grpc.Core.Interceptors;
using Grpc.Net.Client;

namespace Graft.Grpc;

/// <summary>The gRPC channel to one node.</summary>
internal sealed class NodeChannel(Uri address, GrpcChannel channel, GroupSelection group) : IDisposable
{
    internal V1.Group.GroupClient Group { get; } =
        group.IsExplicit ? new(channel.Intercept(group.AddTo)) : new(channel);

    internal bool SelectsDatabase => group.IsNamed;

    internal string Name => address.Authority;

    public void Dispose() => channel.Dispose();
}
