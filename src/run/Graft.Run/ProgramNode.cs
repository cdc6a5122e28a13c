using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Graft.Server;
using Graft.Storage;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Run;

/// <summary>
/// A node that runs an unmodified application while leading the cluster, and otherwise proxies requests to the leader.
/// </summary>
internal sealed class ProgramNode : IAsyncDisposable
{
    /// <summary>
    /// The id of the page group, the Raft group that replicates the application's database pages. The id is the same in
    /// every cluster.
    /// </summary>
    internal static readonly GroupId Pages = new(2);

    private const ulong TrailingEntries = 1_000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ProgramOptions _options;
    private readonly PageStateMachine _machine;
    private readonly PathClaims _claims;
    private readonly ProgramFiles _files;
    private readonly StandbyDatabases _standby;
    private readonly ProgramHealth _health = new(TimeProvider.System);
    private readonly ProgramOutput _output = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<AppProxy> _proxies = [];
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GraftServer? _server;
    private AppLocator? _locator;
    private GraftGroup? _pages;
    private ProgramHost? _host;
    private ProgramMeter? _meter;
    private ProgramDirectories? _directories;
    private Task _running = Task.CompletedTask;

    private ProgramNode(ProgramOptions options, ILogger logger)
    {
        _logger = logger;
        _claims = new PathClaims(options, new SharedFileSystems().FindName);
        _files = new ProgramFiles(options.Databases, options.Home, MachineBoot.Read(), message =>
            Log.Warns(logger, message)
        );
        _files.Locate = name => _directories?.LocateDatabase(name);
        _machine = new PageStateMachine(new PageOptions { Directory = PagesIn(options.Home) }, TimeProvider.System);
        _standby = new StandbyDatabases(
            _files,
            _machine,
            path => _directories?.HasMirroredDatabase(path) == true,
            message => Log.Warns(logger, message)
        );
        TrashPolicy trash = options.Trash with
        {
            FindUsage = () => _machine.Usage,
            Warn = message => Log.Warns(logger, message),
        };
        _options = options with { Trash = trash };
    }

    internal GraftServer Server => _server ?? throw new InvalidOperationException("The server has not been started.");

    /// <summary>Completes if this node has become permanently unable to run the application.</summary>
    internal Task<Exception> Failed => _failed.Task;

    private bool IsUp => _host is { Runner.Running: not null };

    /// <summary>
    /// Returns the subdirectory of a node's data directory that holds the node's copy of the application's databases.
    /// </summary>
    internal static string PagesIn(string home) => Path.Join(home, "pages");

    /// <summary>Starts the node. The application starts once the cluster has a leader.</summary>
    /// <param name="server">The node's options.</param>
    /// <param name="options">The application's options.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <inheritdoc cref="GraftServer.StartAsync(ServerOptions, CancellationToken)" path="/exception"/>
    internal static async Task<ProgramNode> StartAsync(
        ServerOptions server,
        ProgramOptions options,
        CancellationToken cancellation
    )
    {
        // If this node was killed, the old supervisor may still be terminating the application's processes. This node
        // may vote for another leader immediately, so those processes must be gone first. The lock proves that they
        // don't belong to a node that is still running.
        using (DirectoryIdentity.LockIfUsed(new FileDisk(options.Home), "a starting node"))
        {
            await Task.Run(() => Supervisor.LastRun.End(options.Home), cancellation);
        }

        // A node whose directories can't be replicated must fail before it joins the cluster.
        new LinuxLocalTree(options.Roots.Where(static root => Directory.Exists(root.Path))).Dispose();
        var node = new ProgramNode(options, server.LoggerFactory?.CreateLogger("Graft") ?? NullLogger.Instance);
        try
        {
            await node.BeginAsync(server, cancellation);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>Stops the local application, if any, and then the node.</summary>
    public async ValueTask DisposeAsync()
    {
        await EndProgramAsync();
        _meter?.Dispose();
        _locator?.Dispose();
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _machine.DisposeAsync();
        _directories?.Dispose();
        _files.Dispose();
        _claims.Dispose();
        _stop.Dispose();
    }

    /// <inheritdoc cref="PageMembers.UntilReleasedAsync"/>
    internal Task<bool> UntilReleasedAsync(CancellationToken stop) =>
        PageMembers.UntilReleasedAsync(Server.Node, _logger, stop);

    /// <summary>Stops accepting requests and stops the local application, if any. The node keeps running.</summary>
    /// <returns>The application's last exit code on this machine, or zero if there is none.</returns>
    internal async Task<int> EndProgramAsync()
    {
        _server?.BeginStopping();
        foreach (AppProxy proxy in _proxies)
        {
            await proxy.FinishHandshakesAsync();
            await proxy.DisposeAsync();
        }

        _proxies.Clear();
        await _stop.CancelAsync();
        await _running;
        return _host?.Runner.ExitCode ?? 0;
    }

    private async Task BeginAsync(ServerOptions server, CancellationToken cancellation)
    {
        var parts = new ServerParts
        {
            Machines = group => group == Pages ? _machine : null,
            Vitals = vitals => Describe(vitals) with { ProgramRules = PageStateMachine.RulesMax },
            Routes = cluster =>
            {
                if (_options.Doors.Count == 0)
                {
                    return [];
                }

                _locator = AppLocator.Of(cluster, () => _pages?.Leader, () => _host is { Runner.IsReady: true });
                _locator.FindBarrier = _options.Roots.Count > 0 ? () => _host?.Runner.Barrier : null;
                return [_locator.RouteFor([.. _options.Doors.Select(static proxy => proxy.Rule)])];
            },
        };

        var data = new ProgramData(_options, _machine, () => _pages) { GroupId = Pages };
        parts = ProgramApi.AddTo(parts, _options, data, _output.Read, () => _host);

        // Pages are far larger than statements, so retain fewer entries. A node that falls further behind gets a
        // snapshot.
        server.ConfigureNode += static node => node.TrailingEntries = TrailingEntries;

        // The application must stop before the page group moves, so priorities move only the default group.
        server.ConfigureNode += static node => node.DependentGroup = Pages;
        _server = await GraftServer.StartAsync(server, parts, cancellation);
        if (_options.Roots.Count > 0)
        {
            _directories = new ProgramDirectories(
                _options.Roots,
                _options.Excludes,
                _options.Home,
                _machine.Tree,
                _logger,
                _options.Trash,
                _claims.Renew
            )
            {
                IsLostEntry = index => _pages!.IsLost(new LogIndex(index)),
                Comparing = _files.DiscardRecordsIfRecovered,
                DeleteFormerDatabase = name => _files.TryDeleteReplicated(name, _stop.Token),
                IsNewerDatabase = name => _files.TryPrepareImport(name, _machine.Tree, _stop.Token),
                DatabaseImported = _files.ConfirmImport,
            };
        }

        _meter = new ProgramMeter(_server.Node.Id, () => Describe(new NodeVitals()), () => _directories?.Tree);
        _locator?.ResponseEnded = _meter.RecordResponse;
        foreach ((ListenRule rule, ForwardMode mode) in _options.Doors)
        {
            _proxies.Add(await AppProxy.OpenAsync(rule, mode, _options.Proxies, _locator!, _logger, cancellation));
        }

        _running = RunAsync();
    }

    // Reports unexpected failures. Otherwise an application that never restarts would look like one that runs on
    // another machine.
    private async Task RunAsync()
    {
        try
        {
            await RunProgramAsync();
        }
#pragma warning disable CA1031 // Any exception here terminates the process.
        catch (Exception unexpected)
#pragma warning restore CA1031
        {
            _failed.TrySetResult(unexpected);
        }
    }

    private async Task RunProgramAsync()
    {
        if (await CreateAsync() is not { } pages)
        {
            return;
        }

        _pages = pages;
        var machines = new ProgramMachines(Server.Node, pages, Server.Address, _options.Machines);
        var initial = new InitialDatabases(_options, _machine.Tree, _directories);
        var placement = new ProgramPlacement(
            _options,
            Server.Node,
            pages,
            _files,
            _directories,
            initial,
            machines,
            _logger
        );
        var runner = new ProgramRunner(_options, pages, _files, _directories, _health, _output, _logger)
        {
            Changed = () => _locator?.Refresh(),
            SyncEnded = (waited, hasFailed) => _meter?.RecordSync(waited, hasFailed),
        };
        var host = new ProgramHost(Server.Node, pages, placement, runner, machines, _health, _logger)
        {
            Preparing = new TreeSwitch(Server.Node, pages, _machine, _logger).EnsureAsync,
            StandingBy = cancellation => _standby.RunAsync(CatchUpAsync, cancellation),
        };
        Server.Node.DeclineLeadershipWhile(() => _health.Failures > 0);
        _host = host;
        var router = new ExecRouter(Server.Node.Id, pages, host, machines, _health);
        await using ExecEndpoint? commands = OpenExecEndpoint(router);
        Task hosting = host.RunAsync(_stop.Token);
        Task mirroring = _directories?.MirrorAsync(CatchUpAsync, _stop.Token) ?? Task.CompletedTask;

        // A failure of one must be reported while the others are still running.
        Task listing = ListInitialDatabasesAsync(initial);
        await foreach (
            Task ended in Task.WhenEach(hosting, mirroring, listing).WithCancellation(CancellationToken.None)
        )
        {
            await ended;
        }

        async ValueTask CatchUpAsync(CancellationToken cancellation) =>
            await pages.WaitAsync(ReadConsistency.Linearizable, cancellation: cancellation);
    }

    private async Task ListInitialDatabasesAsync(InitialDatabases initial)
    {
        await initial.RunAsync(_stop.Token);
        if (_options.Adopts && !_stop.IsCancellationRequested)
        {
            Log.Tells(_logger, "The cluster has data now, which --adopt never replaces. Remove the option.");
        }
    }

    // Failing to set up graft exec must not keep the application from running.
    private ExecEndpoint? OpenExecEndpoint(ExecRouter router)
    {
        try
        {
            return new ExecEndpoint(_options.Home, router.ServeAsync);
        }
        catch (IOException exception)
        {
            Log.Warns(_logger, $"graft exec is unavailable on this node. {exception.Message}");
            return null;
        }
    }

    private async Task<GraftGroup?> CreateAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                return await Server.Node.CreateGroupAsync(Pages, cancellation: _stop.Token);
            }
            catch (RejectedException rejected) when (rejected.Reason == RejectReason.Stopping)
            {
                return null;
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // There is currently no quorum.
                await Task.Delay(RetryPause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return null;
    }

    private NodeVitals Describe(NodeVitals vitals)
    {
        vitals = vitals with { IsProgramUp = IsUp, Program = _options.Name };
        vitals = PageGroupHealth.AddTo(_health.Describe(vitals), _pages?.Halted?.Message, _pages?.Divergence);
        vitals = _pages is { IsDiskFull: true } ? vitals with { IsDiskFull = true } : vitals;
        if (_host is not { } host)
        {
            return vitals;
        }

        (int unreplicated, string aboutFiles) = _files.DescribeUnreplicated();
        DirectoryStatus? directories = _directories?.Describe();
        FileWarnings findings = host.Runner.Findings;
        string refusal = IsUp ? findings.RecentRefusal ?? "" : "";
        string[] notes =
        [
            _health.Note,
            _standby.Problem,
            aboutFiles,
            directories?.Notes ?? "",
            findings.ToString(),
            MissingPages,
        ];
        return host.Placement.DescribeFiles(vitals) with
        {
            ProgramUnreplicatedFiles = unreplicated + (directories?.SetAside ?? 0),
            ProgramPendingBytes = directories?.PendingBytes,
            ProgramFileProblem = directories?.Problem is { Length: > 0 } problem ? problem : refusal,
            ProgramNotes = string.Join('\n', notes.Where(static note => note.Length > 0)),
        };
    }

    // Only the page group's leader reports members that lack the pages, so that the warning isn't repeated for every
    // node.
    private string MissingPages =>
        _pages is { } pages && pages.Leader == Server.Node.Id
            ? PageMembers.DescribeMissing(Server.Node.Group().Members, pages.Members)
            : "";
}
