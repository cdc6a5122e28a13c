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
    /// Transfers leadership to the node named in the body, or to the best-placed voter if the body is empty. With
    /// <c>dry_run</c>, only returns the plan.
    /// </summary>
    internal async Task TransferAsync(RequestContext exchange)
    {
        NodeId? target = await ReadAsync(exchange);
        if (exchange.Parameters.Has("dry_run"))
        {
            MembersView view = await cluster.Group.Roster.ListAsync(exchange.Timeout, exchange.Aborted);
            await exchange.RespondJsonAsync(json => JsonTree.Write(json, Plan(view, target)));
            return;
        }

        TransferResult result = await cluster.Group.TransferLeadershipAsync(target, exchange.Timeout, exchange.Aborted);
        if (result.Outcome != TransferOutcome.Succeeded)
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"{result.Target} doesn't lead: {result.Outcome}. Try again, or name another voter."
            );
        }

        await exchange.RespondJsonAsync(json =>
            JsonTree.Write(json, new JsonObject { ["leader"] = result.Target.ToString() })
        );
    }

    /// <summary>Describes what a transfer would do now.</summary>
    internal static JsonObject Plan(MembersView view, NodeId? target)
    {
        MemberView? successor = target is { } named
            ? view.Find(named)
            : view
                .Members.Where(member => WhyNot(view, member) is null)
                .OrderByDescending(static member => member.Match)
                .FirstOrDefault();
        string? why =
            successor is not null ? WhyNot(view, successor)
            : target is { } nobody ? $"{nobody} is no member"
            : "no other voter can be reached that has the data";
        return new JsonObject
        {
            ["leader"] = view.Leader.ToString(),
            ["to"] = successor?.Node.ToString(),
            ["lag"] = successor?.Lag,
            ["why_not"] = why,
        };
    }

    private static string? WhyNot(MembersView view, MemberView member) =>
        member.Node == view.Leader ? $"{member.Node} leads already"
        : member.Member is not { Role: MemberRole.Voter, IsWitness: false }
            ? $"{member.Node} is no voter that has the data"
        : !member.IsReachable ? $"{member.Node} hasn't answered for {member.SilentFor.TotalSeconds:0} s"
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
            ? throw new RequestRefusedException("the body is empty, or {\"to\":\"<a node's id or address>\"}")
            : cluster.Parse(await cluster.Group.StatusAsync(), to)
                ?? throw new RequestRefusedException($"'{to}' is neither a node's id nor a member's address");
    }
}
