using System.CommandLine;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// <c>graft member add</c>: re-adds a running node that was removed from the cluster. New nodes join automatically at
/// startup.
/// </summary>
internal static class MemberAdd
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var target = new Argument<string>("node")
        {
            Description = "The node's address: host:port, or name@host:port to also verify the name",
        };
        var learner = new Option<bool>("--learner") { Description = "Add the node as a learner (non-voter)" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb("add", "Re-add a removed node that is still running")
        {
            Arguments = { target },
            Options = { learner, dryRun, yes },
            Examples = ["graft member add n3@127.0.0.1:8082 --dry-run"],
            Remarks =
            [
                "The node catches up with the leader's log before becoming a voter. To add a new",
                "node instead, run graft start ADDRESS -c PEER --name NAME.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            (string name, string text) = NodeAddress.Divide(run.Typed.GetValue(target)!);
            NodeAddress address = SeedList.ReadOne(text, "add");
            MembersView view = await connection.CallAsync(
                CallKind.Read,
                (client, cancel) => client.Roster.ListAsync(default, cancel),
                cancellation
            );
            NodeId node = await IdentifyAsync(run, connection, name, address, cancellation);
            if (view.Find(node) is { } member)
            {
                throw Refused(
                    $"{NodeNames.Name(member)} is already a member",
                    $"graft member {(member.Member.IsVoter ? "list" : $"promote {NodeNames.Name(member)}")}"
                );
            }

            bool isLearner = run.Typed.GetValue(learner);
            var request = new MembersRequest(
                isLearner ? MembershipChange.None.AddLearner(node) : MembershipChange.None.Add(node)
            )
            {
                Addresses = [(node, address)],
            };
            string description =
                $"add {(name.Length > 0 ? $"{name} ({address})" : address)}{(isLearner ? " as learner" : "")}";
            return await MemberChange.RunAsync(
                run,
                connection,
                OtherGroups.None,
                description,
                request,
                run.Typed.GetValue(dryRun),
                run.Typed.GetValue(yes),
                cancellation
            );
        });
    }

    // Identify the node first, because a mistyped address may belong to another cluster.
    private static async Task<NodeId> IdentifyAsync(
        Invocation run,
        Connection connection,
        string name,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        string start = $"graft start {address} -c {run.Seeds.First}{(name.Length > 0 ? $" --name {name}" : "")}";
        JsonDocument status;
        try
        {
            using var http = new NodeHttp(run, [address]);
            using HttpResponseMessage response = await http.SendAsync(HttpMethod.Get, "status", null, cancellation);
            status = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellation));
        }
        catch (FailureException exception) when (exception.Failure.Code == FailureCode.Unreachable)
        {
            throw new FailureException(
                exception.Failure with
                {
                    Message = $"no node is responding at {address}",
                    Facts = ["to add a new node, start it at that address; new nodes join automatically"],
                    Hints = [start],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        using (status)
        {
            JsonElement store = status.RootElement.GetProperty("store");
            string cluster = store.GetProperty("cluster_id").GetString()!;
            string actualName = status.RootElement.GetProperty("node").GetProperty("name").GetString() ?? "";
            return cluster != connection.Client.Cluster.ToString()
                    ? throw Refused($"the node at {address} belongs to another cluster, {cluster}", "graft config path")
                : name.Length > 0 && actualName != name
                    ? throw Refused(
                        $"the node at {address} is named '{actualName}', not '{name}'",
                        $"graft member add {address}"
                    )
                : new NodeId(
                    ulong.Parse(
                        store.GetProperty("node_id").GetString().AsSpan(1),
                        System.Globalization.CultureInfo.InvariantCulture
                    )
                );
        }
    }

    private static FailureException Refused(string message, string hint) =>
        new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied, Hints = [hint] });
}
