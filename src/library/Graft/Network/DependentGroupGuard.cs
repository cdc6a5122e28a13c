using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Refuses changes of the default group that would endanger <see cref="NodeOptions.DependentGroup"/>, and delays their
/// confirmation until that group can do without the dropped voters. Changes no group itself.
/// </summary>
/// <remarks>
/// A new node becomes a voter in the small default group long before it has the dependent group's data. If it replaced
/// a voter at that time, that data would have fewer copies than the plan promises.
/// </remarks>
internal sealed class DependentGroupGuard(NodeRuntime runtime, GroupId? dependentId)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Plans a change. Refuses to drop a live replica while another voter lacks the data.</summary>
    internal async Task<MembersPlan> PlanAsync(GroupActor group, MembersRequest request, TimeSpan timeout)
    {
        if (request.Force || FindDependent(group) is not { IsStopped: false } dependent)
        {
            return await group.PlanMembersAsync(request);
        }

        (Instant deadline, LogIndex goal) = (DeadlineOf(timeout), dependent.Commit);
        while (true)
        {
            MembersPlan plan = await group.PlanMembersAsync(request);
            if (await FindUnreadyAsync(plan, dependent, goal) is not { } unready)
            {
                return plan;
            }

            if (runtime.Clock.Now >= deadline)
            {
                return Refuse(plan, unready, dependent.Id);
            }

            await Task.Delay(PollInterval, runtime.Clock.Time, CancellationToken.None);
        }
    }

    /// <summary>Waits until the dependent group no longer needs the voters that a change has dropped.</summary>
    /// <remarks>The operator may switch those machines off as soon as the change is confirmed.</remarks>
    /// <exception cref="UnknownOutcomeException">The dependent group has no quorum without those voters.</exception>
    internal async Task WaitForReleaseAsync(GroupActor group, MembersPlan plan, TimeSpan timeout)
    {
        (Instant soon, Instant deadline) = (DeadlineOf(timeout), runtime.Clock.Now + timeout);
        while (
            FindDependent(group) is { View.Membership: var replicas } dependent
            && ListDropped(plan).FirstOrDefault(member => replicas.IsVoter(member.Node)) is { } dropped
            && (runtime.Clock.Now < soon || !HasQuorum(replicas.IncomingVoters) || !HasQuorum(replicas.OutgoingVoters))
        )
        {
            if (runtime.Clock.Now >= deadline)
            {
                throw new UnknownOutcomeException(
                    plan.Now.WithNames(
                        $"The membership change \"{plan.Request.Change}\" is not complete: the application's data "
                            + $"(group {dependent.Id}) still needs the vote of {dropped.Node}. Keep that node running, "
                            + "or start it again, until graft status --check passes."
                    ),
                    default
                );
            }

            await Task.Delay(PollInterval, runtime.Clock.Time, CancellationToken.None);
        }

        bool HasQuorum(ReadOnlySpan<NodeId> voters) =>
            voters.IsEmpty
            || voters.ToArray().Count(node => plan.After.IsVoter(node) && plan.Now.Find(node) is { IsReachable: true })
                >= new MajorityQuorum(voters.Length).Size;
    }

    private static async Task<NodeId?> FindUnreadyAsync(MembersPlan plan, GroupActor dependent, LogIndex goal)
    {
        // A voter that is down or halted provides no copy, so the operator can always remove it.
        Membership replicas = dependent.View.Membership;
        NodeId leader = plan.Now.Leader;
        bool dropsCopy = false;
        foreach (MemberView member in ListDropped(plan).Where(plan.Now.IsUp))
        {
            // A leader that is still copying the data doesn't know which nodes have it.
            if (member.Node != leader && !replicas.IsVoter(leader))
            {
                return leader;
            }

            dropsCopy |= replicas.IsVoter(member.Node) && !await dependent.IsMemberHaltedAsync(member.Node);
        }

        if (!dropsCopy)
        {
            return null;
        }

        RaftStatus status = await dependent.StatusAsync();
        foreach (Member member in plan.After.Members.ToArray())
        {
            if (member is { IsVoter: true, IsWitness: false } && !await IsReadyAsync(member.Id))
            {
                return member.Id;
            }
        }

        return null;

        // Only the dependent group's leader, which is normally this node, knows whether a member lags or has halted.
        async Task<bool> IsReadyAsync(NodeId node)
        {
            bool isPromoted = plan.Now.Find(node) is { Member.Role: MemberRole.Learner } && replicas.Contains(node);
            bool isLagging =
                status.Role == Role.Leader
                && node != leader
                && plan.Now.Find(node) is { IsReachable: true }
                && status.Members.Any(each => each.Member.Id == node && each.Match < goal);
            return (replicas.IsVoter(node) || isPromoted) && !isLagging && !await dependent.IsMemberHaltedAsync(node);
        }
    }

    private static MembersPlan Refuse(MembersPlan plan, NodeId unready, GroupId dependent) =>
        plan with
        {
            After = plan.Now.Membership,
            Successor = null,
            Warnings = [],
            Refusal = MembershipRefusal.NotCaughtUp,
            Why = plan.Now.WithNames(
                $"The membership change \"{plan.Request.Change}\" was rejected: {unready} is not an up-to-date voter "
                    + $"for the application's data (group {dependent}), so that data would have too few copies. "
                    + (
                        plan.Request.Change.Edits.Any(edit => edit.Node == unready)
                            ? $"Make the change for {unready} separately first."
                            : $"Wait until {unready} has caught up, or remove {unready} first."
                    )
            ),
        };

    private static IEnumerable<MemberView> ListDropped(MembersPlan plan) =>
        plan.Now.Members.Where(member => member.Member.IsVoter && !plan.After.IsVoter(member.Node));

    // Leaves time for the rest of the request.
    private Instant DeadlineOf(TimeSpan timeout) =>
        runtime.Clock.Now + (timeout / 2 < MembersView.CatchUpTimeout ? timeout / 2 : MembersView.CatchUpTimeout);

    private GroupActor? FindDependent(GroupActor group) =>
        group.Id == GroupRegistry.First && dependentId is { } id ? runtime.Find(id) : null;
}
