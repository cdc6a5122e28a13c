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
    private MembersView _view = view;

    private List<CallConnection> Nodes => OtherGroups.FindConnections(run, _view);

    internal override async Task<IReadOnlyList<GroupId>> ListGroupsAsync(
        MembersView members,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        _view = members;
        List<CallConnection> nodes = Nodes;
        return (await KnownGroups.QueryAsync(run, members, nodes, nodes, cancellation)).Groups
            ?? throw new RejectedException(RejectReason.TimedOut, OtherGroups.NotListed);
    }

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

    protected override async Task<CallReply?> TryCallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => Find(node) is { } open ? await OtherGroups.TryCallAsync(open, method, group, [], timeout, cancellation) : null;

    private CallConnection? Find(NodeId node) => Nodes.Find(open => open.Server.Node == node);
}
