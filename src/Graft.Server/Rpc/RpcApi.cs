using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Serves the <c>graft.v1.Group</c> service of <c>graft.proto</c>, and gRPC health checks. Commands and queries are
/// HTTP API request bodies and use the same handlers, so permissions, limits and responses are identical.
/// </summary>
internal sealed class RpcApi(
    ClusterView cluster,
    DataApi data,
    AdministrationApi administration,
    Func<HttpContext, QueryParameters, RequestContext> begin
)
{
    internal const string StatusPath = "/graft.v1.Group/GetStatus";

    // Health check service names, the same as when an application hosts the service on its own web server.
    private const string Group = "graft.v1.Group";
    private const string Leader = "graft.leader";

    private static readonly TimeSpan SessionLifetime = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan SessionLifetimeMax = TimeSpan.FromDays(365);

    internal Route[] Routes =>
        [
            RouteOf("/graft.v1.Group/OpenSession", RequiredPermission.Writing, OpenSessionAsync),
            RouteOf("/graft.v1.Group/Write", RequiredPermission.Writing, WriteAsync),
            RouteOf("/graft.v1.Group/Resolve", RequiredPermission.Writing, ResolveAsync),
            RouteOf("/graft.v1.Group/Read", RequiredPermission.Reading, ReadAsync),
            RouteOf(StatusPath, RequiredPermission.Login, GetStatusAsync),
            RouteOf("/grpc.health.v1.Health/Check", RequiredPermission.Nothing, CheckAsync),
        ];

    private static Route RouteOf(
        string path,
        RequiredPermission needs,
        Func<RequestContext, ProtobufFields, ProtobufWriter, Task> handler
    ) =>
        new(path, needs)
        {
            Post = exchange =>
                RpcCall.ServeAsync(exchange, (message, reply) => handler(exchange, new ProtobufFields(message), reply)),
            PostReads = needs != RequiredPermission.Writing,
        };

    private async Task OpenSessionAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        TimeSpan lifetime = SessionLifetime;
        while (fields.Read())
        {
            lifetime = fields.Field == 1 ? ReadDuration(fields.Message()) : lifetime;
            CheckGroup(fields.Field == 2 ? fields.UInt64() : 0);
        }

        if (lifetime <= TimeSpan.Zero || lifetime > SessionLifetimeMax)
        {
            throw new RequestRefusedException("the session lifetime must be positive and at most one year");
        }

        reply.WriteNumber(1, await cluster.Group.OpenSessionAsync(lifetime));
    }

    private async Task WriteAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        ReadOnlyMemory<byte> command = default;
        (ulong session, ulong number, bool isIdempotent) = (0, 0, false);
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    command = fields.Bytes();
                    break;
                case 2:
                    session = fields.UInt64();
                    break;
                case 3:
                    number = fields.UInt64();
                    break;
                case 5:
                    isIdempotent = fields.Bool();
                    break;
                case 6:
                    CheckGroup(fields.UInt64());
                    break;
                default:
                    break;
            }
        }

        // Require a session or the idempotent flag, because a gRPC library may retry a call without the caller knowing.
        if (isIdempotent ? session != 0 || number != 0 : session == 0 || number == 0)
        {
            throw new RequestRefusedException(
                "a write must set session and number so that it is applied exactly once even if retried; call "
                    + "OpenSession first, or, if the command is safe to apply twice, set idempotent and "
                    + "omit both fields"
            );
        }

        string? key = isIdempotent ? null : string.Create(CultureInfo.InvariantCulture, $"{session}/{number}");
        (ulong index, byte[] answer) = await RunAsync(exchange, data.ExecuteAsync, command, "", key);
        reply.WriteNumber(1, index);
        reply.WriteBytes(2, answer);
    }

    // Doesn't return the write's result. A client that needs the result resends the write with the same sequence
    // number.
    private async Task ResolveAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        (ulong session, ulong number) = (0, 0);
        while (fields.Read())
        {
            session = fields.Field == 1 ? fields.UInt64() : session;
            number = fields.Field == 2 ? fields.UInt64() : number;
            CheckGroup(fields.Field == 3 ? fields.UInt64() : 0);
        }

        if (session == 0 || number == 0)
        {
            throw new RequestRefusedException("session and number must both be set to identify the write");
        }

        try
        {
            WriteResult result = await cluster.Group.ResolveAsync(
                new WriteId(default, session, number),
                RpcCall.TimeoutOf(exchange.Request)
            );
            reply.WriteNumber(1, 1);
            reply.WriteNumber(2, result.Index.Value);
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            // An empty reply means that the write wasn't applied and never will be.
        }
    }

    private async Task ReadAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        ReadOnlyMemory<byte> query = default;
        (int consistency, TimeSpan age, ulong minIndex) = (0, default, 0);
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    query = fields.Bytes();
                    break;
                case 2:
                    consistency = fields.Int32();
                    break;
                case 3:
                    age = ReadDuration(fields.Message());
                    break;
                case 4:
                    minIndex = fields.UInt64();
                    break;
                case 5:
                    CheckGroup(fields.UInt64());
                    break;
                default:
                    break;
            }
        }

        // The HTTP API treats a freshness of zero as unlimited, so a zero age maps to a linearizable read.
        string level = consistency switch
        {
            0 or 1 => "level=linearizable",
            2 => "level=weak",
            3 when age <= TimeSpan.Zero => "level=linearizable",
            3 => string.Create(CultureInfo.InvariantCulture, $"level=none&freshness={age.TotalMicroseconds:0}us"),
            4 => string.Create(CultureInfo.InvariantCulture, $"min_index={minIndex}"),
            5 => "level=none",
            _ => throw new RequestRefusedException($"unknown read consistency {consistency}"),
        };
        (ulong index, byte[] answer) = await RunAsync(exchange, data.QueryAsync, query, level, key: null);
        reply.WriteBytes(1, answer);
        reply.WriteNumber(2, index);
        reply.WriteNumber(3, (ulong)Math.Max(1, consistency));
    }

    private async Task GetStatusAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        while (fields.Read())
        {
            CheckGroup(fields.Field == 1 ? fields.UInt64() : 0);
        }

        GroupStatus status = await cluster.Group.StatusAsync();
        reply.WriteText(1, status.Node.ToString());
        reply.WriteText(2, cluster.Node.Cluster.ToString());
        reply.WriteText(3, status.Leader?.ToString());
        reply.WriteNumber(4, status.Term.Value);
        reply.WriteNumber(5, status.Commit.Value);
        reply.WriteNumber(6, status.Applied.Value);
        reply.WriteNumber(7, status.IsReady ? 1UL : 0);
        reply.WriteText(8, status.Explain());
    }

    private async Task CheckAsync(RequestContext exchange, ProtobufFields fields, ProtobufWriter reply)
    {
        const ulong Serving = 1;
        const ulong NotServing = 2;
        string service = "";
        while (fields.Read())
        {
            service = fields.Field == 1 ? fields.String() : service;
        }

        if (service == Leader)
        {
            reply.WriteNumber(1, cluster.Group.IsLeader ? Serving : NotServing);
            return;
        }

        if (service is not ("" or Group))
        {
            throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"unknown service '{service}': expected '', '{Group}' or '{Leader}'"
            );
        }

        DefaultHttpContext context = ContextOf(exchange, default);
        using RequestContext inner = begin(context, QueryParameters.Parse(""));
        await administration.ReadyAsync(inner);
        reply.WriteNumber(1, context.Response.StatusCode == StatusCodes.Status200OK ? Serving : NotServing);
    }

    // Zero, the value of an omitted field, means the default group.
    private static void CheckGroup(ulong group)
    {
        if (group > GraftNode.DefaultGroup.Value)
        {
            throw new RequestRefusedException(
                $"unknown group {group}: a Graft server has only the default group, so omit the group field"
            );
        }
    }

    // Runs an HTTP API handler in-process as the gRPC call's caller.
    private async Task<(ulong Index, byte[] Answer)> RunAsync(
        RequestContext exchange,
        Func<RequestContext, Task> serve,
        ReadOnlyMemory<byte> body,
        string parameters,
        string? key
    )
    {
        DefaultHttpContext context = ContextOf(exchange, body);
        if (key is not null)
        {
            context.Request.Headers["Idempotency-Key"] = key;
        }

        double timeout = RpcCall.TimeoutOf(exchange.Request).TotalMilliseconds;
        string limited =
            timeout < 1
                ? parameters
                : string.Create(CultureInfo.InvariantCulture, $"{parameters}&timeout={timeout:0}ms");
        RequestContext inner = begin(context, QueryParameters.Parse(limited));

        // The response stays in memory until the client has read it, so release the memory reservation only then.
        exchange.Response.RegisterForDispose(inner);
        inner.Admit(exchange.Caller);
        await serve(inner);
        await context.Response.BodyWriter.FlushAsync(exchange.Aborted);
        _ = ulong.TryParse(context.Response.Headers["X-Graft-Index"], CultureInfo.InvariantCulture, out ulong index);
        return (index, ((MemoryStream)context.Response.Body).ToArray());
    }

    private static DefaultHttpContext ContextOf(RequestContext exchange, ReadOnlyMemory<byte> body)
    {
        var context = new DefaultHttpContext { RequestAborted = exchange.Aborted };
        context.Connection.RemoteIpAddress = exchange.Http.Connection.RemoteIpAddress;
        context.Request.Method = HttpMethods.Post;
        context.Request.ContentType = "application/json";
        context.Request.ContentLength = body.Length;
        context.Request.Body = new MemoryStream(body.ToArray(), writable: false);
        context.Response.Body = new MemoryStream();
        return context;
    }

    private static TimeSpan ReadDuration(ProtobufFields fields)
    {
        (long seconds, int nanoseconds) = (0, 0);
        while (fields.Read())
        {
            seconds = fields.Field == 1 ? unchecked((long)fields.UInt64()) : seconds;
            nanoseconds = fields.Field == 2 ? fields.Int32() : nanoseconds;
        }

        long maxSeconds = (long)SessionLifetimeMax.TotalSeconds + 1;
        return TimeSpan.FromSeconds(Math.Clamp(seconds, -1, maxSeconds))
            + TimeSpan.FromMicroseconds(nanoseconds / 1_000);
    }
}
