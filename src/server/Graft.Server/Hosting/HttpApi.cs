using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The HTTP API: routes requests to their handlers and turns failures into responses.</summary>
internal sealed class HttpApi : IAsyncDisposable
{
    private readonly ServerOptions _options;
    private readonly RequestGate _gate;
    private readonly Route[] _routes;
    private readonly ApiServices _services;
    private readonly HttpLogins _logins;
    private readonly NodeNameTable _names;
    private readonly DatabaseResolver _resolver;
    private readonly ConsolePage? _console;
    private readonly RequestAudit _audit;

    internal HttpApi(
        ServerOptions options,
        ClusterView cluster,
        ISqlDatabase database,
        Alarms alarms,
        RequestGate gate,
        HttpLogins logins,
        ConsoleParts console,
        ServerParts parts
    )
    {
        (_options, _gate, _logins, _console) = (options, gate, logins, console.Page);
        _services = new ApiServices(options, cluster, database, alarms, logins, console.Timeline, parts, gate.Closing);
        gate.CountStreams = () => _services.ChangeSlots.Count + _services.IdleSockets.Count;
        _routes = [.. _services.Default.Routes, .. RouteTable.ForNode(_services, console)];
        _services.Routes = _routes;
        _resolver = new DatabaseResolver(_services, gate);
        cluster.Node.Runtime.Callbacks.ServeDatabases = new DatabasesApi(cluster, gate.Closing).ServeAsync;
        _names = cluster.Names;
        _audit = new RequestAudit(cluster.Node.Runtime.Events);
    }

    /// <summary>All routes except the gRPC calls.</summary>
    internal IReadOnlyList<Route> Routes => _routes;

    /// <summary>The gRPC routes.</summary>
    internal IReadOnlyList<Route> Calls => _services.Default.Calls;

    internal ApiServices Services => _services;

    internal NodeHealthCollector Vitals => _services.Vitals;

    internal async Task ServeAsync(HttpContext context)
    {
        string host = context.Request.Host.Host;
        if (
            (
                _gate.ValidateHost(host, context.Request.Host.Value ?? "", context.Request.Headers.Origin.ToString())
                ?? _gate.ValidateSite(context.Request.Headers, context.Request.Path.Value ?? "")
                ?? _gate.Origins.ValidateCredentials(context)
                ?? ValidateCluster(context.Request)
            )
            is var (status, reason)
        )
        {
            context.Response.StatusCode = status;
            await HttpText.WriteAsync(context, reason);
            return;
        }

        if (context.Request.Headers.ContainsKey(HranaForwarder.ForwardedHeader))
        {
            context.Response.Headers[HranaForwarder.PolicyHeader] = _logins.Policy;
        }

        if (!_gate.TryEnter(out bool isLate))
        {
            context.Response.Headers.Connection = "close";
            await Failures.RejectAsync(context, "this node is stopping");
            return;
        }

        Activity? span = RequestTelemetry.Begin(context);
        try
        {
            await RouteAsync(context, span);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected.
        }
        catch (Exception failure) when (Failures.IsKnown(failure) && !context.Response.HasStarted)
        {
            await Failures.RespondAsync(context, failure, _names);
        }
        catch (OutOfMemoryException)
        {
            await Failures.RespondOutOfMemoryAsync(context);
        }
        finally
        {
            RequestTelemetry.End(context, span);
            _gate.Leave(isLate);
        }
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    private async Task RouteAsync(HttpContext context, Activity? span)
    {
        if (context.Request.Method == HttpMethods.Options)
        {
            return;
        }

        string path = context.Request.Path.Value ?? "";
        Route? found = Array.Find(_routes, route => route.Matches(path))
            ?? (RpcApi.IsAt(path) ? _services.Default.Find(path) : null);
        if (found?.HandlerOf(context.Request.Method) is not null)
        {
            RequestTelemetry.SetRoute(context, span, found.Path);
        }

        bool isSocket = context.WebSockets.IsWebSocketRequest;
        OptionTable options = isSocket || found is null ? OptionTable.Default : found.OptionsOf(context.Request.Method);
        using RequestContext exchange = _services.BeginRequest(
            context,
            QueryParameters.Parse(context.Request.QueryString.Value, options)
        );

        // A WebSocket has the same options on every path, so the error reveals nothing before the login.
        if (isSocket && exchange.Parameters.Refusal is { } refusal)
        {
            throw refusal;
        }

        if (!isSocket && _console is not null && ConsolePage.IsAt(path) && IsGet(context))
        {
            await _console.ServeAsync(context);
            return;
        }

        if (!isSocket && _console is not null && path == "/" && IsGet(context) && AcceptsHtml(context))
        {
            string page = context.Request.PathBase.HasValue ? $"{context.Request.PathBase}/ui/" : "ui/";
            context.Response.Redirect($"{page}{context.Request.QueryString}");
            return;
        }

        if (await _resolver.ResolveAsync(exchange, found) is not { } database)
        {
            return;
        }

        if (isSocket)
        {
            // libSQL clients connect to the configured URL, so accept a WebSocket on any path.
            await database.Logins.ExpectAccountsAsync(exchange.Aborted);
            await database.Sockets.ServeAsync(exchange);
            return;
        }

        bool isFinal = database == _services.Default || found is { IsClusterWide: true };
        await RunAsync(exchange, isFinal ? found : database.Find(path), path);
    }

    private async Task RunAsync(RequestContext exchange, Route? found, string path)
    {
        HttpContext context = exchange.Http;
        try
        {
            if (!await AdmitAsync(exchange, found))
            {
                return;
            }

            // After the login, because the error shows that the route exists. A handler that demands the login itself
            // gets the error from Admit.
            if (exchange.Parameters.Refusal is { } refusal && found?.HandlerOf(context.Request.Method) is not null)
            {
                exchange.PendingRefusal = found.Authenticates ? refusal : throw refusal;
            }
        }
        catch (OverloadedException) when (path == "/metrics" && IsGet(context) && _logins.Unavailable is { } state)
        {
            // Prometheus would report a 503 as a node that is down.
            await _services.Metrics.WriteStateAsync(exchange, state);
            return;
        }
        catch (RequestRefusedException refusal)
            when (refusal == exchange.PendingRefusal && RpcCall.IsCall(context.Request))
        {
            RpcCall.Refuse(context.Response, refusal);
            return;
        }
        catch (RequestRefusedException)
            when (exchange.Caller.Login is not null && found is not null && RequestAudit.AppliesTo(exchange, found))
        {
            _audit.Write(exchange, found, AuditEvent.Rejected);
            throw;
        }

        if (path is "/" && !HttpMethods.IsPost(context.Request.Method))
        {
            // As in rqlite's HTTP API. The query may select a database.
            QueryString query = context.Request.QueryString;
            query = context.Request.Query.ContainsKey("pretty") ? query : new QueryString("?pretty").Add(query);
            context.Response.Redirect($"{context.Request.PathBase}/status{query}");
        }
        else if (found is null)
        {
            await exchange.RespondAsync(
                StatusCodes.Status404NotFound,
                $"endpoint not found: {path}. For SQL, use /db/query or /db/execute. "
                    + "The /api/v1 endpoints are listed in /api/v1/openapi.json"
            );
        }
        else if (found.HandlerOf(context.Request.Method) is { } handler)
        {
            EnforceReadOnlyConsole(exchange, found);
            exchange.ThrowIfCompressed();
            try
            {
                await (
                    RequestAudit.AppliesTo(exchange, found)
                        ? _audit.RunAsync(exchange, found, handler)
                        : handler(exchange)
                );
            }
            catch (OutOfMemoryException) when (Failures.CanRespond(context) && IsReading(exchange, found))
            {
                throw Failures.OutOfMemoryWithoutEffect();
            }
        }
        else
        {
            context.Response.Headers.Allow = found.Allowed;
            await exchange.RespondAsync(
                StatusCodes.Status405MethodNotAllowed,
                $"method {context.Request.Method} is not allowed for {path}; use {found.Allowed}"
            );
        }
    }

    // A restarting node forwards requests to addresses that may be outdated.
    private (int Status, string Why)? ValidateCluster(HttpRequest request) =>
        request.Headers[HranaForwarder.ForwardedHeader] is [{ } cluster]
        && cluster != _services.Cluster.Node.Cluster.ToString()
            ? (421, "the request was forwarded by a node of another cluster; check that node's member addresses")
            : null;

    private static bool IsGet(HttpContext context) =>
        HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);

    // Browsers explicitly accept text/html. Other clients accept anything.
    private static bool AcceptsHtml(HttpContext context) =>
        context.Request.Headers.Accept.ToString().Contains("text/html", StringComparison.Ordinal);

    // Within a transaction, a query may write.
    private static bool IsReading(RequestContext exchange, Route route) =>
        !TransactionApi.IsWithin(exchange) && (IsGet(exchange.Http) || route.PostReads || exchange.Parameters.IsDryRun);

    private void EnforceReadOnlyConsole(RequestContext exchange, Route route)
    {
        if (_options.ConsoleMode != ConsoleMode.ReadOnly || !CookieAuthentication.IsOfConsole(exchange.Request))
        {
            return;
        }

        if (!IsReading(exchange, route))
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                "the console is read-only because this node was started with --ui readonly"
            );
        }
    }

    // Runs before the 404 check, so an unauthenticated client can't discover which paths exist.
    private async Task<bool> AdmitAsync(RequestContext exchange, Route? route)
    {
        RequiredPermission needs = route?.NeedsOf(exchange.Request.Method) ?? RequiredPermission.Login;
        if (needs == RequiredPermission.Nothing)
        {
            return true;
        }

        // A named database identified its caller for the default database's route, for which an observer may suffice.
        // If this route needs more, it waits for the accounts.
        Caller? caller =
            exchange.Database is { } named && !ReferenceEquals(named.Caller, Caller.Observer)
                ? named.Caller
                : await DatabaseResolver.IdentifyAsync(exchange.Database?.Logins ?? _logins, exchange.Http, route);
        if (caller is null)
        {
            await DatabaseResolver.RefuseLoginAsync(exchange);
            return false;
        }

        exchange.Admit(caller);
        if (caller.Database is not null && route is { IsClusterWide: true })
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"{caller.Name} is a user of the database {exchange.Database?.Name}, but this endpoint serves the "
                    + "whole cluster; use an account of the default database"
            );
        }

        exchange.Demand(needs);
        return true;
    }
}
