using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Contacts configured seed nodes that aren't members of this node's cluster, in case one has no data and is waiting
/// for a cluster.
/// </summary>
/// <remarks>
/// All nodes may be started with the same seed list. Once the cluster has grown beyond that list, all seeds may have
/// lost their data and would only query each other. So the remaining members must contact them.
/// </remarks>
/// <param name="cluster">This node's view of the cluster.</param>
/// <param name="network">Opens the connections.</param>
/// <param name="credential">This node's credential.</param>
/// <param name="named">The configured seed addresses.</param>
internal sealed class SeedNotifier(
    ClusterView cluster,
    INetwork network,
    Credential? credential,
    IEnumerable<NodeAddress> named
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly HashSet<NodeAddress> _left = [.. named];

    internal async Task RunAsync(TimeProvider time, CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (_left.Count > 0 && await timer.WaitForNextTickAsync(stopping))
            {
                GroupStatus status = await cluster.Group.StatusAsync();
                if (status.Leader is null)
                {
                    continue;
                }

                // Skip members: the regular peer links already contact them.
                HashSet<NodeAddress?> members =
                [
                    .. status.Membership.Members.ToArray().Select(member => cluster.Find(status, member.Id)),
                ];
                foreach (NodeAddress address in _left.Where(each => !members.Contains(each)).ToArray())
                {
                    await InviteAsync(address, time, stopping);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The server is stopping.
        }
    }

    // The handshake itself is the invitation, because it carries the cluster id and a member's address. A waiting node
    // records the address and rejects the connection with a temporary error.
    private async Task InviteAsync(NodeAddress address, TimeProvider time, CancellationToken stopping)
    {
        var caller = new CallConnectionOptions
        {
            Cluster = cluster.Node.Cluster,
            Advertised = cluster.Address,
            Credential = credential,
        };
        try
        {
            // If the handshake succeeds, the node has data. Keep the node in the list, because it may lose that data
            // later.
            await using CallConnection known = await CallConnection.OpenAsync(caller, network, address, time, stopping);
        }
        catch (HelloRefusedException refused)
        {
            // A permanent rejection means that the node belongs to another cluster or doesn't accept this node's
            // credential or version, so stop contacting it.
            if (!refused.Refusal.IsPassing)
            {
                _left.Remove(address);
            }
        }
        catch (IOException)
        {
            // No node is listening there at the moment.
        }
    }
}
