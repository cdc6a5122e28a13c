using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Creates and owns the services that the API's routes share, including the memory budgets.</summary>
internal sealed class ApiServices : IAsyncDisposable
{
    // The write queue may hold this fraction (1/n) of the request memory budget, and the same amount again may be in
    // flight.
    private const int QueueShare = 4;

    private readonly ServerOptions _options;
    private readonly MemoryBudget _bodies;
    private readonly MemoryBudget _responses;
    private readonly RequestPacer _pacer;
    private readonly GcTrigger? _gcTrigger;
    private readonly WriteQueue _queue;
    private readonly TransactionMeter _transactions;
    private readonly DatabaseMeter? _databaseMeter;
    private readonly ArchiveMeter? _archive;
    private readonly WebhookDispatcher? _webhooks;
    private readonly ChangeMeter? _changeMeter;

    internal ApiServices(
        ServerOptions options,
        ClusterView cluster,
        ISqlDatabase database,
        Alarms alarms,
        HttpLogins logins,
        Timeline timeline,
        ServerParts parts,
        CancellationToken closing
    )
    {
        (_options, Cluster, Database, Logins) = (options, cluster, database, logins);
        _bodies = new MemoryBudget(options.RequestsBytesMax, options.RequestBytesMax);
        _responses = new MemoryBudget(options.RequestsBytesMax);
        _pacer = new RequestPacer(MemoryShares.Of(options.MemoryBytes).Copies, TimeProvider.System);
        _gcTrigger = options.CollectsGarbage ? new GcTrigger(TimeProvider.System) : null;
        Metrics = new MetricsPage(cluster.Node.Id, parts.WebMeters);
        _transactions = new TransactionMeter(cluster.Node.Id, database);
        _databaseMeter = database.Machine is { } machine ? new DatabaseMeter(cluster.Node.Id, machine) : null;
        _archive = cluster.Archive is { } archive ? new ArchiveMeter(cluster.Node.Id, archive) : null;
        Vitals = new NodeHealthCollector(cluster, Metrics, database);
        History = new MetricHistory(cluster, Vitals, timeline);
        _queue = new WriteQueue(
            new QueuedWriter(cluster.Group, database),
            new QueueCapacity(options.QueueRequestsMax, options.RequestsBytesMax / QueueShare),
            options.DrainTimeout
        );
        Data = new DataApi(database, cluster, _queue);
        Administration = new AdministrationApi(cluster, _queue, Vitals, logins);
        Events = new EventStream(cluster, alarms, Vitals, History, logins, timeline, closing);
        Changes = new ChangesApi(cluster, database, logins, hasApplication: parts.Application is not null, closing);
        if (database.Machine is { } sqlite)
        {
            _webhooks = new WebhookDispatcher(cluster.Node, database, options, TimeProvider.System);
            _changeMeter = new ChangeMeter(cluster.Node, sqlite, _webhooks.Client, () => Changes.Streams);
        }

        var temporary = new MemoryBudget(options.RequestsBytesMax / 2);
        Hrana = new HranaResources(
            (client, lease) =>
                new LibsqlConnection(database, client.Caller, client.Asker, lease, client.Waiter)
                {
                    TemporaryLease = new(temporary, client.Share),
                },
            database,
            _bodies,
            _responses,
            options
        );
        Streams = new HranaStreamRegistry(cluster.Node.Id, TimeProvider.System);
        Sockets = new HranaSockets(Hrana, logins, closing);
        Relay = new HranaRelay(cluster, cluster.Network);
    }

    internal ClusterView Cluster { get; }

    internal ISqlDatabase Database { get; }

    internal HttpLogins Logins { get; }

    internal MetricsPage Metrics { get; }

    internal NodeHealthCollector Vitals { get; }

    internal MetricHistory History { get; }

    internal DataApi Data { get; }

    internal AdministrationApi Administration { get; }

    internal EventStream Events { get; }

    internal ChangesApi Changes { get; }

    internal HranaResources Hrana { get; }

    internal HranaStreamRegistry Streams { get; }

    internal HranaSockets Sockets { get; }

    internal HranaRelay Relay { get; }

    /// <summary>Creates the context of a request, which draws on the shared memory budgets.</summary>
    internal RequestContext BeginRequest(HttpContext context, QueryParameters parameters, bool isWithinCall = false) =>
        new(context, parameters, _options, _bodies, _responses, _pacer, _gcTrigger) { IsWithinCall = isWithinCall };

    public async ValueTask DisposeAsync()
    {
        await Streams.DisposeAsync();
        Relay.Dispose();
        await _queue.DisposeAsync();
        await (_webhooks?.DisposeAsync() ?? ValueTask.CompletedTask);
        _changeMeter?.Dispose();
        History.Dispose();
        Vitals.Dispose();
        _transactions.Dispose();
        _databaseMeter?.Dispose();
        _archive?.Dispose();
        Metrics.Dispose();
        _gcTrigger?.Dispose();
    }
}
