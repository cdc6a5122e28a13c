using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Ends a node's participation in groups, by leaving them or by transferring leadership to other nodes.
/// </summary>
internal sealed class Leaving(
    NodeRuntime runtime,
    LeaderRequests requests,
    ClusterMembership membership,
    GroupId? dependent
)
{
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    // How long a transfer delays the next one. It may be waiting for a transaction or for a lagging successor. With
    // 1,000 groups, the last transfer starts within 8 s.
    private static readonly TimeSpan PacedTime = TimeSpan.FromMilliseconds(250);

    private NodeId Self => runtime.Identity.Node;

    /// <summary>A message that describes the outcome of leaving at shutdown. Null until then.</summary>
    internal string? Outcome { get; private set; }

    /// <summary>Leaves the cluster, or else as many groups as possible.</summary>
    /// <returns>Each group with the reason that the node is still a member, or null if the node has left.</returns>
    internal async Task<(GroupId Group, GraftException? Failure)[]> LeaveAllAsync(TimeSpan timeout)
    {
        (GroupId Group, GraftException? Failure)[] results = await RemoveSelfAsync(timeout);
        GraftException? failure = Array.Find(results, static each => each.Failure is not null).Failure;
        AuditEvent
            .InProcess("leave the cluster")
            .Write(runtime.Events, failure is null ? AuditEvent.Succeeded : AuditEvent.OutcomeOf(failure));
        return results;
    }

    private async Task<(GroupId Group, GraftException? Failure)[]> RemoveSelfAsync(TimeSpan timeout)
    {
        GroupActor[] groups = Array.FindAll(runtime.AllGroups(), group =>
            group.View.Membership.Contains(Self) && group.View.Removed is null
        );
        if (groups.Length > 1 && dependent is null)
        {
            Instant deadline = runtime.Clock.Now + timeout;
            try
            {
                await membership.ChangeAsync(
                    new MembersRequest(MembershipChange.None.Remove(Self)),
                    timeout / 2,
                    CancellationToken.None
                );
                return [.. groups.Select(static group => (group.Id, (GraftException?)null))];
            }
            catch (GraftException)
            {
                // One refusal prevents the whole change, but the node must leave the groups that let it.
                timeout = timeout > TimeSpan.Zero ? WaitTime.Clamp(deadline - runtime.Clock.Now) : timeout;
            }
        }

        return await ContextTasks.WhenAllAsync(groups.Select(group => LeaveAsync(group, timeout)));
    }

    /// <summary>Lets the open transactions finish, unless the node's host has already done so.</summary>
    internal Task DrainTransactionsAsync() =>
        ContextTasks.WhenAllAsync(runtime.AllGroups().Select(DrainTransactionsAsync));

    private async Task DrainTransactionsAsync(GroupActor group)
    {
        if (group.WriteLock?.Drain is not { Begun.IsCancellationRequested: false } drain)
        {
            return;
        }

        drain.Begin();
        Instant deadline = runtime.Clock.Now + drain.Timeout;
        while (!drain.IsIdle && !group.IsStopped && runtime.Clock.Now < deadline)
        {
            await Task.Delay(PollInterval, runtime.Clock.Time, CancellationToken.None);
        }
    }

    /// <summary>Leaves all groups at shutdown, and records the outcome.</summary>
    internal async Task TryLeaveAsync(TimeSpan timeout)
    {
        (GroupId Group, GraftException? Failure)[] left = await LeaveAllAsync(timeout);
        string[] failures =
        [
            .. left.Where(static each => each.Failure is not null)
                .Select(each => DescribeStay(each.Group, each.Failure!, left.Length > 1)),
        ];
        IEnumerable<GroupId> leftGroups = left.Where(static each => each.Failure is null)
            .Select(static each => each.Group);
        Outcome =
            failures.Length == 0 ? $"{Self} has left the cluster."
            : failures.Length == left.Length ? string.Join(" ", failures)
            : $"{Self} has left {string.Join(", ", leftGroups)}. {string.Join(" ", failures)}";
    }

    /// <summary>
    /// Transfers leadership of all groups, and waits up to one second for writes that are already in a log.
    /// </summary>
    /// <remarks>
    /// The next leader commits the writes that this node accepted, and their outcomes are known here one round trip
    /// later.
    /// </remarks>
    internal async Task HandOverAsync()
    {
        await StepDownAsync();
        await ContextTasks.WhenAllAsync(runtime.AllGroups().Select(static group => group.DrainAsync(DrainTimeout)));
    }

    /// <summary>Transfers leadership of all groups before a shutdown. The node still serves as a follower.</summary>
    /// <remarks>
    /// Each transfer is an election that no <see cref="ElectionPacer"/> delays, so the transfers are paced here.
    /// </remarks>
    internal async Task StepDownAsync()
    {
        GroupActor[] groups = [.. runtime.AllGroups().OrderBy(static group => !group.IsEssential)];
        Array.ForEach(groups, static group => group.BeginStopping());
        var transfers = new Task[groups.Length];
        await ContextTasks.ForEachAsync([.. Enumerable.Range(0, groups.Length)], ElectionPacer.CampaignsMax, i =>
            BoundedWait.ForAsync(transfers[i] = TransferAsync(groups[i]), PacedTime, runtime.Clock.Time)
        );
        await ContextTasks.WhenAllAsync(transfers);
    }

    private async Task TransferAsync(GroupActor group)
    {
        if (group.View.Role == Role.Leader && group.View.Membership.Members.Length > 1)
        {
            try
            {
                await requests.Transfers.TransferAsync(group, target: null, TransferTimeout, isLeaving: true);
            }
            catch (RejectedException)
            {
                // No other node can take over now. The others will elect a leader once they are available.
            }
        }
    }

    private async Task<(GroupId Group, GraftException? Failure)> LeaveAsync(GroupActor group, TimeSpan timeout)
    {
        try
        {
            var request = new MembersRequest(MembershipChange.None.Remove(Self));
            await requests.RequestAsync(
                group,
                CallMethod.ChangeMembers,
                request.Encode(),
                timeout,
                hops: 0,
                CancellationToken.None
            );
            return (group.Id, null);
        }
        catch (GraftException failure)
        {
            bool hasLeft =
                failure
                is RejectedException { Reason: RejectReason.Removed }
                    or MembershipRefusedException { Refusal: MembershipRefusal.NotMember };
            return (group.Id, hasLeft ? null : failure);
        }
    }

    private string DescribeStay(GroupId group, GraftException failure, bool isOneOfMany)
    {
        string of = isOneOfMany ? $" of {group}" : "";
        return failure is MembershipRefusedException { Refusal: MembershipRefusal.NoVoterLeft }
            ? $"{Self} is the last voter{of} and remains a member."
            : $"{Self} failed to leave and still considers itself a member{of}. {failure.Message}";
    }
}
