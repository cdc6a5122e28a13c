using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Graft's native administration endpoints: cluster status, and membership changes with an optional dry run.
/// </summary>
internal sealed class MembersApi(ClusterView cluster)
{
    private static readonly string[] Verbs = ["add", "add_learner", "add_witness", "promote", "demote", "remove"];

    // The caller expects a response within a second, especially when some members are down.
    internal static readonly TimeSpan MemberTimeout = TimeSpan.FromMilliseconds(500);

    private readonly ClusterReport _report = new(cluster);
    private readonly ServerMembers _members = new(cluster.Node);

    /// <summary>
    /// Returns this node's view of the cluster. With <c>scope=all</c>, also includes each member's view.
    /// </summary>
    internal async Task ClusterAsync(RequestContext exchange)
    {
        HealthSample sample = await cluster.Node.Health.SampleAsync();
        JsonObject all = _report.Of(sample, showsReports: exchange.Parameters.Has("scope"));

        // The status event omits this list, because the console displays the alarms.
        all["conditions"] = new JsonArray([
            .. sample.Health.Conditions.Where(static each => each.State != ConditionState.Ok).Select(ClusterReport.Of),
        ]);
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, all));
    }

    /// <summary>Plans or executes a membership change.</summary>
    /// <remarks>
    /// The body is
    /// <c>{"add":["n7"],"remove":["n3"],"addresses":{"n7":"host:port"},
    /// "expected":12,"force":false,"stop_removed":true}</c>,
    /// where every field is optional. With <c>dry_run</c>, nothing changes. Passing the plan's <c>expected</c> value
    /// ensures that the change either runs as planned or is rejected.
    /// </remarks>
    internal async Task ChangeAsync(RequestContext exchange)
    {
        MembersRequest request = await ReadAsync(exchange);
        if (exchange.Parameters.Has("dry_run"))
        {
            MembersPlan plan = await _members.PlanAsync(request, exchange);
            await exchange.RespondJsonAsync(json => JsonTree.Write(json, ClusterReport.Of(plan)));
            return;
        }

        exchange.AuditAction = AuditEvent.Describe(cluster.Group.Id, request);
        MembersChanged changed = await _members.ChangeAsync(request, exchange);
        await exchange.RespondJsonAsync(json =>
            JsonTree.Write(json, new JsonObject { ["members_index"] = changed.Index.Value })
        );
    }

    private async Task<MembersRequest> ReadAsync(RequestContext exchange)
    {
        GroupStatus status = await cluster.Group.StatusAsync();
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
        try
        {
            using JsonDocument document = JsonTree.Parse(body);
            return Read(status, document.RootElement);
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            throw new RequestRefusedException(
                $"the request body is not a valid membership change: {exception.Message}"
            );
        }
    }

    private MembersRequest Read(GroupStatus status, JsonElement root)
    {
        MembershipChange change = MembershipChange.None;
        List<(NodeId, NodeAddress)> addresses = [];
        LogIndex? expected = null;
        bool isForced = false;
        bool stops = false;
        foreach (JsonProperty member in root.EnumerateObject())
        {
            switch (member.Name)
            {
                case "expected":
                    expected = new LogIndex(member.Value.GetUInt64());
                    break;
                case "force":
                    isForced = member.Value.GetBoolean();
                    break;
                case "stop_removed":
                    stops = member.Value.GetBoolean();
                    break;
                case "addresses":
                    addresses.AddRange(
                        member
                            .Value.EnumerateObject()
                            .Select(each =>
                                (ReadNode(status, each.Name), NodeAddress.Parse(each.Value.GetString() ?? ""))
                            )
                    );
                    break;
                case var verb when Verbs.Contains(verb, StringComparer.Ordinal):
                    change = member
                        .Value.EnumerateArray()
                        .Aggregate(change, (current, each) =>
                            With(current, verb, ReadNode(status, each.GetString() ?? ""))
                        );
                    break;
                default:
                    throw new RequestRefusedException(
                        $"unknown field '{member.Name}'; valid fields are {string.Join(", ", Verbs)}, addresses, "
                            + "expected, force, stop_removed"
                    );
            }
        }

        return new MembersRequest(change, expected)
        {
            Addresses = [.. addresses],
            Force = isForced,
            StopRemoved = stops,
        };
    }

    private NodeId ReadNode(GroupStatus status, string text) =>
        cluster.Parse(status, text)
        ?? throw new RequestRefusedException($"'{text}' is not the ID, name or address of a member");

    private static MembershipChange With(MembershipChange change, string verb, NodeId node) =>
        verb switch
        {
            "add" => change.Add(node),
            "add_learner" => change.AddLearner(node),
            "add_witness" => change.AddWitness(node),
            "promote" => change.Promote(node),
            "demote" => change.Demote(node),
            _ => change.Remove(node),
        };
}
