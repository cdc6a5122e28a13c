using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Rejects libSQL's embedded replicas with responses whose text the client shows to its user.</summary>
/// <remarks>
/// The client's behavior is defined by <c>libsql/src/sync.rs</c> and <c>libsql/src/database/builder.rs</c> in
/// tursodatabase/libsql. An export must never succeed, because the client would store the body as its database.
/// </remarks>
internal static class EmbeddedReplicas
{
    /// <summary>The path of the gRPC-Web service through which older clients replicate.</summary>
    internal const string CallPrefix = "/wal_log.ReplicationLog/";

    private const string Unsupported =
        "embedded replicas are not supported by Graft; remove syncUrl, and set url to the address of a node";

    // The client discards the text of a failed /info, and doesn't request an export if its local file exists. Its JSON
    // error does quote a value of the wrong type. A parser that keeps the last duplicate continues to /export/1.
    private const string Info = $$"""{"current_generation":"{{Unsupported}}","current_generation":1}""";

    internal static IEnumerable<Route> Routes =>
        [
            new Route("/info", RequiredPermission.Nothing)
            {
                Get = static exchange => HttpText.WriteAsync(exchange.Http, Info, "application/json; charset=utf-8"),
            },
            new Route("/export/", RequiredPermission.Nothing, IsPrefix: true)
            {
                Get = static _ => throw new RequestRefusedException(Unsupported),
            },
            new Route("/sync/", RequiredPermission.Nothing, IsPrefix: true)
            {
                Keys = KeyHandling.Harmless,
                Get = RejectFramesAsync,
                Post = RejectFramesAsync,
            },
            new Route(CallPrefix, RequiredPermission.Nothing, IsPrefix: true)
            {
                Keys = KeyHandling.Harmless,
                Post = RejectCallAsync,
            },
        ];

    // The client takes status 400 for the end of a generation, and retries after a 5xx status.
    private static Task RejectFramesAsync(RequestContext exchange) =>
        throw new RequestRefusedException(StatusCodes.Status404NotFound, Unsupported);

    // Status 12 is UNIMPLEMENTED.
    private static Task RejectCallAsync(RequestContext exchange)
    {
        Failures.EndConnection(exchange.Http);
        exchange.Response.ContentType = "application/grpc-web+proto";
        exchange.Response.Headers.GrpcStatus = "12";
        exchange.Response.Headers.GrpcMessage = Unsupported;
        return Task.CompletedTask;
    }
}
