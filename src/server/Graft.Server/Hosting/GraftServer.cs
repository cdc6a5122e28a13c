using System.Buffers.Binary;
using System.Diagnostics.Metrics;
using System.Net;
using System.Security.Cryptography;
using Graft.Network;
using Graft.Pages;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Server;

/// <summary>
/// A node with a replicated SQLite database. Serves the HTTP API on the same port as the node protocol.
/// </summary>
/// <remarks>
/// Dispose of the server for a graceful shutdown: requests and transactions in progress complete, queued writes are
/// written, leadership is transferred, and the log is closed cleanly. Process signals are left to the application.
/// Thread-safe.
/// </remarks>
public sealed partial class GraftServer : IAsyncDisposable
{
    // Every call is authorized against the current accounts anyway. This periodic check only closes connections,
    // including those of nodes, whose credentials are no longer valid.
    private static readonly TimeSpan ReauthorizeInterval = TimeSpan.FromSeconds(5);

    // The limit on accepted connections that aren't yet, or are no longer, counted as HTTP clients.
    private const int UnsettledMax = 2048;

    private readonly ServerOptions _options;
    private readonly WebApplication _web;
    private readonly RequestGate _gate;
    private readonly ServerDrain _drain;
    private readonly PlaintextClientTracker _plain;
    private readonly SecretFile? _secrets;
    private readonly ConsolePage? _console;
    private readonly Timeline _timeline = new(TimeProvider.System);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeProvider _time = TimeProvider.System;
    private HttpApi? _api;
    private BootstrapCoordinator? _bootstrap;
    private OtlpExport? _export;
    private GraftNode? _node;
    private NodeArchive? _archive;

    // Set while the node has no cluster yet, in which case there are no accounts to wait for.
    private volatile bool _hasNoCluster;
    private readonly CancellationTokenSource _ended = new();
    private Task? _stopping;
    private Task _reauthorizing = Task.CompletedTask;
    private Task _agreeing = Task.CompletedTask;
    private Task _trackingMembers = Task.CompletedTask;

    private GraftServer(ServerOptions options, SharedPort port, IPAddress ip)
    {
        (_options, _gate, _plain) = (
            options,
            new RequestGate(options),
            new PlaintextClientTracker(TimeProvider.System, Warn)
        );
        _secrets = options.SecretFile is { } path ? new SecretFile(path, TimeProvider.System, LogSecrets) : null;
        _console = options.ConsoleMode == ConsoleMode.Off ? null : new ConsolePage(ConsoleFiles.Current);

        // With TLS, connections from native protocol clients and other nodes also count against the limit on extra
        // sockets (UnsettledMax).
        var limiter = new ConnectionLimiter(
            OpenFiles.Share(options.HttpConnectionsMax, part: 2),
            unsettled: OpenFiles.Share(UnsettledMax, part: 4)
        );
        _drain = new ServerDrain(options, _gate, port.Socket, limiter);
        _web = Build(port, limiter, ip);
    }

    /// <summary>The server's Raft node.</summary>
    public GraftNode Node => _node!;

    /// <summary>The replicated database, for direct access without HTTP.</summary>
    /// <exception cref="InvalidOperationException">The server was started with a different state machine.</exception>
    public SqliteDatabase Database =>
        Databases?.Find(GraftNode.DefaultGroup)?.Database
        ?? throw new InvalidOperationException(
            "This server has no database because it was started with ServerOptions.StateMachine."
        );

    /// <summary>
    /// The address at which clients and other nodes reach this server: the advertised address, or else the listen
    /// address, with the port that the system chose if none was specified.
    /// </summary>
    public NodeAddress Address { get; private set; }

    /// <summary>
    /// A task that completes when the server has stopped, or faults as soon as the node fails. After a failure, dispose
    /// the server and exit the process.
    /// </summary>
    public Task Stopped => _stopped.Task;

    /// <summary>
    /// A task that completes with a message if a node in <see cref="ServerOptions.Join"/> turns out to belong to a
    /// different cluster than the data directory. This node stays in the cluster recorded in the data directory.
    /// </summary>
    public Task<string> OtherCluster { get; private set; } = new TaskCompletionSource<string>().Task;

    /// <inheritdoc cref="ServerDependencies.Databases"/>
    internal DatabaseHost? Databases { get; private set; }

    /// <summary>This node's part of continuous backup; null without an archive.</summary>
    internal NodeArchive? Archive => _archive;

    /// <inheritdoc cref="RequestGate.IsIdle"/>
    internal bool IsIdle => _gate.IsIdle;

    /// <summary>The HTTP routes.</summary>
    internal IReadOnlyList<Route> Routes => _api?.Routes ?? [];

    /// <summary>The gRPC routes.</summary>
    internal IReadOnlyList<Route> Calls => _api?.Calls ?? [];

    /// <summary>
    /// Starts a server. Completes once the node is running and, if configured to join a cluster, has joined. Until
    /// then, data requests wait for up to their timeout, unless the node has no cluster. Other HTTP requests receive a
    /// 503 response, except for liveness probes, <c>/status</c> and the console's files.
    /// </summary>
    /// <param name="options">The server's configuration.</param>
    /// <param name="cancellation">Cancels startup.</param>
    /// <inheritdoc cref="GraftNode.StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)" path="/exception"/>
    /// <exception cref="SqliteLibraryException">The SQLite library is missing or lacks a required feature.</exception>
    public static Task<GraftServer> StartAsync(ServerOptions options, CancellationToken cancellation = default) =>
        StartAsync(options, new ServerParts(), cancellation);

    /// <param name="options">The server's configuration.</param>
    /// <param name="parts">Extensions to add to the server.</param>
    /// <param name="cancellation">Cancels startup.</param>
    /// <inheritdoc cref="StartAsync(ServerOptions, CancellationToken)"/>
    internal static async Task<GraftServer> StartAsync(
        ServerOptions options,
        ServerParts parts,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(options);
        options.Validate(hasDisk: false);
        if (options.StateMachine is { } other)
        {
            return await StartAsync(
                options,
                new ServerDependencies
                {
                    Disk = options.Disk,
                    Machine = other,
                    Database = static _ => new NoDatabase(),
                    Parts = parts,
                },
                cancellation
            );
        }

        var databases = new DatabaseHost(options.SqliteOptions() with { TracksRebuild = true, Time = parts.Time });
        databases.Lifecycle.RunsApplication = parts.Application is not null;
        SqliteStateMachine machine = databases.Default;
        machine.Remote.Drain.Timeout = options.DrainTimeout;
        machine.Conversion.OnSwitching = text => Write(options, Log.Converts, text);
        var accounts = new AccountMonitor(machine, parts.Time ?? TimeProvider.System);
        ApplicationRouter? router = parts.Application is { } application ? new(application) : null;
        var seams = new ServerDependencies
        {
            Disk = options.Disk,
            Machine = () => machine,
            Databases = databases,
            Database = group =>
            {
                accounts.Attach(group);
                SqliteDatabase database = databases.Find(group.Id)!.Database;
                var own = new ReplicatedDatabase(database);
                router?.Attach(database);
                return router is null ? own : new RoutedDatabase(own, router);
            },
            Router = router,
            Accounts = () => machine.Accounts,
            AccountState = () => accounts.State,
            WaitForAccounts = accounts.WaitAsync,
            IsStarting = () => accounts.IsStarting,
            WithSender = machine.WithSender,
            HasAgreed = () => machine.IsPastAgreement,
            ChangesLibrary = machine.LeavesOtherLibrary,
            FindDamage = () => machine.StructuralDamage,
            SharesReaders = true,
            Parts = parts,
        };
        GraftServer server;
        try
        {
            server = await StartAsync(options, seams, cancellation);
        }
        catch
        {
            await machine.DisposeAsync();
            throw;
        }

        try
        {
            await server.AgreeAsync(cancellation);
            if (machine.IsRebuilding)
            {
                await accounts.WaitAsync(cancellation);
            }

            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a server with the given dependencies.</summary>
    /// <param name="options">The server's configuration.</param>
    /// <param name="seams">The server's dependencies.</param>
    /// <param name="cancellation">Cancels startup.</param>
    /// <inheritdoc cref="GraftNode.StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)" path="/exception"/>
    internal static async Task<GraftServer> StartAsync(
        ServerOptions options,
        ServerDependencies seams,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(options);
        options.Validate(hasDisk: seams.Disk is not null);
        var sockets = new SocketNetwork(new SocketNetworkOptions { Tls = options.Tls });
        if (options.Tls is not null)
        {
            // Fail at startup on an unreadable certificate, rather than in every handshake.
            _ = sockets.ReadServerAuthentication();
        }

        var port = new SharedPort(sockets, seams.Parts.Time ?? seams.ConnectionTime);
        var server = new GraftServer(options, port, await ResolveAsync(options.Listen, cancellation));
        try
        {
            await server.RunAsync(seams, port, cancellation);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Stops the server. Later calls wait for the first one to complete.</summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _stopping, ended.Task, null) is { } stopping)
        {
            await stopping;
            return;
        }

        try
        {
            await StopAsync();
        }
        finally
        {
            ended.TrySetResult();
            _stopped.TrySetResult();
        }
    }

    private async Task RunAsync(ServerDependencies seams, SharedPort port, CancellationToken cancellation)
    {
        (_time, Databases) = (seams.Time, seams.Databases);
        await _web.StartAsync(cancellation);
        var listens = new NodeAddress(_options.Listen.Host, new Uri(_web.Urls.First()).Port);
        Address = _options.Advertised ?? listens;
        NodeOptions node = _options.ToNodeOptions(listens);
        node.ClientConnectionsMax = OpenFiles.Share(node.ClientConnectionsMax, part: 8);
        if (
            !OperatingSystem.IsWindows()
            && _options.Tls?.KeyPath is { } key
            && File.Exists(key)
            && File.GetUnixFileMode(key).HasFlag(UnixFileMode.OtherRead)
        )
        {
            Warn(
                $"The private key {key} is readable by all users on this machine, who could use it to impersonate "
                    + $"this node. Restrict access with: chmod 600 {key}"
            );
        }

        var authenticator = new NodeAuthenticator(_secrets, seams.Accounts, TimeProvider.System, Warn)
        {
            SharesReaders = seams.SharesReaders,
            Host = seams.Databases,
            NodeTime = seams.Parts.Time ?? TimeProvider.System,
            Tokens = new TokenUsage(_options.DataDirectory),
            State = () => _hasNoCluster ? AccountState.NoCluster : seams.AccountState(),
            WaitForState = seams.WaitForAccounts,
            WithSender = seams.WithSender,

            // A follower accepts commands even before agreement, because a new follower may only just have started
            // copying the database.
            AcceptsCommands = () => seams.HasAgreed() || _node?.Group().HasLeaderRole != true,
        };
        node.Logger = new TimelineLogger(node.Logger, _timeline);
        var alarms = new Alarms();
        var revokedSessions = new RevokedSessions(_options.DataDirectory, TimeProvider.System);
        node.OnAlarm += alarms.Add;
        _archive = NodeArchive.Open(_options.ArchiveSettings, ArchivedDataOf(seams), LogArchive, TimeProvider.System);
        var nodeSeams = new NodeSeams
        {
            Disk = seams.Disk ?? new FileDisk(_options.DataDirectory!),
            MeasureDisk = seams.Parts.MeasureDisk,
            Time = seams.Parts.Time ?? SuspendAwareTime.Instance,
            Seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Network = port,
            Guard = authenticator,
            Router = seams.Router,
            GroupTurns = ExpensiveWriteScheduler.PerDatabase(seams.Databases, _options.DefaultTimeout),
            Vitals = async () =>
                seams.Parts.Vitals(
                    Volatile.Read(ref _api) is { } api ? await api.Vitals.ReadAsync() : new NodeVitals()
                ),
            Told = message =>
            {
                revokedSessions.Take(message);
                _archive?.OnNotification(message.Span);
                Volatile.Read(ref _api)?.Vitals.OnNotification(message.Span);
            },
            ManagesGroups = true,
            GroupDeleted = id => Databases?.OnDeleted(id),
            ListStoredGroups = () => Databases?.ListStored() ?? [],
            NeedsAbove = _archive is { } archive ? archive.NeedsAbove : null,
        };
        bool isUnjoined = !_options.WaitsForCluster && !node.Found && new FirstStart(nodeSeams.Disk).IsNew;
        _gate.IsStarting = () =>
            Volatile.Read(ref _api) is null
                ? !_hasNoCluster && !isUnjoined
                : seams.IsStarting() && authenticator.Unavailable is not null;
        FirstStart? first = await DecideAsync(node, nodeSeams, authenticator, cancellation);
        try
        {
            _node = await StartNodeAsync();
        }
        catch (FoundingRefusedException exception) when (first is not null)
        {
            LogWaiting(exception.Message);
            first.Refuse();
            first = await DecideAsync(node, nodeSeams, authenticator, cancellation);
            _node = await StartNodeAsync();
        }

        first?.End();
        Databases?.Attach(_node);
        _archive?.Begin(_node);

        // By now this process has exclusive use of the directory.
        _options.DeleteUploads();
        if (_options.DataDirectory is { } directory)
        {
            _timeline.Open(directory);
        }

        var cluster = new ClusterView(_node, Address, _options, _timeline)
        {
            Network = port,
            Secret = () => authenticator.Credential,
            Archive = _archive,
            Databases = seams.Databases,
            HasApplication = seams.Parts.Application is not null,
        };
        CookieAuthentication? pages = _console is null
            ? null
            : new CookieAuthentication(
                authenticator,
                _node.Cluster,
                revokedSessions,
                seams.Parts.Time ?? TimeProvider.System
            );
        ISqlDatabase database = seams.Database(_node.Group());
        var logins = new HttpLogins(authenticator, pages);
        var console = new ConsoleParts(_console, pages, _timeline);
        ServerParts parts = seams.Parts with { WebMeters = _web.Services.GetService<IMeterFactory>() };
        Volatile.Write(ref _api, new HttpApi(_options, cluster, database, alarms, _gate, logins, console, parts));
        await MembersFile.WriteAsync(cluster);
        var check = new JoinCheck(cluster, port, authenticator.Credential, _options.Join);
        OtherCluster = check.Found;
        _trackingMembers = Task.WhenAll(
            MembersFile.KeepAsync(cluster, TimeProvider.System, _ended.Token),
            new SeedNotifier(cluster, port, authenticator.Credential, _options.Join).RunAsync(
                TimeProvider.System,
                _ended.Token
            ),
            check.RunAsync(TimeProvider.System, _ended.Token)
        );
        _export = _options.OtlpCollector is { } collector
            ? new OtlpExport(
                collector,
                OtlpExport.HasInterval ? null : _options.OtlpInterval,
                _node.Id,
                _time,
                LogCollector
            )
            : null;
        _reauthorizing = ReauthorizeAsync(_node, authenticator);
        _ = WatchAsync(_node);

        Task<GraftNode> StartNodeAsync() =>
            GraftNode.StartAsync(
                node,
                nodeSeams,
                group =>
                    group == GraftNode.DefaultGroup
                        ? seams.Machine()
                        : Databases?.CreateMachine(group) ?? seams.Parts.Machines(group),
                cancellation
            );
    }

    private async Task<FirstStart?> DecideAsync(
        NodeOptions node,
        NodeSeams nodeSeams,
        NodeAuthenticator authenticator,
        CancellationToken cancellation
    )
    {
        if (!_options.WaitsForCluster)
        {
            return null;
        }

        var first = new FirstStart(nodeSeams.Disk);
        if (node is { ForceNew: true, Found: true })
        {
            node.Join.Clear();
        }
        else
        {
            node.Found &= !first.WasRefused && !HasCluster(node, first);
        }

        var coordinator = new BootstrapCoordinator(nodeSeams.Network, authenticator, TimeProvider.System, LogWaiting)
        {
            Address = Address,
            Join = [.. node.Join],
            ShouldBootstrap = node.Found,
            Format = (byte)RuleSets.Newest.Number,
            LogProgress = text => Write(Log.WaitsForStartup, text),
        };
        Volatile.Write(ref _bootstrap, coordinator);
        _hasNoCluster = first.IsNew;
        await first.DecideAsync(coordinator, node, _options.BeforeJoin, cancellation);
        _hasNoCluster = false;
        return first;
    }

    // A node that is configured to bootstrap may have been a member of a cluster before a disk loss.
    private bool HasCluster(NodeOptions node, FirstStart first)
    {
        if (
            !node.Found
            || !first.IsNew
            || _options.DataDirectory is not { } directory
            || MembersFile.FindCluster(directory, Address) is not { } membersFile
        )
        {
            return false;
        }

        foreach ((string _, NodeAddress other) in membersFile.Members)
        {
            if (other != Address && !node.Join.Contains(other))
            {
                node.Join.Add(other);
            }
        }

        LogWaiting(
            $"Not bootstrapping a new cluster: according to {membersFile.Directory}, {Address} belongs to a member "
                + $"of cluster {membersFile.Cluster}. If this node's disk was lost, start the other nodes, and this "
                + "node will join them. To bootstrap a new cluster anyway, use --force-new."
        );
        return true;
    }

    // Native protocol clients can't propose the cluster's engine configuration, so the nodes propose it. A node that
    // starts without a quorum waits only briefly for agreement, and then serves local reads.
    private async Task AgreeAsync(CancellationToken cancellation)
    {
        if (_options.Replication == ReplicationMode.Statements)
        {
            Warn(ReplicationModeNames.Ignored("The setting 'replication'"));
        }

        Task agreed = AgreeOnceAsync();
        _agreeing = Task.WhenAll(Database.KeepAgreedAsync(_ended.Token), agreed);
        try
        {
            // A removed node can never reach agreement.
            await Task.WhenAny(agreed, Node.Removed).WaitAsync(_options.DefaultTimeout, cancellation);
        }
        catch (TimeoutException)
        {
            // Agreement continues in the background.
        }

        async Task AgreeOnceAsync()
        {
            await Database.UntilAgreedAsync(_ended.Token);
            if (Database.Machine.OtherTimeZone is { } zone)
            {
                Warn(
                    $"This node was started with the time zone {_options.TimeZone}, but the cluster's time zone is "
                        + $"{zone}, which applies to all nodes. To change it, run: "
                        + $"graft configuration set time-zone={_options.TimeZone}"
                );
            }
        }
    }

    // Periodically disconnects peers whose credentials are no longer valid: the account was deleted, the token expired,
    // or the secret changed.
    private async Task ReauthorizeAsync(GraftNode node, NodeAuthenticator authenticator)
    {
        using var timer = new PeriodicTimer(ReauthorizeInterval);
        try
        {
            do
            {
                authenticator.Databases.CheckStates();
                node.JudgeAgain();
            } while (await timer.WaitForNextTickAsync(_ended.Token));
        }
        catch (OperationCanceledException)
        {
            // The server is stopping.
        }
    }

    private async Task WatchAsync(GraftNode node)
    {
        if (await node.Failed is { } failure)
        {
            _stopped.TrySetException(failure);
        }
        else
        {
            // The node was removed and asked to stop, so there is nothing left to serve.
            await DisposeAsync();
        }
    }

    private async Task ServeAsync(HttpContext context, StartupRelay relay)
    {
        var client = ClientConnection.Of(context);
        client?.Begin();
        try
        {
            context.Response.Headers[RqliteVersion.Header] = RqliteVersion.Text;
            DatabaseSelector.RemovePrefix(context.Request);
            DatabaseSelector.RemoveLoginPrefix(context.Request);
            _gate.Domain.AddSelector(context.Request);
            _gate.Origins.SetHeaders(context);
            if (RequestLimits.HasLongUrl(context))
            {
                context.Response.StatusCode = StatusCodes.Status414UriTooLong;
                await HttpText.WriteAsync(context, RequestLimits.LongUrl);
                return;
            }

            if (await relay.TryServeAsync(context))
            {
                return;
            }

            await StartupResponses.HoldAsync(context, _gate, _options.DefaultTimeout, _time);
            await (
                _gate.IsDraining && DrainResponses.IsRefused(context)
                    ? Failures.RejectAsync(context, "this node is stopping")
                : Volatile.Read(ref _api) is { } api ? api.ServeAsync(context)
                : relay.CanReplaceUpgrade(context.Request) ? StartupRelay.RequestPostAsync(context)
                : StartupResponses.ServeAsync(context, Volatile.Read(ref _bootstrap) is { IsOver: false }, _console)
            );
        }
        finally
        {
            client?.End();
        }
    }
}
