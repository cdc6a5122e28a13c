using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft stop</c>: removes a node from the cluster and shuts it down.</summary>
internal static class StopVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string?> target = MemberArgument.Of(
            verbs,
            new Argument<string?>("member")
            {
                Description = "The node: its name, host:port or id (default: the node of -c)",
                Arity = ArgumentArity.ZeroOrOne,
            }
        );
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan, and change nothing" };
        var verb = new GraftVerb("stop", "Stop cluster node", VerbGroup.Membership)
        {
            Arguments = { target },
            Options = { dryRun },
            Examples = ["graft stop 127.0.0.1:8082 -c 127.0.0.1:8080"],
            Remarks =
            [
                "The node leaves the cluster and ends. Its data stays on the disk. If it leads,",
                "it hands leadership over first. To restart a node, don't use this command: end",
                "its process with Ctrl+C or SIGTERM, so that it stays a member.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            MembersView view = await connection.CallAsync(
                CallKind.Read,
                (client, cancel) => client.Roster.ListAsync(default, cancel),
                cancellation
            );
            MemberView member = NodeNames.FindMember(view, run.Typed.GetValue(target) ?? run.Seeds.First.ToString());
            if (view.Membership.Quorum.Incoming.Voters == 1 && member.Member.IsVoter)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, "the last voter can't leave its cluster")
                    {
                        Facts =
                        [
                            $"{NodeNames.Name(member)} has the only copy of the data",
                            "to restart it, end its process with Ctrl+C or SIGTERM",
                        ],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            var request = new MembersRequest(MembershipChange.None.Remove(member.Node), view.Index)
            {
                StopRemoved = true,
            };
            if (run.Typed.GetValue(dryRun))
            {
                return await MemberChange.RunAsync(
                    run,
                    connection,
                    $"stop {NodeNames.Name(member)}, and remove it",
                    request,
                    isDryRun: true,
                    isYes: false,
                    cancellation
                );
            }

            MembersChanged changed = await connection.CallAsync(
                CallKind.Members,
                (client, cancel) => client.Roster.ChangeAsync(request, default, cancel),
                cancellation
            );
            bool isTold = changed.Told.Contains(member.Node);
            await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("MembersChanged", json =>
                    {
                        json.WriteString("removed", member.Node.ToString());
                        json.WriteString("address", member.Address);
                        json.WriteBoolean("told", isTold);
                        json.WriteNumber("index", changed.Index.Value);
                    }) : $"removed from cluster {NodeNames.Name(member)}\n");
            if (!isTold)
            {
                run.Inform("it didn't answer: if its process still runs, end it yourself");
            }

            return 0;
        });
    }
}
