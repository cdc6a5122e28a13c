namespace Graft.Server;

/// <summary>Creates and owns the services and routes of one database. An idle database runs no timers.</summary>
internal sealed class DatabaseServices : IAsyncDisposable
{
    // The write queue may hold this fraction (1/n) of the request memory budget, and the same amount again may be in
    // flight. Queued bodies also count against that budget, which limits the total of all databases.
    private const int QueueShare = 4;

    private readonly CancellationTokenSource _closing;
    private readonly WriteQueue _queue;
    private readonly WebhookDispatcher? _webhooks;
    private readonly Lazy<Route[]> _routes;

    // Created by the first gRPC call, so that a node starts without initializing the protobuf descriptors.
    private readonly Lazy<Route[]> _calls;

    internal DatabaseServices(ApiServices node, ClusterView cluster, ISqlDatabase database, HttpLogins logins)
    {
        (Cluster, Database, Logins) = (cluster, database, logins);
        ServerOptions options = cluster.Options;
        _closing = CancellationTokenSource.CreateLinkedTokenSource(
            node.Closing,
            database.Machine?.Retired ?? CancellationToken.None
        );
        _queue = new WriteQueue(
            new QueuedWriter(cluster.Group, database),
            new QueueCapacity(options.QueueRequestsMax, options.RequestsBytesMax / QueueShare),
            options.DrainTimeout
        );
        Data = new DataApi(database, cluster, _queue);
        Administration = new AdministrationApi(cluster, database, _queue, node.Vitals, logins);
        Changes = new ChangesApi(cluster, database, logins, node.ChangeSlots, node.Closing);
        _webhooks = database.Machine is null
            ? null
            : new WebhookDispatcher(
                cluster.Node.Cluster,
                cluster.Group,
                database,
                node.Webhooks,
                options.LoggerFactory?.CreateLogger("Graft"),
                TimeProvider.System
            );
        Hrana = node.CreateHranaResources(database, cluster.DatabaseName is null ? null : node.Default.Hrana);
        Streams = new HranaStreamRegistry(cluster.Node.Id, TimeProvider.System, cluster.NamedGroup);
        Sockets = new HranaSockets(Hrana, logins, _closing.Token);
        Drivers = new DriverApi(
            node.CreateDriverDatabase(cluster.Group, database),
            Hrana,
            logins,
            node.Relay,
            node.IdleSockets,
            _closing.Token
        );
        Statements = new StatementsApi(database);
        _routes = new Lazy<Route[]>(() => RouteTable.ForDatabase(node, this));
        _calls = new Lazy<Route[]>(() => RouteTable.CreateRpc(node, this));
    }

    internal ClusterView Cluster { get; }

    internal ISqlDatabase Database { get; }

    internal HttpLogins Logins { get; }

    internal DataApi Data { get; }

    internal AdministrationApi Administration { get; }

    internal ChangesApi Changes { get; }

    internal HranaResources Hrana { get; }

    internal HranaStreamRegistry Streams { get; }

    internal HranaSockets Sockets { get; }

    internal DriverApi Drivers { get; }

    /// <summary>Created with the database, because it records when the statistics began.</summary>
    internal StatementsApi Statements { get; }

    /// <summary>The database's routes, except the gRPC calls.</summary>
    internal Route[] Routes => _routes.Value;

    internal Route[] Calls => _calls.Value;

    internal Route? Find(string path) => Array.Find(RpcApi.IsAt(path) ? Calls : Routes, route => route.Matches(path));

    /// <summary>Lets a stopping server close the sockets that still have open transactions.</summary>
    internal void AbandonTransactions()
    {
        Sockets.AbandonTransactions();
        Drivers.AbandonTransactions();
    }

    public async ValueTask DisposeAsync()
    {
        AbandonTransactions();
        await _closing.CancelAsync();
        await Streams.DisposeAsync();
        await Drivers.Database.Transactions.DisposeAsync();
        await _queue.DisposeAsync();
        await (_webhooks?.DisposeAsync() ?? ValueTask.CompletedTask);
        _closing.Dispose();
    }
}
