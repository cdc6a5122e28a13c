using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The HTTP API: routes requests to their handlers and turns failures into responses.</summary>
internal sealed class HttpApi : IAsyncDisposable
{
    /// <summary>The rqlite API version, which rqlite clients may check, with a Graft suffix.</summary>
    internal const string Version = "v10.2.7-graft";

    private readonly ServerOptions _options;
    private readonly RequestGate _gate;
    private readonly Route[] _routes;

    // Created by the first gRPC call, so that a node starts without initializing the protobuf descriptors.
    private readonly Lazy<Route[]> _calls;
    private readonly ApiServices _services;
    private readonly HttpLogins _logins;
    private readonly NodeNameTable _names;
    private readonly DatabaseParameter _database;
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
        gate.CountStreams = () => _services.Changes.Streams;
        _routes = RouteTable.Create(_services, console, parts);
        _calls = new Lazy<Route[]>(() => RouteTable.CreateRpc(_services));
        _database = new DatabaseParameter(database, parts.Application);
        _names = cluster.Names;
        _audit = new RequestAudit(cluster.Node.Runtime.Events);
    }

    /// <summary>All routes except the gRPC calls.</summary>
    internal IReadOnlyList<Route> Routes => _routes;

    /// <summary>The gRPC routes.</summary>
    internal IReadOnlyList<Route> Calls => _calls.Value;

    internal ApiServices Services => _services;

    internal NodeHealthCollector Vitals => _services.Vitals;

    internal async Task ServeAsync(HttpContext context)
    {
        context.Response.Headers["X-RQLITE-VERSION"] = Version;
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

    // Validates the parameters first, then the path, then the method, in the same order as rqlite.
    private async Task RouteAsync(HttpContext context, Activity? span)
    {
        if (context.Request.Method == HttpMethods.Options)
        {
            return;
        }

        using RequestContext exchange = _services.BeginRequest(
            context,
            QueryParameters.Parse(context.Request.QueryString.Value ?? "")
        );
        if (HranaNamespaces.FindSelector(context.Request) is { } selector)
        {
            await HranaNamespaces.RejectAsync(exchange, selector);
            return;
        }

        string path = context.Request.Path.Value ?? "";
        Route? found = Array.Find(_routes, route => route.Matches(path))
            ?? (RpcApi.IsAt(path) ? Array.Find(_calls.Value, call => call.Matches(path)) : null);
        if (found?.HandlerOf(context.Request.Method) is not null)
        {
            RequestTelemetry.SetRoute(context, span, found.Path);
        }

        bool isSocket = context.WebSockets.IsWebSocketRequest;
        await _database.ValidateAsync(
            exchange,
            isSocket ? DatabaseSelection.Default : found?.Selects ?? default,
            _logins.IsOn
        );
        if (isSocket)
        {
            // libSQL clients connect to the configured URL, so accept a WebSocket on any path.
            await _logins.ExpectAccountsAsync(exchange.Aborted);
            await _services.Sockets.ServeAsync(exchange);
            return;
        }

        if (_console is not null && ConsolePage.IsAt(path) && IsGet(context))
        {
            await _console.ServeAsync(context);
            return;
        }

        if (_console is not null && path == "/" && IsGet(context) && AcceptsHtml(context))
        {
            context.Response.Redirect("ui/");
            return;
        }

        RequiredPermission needs = found?.NeedsOf(context.Request.Method) ?? RequiredPermission.Login;
        try
        {
            if (!await AdmitAsync(exchange, needs, isStatusCall: path == RpcApi.StatusPath))
            {
                return;
            }
        }
        catch (OverloadedException) when (path == "/metrics" && IsGet(context) && _logins.Unavailable is { } state)
        {
            // Prometheus would report a 503 as a node that is down.
            await _services.Metrics.WriteStateAsync(exchange, state);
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
            // As in rqlite's HTTP API.
            context.Response.Redirect("/status?pretty");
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
            await (
                RequestAudit.AppliesTo(exchange, found) ? _audit.RunAsync(exchange, found, handler) : handler(exchange)
            );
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

    private void EnforceReadOnlyConsole(RequestContext exchange, Route route)
    {
        if (_options.ConsoleMode != ConsoleMode.ReadOnly || !CookieAuthentication.IsOfConsole(exchange.Request))
        {
            return;
        }

        // Within a transaction, a query may write.
        bool isReading =
            !TransactionApi.IsWithin(exchange)
            && (IsGet(exchange.Http) || route.PostReads || (route.HasDryRun && exchange.Parameters.Has("dry_run")));
        if (!isReading)
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                "the console is read-only because this node was started with --ui readonly"
            );
        }
    }

    // Runs before the 404 check, so an unauthenticated client can't discover which paths exist.
    private async Task<bool> AdmitAsync(RequestContext exchange, RequiredPermission needs, bool isStatusCall)
    {
        if (needs == RequiredPermission.Nothing)
        {
            return true;
        }

        ValueTask<Caller?> identifying =
            needs == RequiredPermission.Login && (IsGet(exchange.Http) || isStatusCall)
                ? _logins.IdentifyObserverAsync(exchange.Http)
                : _logins.IdentifyAsync(exchange.Http);
        if (await identifying is not { } caller)
        {
            if (!CookieAuthentication.IsOfConsole(exchange.Request))
            {
                // Omit these headers for the console, because they make the browser show a native password dialog.
                exchange.Response.Headers.Append("WWW-Authenticate", "Basic realm=\"graft\", charset=\"UTF-8\"");
                exchange.Response.Headers.Append("WWW-Authenticate", "Bearer realm=\"graft\"");
            }

            Failures.EndConnection(exchange.Http);
            await exchange.RespondAsync(StatusCodes.Status401Unauthorized, HttpLogins.Explain(exchange.Http.Request));
            return false;
        }

        exchange.Admit(caller);
        exchange.Demand(needs);
        return true;
    }
}
