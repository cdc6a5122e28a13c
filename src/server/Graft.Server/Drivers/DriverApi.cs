using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>
/// The transports of the driver protocol for one database: an upgraded connection, and <c>POST</c> requests for clients
/// behind a proxy that refuses the upgrade (docs/reference/driver-protocol.md).
/// </summary>
/// <param name="database">The database.</param>
/// <param name="resources">The node's quotas.</param>
/// <param name="logins">Authenticates requests.</param>
/// <param name="relay">Forwards requests for transactions on other nodes.</param>
/// <param name="idleSockets">Counts the node's idle sockets.</param>
/// <param name="stopping">Canceled when the node stops, or the database is dropped.</param>
internal sealed class DriverApi(
    DriverDatabase database,
    HranaResources resources,
    HttpLogins logins,
    HranaRelay relay,
    IdleSockets idleSockets,
    CancellationToken stopping
)
{
    internal const string ContentType = "application/vnd.graft.frames";

    private const string Protocol = "graft";

    private volatile bool _isAbandoned;
    private int _posts;

    internal DriverDatabase Database => database;

    internal HranaResources Resources => resources;

    internal IdleSockets IdleSockets => idleSockets;

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    internal CancellationToken Stopping => stopping;

    /// <summary>Whether a stopping node still waits for the transactions of sockets.</summary>
    internal bool MayFinishTransactions => !_isAbandoned;

    /// <summary>Whether a transaction is open, or a <c>POST</c> request may leave one open.</summary>
    internal bool HasTransactions => Volatile.Read(ref _posts) > 0 || !database.Transactions.IsEmpty;

    internal Route Route =>
        new(DriverPaths.Frames, RequiredPermission.Nothing)
        {
            Authenticates = true,
            Selects = DatabaseSelection.Default,
            Keys = KeyHandling.Harmless,
            IsStream = true,
            Get = exchange => ServeAsync(exchange, UpgradeAsync),
            Post = exchange => ServeAsync(exchange, PostAsync),
        };

    /// <summary>Returns the number of objects that decoding a request creates, for the memory budget.</summary>
    internal static long CountValues(RequestFrame request) => request.RowCount * (2L + request.ValuesPerRow);

    /// <summary>Lets a stopping node close the sockets that still have open transactions.</summary>
    internal void AbandonTransactions() => _isAbandoned = true;

    /// <summary>Runs a route's handler, and sends the errors that precede the response in Hrana's format.</summary>
    internal static async Task ServeAsync(RequestContext exchange, Func<RequestContext, Task> handler)
    {
        try
        {
            await handler(exchange);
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

    /// <summary>Checks that the credentials with which a socket was opened still grant the same access.</summary>
    /// <exception cref="RequestRefusedException">They don't, so the driver must connect again.</exception>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal async ValueTask ReauthenticateAsync(Caller caller, CancellationToken cancellationToken)
    {
        await logins.ExpectAccountsAsync(cancellationToken);
        Caller? renewed = await logins.ConfirmAsync(logins.Renew(caller), default, cancellationToken);

        // The database checks the permissions on tables, but the socket's own checks use its original caller.
        if (
            !caller.IsSameAs(renewed)
            || caller.Lacks(RequiredPermission.Reading) != renewed!.Lacks(RequiredPermission.Reading)
            || caller.Lacks(RequiredPermission.Writing) != renewed.Lacks(RequiredPermission.Writing)
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "the credentials are no longer valid, or their permissions have changed; reconnect"
            );
        }
    }

    /// <summary>
    /// Forwards a <c>POST</c> request to the node that holds its transaction, or away from a stopping node.
    /// </summary>
    /// <returns>False if this node must serve the request, which had no effect.</returns>
    /// <exception cref="HranaException">The response was lost.</exception>
    internal async Task<bool> TryForwardAsync(RequestContext exchange, ReadOnlyMemory<byte> body, NodeId? owner) =>
        owner is null
            ? relay.IsDraining && await relay.TryPlaceElsewhereAsync(exchange, body, logins.Policy)
            : await relay.TryForwardAsync(exchange, body, owner);

    /// <summary>Runs a <c>POST</c> request, and parks its connection if a transaction remains open.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="taken">The connection of the request's transaction, or null for a new one.</param>
    /// <param name="run">Runs the request, but doesn't end the response, after which the next may arrive.</param>
    internal async Task<T> RunAsync<T>(
        RequestContext exchange,
        DriverConnection? taken,
        Func<DriverConnection, ValueTask<T>> run
    )
    {
        DriverConnection connection = taken
            ?? new DriverConnection(database, HranaClient.Of(exchange)) { UsesPost = true };
        Interlocked.Increment(ref _posts);
        try
        {
            if (taken is null)
            {
                resources.DemandStreamSlot(exchange.Share);
            }

            await using (exchange.Aborted.UnsafeRegister(static own => ((DriverConnection)own!).Abort(), connection))
            {
                return await run(connection);
            }
        }
        catch
        {
            connection.Abort();
            throw;
        }
        finally
        {
            await database.Transactions.ParkAsync(connection, resources.StreamSlots);
            Interlocked.Decrement(ref _posts);
        }
    }

    private async Task UpgradeAsync(RequestContext exchange)
    {
        await HranaHttp.AuthenticateAsync(exchange, logins);

        // A socket would outlive the session of a cookie, and escape the console's restrictions on writes.
        if (exchange.Caller.Login is not null && exchange.Request.Headers.Authorization.Count == 0)
        {
            throw HranaHttp.Unauthenticated(exchange.Request);
        }

        if (
            exchange.Http.Features.Get<IHttpUpgradeFeature>() is not { IsUpgradableRequest: true } upgrade
            || !Protocol.Equals(exchange.Request.Headers.Upgrade, StringComparison.OrdinalIgnoreCase)
        )
        {
            throw new HranaException(
                HranaException.Malformed,
                $"the request lacks the header Upgrade: {Protocol}; if a proxy removes it, send the frames with POST"
            )
            {
                Status = StatusCodes.Status426UpgradeRequired,
            };
        }

        if (relay.IsDraining || stopping.IsCancellationRequested)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "this node is stopping");
        }

        // The client sends no frame before the response, so the web server can't have read one.
        Stream? polled = exchange.Http.Features.Get<PolledConnection>() is { } own ? await own.TakeOverAsync() : null;
        exchange.Response.Headers.Upgrade = Protocol;
        Stream upgraded = await upgrade.UpgradeAsync();
        exchange.Dismiss();
        await using var socket = new DriverSocket(this, exchange, polled ?? upgraded);
        await socket.RunAsync();
    }

    private async Task PostAsync(RequestContext exchange)
    {
        ReadOnlyMemory<byte> body = await HranaHttp.AdmitAsync(exchange, logins);
        RequestFrame request;
        try
        {
            request = RequestFrame.Decode(body);
        }
        catch (SqlFormatException malformed)
        {
            throw new HranaException(HranaException.Malformed, DriverErrors.Describe(malformed).Message);
        }

        exchange.Memory.TakeValues(CountValues(request));
        TransactionToken token = request.Transaction;
        try
        {
            if (await TryForwardAsync(exchange, body, token.IsOpen ? token.Node : null))
            {
                return;
            }
        }
        catch (HranaException) when (token.IsOpen && !exchange.Response.HasStarted)
        {
            // The transaction's node doesn't respond. The handler looks up a commit, and reports the loss.
        }

        HttpResponse response = exchange.Response;
        var writer = new FrameWriter(response.Body, resources, exchange.Share)
        {
            OnLastFrame = bytes =>
            {
                if (!response.HasStarted)
                {
                    response.ContentLength = bytes;
                }
            },
        };
        response.ContentType = ContentType;

        // nginx would otherwise hold back the keep-alive frames.
        response.Headers["X-Accel-Buffering"] = "no";
        CancellationToken aborted = exchange.Aborted;
        TimeSpan interval = FrameWriter.KeepAliveInterval;
        await using ITimer timer = Time.CreateTimer(_ => writer.KeepAlive(aborted), null, interval, interval);
        writer.Begin();
        try
        {
            ResponseFrame last = await RunAsync(
                exchange,
                database.Transactions.Take(token, exchange.Caller),
                connection => DriverHandler.HandleAsync(connection, request, writer)
            );
            await writer.SendAsync(last, aborted);
        }
        catch (Exception failure) when (failure is not HranaException && Failures.IsKnown(failure))
        {
            // The request was aborted and may have committed, so its error must not look like a refusal.
            exchange.Http.Abort();
        }
        finally
        {
            await writer.EndAsync();
        }
    }
}
