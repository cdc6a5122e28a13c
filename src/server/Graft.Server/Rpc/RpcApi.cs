using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Graft.Grpc;
using Grpc.Health.V1;
using Microsoft.AspNetCore.Http;
using Duration = Google.Protobuf.WellKnownTypes.Duration;
using ServingStatus = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;
using V1 = Graft.Grpc.V1;

namespace Graft.Server;

/// <summary>
/// Serves the <c>graft.v1.Group</c> service of <c>graft.proto</c>, and gRPC health checks. Commands and queries are
/// HTTP API request bodies and use the same handlers, so permissions, limits and responses are identical.
/// </summary>
internal sealed class RpcApi(
    ClusterView cluster,
    DataApi data,
    AdministrationApi administration,
    OutcomeApi outcomes,
    Func<HttpContext, QueryParameters, RequestContext> begin
)
{
    internal const string StatusPath = "/graft.v1.Group/GetStatus";

    private static readonly TimeSpan SessionLifetimeMax = TimeSpan.FromDays(365);

    internal Route[] Routes =>
        [
            RouteOf(Group, "OpenSession", RequiredPermission.Writing, V1.OpenSessionRequest.Parser, OpenSessionAsync),
            RouteOf(Group, "Write", RequiredPermission.Writing, V1.WriteRequest.Parser, WriteAsync),
            RouteOf(Group, "Resolve", RequiredPermission.Writing, V1.ResolveRequest.Parser, ResolveAsync),
            RouteOf(Group, "Read", RequiredPermission.Reading, V1.ReadRequest.Parser, ReadAsync),
            RouteOf(Group, "GetStatus", RequiredPermission.Login, V1.GetStatusRequest.Parser, GetStatusAsync),
            RouteOf(Health.Descriptor, "Check", RequiredPermission.Nothing, HealthCheckRequest.Parser, CheckAsync),
        ];

    internal static ServiceDescriptor Group => V1.Group.Descriptor;

    /// <summary>Returns whether a path may be that of a gRPC method, without initializing any generated code.</summary>
    internal static bool IsAt(string path) =>
        path.StartsWith("/graft.v1.", StringComparison.Ordinal) || path.StartsWith("/grpc.", StringComparison.Ordinal);

    private static Route RouteOf<TRequest>(
        ServiceDescriptor service,
        string method,
        RequiredPermission needs,
        MessageParser<TRequest> parser,
        Func<RequestContext, TRequest, Task<IMessage>> handler
    )
        where TRequest : IMessage<TRequest>
    {
        // Retained unknown fields would take many times the memory that was reserved for the request body.
        MessageParser<TRequest> discarding = parser.WithDiscardUnknownFields(true);
        bool isReading = needs != RequiredPermission.Writing;
        return new Route($"/{service.FullName}/{service.FindMethodByName(method).Name}", needs)
        {
            Selects = DatabaseSelection.Default,
            Post = exchange => RpcCall.ServeAsync(exchange, discarding, handler, isReading),
            Keys = KeyHandling.ByHandler,
            PostReads = isReading,
        };
    }

    private async Task<IMessage> OpenSessionAsync(RequestContext exchange, V1.OpenSessionRequest request)
    {
        CheckGroup(request.Group);
        TimeSpan lifetime = ToTimeSpan(request.Lifetime) ?? GroupMessages.DefaultSessionLifetime;
        if (lifetime <= TimeSpan.Zero || lifetime > SessionLifetimeMax)
        {
            throw new RequestRefusedException("the session lifetime must be positive and at most one year");
        }

        ulong session = await cluster.Group.Sessions.OpenForAsync(exchange.Caller.AccountName, lifetime);
        return new V1.OpenSessionResponse { Session = session };
    }

    private async Task<IMessage> WriteAsync(RequestContext exchange, V1.WriteRequest request)
    {
        CheckGroup(request.Group);
        GroupMessages.Validate(request);
        string? key = request.Idempotent
            ? null
            : string.Create(CultureInfo.InvariantCulture, $"{request.Session}/{request.Number}");
        (ulong index, ByteString answer) = await RunAsync(
            exchange,
            data.ExecuteAsync,
            SqlRouteOptions.Execute,
            request.Command.Memory,
            "",
            key
        );
        return new V1.WriteResponse { Index = index, Answer = answer };
    }

    private async Task<IMessage> ResolveAsync(RequestContext exchange, V1.ResolveRequest request)
    {
        CheckGroup(request.Group);
        GroupMessages.Validate(request);
        try
        {
            WriteOutcome outcome = await outcomes.ResolveAsync(
                exchange,
                new WriteId(default, request.Session, request.Number),
                RpcCall.TimeoutOf(exchange.Request)
            );
            var body = new MeteredBuffer();
            if (outcome.Answer is { } answer)
            {
                var form = new AnswerForm { HasRqliteTyping = cluster.Options.RqliteTyping };
                new AnswerWriter(body, form).Write(answer, statements: null, isAllOrNothing: false);
            }

            return new V1.ResolveResponse
            {
                Done = true,
                Index = outcome.Index ?? 0,
                Answer = UnsafeByteOperations.UnsafeWrap(body.WrittenMemory),
            };
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            // The write wasn't applied and never will be.
            return new V1.ResolveResponse();
        }
    }

    private async Task<IMessage> ReadAsync(RequestContext exchange, V1.ReadRequest request)
    {
        CheckGroup(request.Group);
        TimeSpan age = ToTimeSpan(request.MaxAge) ?? TimeSpan.Zero;
        V1.Consistency consistency =
            request.Consistency == V1.Consistency.Unspecified ? V1.Consistency.Linearizable : request.Consistency;

        // The HTTP API treats a freshness of zero as unlimited, so a zero age maps to a linearizable read.
        string level = consistency switch
        {
            V1.Consistency.Linearizable => "level=linearizable",
            V1.Consistency.Lease => "level=weak",
            V1.Consistency.Bounded when age <= TimeSpan.Zero => "level=linearizable",
            V1.Consistency.Bounded => string.Create(
                CultureInfo.InvariantCulture,
                $"level=none&freshness={age.TotalMicroseconds:0}us"
            ),
            V1.Consistency.AtLeast =>
                $"min_index={new DatabaseIndex(request.Group == 0 ? null : cluster.NamedGroup, new(request.AtLeast))}",
            V1.Consistency.Local => "level=none",
            _ => throw new RequestRefusedException($"unknown read consistency {consistency}"),
        };
        (ulong index, ByteString answer) = await RunAsync(
            exchange,
            data.QueryAsync,
            SqlRouteOptions.Query,
            request.Query.Memory,
            level,
            key: null
        );
        return new V1.ReadResponse
        {
            Answer = answer,
            Index = index,
            Consistency = consistency,
        };
    }

    private async Task<IMessage> GetStatusAsync(RequestContext exchange, V1.GetStatusRequest request)
    {
        CheckGroup(request.Group);
        return GroupMessages.StatusOf(cluster.Node, await cluster.Group.StatusAsync());
    }

    private async Task<IMessage> CheckAsync(RequestContext exchange, HealthCheckRequest request)
    {
        bool serves;
        if (request.Service == HealthService.Leader)
        {
            serves = cluster.Group.IsLeader;
        }
        else if (request.Service.Length == 0 || request.Service == Group.FullName)
        {
            serves = await administration.FindObstacleAsync(exchange.Aborted) is null;
        }
        else
        {
            throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"unknown service '{request.Service}': expected '', '{Group.FullName}' or '{HealthService.Leader}'"
            );
        }

        return new HealthCheckResponse { Status = serves ? ServingStatus.Serving : ServingStatus.NotServing };
    }

    // Zero, the value of an omitted field, means the selected database.
    private void CheckGroup(ulong group)
    {
        if (group != 0 && group != cluster.Group.Id.Value)
        {
            throw new RequestRefusedException(
                $"unknown group {group}: omit the group field, and select a database with the metadata x-namespace"
            );
        }
    }

    // Runs an HTTP API handler in-process as the gRPC call's caller.
    private async Task<(ulong Index, ByteString Answer)> RunAsync(
        RequestContext exchange,
        Func<RequestContext, Task> serve,
        OptionTable options,
        ReadOnlyMemory<byte> body,
        string parameters,
        string? key
    )
    {
        DefaultHttpContext context = ContextOf(exchange);
        if (key is not null)
        {
            context.Request.Headers[IdempotencyKey.Header] = key;
        }

        double timeout = RpcCall.TimeoutOf(exchange.Request).TotalMilliseconds;
        string limited =
            timeout < 1
                ? parameters
                : string.Create(CultureInfo.InvariantCulture, $"{parameters}&timeout={timeout:0}ms");
        QueryParameters parsed = QueryParameters.Parse(limited, options);
        RequestContext inner = parsed.Refusal is { } refusal ? throw refusal : begin(context, parsed);
        inner.Call = (exchange, body);

        // The response stays in memory until the client has read it, so release the memory reservation only then.
        exchange.Response.RegisterForDispose(inner);
        inner.Admit(exchange.Caller);
        await serve(inner);
        await context.Response.BodyWriter.FlushAsync(exchange.Aborted);
        ulong index = DatabaseIndex.Parse(context.Response.Headers[DatabaseIndex.Header].ToString())?.Index.Value ?? 0;
        return (index, UnsafeByteOperations.UnsafeWrap(((ResponseBody)context.Response.Body).Buffer.WrittenMemory));
    }

    private static DefaultHttpContext ContextOf(RequestContext exchange)
    {
        var context = new DefaultHttpContext { RequestAborted = exchange.Aborted };
        context.Connection.RemoteIpAddress = exchange.Http.Connection.RemoteIpAddress;
        context.Request.Method = HttpMethods.Post;
        context.Request.ContentType = "application/json";
        context.Response.Body = new ResponseBody();
        return context;
    }

    // Duration.ToTimeSpan throws for a value that is out of range. Clamp the value instead.
    private static TimeSpan? ToTimeSpan(Duration? duration) =>
        duration is null
            ? null
            : TimeSpan.FromSeconds(Math.Clamp(duration.Seconds, -1, (long)SessionLifetimeMax.TotalSeconds + 1))
                + TimeSpan.FromMicroseconds(duration.Nanos / 1_000);
}
