using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft member</c>.</summary>
internal static class MemberVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var keepRunning = new Option<bool>("--keep-running") { Description = "Don't shut the removed node down" };
        var address = new Argument<string>("address") { Description = "The new address: host:port" };
        var verb = new GraftVerb("member", "List, add, promote, demote, remove and move members", VerbGroup.Membership)
        {
            Remarks =
            [
                "To add a new node, start it: graft start ADDRESS -c PEER, with --learner if it",
                "shouldn't vote.",
            ],
        };
        verb.Subcommands.Add(List(verbs));
        verb.Subcommands.Add(MemberAdd.Build(verbs));
        verb.Subcommands.Add(
            MemberChange.Build(verbs, "promote", "Give a learner a vote, when it has all data", (member, _) =>
                (
                    $"promote {NodeNames.Name(member)} to voter",
                    new MembersRequest(MembershipChange.None.Promote(member.Node))
                )
            )
        );
        verb.Subcommands.Add(
            MemberChange.Build(verbs, "demote", "Take the vote from a member; it keeps the data", (member, _) =>
                (
                    $"demote {NodeNames.Name(member)} to learner",
                    new MembersRequest(MembershipChange.None.Demote(member.Node))
                )
            )
        );
        verb.Subcommands.Add(
            MemberChange.Build(
                verbs,
                "remove",
                "Remove a member from the cluster, and shut it down",
                (member, typed) =>
                    (
                        $"remove {NodeNames.Name(member)}",
                        new MembersRequest(MembershipChange.None.Remove(member.Node))
                        {
                            StopRemoved = !typed.GetValue(keepRunning),
                        }
                    ),
                keepRunning
            )
        );
        verb.Subcommands.Add(
            MemberChange.Build(
                verbs,
                "move",
                "Change the address of a member",
                (member, typed) =>
                {
                    NodeAddress there = SeedList.ReadOne(typed.GetValue(address)!, "move");
                    return (
                        $"move {NodeNames.Name(member)} to {there}",
                        new MembersRequest(MembershipChange.None) { Addresses = [(member.Node, there)] }
                    );
                },
                address
            )
        );
        verb.Subcommands.Add(ForceRemove.Build(verbs));
        return verb;
    }

    private static GraftVerb List(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("list", "List the members, with their roles and how far they are behind")
            {
                Examples = ["graft member list"],
            },
            async (run, connection, cancellation) =>
            {
                MembersView view = await connection.CallAsync(
                    CallKind.Read,
                    (client, cancel) => client.Roster.ListAsync(default, cancel),
                    cancellation
                );
                await run.Terminal.Out.WriteAsync(
                    run.IsJson
                        ? JsonText.OfKind("MemberList", json => MembersText.WriteJson(json, view))
                        : MembersText.Table(view, run.Shape)
                );
                return 0;
            }
        );
}
