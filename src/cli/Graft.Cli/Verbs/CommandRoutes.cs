using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Reaches an embedded cluster's groups over the command's open connections.</summary>
internal sealed class CommandRoutes(Invocation run, MembersView view, OtherGroups groups)
    : ClusterRoutes(new NodeClock(run.Terminal.Time))
{
    private readonly Dictionary<GroupId, NodeId> _known = groups.Led.ToDictionary(
        static row => row.Id,
        static row => row.Route.Server.Node
    );

    private List<CallConnection> Nodes => OtherGroups.FindConnections(run, view);

    protected override IEnumerable<NodeId> ListRoutes(GroupId group) =>
        Nodes.Select(static node => node.Server.Node).OrderBy(node => node != _known.GetValueOrDefault(group));

    protected override ValueTask<WriteAttempt> ForwardAsync(
        NodeId node,
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        Find(node) is { } open
            ? WriteAttempt.OfAsync($"{open.Address}", open.CallAsync(method, group, body, timeout, cancellation))
            : new(WriteAttempt.NotSent($"The connection to {node} was closed."));

    private CallConnection? Find(NodeId node) => Nodes.Find(open => open.Server.Node == node);
}
