using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Administration endpoints for cluster status, membership and leadership.</summary>
internal sealed class AdministrationApi(
    ClusterView cluster,
    ISqlDatabase database,
    WriteQueue queue,
    NodeHealthCollector vitals,
    HttpLogins logins
)
{
    private static readonly TimeSpan LifetimeMax = TimeSpan.FromDays(365);

    private const string NoSuchNode = "node not found in cluster";

    private readonly StatusReport _report = new(cluster, database, queue, vitals);

    internal async Task StatusAsync(RequestContext exchange)
    {
        JsonObject all = await _report.OfAllAsync(exchange.Caller);
        await RespondAsync(exchange, JsonTree.Find(all, exchange.Parameters.Find("key")));
    }

    internal async Task NodesAsync(RequestContext exchange)
    {
        MembersView? view = await cluster.QueryLeaderAsync(exchange.Aborted);
        IReadOnlyList<MemberReport>? reports = view is null ? await cluster.QueryMembersAsync(exchange.Aborted) : null;
        GroupStatus status = await cluster.Group.StatusAsync();
        bool withLearners = exchange.Parameters.Has("nonvoters");
        JsonArray nodes = _report.OfNodes(status, view, reports, withLearners, exchange.Request.Scheme);
        if (exchange.Parameters.Find("ver") == "2")
        {
            await RespondAsync(exchange, new JsonObject { ["nodes"] = nodes });
            return;
        }

        var byId = new JsonObject();
        foreach (JsonNode? node in nodes)
        {
            byId[node!["id"]!.GetValue<string>()] = node.DeepClone();
        }

        await RespondAsync(exchange, byId);
    }

    internal async Task LeaderAsync(RequestContext exchange)
    {
        GroupStatus status = await cluster.Group.StatusAsync();
        if (status.Leader is not { } leader || status.Membership.Find(leader) is not { } member)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "leader not found");
        }

        cluster.SetServedBy(exchange);
        await RespondAsync(exchange, _report.OfNode(status, null, null, member, exchange.Request.Scheme));
    }

    internal async Task StepDownAsync(RequestContext exchange)
    {
        if (await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        // Ignore Content-Type: clients declare JSON with or without a charset, and even for an empty body.
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
        NodeId? target = IsEmptyBody(body.Span) ? null : await FindNodeAsync(body, "stepdown: ");
        try
        {
            TransferResult result = await cluster.Group.TransferLeadershipAsync(
                target,
                exchange.Timeout,
                exchange.Aborted
            );
            cluster.SetServedBy(exchange);
            if (result.Outcome != TransferOutcome.Succeeded)
            {
                throw new RequestRefusedException(StatusCodes.Status500InternalServerError, $"stepdown: {result}");
            }
        }
        catch (RejectedException exception)
            when (exception.Reason
                    is not (
                        RejectReason.NoLeader
                        or RejectReason.NoQuorum
                        or RejectReason.TimedOut
                        or RejectReason.Stopping
                    )
            )
        {
            throw new RequestRefusedException(
                StatusCodes.Status500InternalServerError,
                $"stepdown: {exception.Message}"
            );
        }
    }

    /// <summary>Reports readiness, one check per line, up to the first failing check.</summary>
    /// <remarks>
    /// This endpoint needs no authentication, so the response omits names and disk error messages. <c>/status</c>
    /// reports those.
    /// </remarks>
    internal async Task ReadyAsync(RequestContext exchange)
    {
        if (exchange.Parameters.Has("noleader"))
        {
            await exchange.RespondAsync(StatusCodes.Status200OK, "[+]node ok");
            return;
        }

        List<string> lines = ["[+]node ok"];
        Condition? obstacle = await FindObstacleAsync(exchange.Aborted);
        string? failedCheck =
            obstacle?.Kind == ServingRules.Leaderless ? "[+]leader does not exist"
            : obstacle?.Kind == ServingRules.Isolated ? $"[+]leader not contactable: {obstacle.Reason}"
            : null;
        lines.Add(failedCheck ?? "[+]leader ok");
        if (failedCheck is null)
        {
            bool hasExtensions =
                vitals.Database.Machine?.Extensions.Problem is null
                && cluster.NamedDatabases.All(static each => !each.IsOpen || each.Machine.Extensions.Problem is null);
            failedCheck = obstacle is null && hasExtensions ? null : "[+]store not ready";
            lines.Add(failedCheck ?? "[+]store ok");
        }

        if (failedCheck is null)
        {
            lines.Add("[+]db ok");
            if (exchange.Parameters.Has("sync"))
            {
                failedCheck = await SyncAsync(exchange);
                lines.Add(failedCheck ?? "[+]sync ok");
            }
        }

        if (failedCheck is null && exchange.Parameters.Has("write"))
        {
            failedCheck = await CheckWritesAsync();
            lines.Add(failedCheck ?? "[+]write ok");
        }

        await exchange.RespondAsync(
            failedCheck is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            string.Join('\n', lines)
        );
    }

    /// <summary>Returns the condition that keeps this node from serving, or null if the node is ready.</summary>
    internal async Task<Condition?> FindObstacleAsync(CancellationToken cancellationToken)
    {
        NodeStatus status = await cluster.Node.StatusAsync().WaitAsync(cancellationToken);

        // A witness, for example, never joins the page group of graft run.
        status = status with
        {
            Groups = status.Groups.RemoveAll(static group =>
                group.Group != GraftNode.DefaultGroup && !group.Membership.Contains(group.Node)
            ),
        };
        bool isInTouch = !cluster.Group.InTouch.IsCancellationRequested;
        return ServingRules.FindObstacle(
            status,
            isInTouch,
            hasAccounts: isInTouch && status.IsReady && !await logins.IsCatchingUpAsync(cancellationToken)
        );
    }

    /// <summary>
    /// Reports liveness. Succeeds, with or without a leader, unless the node has failed and the process needs a
    /// restart.
    /// </summary>
    internal async Task LiveAsync(RequestContext exchange)
    {
        NodeStatus status = await cluster.Node.StatusAsync();
        await exchange.RespondAsync(
            status.Failure is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            status.Failure is null ? "ok" : "this node has failed and must be restarted; see its log for the cause"
        );
    }

    internal async Task RemoveAsync(RequestContext exchange)
    {
        if (await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        NodeId node = await FindNodeAsync(await exchange.ReadBodyAsync(), "");
        exchange.AuditAction = $"remove member {node}";
        try
        {
            await new ServerMembers(cluster.Node).ChangeAsync(
                new MembersRequest(MembershipChange.None.Remove(node)),
                exchange
            );
        }
        catch (MembershipRefusedException exception) when (exception.Refusal == MembershipRefusal.NotMember)
        {
            // Report an error, or a user who mistypes an id would believe the node was removed.
            throw new RequestRefusedException(NoSuchNode);
        }

        cluster.SetServedBy(exchange);
    }

    internal async Task SnapshotAsync(RequestContext exchange)
    {
        GroupStatus status = await cluster.Group.StatusAsync();
        if (status is { SnapshotBytes: > 0, BytesBehindSnapshot: 0, IsRestoring: false })
        {
            exchange.Response.StatusCode = StatusCodes.Status204NoContent;
            return;
        }

        EntryId last = await cluster.Group.TakeSnapshotAsync();
        cluster.SetIndex(exchange, last.Index);
    }

    /// <summary>
    /// Reports the size of this node's latest snapshot, the log growth since then, and whether a snapshot is in
    /// progress.
    /// </summary>
    internal async Task SnapshotsAsync(RequestContext exchange)
    {
        GroupStatus status = await cluster.Group.StatusAsync();
        await RespondAsync(
            exchange,
            new JsonObject
            {
                ["bytes"] = status.SnapshotBytes,
                ["bytes_behind"] = status.BytesBehindSnapshot,
                ["under_way"] = status.IsSnapshotUnderWay,
            }
        );
    }

    internal async Task TakeSnapshotAsync(RequestContext exchange)
    {
        EntryId last = await cluster.Group.TakeSnapshotAsync();
        await RespondAsync(exchange, new JsonObject { ["index"] = last.Index.Value, ["term"] = last.Term.Value });
    }

    internal static Task ReapAsync(RequestContext exchange) =>
        RespondAsync(exchange, new JsonObject { ["snapshots_reaped"] = 0, ["wals_checkpointed"] = 0 });

    internal async Task OpenSessionAsync(RequestContext exchange)
    {
        TimeSpan lifetime = TimeSpan.FromHours(1);
        if (
            exchange.Parameters.Find("lifetime") is { } text
            && (!GoDuration.TryParse(text, out lifetime) || lifetime <= TimeSpan.Zero || lifetime > LifetimeMax)
        )
        {
            throw new RequestRefusedException("lifetime must be a positive duration of at most one year (8760h)");
        }

        ulong session = await cluster.Group.Sessions.OpenForAsync(exchange.Caller.AccountName, lifetime);
        exchange.Response.StatusCode = StatusCodes.Status201Created;
        await RespondAsync(
            exchange,
            new JsonObject
            {
                ["session"] = session.ToString(CultureInfo.InvariantCulture),
                ["lifetime_seconds"] = lifetime.TotalSeconds,
            }
        );
    }

    internal Task QueueAsync(RequestContext exchange) => RespondAsync(exchange, _report.OfQueue());

    private static Task RespondAsync(RequestContext exchange, JsonNode body) =>
        exchange.RespondJsonAsync(json => JsonTree.Write(json, body));

    private async Task<string?> CheckWritesAsync()
    {
        await cluster.Node.Health.RefreshAsync();
        HealthReport? health = cluster.Node.Health.Latest?.Health;
        IEnumerable<string> causes = health
            ?.Conditions.Where(static each => each is { FailsCheck: true, Kind.Question: HealthQuestion.Write })
            .Select(static each => each.Id)
            ?? [EvidenceRules.Gap.Id];
        return health is { CanWriteToUnblocked: true }
            ? null
            : $"[+]write failed: {string.Join(", ", causes.Distinct(StringComparer.Ordinal))}";
    }

    private async Task<string?> SyncAsync(RequestContext exchange)
    {
        try
        {
            await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
            return null;
        }
        catch (GraftException)
        {
            return "[+]sync failed";
        }
    }

    private static bool IsEmptyBody(ReadOnlySpan<byte> body) => body.Trim(" \t\r\n"u8) is [] or [(byte)'{', (byte)'}'];

    private async Task<NodeId> FindNodeAsync(ReadOnlyMemory<byte> body, string prefix)
    {
        string? id = JsonTree.ReadOnlyText(body, "id");
        return id is null
            ? throw new RequestRefusedException("the request body must be {\"id\":\"<node ID, name or address>\"}")
            : cluster.Parse(await cluster.Group.StatusAsync(), id)
                ?? throw new RequestRefusedException(
                    prefix.Length > 0 ? StatusCodes.Status500InternalServerError : StatusCodes.Status400BadRequest,
                    prefix + NoSuchNode
                );
    }
}
