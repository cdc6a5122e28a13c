using System.Text;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary><c>/api/v1/activity</c> lists and cancels the writes, queries and transactions on all members.</summary>
/// <remarks>
/// Members trust each other, so the node that receives the request authorizes it. For administrators, the default
/// database's list covers all databases.
/// </remarks>
internal sealed class ActivityApi
{
    // Keeps a member's list within the size limit of a call. The oldest entries are kept.
    private const int EntriesMax = 1000;

    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(2);

    private readonly ClusterView _cluster;
    private readonly ISqlDatabase _database;

    internal ActivityApi(ClusterView cluster, ISqlDatabase database)
    {
        (_cluster, _database) = (cluster, database);
        if (cluster.NamedGroup is null)
        {
            cluster.Node.Runtime.Callbacks.ServeActivity = Serve;
        }
    }

    internal Route Route =>
        new("/api/v1/activity", RequiredPermission.Login)
        {
            Keys = KeyHandling.Harmless,
            Get = ListAsync,
            GetOptions = RouteOptions.Activity,
            Delete = CancelAsync,
            DeleteOptions = RouteOptions.CancelActivity,
            AuditsAllUsers = true,
        };

    // Anonymous clients are listed under a name that an account could have too.
    private static bool MayControl(Caller caller, JsonNode entry) =>
        caller.Rights.IsAdministrator
        || (caller.AccountName is { } name && name != Caller.Anybody.Name && name == (string?)entry["user"]);

    private async Task ListAsync(RequestContext exchange)
    {
        MemberList[] lists = await GatherAsync(exchange);
        JsonNode[] entries =
        [
            .. lists
                .SelectMany(static list => list.Entries ?? [])
                .Select(static entry => entry!.DeepClone())
                .OrderByDescending(static entry => (double)entry["age"]!),
        ];
        foreach (JsonNode entry in entries.Where(entry => !MayControl(exchange.Caller, entry)))
        {
            entry["sql"] = null;
        }

        var response = new JsonObject
        {
            ["activity"] = new JsonArray(entries),
            ["unreported"] = new JsonArray([.. Unreported(lists).Select(static name => (JsonNode)name)]),
        };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private async Task CancelAsync(RequestContext exchange)
    {
        if (exchange.Parameters.Find("id") is not { Length: > 0 } id)
        {
            throw new RequestRefusedException("id is required; GET /api/v1/activity lists the IDs");
        }

        exchange.AuditAction = AuditEvent.DescribeCancel(id);
        MemberList[] lists = await GatherAsync(exchange);
        foreach ((NodeId node, JsonArray? entries) in lists)
        {
            if (entries?.FirstOrDefault(each => (string?)each!["id"] == id) is not { } entry)
            {
                continue;
            }

            exchange.AuditAction = AuditEvent.DescribeCancel(id, (string?)entry["user"]);
            if (!MayControl(exchange.Caller, entry))
            {
                throw new RequestRefusedException(
                    StatusCodes.Status403Forbidden,
                    $"only the user who started this {entry["kind"]}, or an administrator, may cancel it"
                );
            }

            if (await CallAsync(node, Encoding.UTF8.GetBytes(id), exchange.Timeout, exchange.Aborted) is not { } done)
            {
                Failures.SetUnknown(exchange.Http);
                throw new RequestRefusedException(
                    StatusCodes.Status504GatewayTimeout,
                    $"{entry["node"]} didn't confirm the cancellation; list the activity, and try again"
                );
            }

            if ((bool)done)
            {
                await exchange.RespondJsonAsync(json => JsonTree.Write(json, entry));
                return;
            }
        }

        throw new RequestRefusedException(
            StatusCodes.Status409Conflict,
            "nothing with this ID is running; it may have finished already"
                + string.Concat(Unreported(lists).Select(static name => $", or be on {name}, which sent no list"))
        );
    }

    private IEnumerable<string> Unreported(MemberList[] lists) =>
        lists.Where(static list => list.Entries is null).Select(list => _cluster.Names.In(list.Node.ToString()));

    private async Task<MemberList[]> GatherAsync(RequestContext exchange)
    {
        GroupStatus status = await _cluster.Group.StatusAsync();
        TimeSpan timeout = exchange.Parameters.Has("timeout") ? exchange.Timeout : MemberTimeout;
        MemberList[] lists = await Task.WhenAll(
            status
                .Membership.Members.ToArray()
                .Where(static member => !member.IsWitness)
                .Select(static member => member.Id)
                .Append(_cluster.Node.Id)
                .Distinct()
                .Select(async node => new MemberList(
                    node,
                    await CallAsync(node, [], timeout, exchange.Aborted) as JsonArray
                ))
        );
        if (!exchange.Caller.Rights.IsAdministrator)
        {
            Array.ForEach(lists, static list =>
                list.Entries?.RemoveAll(static entry => entry!["database"] is not null)
            );
        }

        return lists;
    }

    // Returns null if the member doesn't respond, or runs a release without the method.
    private async Task<JsonNode?> CallAsync(NodeId node, byte[] body, TimeSpan timeout, CancellationToken cancellation)
    {
        if (node == _cluster.Node.Id)
        {
            return JsonNode.Parse(Serve(_cluster.Group.Id, body));
        }

        try
        {
            CallReply reply = await _cluster.Node.NodeNetwork.Endpoint.CallAsync(
                node,
                CallMethod.Activity,
                _cluster.Group.Id,
                body,
                timeout,
                hops: 0,
                cancellation
            );
            return reply.Status == ReplyStatus.Done ? JsonNode.Parse(reply.Body.Span) : null;
        }
        catch (CallException)
        {
            return null;
        }
    }

    private byte[] Serve(GroupId group, ReadOnlyMemory<byte> id)
    {
        (string? Database, ActivityMonitor? Monitor)[] sources =
            group == GraftNode.DefaultGroup
                ?
                [
                    (null, _database.Machine?.Activity),
                    .. _cluster.NamedDatabases.Select(static each =>
                        ((string?)each.Name, (ActivityMonitor?)each.Machine.Activity)
                    ),
                ]
                : [(null, _cluster.Databases?.FindMachine(group)?.Activity)];
        IEnumerable<JsonObject> entries =
            from source in sources
            from activity in source.Monitor?.List(includesSql: true) ?? []
            orderby activity.Age descending
            select Describe(activity, source.Database);
        JsonNode response = id.IsEmpty
            ? new JsonArray([.. entries.Take(EntriesMax)])
            : JsonValue.Create(
                Array.Exists(sources, each => each.Monitor?.Cancel(Encoding.UTF8.GetString(id.Span)) == true)
            );
        return Encoding.UTF8.GetBytes(response.ToJsonString());
    }

    private JsonObject Describe(SqlActivity activity, string? database)
    {
        var entry = new JsonObject
        {
            ["id"] = activity.Id,
            ["node"] = _cluster.Node.Name ?? _cluster.Node.Id.ToString(),
            ["kind"] = ActivityHealth.NameOf(activity.Kind),
            ["user"] = activity.User,
            ["application"] = activity.Application,
            ["state"] = activity.State,
            ["age"] = Math.Round(activity.Age.TotalSeconds, 3),
            ["blocking"] = Math.Round(activity.BlockingTime.TotalSeconds, 3),
            ["sql"] = activity.Sql,
        };
        if (database is not null)
        {
            entry["database"] = database;
        }

        return entry;
    }

    private sealed record MemberList(NodeId Node, JsonArray? Entries);
}
