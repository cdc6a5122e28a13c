using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Creates, copies, lists and drops databases for HTTP clients, libSQL's tools and native clients.</summary>
/// <remarks>libSQL's routes follow <c>libsql-server/src/http/admin/mod.rs</c> in tursodatabase/libsql.</remarks>
/// <param name="cluster">The cluster.</param>
/// <param name="closing">Ends the copies of a stopping node. A copy continues if its client disconnects.</param>
internal sealed class DatabasesApi(ClusterView cluster, CancellationToken closing)
{
    private const string Namespaces = "/v1/namespaces/";

    internal Route[] Routes =>
        [
            new Route("/api/v1/databases", RequiredPermission.Backup)
            {
                NeedsToChange = RequiredPermission.Administrator,
                Get = ListAsync,
                GetOptions = RouteOptions.ListDatabases,
                Post = CreateAsync,
                Delete = DropAsync,
                DeleteOptions = RouteOptions.DropDatabase,
            },
            new Route(Namespaces, RequiredPermission.Administrator, IsPrefix: true)
            {
                Post = CreateNamespaceAsync,
                Delete = DropNamespaceAsync,
            },
        ];

    private DatabaseLifecycle Lifecycle => cluster.Databases?.Lifecycle ?? throw DatabaseException.NoSql();

    /// <summary>Serves <see cref="CallMethod.Databases"/>. The result is 1, or 0 if there was nothing to do.</summary>
    internal async Task<WriteResult> ServeAsync(CallRequest request, CancellationToken cancellation)
    {
        DatabaseCall call = DatabaseCall.TryRead(request.Body.Span)
            ?? throw new RejectedException(RejectReason.Malformed, "The request body is not a database operation.");
        bool creates = call.Operation == DatabaseOperation.Create;
        byte[] result = [1];
        try
        {
            await (
                creates
                    ? Lifecycle.CreateAsync(call.Name, null, call.Request, request.Remaining, cancellation)
                    : Lifecycle.DropAsync(new GroupId(call.Group), force: false, request.Remaining, cancellation)
            );
        }
        catch (DatabaseException needless)
            when (needless.Error == (creates ? DatabaseError.Exists : DatabaseError.NotFound))
        {
            result = [0];
        }
        catch (DatabaseException failure)
        {
            // A retry continues the same operation.
            throw new RejectedException(
                failure.Error == DatabaseError.Unfinished ? RejectReason.TimedOut : RejectReason.Malformed,
                failure.Message
            );
        }

        return new WriteResult(cluster.Group.Applied, result);
    }

    private async Task ListAsync(RequestContext exchange)
    {
        IReadOnlyList<DatabaseInfo> all = exchange.Parameters.Has("noleader")
            ? Lifecycle.List()
            : await Lifecycle.ListAsync(exchange.Timeout, exchange.Aborted);
        var response = new JsonObject
        {
            ["databases"] = new JsonArray([.. all.Select(Describe)]),
            ["limit"] = GroupNames.CountMax,
        };
        if (exchange.Parameters.Has("capacity"))
        {
            response["capacity"] = await DescribeCapacityAsync(exchange);
        }

        await RespondAsync(exchange, response);
    }

    // Lets a restore check a file against extensions that no database has enabled yet.
    private async Task<JsonObject> DescribeCapacityAsync(RequestContext exchange)
    {
        var extensions = new JsonObject();
        foreach (
            LoadedExtension each in cluster.Databases?.Find(GraftNode.DefaultGroup)?.Machine.Extensions.Loaded ?? []
        )
        {
            extensions[each.Label] = new JsonArray([
                .. each.Names.Order(StringComparer.Ordinal).Select(static name => (JsonNode)name),
            ]);
        }

        return new JsonObject
        {
            ["databases"] = Math.Min(GroupNames.CountMax, Lifecycle.Capacity),
            ["load_size"] = cluster.Options.LoadBytesMax,
            ["creation_problem"] = await Lifecycle.FindCreationProblemAsync(exchange.Timeout, exchange.Aborted),
            ["extensions"] = extensions,
        };
    }

    private async Task CreateAsync(RequestContext exchange)
    {
        (string? name, long? maxBytes, Guid request, bool isRestoring) = (null, null, Guid.Empty, false);
        string? source = null;
        foreach (JsonProperty field in await ReadFieldsAsync(exchange))
        {
            switch (field.Name, field.Value.ValueKind)
            {
                case ("name", JsonValueKind.String):
                    name = field.Value.GetString();
                    break;
                case ("from", JsonValueKind.String):
                    source = field.Value.GetString();
                    break;
                case ("request_id", JsonValueKind.String):
                    request = RequestOf(Encoding.UTF8.GetBytes(field.Value.GetString()!));
                    break;
                case ("restoring", JsonValueKind.True or JsonValueKind.False):
                    isRestoring = field.Value.GetBoolean();
                    break;
                case ("max_size", _):
                    maxBytes = SizeOf(field);
                    break;
                default:
                    throw new RequestRefusedException(
                        $"unknown or invalid field '{field.Name}'; expected name, from, max_size, request_id or "
                            + "restoring"
                    );
            }
        }

        if (name is null)
        {
            throw new RequestRefusedException("the request body must have a name, as in {\"name\":\"shop\"}");
        }

        await (
            source is null ? CreateAsync(exchange, name, maxBytes, request, isRestoring)
            : isRestoring ? throw new RequestRefusedException("from can't be combined with restoring")
            : CopyAsync(exchange, new CopyRequest(name, source) { MaxBytes = maxBytes, Id = request })
        );
    }

    private async Task CreateNamespaceAsync(RequestContext exchange)
    {
        (string name, string? source) = SegmentsOf(exchange) switch
        {
            [var first, "create"] => (first, null),
            [var first, "fork", var second] => (second, first),
            _ => throw OtherNamespaceRoute(),
        };
        long? maxBytes = null;
        foreach (JsonProperty field in await ReadFieldsAsync(exchange))
        {
            if (source is not null)
            {
                // libSQL's only option is timestamp.
                throw new RequestRefusedException(
                    $"the option '{field.Name}' isn't supported; a fork copies the current data. To copy an earlier "
                        + "state from the archive, use graft restore --as"
                );
            }

            if (field.Name == "max_db_size")
            {
                maxBytes = SizeOf(field);
            }
            else if (field.Value.ValueKind != JsonValueKind.False)
            {
                throw new RequestRefusedException($"the option '{field.Name}' isn't supported; only max_db_size is");
            }
        }

        try
        {
            await (
                source is null
                    ? CreateAsync(exchange, name, maxBytes, Guid.Empty, isRestoring: false)
                    : CopyAsync(exchange, new CopyRequest(name, source))
            );
        }
        catch (DatabaseException exists) when (exists.Error == DatabaseError.Exists)
        {
            exchange.Response.StatusCode = StatusCodes.Status400BadRequest;
            await RespondAsync(exchange, new JsonObject { ["error"] = $"Namespace `{name}` already exists" });
        }
    }

    private Task CopyAsync(RequestContext exchange, CopyRequest request)
    {
        exchange.AuditAction = $"create database {LogText.Quote(request.Name)} from {LogText.Quote(request.Source)}";
        DatabaseHost host = cluster.Databases ?? throw DatabaseException.NoSql();
        return FinishAsync(
            exchange,
            host.Copier.CopyAsync(
                request with
                {
                    Timeout = exchange.Timeout,
                },
                () => new UploadFile(cluster.Options.NewUpload(), host.Default.Space),
                closing
            )
        );
    }

    private Task CreateAsync(RequestContext exchange, string name, long? maxBytes, Guid request, bool isRestoring)
    {
        exchange.AuditAction = $"create database {LogText.Quote(name)}";
        return FinishAsync(
            exchange,
            Lifecycle.CreateAsync(name, maxBytes, request, exchange.Timeout, exchange.Aborted, isRestoring)
        );
    }

    private Task DropAsync(RequestContext exchange)
    {
        (string? name, string? id) = (exchange.Parameters.Find("name"), exchange.Parameters.Find("id"));
        return (name is null) == (id is null)
            ? throw new RequestRefusedException("specify the database to drop with either name or id")
            : DropAsync(
                exchange,
                new DatabaseSelector(name, id is null ? null : DatabaseSelector.ParseId(id)),
                exchange.Parameters.Has("force")
            );
    }

    private async Task DropNamespaceAsync(RequestContext exchange)
    {
        string name = SegmentsOf(exchange) is [var only] ? only : throw OtherNamespaceRoute();
        if (
            Array.Exists(await ReadFieldsAsync(exchange), static field =>
                field is not { Name: "keep_backup", Value.ValueKind: JsonValueKind.True }
            )
        )
        {
            throw new RequestRefusedException(
                "the only supported option is keep_backup: true; a dropped database's archive is kept until it expires"
            );
        }

        await DropAsync(exchange, new DatabaseSelector(name, null), force: false);
    }

    private Task DropAsync(RequestContext exchange, DatabaseSelector target, bool force)
    {
        string name = target.Id is { } known ? cluster.Databases?.Find(known)?.Name ?? known.ToString() : target.Name!;
        exchange.AuditAction = $"drop database {LogText.Quote(name)}{(force ? " by force" : "")}";
        return FinishAsync(
            exchange,
            target.Id is { } id
                ? Lifecycle.DropAsync(id, force, exchange.Timeout, exchange.Aborted)
                : Lifecycle.DropAsync(name, force, exchange.Timeout, exchange.Aborted)
        );
    }

    private static async Task FinishAsync(RequestContext exchange, Task<DatabaseInfo> operation)
    {
        try
        {
            DatabaseInfo done = await operation;
            var response = new JsonObject { ["name"] = done.Name, ["id"] = DatabaseSelector.Format(done.Id) };
            if (done.Phase == DatabasePhase.Restoring)
            {
                response["restoring"] = true;
            }

            await RespondAsync(exchange, response);
        }
        catch (DatabaseException unfinished) when (unfinished.Error == DatabaseError.Unfinished)
        {
            Failures.SetUnknown(exchange.Http);
            throw;
        }
    }

    private JsonObject Describe(DatabaseInfo database) =>
        new()
        {
            ["name"] = database.Name,
            ["id"] = DatabaseSelector.Format(database.Id),
            ["state"] = database.Phase.ToString().ToLowerInvariant(),
            ["copying"] = database.IsCopying,
            ["size"] = database.UsedBytes,
            ["disk_size"] = database.FileBytes,
            ["max_size"] = database.MaxBytes > 0 ? database.MaxBytes : null,
            ["leader"] = cluster.Databases?.Find(database.Id)?.Group.Leader?.ToString(),
        };

    private static Guid RequestOf(ReadOnlySpan<byte> id) => new(SHA256.HashData(id).AsSpan(0, 16));

    private static string[] SegmentsOf(RequestContext exchange) =>
        exchange.Request.Path.Value![Namespaces.Length..].Split('/');

    private static RequestRefusedException OtherNamespaceRoute() =>
        new(
            StatusCodes.Status404NotFound,
            $"of libSQL's admin API, Graft has only POST {Namespaces}NAME/create, POST {Namespaces}NAME/fork/COPY "
                + $"and DELETE {Namespaces}NAME"
        );

    // Returns the fields that aren't null. The body is optional.
    private static async Task<JsonProperty[]> ReadFieldsAsync(RequestContext exchange)
    {
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
        return body.IsEmpty ? []
            : JsonTree.ReadObject(body) is { } json
                ? [.. json.EnumerateObject().Where(static field => field.Value.ValueKind != JsonValueKind.Null)]
            : throw new RequestRefusedException("the request body must be a JSON object");
    }

    // libSQL also accepts a space before the unit, and units without the B.
    internal static long SizeOf(JsonProperty field) =>
        ByteSizes.Parse($"{field.Value.ToString().Replace(" ", "", StringComparison.Ordinal).TrimEnd('B', 'b')}B")
        ?? throw new RequestRefusedException($"{field.Name} must be a number of bytes, or a size such as \"5GiB\"");

    private static Task RespondAsync(RequestContext exchange, JsonObject response) =>
        exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
}
