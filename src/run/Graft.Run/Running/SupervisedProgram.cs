using System.Diagnostics;
using System.Net.Sockets;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Microsoft.Extensions.Logging;
using SupervisorLogLevel = Graft.Run.Supervisor.LogLevel;

namespace Graft.Run;

/// <summary>One run of the application on this machine, including the supervisor process.</summary>
internal sealed class SupervisedProgram : IRunControl, IAsyncDisposable
{
    // The lease duration as a fraction of the election timeout. Allows for clock drift between machines, as Raft leases
    // do.
    private const double LeaseShare = 0.8;

    // The number of renewals per lease period.
    private const int RenewalsPerLease = 6;

    // A responsive supervisor kills the application within this time after the lease expires. Another machine may start
    // the application a fifth of an election timeout after the expiry.
    private static readonly TimeSpan EndMax = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ExitMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CopyMax = TimeSpan.FromSeconds(1);

    private readonly ProgramOptions _options;
    private readonly PageRun _run;
    private readonly GraftGroup _group;
    private readonly FileWarnings _findings;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _copying = Task.CompletedTask;
    private RunEnd? _end;
    private volatile bool _hasQuorum = true;
    private Process? _process;
    private SupervisorLink? _link;

    // The lease expiry as a Stopwatch timestamp, or 0 before the first lease.
    private long _leasedUntil;

    private SupervisedProgram(
        ProgramOptions options,
        PageRun run,
        GraftGroup group,
        FileWarnings findings,
        ILogger logger
    ) => (_options, _run, _group, _findings, _logger) = (options, run, group, findings, logger);

    internal required RunDatabases Databases { get; init; }

    /// <summary>Called as soon as clients must no longer reach the application.</summary>
    internal Action? Over { get; set; }

    /// <summary>Whether a failed health check is the reason for the stop. Set before the stop is requested.</summary>
    internal bool IsUnhealthy { get; set; }

    /// <summary>Completes when the supervisor starts the application. Never completes if the start fails.</summary>
    internal Task Started => _started.Task;

    /// <summary>Whether the supervisor has exited.</summary>
    internal bool HasEnded => _ended.IsCancellationRequested;

    /// <summary>Whether the last renewal of the lease succeeded.</summary>
    internal bool HasQuorum => _hasQuorum;

    /// <summary>Why the run failed, if there is a better explanation than the exit code.</summary>
    internal string? Failure => Volatile.Read(ref _end) is { IsFailure: true } end ? end.Reason : null;

    /// <summary>Why the application was killed through no fault of its own or of this machine, or null.</summary>
    internal string? Interruption => Volatile.Read(ref _end) is { IsFailure: false } end ? end.Reason : null;

    /// <summary>The reason given to <see cref="Abort"/>, or null.</summary>
    internal string? AbortReason { get; private set; }

    /// <summary>Whether a file or directory was replaced from outside during the run.</summary>
    internal bool HasForeignFile { get; private set; }

    /// <summary>The barrier for HTTP responses, or null without replicated directories.</summary>
    internal ResponseBarrier? Responses { get; private set; }

    /// <summary>The supervisor's part in captures, or null without replicated directories.</summary>
    internal ApplicationControl? Control { get; private set; }

    private SupervisorLink Link => _link ?? throw new InvalidOperationException("The supervisor is not connected.");

    /// <summary>Starts the supervisor, which starts the application after receiving the first lease.</summary>
    /// <param name="options">The application's options.</param>
    /// <param name="run">The run, which this node has begun.</param>
    /// <param name="databases">The databases of the run.</param>
    /// <param name="group">The page group, which this node leads.</param>
    /// <param name="findings">Collects warnings about the application's files for the operator.</param>
    /// <param name="output">Receives the application's output.</param>
    /// <param name="logger">The node's logger.</param>
    /// <exception cref="IOException">The supervisor could not be started.</exception>
    internal static async Task<SupervisedProgram> StartAsync(
        ProgramOptions options,
        PageRun run,
        RunDatabases databases,
        GraftGroup group,
        FileWarnings findings,
        ProgramOutput output,
        ILogger logger
    )
    {
        var program = new SupervisedProgram(options, run, group, findings, logger) { Databases = databases };
        try
        {
            await program.ConnectAsync(output);
            return program;
        }
        catch
        {
            await program.DisposeAsync();
            throw;
        }
    }

    /// <summary>Serves the application until all processes of the run have exited.</summary>
    /// <param name="leading">Canceled when this node loses leadership, which kills all of the processes.</param>
    /// <param name="stop">Asks the application to exit.</param>
    /// <returns>The application's exit code, or null if the supervisor died without reporting one.</returns>
    /// <exception cref="IOException">
    /// A process could not be killed, or the supervisor sent an invalid message.
    /// </exception>
    internal async Task<int?> RunAsync(CancellationToken leading, CancellationToken stop)
    {
        await using CancellationTokenRegistration killed = leading.Register(Link.Kill);

        // The supervisor waits for all processes, also for one that hangs in uninterruptible I/O.
        using var overdue = new CancellationTokenSource();
        await using CancellationTokenRegistration abandoned = overdue.Token.Register(_process!.Kill);
        await using CancellationTokenRegistration stopped = stop.Register(() =>
        {
            Link.Stop(_options.Stop.KillMax);
            overdue.CancelAfter(_options.Stop.KillMax + ExitMax);
        });
        Task background = Task.WhenAll(KeepLeaseAsync(), EndWithLeaseAsync(), KillAfterStopTimeoutAsync(overdue, stop));
        int? exitCode = null;
        try
        {
            exitCode = await ServeAsync();
        }
        finally
        {
            // Clients must not reach an application without a supervisor: writes fail, and the application may conclude
            // that the data is lost.
            Over?.Invoke();
            CheckLease();
            await _ended.CancelAsync();
            if (exitCode is not null)
            {
                await _process!.WaitForExitAsync(CancellationToken.None);
            }

            await Task.Run(() => Supervisor.LastRun.End(_options.Home), CancellationToken.None);
            await background;
        }

        return exitCode;
    }

    /// <summary>
    /// Passes a <c>graft exec</c> connection to the supervisor, which runs the requested command alongside the
    /// application.
    /// </summary>
    internal void Execute(Socket caller) => Link.Execute(caller);

    public void Foreign(string path, string reason)
    {
        HasForeignFile = true;
        RecordEnd($"{path} was replaced from outside. {reason}", isFailure: false);
        Link.Kill();
    }

    public void Fail(string reason)
    {
        RecordEnd(reason, isFailure: true);
        Link.Kill();
    }

    public void Abort(string reason)
    {
        AbortReason ??= reason;
        Link.Kill();
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is { HasExited: false } running)
        {
            running.Kill();
        }

        _link?.Dispose();
        Responses?.Close();
        Control?.Dispose();

        // A process outside the run may have received one of the pipes, so don't wait for their end indefinitely.
        await _copying
            .WaitAsync(CopyMax, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _process?.Dispose();
        _ended.Dispose();
    }

    private async Task ConnectAsync(ProgramOutput output)
    {
        // Use a short path, because a Unix socket path is limited to 107 characters (unix(7)).
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-");
        try
        {
            string path = Path.Join(directory.FullName, "node");
            using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(new UnixDomainSocketEndPoint(path));
            listener.Listen();

            // After a package rollback, this starts the supervisor of release 0.6.0, which needs all of these options.
            string[] arguments =
            [
                .. _options.Supervisor.Skip(1),
                "--node",
                path,
                "--run",
                $"{_run.Number}",
                "--home",
                _options.Home,
                "--protocol",
                $"{MessageHeader.Protocol}",
                "--rules",
                $"{Databases.Machine.Rules}",
                .. Databases.Rebuilt.SelectMany(static file => (string[])["--replicated", file]),
                .. _options.Databases.SelectMany(database => (string[])["--database", database.Path]),
                .. _options.Roots.SelectMany(static root => (string[])["--files", $"{root.Name}={root.Path}"]),
                .. _options.Excludes.SelectMany(static pattern => (string[])["--exclude", pattern]),
                .. _options.KeepsWal ? ["--keep-wal"] : (string[])[],
                .. Databases.Barrier is null ? (string[])[] : ["--track-writes"],
                .. _options.Stop.Signal == Linux.Terminate
                    ? (string[])[]
                    : ["--stop-signal", $"{_options.Stop.Signal}"],
                _options.Command.Count > 0 ? "--" : "--idle",
                .. _options.Command,
            ];
            var start = new ProcessStartInfo(_options.Supervisor[0], arguments) { UseShellExecute = false };
            (_process, _copying) = output.Start(start);
            using var timeout = new CancellationTokenSource(ConnectMax);
            Task exited = _process.WaitForExitAsync(timeout.Token);
            Task<Socket> accepted = listener.AcceptAsync(timeout.Token).AsTask();
            if (await Task.WhenAny(accepted, exited) != accepted)
            {
                throw new IOException(
                    $"The application's supervisor exited during startup with code {await ExitCodeAsync(exited)}. "
                        + "See its output on stderr for the reason."
                );
            }

            _link = new SupervisorLink(await accepted);
            Control = Databases.Barrier is null ? null : new ApplicationControl(_link, Databases.Delays);
            Responses = Databases.Barrier is { } files ? new ResponseBarrier(files, _link.Ping) : null;
        }
        catch (OperationCanceledException exception)
        {
            throw new IOException(
                $"The application's supervisor did not connect within {ConnectMax.TotalSeconds} s.",
                exception
            );
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private async Task<int> ExitCodeAsync(Task exited)
    {
        await exited;
        return _process!.ExitCode;
    }

    // The node measures the timeout, because only it knows how long the application waits for replication.
    private async Task KillAfterStopTimeoutAsync(CancellationTokenSource overdue, CancellationToken stop)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(stop, _ended.Token);
        await Task.Delay(Timeout.Infinite, linked.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            StopPolicy policy = IsUnhealthy ? _options.Stop.ForUnhealthy : _options.Stop;
            await policy.WaitForTimeoutAsync(Databases.Delays, TimeProvider.System, _ended.Token);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        Log.Warns(
            _logger,
            "Killing the application, because not all of its processes exited within "
                + $"{Durations.Format(_options.Stop.Timeout)} of {_options.Stop.SignalName}. Raise --stop-timeout, or "
                + "choose another --stop-signal. A shell script must start the server with exec."
        );
        Link.Kill();
        overdue.CancelAfter(ExitMax);
    }

    private void RecordEnd(string reason, bool isFailure) =>
        Interlocked.CompareExchange(ref _end, new RunEnd(reason, isFailure), null);

    // The supervisor kills the application when the lease expires, and the exit code then looks like that of a crash.
    private void CheckLease()
    {
        if (Volatile.Read(ref _leasedUntil) is > 0 and long until && Stopwatch.GetTimestamp() > until)
        {
            RecordEnd("The lease expired, because this machine stalled or lost the quorum.", isFailure: false);
        }
    }

    private async Task<int?> ServeAsync()
    {
        await using var commits = new CommitRouter(_run, Databases, Link, this, reason => Log.Refused(_logger, reason));

        // A commit may be waiting for a capture, so the requests of that capture must complete first.
        using ApplicationControl? control = Control;
        int? exitCode = null;
        while (await Link.ReceiveAsync() is { } message)
        {
            switch (message.Kind)
            {
                case SupervisorMessage.Hello:
                    OnHello(message.Header, message.Body.Span);
                    break;
                case SupervisorMessage.Started:
                    if (_options.Command.Count > 0)
                    {
                        Log.Starts(_logger, _run.Number);
                    }

                    _started.TrySetResult();
                    break;
                case var kind when CommitRouter.Handles(kind):
                    commits.Add(message);
                    continue;
                case SupervisorMessage.Hint:
                    var path = new TreePath(message.Body.ToArray());
                    int process = (int)(message.Header.Number & int.MaxValue);
                    Databases.Hints?.Add((FileHint)message.Header.Flags, process, path);
                    break;
                case SupervisorMessage.Reply:
                    control?.OnReply(message);
                    break;
                case SupervisorMessage.Stage:
                    _ = DelayWriterAsync(message.Header.Number, StageAsync(message.Body.ToArray()));
                    break;
                case SupervisorMessage.Barrier when (BarrierKind)message.Header.Flags == BarrierKind.Hints:
                    Link.Decide(message.Header.Number, isCommitted: true);
                    break;
                case SupervisorMessage.Barrier:
                    control?.OnBarrier(message.Body.Span);
                    DecideBarrier(message.Header.Number, (BarrierKind)message.Header.Flags);
                    break;
                case SupervisorMessage.Synced:
                    Databases.Hints?.AddSynced(message.Header.Number);
                    break;
                case SupervisorMessage.Pong:
                    Responses?.OnPong();
                    break;
                case SupervisorMessage.Ended:
                    exitCode = (int)message.Header.Number;
                    break;
                case SupervisorMessage.Log:
                    Microsoft.Extensions.Logging.LogLevel level = LevelOf((SupervisorLogLevel)message.Header.Number);
                    string line = message.Text;
                    Log.Supervisor(_logger, level, line);
                    break;
                case SupervisorMessage.Failed:
                    Fail($"The application could not be run: {message.Text.TrimEnd('.')}.");
                    break;
                case SupervisorMessage.Found:
                    _findings.Add((int)message.Header.Number, message.Text);
                    break;
            }

            message.Dispose();
        }

        return exitCode;
    }

    private Task StageAsync(byte[] request)
    {
        int end = Array.IndexOf(request, (byte)0);
        return Databases.Stage!(new TreePath(request.AsMemory(..end)), request[(end + 1)..], _ended.Token);
    }

    // The writer continues after a failure too. The next commit or response reports that failure.
    private async Task DelayWriterAsync(ulong number, Task replicated)
    {
        using ApplicationDelays.Wait delay = Databases.Delays.Begin();
        await replicated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Link.Decide(number, isCommitted: true);
    }

    private void DecideBarrier(ulong number, BarrierKind kind)
    {
        ApplicationDelays.Wait? delay = kind == BarrierKind.Command ? null : Databases.Delays.Begin();
        long began = Stopwatch.GetTimestamp();
        (Databases.Notify ?? (static passed => passed(null)))(refusal =>
        {
            SendDecision(number, kind, began, refusal);
            delay?.Dispose();
        });
    }

    private void SendDecision(ulong number, BarrierKind kind, long began, string? refusal)
    {
        Link.Decide(number, refusal is null);
        if (kind == BarrierKind.Sync)
        {
            Databases.SyncEnded?.Invoke(Stopwatch.GetElapsedTime(began), refusal is not null);
        }

        if (refusal is not null && kind != BarrierKind.Writers)
        {
            string problem =
                kind == BarrierKind.Sync
                    ? "A sync of the application's files could not be replicated."
                    : "The changes of a graft exec command may not be replicated.";
            Log.Warns(_logger, $"{problem} {refusal}");
        }
    }

    private void OnHello(MessageHeader hello, ReadOnlySpan<byte> body)
    {
        if (SupervisorVersion.FindProblem(hello, body, Databases.Hints is not null) is { } problem)
        {
            Fail(problem);
        }
        else
        {
            Control?.OnHello(body);
            _accepted.TrySetResult();
        }
    }

    // No other leader can be elected within an election timeout after a quorum has responded. By then the lease has
    // expired on the supervisor's clock, and the supervisor has killed the application. A leader elected in another way
    // waits explicitly (ProgramRunner.EndLastRunAsync). A renewal must not wait for the state machine, which can take
    // longer than a lease to apply a large transaction.
    private async Task KeepLeaseAsync()
    {
        // The first lease starts the application.
        await _accepted.Task.WaitAsync(_ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                TimeSpan lease = await FindLeaseAsync();
                long requestedAt = Stopwatch.GetTimestamp();
                await _group.ConfirmQuorumAsync(lease / 2, _ended.Token);
                long until = requestedAt + (long)(lease.TotalSeconds * Stopwatch.Frequency);
                CheckLease();
                Link.Extend(until);
                Volatile.Write(ref _leasedUntil, until);
                if (!_hasQuorum)
                {
                    _hasQuorum = true;
                    Link.ReportMajority(_hasQuorum);
                }

                await Task.Delay(lease / RenewalsPerLease, _ended.Token);
            }
            catch (GraftException)
            {
                if (_hasQuorum)
                {
                    _hasQuorum = false;
                    Link.ReportMajority(_hasQuorum);
                }

                await Task.Delay(TimeSpan.FromMilliseconds(50), CancellationToken.None);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    // A fallback for a hung supervisor, which is killed here along with the application. Normally the supervisor
    // enforces the lease itself.
    private async Task EndWithLeaseAsync()
    {
        while (!_ended.IsCancellationRequested)
        {
            long until = Volatile.Read(ref _leasedUntil);
            TimeSpan left = until == 0 ? EndMax : Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), until) + EndMax;
            if (left > TimeSpan.Zero)
            {
                await Task.Delay(left, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            try
            {
                await Task.Run(() => Supervisor.LastRun.End(_options.Home), CancellationToken.None);
            }
            catch (IOException exception)
            {
                Log.Warns(_logger, exception.Message);
            }

            return;
        }
    }

    private async Task<TimeSpan> FindLeaseAsync()
    {
        (TimeSpan _, TimeSpan promised) = await _group.AskSilenceAsync();
        TimeSpan own = (await _group.StatusAsync()).ElectionTimeout;
        return (promised < own ? promised : own) * LeaseShare;
    }

    private static Microsoft.Extensions.Logging.LogLevel LevelOf(SupervisorLogLevel level) =>
        level switch
        {
            SupervisorLogLevel.Error => Microsoft.Extensions.Logging.LogLevel.Error,
            SupervisorLogLevel.Warning => Microsoft.Extensions.Logging.LogLevel.Warning,
            SupervisorLogLevel.Debug => Microsoft.Extensions.Logging.LogLevel.Debug,
            _ => Microsoft.Extensions.Logging.LogLevel.Information,
        };

    private sealed record RunEnd(string Reason, bool IsFailure);
}
