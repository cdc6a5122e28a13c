using Graft.Network;

namespace Graft.Server;

/// <summary>Plans and makes an operator's membership change, in all databases.</summary>
internal sealed class ServerMembers(GraftNode node)
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(1);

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

    // This node may not have applied the first creation yet.
    private async Task<bool> HasDatabasesAsync(RequestContext exchange)
    {
        try
        {
            if (!node.Runtime.HostsNamedGroups && node.Group().Leader is not null)
            {
                await node.NamedGroups.CatchUpAsync(CatchUpTimeout, exchange.Aborted);
                return node.Runtime.HostsNamedGroups;
            }
        }
        catch (GraftException)
        {
            // Members must remain replaceable through a witness or a halted node, which serve no reads.
        }

        return await node.Members.MayHaveNamedGroupsAsync(exchange.Timeout, exchange.Aborted);
    }
}
