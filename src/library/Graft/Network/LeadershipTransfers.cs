using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Starts leadership transfers, taking the node's dependent group into account.</summary>
/// <remarks>
/// The dependent group follows the default group's leader, and its host is unavailable until that node has caught up.
/// The default group may be idle, so a member's progress in that group doesn't show whether it has.
/// </remarks>
internal sealed class LeadershipTransfers(NodeRuntime runtime, GroupId? dependentId)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RemotePollInterval = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc cref="Leadership.TransferAsync"/>
    internal Task<TransferResult> TransferAsync(GroupActor group, NodeId? target, TimeSpan timeout, bool isLeaving) =>
        !isLeaving && FindDependent(group) is { } dependent
            ? TransferAsync(group, dependent, target, timeout)
            : group.TransferAsync(target, timeout, isLeaving);

    /// <summary>Whether a node has no vote or no known position in the dependent group, if there is one.</summary>
    internal static bool IsUnlikelySuccessor(MembersView? dependent, NodeId node) =>
        dependent is not null && dependent.FindProgress(node) is not { Member.Role: MemberRole.Voter };

    /// <summary>Predicts whether the dependent group would make the leader reject a transfer.</summary>
    /// <param name="node">The target of the transfer.</param>
    /// <param name="view">The dependent group's current view, or null if there is none.</param>
    /// <param name="refresh">Returns a newer view, or null if the group's leader doesn't respond.</param>
    /// <param name="time">The clock.</param>
    /// <param name="timeout">The timeout that the transfer would have.</param>
    /// <returns>The reason, as a phrase that follows the node's name, or null if no rejection is expected.</returns>
    internal static async Task<string?> PredictObstacleAsync(
        NodeId node,
        MembersView? view,
        Func<Task<MembersView?>> refresh,
        TimeProvider time,
        TimeSpan timeout
    )
    {
        if (view is null)
        {
            return null;
        }

        (long began, LogIndex goal) = (time.GetTimestamp(), view.Last);
        while (FindObstacle(view.Membership, node, view.HasCaughtUp(node, goal)) is { } obstacle)
        {
            TimeSpan waited = time.GetElapsedTime(began);
            if (waited >= MembersView.CatchUpTimeout || waited >= timeout / 2)
            {
                return obstacle;
            }

            await Task.Delay(RemotePollInterval, time, CancellationToken.None);
            view = await refresh() ?? view;
        }

        return null;
    }

    /// <summary>Like <see cref="PredictObstacleAsync"/>, for a voter's lag in the default group.</summary>
    internal static async Task<string?> PredictLagAsync(
        NodeId node,
        MembersView view,
        Func<Task<MembersView?>> refresh,
        TimeProvider time,
        TimeSpan timeout
    ) => await PredictObstacleAsync(node, view, refresh, time, timeout) is null ? null : "has not caught up";

    private static string? FindObstacle(Membership dependent, NodeId node, bool hasCaughtUp) =>
        dependent.Find(node) is not { Role: MemberRole.Voter }
            ? "is not a voter in the group that replicates the application's data"
        : !hasCaughtUp ? "has not caught up with the application's data"
        : null;

    private GroupActor? FindDependent(GroupActor group) =>
        group.Id == GroupRegistry.First
        && dependentId is { } id
        && runtime.Find(id) is { IsStopped: false, View.Leader: not null } found
            ? found
            : null;

    private async Task<TransferResult> TransferAsync(
        GroupActor group,
        GroupActor dependent,
        NodeId? target,
        TimeSpan timeout
    )
    {
        Instant deadline = runtime.Clock.Now + timeout;
        target ??= await group.FindSuccessorAsync();

        // If the target is the leader, down or not a voter, the default group's refusal gives the better reason.
        if (
            target is { } node
            && node != group.View.Leader
            && (await group.ListMembersAsync()).Find(node)
                is { IsReachable: true, Member: { IsVoter: true, IsWitness: false } }
        )
        {
            await WaitForCatchUpAsync(dependent, node, timeout / 2);
        }

        return await group.TransferAsync(target, WaitTime.Clamp(deadline - runtime.Clock.Now), isLeaving: false);
    }

    // Like a transfer within one group, allows the target at most two election timeouts.
    private async Task WaitForCatchUpAsync(GroupActor dependent, NodeId node, TimeSpan timeout)
    {
        TimeSpan limit = dependent.ElectionTimeout * 2;
        Instant deadline = runtime.Clock.Now + (timeout < limit ? timeout : limit);
        RaftStatus status = await dependent.StatusAsync();
        LogIndex goal = status.LogEnd.Index;

        // A follower's membership may be outdated, which must not keep the dependent group's leader from taking over.
        while (
            dependent.View is var view
            && view.Leader != node
            && (
                await dependent.IsMemberHaltedAsync(node)
                    ? "has stopped applying the application's data"
                    : FindObstacle(view.Membership, node, HasCaughtUp())
            )
                is { } obstacle
        )
        {
            if (runtime.Clock.Now >= deadline)
            {
                throw new RejectedException(
                    RejectReason.Malformed,
                    $"{node} can't become leader, because it {obstacle} (group {dependent.Id}). "
                        + "Retry later, or choose another node. Nothing was changed."
                );
            }

            await Task.Delay(PollInterval, runtime.Clock.Time, CancellationToken.None);
            status = await dependent.StatusAsync();
        }

        // Only the leader knows the members' progress.
        bool HasCaughtUp() =>
            status.Role != Role.Leader || status.Members.Any(each => each.Member.Id == node && each.Match >= goal);
    }
}
