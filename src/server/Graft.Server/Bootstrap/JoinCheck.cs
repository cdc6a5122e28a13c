using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Detects whether the nodes that this node was configured to join belong to a different cluster than the data
/// directory does.
/// </summary>
/// <remarks>
/// A node with data stays in that data's cluster, regardless of <see cref="ServerOptions.Join"/>. Given the wrong data
/// directory, the node runs normally but is missing from the cluster that the operator intended.
/// </remarks>
/// <param name="cluster">This node's view of the cluster, which receives the finding.</param>
/// <param name="network">Opens the connections.</param>
/// <param name="credential">This node's credential.</param>
/// <param name="named">The configured join addresses.</param>
internal sealed class JoinCheck(
    ClusterView cluster,
    INetwork network,
    Credential? credential,
    IEnumerable<NodeAddress> named
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<string> _found = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with a message once a node of another cluster has responded.</summary>
    internal Task<string> Found => _found.Task;

    /// <summary>Polls each node until it responds as a member of this cluster.</summary>
    internal async Task RunAsync(TimeProvider time, CancellationToken stopping)
    {
        NodeAddress[] left = [.. named.Where(each => each != cluster.Address).Distinct()];
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            do
            {
                ClusterId?[] clusterIds = await Task.WhenAll(
                    left.Select(address => ProbeAsync(address, time, stopping))
                );
                (NodeAddress Address, ClusterId? Cluster)[] all = [.. left.Zip(clusterIds)];
                string[] others =
                [
                    .. all.Where(each => each.Cluster is { } other && other != cluster.Node.Cluster)
                        .Select(static each => $"{each.Address} belongs to cluster {each.Cluster}"),
                ];
                cluster.OtherCluster =
                    others.Length == 0
                        ? ""
                        : "This node is configured to join a different cluster: its data belongs to cluster "
                            + $"{cluster.Node.Cluster}, but {string.Join(", ", others)}.";
                if (others.Length > 0)
                {
                    _found.TrySetResult(cluster.OtherCluster);
                }

                left = [.. all.Where(each => each.Cluster != cluster.Node.Cluster).Select(static each => each.Address)];
            } while (left.Length > 0 && await timer.WaitForNextTickAsync(stopping));
        }
        catch (OperationCanceledException)
        {
            // The server is stopping.
        }
    }

    // Returns null if the node doesn't respond, has no cluster yet or rejects the credential. The handshake carries no
    // cluster id or address, so a waiting node doesn't mistake the probe for an invitation to join (see SeedNotifier).
    private async Task<ClusterId?> ProbeAsync(NodeAddress address, TimeProvider time, CancellationToken stopping)
    {
        try
        {
            var caller = new CallConnectionOptions { Credential = credential };
            await using CallConnection connection = await CallConnection.OpenAsync(
                caller,
                network,
                address,
                time,
                stopping
            );
            return connection.Server.Cluster.Value == 0 ? null : connection.Server.Cluster;
        }
        catch (Exception exception) when (exception is IOException or HelloRefusedException)
        {
            return null;
        }
    }
}
