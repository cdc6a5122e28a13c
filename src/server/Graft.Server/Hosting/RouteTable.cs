namespace Graft.Server;

/// <summary>Maps each path of the API to its handlers and to the permission that it requires.</summary>
/// <remarks>Describe each route in <c>openapi.json</c>, and its options in an <see cref="OptionTable"/>.</remarks>
internal static class RouteTable
{
    /// <summary>Creates the routes that belong to no database.</summary>
    internal static Route[] ForNode(ApiServices node, ConsoleParts console)
    {
        (ClusterView cluster, AdministrationApi administration) = (node.Cluster, node.Default.Administration);
        var claims = new KeyClaims(cluster, node.Default.Database);
        var members = new MembersApi(cluster);
        Route[] routes =
        [
            new Route("/readyz", RequiredPermission.Nothing, IsPrefix: true)
            {
                Get = administration.ReadyAsync,
                GetOptions = RouteOptions.Ready,
            },
            new Route("/livez", RequiredPermission.Nothing) { Get = administration.LiveAsync },
            new Route("/remove", RequiredPermission.Administrator, IsPrefix: true)
            {
                Delete = administration.RemoveAsync,
                DeleteOptions = RouteOptions.Remove,
            },
            new Route("/metrics", RequiredPermission.Login)
            {
                Get = async exchange =>
                {
                    await cluster.Node.Health.RefreshAsync();
                    await node.Metrics.WriteAsync(exchange);
                },
                GetOptions = RouteOptions.Metrics,
            },
            new Route("/api/v1/cluster", RequiredPermission.Login)
            {
                Get = members.ClusterAsync,
                GetOptions = RouteOptions.Cluster,
            },
            new Route("/api/v1/members", RequiredPermission.Administrator)
            {
                Post = members.ChangeAsync,
                PostOptions = RouteOptions.Planned,
            },
            new Route("/api/v1/events", RequiredPermission.Login)
            {
                Get = node.Events.ServeAsync,
                GetOptions = RouteOptions.Events,
                IsStream = true,
            },
            .. new DatabasesApi(cluster, node.Closing).Routes,
            new ScriptApi(
                cluster,
                node.Default.Logins,
                hosted => (hosted.IsDefault ? node.Default : node.Named.Find(hosted))?.Database,
                node.Closing
            ).Route,
            .. ConsoleApi.NodeRoutes(cluster, node.History, node.Default.Logins, console),
            .. EmbeddedReplicas.Routes,
            .. node.Parts.ApiRoutes(cluster, node.Vitals),
            .. node.Parts.Routes(cluster),
        ];
        return [.. routes.Select(route => claims.Protect(route) with { IsClusterWide = true })];
    }

    /// <summary>Creates a database's routes, except the gRPC calls. A request uses the first that matches.</summary>
    internal static Route[] ForDatabase(ApiServices node, DatabaseServices services)
    {
        ClusterView cluster = services.Cluster;
        var claims = new KeyClaims(cluster, services.Database);
        var transactions = new TransactionApi(services.Database, cluster, services.Data, claims);
        var files = new FileApi(services.Database, cluster, services.Data, node.Vitals, node.Parts.Application);
        Route[] routes =
        [
            .. RqliteRoutes(services, transactions, files),
            .. GraftRoutes(node, services, transactions, files),
            .. new WebhooksApi(cluster, services.Database, services.Changes, TimeProvider.System).Routes.Select(
                static route => route with { Selects = DatabaseSelection.Own }
            ),
            .. ConsoleApi.DatabaseRoutes(cluster, services.Database, node.Vitals, services.Statements),
            .. new HranaHttp(services.Hrana, services.Streams, services.Logins, node.Relay, cluster, claims).Routes,
            services.Drivers.Route,
            .. new JsonDriverApi(services.Drivers, services.Logins, cluster).Routes,
            .. new LibsqlApi(services.Hrana, cluster, files, claims).Routes,
        ];
        return [.. routes.Select(claims.Protect)];
    }

    /// <summary>Creates the gRPC routes.</summary>
    internal static Route[] CreateRpc(ApiServices node, DatabaseServices services) =>
        new RpcApi(
            services.Cluster,
            services.Data,
            services.Administration,
            new OutcomeApi(services.Cluster, services.Database),
            node.BeginRequest
        ).Routes;

    // rqlite's API.
    private static Route[] RqliteRoutes(DatabaseServices services, TransactionApi transactions, FileApi files)
    {
        (DataApi data, AdministrationApi administration) = (services.Data, services.Administration);
        return
        [
            new Route("/db/execute", RequiredPermission.Writing, IsPrefix: true)
            {
                Keys = KeyHandling.ByHandler,
                Selects = DatabaseSelection.Application,
                Post = transactions.Within(data.ExecuteAsync),
                PostOptions = SqlRouteOptions.Execute,
            },
            new Route("/db/query", RequiredPermission.Reading, IsPrefix: true)
            {
                Keys = KeyHandling.ByHandler,
                Selects = DatabaseSelection.Application,
                Get = transactions.Within(data.QueryAsync, isOfQuery: true),
                GetOptions = SqlRouteOptions.QueryInUrl,
                Post = transactions.Within(data.QueryAsync, isOfQuery: true),
                PostOptions = SqlRouteOptions.Query,
                PostReads = true,
            },
            new Route("/db/request", RequiredPermission.Login, IsPrefix: true)
            {
                Keys = KeyHandling.ByHandler,
                Selects = DatabaseSelection.Application,
                Post = transactions.Within(data.RequestAsync),
                PostOptions = SqlRouteOptions.Request,
            },
            new Route("/db/load", RequiredPermission.Everything, IsPrefix: true)
            {
                Keys = KeyHandling.ByHandler,
                Selects = DatabaseSelection.Own,
                Post = files.LoadAsync,
                PostOptions = SqlRouteOptions.Load,
            },
            new Route("/db/sql", RequiredPermission.Login, IsPrefix: true)
            {
                Keys = KeyHandling.Harmless,
                Get = RewriteApi.RespondAsync,
                GetOptions = SqlRouteOptions.RewriteInUrl,
                Post = RewriteApi.RespondAsync,
                PostOptions = SqlRouteOptions.Rewrite,
            },
            new Route("/db/backup", RequiredPermission.ReadingAll, IsPrefix: true)
            {
                Selects = DatabaseSelection.ApplicationOrOwn,
                Get = files.BackupAsync,
                GetOptions = RouteOptions.Backup,
                IsBackup = true,
                IsStream = true,
            },
            new Route("/boot", RequiredPermission.Everything)
            {
                Keys = KeyHandling.ByHandler,
                Selects = DatabaseSelection.Own,
                Post = files.BootAsync,
                PostOptions = SqlRouteOptions.Boot,
            },
            new Route("/status", RequiredPermission.Login, IsPrefix: true)
            {
                Get = administration.StatusAsync,
                GetOptions = RouteOptions.Status,
            },
            new Route("/nodes", RequiredPermission.Login, IsPrefix: true)
            {
                Get = administration.NodesAsync,
                GetOptions = RouteOptions.Nodes,
            },
            new Route("/leader", RequiredPermission.Login)
            {
                Keys = KeyHandling.Harmless,
                NeedsToChange = RequiredPermission.Administrator,
                Get = administration.LeaderAsync,
                GetOptions = RouteOptions.Leader,
                Post = administration.StepDownAsync,
                PostOptions = RouteOptions.StepDown,
            },
            new Route("/snapshot", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.Harmless,
                Post = administration.SnapshotAsync,
                PostOptions = RouteOptions.Snapshot,
            },
            new Route("/reap", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.Harmless,
                Post = AdministrationApi.ReapAsync,
            },
        ];
    }

    // Graft's native endpoints, except for those in ConsoleApi.
    private static Route[] GraftRoutes(
        ApiServices node,
        DatabaseServices services,
        TransactionApi transactions,
        FileApi files
    )
    {
        (ClusterView cluster, ISqlDatabase database) = (services.Cluster, services.Database);
        AdministrationApi administration = services.Administration;
        var accounts = new AccountsApi(cluster, database, TimeProvider.System);
        var archiveSearch = new ArchiveSearchApi(cluster, database, node.ArchiveSearch);
        return
        [
            new Route("/api/v1/leader", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.Harmless,
                Post = new LeaderApi(cluster).TransferAsync,
                PostOptions = RouteOptions.Transfer,
            },
            new Route("/api/v1/snapshots", RequiredPermission.Login)
            {
                Keys = KeyHandling.Harmless,
                NeedsToChange = RequiredPermission.Administrator,
                Get = administration.SnapshotsAsync,
                Post = administration.TakeSnapshotAsync,
            },
            new Route(EventSourceRetry.ChangesPath, RequiredPermission.Reading)
            {
                Selects = DatabaseSelection.Own,
                Get = services.Changes.ServeAsync,
                GetOptions = RouteOptions.Changes,
                IsStream = true,
            },
            new Route("/api/v1/sessions", RequiredPermission.Writing)
            {
                Keys = KeyHandling.Harmless,
                Post = administration.OpenSessionAsync,
                PostOptions = RouteOptions.OpenSession,
            },
            new Route("/api/v1/transactions", RequiredPermission.Login)
            {
                Keys = KeyHandling.Harmless,
                Selects = DatabaseSelection.Application,
                Post = transactions.BeginAsync,
                PostOptions = SqlRouteOptions.Begin,
                Delete = transactions.RollBackAsync,
                DeleteOptions = SqlRouteOptions.End,
            },
            new Route("/api/v1/transactions/commit", RequiredPermission.Login)
            {
                Keys = KeyHandling.ByHandler,
                Post = transactions.CommitAsync,
                PostOptions = SqlRouteOptions.End,
            },
            new Route("/api/v1/outcome", RequiredPermission.Writing)
            {
                Get = new OutcomeApi(services.Cluster, services.Database).RespondAsync,
                GetOptions = SqlRouteOptions.Outcome,
            },
            new ActivityApi(cluster, database).Route,
            new Route("/api/v1/queue", RequiredPermission.Everything) { Get = administration.QueueAsync },
            new Route("/api/v1/openapi.json", RequiredPermission.Login)
            {
                Get = exchange => OpenApiDocument.ServeAsync(exchange.Http, node.Routes),
            },
            new Route("/api/v1/load", RequiredPermission.Login) { Get = files.ProgressAsync },
            new Route("/api/v1/log", RequiredPermission.Administrator)
            {
                Get = new LogApi(cluster, database).ListAsync,
                GetOptions = RouteOptions.Log,
            },
            new Route("/api/v1/backups", RequiredPermission.ReadingAll)
            {
                Keys = KeyHandling.Harmless,
                Post = files.ConfirmBackupAsync,
                PostOptions = RouteOptions.ConfirmBackup,
            },
            new Route(
                "/api/v1/archive",
                cluster.DatabaseName is null ? RequiredPermission.Login : RequiredPermission.Administrator
            )
            {
                Get = new ArchiveApi(cluster, cluster.Archive).ShowAsync,
                GetOptions = RouteOptions.Archive,
            },
            new Route("/api/v1/archive/search", RequiredPermission.Administrator)
            {
                Selects = DatabaseSelection.Own,
                Post = archiveSearch.SearchAsync,
                PostOptions = RouteOptions.ArchiveSearch,
                PostReads = true,
            },
            new Route("/api/v1/archive/undo-plan", RequiredPermission.Administrator)
            {
                Selects = DatabaseSelection.Own,
                Post = archiveSearch.PlanUndoAsync,
                PostOptions = RouteOptions.ArchiveSearch,
                PostReads = true,
            },
            new Route("/api/v1/archive/snapshots", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.Harmless,
                Post = new ArchiveApi(cluster, cluster.Archive).SendSnapshotAsync,
                PostOptions = RouteOptions.ArchiveSnapshot,
            },
            new Route("/api/v1/settings", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.ByHandler,
                Post = new SettingsApi(cluster, database, services.Changes).ChangeAsync,
            },
            new Route("/api/v1/replication", RequiredPermission.Administrator)
            {
                Keys = KeyHandling.Harmless,
                Post = new ReplicationApi(database).ChangeAsync,
                PostOptions = RouteOptions.Planned,
            },
            new Route("/api/v1/accounts", RequiredPermission.Administrator)
            {
                Get = accounts.ExportAsync,
                GetOptions = RouteOptions.ExportAccounts,
                IsBackup = true,
            },
            new Route("/api/v1/users", RequiredPermission.Administrator)
            {
                Get = accounts.ListUsersAsync,
                Post = accounts.PutUserAsync,
                Delete = accounts.RemoveUserAsync,
                DeleteOptions = RouteOptions.RemoveUser,
            },
            new Route("/api/v1/tokens", RequiredPermission.Administrator)
            {
                Get = accounts.ListTokensAsync,
                Post = accounts.AddTokenAsync,
                Delete = accounts.RevokeTokenAsync,
                DeleteOptions = RouteOptions.RevokeToken,
            },
        ];
    }
}
