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
            MemberView member = GroupChange.FindMember(view, groups, run.Typed.GetValue(target)!);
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
            !GroupChange.IsNeeded(plan.Now, request)
            && (groups.Leaderless.Count > 0 || groups.Led.Any(row => GroupChange.IsNeeded(row.View, request)));
        bool isRefused = plan.IsRefused && !skipsDefault;
        GroupChange others = await GroupChange.PlanAsync(
            run,
            isRefused ? OtherGroups.None : groups,
            request,
            cancellation
        );
        string scope =
            others.Steps.Count == 0 ? summary
            : skipsDefault ? $"{summary} in {others.Names}"
            : $"{summary} in the default group and {others.Names}";

        // Show the plan that most needs the user's attention.
        GroupChange.Step? step =
            skipsDefault || !PlanText.NeedsConfirmation(plan)
                ? others.Steps.FirstOrDefault(each => PlanText.NeedsConfirmation(each.Plan))
                : null;
        step ??= skipsDefault && others.Steps.Count > 0 ? others.Steps[0] : null;
        MembersPlan shown = WithNames(step?.Plan ?? plan);
        string title = step is null ? scope : $"{scope} (figures for {step.Group.Id})";
        if (isDryRun)
        {
            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? JsonText.OfKind("MembersPlan", json => PlanText.WriteJson(json, title, shown))
                    : PlanText.ForPeople(title, shown)
                        + (shown.IsRefused ? $"the change would be rejected: {shown.Why}\n" : "nothing was changed\n")
            );
            if (others.Unplanned.Count > 0)
            {
                run.Inform($"the plan omits {OtherGroups.Describe(others.Unplanned)}: no leader responded");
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

        // The default group goes first, because a new group starts with the default group's members.
        LogIndex index = plan.Now.Index;
        if (!skipsDefault)
        {
            MembersChanged changed = await connection.CallAsync(
                CallKind.Members,
                (client, cancel) => client.Roster.ChangeAsync(others.ForDefaultGroup(plan.Request), default, cancel),
                cancellation
            );
            index = changed.Index;
        }

        await others.ApplyAsync(run, summary, cancellation);
        await others.CheckNewGroupsAsync(run, plan.Now, request, summary, cancellation);
        if (run.IsJson)
        {
            await run.Terminal.Out.WriteAsync(JsonText.OfKind("MembersChanged", json =>
                {
                    json.WriteString("change", summary);
                    json.WriteNumber("index", index.Value);
                    if (others.Steps.Count > 0)
                    {
                        json.WriteNumber("otherGroups", others.Steps.Count);
                    }
                }));
        }
        else
        {
            await run.Terminal.Out.WriteAsync(
                others.Steps.Count > 0
                    ? $"done: {scope}\n"
                    : $"done: {summary}; configuration committed at index {Words.Number(index.Value)}\n"
            );
        }

        return 0;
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
