using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Hrana over HTTP: request pipelines and cursors.</summary>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="streams">Holds streams between requests.</param>
/// <param name="logins">Authenticates requests.</param>
/// <param name="relay">Forwards requests for streams on other nodes.</param>
/// <param name="cluster">This node's view of the cluster.</param>
/// <param name="claims">Refuses repeated idempotency keys.</param>
internal sealed class HranaHttp(
    HranaResources resources,
    HranaStreamRegistry streams,
    HttpLogins logins,
    HranaRelay relay,
    ClusterView cluster,
    KeyClaims claims
)
{
    /// <summary>The number of bytes that a cursor collects before it sends them.</summary>
    internal const int SentAtOnce = 64 * 1024;

    private static readonly HranaJsonReader Json = new();
    private static readonly HranaProtobufReader Protobuf = new();

    /// <summary>
    /// The protocol's routes. They do their own authentication, because clients probe for the newest version without
    /// credentials and expect errors in Hrana's format.
    /// </summary>
    internal IEnumerable<Route> Routes =>
        [
            ProbeRoute("/v1"),
            ProbeRoute("/v2"),
            ProbeRoute("/v3"),
            ProbeRoute("/v3-protobuf"),
            Single("/v1/execute", HranaKind.Execute),
            Single("/v1/batch", HranaKind.Batch),
            Running("/v2/pipeline", isProtobuf: false, isCursor: false),
            Running("/v3/pipeline", isProtobuf: false, isCursor: false),
            Running("/v3/cursor", isProtobuf: false, isCursor: true),
            Running("/v3-protobuf/pipeline", isProtobuf: true, isCursor: false),
            Running("/v3-protobuf/cursor", isProtobuf: true, isCursor: true),
        ];

    // libSQL clients can send only a token, whereas a driver can also send a password.
    internal static HranaException Unauthenticated(HttpRequest request) =>
        new(
            "AUTH_FAILED",
            DriverPaths.Match(request)
                ? HttpLogins.Explain(request)
                : "authentication required: send a valid token in the header Authorization: Bearer TOKEN"
        )
        {
            Status = StatusCodes.Status401Unauthorized,
        };

    internal static Route ProbeRoute(string path) =>
        new(path, RequiredPermission.Nothing)
        {
            Get = static exchange => exchange.RespondAsync(StatusCodes.Status200OK, "Hrana, libSQL's protocol"),
        };

    private Route Running(string path, bool isProtobuf, bool isCursor) =>
        new(path, RequiredPermission.Nothing)
        {
            Authenticates = true,
            Selects = DatabaseSelection.Default,
            Keys = KeyHandling.ByHandler,
            Post = exchange => RunAsync(exchange, isProtobuf, isCursor),
        };

    private Route Single(string path, HranaKind kind) =>
        new(path, RequiredPermission.Nothing)
        {
            Authenticates = true,
            Selects = DatabaseSelection.Default,
            Keys = KeyHandling.ByHandler,
            Post = exchange => RunSingleAsync(exchange, kind),
        };

    /// <summary>Authenticates a request, and returns its body.</summary>
    internal static async ValueTask<ReadOnlyMemory<byte>> AdmitAsync(RequestContext exchange, HttpLogins logins)
    {
        await AuthenticateAsync(exchange, logins);
        return await exchange.ReadBodyAsync();
    }

    /// <summary>Authenticates a request, or throws.</summary>
    internal static async ValueTask AuthenticateAsync(RequestContext exchange, HttpLogins logins) =>
        exchange.Admit(
            (exchange.Database is { } named ? named.Caller : await logins.IdentifyAsync(exchange.Http))
                ?? throw Unauthenticated(exchange.Request)
        );

    // Version 1 has no streams over HTTP, so each request gets a new connection.
    private async Task RunSingleAsync(RequestContext exchange, HranaKind kind)
    {
        using var output = new PooledBufferWriter();
        using var writer = new HranaJsonWriter(output, isSocket: false) { IsSingle = true };
        HranaRequest? parsed = null;
        try
        {
            ReadOnlyMemory<byte> body = await AdmitAsync(exchange, logins);
            var client = HranaClient.Of(exchange);
            HranaRequest request = parsed = HranaJsonReader.ReadSingle(body, kind, exchange.Memory);
            if (IdempotencyKey.KeepForWrite(exchange, () => request.MayWrite(hasState: false)))
            {
                await claims.ClaimAsync(exchange, HranaDigest.Of(request));
            }

            cluster.SetServedBy(exchange);
            await using (var stream = new HttpStream(resources, client))
            {
                stream.Stream.IsClosing = true;
                await stream.RespondAsync(request, writer, exchange.Aborted);
            }

            exchange.Response.StatusCode = StatusOf(writer.SingleError);
            await exchange.RespondLargeAsync(output, writer.ContentType);
        }
        catch (Exception failure) when (!exchange.Response.HasStarted && HranaBatch.IsKnown(failure, exchange.Aborted))
        {
            await RefuseAsync(exchange, failure);
        }
        catch (OutOfMemoryException)
            when (Failures.CanRespond(exchange.Http) && parsed?.MayWrite(hasState: false) != true)
        {
            await RefuseAsync(exchange, Failures.OutOfMemoryWithoutEffect());
        }
    }

    /// <summary>Returns the HTTP status for an error that replaces a whole response.</summary>
    internal static int StatusOf(HranaError? error) =>
        error?.Code switch
        {
            null => StatusCodes.Status200OK,
            "SQLITE_AUTH" => StatusCodes.Status403Forbidden,
            "SQLITE_BUSY" or "STREAM_TOO_MANY" => StatusCodes.Status503ServiceUnavailable,
            "OUTCOME_UNKNOWN" => StatusCodes.Status504GatewayTimeout,
            "INTERNAL_ERROR" => StatusCodes.Status500InternalServerError,
            _ => StatusCodes.Status400BadRequest,
        };

    private async Task RunAsync(RequestContext exchange, bool isProtobuf, bool isCursor)
    {
        using var output = new PooledBufferWriter();
        HranaPipeline? parsed = null;
        try
        {
            ReadOnlyMemory<byte> body = await AdmitAsync(exchange, logins);
            var client = HranaClient.Of(exchange);
            IHranaReader reader = isProtobuf ? Protobuf : Json;
            HranaPipeline pipeline = parsed = isCursor
                ? reader.ReadCursor(body, exchange.Memory)
                : reader.ReadPipeline(body, exchange.Memory);
            bool staysOpen = pipeline.Requests is not [.., { Kind: HranaKind.CloseStream }];
            if (
                staysOpen
                && relay.IsDraining
                && (
                    pipeline.Baton is null
                    || PortableState.Read(pipeline.Baton, streams.UserOf(client.Caller)) is not null
                )
                && await relay.TryPlaceElsewhereAsync(exchange, body, logins.Policy)
            )
            {
                return;
            }

            using HranaWriter writer = isProtobuf
                ? new HranaProtobufWriter(output, isSocket: false)
                : new HranaJsonWriter(output, isSocket: false);
            bool hasState = IdempotencyKey.IsIn(exchange) && !IsStateless(pipeline.Baton, client);
            bool hasKey = IdempotencyKey.KeepForWrite(exchange, () => pipeline.MayWrite(hasState));
            if (hasKey && !hasState)
            {
                await claims.ClaimAsync(exchange, HranaDigest.Of(pipeline.Requests));
            }

            if (await relay.TryForwardAsync(exchange, body, HranaStreamRegistry.OwnerOf(pipeline.Baton)))
            {
                return;
            }

            int running = staysOpen ? 1 : 0;
            streams.CountRunning(running);
            try
            {
                await RunHereAsync(exchange, client, pipeline, writer, isCursor, mustClaim: hasKey && hasState);
            }
            finally
            {
                streams.CountRunning(-running);
            }
        }
        catch (Exception failure) when (!exchange.Response.HasStarted && HranaBatch.IsKnown(failure, exchange.Aborted))
        {
            await RefuseAsync(exchange, failure);
        }
        catch (OutOfMemoryException)
            when (Failures.CanRespond(exchange.Http) && parsed?.MayWrite(hasState: parsed.Baton is not null) != true)
        {
            await RefuseAsync(exchange, Failures.OutOfMemoryWithoutEffect());
        }
    }

    private async Task RunHereAsync(
        RequestContext exchange,
        HranaClient client,
        HranaPipeline pipeline,
        HranaWriter writer,
        bool isCursor,
        bool mustClaim
    )
    {
        HttpStream stream;
        try
        {
            stream = await FindStreamAsync(pipeline.Baton, client, exchange.Aborted);
        }
        catch (HranaException exception)
            when (exception.Status == StatusCodes.Status410Gone && KeepsLostStreams(exchange))
        {
            EndStream(HranaError.Of(exception), pipeline, isCursor, writer);
            await exchange.RespondLargeAsync(writer.Output, writer.ContentType);
            return;
        }

        // Claim only now, so that a request for an expired stream doesn't use up its key.
        if (mustClaim)
        {
            await ClaimAsync(exchange, stream, pipeline.Baton!);
        }

        cluster.SetServedBy(exchange);
        if (isCursor)
        {
            await SendCursorAsync(exchange, stream, pipeline.Requests[0], writer);
            return;
        }

        await RunAsync(stream, pipeline.Requests, writer, exchange.Aborted);
        await exchange.RespondLargeAsync(writer.Output, writer.ContentType);
    }

    private async ValueTask ClaimAsync(RequestContext exchange, HttpStream stream, string baton)
    {
        try
        {
            // No digest, because a retry in a new stream must send different requests to restore the state.
            await claims.ClaimAsync(exchange, digest: 0);
        }
        catch
        {
            // Nothing has run, and an error response has no new baton.
            await streams.KeepAsync(baton, stream);
            throw;
        }
    }

    private bool IsStateless(string? baton, HranaClient client) =>
        baton is null
        || PortableState.Read(baton, streams.UserOf(client.Caller)) is not null
        || streams.IsReplaceable(baton);

    // The Rust client reads a response only if the status is 200, and drops a baton only if the response contains no
    // baton. Given an error status, that client would resend an expired baton forever.
    private static bool KeepsLostStreams(RequestContext exchange)
    {
        string version = exchange.Request.Headers["X-Libsql-Client-Version"].ToString();
        return version.StartsWith("libsql-remote-", StringComparison.Ordinal)
            && !version.StartsWith("libsql-remote-go-", StringComparison.Ordinal);
    }

    private static void EndStream(HranaError error, HranaPipeline pipeline, bool isCursor, HranaWriter writer)
    {
        if (isCursor)
        {
            writer.WriteCursor(null);
            writer.WriteCursorEntry(new HranaEntry(0, StepOutcome.Failed(error), HranaEntry.End));
            return;
        }

        writer.BeginPipeline();
        foreach (HranaRequest _ in pipeline.Requests)
        {
            writer.WriteError(error, 0);
        }

        writer.EndPipeline(null);
    }

    private async ValueTask<HttpStream> FindStreamAsync(
        string? baton,
        HranaClient client,
        CancellationToken cancellation
    )
    {
        if (baton is null)
        {
            return new HttpStream(resources, client);
        }

        if (PortableState.Read(baton, streams.UserOf(client.Caller)) is { } numbers)
        {
            return new HttpStream(resources, client, numbers);
        }

        try
        {
            return await streams.TakeAsync(baton, client.Caller, cancellation);
        }
        catch (HranaException exception)
            when (exception.Status == StatusCodes.Status410Gone && streams.IsReplaceable(baton))
        {
            return new HttpStream(resources, client, PortableState.Lost);
        }
    }

    // A stream without state isn't kept, so the client can continue on another node or hours later.
    private async ValueTask RunAsync(
        HttpStream stream,
        IReadOnlyList<HranaRequest> requests,
        HranaWriter writer,
        CancellationToken cancellation
    )
    {
        bool isKept = false;
        try
        {
            writer.BeginPipeline();
            foreach ((int at, HranaRequest request) in requests.Index())
            {
                stream.Stream.IsClosing = requests.ElementAtOrDefault(at + 1) is { Kind: HranaKind.CloseStream };
                await stream.RespondAsync(request, writer, cancellation);
            }

            PortableState? portable = stream.Portable;
            isKept = !stream.IsClosed && portable is null;
            string? baton = stream.IsClosed
                ? null
                : portable?.ToBaton(streams.UserOf(stream.Client.Caller)) ?? streams.NewBaton();
            writer.EndPipeline(baton);
            if (isKept)
            {
                await streams.KeepAsync(baton!, stream);
            }
        }
        finally
        {
            if (!isKept)
            {
                await stream.DisposeAsync();
            }
        }
    }

    // The client receives the baton before the steps have run. A request that uses the baton before the client has read
    // this whole response waits for the cursor to finish.
    private async Task SendCursorAsync(
        RequestContext exchange,
        HttpStream stream,
        HranaRequest request,
        HranaWriter writer
    )
    {
        bool isKept = false;
        string? newBaton = null;
        try
        {
            HranaRequest resolved = stream.Resolve(request);
            PortableState? portable = stream.Portable;
            bool isReplaceable = portable is { Pragmas: PragmaFlags.None } && resolved.Steps.All(LeavesNumbers);
            if (portable is null || !resolved.Steps.All(OnlyReads))
            {
                newBaton = streams.NewBaton(isReplaceable);
                streams.BeginCursor(newBaton);
            }

            string baton = newBaton ?? portable!.Value.ToBaton(streams.UserOf(exchange.Caller));
            await SendCursorAsync(exchange, stream, resolved.Steps, writer, baton);
            if (newBaton is not null)
            {
                isKept = true;
                await streams.KeepAsync(newBaton, stream);
            }
        }
        finally
        {
            if (!isKept)
            {
                await stream.DisposeAsync();
            }

            if (newBaton is not null)
            {
                streams.EndCursor(newBaton);
            }
        }
    }

    private static bool OnlyReads(HranaStep step) => ScanOf(step) is { Count: 1, Info.Kind: StatementKind.Read };

    // An autocommit write leaves only the changed row count and the last rowid in the stream's state.
    private static bool LeavesNumbers(HranaStep step) =>
        ScanOf(step)
            is { Count: 1, Info: { IsControl: false, CreatesTemporary: false, Kind: not StatementKind.Pragma } };

    private static StatementScan ScanOf(HranaStep step) =>
        StatementScan.Of(step.Statement.Text.Sql.GetValueOrDefault().Span);

    private static async Task SendCursorAsync(
        RequestContext exchange,
        HttpStream stream,
        IReadOnlyList<HranaStep> steps,
        HranaWriter writer,
        string baton
    )
    {
        exchange.Response.ContentType = writer.ContentType;
        writer.WriteCursor(baton);
        long sent = 0;
        await foreach (HranaEntry entry in stream.Stream.StreamAsync(steps, exchange.Aborted))
        {
            writer.WriteCursorEntry(entry);
            if (writer.Output.WrittenCount - sent >= SentAtOnce)
            {
                await writer.Output.SendAsync(exchange.Response.BodyWriter, exchange.Aborted);
                sent = writer.Output.WrittenCount;
            }
        }

        await writer.Output.SendAsync(exchange.Response.BodyWriter, exchange.Aborted);
    }

    // Clients read error messages only from JSON, and compare the content type exactly.
    internal static async Task RefuseAsync(RequestContext exchange, Exception failure)
    {
        using var output = new PooledBufferWriter();
        using var writer = new HranaJsonWriter(output, isSocket: false);
        failure = Failures.WithKeyOf(exchange.Request, failure);
        writer.WriteError(HranaError.Of(failure));
        exchange.Response.StatusCode = failure is HranaException own ? own.Status : Failures.StatusOf(failure);
        if (exchange.Response.StatusCode == StatusCodes.Status401Unauthorized)
        {
            exchange.Response.Headers.Append("WWW-Authenticate", "Bearer realm=\"graft\"");
        }

        await exchange.RespondLargeAsync(output, writer.ContentType);
    }
}
