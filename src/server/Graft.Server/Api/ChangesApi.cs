using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary><c>GET /api/v1/changes</c> streams row changes as JSON lines or as server-sent events.</summary>
/// <param name="cluster">This node's view of the cluster.</param>
/// <param name="database">The database.</param>
/// <param name="logins">Revalidates credentials while a stream runs.</param>
/// <param name="slots">The node's limits on streams.</param>
/// <param name="stopping">Canceled when the server stops.</param>
internal sealed class ChangesApi(
    ClusterView cluster,
    ISqlDatabase database,
    HttpLogins logins,
    ChangeStreamSlots slots,
    CancellationToken stopping
)
{
    internal const int TablesMax = 256;

    /// <summary>Returns the state machine if this node can serve row changes.</summary>
    /// <exception cref="RequestRefusedException">The node or the cluster doesn't support row changes.</exception>
    internal SqliteStateMachine RequireSupport()
    {
        if (cluster.HasApplication || database.Machine is not { } machine)
        {
            throw new RequestRefusedException(
                StatusCodes.Status501NotImplemented,
                cluster.HasApplication
                    ? "row changes aren't available under graft run, which replicates pages and sees no rows"
                    : "row changes aren't available: this cluster's state machine is not a SQL database"
            );
        }

        return cluster.Group.Members.Find(cluster.Node.Id) is { IsWitness: true }
            ? throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "this node is a witness and stores no rows; use another node"
            )
            : machine;
    }

    internal async Task ServeAsync(RequestContext exchange)
    {
        RequireSupport();
        bool isEventStream = EventSourceRetry.AppliesTo(exchange.Request);
        ChangeEventId? lastEvent = isEventStream ? ReadLastEventId(exchange.Request) : null;
        ChangeStreamOptions options = ReadOptions(exchange, lastEvent);
        string share = exchange.Share;
        if (!slots.TryReserve(share))
        {
            await RefuseAsync(
                exchange,
                ChangeFailure.Unavailable("too many streams of row changes are open; retry later")
            );
            return;
        }

        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted, stopping);
            ChangeFailure? failure = await StreamAsync(exchange, options, lastEvent, either.Token);

            // A browser can't read the error and start over, so a subscriber that accepts copies gets a new one.
            if (failure is { Status: StatusCodes.Status410Gone } && lastEvent is not null && options.IncludeRows)
            {
                failure = await StreamAsync(exchange, options with { From = null }, lastEvent: null, either.Token);
            }

            await (failure is null ? Task.CompletedTask : RefuseAsync(exchange, failure));
        }
        finally
        {
            slots.Release(share);
        }
    }

    private static ChangeEventId? ReadLastEventId(HttpRequest request) =>
        request.Headers["Last-Event-ID"].ToString() is { Length: > 0 } text
            ? ChangeEventId.Parse(text)
                ?? throw new RequestRefusedException("Last-Event-ID is not the ID of an event of this stream")
            : null;

    private static ChangeStreamOptions ReadOptions(RequestContext exchange, ChangeEventId? lastEvent)
    {
        string[] tables = [.. exchange.Parameters.All("table")];
        if (tables.Length > TablesMax || tables.Contains("", StringComparer.Ordinal))
        {
            throw new RequestRefusedException(
                $"name each table in its own parameter, as in table=orders&table=items, and at most {TablesMax} tables"
            );
        }

        return new ChangeStreamOptions
        {
            // A browser reconnects with the original URL, so the header takes precedence.
            From = lastEvent?.Position ?? exchange.Parameters.Count("from"),
            Tables = tables,
            IncludeRows = exchange.Parameters.Has("rows"),
            User = exchange.Caller.AccountName,
            AllowsMissingTables = lastEvent is not null,
        };
    }

    private static Task RefuseAsync(RequestContext exchange, ChangeFailure failure)
    {
        if (failure.IsTransient && EventSourceRetry.AppliesTo(exchange.Request))
        {
            return EventSourceRetry.RespondAsync(exchange.Http, failure.Message);
        }

        exchange.Response.StatusCode = failure.Status;
        return exchange.RespondJsonAsync(failure.Write);
    }

    // Returns the failure if the stream couldn't start, in which case nothing was sent.
    private async Task<ChangeFailure?> StreamAsync(
        RequestContext exchange,
        ChangeStreamOptions options,
        ChangeEventId? lastEvent,
        CancellationToken cancellation
    )
    {
        ValueEncoding encoding =
            exchange.Parameters.Find("typing") == "rqlite" ? ValueEncoding.Dialect : ValueEncoding.Lossless;
        await using ChangeSubscription subscription = database.Subscribe(options);
        IReadOnlyList<RowChange> first;
        try
        {
            if (lastEvent is { Count: > 0, Transaction: var interrupted })
            {
                // The client has received changes of this transaction, which a recovery may have removed since.
                await using ChangeSubscription check = database.Subscribe(options with { From = interrupted });
                await check.NextAsync(TimeSpan.Zero, cancellation);
            }

            first = await subscription.NextAsync(TimeSpan.Zero, cancellation);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return ChangeFailure.Unavailable("this node is stopping");
        }
        catch (GraftException exception)
        {
            ChangeFailure failure = ChangeFailure.Of(exception);
            return failure.IsTransient ? failure with { Message = cluster.Names.In(failure.Message) } : failure;
        }

        bool isEventStream = EventSourceRetry.AppliesTo(exchange.Request);
        exchange.Response.ContentType = isEventStream ? EventSourceRetry.ContentType : "application/x-ndjson";

        // Keep proxies from compressing or buffering the stream. The second header is nginx's.
        exchange.SetHeader("Cache-Control", "no-store, no-transform");
        exchange.SetHeader("X-Accel-Buffering", "no");
        var writer = new ChangeWriter(
            isEventStream,
            encoding,
            options.IncludeRows,
            lastEvent ?? new ChangeEventId(subscription.Start ?? 0)
        );
        var stream = new ChangeStream(subscription, writer, exchange.Response.BodyWriter, TimeProvider.System)
        {
            Authorize = () => Authorize(exchange.Caller, options, writer),
            LargeRows = (slots.LargeRows, exchange.Share),
        };
        if (!await stream.RunAsync(first, cancellation))
        {
            exchange.Http.Abort();
        }

        return null;
    }

    // The database checks the permissions on tables for each page, but doesn't know the credentials.
    private ChangeFailure? Authorize(Caller caller, ChangeStreamOptions options, ChangeWriter writer)
    {
        try
        {
            if (logins.Renew(caller) is not { } renewed)
            {
                return new ChangeFailure(
                    StatusCodes.Status401Unauthorized,
                    "unauthorized",
                    "the credentials are no longer valid"
                );
            }

            writer.IsRepeatable = options.Tables.Count > 0 || renewed.UserOfReads is null;
            return logins.IsDropped ? ChangeFailure.Dropped : null;
        }
        catch (OverloadedException stale)
        {
            return ChangeFailure.Of(stale);
        }
    }
}
