using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Hrana 3 over HTTP with Graft's additions for drivers: exactly-once writes, exact values, and connection state that
/// the client holds (docs/reference/driver-protocol.md).
/// </summary>
/// <remarks>
/// The additions have their own routes, because a node of an older release would ignore unknown fields, and run a write
/// without its key.
/// </remarks>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="streams">Holds the streams that have a transaction.</param>
/// <param name="logins">Authenticates requests.</param>
/// <param name="relay">Forwards requests for streams on other nodes.</param>
/// <param name="cluster">This node's view of the cluster.</param>
/// <param name="database">The database.</param>
internal sealed class DriverApi(
    HranaResources resources,
    HranaStreamRegistry streams,
    HttpLogins logins,
    HranaRelay relay,
    ClusterView cluster,
    ISqlDatabase database
)
{
    internal const string Prefix = "/v3-graft";

    private static readonly HranaJsonReader Reader = new(isForDriver: true);

    private readonly DriverSessions _sessions = new(cluster, database);

    internal IEnumerable<Route> Routes =>
        [
            HranaHttp.ProbeRoute(Prefix),
            CreateRoute($"{Prefix}/pipeline", isCursor: false),
            CreateRoute($"{Prefix}/cursor", isCursor: true),
        ];

    /// <summary>Returns whether a request is for one of these routes.</summary>
    internal static bool Serves(HttpRequest request) =>
        request.Path.StartsWithSegments(Prefix, StringComparison.Ordinal);

    private Route CreateRoute(string path, bool isCursor) =>
        new(path, RequiredPermission.Nothing)
        {
            Authenticates = true,
            Selects = DatabaseSelection.Default,
            Keys = KeyHandling.Harmless,
            Post = exchange => ServeAsync(exchange, isCursor),
        };

    private async Task ServeAsync(RequestContext exchange, bool isCursor)
    {
        try
        {
            ReadOnlyMemory<byte> body = await HranaHttp.AdmitAsync(exchange, logins);
            RequestMemoryLease lease = exchange.Memory;
            HranaPipeline pipeline = isCursor ? Reader.ReadCursor(body, lease) : Reader.ReadPipeline(body, lease);
            if (!await TryForwardAsync(exchange, body, pipeline))
            {
                await RunAsync(exchange, pipeline, isCursor);
            }
        }
        catch (Exception failure) when (!exchange.Response.HasStarted && HranaBatch.IsKnown(failure, exchange.Aborted))
        {
            int status = failure is HranaException own ? own.Status : Failures.StatusOf(failure);
            if (status == StatusCodes.Status503ServiceUnavailable)
            {
                exchange.Response.Headers[Failures.Outcome] = Failures.Rejected;
            }

            await HranaHttp.RefuseAsync(exchange, failure);
        }
    }

    private async Task RunAsync(RequestContext exchange, HranaPipeline pipeline, bool isCursor)
    {
        HttpStream stream = pipeline.Baton is { } baton
            ? streams.Take(baton, exchange.Caller, isOfDriver: true)
            : Open(HranaClient.Of(exchange), pipeline.State);
        bool isKept = false;
        streams.CountRunning(1);
        try
        {
            using var request = new DriverRequest(exchange, stream, pipeline, _sessions, resources.RequestBytesMax);
            cluster.SetServedBy(exchange);
            await (isCursor ? request.RunCursorAsync() : request.RunPipelineAsync());
            string? next = request.KeepsTransaction ? streams.NewBaton() : null;
            request.WriteEnd(isCursor, next, isLeader: cluster.Group.Leader == cluster.Node.Id);

            // The client may continue as soon as it has the response, so keep or roll back the transaction first.
            isKept = next is not null;
            await (isKept ? streams.KeepAsync(next!, stream) : stream.DisposeAsync());
            await request.SendAsync();
        }
        catch (OutOfMemoryException) when (Failures.CanRespond(exchange.Http) && pipeline.Key is not { IsUsed: true })
        {
            throw Failures.OutOfMemoryWithoutEffect();
        }
        catch (Exception failure)
            when (pipeline.Key is { IsUsed: true }
                && !exchange.Response.HasStarted
                && HranaBatch.IsKnown(failure, exchange.Aborted)
            )
        {
            // The request may have committed, so its error must not look like a refusal.
            throw new HranaException(DriverErrors.UnknownOutcome, Failures.Text(failure))
            {
                Status = StatusCodes.Status504GatewayTimeout,
            };
        }
        finally
        {
            streams.CountRunning(-1);
            await (isKept ? default : stream.DisposeAsync());
        }
    }

    private async Task<bool> TryForwardAsync(RequestContext exchange, ReadOnlyMemory<byte> body, HranaPipeline pipeline)
    {
        if (pipeline.Baton is null)
        {
            return relay.IsDraining && await relay.TryPlaceElsewhereAsync(exchange, body, logins.Policy);
        }

        try
        {
            return await relay.TryForwardAsync(exchange, body, pipeline.Baton);
        }
        catch (HranaException) when (pipeline.Key is null)
        {
            // Without a key nothing was committed, so the driver needn't try the remaining nodes.
            throw HranaStreamRegistry.Gone("the transaction's node doesn't respond; retry the transaction");
        }
    }

    private HttpStream Open(HranaClient client, string? state)
    {
        DriverState before = (state is null ? DriverState.Initial : DriverState.Decode(state))
            ?? throw new HranaException(
                HranaException.Malformed,
                "the field 'state' is invalid; send the value of the previous response unchanged"
            );
        var stream = new HttpStream(resources, client with { Driver = new DriverSettings() });
        before.CopyTo(((LibsqlConnection)stream.Stream.Connection).Memory);
        return stream;
    }
}
