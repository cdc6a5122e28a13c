using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Creates and owns the services that all databases of a node share, including the memory budgets.</summary>
internal sealed class ApiServices : IAsyncDisposable
{
    private readonly MemoryBudget _bodies;
    private readonly MemoryBudget _responses;
    private readonly RequestPacer _pacer;
    private readonly GcTrigger? _gcTrigger;
    private readonly QuietWatch? _quiet;
    private readonly MemoryBudget _temporary;
    private readonly TransactionMeter _transactions;
    private readonly DatabaseMeter? _databaseMeter;
    private readonly ArchiveMeter? _archive;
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
        (Cluster, Parts, Closing) = (cluster, parts, closing);
        _bodies = new MemoryBudget(options.RequestsBytesMax, options.RequestBytesMax);
        _responses = new MemoryBudget(options.RequestsBytesMax);
        _temporary = new MemoryBudget(options.RequestsBytesMax / 2);
        _pacer = new RequestPacer(MemoryShares.Of(options.MemoryBytes).Copies, TimeProvider.System);
        _gcTrigger = options.CollectsGarbage ? new GcTrigger(TimeProvider.System) : null;
        _quiet = _gcTrigger?.ReturnWhenQuiet(() => cluster.NamedDatabases.Count());
        Metrics = new MetricsPage(cluster.Node.Id, parts.WebMeters);
        cluster.Databases?.Lifecycle.DescriptorCapacity = OpenFiles.CountDatabasesMax(options.HttpConnectionsMax);
        var series = new DatabaseSeries(cluster, database.Machine);
        _transactions = new TransactionMeter(cluster.Node.Id, series);
        _databaseMeter = database.Machine is { } machine ? new DatabaseMeter(cluster.Node.Id, machine, series) : null;
        _archive = cluster.Archive is { } archive ? new ArchiveMeter(cluster.Node.Id, archive) : null;
        Vitals = new NodeHealthCollector(cluster, Metrics, database);
        History = new MetricHistory(cluster, Vitals, timeline);
        Events = new EventStream(cluster, alarms, Vitals, History, logins, timeline, closing);
        ChangeSlots = new ChangeStreamSlots(options);
        Webhooks = new WebhookClient([.. options.WebhookHosts], TimeProvider.System);
        if (database.Machine is not null)
        {
            _changeMeter = new ChangeMeter(cluster.Node, series, Webhooks, () => ChangeSlots.Count);
        }

        Relay = new HranaRelay(cluster, cluster.Network);
        Default = new DatabaseServices(this, cluster, database, logins);
        Named = new NamedServices(cluster.Databases, named => new DatabaseServices(
            this,
            cluster.For(named),
            new ReplicatedDatabase(named.Database, new(() => cluster.Databases!.Machines.Count)),
            logins.For(logins.Databases.For(named))
        ));
    }

    internal ClusterView Cluster { get; }

    internal ServerParts Parts { get; }

    /// <inheritdoc cref="RequestGate.Closing"/>
    internal CancellationToken Closing { get; }

    internal DatabaseServices Default { get; }

    internal NamedServices Named { get; }

    /// <summary>The routes of the node and of its default database, except the gRPC calls.</summary>
    internal IReadOnlyList<Route> Routes { get; set; } = [];

    /// <summary>The services of all databases.</summary>
    internal IEnumerable<DatabaseServices> Databases => Named.All.Prepend(Default);

    internal MetricsPage Metrics { get; }

    internal NodeHealthCollector Vitals { get; }

    internal MetricHistory History { get; }

    internal EventStream Events { get; }

    internal ChangeStreamSlots ChangeSlots { get; }

    internal WebhookClient Webhooks { get; }

    /// <summary>Held by the node's one running search of the archive.</summary>
    internal SemaphoreSlim ArchiveSearch { get; } = new(1);

    internal HranaRelay Relay { get; }

    internal IdleSockets IdleSockets { get; } = new();

    /// <summary>Creates the context of a request, which draws on the shared memory budgets.</summary>
    internal RequestContext BeginRequest(HttpContext context, QueryParameters parameters) =>
        new(context, parameters, Cluster.Options, _bodies, _responses, _pacer, _gcTrigger);

    internal DriverDatabase CreateDriverDatabase(GraftGroup group, ISqlDatabase database) =>
        new(Cluster.Node, group, database, TimeProvider.System)
        {
            Temporary = _temporary,
            RequestBytesMax = Cluster.Options.RequestBytesMax,
        };

    internal HranaResources CreateHranaResources(ISqlDatabase database, HranaResources? root) =>
        new(
            (client, lease) =>
                new LibsqlConnection(database, client.Caller, client.Asker, lease, client.Waiter)
                {
                    TemporaryLease = new(_temporary, client.Share),
                },
            database,
            _bodies,
            _responses,
            Cluster.Options,
            root
        );

    public async ValueTask DisposeAsync()
    {
        // The queues drain in parallel, so that the drain timeout applies once.
        await Task.WhenAll(Default.DisposeAsync().AsTask(), Named.DisposeAsync().AsTask());
        Relay.Dispose();
        Webhooks.Dispose();
        _changeMeter?.Dispose();
        History.Dispose();
        Vitals.Dispose();
        _transactions.Dispose();
        _databaseMeter?.Dispose();
        _archive?.Dispose();
        Metrics.Dispose();
        _quiet?.Dispose();
        _gcTrigger?.Dispose();
    }
}
