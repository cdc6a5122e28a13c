using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Determines the node ID and cluster ID for an empty data directory.</summary>
internal static class NodeBootstrap
{
    /// <summary>Generates the node's ID, which is written to disk before anything else and never changes.</summary>
    /// <exception cref="ArgumentException">The options specify neither bootstrapping nor joining a cluster.</exception>
    /// <exception cref="FoundingRefusedException">An existing cluster has a member at this address.</exception>
    /// <exception cref="IOException">No node of the cluster to join responded in time.</exception>
    internal static async Task<NodeIdentity> RunAsync(
        NodeOptions options,
        NodeSeams seams,
        SeededRandom random,
        CancellationToken cancellation
    )
    {
        var node = new NodeId(random.NextUInt64());
        if (options.Found)
        {
            await ListenForClusterAsync(options, seams, node, cancellation);
            return new NodeIdentity(new ClusterId(random.NextUInt64()), node);
        }

        if (options.Join.Count == 0)
        {
            throw new ArgumentException(
                "The data directory is empty. To bootstrap a new cluster, set the Found option to true on this node "
                    + "only. Otherwise, set Join to the addresses of an existing cluster, or Peers to those of all "
                    + "nodes.",
                paramName: null
            );
        }

        return new NodeIdentity(await Joining.FindClusterAsync(options, seams, cancellation), node);
    }

    // A node that was restarted with an empty disk would bootstrap a second cluster. The old cluster keeps dialing this
    // address, so listen for such connections first.
    private static async Task ListenForClusterAsync(
        NodeOptions options,
        NodeSeams seams,
        NodeId node,
        CancellationToken cancellation
    )
    {
        if (options.ForceNew || !FoundingWatch.IsWorthWhile(options.Listen, options.Advertised))
        {
            return;
        }

        var limits = new EndpointOptions { Node = node, Incarnation = new Incarnation(1) };
        Hello? member = await FoundingWatch.ListenAsync(
            seams.Network,
            limits,
            options.Listen,
            seams.Time,
            cancellation
        );
        if (member is not null)
        {
            throw new FoundingRefusedException(options.Advertised ?? options.Listen, member);
        }
    }
}
