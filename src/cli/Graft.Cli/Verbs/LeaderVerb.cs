using System.CommandLine;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft leader</c>.</summary>
internal static class LeaderVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string?> target = MemberArgument.Of(
            verbs,
            new Argument<string?>("member")
            {
                Description = "Name, host:port or ID of the new leader. Omit to show the current leader",
                Arity = ArgumentArity.ZeroOrOne,
            }
        );
        var stepDown = new Option<bool>("--step-down")
        {
            Description = "Let the leader choose a successor, for example before you restart its machine",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Print which node would become the leader, without making changes",
        };
        var verb = new GraftVerb("leader", "Show or transfer cluster leadership", VerbGroup.Administration)
        {
            Arguments = { target },
            Options = { stepDown, dryRun },
            Examples = ["graft leader", "graft leader 127.0.0.1:8082", "graft leader --step-down"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            MembersView view = await connection.ListMembersAsync(cancellation);
            string? name = run.Typed.GetValue(target);
            bool isStepDown = run.Typed.GetValue(stepDown);
            if (name is not null && isStepDown)
            {
                throw Failure.Usage(
                    "--step-down can't be used with a member argument, because the leader chooses its successor",
                    "graft help leader"
                );
            }

            if (name is not null || isStepDown)
            {
                MemberView? member = name is null ? null : NodeNames.FindMember(view, name);
                if (run.Typed.GetValue(dryRun))
                {
                    MemberHealth vitals = await HealthReports.QueryAsync(run, view, cancellation);
                    vitals = await ReplicationProgress.AddPagesAsync(run, view, vitals, cancellation);
                    view = view.WithLagOf(vitals.Pages);
                    member = member is null ? LikelySuccessor(view, vitals) : view.Find(member.Node)!;
                    string? obstacle = await FindObstacleAsync(run, view, member, vitals, cancellation);
                    return await PrintPlanAsync(run, view, member, obstacle);
                }

                await connection.CallAsync(
                    CallKind.Transfer,
                    async (client, cancel) =>
                    {
                        await client.TransferLeadershipAsync(member?.Node, default, cancel);
                        return true;
                    },
                    cancellation
                );
                view = await connection.ListMembersAsync(cancellation);
                await GroupLabels.ReportOmittedAsync(run, null, cancellation);
            }

            MemberView? leader = view.Find(view.Leader);
            if (run.IsJson)
            {
                await run.Terminal.PrintAsync(JsonText.OfKind("Leader", json =>
                    {
                        json.WriteString("id", view.Leader.ToString());
                        json.WriteString("name", leader?.Name ?? "");
                        json.WriteString("address", leader?.Address ?? "");
                        json.WriteNumber("term", view.Term.Value);
                    }));
            }
            else
            {
                await run.Terminal.PrintAsync(
                    $"{(leader is null ? view.Leader : NodeNames.Short(leader))}  {leader?.Address}  term "
                        + $"{view.Term.Value}\n"
                );
            }

            return 0;
        });
    }

    // Predicts the successor that the leader would choose: the healthy voter with the least replication lag.
    private static MemberView LikelySuccessor(MembersView view, MemberHealth vitals) =>
        view.Members.Where(member =>
                member.Node != view.Leader
                && member.Member is { IsVoter: true, IsWitness: false }
                && IsResponsive(view, member, vitals)
                && vitals.Find(member.Node) is not { IsHalted: true }
            )
            .MinBy(member =>
                (
                    IsUnreported(member, vitals),
                    LeadershipTransfers.IsUnlikelySuccessor(vitals.Pages, member.Node),
                    member.Lag
                )
            )
        ?? throw new FailureException(
            new Failure(FailureCode.Refused, "no other healthy voter is available to become the leader")
            {
                Outcome = Outcome.NotApplied,
                Hints = ["graft status"],
            }
        );

    private static bool IsUnreported(MemberView member, MemberHealth vitals) =>
        vitals.Unreported.Any(unreported => unreported.Node == member.Node);

    private static bool IsResponsive(MembersView view, MemberView member, MemberHealth vitals) =>
        view.IsUp(member) && !vitals.Silent.Any(silent => silent.Node == member.Node);

    private static async Task<string?> FindObstacleAsync(
        Invocation run,
        MembersView view,
        MemberView member,
        MemberHealth vitals,
        CancellationToken cancellation
    )
    {
        string name = NodeNames.Name(member);
        return member.Node == view.Leader ? null
            : vitals.Find(member.Node) is { IsHalted: true } ? $"the state machine of {name} has halted"
            : !member.Member.IsVoter ? $"{name} is not a voter"
            : member.Member.IsWitness ? $"{name} is a witness, which stores no data"
            : !IsResponsive(view, member, vitals) ? $"{name} has not responded recently"
            : vitals.IsLagUnknown || !vitals.HasQuorum(view) || IsUnreported(member, vitals)
                ? throw new FailureException(
                    new Failure(
                        FailureCode.NoQuorum,
                        $"can't predict the transfer: {(vitals.HasQuorum(view) ? vitals.Gap : "no quorum")}"
                    )
                    {
                        Hints = [$"graft doctor{run.Seeds.CommandSuffix}"],
                    }
                )
            : await PredictAsync() is { } obstacle ? $"{name} {obstacle}"
            : null;

        async Task<string?> PredictAsync() =>
            await LeadershipTransfers.PredictLagAsync(
                member.Node,
                view,
                async () => (await MembersQuery.QueryAsync(run, cancellation))?.View,
                run.Terminal.Time,
                run.Timeout
            )
            ?? await LeadershipTransfers.PredictObstacleAsync(
                member.Node,
                vitals.Pages,
                async () => (await ReplicationProgress.AddPagesAsync(run, view, vitals, cancellation)).Pages,
                run.Terminal.Time,
                run.Timeout
            );
    }

    private static async Task<int> PrintPlanAsync(Invocation run, MembersView view, MemberView member, string? obstacle)
    {
        bool canLead = obstacle is null;
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("LeaderPlan", json =>
                {
                    json.WriteString("from", view.Leader.ToString());
                    json.WriteString("to", member.Node.ToString());
                    json.WriteBoolean("refused", !canLead);
                })
            : member.Node == view.Leader ? $"{NodeNames.Name(member)} is already the leader\n"
            : canLead
                ? $"would transfer leadership to {NodeNames.Name(member)}, which is "
                    + Words.Count((long)member.Lag, "entry").Replace("entrys", "entries", StringComparison.Ordinal)
                    + " behind; writes pause during the transfer\nnothing was changed\n"
            : $"the transfer would be rejected: {obstacle}\n"
        );
        return canLead ? 0 : (int)FailureCode.Refused;
    }
}
