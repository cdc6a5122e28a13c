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
                Description = "Name, host:port or ID of the node (default: the node given by -c)",
                Arity = ArgumentArity.ZeroOrOne,
            }
        );
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var verb = new GraftVerb("stop", "Remove a node from the cluster and shut it down", VerbGroup.Membership)
        {
            Arguments = { target },
            Options = { dryRun },
            Examples = ["graft stop 127.0.0.1:8082 -c 127.0.0.1:8080"],
            Remarks =
            [
                "The node leaves the cluster and exits. The node's data remains on disk. If the",
                "node is the leader, it transfers leadership before it leaves. Don't use graft",
                "stop to restart a node. For a restart, stop the node's process with Ctrl+C or",
                "SIGTERM, so that the node remains a member.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            MembersView view = await connection.ListMembersAsync(cancellation);
            MemberView member = NodeNames.FindMember(view, run.Typed.GetValue(target) ?? run.Seeds.First.ToString());
            if (view.Membership.Quorum.Incoming.Voters == 1 && member.Member.IsVoter)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, "can't remove the last voter from the cluster")
                    {
                        Facts =
                        [
                            $"{NodeNames.Name(member)} is the only voter",
                            "to stop or restart the node, use Ctrl+C or send SIGTERM to the process",
                        ],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            var request = new MembersRequest(MembershipChange.None.Remove(member.Node), view.Index)
            {
                StopRemoved = true,
            };
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, cancellation);
            if (run.Typed.GetValue(dryRun))
            {
                return await MemberChange.RunAsync(
                    run,
                    connection,
                    groups,
                    $"remove {NodeNames.Name(member)} and shut it down",
                    request,
                    isDryRun: true,
                    isYes: false,
                    cancellation
                );
            }

            MembersChanged changed = await MemberChange.ApplyAsync(
                run,
                connection,
                view,
                groups,
                $"remove {member.Node}",
                request,
                cancellation
            );
            bool isNotified = changed.Told.Contains(member.Node);
            if (run.IsJson)
            {
                await run.Terminal.PrintAsync(JsonText.OfKind("MembersChanged", json =>
                    {
                        json.WriteString("removed", member.Node.ToString());
                        json.WriteString("address", member.Address);
                        json.WriteBoolean("told", isNotified);
                        json.WriteNumber("index", changed.Index.Value);
                    }));
            }
            else
            {
                await run.Terminal.PrintAsync($"removed {NodeNames.Name(member)} from the cluster\n");
            }

            if (!isNotified)
            {
                run.Inform(
                    "the node did not respond to the shutdown request; "
                        + "if the process is still running, stop it manually"
                );
            }

            return 0;
        });
    }
}
