using System.Security.Claims;
using Graft.Consensus;
using Graft.Network;
using Grpc.Core;

namespace Graft.Grpc;

/// <summary>Implements <c>graft.v1.Members</c>.</summary>
internal sealed class MembersService(NodeAccess nodes, TimeProvider time) : V1.Members.MembersBase
{
    public override async Task<V1.ListResponse> List(V1.ListRequest request, ServerCallContext context)
    {
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        MembersView view = await group.Roster.ListAsync(CallTime.Left(context, time), context.CancellationToken);
        return new V1.ListResponse
        {
            Leader = view.Leader.ToString(),
            Term = view.Term.Value,
            Version = view.Index.Value,
            Changing = view.IsChanging,
            Members = { view.Members.Select(MemberMessages.Of) },
        };
    }

    public override async Task<V1.ChangeResponse> Change(V1.ChangeRequest request, ServerCallContext context)
    {
        MembersRequest change = Read(request);
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        TimeSpan left = CallTime.Left(context, time);
        if (!request.DryRun)
        {
            MembersChanged changed = await AuditAsync(context, AuditEvent.Describe(group.Id, change), async () =>
                await group.Roster.ChangeWithoutAuditAsync(change, left, context.CancellationToken)
            );
            return new V1.ChangeResponse { Version = changed.Index.Value };
        }

        MembersPlan plan = await group.Roster.PlanAsync(change, left, context.CancellationToken);
        return plan.IsRefused
            ? throw plan.ToException()
            : new V1.ChangeResponse
            {
                Version = plan.Now.Index.Value,
                Warnings = { plan.Warnings.Select(static warning => warning.Text) },
            };
    }

    public override async Task<V1.TransferLeadershipResponse> TransferLeadership(
        V1.TransferLeadershipRequest request,
        ServerCallContext context
    )
    {
        NodeId? target = request.Node.Length > 0 ? NodeName.Read(request.Node) : null;
        GraftGroup group = await nodes.GroupAsync(request.Group, context.CancellationToken);
        return await AuditAsync(context, AuditEvent.DescribeTransfer(group.Id, target), async () =>
        {
            TransferResult result = await group.TransferLeadershipAsync(
                target,
                CallTime.Left(context, time),
                context.CancellationToken
            );
            return result.Outcome == TransferOutcome.Succeeded
                ? new V1.TransferLeadershipResponse { Leader = result.Target.ToString() }
                : throw new RejectedException(
                    RejectReason.TransferFailed,
                    $"Failed to transfer leadership ({result}).",
                    group.Leader
                );
        });
    }

    private Task<T> AuditAsync<T>(ServerCallContext context, string action, Func<Task<T>> request)
    {
        ClaimsPrincipal caller = context.GetHttpContext().User;
        string? name = caller.Identity?.Name ?? caller.FindFirstValue(ClaimTypes.NameIdentifier);
        string user =
            name is not null ? LogText.Quote(name)
            : caller.Identity is { IsAuthenticated: true } ? "unnamed"
            : AuditEvent.UserOf(null);
        return new AuditEvent(user, context.Peer, action).RunAsync(nodes.Node?.Runtime.Events, request);
    }

    private static MembersRequest Read(V1.ChangeRequest request)
    {
        if (request.Edits.Count == 0)
        {
            throw new RejectedException(RejectReason.Malformed, "A membership change must contain at least one edit.");
        }

        MembershipChange change = MembershipChange.None;
        List<(NodeId, NodeAddress)> addresses = [];
        foreach (V1.Edit edit in request.Edits)
        {
            NodeId node = NodeName.Read(edit.Node);
            change = edit.Verb switch
            {
                V1.Verb.Add => change.Add(node),
                V1.Verb.AddLearner => change.AddLearner(node),
                V1.Verb.AddWitness => change.AddWitness(node),
                V1.Verb.Promote => change.Promote(node),
                V1.Verb.Demote => change.Demote(node),
                V1.Verb.Remove => change.Remove(node),
                _ => throw new RejectedException(
                    RejectReason.Malformed,
                    $"The edit for {node} has a missing or unsupported verb."
                ),
            };
            if (edit.Address.Length > 0)
            {
                addresses.Add(
                    NodeAddress.TryParse(edit.Address, out NodeAddress address, out string error)
                        ? (node, address)
                        : throw new RejectedException(RejectReason.Malformed, $"Invalid address for {node}. {error}")
                );
            }
        }

        return new MembersRequest(change, request.Version == 0 ? null : new LogIndex(request.Version))
        {
            Addresses = [.. addresses],
            StopRemoved = request.StopRemoved,
        };
    }
}
