using Graft.Consensus;

namespace Graft;

/// <summary>Starts leadership transfers, taking the node's dependent group into account.</summary>
/// <remarks>
/// The dependent group follows the default group's leader, and its host is unavailable until that node has caught up.
/// The default group may be idle, so a member's progress in that group doesn't show whether it has.
/// </remarks>
internal sealed class LeadershipTransfers(NodeRuntime runtime, GroupId? dependentId)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <inheritdoc cref="Leadership.TransferAsync"/>
    internal Task<TransferResult> TransferAsync(GroupActor group, NodeId? target, TimeSpan timeout, bool isLeaving) =>
        FindLedDependent(group) is { } dependent
            ? TransferAsync(group, dependent, target, timeout, isLeaving)
            : group.TransferAsync(target, timeout, isLeaving);

    /// <summary>Replaces a plan's successor if another voter has more of the dependent group's log.</summary>
    internal async ValueTask<NodeId> ReviseSuccessorAsync(GroupActor group, NodeId planned, Membership after)
    {
        if (
            FindLedDependent(group) is not { } dependent
            || await dependent.FindSuccessorAsync() is not { } preferred
            || after.Find(preferred) is not { Role: MemberRole.Voter }
        )
        {
            return planned;
        }

        RaftStatus status = await dependent.StatusAsync();
        return MatchOf(preferred) > MatchOf(planned) ? preferred : planned;

        LogIndex MatchOf(NodeId node) =>
            status.Members.Where(each => each.Member.Id == node).Select(static each => each.Match).FirstOrDefault();
    }

    private GroupActor? FindLedDependent(GroupActor group) =>
        group.Id == GroupRegistry.First && dependentId is { } id && runtime.Find(id) is { View.Role: Role.Leader } led
            ? led
            : null;

    private async Task<TransferResult> TransferAsync(
        GroupActor group,
        GroupActor dependent,
        NodeId? target,
        TimeSpan timeout,
        bool isLeaving
    )
    {
        Instant deadline = runtime.Clock.Now + timeout;
        if (target is null && await dependent.FindSuccessorAsync() is { } preferred)
        {
            try
            {
                return await TransferToAsync(preferred);
            }
            catch (RejectedException)
            {
                // Try the default group's own choice.
            }
        }

        return await TransferToAsync(target ?? await group.FindSuccessorAsync());

        async Task<TransferResult> TransferToAsync(NodeId? successor)
        {
            // If the target is down or not a voter, the default group's refusal gives the better reason.
            if (
                !isLeaving
                && successor is { } node
                && (await group.ListMembersAsync()).Find(node) is { IsReachable: true, Member.IsVoter: true }
            )
            {
                await WaitForCatchUpAsync(dependent, node, (deadline - runtime.Clock.Now) / 2);
            }

            return await group.TransferAsync(successor, WaitTime.Clamp(deadline - runtime.Clock.Now), isLeaving);
        }
    }

    // Like a transfer within one group, allows the target at most two election timeouts.
    private async Task WaitForCatchUpAsync(GroupActor dependent, NodeId node, TimeSpan timeout)
    {
        TimeSpan limit = dependent.ElectionTimeout * 2;
        Instant deadline = runtime.Clock.Now + (timeout < limit ? timeout : limit);
        RaftStatus status = await dependent.StatusAsync();
        LogIndex goal = status.LogEnd.Index;
        while (
            status.Members.FirstOrDefault(each => each.Member.Id == node) is { Member.IsWitness: false } member
            && member.Match < goal
        )
        {
            if (runtime.Clock.Now >= deadline)
            {
                throw new RejectedException(
                    RejectReason.Malformed,
                    $"{node} can't become leader, because it has not caught up with the application's data "
                        + $"(group {dependent.Id}). Retry later. Nothing was changed."
                );
            }

            await Task.Delay(PollInterval, runtime.Clock.Time, CancellationToken.None);
            status = await dependent.StatusAsync();
        }
    }
}
