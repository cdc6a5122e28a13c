using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The part of a membership change that concerns the Raft groups other than the default group.</summary>
/// <param name="Steps">The plan for each group that needs the change.</param>
/// <param name="Unplanned">The groups that may need the change, but for which no leader responded.</param>
internal sealed record GroupChange(IReadOnlyList<GroupChange.Step> Steps, IReadOnlyList<GroupId> Unplanned)
{
    private const string NoResponse = "no leader responded";

    /// <summary>The groups as they were when the change was planned.</summary>
    private OtherGroups Before { get; init; } = OtherGroups.None;

    /// <summary>Names the groups that have a plan.</summary>
    internal string Names => OtherGroups.Describe([.. Steps.Select(static step => step.Group.Id)]);

    /// <summary>Whether a group still needs a change that concerns one node.</summary>
    internal static bool IsNeeded(MembersView view, MembersRequest request)
    {
        if (request.Change.Edits is not [var edit])
        {
            return view.Membership.Contains(request.Addresses[0].Node);
        }

        Member? member = view.Membership.Find(edit.Node);
        return edit.Verb switch
        {
            MembershipVerb.Remove => member is not null,
            MembershipVerb.Promote => member is { Role: MemberRole.Learner },
            MembershipVerb.Demote => member is { Role: not MemberRole.Learner },
            _ => member is null,
        };
    }

    /// <summary>Finds a member of any group by ID, name or address.</summary>
    /// <exception cref="FailureException">No member matches, or more than one does.</exception>
    internal static MemberView FindMember(MembersView view, OtherGroups groups, string name)
    {
        MembersView all = groups.WithAllMembers(view);
        try
        {
            return NodeNames.FindMember(all, name);
        }
        catch (FailureException failed) when (groups.Leaderless.Count > 0)
        {
            string fact = $"the members of {OtherGroups.Describe(groups.Leaderless)} are unknown: {NoResponse}";
            throw new FailureException(failed.Failure with { Facts = failed.Failure.Facts.Add(fact) });
        }
    }

    /// <summary>Has each group's leader check the change.</summary>
    /// <exception cref="FailureException">A leader would reject the change.</exception>
    internal static async Task<GroupChange> PlanAsync(
        Invocation run,
        OtherGroups groups,
        MembersRequest request,
        CancellationToken cancellation
    )
    {
        // Each group has its own configuration index.
        request = request with { Expected = null };
        var steps = new List<Step>();
        List<GroupId> unplanned = [.. groups.Leaderless];
        foreach (
            OtherGroups.Row[] batch in groups.Led.Where(row => IsNeeded(row.View, request)).Chunk(OtherGroups.CallsMax)
        )
        {
            CallReply?[] replies = await Task.WhenAll(
                batch.Select(row => CallAsync(run, row, CallMethod.PlanMembers, request, cancellation))
            );
            for (int i = 0; i < batch.Length; i++)
            {
                if (
                    OtherGroups.ResultOf(replies[i]) is { } result
                    && MembersPlan.TryRead(result.Answer.Span, request) is { } plan
                )
                {
                    steps.Add(new Step(batch[i], plan));
                }
                else
                {
                    unplanned.Add(batch[i].Id);
                }
            }
        }

        var refused = new GroupChange(steps.FindAll(static step => step.Plan.IsRefused), []);
        return refused.Steps is [var first, ..]
            ? throw new FailureException(
                new Failure(FailureCode.Refused, $"the membership change was rejected by {refused.Names}")
                {
                    Facts = [$"{first.Group.Id}: {first.Plan.Why.TrimEnd('.')}"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft status{run.Seeds.CommandSuffix}"],
                }
            )
            : new GroupChange(steps, unplanned) { Before = groups };
    }

    /// <summary>
    /// Returns the request for the default group. A hosted node stops as soon as that group asks it to, but the other
    /// groups may still need the node's vote for their own changes, so only they ask.
    /// </summary>
    internal MembersRequest ForDefaultGroup(MembersRequest request) =>
        Steps.Count + Unplanned.Count == 0 ? request : request with { StopRemoved = false };

    /// <summary>Checks that no group was created with the old members after the change had been planned.</summary>
    /// <exception cref="FailureException">Some groups still need the change, or may need it.</exception>
    internal async Task CheckNewGroupsAsync(
        Invocation run,
        MembersView view,
        MembersRequest request,
        string summary,
        CancellationToken cancellation
    )
    {
        // An added node automatically joins the groups that were created without it.
        if (
            !Before.IsListed
            || request.Change.Edits is not [var edit]
            || edit.Verb is MembershipVerb.Add or MembershipVerb.AddLearner
        )
        {
            return;
        }

        // A removed node no longer learns of new groups.
        if (edit.Verb == MembershipVerb.Remove)
        {
            view = view with { Members = [.. view.Members.Where(member => member.Node != edit.Node)] };
        }

        OtherGroups groups;
        try
        {
            groups = await OtherGroups.QueryAsync(run, view, cancellation);
        }
        catch (FailureException failed)
            when (failed.Failure.Code == FailureCode.Unreachable
                && Before is { Led: [], Leaderless: [] }
                && !view.Members.Any(member => IsConnected(run, member))
            )
        {
            // The removed node was the only reachable one. Repeating the command would not help.
            run.Inform("no remaining member is reachable, so any groups created during this command were not changed");
            return;
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            throw new FailureException(
                new Failure(FailureCode.Incomplete, "failed to check for groups that were created during this command")
                {
                    Facts = [failed.Failure.Message, .. failed.Failure.Facts, "all known groups have the change"],
                    IsRetryable = true,
                    Hints = [$"graft status{run.Seeds.CommandSuffix}"],
                }
            );
        }

        HashSet<GroupId> planned = [.. Steps.Select(static step => step.Group.Id)];
        List<GroupId> left =
        [
            .. groups
                .Led.Where(row => !planned.Contains(row.Id) && IsNeeded(row.View, request))
                .Select(static row => row.Id),
        ];
        string reason = left.Count > 0 ? "created or changed while this command was running" : NoResponse;
        left.AddRange(groups.Leaderless.Except(Before.Led.Select(static row => row.Id)));
        if (left.Count > 0)
        {
            throw Incomplete(run, summary, left, $"{left[0]}: {reason}");
        }
    }

    /// <summary>Applies exactly the planned changes.</summary>
    /// <returns>For a removal, whether the node acknowledged the notification from every group.</returns>
    /// <exception cref="FailureException">Some groups may still need the change.</exception>
    internal async Task<bool> ApplyAsync(Invocation run, string summary, CancellationToken cancellation)
    {
        bool isNotified = true;
        List<GroupId> left = [.. Unplanned];
        string? reason = left.Count > 0 ? $"{left[0]}: {NoResponse}" : null;
        foreach (Step[] batch in Steps.Chunk(OtherGroups.CallsMax))
        {
            CallReply?[] replies = await Task.WhenAll(
                batch.Select(step =>
                    CallAsync(run, step.Group, CallMethod.ChangeMembers, step.Plan.Request, cancellation)
                )
            );
            for (int i = 0; i < batch.Length; i++)
            {
                if (OtherGroups.ResultOf(replies[i]) is { } result)
                {
                    // The result lists the removed nodes that acknowledged, and a command removes at most one.
                    isNotified &= !result.Answer.IsEmpty;
                }
                else
                {
                    left.Add(batch[i].Group.Id);
                    reason ??= $"{batch[i].Group.Id}: {Explain(replies[i])}";
                }
            }
        }

        return reason is null ? isNotified : throw Incomplete(run, summary, left, reason);
    }

    private static bool IsConnected(Invocation run, MemberView member) =>
        member.Address.Length > 0 && run.Lines.Find(NodeAddress.Parse(member.Address)) is not null;

    private static FailureException Incomplete(Invocation run, string summary, List<GroupId> left, string reason) =>
        new(
            new Failure(FailureCode.Incomplete, $"failed to {summary} in {OtherGroups.Describe(left)}")
            {
                Facts = [reason, "all other groups have the change. To finish, repeat the graft member command"],
                IsRetryable = true,
                Hints = [$"graft status{run.Seeds.CommandSuffix}"],
            }
        );

    private static string Explain(CallReply? reply) =>
        reply is { } failed && FailureReply.TryRead(failed.Body.Span, out FailureReply failure)
            ? failure.Text.TrimEnd('.')
            : NoResponse;

    private static Task<CallReply?> CallAsync(
        Invocation run,
        OtherGroups.Row group,
        ushort method,
        MembersRequest request,
        CancellationToken cancellation
    ) => OtherGroups.TryCallAsync(group.Route, method, group.Id, request.Encode(), run.Timeout, cancellation);

    /// <param name="Group">The group.</param>
    /// <param name="Plan">The plan that the group's leader made.</param>
    internal sealed record Step(OtherGroups.Row Group, MembersPlan Plan);
}
