using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Repeats edits of the default group in the other groups (docs/internals/membership.md).</summary>
/// <remarks>
/// Every step is computed from the leaders' current views, and is conditional on the group's configuration index. Any
/// number of reconcilers can therefore run at once, and any of them can be abandoned. Run one round at a time.
/// </remarks>
/// <param name="routes">Reaches the groups.</param>
/// <param name="edits">The edits. An edit is ignored while the default group doesn't agree with it.</param>
internal sealed class MembershipReconciler(NodeRoutes routes, IReadOnlyList<PendingEdit> edits)
{
    // Finished groups aren't queried again, so that they can quiesce while another group is stuck.
    private readonly HashSet<GroupId> _finished = [];
    private readonly SortedDictionary<GroupId, Obstacle> _obstacles = [];

    // For each removed node, whether it acknowledged every notification. Locked, because groups change concurrently.
    private readonly SortedDictionary<NodeId, bool> _notified = [];
    private string? _whyUnlisted = "the groups have not been checked yet";

    /// <summary>
    /// Restricts the reconciler to <see cref="NodeOptions.DependentGroup"/>, whose copies were already checked by
    /// <see cref="DependentGroupGuard"/>.
    /// </summary>
    internal GroupId? Dependent { private get; init; }

    /// <summary>The default group's committed members as of the last round.</summary>
    internal MembersView? Target { get; private set; }

    /// <summary>Whether a removed node acknowledged all notifications. Null if none was sent.</summary>
    internal bool? WasNotified(NodeId node) => _notified.TryGetValue(node, out bool was) ? was : null;

    /// <summary>Whether an edit needs no more work: every group has it, or the default group doesn't.</summary>
    internal bool IsFinished(PendingEdit edit) =>
        _whyUnlisted is null && !_obstacles.Values.Any(obstacle => obstacle.Delays(edit));

    /// <summary>Names the groups that lack any of the given edits, with a reason. Empty if there are none.</summary>
    internal string DescribePending(IReadOnlyList<PendingEdit> awaited, Func<GroupId, string?>? findName = null)
    {
        GroupId[] groups = [.. _obstacles.Where(row => awaited.Any(row.Value.Delays)).Select(static row => row.Key)];
        string text =
            groups.Length > 0 ? $"{MemberText.Groups(groups, findName)}: {_obstacles[groups[0]].Reason}"
            : _whyUnlisted is null ? ""
            : $"the other groups: {_whyUnlisted}";
        return (Target?.WithNames(text) ?? text).TrimEnd('.');
    }

    /// <summary>Takes every step that is possible now, in every group.</summary>
    internal async Task RunRoundAsync(Instant deadline, CancellationToken cancellation)
    {
        try
        {
            // A group that is created after the default group's change starts with the new members (G1).
            MembersView target = await ReadTargetAsync(deadline, cancellation);
            if (target.Index != Target?.Index)
            {
                _finished.Clear();
            }

            Target = target;
            IReadOnlyList<GroupId> groups =
                !edits.Any(edit => edit.HoldsIn(target.Membership)) ? []
                : Dependent is { } only ? [only]
                : await routes.ListGroupsAsync(target, deadline, cancellation);
            Array.ForEach([.. _obstacles.Keys.Except(groups)], deleted => _obstacles.Remove(deleted));
            foreach (GroupId[] batch in groups.Except(_finished).ToArray().Chunk(ClusterRoutes.ConcurrentGroupsMax))
            {
                Obstacle?[] obstacles = await ContextTasks.WhenAllAsync(
                    batch.Select(group => ReconcileAsync(group, target, deadline, cancellation))
                );
                for (int i = 0; i < batch.Length; i++)
                {
                    Record(batch[i], obstacles[i], isLate: routes.Clock.Now >= deadline);
                }
            }

            _whyUnlisted = null;
        }
        catch (GraftException failure)
        {
            _whyUnlisted = failure.Message;
        }
    }

    private void Record(GroupId group, Obstacle? obstacle, bool isLate)
    {
        if (obstacle is null)
        {
            _obstacles.Remove(group);
            _finished.Add(group);
        }
        else
        {
            // The expiry of the deadline explains less than the previous round's reason.
            _obstacles[group] =
                isLate && _obstacles.TryGetValue(group, out Obstacle? known)
                    ? obstacle with
                    {
                        Reason = known.Reason,
                    }
                    : obstacle;
        }
    }

    private async Task<MembersView> ReadTargetAsync(Instant deadline, CancellationToken cancellation)
    {
        MembersView target = await routes.ReadMembersAsync(deadline, cancellation);
        return target.IsChanging
            ? throw new RejectedException(RejectReason.MembersRefused, "The default group's members are changing.")
            : target;
    }

    private async Task<Obstacle?> ReconcileAsync(
        GroupId id,
        MembersView target,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        Roster roster = routes.RosterOf(id);
        PendingEdit[] lacking = [.. edits.Where(edit => edit.HoldsIn(target.Membership))];
        string reason = "the members keep changing";
        for (int steps = 0; steps <= edits.Count; steps++)
        {
            MembersView view;
            try
            {
                view = await roster.ListAsync(routes.TimeoutOf(deadline), cancellation);
            }
            catch (GraftException)
            {
                return new Obstacle(lacking, "no leader responded");
            }

            if (view.IsChanging)
            {
                return new Obstacle(lacking, "a membership change is not committed yet");
            }

            var group = new GroupReconciliation(routes, id, view, target, deadline, cancellation);
            lacking = await group.FindLackingAsync(lacking);
            if (lacking.Length == 0)
            {
                return null;
            }

            (PendingEdit[] ready, string? wait) = Dependent is null
                ? await group.SelectReadyAsync(lacking)
                : (lacking, null);
            if (await TryStepAsync(roster, ready, view, target, deadline, cancellation) is { } failure)
            {
                reason = failure.Length > 0 ? failure : wait ?? reason;
                break;
            }
        }

        return new Obstacle(lacking, reason);
    }

    // Makes the first step that the group accepts. Returns null after a step, and otherwise the first refusal, if any.
    private async Task<string?> TryStepAsync(
        Roster roster,
        PendingEdit[] ready,
        MembersView view,
        MembersView target,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        string? reason = null;
        foreach (PendingEdit[] step in MembershipSteps.Order(ready))
        {
            try
            {
                // Confirm the target after reading the group's index, so that no step undoes a later change.
                if ((await ReadTargetAsync(deadline, cancellation)).Index != target.Index)
                {
                    return "the default group's members are changing";
                }

                MembersChanged changed = await roster.ChangeAsync(
                    MembershipSteps.RequestOf(step, view, target),
                    routes.TimeoutOf(deadline),
                    cancellation
                );
                lock (_notified)
                {
                    Array.ForEach(step, edit =>
                        _notified[edit.Node] =
                            _notified.GetValueOrDefault(edit.Node, true) && changed.Told.Contains(edit.Node)
                    );
                }

                return null;
            }
            catch (GraftException failure)
            {
                reason ??= failure.Message;
            }
        }

        return reason ?? "";
    }

    private sealed record Obstacle(PendingEdit[] Lacking, string Reason)
    {
        internal bool Delays(PendingEdit edit) => Lacking.Any(each => each.Key == edit.Key);
    }
}
