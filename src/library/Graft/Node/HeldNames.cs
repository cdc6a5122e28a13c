using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Frees a held name once no member can serve its deleted group (docs/internals/node.md, G11).</summary>
internal sealed class HeldNames(
    NodeRuntime runtime,
    Endpoint endpoint,
    GroupRequests requests,
    CancellationToken stopping
)
{
    /// <summary>Completes when the current round has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Starts a round on the default group's leader, unless one is in progress.</summary>
    internal void Poll()
    {
        if (Round.IsCompleted && runtime.Find(GroupRegistry.First) is { View.Role: Role.Leader } first)
        {
            Round = ContextTasks.WhenAllAsync(
                from named in runtime.Registry.All
                where named.IsHeld && runtime.IsErased(named.Id)
                select runtime.RunUntilStopAsync(() => TryReleaseAsync(first.View, named.Id))
            );
        }
    }

    private async Task TryReleaseAsync(GroupView first, GroupId id)
    {
        // An uncommitted removal can be undone.
        if (!first.IsMembershipCommitted)
        {
            return;
        }

        try
        {
            // A witness serves no requests.
            foreach (Member member in first.Membership.Members.ToArray())
            {
                if (member.Id != runtime.Identity.Node && !member.IsWitness && !await HasErasedAsync(member.Id, id))
                {
                    return;
                }
            }

            await requests.ChangeAsync(new NameCommand(NameAction.Release, id), default, stopping);
        }
        catch (Exception exception) when (exception is GraftException or CallException)
        {
            // The next round retries.
        }
    }

    private async Task<bool> HasErasedAsync(NodeId node, GroupId id) =>
        await endpoint.CallAsync(node, CallMethod.CheckDeleted, id, default, MemberQueries.Timeout, hops: 0, stopping)
            is { Status: ReplyStatus.Done, Body.Span: [1] };
}
