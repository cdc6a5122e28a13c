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
        var witness = new Option<bool>("--witness")
        {
            Description =
                "Add the node as a witness (the default if the node reports that it was a witness before its "
                + "removal)",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var verb = new GraftVerb("add", "Re-add a removed node that is still running")
        {
            Arguments = { target },
            Options = { learner, witness, dryRun, yes },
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
            MemberKind asked = RoleFlags.Choose(run.Typed.GetValue(learner), run.Typed.GetValue(witness));
            MembersView view = await connection.ListMembersAsync(cancellation);
            (NodeId node, bool? wasWitness) = await IdentifyAsync(run, connection, name, address, cancellation);
            MemberKind kind = ChooseRole(asked, wasWitness, address);
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, cancellation);
            groups = await SelectGroupsAsync(run, groups, node, address, cancellation);
            bool isLearner = kind == MemberKind.Learner;

            // Repeating the command finishes an incomplete change, but must not give the node a different role.
            if (
                view.Find(node) is { } member
                && (
                    groups is { Led: [], Leaderless: [] }
                    || member.Member.IsWitness != (kind == MemberKind.Witness)
                    || isLearner != (member.Member.Role == MemberRole.Learner)
                )
            )
            {
                throw Refused(
                    $"{NodeNames.Name(member)} is already a member",
                    $"graft member {(member.Member.IsVoter ? "list" : $"promote {NodeNames.Name(member)}")}"
                );
            }

            (MembershipChange change, string role) = kind switch
            {
                MemberKind.Learner => (MembershipChange.None.AddLearner(node), " as learner"),
                MemberKind.Witness => (MembershipChange.None.AddWitness(node), " as witness"),
                _ => (MembershipChange.None.Add(node), ""),
            };
            var request = new MembersRequest(change) { Addresses = [(node, address)] };
            string description = $"add {(name.Length > 0 ? $"{name} ({address})" : address)}{role}";
            return await MemberChange.RunAsync(
                run,
                connection,
                groups,
                description,
                request,
                run.Typed.GetValue(dryRun),
                run.Typed.GetValue(yes),
                cancellation
            );
        });
    }

    // A log can't switch between witness and full storage, so a node in the wrong role would never catch up.
    private static MemberKind ChooseRole(MemberKind asked, bool? wasWitness, NodeAddress address) =>
        (asked, wasWitness) switch
        {
            (MemberKind.Learner, true) => throw Refused(
                $"the node at {address} was a witness, and needs an empty data directory to become a learner",
                $"graft member add {address} --witness"
            ),
            (MemberKind.Witness, false) => throw Refused(
                $"the node at {address} stores data, and needs an empty data directory to become a witness",
                $"graft member add {address}"
            ),
            (_, true) => MemberKind.Witness,
            _ => asked,
        };

    // Identify the node first, because a mistyped address may belong to another cluster. Embedded nodes don't report
    // whether they were a witness.
    private static async Task<(NodeId Node, bool? WasWitness)> IdentifyAsync(
        Invocation run,
        Connection connection,
        string name,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        // A node that finds its own address in the list would try to create a cluster.
        string members = string.Join(',', run.Seeds.Addresses.Where(seed => seed != address));
        string start =
            $"graft start {address} -c {(members.Length == 0 ? "MEMBER" : members)}"
            + (name.Length > 0 ? $" --name {name}" : "");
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
        catch (FailureException exception) when (exception.Failure.Code == FailureCode.Error)
        {
            // An embedded node serves no HTTP, but identifies itself in the handshake.
            if (
                await OtherGroups.TryConnectAsync(run, address, run.Timeout, cancellation)
                is not { Server: var welcome }
            )
            {
                throw;
            }

            return welcome.Cluster != connection.Client.Cluster ? throw OtherCluster(address, $"{welcome.Cluster}")
                : name.Length > 0
                    ? throw Refused($"the node at {address} doesn't report its name", $"graft member add {address}")
                : (welcome.Node, null);
        }

        using (status)
        {
            JsonElement store = status.RootElement.GetProperty("store");
            string cluster = store.GetProperty("cluster_id").GetString()!;
            string actualName = status.RootElement.GetProperty("node").GetProperty("name").GetString() ?? "";
            NodeId node =
                cluster != connection.Client.Cluster.ToString() ? throw OtherCluster(address, cluster)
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
            return (node, store.TryGetProperty("witness", out JsonElement witness) ? witness.GetBoolean() : null);
        }
    }

    // Selects the groups that the node hosts and may be missing from. Like a new node, it stays out of the groups that
    // it has no state machine for, and automatically joins the groups that were created without it.
    private static async Task<OtherGroups> SelectGroupsAsync(
        Invocation run,
        OtherGroups groups,
        NodeId node,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        IEnumerable<GroupId> missing = groups
            .Led.Where(row => row.View.Find(node) is null)
            .Select(static row => row.Id)
            .Concat(groups.Leaderless);
        var hosted = new HashSet<GroupId>();
        foreach (GroupId[] batch in missing.Chunk(OtherGroups.CallsMax))
        {
            CallConnection target = await OtherGroups.TryConnectAsync(run, address, run.Timeout, cancellation)
                ?? throw GroupsUnknown(address, null);
            bool[] isHosted = await Task.WhenAll(
                batch.Select(group => IsHostedAsync(run, target, group, cancellation))
            );
            hosted.UnionWith(batch.Where((_, i) => isHosted[i]));
        }

        return groups with
        {
            Led = [.. groups.Led.Where(row => hosted.Contains(row.Id))],
            Leaderless = [.. groups.Leaderless.Where(hosted.Contains)],
        };
    }

    private static async Task<bool> IsHostedAsync(
        Invocation run,
        CallConnection node,
        GroupId group,
        CancellationToken cancellation
    )
    {
        CallReply? reply = await OtherGroups.TryCallAsync(
            node,
            CallMethod.Describe,
            group,
            [],
            run.Timeout,
            cancellation
        );
        if (reply is { Status: ReplyStatus.Done })
        {
            return true;
        }

        FailureReply? failure =
            reply is { } failed && FailureReply.TryRead(failed.Body.Span, out FailureReply parsed) ? parsed : null;
        return failure is { Reason: RejectReason.NoSuchGroup } ? false : throw GroupsUnknown(node.Address, failure);
    }

    private static FailureException GroupsUnknown(NodeAddress address, FailureReply? failure) =>
        new(
            new Failure(
                failure is null ? FailureCode.Unreachable : FailureCode.Error,
                $"failed to determine which Raft groups the node at {address} hosts"
            )
            {
                Facts = [failure?.Text.TrimEnd('.') ?? "the node did not respond"],
                Outcome = Outcome.NotApplied,
                IsRetryable = failure is null,
                Hints = [$"graft ping -c {address}"],
            }
        );

    private static FailureException OtherCluster(NodeAddress address, string cluster) =>
        Refused($"the node at {address} belongs to another cluster, {cluster}", "graft config path");

    private static FailureException Refused(string message, string hint) =>
        new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied, Hints = [hint] });
}
