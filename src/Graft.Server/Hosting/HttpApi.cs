using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The HTTP API: routes requests to their handlers and turns failures into responses.</summary>
internal sealed class HttpApi : IAsyncDisposable
{
    /// <summary>The rqlite API version, which rqlite clients may check, with a Graft suffix.</summary>
    internal const string Version = "v10.2.7-graft";

    // CORS: the headers that cross-origin pages may send and read (https://fetch.spec.whatwg.org/#http-responses).
    // libSQL clients send a version header.
    private const string AllowedHeaders = "Content-Type, Idempotency-Key, Last-Event-ID, X-Libsql-Client-Version";

    private const string ExposedHeaders =
        "X-Graft-Index, X-Graft-Level, X-Graft-Outcome, X-Graft-Transaction, "
        + "X-Graft-Write, X-RQLITE-SERVED-BY, X-RQLITE-VERSION, Retry-After";

    // The write queue may hold this fraction (1/n) of the request memory budget, and the same amount again may be in
    // flight.
    private const int QueueShare = 4;

    private readonly ServerOptions _options;
    private readonly RequestGate _gate;
    private readonly Route[] _routes;
    private readonly Route[] _calls;
    private readonly MemoryBudget _bodies;
    private readonly MemoryBudget _responses;
    private readonly GcTrigger? _gcTrigger;
    private readonly WriteQueue _queue;
    private readonly MetricsPage _metrics;
    private readonly HttpLogins _logins;
    private readonly NodeHealthCollector _vitals;
    private readonly MetricHistory _history;
    private readonly HranaStreamRegistry _streams;
    private readonly HranaSockets _sockets;
    private readonly HranaRelay _relay;
    private readonly TransactionMeter _transactions;
    private readonly ArchiveMeter? _archive;
    private readonly ConsolePage? _console;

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
        (_logins, _console) = (logins, console.Page);
        (_options, _gate, _bodies) = (
            options,
            gate,
            new MemoryBudget(options.RequestsBytesMax, options.RequestBytesMax)
        );
        _responses = new MemoryBudget(options.RequestsBytesMax);
        _gcTrigger = options.CollectsGarbage ? new GcTrigger(TimeProvider.System) : null;
        _metrics = new MetricsPage(cluster.Node.Id);
        _transactions = new TransactionMeter(cluster.Node.Id, database);
        _archive = cluster.Archive is { } archive ? new ArchiveMeter(cluster.Node.Id, archive) : null;
        _vitals = new NodeHealthCollector(cluster, _metrics, database);
        _history = new MetricHistory(cluster, _vitals, console.Timeline);
        _queue = new WriteQueue(
            new QueuedWriter(cluster.Group, database),
            new QueueCapacity(options.QueueRequestsMax, options.RequestsBytesMax / QueueShare),
            options.DrainTimeout
        );
        var data = new DataApi(database, cluster, _queue);
        var transactions = new TransactionApi(database, cluster);
        var files = new FileApi(database, cluster, data, _vitals, parts.BackUp);
        var administration = new AdministrationApi(cluster, _queue, _vitals, logins);
        var members = new MembersApi(cluster);
        var accounts = new AccountsApi(cluster, database, TimeProvider.System);
        var events = new EventStream(cluster, alarms, _vitals, _history, logins, console.Timeline, gate.Closing);
        var hrana = new HranaResources(
            (client, lease) => new SqlConnection(database, client.Caller, client.Asker) { Room = lease },
            database,
            _bodies,
            _responses,
            options
        );
        _streams = new HranaStreamRegistry(cluster.Node.Id, TimeProvider.System);
        _sockets = new HranaSockets(hrana, logins, gate.Closing);
        _relay = new HranaRelay(cluster, cluster.Network);
        _routes =
        [
            new Route("/db/execute", RequiredPermission.Writing, IsPrefix: true)
            {
                Post = transactions.Within(data.ExecuteAsync),
            },
            new Route("/db/query", RequiredPermission.Reading, IsPrefix: true)
            {
                Get = transactions.Within(data.QueryAsync, isOfQuery: true),
                Post = transactions.Within(data.QueryAsync, isOfQuery: true),
                PostReads = true,
            },
            new Route("/db/request", RequiredPermission.Login, IsPrefix: true)
            {
                Post = transactions.Within(data.RequestAsync),
            },
            new Route("/db/load", RequiredPermission.Everything, IsPrefix: true) { Post = files.LoadAsync },
            new Route("/db/sql", RequiredPermission.Login, IsPrefix: true)
            {
                Get = RewriteApi.RespondAsync,
                Post = RewriteApi.RespondAsync,
            },
            new Route("/db/backup", RequiredPermission.ReadingAll, IsPrefix: true)
            {
                Get = files.BackupAsync,
                IsStream = true,
            },
            new Route("/boot", RequiredPermission.Everything) { Post = files.BootAsync },
            new Route("/status", RequiredPermission.Login, IsPrefix: true) { Get = administration.StatusAsync },
            new Route("/nodes", RequiredPermission.Login, IsPrefix: true) { Get = administration.NodesAsync },
            new Route("/readyz", RequiredPermission.Nothing, IsPrefix: true) { Get = administration.ReadyAsync },
            new Route("/livez", RequiredPermission.Nothing) { Get = administration.LiveAsync },
            new Route("/leader", RequiredPermission.Login)
            {
                NeedsToChange = RequiredPermission.Administrator,
                Get = administration.LeaderAsync,
                Post = administration.StepDownAsync,
            },
            new Route("/remove", RequiredPermission.Administrator, IsPrefix: true)
            {
                Delete = administration.RemoveAsync,
            },
            new Route("/snapshot", RequiredPermission.Administrator) { Post = administration.SnapshotAsync },
            new Route("/reap", RequiredPermission.Administrator) { Post = AdministrationApi.ReapAsync },
            new Route("/metrics", RequiredPermission.Login) { Get = _metrics.WriteAsync },
            new Route("/api/v1/cluster", RequiredPermission.Login) { Get = members.ClusterAsync },
            new Route("/api/v1/members", RequiredPermission.Administrator)
            {
                Post = members.ChangeAsync,
                HasDryRun = true,
            },
            new Route("/api/v1/leader", RequiredPermission.Administrator)
            {
                Post = new LeaderApi(cluster).TransferAsync,
                HasDryRun = true,
            },
            new Route("/api/v1/snapshots", RequiredPermission.Login)
            {
                NeedsToChange = RequiredPermission.Administrator,
                Get = administration.SnapshotsAsync,
                Post = administration.TakeSnapshotAsync,
            },
            new Route("/api/v1/events", RequiredPermission.Login) { Get = events.ServeAsync, IsStream = true },
            new Route("/api/v1/sessions", RequiredPermission.Writing) { Post = administration.OpenSessionAsync },
            new Route("/api/v1/transactions", RequiredPermission.Login)
            {
                Post = transactions.BeginAsync,
                Delete = transactions.RollBackAsync,
            },
            new Route("/api/v1/transactions/commit", RequiredPermission.Login) { Post = transactions.CommitAsync },
            new Route("/api/v1/outcome", RequiredPermission.Writing) { Get = administration.OutcomeAsync },
            new Route("/api/v1/queue", RequiredPermission.Everything) { Get = administration.QueueAsync },
            new Route("/api/v1/openapi.json", RequiredPermission.Login)
            {
                Get = static exchange => DescribeAsync(exchange.Http),
            },
            new Route("/api/v1/load", RequiredPermission.Login) { Get = files.ProgressAsync },
            new Route("/api/v1/log", RequiredPermission.Administrator)
            {
                Get = new LogApi(cluster, database).ListAsync,
            },
            new Route("/api/v1/archive", RequiredPermission.Login)
            {
                Get = new ArchiveApi(cluster, cluster.Archive).ShowAsync,
            },
            new Route("/api/v1/settings", RequiredPermission.Administrator)
            {
                Post = new SettingsApi(cluster, database).ChangeAsync,
            },
            new Route("/api/v1/users", RequiredPermission.Administrator)
            {
                Get = accounts.ListUsersAsync,
                Post = accounts.PutUserAsync,
                Delete = accounts.RemoveUserAsync,
            },
            new Route("/api/v1/tokens", RequiredPermission.Administrator)
            {
                Get = accounts.ListTokensAsync,
                Post = accounts.AddTokenAsync,
                Delete = accounts.RevokeTokenAsync,
            },
            .. new ConsoleApi(cluster, _vitals, _history, logins, console).Routes,
            .. new HranaHttp(hrana, _streams, logins, _relay, cluster).Routes,
            .. parts.Routes(cluster),
        ];
        _calls = new RpcApi(cluster, data, administration, (context, parameters) =>
            new RequestContext(context, parameters, _options, _bodies, _responses, _gcTrigger) { IsWithinCall = true }
        ).Routes;
    }

    /// <summary>All routes except the gRPC calls.</summary>
    internal IReadOnlyList<Route> Routes => _routes;

    /// <summary>The gRPC routes.</summary>
    internal IReadOnlyList<Route> Calls => _calls;

    internal NodeHealthCollector Vitals => _vitals;

    internal async Task ServeAsync(HttpContext context)
    {
        SetCommonHeaders(context);
        string host = context.Request.Host.Host;
        if (
            (
                _gate.ValidateHost(host, context.Request.Host.Value ?? "", context.Request.Headers.Origin.ToString())
                ?? _gate.ValidateSite(context.Request.Headers, context.Request.Path.Value ?? "")
            )
            is var (status, reason)
        )
        {
            context.Response.StatusCode = status;
            await HttpText.WriteAsync(context, reason);
            return;
        }

        if (!_gate.TryEnter())
        {
            context.Response.Headers.Connection = "close";
            await Failures.RejectAsync(context, "this node is stopping");
            return;
        }

        try
        {
            await RouteAsync(context);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected.
        }
        catch (Exception failure) when (Failures.IsKnown(failure) && !context.Response.HasStarted)
        {
            await Failures.RespondAsync(context, failure);
        }
        finally
        {
            _gate.Leave();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _streams.DisposeAsync();
        _relay.Dispose();
        await _queue.DisposeAsync();
        _history.Dispose();
        _vitals.Dispose();
        _transactions.Dispose();
        _archive?.Dispose();
        _metrics.Dispose();
        _gcTrigger?.Dispose();
    }

    private static async Task DescribeAsync(HttpContext context)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        await using Stream document = typeof(HttpApi).Assembly.GetManifestResourceStream("openapi.json")!;
        await document.CopyToAsync(context.Response.Body, context.RequestAborted);
    }

    // Validates the parameters first, then the path, then the method, in the same order as rqlite.
    private async Task RouteAsync(HttpContext context)
    {
        if (context.Request.Method == HttpMethods.Options)
        {
            return;
        }

        using var exchange = new RequestContext(
            context,
            QueryParameters.Parse(context.Request.QueryString.Value ?? ""),
            _options,
            _bodies,
            _responses,
            _gcTrigger
        );
        if (HranaNamespaces.FindSelector(context.Request) is { } selector)
        {
            await HranaNamespaces.RejectAsync(exchange, selector);
            return;
        }

        if (context.WebSockets.IsWebSocketRequest)
        {
            // libSQL clients connect to the configured URL, so accept a WebSocket on any path.
            await _logins.ExpectAccountsAsync(exchange.Aborted);
            await _sockets.ServeAsync(exchange);
            return;
        }

        string path = context.Request.Path.Value ?? "";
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

        Route? found = Array.Find(_routes, route => route.Matches(path))
            ?? Array.Find(_calls, call => call.Matches(path));
        RequiredPermission needs = found?.NeedsOf(context.Request.Method) ?? RequiredPermission.Login;
        if (!await AdmitAsync(exchange, needs, isStatusCall: path == RpcApi.StatusPath))
        {
            return;
        }

        if (path is "/")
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
            await handler(exchange);
        }
        else
        {
            context.Response.Headers.Allow = found.Allowed;
            context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
        }
    }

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

    private void SetCommonHeaders(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers["X-RQLITE-VERSION"] = Version;
        headers.AccessControlAllowMethods = "OPTIONS, GET, POST, DELETE";
        headers.AccessControlAllowHeaders = _logins.IsOn ? $"{AllowedHeaders}, Authorization" : AllowedHeaders;
        string origin = context.Request.Headers.Origin.ToString();
        if (origin.Length > 0 && _gate.IsAllowed(origin))
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlExposeHeaders = ExposedHeaders;
            headers.Vary = "Origin";
        }
    }
}
