using System.Net;
using Graft.Network;
using Graft.Storage;
using Graft.Tests;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Graft.Grpc.Tests;

/// <summary>An in-memory node and its application's web server, both on ephemeral ports.</summary>
internal sealed class GrpcNode : IAsyncDisposable
{
    private readonly WebApplication _web;
    private readonly GrpcChannel _channel;

    private GrpcNode(GraftNode node, TestMachine machine, CutNetwork network, WebApplication web)
    {
        (Node, Machine, Network, _web) = (node, machine, network, web);
        Address = new Uri(web.Urls.Single());
        _channel = GrpcChannel.ForAddress(Address);
    }

    internal GraftNode Node { get; }

    internal TestMachine Machine { get; }

    internal CutNetwork Network { get; }

    /// <summary>The gRPC endpoint.</summary>
    internal Uri Address { get; }

    internal V1.Group.GroupClient Group => new(_channel);

    internal V1.Members.MembersClient Members => new(_channel);

    internal GrpcChannel Channel => _channel;

    /// <param name="join">A member to join through; if null, the node bootstraps a cluster.</param>
    /// <param name="build">Registers additional services.</param>
    /// <param name="map">Maps endpoints instead of the default, which maps all Graft services.</param>
    internal static async Task<GrpcNode> StartAsync(
        GrpcNode? join = null,
        Action<IServiceCollection>? build = null,
        Action<WebApplication>? map = null
    )
    {
        var options = new NodeOptions
        {
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = join is null,
            ElectionTimeout = TimeSpan.FromMilliseconds(200),
            SegmentBytes = 5 << 20,
            LogCacheBytes = 9 << 20,
        };
        if (join is not null)
        {
            options.Join.Add(join.Node.Address);
        }

        var network = new CutNetwork();
        var seams = new NodeSeams
        {
            Disk = new MemoryDisk(),
            Time = TimeProvider.System,
            Seed = (ulong)Random.Shared.NextInt64(),
            Network = network,
        };
        var machine = new TestMachine();
        GraftNode node = await GraftNode.StartAsync(
            options,
            seams,
            _ => machine,
            TestContext.Current.CancellationToken
        );

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, static listen => listen.Protocols = HttpProtocols.Http2)
        );
        builder.Services.AddSingleton(node);
        builder.Services.AddGraftGrpc();
        build?.Invoke(builder.Services);
        WebApplication web = builder.Build();
        if (map is null)
        {
            web.MapGraftGrpc();
            web.MapGraftGrpcMembers();
        }
        else
        {
            map(web);
        }

        await web.StartAsync(TestContext.Current.CancellationToken);
        return new GrpcNode(node, machine, network, web);
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _web.StopAsync(CancellationToken.None);
        await _web.DisposeAsync();
        await Node.DisposeAsync();
    }
}
