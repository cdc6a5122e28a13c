using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Shared logic for add, promote, demote, remove and move: plans the change, asks for confirmation of a risky change,
/// and applies exactly that plan.
/// </summary>
internal static class MemberChange
{
    private static readonly TimeSpan PromotionPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PromotionTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Builds a command that changes one member.</summary>
    /// <param name="verbs">Attaches the command's action.</param>
    /// <param name="name">The command name.</param>
    /// <param name="description">A one-line description.</param>
    /// <param name="change">Builds the change from the member and the parsed arguments.</param>
    /// <param name="extra">The command's additional arguments and flags.</param>
    internal static GraftVerb Build(
        VerbBuilder verbs,
        string name,
        string description,
        Func<MemberView, ParseResult, (string What, MembersRequest Request)> change,
        params Symbol[] extra
    )
    {
        Argument<string> target = MemberArgument.Of(
            verbs,
            new Argument<string>("member") { Description = "Name, host:port or ID of the member" }
        );
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb(name, description)
        {
            Arguments = { target },
            Options = { dryRun, yes },
            Examples =
            [
                $"graft member {name} "
                    + $"127.0.0.1:8082{string.Concat(extra.OfType<Argument>().Select(_ => " 127.0.0.1:9082"))} "
                    + "--dry-run",
            ],
        };
        foreach (Symbol each in extra)
        {
            if (each is Option option)
            {
                verb.Options.Add(option);
            }
            else if (each is Argument argument)
            {
                verb.Arguments.Add(argument);
            }
        }

        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            MembersView view = await connection.ListMembersAsync(cancellation);
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, cancellation);
            MemberView member = FindMember(view, groups, run.Typed.GetValue(target)!);
            (string summary, MembersRequest request) = change(
                NodeNames.Distinct(groups.WithAllMembers(view), member),
                run.Typed
            );
            return await RunAsync(
                run,
                connection,
                groups,
                summary,
                request,
                run.Typed.GetValue(dryRun),
                run.Typed.GetValue(yes),
                cancellation
            );
        });
    }

    /// <summary>
    /// Plans a change and applies it to every group that needs it. Asks for confirmation first if the change is risky
    /// for any group.
    /// </summary>
    internal static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        OtherGroups groups,
        string summary,
        MembersRequest request,
        bool isDryRun,
        bool isYes,
        CancellationToken cancellation
    )
    {
        MembersPlan plan = await connection.CallAsync(
            CallKind.Read,
            (client, cancel) => client.Roster.PlanAsync(request, default, cancel),
            cancellation
        );

        // An earlier change may have covered only the default group.
        bool skipsDefault =
            !MembershipSteps.IsNeeded(request, plan.Now.Membership)
            && (
                groups.Leaderless.Count > 0
                || groups.Led.Any(row => MembershipSteps.IsNeeded(request, row.View.Membership))
            );
        bool isRefused = plan.IsRefused && !skipsDefault;
        GroupPlans others = await PlanOthersAsync(
            run,
            connection,
            plan.Now,
            isRefused ? OtherGroups.None : groups,
            request,
            cancellation
        );
        Func<GroupId, string?>? findName = await GroupLabels.TryQueryAsync(run, groups.Ids, cancellation);
        string names = MemberText.Groups([.. others.Planned.Select(static each => each.Group)], findName);
        string scope =
            others.Planned.Count == 0 ? summary
            : skipsDefault ? $"{summary} in {names}"
            : $"{summary} in the default group and {names}";

        // Show the plan that most needs the user's attention.
        (GroupId group, MembersPlan shown) = others
            .Planned.Where(static each => !each.Plan.IsRefused)
            .Prepend((Group: GraftNode.DefaultGroup, Plan: plan))
            .OrderBy(each => (each.Plan.IsRefused, !PlanText.NeedsConfirmation(each.Plan)))
            .First();
        shown = WithNames(shown);
        string title = group == GraftNode.DefaultGroup ? scope : $"{scope} (figures for {group})";
        if (isDryRun)
        {
            await run.Terminal.PrintAsync(
                run.IsJson
                    ? JsonText.OfKind("MembersPlan", json => PlanText.WriteJson(json, title, shown))
                    : PlanText.ForPeople(title, shown)
                        + (isRefused ? $"the change would be rejected: {shown.Why}\n" : "nothing was changed\n")
            );
            if (others.Unplanned.Count > 0)
            {
                run.Inform($"the plan omits {MemberText.Groups(others.Unplanned, findName)}: no leader responded");
                return (int)FailureCode.Incomplete;
            }

            return isRefused ? (int)FailureCode.Refused : 0;
        }

        if (isRefused)
        {
            throw new FailureException(
                FailureMap.Of(shown.ToException(), CallKind.Members, run.Seeds, run.Timeout, null)!
            );
        }

        await ConfirmAsync(run, title, shown, isYes, cancellation);

        LogIndex index = (
            await ApplyAsync(run, connection, plan.Now, groups, summary, plan.Request, cancellation)
        ).Index;
        await WaitForPromotionsAsync(connection, plan, new NodeClock(run.Terminal.Time), cancellation);
        if (run.IsJson)
        {
            await run.Terminal.PrintAsync(JsonText.OfKind("MembersChanged", json =>
                {
                    json.WriteString("change", summary);
                    json.WriteNumber("index", index.Value);
                    if (others.Planned.Count > 0)
                    {
                        json.WriteNumber("otherGroups", others.Planned.Count);
                    }
                }));
        }
        else
        {
            await run.Terminal.PrintAsync(
                others.Planned.Count > 0
                    ? $"done: {scope}\n"
                    : $"done: {summary}; configuration committed at index {Words.Number(index.Value)}\n"
            );
        }

        return 0;
    }

    /// <summary>Applies a change to all groups.</summary>
    /// <exception cref="FailureException">The change was rejected, or some groups don't have it yet.</exception>
    internal static async Task<MembersChanged> ApplyAsync(
        Invocation run,
        Connection connection,
        MembersView view,
        OtherGroups groups,
        string summary,
        MembersRequest request,
        CancellationToken cancellation
    )
    {
        // Once the only reachable node has been removed, nothing can confirm the state of other groups.
        bool losesContact =
            groups is { IsListed: true, Led: [], Leaderless: [] }
            && request.Change.Edits is [{ Verb: MembershipVerb.Remove } edit]
            && OtherGroups.FindConnections(run, view).TrueForAll(node => node.Server.Node == edit.Node);
        if (losesContact)
        {
            run.Inform("no remaining member is reachable, so any groups created during this command are not changed");
        }

        // A server's other groups follow its default group.
        if (!groups.IsListed || losesContact)
        {
            return await connection.CallAsync(
                CallKind.Members,
                (client, cancel) => client.Roster.ChangeAsync(request, default, cancel),
                cancellation
            );
        }

        var routes = new CommandRoutes(run, view, groups);
        ChangeOutcome outcome = await connection.CallAsync(
            CallKind.Members,
            (_, cancel) => routes.ChangeAllAsync(request, TimeoutOf(run, groups), cancel),
            cancellation
        );
        return outcome.Pending.Length == 0
            ? outcome.Changed
            : throw new FailureException(
                new Failure(FailureCode.Incomplete, $"the change is not complete: {summary}")
                {
                    Facts =
                    [
                        $"in {outcome.Pending}",
                        "keep the nodes running. To wait for the change, repeat the graft member command",
                    ],
                    IsRetryable = true,
                    Hints = [$"graft status{run.Seeds.CommandSuffix}"],
                }
            );
    }

    // New nodes get their votes just after the last silent voter is gone. The plan counts those votes, and so does a
    // script that checks the cluster next.
    private static async Task WaitForPromotionsAsync(
        Connection connection,
        MembersPlan plan,
        NodeClock clock,
        CancellationToken cancellation
    )
    {
        MembersView view = plan.Now;
        MemberView[] silent = [.. view.Members.Where(each => each.Member.IsVoter && !plan.Now.IsUp(each))];
        if (silent.Length == 0 || Array.Exists(silent, each => plan.After.IsVoter(each.Node)))
        {
            return;
        }

        Instant deadline = clock.Now + PromotionTimeout;
        try
        {
            while (clock.Now < deadline && (view.IsChanging || view.Members.Any(AwaitsPromotion)))
            {
                await Task.Delay(PromotionPause, clock.Time, cancellation);
                view = await connection.ListMembersAsync(cancellation);
            }
        }
        catch (FailureException)
        {
            // The requested change has succeeded regardless.
        }

        static bool AwaitsPromotion(MemberView member) =>
            member is { Member.Role: MemberRole.Joining, IsReachable: true };
    }

    // The timeout applies to the default group, and again to each batch of other groups.
    private static TimeSpan TimeoutOf(Invocation run, OtherGroups groups) =>
        WaitTime.Clamp(run.Timeout) * (1 + Math.Ceiling((double)groups.Led.Count / ClusterRoutes.ConcurrentGroupsMax));

    private static async Task<GroupPlans> PlanOthersAsync(
        Invocation run,
        Connection connection,
        MembersView view,
        OtherGroups groups,
        MembersRequest request,
        CancellationToken cancellation
    )
    {
        var routes = new CommandRoutes(run, view, groups);
        GroupPlans plans = await connection.CallAsync(
            CallKind.Read,
            (_, cancel) =>
                GroupPlans.QueryAsync(
                    routes,
                    groups.Led.Select(static row => row.Id),
                    request,
                    routes.Clock.Now + TimeoutOf(run, groups),
                    cancel
                ),
            cancellation
        );
        string refusing = MemberText.Groups([.. plans.Refused.Select(static each => each.Group)]);
        return plans.Refused is [var first, ..]
            ? throw new FailureException(
                new Failure(FailureCode.Refused, $"the membership change was rejected by {refusing}")
                {
                    Facts = [$"{first.Group}: {first.Plan.Why.TrimEnd('.')}"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft status{run.Seeds.CommandSuffix}"],
                }
            )
            : plans with
            {
                Unplanned = [.. groups.Leaderless, .. plans.Unplanned],
            };
    }

    // Finds a member of any group by ID, name or address.
    private static MemberView FindMember(MembersView view, OtherGroups groups, string name)
    {
        try
        {
            return NodeNames.FindMember(groups.WithAllMembers(view), name);
        }
        catch (FailureException failed) when (groups.Leaderless.Count > 0)
        {
            string fact = $"the members of {MemberText.Groups(groups.Leaderless)} are unknown: no leader responded";
            throw new FailureException(failed.Failure with { Facts = failed.Failure.Facts.Add(fact) });
        }
    }

    private static MembersPlan WithNames(MembersPlan plan) =>
        plan with
        {
            Why = NodeNames.In(plan.Why, plan.Now),
            Warnings =
            [
                .. plan.Warnings.Select(warning => warning with { Text = NodeNames.In(warning.Text, plan.Now) }),
            ],
        };

    private static async Task ConfirmAsync(
        Invocation run,
        string summary,
        MembersPlan plan,
        bool isConfirmed,
        CancellationToken cancellation
    )
    {
        if (isConfirmed || !PlanText.NeedsConfirmation(plan))
        {
            return;
        }

        await ConfirmationPrompt.ConfirmAsync(
            run,
            $"{PlanText.ForPeople(summary, plan)}Make this change?",
            new Failure(FailureCode.Refused, "this change requires confirmation")
            {
                Facts =
                [
                    $"number of voter failures tolerated: {plan.QuorumNow.Tolerance} now, "
                        + $"{plan.QuorumAfter.Tolerance} after the change",
                    .. plan.Warnings.Select(warning => warning.Text.TrimEnd('.')),
                ],
                Outcome = Outcome.NotApplied,
                Hints = ["add --yes to make this change"],
            },
            cancellation
        );
    }
}
