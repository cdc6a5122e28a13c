using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft member</c>.</summary>
internal static class MemberVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var keepRunning = new Option<bool>("--keep-running") { Description = "Don't shut down the removed node" };
        var address = new Argument<string>("address") { Description = "The new address: host:port" };
        var verb = new GraftVerb("member", "List, add, promote, demote, remove and move members", VerbGroup.Membership)
        {
            Remarks = ["To add a new node, run graft start ADDRESS -c PEER. Add --learner for a", "non-voting node."],
        };
        verb.Subcommands.Add(List(verbs));
        verb.Subcommands.Add(MemberAdd.Build(verbs));
        verb.Subcommands.Add(
            MemberChange.Build(verbs, "promote", "Promote a learner to voter once it has caught up", (member, _) =>
                (
                    $"promote {NodeNames.Name(member)} to voter",
                    new MembersRequest(MembershipChange.None.Promote(member.Node))
                )
            )
        );
        verb.Subcommands.Add(
            MemberChange.Build(verbs, "demote", "Demote a voter to learner, keeping its data", (member, _) =>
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
                "Remove a member from the cluster and shut the member down",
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
                    NodeAddress newAddress = SeedList.ReadOne(typed.GetValue(address)!, "move");
                    return (
                        $"move {NodeNames.Name(member)} to {newAddress}",
                        new MembersRequest(MembershipChange.None) { Addresses = [(member.Node, newAddress)] }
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
            new GraftVerb("list", "List members with their roles and replication lag")
            {
                Examples = ["graft member list"],
            },
            async (run, connection, cancellation) =>
            {
                MembersView view = await connection.ListMembersAsync(cancellation);
                await run.Terminal.PrintAsync(
                    run.IsJson
                        ? JsonText.OfKind("MemberList", json => MembersText.WriteJson(json, view))
                        : MembersText.Table(view, run.Shape)
                );
                return 0;
            }
        );
}
