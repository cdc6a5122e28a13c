using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>
/// Decides whether a node with <see cref="NodeOptions.Peers"/>, or a restored node with
/// <see cref="NodeOptions.Join"/>, bootstraps the cluster or joins it (docs/internals/founding.md).
/// </summary>
internal sealed partial class PeerBootstrap(NodeOptions options, NodeSeams seams)
{
    // Selects a different random stream from the one that generates the node's ID.
    private const ulong InstanceSalt = 0x7065657273;

    private static readonly TimeSpan LookupPause = TimeSpan.FromSeconds(1);

    private readonly FirstStart _first = new(seams.Disk);
    private readonly PeerDiscovery _peers = new(options, seams.Network);

    internal static ulong InstanceIdOf(NodeSeams seams) => new SeededRandom(seams.Seed ^ InstanceSalt).NextUInt64();

    /// <summary>Waits for the peers, unless the node has data.</summary>
    /// <returns>A copy of the options, in which the decision sets <c>Found</c> or <c>Join</c>.</returns>
    internal async Task<NodeOptions> DecideAsync(CancellationToken cancellation)
    {
        NodeOptions decided = options.Copy();
        if (options is { Advertised: null, Listen.IsAny: true, Peers.Count: > 0 })
        {
            decided.Advertised = await WaitForOwnAddressAsync(cancellation);
        }

        var coordinator = new BootstrapCoordinator(seams.Network, seams.Guard, seams.Time, LogWaiting)
        {
            Address = decided.Advertised ?? decided.Listen,
            Listen = decided.Listen,
            Join = [.. options.Join],
            Peers = options.Peers.Count > 0 ? _peers : null,
            ShouldBootstrap = options.JoinAs == MemberKind.Voter && (options.ForceNew || !_first.WasRefused),
            InstanceId = InstanceIdOf(seams),
        };
        await _first.DecideAsync(coordinator, decided, beforeJoin: null, cancellation);
        return decided;
    }

    /// <summary>
    /// Records that a member of a cluster contacted this node, although no peer has data. The node never bootstraps
    /// afterwards, and waits to join that cluster.
    /// </summary>
    internal void RecordRefusal(FoundingRefusedException refused)
    {
        LogWaiting(
            $"Not bootstrapping a new cluster, because cluster {refused.Cluster} expects its member {refused.Lost} at "
                + "this address. This node will join that cluster. To bootstrap a new cluster instead, stop the nodes "
                + "of that cluster and set ForceNew."
        );
        _first.Refuse();
    }

    /// <inheritdoc cref="FirstStart.End"/>
    internal void End() => _first.End();

    // The DNS record of a new container may appear some time after the container has started.
    private async Task<NodeAddress> WaitForOwnAddressAsync(CancellationToken cancellation)
    {
        for (bool isLogged = false; ; isLogged = true)
        {
            if (await _peers.FindOwnAsync(cancellation) is { } own)
            {
                return own;
            }

            if (!isLogged)
            {
                LogWaiting(
                    $"None of the Peers ({string.Join(", ", options.Peers)}) resolves to an address of this machine "
                        + $"with port {options.Listen.Port}; retrying. If this node is not listed, or is behind NAT, "
                        + "set Advertised."
                );
            }

            await Task.Delay(LookupPause, seams.Time, cancellation);
        }
    }

    private void LogWaiting(string reason)
    {
        if (options.Logger is { } logger)
        {
            Log.Waiting(logger, reason);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1019, LogLevel.Warning, "{Reason}")]
        internal static partial void Waiting(ILogger logger, string reason);
    }
}
