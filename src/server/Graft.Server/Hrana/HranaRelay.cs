using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Forwards requests to the node that holds their stream. A load balancer may send them to any node, and redirecting
/// with <c>base_url</c> doesn't work because the Go and Rust clients keep that address forever.
/// </summary>
/// <param name="cluster">Provides the nodes' addresses.</param>
/// <param name="network">Opens connections with the same transport and certificates that nodes use.</param>
internal sealed class HranaRelay(ClusterView cluster, INetwork network) : IDisposable
{
    private readonly HranaForwarder _forwarder = new(cluster.Node.Cluster.ToString(), network);

    /// <summary>Whether this node is stopping, so that new streams belong on other nodes.</summary>
    internal bool IsDraining { get; set; }

    /// <inheritdoc cref="HranaForwarder.IsBusy"/>
    internal bool IsBusy => _forwarder.IsBusy;

    /// <summary>Forwards the first request of a stream to the leader, or else to another voter.</summary>
    /// <returns>False if no node accepted the request, in which case it had no effect.</returns>
    /// <exception cref="HranaException">The response was lost.</exception>
    internal async Task<bool> TryPlaceElsewhereAsync(RequestContext exchange, ReadOnlyMemory<byte> body, string policy)
    {
        if (exchange.Request.Headers.ContainsKey(HranaForwarder.ForwardedHeader))
        {
            return false;
        }

        GroupStatus status = await cluster.Group.StatusAsync();
        IEnumerable<NodeAddress?> voters =
            from member in status.Membership.Members.ToArray()
            where member.IsVoter && !member.IsWitness && member.Id != status.Node
            orderby member.Id != status.Leader, !cluster.IsReachable(status, member.Id)
            select cluster.Find(status, member.Id);
        using var content = new ReadOnlyMemoryContent(body);
        return await _forwarder.ChooseAsync([.. voters.OfType<NodeAddress>()], policy) is { } address
            && await _forwarder.TryForwardAsync(exchange.Http, content, address, canRunHere: true);
    }

    /// <summary>Forwards a request to the node that holds its stream, and relays the response.</summary>
    /// <returns>False if no other member that is reachable holds the stream. The request then had no effect.</returns>
    /// <exception cref="HranaException">The response was lost.</exception>
    internal async Task<bool> TryForwardAsync(RequestContext exchange, ReadOnlyMemory<byte> body, NodeId? holder)
    {
        if (holder is not { } owner || owner == cluster.Node.Id)
        {
            return false;
        }

        using var content = new ReadOnlyMemoryContent(body);
        return cluster.Find(await cluster.Group.StatusAsync(), owner) is { } address
            && await _forwarder.TryForwardAsync(exchange.Http, content, address, canRunHere: false);
    }

    public void Dispose() => _forwarder.Dispose();
}
