using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Graft's native leadership endpoint, <c>/api/v1/leader</c>, which transfers leadership or previews a transfer.
/// </summary>
internal sealed class LeaderApi(ClusterView cluster)
{
    /// <summary>
    /// Transfers leadership to the node named in the body, or to the most up-to-date voter if the body is empty. With
    /// <c>dry_run</c>, only returns the plan.
    /// </summary>
    internal async Task TransferAsync(RequestContext exchange)
    {
        NodeId? target = await ReadAsync(exchange);
        if (exchange.Parameters.Has("dry_run"))
        {
            JsonObject plan = await PlanAsync(exchange, target);
            await exchange.RespondJsonAsync(json => JsonTree.Write(json, plan));
            return;
        }

        exchange.AuditAction = AuditEvent.DescribeTransfer(cluster.Group.Id, target);
        TransferResult result = await cluster.Group.TransferLeadershipAsync(target, exchange.Timeout, exchange.Aborted);
        if (result.Outcome != TransferOutcome.Succeeded)
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"Failed to transfer leadership to {cluster.Names.In(result.Target.ToString())}: "
                    + $"{result.Outcome}. Retry, or specify another voter."
            );
        }

        await exchange.RespondJsonAsync(json =>
            JsonTree.Write(json, new JsonObject { ["leader"] = result.Target.ToString() })
        );
    }

    /// <summary>Previews a transfer: returns the successor, or the reason why a transfer isn't possible now.</summary>
    private async Task<JsonObject> PlanAsync(RequestContext exchange, NodeId? target)
    {
        MembersView view = await cluster.Group.Roster.ListAsync(exchange.Timeout, exchange.Aborted);
        MembersView? pages = cluster.Node.FindDependentGroup() is { Leader: not null } dependent
            ? await dependent.Roster.ListAsync(exchange.Timeout, exchange.Aborted)
            : null;
        IReadOnlyList<MemberReport> reports = await cluster.Node.AskMembersAsync(
            cluster.Group.Id,
            MembersApi.MemberTimeout,
            exchange.Aborted
        );
        view = view.WithLagOf(pages);
        MemberView? successor = target is { } named
            ? view.Find(named)
            : view
                .Members.Where(member => FindIneligibilityReason(view, member, reports) is null)
                .MinBy(member => (LeadershipTransfers.IsUnlikelySuccessor(pages, member.Node), member.Lag));
        string? reason =
            successor is not null
                ? FindIneligibilityReason(view, successor, reports) ?? await PredictAsync(successor.Node)
            : target is { } nonMember ? $"{nonMember} is not a member of this cluster"
            : "no other voter with a full copy of the data is reachable";
        return new JsonObject
        {
            ["leader"] = view.Leader.ToString(),
            ["to"] = successor?.Node.ToString(),
            ["lag"] = successor?.Lag,
            ["why_not"] = reason is null ? null : view.WithNames(reason),
        };

        Task<MembersView?> QueryPagesAsync() =>
            ClusterView.QueryLeaderAsync(cluster.Node.FindDependentGroup(), exchange.Aborted);

        async Task<string?> PredictAsync(NodeId node)
        {
            if (view.CountSpareVoters(voter => MemberWatch.HasReported(voter, reports)) < 0)
            {
                return "fewer than a quorum of voters responded to this node";
            }

            if (pages is null && reports.Any(static report => report.Vitals?.IsProgramUp == true))
            {
                return "the replication lag of the application's data is unknown; "
                    + "retry on a node that replicates that data";
            }

            string? obstacle = await LeadershipTransfers.PredictObstacleAsync(
                node,
                pages,
                QueryPagesAsync,
                TimeProvider.System,
                exchange.Timeout
            );
            obstacle ??= await LeadershipTransfers.PredictLagAsync(
                node,
                view,
                () => cluster.QueryLeaderAsync(exchange.Aborted),
                TimeProvider.System,
                exchange.Timeout
            );
            return obstacle is null ? null : $"{node} {obstacle}";
        }
    }

    private static string? FindIneligibilityReason(
        MembersView view,
        MemberView member,
        IReadOnlyList<MemberReport> reports
    ) =>
        member.Node == view.Leader ? $"{member.Node} is already the leader"
        : member.Member is not { Role: MemberRole.Voter, IsWitness: false }
            ? $"{member.Node} is not a voter with a full copy of the data"
        : !member.IsReachable ? $"{member.Node} hasn't responded for {member.SilentFor.TotalSeconds:0} s"
        : !MemberWatch.HasReported(member.Node, reports)
            ? $"{member.Node} didn't send a health report to this node, and may be down"
        : reports.Any(report => report.Node == member.Node && report.Vitals is { IsHalted: true })
            ? $"the state machine of {member.Node} has halted"
        : null;

    private async Task<NodeId?> ReadAsync(RequestContext exchange)
    {
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
        if (body.IsEmpty)
        {
            return null;
        }

        string? to = JsonTree.ReadOnlyText(body, "to");
        return to is null
            ? throw new RequestRefusedException(
                "the request body must be empty or {\"to\":\"<node ID, name or address>\"}"
            )
            : cluster.Parse(await cluster.Group.StatusAsync(), to)
                ?? throw new RequestRefusedException($"'{to}' is not the ID, name or address of a member");
    }
}
