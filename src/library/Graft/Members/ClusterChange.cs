using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>One request to change the members of all groups (docs/internals/membership.md).</summary>
internal sealed class ClusterChange(
    NodeRoutes routes,
    MembersRequest request,
    TimeSpan timeout,
    CancellationToken cancellation
)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Instant _deadline = routes.Clock.Now + timeout;
    private bool _isStopDeferred;

    internal PendingEdit[] Edits { get; } = PendingEdit.ListOf(request);

    private TimeSpan Left => WaitTime.Clamp(_deadline - routes.Clock.Now);

    /// <summary>Has every group check the change.</summary>
    /// <returns>The default group's index, and its request unless an earlier attempt has made the change.</returns>
    /// <exception cref="RejectedException">A group refuses, or the groups are unknown.</exception>
    internal async Task<(LogIndex Index, MembersRequest? Request)> PlanAsync()
    {
        Roster roster = routes.RosterOf(GroupRegistry.First);
        MembersPlan plan;
        while (
            (plan = await roster.PlanAsync(request with { AllGroups = false }, Left, cancellation)).Now.IsChanging
            && Left > timeout / 2
        )
        {
            await PauseAsync();
        }

        bool isRepeated =
            plan is { IsRefused: true, Now.IsChanging: false }
            && Edits.Length > 0
            && Edits.All(edit => IsMade(edit, plan.Now));
        if (plan.IsRefused && !isRepeated)
        {
            throw plan.ToException();
        }

        // Leave time for the change, even if a group has no leader.
        IReadOnlyList<GroupId> groups = await routes.ListGroupsAsync(plan.Now, _deadline, cancellation);
        GroupPlans plans = await GroupPlans.QueryAsync(
            routes,
            groups,
            request,
            routes.Clock.Now + (Left / 3),
            cancellation
        );
        if (!isRepeated && plans.Refused is [var (group, refused), ..])
        {
            throw new MembershipRefusedException(
                refused.Refusal,
                $"{group}: {refused.Why}",
                plan.Now.Index,
                plan.Now.Leader
            );
        }

        // A hosted node stops as soon as the default group asks it to, but the other groups may still need its vote.
        _isStopDeferred = request.StopRemoved && !plans.IsEmpty;
        return (
            plan.Now.Index,
            isRepeated
                ? null
                : request with
                {
                    AllGroups = false,
                    StopRemoved = request.StopRemoved && !_isStopDeferred,
                }
        );
    }

    /// <summary>Changes the other groups, after the default group has committed the change.</summary>
    /// <param name="reconciler">Covers at least <see cref="Edits"/>.</param>
    /// <param name="changed">The result of the default group's change.</param>
    /// <param name="afterRound">Called after each round.</param>
    internal async Task<ChangeOutcome> FinishAsync(
        MembershipReconciler reconciler,
        MembersChanged changed,
        Func<Task> afterRound
    )
    {
        while (true)
        {
            await reconciler.RunRoundAsync(_deadline, cancellation);
            await afterRound();
            if (Edits.All(reconciler.IsFinished) || Left <= Pause)
            {
                break;
            }

            await PauseAsync();
        }

        string pending =
            reconciler.Target is { } target && !Edits.All(edit => edit.HoldsIn(target.Membership))
                ? "the default group: a later request has reversed the change"
                : reconciler.DescribePending(Edits);
        return new ChangeOutcome(
            changed with
            {
                Told = [.. changed.Told.Where(node => reconciler.WasNotified(node) ?? !_isStopDeferred)],
            },
            pending
        );
    }

    private bool IsMade(PendingEdit edit, MembersView view) =>
        edit.HoldsIn(view.Membership)
        && (!edit.IsAddition || edit.Verb == MembershipSteps.AdditionOf(view.Find(edit.Node)!.Member))
        && (
            edit.Verb is not null
            || request.Addresses.Any(row => row.Node == edit.Node && $"{row.Address}" == view.Find(edit.Node)!.Address)
        );

    private Task PauseAsync() => Task.Delay(Pause, routes.Clock.Time, cancellation);
}
