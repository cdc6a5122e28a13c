using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;
using Graft.DatabasePages;
using Graft.Network;
using Graft.Supervisor;
using Microsoft.Extensions.Logging;
using SupervisorLogLevel = Graft.Supervisor.LogLevel;

namespace Graft.Programs;

/// <summary>One run of the application on this machine, with its supervisor.</summary>
internal sealed class SupervisedProgram : IAsyncDisposable
{
    // Allows for clock drift between machines, as Raft leases do.
    private const double LeaseShare = 0.8;

    // The number of renewals per lease period.
    private const int RenewalsPerLease = 6;

    // Unless it hangs, the supervisor kills the application within this time after the lease expires. Another machine
    // may start the application a fifth of an election timeout after the expiry.
    private static readonly TimeSpan EndMax = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(20);

    private readonly ProgramOptions _options;
    private readonly PageRun _run;
    private readonly GraftGroup _group;
    private readonly FileWarnings _findings;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _ended = new();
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

    /// <summary>Returns the observer for the commits of the database with this name.</summary>
    internal required Func<string, ICommitObserver> ObserverOf { get; init; }

    /// <summary>Called as soon as clients must no longer reach the application.</summary>
    internal Action? Over { get; set; }

    private SupervisorLink Link => _link ?? throw new InvalidOperationException("The supervisor isn't connected.");

    /// <summary>Starts the supervisor, which starts the program once the first lease is there.</summary>
    /// <param name="options">The program.</param>
    /// <param name="run">The run, begun on this node.</param>
    /// <param name="isWhole">Whether the log lacks a file that the program begins with.</param>
    /// <param name="group">The group of the pages, which this node leads.</param>
    /// <param name="findings">Takes what people should know.</param>
    /// <param name="observerOf">Returns the observer for the commits of the database with this name.</param>
    /// <param name="logger">The node's.</param>
    /// <exception cref="IOException">It can't be started.</exception>
    internal static async Task<SupervisedProgram> StartAsync(
        ProgramOptions options,
        PageRun run,
        bool isWhole,
        GraftGroup group,
        FileWarnings findings,
        Func<string, ICommitObserver> observerOf,
        ILogger logger
    )
    {
        var program = new SupervisedProgram(options, run, group, findings, logger) { ObserverOf = observerOf };
        try
        {
            await program.ConnectAsync(isWhole);
            return program;
        }
        catch
        {
            await program.DisposeAsync();
            throw;
        }
    }

    /// <summary>Serves the application until all of its processes have exited.</summary>
    /// <param name="leading">Cancelled when this node loses leadership, which kills all of the processes.</param>
    /// <param name="stop">Asks the application to exit.</param>
    /// <returns>The application's exit code, or null if the supervisor died before reporting it.</returns>
    /// <exception cref="IOException">
    /// A process could not be killed, or the supervisor sent an invalid message.
    /// </exception>
    internal async Task<int?> RunAsync(CancellationToken leading, CancellationToken stop)
    {
        await using CancellationTokenRegistration killed = leading.Register(Link.Kill);
        await using CancellationTokenRegistration stopped = stop.Register(() => Link.Stop(_options.StopTimeout));
        Task leased = Task.WhenAll(KeepLeaseAsync(), EndWithLeaseAsync());
        int? exitCode = null;
        try
        {
            exitCode = await ServeAsync();
        }
        finally
        {
            // Clients must not reach an application without a supervisor: its writes fail, and it may conclude that its
            // data is lost.
            Over?.Invoke();
            await _ended.CancelAsync();
            if (exitCode is not null)
            {
                await _process!.WaitForExitAsync(CancellationToken.None);
            }

            await Task.Run(() => Supervisor.LastRun.End(_options.Home), CancellationToken.None);
            await leased;
        }

        return exitCode;
    }

    /// <summary>
    /// Hands a <c>graft exec</c> connection to the supervisor, which runs its command alongside the application.
    /// </summary>
    internal void Execute(Socket caller) => Link.Execute(caller);

    public ValueTask DisposeAsync()
    {
        if (_process is { HasExited: false } running)
        {
            running.Kill();
        }

        _link?.Dispose();
        _process?.Dispose();
        _ended.Dispose();
        return default;
    }

    private async Task ConnectAsync(bool isWhole)
    {
        // Use a short path, because a Unix socket path is limited to 107 characters (unix(7)).
        DirectoryInfo folder = Directory.CreateTempSubdirectory("graft-");
        try
        {
            string path = Path.Join(folder.FullName, "node");
            using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(new UnixDomainSocketEndPoint(path));
            listener.Listen();
            string[] arguments =
            [
                .. _options.Supervisor.Skip(1),
                "--node",
                path,
                "--run",
                $"{_run.Number}",
                "--home",
                _options.Home,
                .. isWhole ? (string[])["--whole"] : [],
                .. _options.Databases.SelectMany(database => (string[])["--database", database.Path]),
                "--",
                .. _options.Command,
            ];
            var start = new ProcessStartInfo(_options.Supervisor[0], arguments) { UseShellExecute = false };
            _process = Process.Start(start) ?? throw new IOException("The supervisor wasn't started.");
            using var patience = new CancellationTokenSource(ConnectMax);
            Task exited = _process.WaitForExitAsync(patience.Token);
            Task<Socket> accepted = listener.AcceptAsync(patience.Token).AsTask();
            if (await Task.WhenAny(accepted, exited) != accepted)
            {
                throw new IOException("The supervisor of the program ended at its start. It has said why.");
            }

            _link = new SupervisorLink(await accepted);
        }
        catch (OperationCanceledException late)
        {
            throw new IOException(
                $"The supervisor of the program didn't answer within {ConnectMax.TotalSeconds} s.",
                late
            );
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<int?> ServeAsync()
    {
        CommitQueue[] lanes = [];
        Task<bool>[] running = [];
        int? exitCode = null;
        try
        {
            while (await Link.ReceiveAsync() is { } news)
            {
                switch (news.Kind)
                {
                    case SupervisorMessage.Hello:
                        lanes = [.. ReadPageSizes(news.Body.Span).Select(NewLane)];
                        running = [.. lanes.Select(lane => lane.RunAsync())];
                        break;
                    case SupervisorMessage.Pages or SupervisorMessage.Dropped:
                        ValueTask taken;
                        using (InlineWork.GatherInEvent())
                        {
                            taken = lanes[news.Header.Database].AddAsync(news);
                        }

                        await taken;
                        continue;
                    case SupervisorMessage.Ended:
                        exitCode = (int)news.Header.Number;
                        break;
                    case SupervisorMessage.Log:
                        Microsoft.Extensions.Logging.LogLevel level = LevelOf((SupervisorLogLevel)news.Header.Number);
                        string line = news.Text;
                        Log.Supervisor(_logger, level, line);
                        break;
                    case SupervisorMessage.Found:
                        _findings.Add((int)news.Header.Number, news.Text);
                        break;
                }

                news.Dispose();
            }
        }
        finally
        {
            Array.ForEach(lanes, static lane => lane.End());
            await Task.WhenAll(running);
        }

        return exitCode;
    }

    private CommitQueue NewLane(int pageSize, int place) =>
        new(_run, _options.Databases[place].Name, pageSize, Link, ObserverOf(_options.Databases[place].Name))
        {
            Refused = why => Log.Refused(_logger, why),
        };

    // Layout: version, process id, database count; then per database its page size, page count and length-prefixed
    // path.
    private static List<int> ReadPageSizes(ReadOnlySpan<byte> hello)
    {
        const int Version = 1;
        int version = BinaryPrimitives.ReadInt32LittleEndian(hello);
        if (version != Version)
        {
            throw new IOException($"The supervisor speaks version {version} of its protocol, and the node {Version}.");
        }

        var sizes = new List<int>();
        int at = 12;
        for (int left = BinaryPrimitives.ReadInt32LittleEndian(hello[8..]); left > 0; left--)
        {
            sizes.Add(BinaryPrimitives.ReadInt32LittleEndian(hello[at..]));
            at += 12 + BinaryPrimitives.ReadInt32LittleEndian(hello[(at + 8)..]);
        }

        return sizes;
    }

    // No other leader can be elected within an election timeout after a majority has responded. By then the supervisor
    // has killed the application, by its own clock. A leader elected in another way waits explicitly
    // (ProgramHost.EndLastRunAsync).
    private async Task KeepLeaseAsync()
    {
        bool hasMajority = true;
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                TimeSpan lease = await FindLeaseAsync();
                long asked = Stopwatch.GetTimestamp();
                await _group.WaitAsync(ReadConsistency.Linearizable, lease / 2, _ended.Token);
                long until = asked + (long)(lease.TotalSeconds * Stopwatch.Frequency);
                Link.Extend(until);
                Volatile.Write(ref _leasedUntil, until);
                if (!hasMajority)
                {
                    hasMajority = true;
                    Link.ReportMajority(hasMajority);
                }

                await Task.Delay(lease / RenewalsPerLease, _ended.Token);
            }
            catch (GraftException)
            {
                if (hasMajority)
                {
                    hasMajority = false;
                    Link.ReportMajority(hasMajority);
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
    // enforces the lease by its own clock.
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
            catch (IOException trouble)
            {
                Log.Warns(_logger, trouble.Message);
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
            _ => Microsoft.Extensions.Logging.LogLevel.Information,
        };
}
