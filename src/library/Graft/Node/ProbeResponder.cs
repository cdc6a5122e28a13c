using Graft.Network;

namespace Graft;

/// <summary>Responds to bootstrap probes on an empty node that has only <see cref="NodeOptions.Join"/>.</summary>
/// <remarks>The node to join may be a restored node that waits for this one to confirm that it has no data.</remarks>
internal sealed class ProbeResponder(NodeOptions options, NodeSeams seams) : IAsyncDisposable
{
    private Endpoint? _endpoint;

    internal async Task EnsureStartedAsync(CancellationToken cancellationToken)
    {
        if (_endpoint is not null)
        {
            return;
        }

        // With a peer list, even an empty one, the coordinator ignores requests to bootstrap.
        var coordinator = new BootstrapCoordinator(seams.Network, seams.Guard, seams.Time, static _ => { })
        {
            Address = options.Advertised ?? options.Listen,
            Listen = options.Listen,
            Join = [],
            Peers = new PeerDiscovery(options, seams.Network),
            ShouldBootstrap = false,
            InstanceId = PeerBootstrap.InstanceIdOf(seams),
        };
        coordinator.Introduce(options.JoinAs, backup: "");
        _endpoint = coordinator.CreateEndpoint();
        await _endpoint.StartAsync(cancellationToken);
    }

    public ValueTask DisposeAsync() => _endpoint?.DisposeAsync() ?? default;
}
