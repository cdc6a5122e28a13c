using System.Collections.Concurrent;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Selects the database of an HTTP, libSQL or gRPC request, and logs in to it if it is a named one.</summary>
/// <remarks>
/// A request that names another database never reaches the default database's data. Where logins are required, only
/// accounts of the default database learn which named databases exist.
/// </remarks>
internal sealed class DatabaseResolver(ApiServices node, RequestGate gate)
{
    private const int CheckedLabelsMax = 1024;

    // The host labels for which this node has caught up with the cluster's names.
    private readonly ConcurrentDictionary<string, bool> _checkedLabels = new(StringComparer.OrdinalIgnoreCase);
    private readonly DatabaseAccess _access = node.Default.Logins.Databases;
    private readonly HttpLogins _missing = node.Default.Logins.For(node.Default.Logins.Databases.Missing);
    private readonly DatabaseParameter? _files = node.Parts.Application is { } application
        ? new(node.Default.Database, application)
        : null;

    /// <summary>Authenticates a request for a route, which is null for an unknown path.</summary>
    internal static ValueTask<Caller?> IdentifyAsync(HttpLogins logins, HttpContext context, Route? route)
    {
        string method = context.Request.Method;
        bool observes = HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || route?.Path == RpcApi.StatusPath;
        return observes && route?.NeedsOf(method) is null or RequiredPermission.Login
            ? logins.IdentifyObserverAsync(context)
            : logins.IdentifyAsync(context);
    }

    /// <summary>Sends status 401.</summary>
    internal static Task RefuseLoginAsync(RequestContext exchange)
    {
        if (!CookieAuthentication.IsOfConsole(exchange.Request))
        {
            // Omit these headers for the console, because they make the browser show a native password dialog.
            exchange.Response.Headers.Append("WWW-Authenticate", "Basic realm=\"graft\", charset=\"UTF-8\"");
            exchange.Response.Headers.Append("WWW-Authenticate", "Bearer realm=\"graft\"");
        }

        Failures.EndConnection(exchange.Http);
        return exchange.RespondAsync(StatusCodes.Status401Unauthorized, HttpLogins.Explain(exchange.Request));
    }

    /// <summary>Selects a request's database.</summary>
    /// <param name="exchange">The request. For a named database, <see cref="RequestContext.Database"/> is set.</param>
    /// <param name="route">The route that the request would use without a selector.</param>
    /// <returns>The database's services, or null if the response has been sent.</returns>
    internal async ValueTask<DatabaseServices?> ResolveAsync(RequestContext exchange, Route? route)
    {
        bool isSocket = exchange.Http.WebSockets.IsWebSocketRequest;
        if (_files is not null)
        {
            DatabaseSelection selects = isSocket ? DatabaseSelection.Default : route?.Selects ?? default;
            await _files.ValidateAsync(exchange, selects, node.Default.Logins.IsOn);
        }

        // These calls derive a namespace from the host name. They always fail, with an error that the client can read.
        if (!isSocket && route?.Path == EmbeddedReplicas.CallPrefix)
        {
            exchange.Request.Headers.Remove(DatabaseSelector.Header);
            exchange.Request.Headers.Remove(DatabaseSelector.BinaryHeader);
        }

        try
        {
            string? name = _files is null ? exchange.Parameters.Find(DatabaseSelector.Parameter) : null;
            bool hasName =
                name is not null && exchange.Parameters.Databases.Any(static each => each != OwnDatabase.Name);
            bool isOther =
                (hasName && DatabaseSelector.IsOther(name)) || DatabaseSelector.HasNamespace(exchange.Request);
            if (isOther && await RefuseIfSingleAsync(exchange))
            {
                return null;
            }

            var selector = DatabaseSelector.Of(
                exchange.Request,
                hasName ? exchange.Parameters.Databases : [],
                exchange.Parameters.Has(DatabaseSelector.IdParameter)
            );
            if (
                selector == default
                && name is null
                && (isSocket || route is { IsClusterWide: false })
                && gate.FindHostLabel(exchange.Request) is { } label
            )
            {
                if (isSocket || NeedsCurrentNames(exchange, route!))
                {
                    await CatchUpOnceAsync(exchange, label);
                }

                RefuseIfNamedByHost(exchange, label);
            }

            return selector.IsDefault ? node.Default
                : selector.Id == GraftNode.DefaultGroup
                    ? throw DatabaseSelector.Conflict(selector.Name!, DatabaseNames.Default)
                : isSocket || route is { Needs: RequiredPermission.Nothing, Authenticates: false }
                    ? await SelectWithoutLoginAsync(exchange, selector, isSocket)
                : await LogInAsync(exchange, selector, route);
        }
        catch (Exception failure)
            when (failure is GraftException or RequestRefusedException
                && !exchange.Response.HasStarted
                && (RpcCall.IsCall(exchange.Request) || route is { Authenticates: true } || LacksName(exchange.Request))
            )
        {
            await RefuseAsync(exchange, failure);
            return null;
        }
    }

    // A libSQL client whose URL lacks the final slash requests /dev/v2/pipeline, and shows only JSON errors.
    private static bool LacksName(HttpRequest request) => request.Path.Value is "/pipeline" or "/cursor";

    // Writes and current reads need a quorum anyway. Stale reads and diagnostics must keep working without one.
    private static bool NeedsCurrentNames(RequestContext exchange, Route route) =>
        route.Authenticates
        || route.MayWrite(exchange.Request.Method)
        || (route.ReadsData && !ReadChoice.AcceptsStale(exchange.Parameters));

    // A new tenant's first request can reach a node that hasn't applied the database's creation yet. Whether the name
    // exists must not affect the wait, which precedes the login.
    private async ValueTask CatchUpOnceAsync(RequestContext exchange, string label)
    {
        if (_checkedLabels.ContainsKey(label) || DatabaseNames.FindProblem(label) is not null)
        {
            return;
        }

        await _access.RefreshNamesAsync(exchange.Timeout, exchange.Aborted);
        if (_checkedLabels.Count >= CheckedLabelsMax)
        {
            _checkedLabels.Clear();
        }

        _checkedLabels[label] = true;
    }

    // The refusal follows the login, so it spares probes and reveals no name to unauthenticated clients. The lookup is
    // local, because a quorum for each request would rule out stale reads.
    private void RefuseIfNamedByHost(RequestContext exchange, string label)
    {
        if (node.Cluster.Node.NamedGroups.Find(label) is { } named)
        {
            // A WebSocket's close frame has space for only the first sentence.
            exchange.PendingRefusal = new RequestRefusedException(
                $"the host name doesn't select database '{named.Name}', because the node has no --database-domain. "
                    + "Start all nodes with --database-domain DOMAIN to select databases by host name, or with "
                    + "--database-domain none to ignore host names. Or select a database in the request, "
                    + $"as with ?database={named.Name} or ?database=default"
            )
            {
                Code = "INVALID_NAMESPACE",
            };
        }
    }

    // A cluster without named databases refuses an unknown name as release 0.4.0 does, before any login.
    private async ValueTask<bool> RefuseIfSingleAsync(RequestContext exchange)
    {
        const string Advice = "this cluster has only one database; select none, or see graft help database";
        if (
            RpcCall.IsCall(exchange.Request)
            || exchange.Request.Headers.ContainsKey(DatabaseSelector.IdHeader)
            || exchange.Parameters.Has(DatabaseSelector.IdParameter)
            || await _access.HasNamedAsync(exchange.Timeout, exchange.Aborted)
        )
        {
            return false;
        }

        if (DatabaseSelector.HasNamespace(exchange.Request))
        {
            string message = DriverPaths.Match(exchange.Request)
                ? $"database '{exchange.Request.Headers[DatabaseSelector.Header]}' not found: {Advice}"
                : $"namespace not found: {Advice}";
            var missing = new HranaException(HranaException.NoDatabase, message)
            {
                Status = StatusCodes.Status404NotFound,
            };
            await RefuseAsync(exchange, missing);
        }
        else
        {
            string? name = exchange.Parameters.Find(DatabaseSelector.Parameter);
            var refusal = new RequestRefusedException($"database '{name}' not found: {Advice}");
            await Failures.RespondAsync(exchange.Http, refusal, node.Cluster.Names);
        }

        return true;
    }

    private async ValueTask<DatabaseServices?> LogInAsync(
        RequestContext exchange,
        DatabaseSelector selector,
        Route? route
    )
    {
        DatabaseServices? services = await FindAsync(exchange, selector, mayBeOutdated: false);
        if (
            services is not null
            && exchange.Parameters.MinIndex() is { Group: { } group }
            && group != services.Cluster.Group.Id
        )
        {
            services = await FindAsync(exchange, selector, mayBeOutdated: true);
        }

        Caller? caller = await IdentifyAsync(services?.Logins ?? _missing, exchange.Http, route);

        // The account may belong to a newer database of the same name.
        if (
            caller is null
            && services is not null
            && await FindAsync(exchange, selector, mayBeOutdated: true) is var current
            && current != services
        )
        {
            services = current;
            caller = await IdentifyAsync(services?.Logins ?? _missing, exchange.Http, route);
        }

        if (services is not null && route is not { IsClusterWide: true })
        {
            caller = await services.Logins.ConfirmAsync(caller, exchange.Timeout, exchange.Aborted);

            // That check may have caught up with a drop. An administrator's login is also valid in a successor.
            if (caller is { IsExternal: true } && services.Logins.IsDropped)
            {
                services = await FindAsync(exchange, selector, mayBeOutdated: false);
            }
        }

        if (caller is null)
        {
            await (
                route is { Authenticates: true }
                    ? HranaHttp.RefuseAsync(exchange, HranaHttp.Unauthenticated(exchange.Request))
                    : RefuseLoginAsync(exchange)
            );
            return null;
        }

        if (services is null)
        {
            await RefuseMissingAsync(exchange, selector);
            return null;
        }

        // The request's header keeps a relayed request in this group, whatever the name means on the other node.
        exchange.Database = new DatabaseLogin(services.Cluster.DatabaseName!, services.Logins, caller);
        exchange.Request.Headers[DatabaseSelector.IdHeader] = Confirm(exchange, services);
        return services;
    }

    // For probes, login challenges, and WebSockets, which log in later and can't switch databases then.
    private async ValueTask<DatabaseServices?> SelectWithoutLoginAsync(
        RequestContext exchange,
        DatabaseSelector selector,
        bool isSocket
    )
    {
        DatabaseServices? services = await FindAsync(exchange, selector, mayBeOutdated: true);
        exchange.Database = new DatabaseLogin(selector.Name ?? "", services?.Logins ?? _missing, null);
        if (!_missing.IsOn && services is not null)
        {
            Confirm(exchange, services);
        }
        else if (!_missing.IsOn)
        {
            await RefuseMissingAsync(exchange, selector);
        }
        else if (services is null && isSocket)
        {
            exchange.PendingRefusal = new RequestRefusedException(StatusCodes.Status404NotFound, selector.NotFound);
            HranaResources none = node.CreateHranaResources(new NoDatabase(), node.Default.Hrana);
            await new HranaSockets(none, _missing, node.Closing).ServeAsync(exchange);
        }
        else
        {
            // These routes return no data.
            return services ?? node.Default;
        }

        return services;
    }

    private async ValueTask<DatabaseServices?> FindAsync(
        RequestContext exchange,
        DatabaseSelector selector,
        bool mayBeOutdated
    )
    {
        HostedDatabase? database = await _access.ResolveAsync(
            selector,
            mayBeOutdated,
            exchange.Timeout,
            exchange.Aborted
        );
        return database is null || selector.Name?.Equals(database.Name, StringComparison.OrdinalIgnoreCase) == false
            ? null
            : node.Named.Find(database) ?? throw DatabaseAccess.Unresolved();
    }

    private static string Confirm(RequestContext exchange, DatabaseServices services)
    {
        string id = DatabaseSelector.Format(services.Cluster.Group.Id);
        exchange.SetHeader(DatabaseSelector.IdHeader, id);
        return id;
    }

    // 404 is the status that libSQL's server uses for an unknown namespace.
    private Task RefuseMissingAsync(RequestContext exchange, DatabaseSelector selector) =>
        selector is { Id: { } id, Name: { } name } && node.Cluster.Databases?.Find(id) is { IsOpen: true } other
            ? throw DatabaseSelector.Conflict(name, other.Name)
            : RefuseAsync(
                exchange,
                RpcCall.IsCall(exchange.Request)
                    ? new RejectedException(RejectReason.NoSuchGroup, selector.NotFound)
                    : new HranaException(HranaException.NoDatabase, selector.NotFound)
                    {
                        Status = selector.Id is null ? StatusCodes.Status404NotFound : StatusCodes.Status410Gone,
                    }
            );

    private static Task RefuseAsync(RequestContext exchange, Exception failure)
    {
        if (RpcCall.IsCall(exchange.Request))
        {
            RpcCall.Refuse(exchange.Response, failure);
            return Task.CompletedTask;
        }

        Failures.EndConnection(exchange.Http);
        return HranaHttp.RefuseAsync(
            exchange,
            failure is RequestRefusedException { Status: StatusCodes.Status400BadRequest }
                ? new HranaException("INVALID_NAMESPACE", failure.Message)
                : failure
        );
    }
}
