using Graft.Network;

namespace Graft.Server;

/// <summary>Plans and makes an operator's membership change, in all databases.</summary>
internal sealed class ServerMembers(GraftNode node)
{
    internal async Task<MembersPlan> PlanAsync(MembersRequest request, RequestContext exchange)
    {
        MembersPlan plan = await node.Group().Roster.PlanAsync(request, exchange.Timeout, exchange.Aborted);
        return !plan.IsRefused && await HasDatabasesAsync(exchange)
            ? await node.Members.CompletePlanAsync(plan, exchange.Timeout, exchange.Aborted)
            : plan;
    }

    internal async Task<MembersChanged> ChangeAsync(MembersRequest request, RequestContext exchange)
    {
        if (!await HasDatabasesAsync(exchange))
        {
            return await node.Group().Roster.ChangeWithoutAuditAsync(request, exchange.Timeout, exchange.Aborted);
        }

        // A change of all groups may be repeated, and would report the removal of a mistyped ID as a success.
        if (
            !Array.Exists(node.Runtime.AllGroups(), group => MembershipSteps.IsNeeded(request, group.View.Membership))
            && await node.Group().Roster.PlanAsync(request, exchange.Timeout, exchange.Aborted)
                is { IsRefused: true } plan
        )
        {
            throw plan.ToException();
        }

        return await node.Members.ChangeAsync(request, exchange.Timeout, exchange.Aborted);
    }

    private Task<bool> HasDatabasesAsync(RequestContext exchange) =>
        node.Members.MayHaveNamedGroupsAsync(exchange.Timeout, exchange.Aborted);
}
