using System.Net.Sockets;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>
/// Performs one run at a time on the page group's leader: prepares the files, starts the supervisor, and records the
/// run's beginning and end in the log.
/// </summary>
/// <param name="options">The application's options.</param>
/// <param name="pages">The page group.</param>
/// <param name="files">The application's files on this machine.</param>
/// <param name="directories">The replicated directories on this machine, or null if there are none.</param>
/// <param name="health">Receives the results of the health checks.</param>
/// <param name="output">Receives the application's output.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class ProgramRunner(
    ProgramOptions options,
    GraftGroup pages,
    ProgramFiles files,
    ProgramDirectories? directories,
    ProgramHealth health,
    ProgramOutput output,
    ILogger logger
)
{
    private static readonly TimeSpan EndRunTimeout = TimeSpan.FromSeconds(3);

    private readonly PageLog _log = new(new GroupPageWriter(pages), TimeProvider.System);
    private readonly GroupPageWriter _writer = new(pages);
    private volatile SupervisedProgram? _running;
    private volatile RunCommands? _commands;
    private volatile HealthMonitor? _monitor;
    private volatile CancellationTokenSource? _stopping;
    private volatile IFileBarrier? _barrier;
    private ulong _previousRun;

    internal FileWarnings Findings { get; } = new(logger);

    internal StopPolicy Stop => options.Stop;

    /// <summary>The application's last exit code, or null if there is none yet.</summary>
    internal int? ExitCode { get; private set; }

    /// <summary>Called when the application starts or exits on this machine.</summary>
    internal Action? Changed { get; init; }

    /// <inheritdoc cref="RunDatabases.SyncEnded"/>
    internal Action<TimeSpan, bool>? SyncEnded { get; init; }

    /// <summary>The application, or null if it isn't running on this machine.</summary>
    internal SupervisedProgram? Running => _running;

    /// <summary>Whether the proxy may connect clients to the application on this machine.</summary>
    /// <remarks>
    /// A server that has been asked to stop may still be listening, but no longer accept connections. The kernel resets
    /// those connections when the server exits, and the proxy can't retry a request that it has already sent.
    /// </remarks>
    internal bool IsReady =>
        _running is not null && _monitor is { IsWarmingUp: false } && _stopping is { IsCancellationRequested: false };

    /// <inheritdoc cref="ProgramDirectories.IsDiskFull"/>
    internal bool IsDiskFull => directories is { IsDiskFull: true };

    /// <summary>The barrier for the responses of the latest run, even if that run has ended.</summary>
    internal IFileBarrier? Barrier => _barrier;

    /// <summary>Runs <c>graft exec</c> commands. Null unless the application or a maintenance run is active.</summary>
    internal RunCommands? Commands => _commands;

    /// <inheritdoc cref="ProgramDirectories.CheckAsideSpace"/>
    internal void CheckAsideSpace() => directories?.CheckAsideSpace();

    /// <summary>Waits until no process of the previous run can still be alive on any machine.</summary>
    /// <remarks>
    /// If this leader was elected because the previous one went silent, the voters have already waited longer than any
    /// lease lasts. After a leadership transfer there has been no such wait.
    /// </remarks>
    internal async Task EndLastRunAsync(CancellationToken cancellation)
    {
        await Task.Run(() => Supervisor.LastRun.End(options.Home), CancellationToken.None);
        (ulong run, bool hasEnded) = await _writer.FindRunAsync(cancellation);
        _previousRun = run;
        if (hasEnded)
        {
            return;
        }

        TimeSpan lease = (await pages.StatusAsync()).ElectionTimeout;
        for (TimeSpan silence; (silence = (await pages.AskSilenceAsync()).Leader) < lease; )
        {
            await Task.Delay(lease - silence, cancellation);
        }

        await _log.EndRunAsync(run, cancellation);
    }

    /// <summary>Runs the application until it exits, fails its health check or is stopped.</summary>
    /// <param name="describeStop">Returns the reason why <paramref name="stop"/> was canceled, for the log.</param>
    /// <param name="leading">Canceled when this node loses leadership, which kills the application.</param>
    /// <param name="stop">Asks the application to exit.</param>
    /// <returns>The failure, or null if Graft ended the run for another reason.</returns>
    /// <exception cref="IOException">The files could not be prepared, or the supervisor failed.</exception>
    internal async Task<RunFailure?> RunApplicationAsync(
        Func<string> describeStop,
        CancellationToken leading,
        CancellationToken stop
    )
    {
        RunFailure? failure = null;
        await SuperviseAsync(
            options,
            async (run, program) =>
            {
                files.LastRun = (long)run.Number;
                (int? exitCode, string? unhealthy) = await ServeAsync(program, leading, stop);
                ExitCode = exitCode ?? ExitCode;
                string? interruption =
                    leading.IsCancellationRequested ? "This machine is no longer the leader."
                    : unhealthy is not null || program.Failure is not null ? null
                    : stop.IsCancellationRequested ? describeStop()
                    : program.Interruption;
                failure =
                    interruption is not null ? null
                    : unhealthy is not null ? new RunFailure(unhealthy, IsUnhealthy: true)
                    : new RunFailure(program.Failure ?? program.AbortReason ?? RunFailure.DescribeExit(exitCode));
                string next = interruption ?? "The application will be restarted.";
                if (!program.Started.IsCompleted)
                {
                    // The exit code isn't the application's, and the caller logs the reason for a failure.
                    Log.Tells(logger, $"The application wasn't started. {interruption ?? "Graft will try again."}");
                }
                else if (exitCode is { } code)
                {
                    Log.Ended(logger, code, next);
                }
                else
                {
                    Log.Lost(logger, next);
                }
            },
            leading,
            stop
        );
        return failure;
    }

    /// <summary>
    /// Replicates this machine's files without starting the application, which also needs a file from another machine.
    /// </summary>
    /// <exception cref="IOException">The files could not be replicated.</exception>
    internal async Task AdoptAsync(string[] names, CancellationToken leading, CancellationToken stop)
    {
        bool hasRun = files.LastRun != 0;
        try
        {
            await ReplicateAsync(names, leading, stop);
        }
        finally
        {
            // At the first start, providing one file must not make this machine's other files count as the newest.
            if (!hasRun)
            {
                files.LastRun = 0;
            }
        }
    }

    /// <summary>
    /// Performs a maintenance run: runs the command of a <c>graft exec</c> process, and any others that arrive before
    /// it exits, without the application.
    /// </summary>
    /// <exception cref="IOException">The files could not be prepared, or the supervisor failed.</exception>
    internal Task RunCommandsAsync(Socket caller, CancellationToken leading, CancellationToken stop) =>
        SuperviseAsync(
            options with
            {
                Command = [],
            },
            async (_, program) =>
            {
                using var finished = CancellationTokenSource.CreateLinkedTokenSource(stop);
                var commands = new RunCommands(program, closesWhenIdle: true);
                Task<int?> running = program.RunAsync(leading, finished.Token);
                Task<bool> first = commands.TryRunAsync(caller);
                _commands = commands;
                if (!await first)
                {
                    RunCommands.Reply(caller, ExecOutcome.Failed, program.Failure ?? RunFailure.DescribeExit(null));
                }

                await commands.Closed;
                _commands = null;
                await finished.CancelAsync();
                await running;
            },
            leading,
            stop
        );

    /// <summary>Performs a run that has no processes and no local files.</summary>
    internal async Task RunWithoutFilesAsync(
        Func<PageRun, CancellationToken, Task> work,
        CancellationToken cancellation
    )
    {
        PageRun run = await BeginRunAsync(cancellation);
        try
        {
            await work(run, cancellation);
        }
        finally
        {
            await EndAsync(run);
        }
    }

    // The next leader is waiting for this entry. Without a quorum there is no next leader, so use a short timeout.
    private static async Task EndAsync(PageRun run)
    {
        using var timeout = new CancellationTokenSource(EndRunTimeout);
        await run.EndAsync(timeout.Token);
    }

    private async Task ReplicateAsync(string[] names, CancellationToken leading, CancellationToken stop)
    {
        ProgramRoot[] roots = [.. options.Roots.Where(root => names.Contains(root.Name, StringComparer.Ordinal))];
        if (roots.Length > 0)
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
            await RunWithoutFilesAsync((run, cancellation) => ImportAsync(run, roots, cancellation), linked.Token);
        }

        ProgramDatabase[] databases =
        [
            .. options.Databases.Where(each => names.Contains(each.Name, StringComparer.Ordinal)),
        ];
        if (databases.Length == 0)
        {
            return;
        }

        await SuperviseAsync(
            options with
            {
                Databases = databases,
                Roots = [],
                Command = [],
            },
            async (_, program) =>
            {
                // The supervisor sends all pages before it reports the start.
                using var finished = CancellationTokenSource.CreateLinkedTokenSource(stop);
                Task<int?> running = program.RunAsync(leading, finished.Token);
                await Task.WhenAny(program.Started, running);
                await finished.CancelAsync();
                await running;
                if (program.Failure is { } failure)
                {
                    throw new IOException(failure);
                }
            },
            leading,
            stop
        );
    }

    // A run in which the application doesn't start leaves this machine's files the newest, if they were before.
    // Adoption depends on that (DatabaseAdoption.ChooseLater).
    private async Task<PageRun> BeginRunAsync(CancellationToken cancellation)
    {
        PageRun run = await _log.BeginRunAsync(cancellation);
        files.DiscardRecordsIfRecovered(run.Number);
        if (files.LastRun == (long)_previousRun)
        {
            files.LastRun = (long)run.Number;
        }

        _previousRun = run.Number;
        return run;
    }

    // Returns the exit code, and the reason if a health check stopped the application.
    private async Task<(int? ExitCode, string? Unhealthy)> ServeAsync(
        SupervisedProgram program,
        CancellationToken leading,
        CancellationToken stop
    )
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var probe = new HealthProbe(options);
        var commands = new RunCommands(program, closesWhenIdle: false);
        var monitor = new HealthMonitor(health, probe.CheckAsync, options.Health?.Grace, TimeProvider.System)
        {
            HasQuorum = () => program.HasQuorum,
            Delays = program.Databases.Delays,
            HasCommands = () => commands.IsBusy,
        };
        _monitor = monitor;
        _stopping = stopping;
        _barrier = program.Responses;
        program.Over = () => SetRunning(null, null);
        SetRunning(program, commands);
        Task<string?> monitoring = MonitorAsync();
        int? exitCode;
        try
        {
            exitCode = await program.RunAsync(leading, stopping.Token);
        }
        finally
        {
            SetRunning(null, null);
            await stopping.CancelAsync();
            await monitoring;
            health.Stopped();
        }

        return (exitCode, await monitoring);

        async Task<string?> MonitorAsync()
        {
            string? unhealthy = await monitor.RunAsync(program.Started, stopping.Token);
            if (unhealthy is not null)
            {
                program.IsUnhealthy = true;
                await stopping.CancelAsync();
            }

            return unhealthy;
        }
    }

    // All runs with files go through this method. serve must not return before all of the run's processes have exited.
    private async Task SuperviseAsync(
        ProgramOptions runOptions,
        Func<PageRun, SupervisedProgram, Task> serve,
        CancellationToken leading,
        CancellationToken stop
    )
    {
        PageRun run = await BeginRunAsync(leading);
        bool mayHaveProcesses = false;
        bool mayFlush = false;
        try
        {
            await MoveDatabasesAsync(run, leading);
            DirectoryRun? tracked = runOptions.Roots.Count > 0 ? await BeginDirectoriesAsync(run, leading, stop) : null;
            RunDatabases databases = await MakeFilesAsync(run, runOptions, leading)
                ?? throw new OperationCanceledException("Another run has begun.");
            await using SupervisedProgram program = await SupervisedProgram.StartAsync(
                runOptions,
                run,
                databases with
                {
                    Barrier = tracked?.Sync,
                    Notify = tracked is null ? null : tracked.Sync.Notify,
                    Hints = tracked?.Sync,
                    SyncEnded = SyncEnded,
                    Stage = directories is null ? null : directories.StageAsync,
                },
                pages,
                Findings,
                output,
                logger
            );
            mayHaveProcesses = true;
            tracked?.Sync.Application = program.Control;
            tracked?.Start(
                root => program.Foreign(directories!.Locate(root), "The path no longer leads to the same directory."),
                program.Fail
            );
            using var ended = new CancellationTokenSource();
            Task modes = DatabaseDirectory.TrackAsync(run, databases.Machine.Tree, runOptions.Databases, ended.Token);
            try
            {
                await serve(run, program);
            }
            finally
            {
                await ended.CancelAsync();
                await modes;
            }

            (mayHaveProcesses, mayFlush) = (false, !program.HasForeignFile);
        }
        finally
        {
            await (directories?.EndRunAsync(mayFlush) ?? Task.CompletedTask);
            if (!mayHaveProcesses)
            {
                await EndAsync(run);
            }

            files.EndRun();
        }
    }

    private async Task MoveDatabasesAsync(PageRun run, CancellationToken leading)
    {
        using PageSource? source = await _writer.OpenSourceAsync(run, leading);
        if (source is not null)
        {
            await DroppedRoots.MarkAsync(run, source.Tree, options.Roots);
            await DatabaseMoves.ApplyAsync(run, DatabaseMoves.FindLeaving(source.Tree, options));
            await DatabaseMoves.ApplyAsync(
                run,
                DatabaseMoves.FindReturning(source.Tree, options.Roots, ListPaths(source.Tree))
            );
        }
    }

    // A placeholder must not move into a directory, where it would hide the file from the import.
    private IEnumerable<string> ListPaths(ITreeReader tree) =>
        files.ListPaths().Where(path => !DatabasePlaceholder.IsAt(tree, Path.GetFileName(path)));

    private Task ImportAsync(PageRun run, IReadOnlyList<ProgramRoot> roots, CancellationToken cancellation) =>
        directories!.ImportAsync(run, roots, ListPaths(directories.Tree), cancellation);

    // The placement has made sure that this machine provides the directories that the cluster lacks.
    private async Task<DirectoryRun> BeginDirectoriesAsync(
        PageRun run,
        CancellationToken leading,
        CancellationToken stop
    )
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
        await ImportAsync(run, options.Roots, linked.Token);
        return await directories!.BeginRunAsync(run, leading, linked.Token);
    }

    // Returns null if the run is already over.
    private async Task<RunDatabases?> MakeFilesAsync(PageRun run, ProgramOptions runOptions, CancellationToken leading)
    {
        IReadOnlyList<ProgramDatabase> databases = runOptions.Databases;
        using PageSource? source = await _writer.OpenSourceAsync(run, leading);
        if (source is null)
        {
            return null;
        }

        await DatabasePlaceholder.CommitMissingAsync(run, source.Tree, databases);
        PageStateMachine? replica = null;
        await pages.VisitAsync(machine => replica = (PageStateMachine)machine, cancellation: leading);
        return new RunDatabases(
            replica!,
            [.. databases.Select(static database => database.Name)],
            await Task.Run(() => files.Make(databases, source, runOptions.Roots.Count > 0, leading), leading),
            files.ObserverOf,
            files.MarkForeign
        );
    }

    private void SetRunning(SupervisedProgram? program, RunCommands? commands)
    {
        _running = program;
        _commands = commands;
        Changed?.Invoke();
    }
}
