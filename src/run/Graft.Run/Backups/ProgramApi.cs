using System.Text;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Graft.Server;
using Microsoft.AspNetCore.Http;

namespace Graft.Run;

/// <summary>The routes under <c>/api/v1/program</c>, which the console and the CLI use.</summary>
/// <param name="options">The application's options.</param>
/// <param name="data">The replica.</param>
/// <param name="cluster">The cluster.</param>
/// <param name="vitals">Notified of backups.</param>
/// <param name="output">Returns the application's most recent output on this machine.</param>
internal sealed class ProgramApi(
    ProgramOptions options,
    ProgramData data,
    ClusterView cluster,
    NodeHealthCollector vitals,
    Func<string> output
)
{
    private const string Path = "/api/v1/program";
    private const string OutputPath = $"{Path}/output";

    /// <summary>Makes a server query, back up, restore and archive the application's data.</summary>
    internal static ServerParts AddTo(
        ServerParts parts,
        ProgramOptions options,
        ProgramData data,
        Func<string> output,
        Func<IProgramMaintenance?> maintenance
    ) =>
        parts with
        {
            Application = data,
            Vitals = vitals =>
                parts.Vitals(
                    (
                        options.Roots.Count > 0 ? TrashApi.Describe(vitals, data.Machine.Tree, options.Trash) : vitals
                    ) with
                    {
                        DatabaseBytes = data.DatabaseBytes,
                    }
                ),
            ApiRoutes = (cluster, vitals) =>
                [
                    .. new ProgramApi(options, data, cluster, vitals, output).CreateRoutes(
                        new RestoreApi(options, data, cluster.Options, maintenance)
                    ),
                    .. new TrashApi(options, data, maintenance).CreateRoutes(),
                ],
        };

    // The application's files and output may contain secrets, so the permission read gives no access.
    private Route[] CreateRoutes(RestoreApi restore) =>
        [
            new Route(Path, RequiredPermission.Login)
            {
                Get = DescribeAsync,
                GetOptions = new(
                    QueryOption.Flag("linearizable", "Wait for all committed changes first."),
                    QueryOption.Flag("brief", "Omit the reports of the nodes.")
                ),
            },
            new Route(OutputPath, RequiredPermission.Administrator)
            {
                Get = WriteOutputAsync,
                GetOptions = new(
                    QueryOption.Text("node", "The node whose output to return."),
                    QueryOption.Flag("forwarded", "Another node forwarded the request.")
                ),
            },
            new Route($"{Path}/backup", RequiredPermission.Backup)
            {
                Get = BackUpAsync,
                GetOptions = new(
                    QueryOption.Flag("noleader", "Return this node's data, which may be stale."),
                    QueryOption.Text("confirm", "The ID with which the client confirms the backup.")
                ),
                IsBackup = true,
                IsStream = true,
            },
            new Route($"{Path}/restore", RequiredPermission.Administrator)
            {
                Selects = DatabaseSelection.Application,
                Post = restore.RestoreAsync,
            },
        ];

    private static JsonArray ArrayOf(IEnumerable<JsonNode> items) => [.. items];

    private static string? NullIfEmpty(string? text) => text is "" ? null : text;

    private async Task DescribeAsync(RequestContext exchange)
    {
        if (exchange.Parameters.Has("linearizable"))
        {
            await data.WaitAsync(isLocal: false, exchange.Aborted);
        }

        GroupStatus status = await cluster.Group.StatusAsync();
        GraftGroup? pages = data.Group;
        var response = new JsonObject
        {
            ["name"] = options.Name,
            ["leader"] = pages?.Leader?.ToString(),
            ["leader_address"] = pages?.Leader is { } leader ? cluster.Find(status, leader)?.ToString() : null,
            ["index"] = pages?.Applied.Value ?? 0,
        };
        if (exchange.Caller.Lacks(RequiredPermission.Reading) is null)
        {
            AddData(response, pages is null ? null : data.Machine.Tree);
        }

        if (!exchange.Parameters.Has("brief"))
        {
            IReadOnlyList<MemberReport> reports = await cluster.QueryMembersAsync(exchange.Aborted);
            response["nodes"] = ArrayOf(reports.Select(report => Describe(report, status)));
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private void AddData(JsonObject response, ITreeReader? tree)
    {
        string[] replicated = tree is null ? [] : ProgramData.ListDatabases(tree);
        string? first = options.Databases is [var named, ..] ? named.Name : null;
        IEnumerable<string> databases = replicated.Union(
            options.Databases.Select(static database => database.Name),
            StringComparer.Ordinal
        );
        IEnumerable<string> directories = (tree?.List(default) ?? [])
            .Where(static root => root.Entry.Kind == TreeEntryKind.Directory)
            .Select(static root => Encoding.UTF8.GetString(root.Name))
            .Union(options.Roots.Select(static root => root.Name), StringComparer.Ordinal);
        response["databases"] = ArrayOf(
            databases.Select(name => new JsonObject
            {
                ["name"] = name,
                ["bytes"] =
                    tree is not null
                    && tree.TryFind(TreePath.Of(name), out TreeEntry entry)
                    && entry.Kind == TreeEntryKind.Database
                        ? entry.Size
                        : null,
            })
        );
        response["default_database"] = ProgramDatabaseNames.Find(replicated, first, out _);
        response["directories"] = ArrayOf(directories.Select(static name => (JsonNode)name));
        TreeSize trash = tree?.TrashSize ?? default;
        bool awaitsRestore = tree is not null && Trash.AwaitsRestore(tree);
        response["entries"] = (long)(tree?.EntryCount ?? 0) - trash.Entries;
        response["bytes"] = (tree?.TotalBytes ?? 0) - trash.Bytes;
        response["restoring"] = tree is { IsRestoring: true } && !awaitsRestore;
        if (tree is not null && options.Roots.Count > 0)
        {
            response["trash"] = new JsonObject
            {
                ["files"] = (long)trash.Files,
                ["bytes"] = trash.Bytes,
                ["reach_seconds"] = Trash.FindReachSeconds(tree, TimeProvider.System),
                ["retention_seconds"] = options.Trash.Retention.TotalSeconds,
                ["awaits_restore"] = awaitsRestore,
            };
        }
    }

    private JsonObject Describe(MemberReport report, GroupStatus status)
    {
        NodeVitals? own = report.Vitals;
        string? state =
            own is null ? "unreachable"
            : own.ProgramState is { } known ? known.ToString().ToLowerInvariant()
            : own.Program.Length == 0 ? null
            : own.IsProgramUp == true ? "up"
            : "standby";
        return new JsonObject
        {
            ["id"] = report.Node.ToString(),
            ["name"] = cluster.Names.Find(report.Node) ?? NullIfEmpty(own?.Name),
            ["address"] = cluster.Find(status, report.Node)?.ToString(),
            ["state"] = state,
            ["restarts"] = own?.ProgramRestarts,
            ["consecutive_failures"] = own?.ProgramFailures,
            ["last_failure"] = NullIfEmpty(own?.ProgramFailure),
            ["last_failure_seconds_ago"] = own?.ProgramFailedAgo?.TotalSeconds,
            ["pending_bytes"] = own?.ProgramPendingBytes,
            ["files_set_aside"] = own?.ProgramUnreplicatedFiles,
            ["file_problem"] = NullIfEmpty(own?.ProgramFileProblem),
            ["notes"] = ArrayOf(
                (own?.ProgramNotes ?? "")
                    .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Select(static note => (JsonNode)note)
            ),
        };
    }

    // Each node keeps its own output. The default is the output of the machine that runs the application.
    private async Task WriteOutputAsync(RequestContext exchange)
    {
        GroupStatus status = await cluster.Group.StatusAsync();
        NodeId node = exchange.Parameters.Find("node") is { } named
            ? cluster.Parse(status, named) is { } parsed && status.Membership.Contains(parsed)
                ? parsed
                : throw new RequestRefusedException($"{named} is not a member of the cluster")
            : data.Group?.Leader ?? cluster.Node.Id;
        byte[] text;
        try
        {
            text =
                node == cluster.Node.Id
                    ? Encoding.UTF8.GetBytes(output())
                    : await FetchOutputAsync(exchange, status, node);
        }
        catch (IOException exception)
        {
            throw new RequestRefusedException(StatusCodes.Status502BadGateway, exception.Message);
        }

        exchange.SetHeader("X-Graft-Node", node.ToString());
        exchange.Response.Headers.XContentTypeOptions = "nosniff";
        exchange.Response.ContentType = "text/plain; charset=utf-8";
        await exchange.Response.Body.WriteAsync(text, exchange.Aborted);
    }

    private async Task<byte[]> FetchOutputAsync(RequestContext exchange, GroupStatus status, NodeId node)
    {
        // Stale addresses must not send a request around in a circle.
        if (exchange.Parameters.Has("forwarded") || cluster.Find(status, node) is not { } address)
        {
            throw new IOException($"The address of {node} is unknown.");
        }

        using var dialer = new MachineDialer(cluster.Network, cluster.Secret);
        return await dialer.GetAsync(
            address,
            $"{OutputPath}?node={node}&forwarded",
            exchange.Timeout,
            exchange.Aborted
        );
    }

    // The response is not staged, because that would need as much disk space as all files together. The web server
    // disconnects a client that stops reading.
    private async Task BackUpAsync(RequestContext exchange)
    {
        LogIndex index = await data.WaitAsync(exchange.Parameters.Has("noleader"), exchange.Aborted);
        using IFrozenTree tree = data.Machine.Freeze();
        if (ProgramData.WhyIncomplete(tree) is { } reason)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"the application's files are incomplete, because {reason}"
            );
        }

        cluster.SetServedBy(exchange);
        exchange.SetHeader("X-Graft-Index", index.Value);
        exchange.Response.ContentType = "application/octet-stream";
        await TreeBundle.WriteAsync(TreeItem.List(tree, default), exchange.Response.Body, exchange.Aborted);
        vitals.RecordDownload(GraftNode.DefaultGroup, exchange.Parameters.Find("confirm"));
    }
}
