using System.CommandLine;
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
            MembersView view = await connection.CallAsync(
                CallKind.Read,
                (client, cancel) => client.Roster.ListAsync(default, cancel),
                cancellation
            );
            MemberView member = NodeNames.FindMember(view, run.Typed.GetValue(target)!);
            (string summary, MembersRequest request) = change(NodeNames.Distinct(view, member), run.Typed);
            return await RunAsync(
                run,
                connection,
                summary,
                request,
                run.Typed.GetValue(dryRun),
                run.Typed.GetValue(yes),
                cancellation
            );
        });
    }

    /// <summary>Plans and applies a change. Asks for confirmation first if the change is risky.</summary>
    internal static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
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
        plan = plan with
        {
            Why = NodeNames.In(plan.Why, plan.Now),
            Warnings =
            [
                .. plan.Warnings.Select(warning => warning with { Text = NodeNames.In(warning.Text, plan.Now) }),
            ],
        };
        if (isDryRun)
        {
            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? JsonText.OfKind("MembersPlan", json => PlanText.WriteJson(json, summary, plan))
                    : PlanText.ForPeople(summary, plan)
                        + (plan.IsRefused ? $"the change would be rejected: {plan.Why}\n" : "nothing was changed\n")
            );
            return plan.IsRefused ? (int)FailureCode.Refused : 0;
        }

        if (plan.IsRefused)
        {
            throw new FailureException(
                FailureMap.Of(plan.ToException(), CallKind.Members, run.Seeds, run.Timeout, null)!
            );
        }

        await ConfirmAsync(run, summary, plan, isYes, cancellation);
        MembersChanged changed = await connection.CallAsync(
            CallKind.Members,
            (client, cancel) => client.Roster.ChangeAsync(plan.Request, default, cancel),
            cancellation
        );
        if (run.IsJson)
        {
            await run.Terminal.Out.WriteAsync(JsonText.OfKind("MembersChanged", json =>
                {
                    json.WriteString("change", summary);
                    json.WriteNumber("index", changed.Index.Value);
                }));
        }
        else
        {
            await run.Terminal.Out.WriteAsync(
                $"done: {summary}; configuration committed at index {Words.Number(changed.Index.Value)}\n"
            );
        }

        return 0;
    }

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
