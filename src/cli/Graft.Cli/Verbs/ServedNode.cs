using System.Runtime.InteropServices;
using Graft.Run;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>Runs a node in this process, for <c>graft start</c> and <c>graft run</c>.</summary>
internal static class ServedNode
{
    // With the default election timeout of graft start, an election takes about a second. A longer wait usually means
    // that the cluster lacks a quorum.
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReadyPause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Runs the node until Ctrl+C or SIGTERM, or until the node fails or is removed and asked to stop.
    /// </summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="read">The node's startup configuration.</param>
    /// <param name="cancellation">Stops the node.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="FailureException">The node failed to start, or hit a fatal error.</exception>
    internal static async Task<int> RunAsync(Invocation run, NodeStart read, CancellationToken cancellation)
    {
        if (!read.LogsJson)
        {
            return await ServeAsync(run, read, json: null, cancellation);
        }

        await using var json = new JsonLog(TextWriter.Synchronized(run.Terminal.Error).Write);
        run.RedirectText(TextWriter.Synchronized(json));
        try
        {
            return await ServeAsync(run, read, json, cancellation);
        }
        catch (FailureException failed) when (!run.IsJson)
        {
            await ReportAsync(run, json, failed.Failure);
            return (int)failed.Failure.Code;
        }
    }

    private static async Task<int> ServeAsync(
        Invocation run,
        NodeStart read,
        JsonLog? json,
        CancellationToken cancellation
    )
    {
        (ServerOptions start, ProgramMachine? program) = read;
        string data = start.DataDirectory!;
        start.RequestedMemoryBytes = start.MemoryBytes;
        start.MemoryBytes = ProcessMemory.Limit(start.MemoryBytes);
        var check = new NextStartCheck(run, read);
        start.ConfigureNode += node => node.HostFacts = check;
        using var loggers = new LineLoggerFactory(run.Terminal.Error, run.Terminal.Time, read.Level, json);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (read.IsTied)
        {
            _ = StopAtEndOfInputAsync(run.Terminal.In, stop);
        }

        RqliteDirectory.ThrowIfRqlite(data, start.Listen);
        ProgramMachine.EnsureSameKind(data, program);
        if (read.Unchanged is null && Directory.Exists(ProgramNode.PagesIn(data)))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{data} belongs to a node that was started with graft run")
                {
                    Facts =
                    [
                        "the application's databases depend on this directory",
                        "start the node with the same graft run command as before, or choose another "
                            + "directory with --data",
                    ],
                }
            );
        }

        bool isNew = DataDirectory.IsNew(data);
        if (!run.IsJson)
        {
            string framework = $"{RuntimeInformation.FrameworkDescription}, {RuntimeInformation.RuntimeIdentifier}";
            string mode = program is { Staying: true } ? ", kept running" : ", run once per command";
            await PrintAsync(
                run,
                $"graft {GraftVersion.Text}  ({framework})\ndata    {data}{(isNew ? "  new" : "")}\n"
                    + (program is not null ? $"fsm     {program.Path}{mode}\n" : "")
                    + (isNew ? DescribeFirst(start) : "")
            );
        }

        using IDisposable? fileSizeSignal = FileSizeSignal.Survive(loggers.CreateLogger("Graft"));
        await ListenAddress.WaitAsync(run, start.Listen, stop.Token);
        Task preloading = Task.Run(AssemblyPreloader.Load, CancellationToken.None);
        start.LoggerFactory = loggers;
        start.BeforeJoin = (member, cancel) => StateMachineCheck.EnsureSameKindAsync(run, read, member, cancel);
        start.ConfigureNode += node => node.JoinProgress = new JoinReport(run, start.Name ?? start.Listen.ToString());
        await using NodeHost node = await BeginAsync(read, stop.Token);
        Task ready = Task.CompletedTask;
        NodeEnd end;
        try
        {
            await PrepareAsync(read, node, stop.Token);
            await preloading;
            ready = ReportReadyAsync(run, node, stop.Token);
            _ = ReportOtherClusterAsync(run, node.OtherCluster, data);
            end = await node.RunAsync(
                () =>
                    run.Inform(
                        "this node was removed from the cluster and is now idle; to re-add the node, run: "
                            + $"graft member add {node.Address} -c PEER"
                    ),
                stop.Token
            );
            ThrowIfFailed(end, data);
        }
        catch (FailureException failed)
        {
            // The shutdown may hang for the same reason that the node failed, such as a hung disk. A service manager
            // restarts the node only once the process has exited.
            run.Terminal.Deadline?.StartForFailure(failed.Failure.Code, () => ReportAsync(run, json, failed.Failure));
            throw;
        }
        finally
        {
            await stop.CancelAsync();
            await ready;
        }

        int exitCode = await node.EndProgramAsync();
        await (
            end.Kind == NodeEndKind.Removed
                ? PrintAsync(run, "NodeRemoved", $"removed from the cluster; {data} was kept and can be deleted")
                : PrintAsync(run, "NodeStopped", "stopped; the node is still a member of the cluster")
        );
        return exitCode;
    }

    private static async Task PrepareAsync(NodeStart read, NodeHost node, CancellationToken stop)
    {
        (ServerOptions start, ProgramMachine? program) = read;
        string data = start.DataDirectory!;

        // Write the state machine's marker file on every start, because the first start may have been interrupted
        // before this point.
        if (program is not null)
        {
            await program.WriteMarkerAsync(data);
        }

        if (node.IsRemoved && await node.FinishRemovalAsync(stop))
        {
            string others = string.Join(',', start.Join);
            throw new FailureException(
                new Failure(FailureCode.Refused, "this node was removed from its cluster")
                {
                    Facts =
                    [
                        $"{node.Name} is no longer a member of cluster {node.Cluster}",
                        $"to rejoin as a new member, delete {data} and start the node again",
                    ],
                    Hints = read.Unchanged is not null
                        ? []
                        : [$"graft start {start.Listen} -c {(others.Length == 0 ? "MEMBER" : others)}"],
                }
            );
        }

        RoleFlags.ThrowIfIgnored(start, node.Member);
    }

    private static void ThrowIfFailed(NodeEnd end, string data)
    {
        switch (end.Kind)
        {
            case NodeEndKind.Failed:
                throw new FailureException(
                    new Failure(FailureCode.Error, "the node stopped because of a fatal error")
                    {
                        Facts = [end.Message],
                    }
                );
            case NodeEndKind.Outdated:
                // Keep the exit code that earlier releases use for every failure after startup.
                throw Outdated(FailureCode.Error, data, end.Message);
        }
    }

    private static Task ReportAsync(Invocation run, JsonLog? json, Failure failure)
    {
        if (run.IsJson)
        {
            return run.Terminal.PrintErrorAsync(FailureText.ForScripts(failure));
        }

        if (json is null)
        {
            return run.Terminal.ReportFailureAsync(failure);
        }

        json.Log(LogLevel.Critical, string.Join('\n', [failure.Message, .. failure.Facts, .. failure.Hints]));
        return Task.CompletedTask;
    }

    private static string DescribeFirst(ServerOptions start) =>
        (start.Found, start.Join.Count == 0) switch
        {
            (true, true) => "new     bootstrapping a cluster\n",
            (true, false) =>
                $"new     bootstrapping a cluster, unless one already exists at {string.Join(", ", start.Join)}\n",
            (false, false) => $"join    through {string.Join(", ", start.Join)}\n",
            (false, true) => "join    waiting for a member to contact this node, or for graft bootstrap\n",
        };

    private static async Task<NodeHost> BeginAsync(NodeStart read, CancellationToken cancellation)
    {
        ServerOptions start = read.Server;
        try
        {
            return await NodeHost.StartAsync(read, cancellation);
        }
        catch (FoundingRefusedException exception)
        {
            throw Failed(
                FailureCode.Refused,
                "can't bootstrap a new cluster",
                exception,
                "graft member list",
                "graft start ADDRESS -c PEER"
            );
        }
        catch (OutdatedDirectoryException exception)
        {
            throw Outdated(FailureCode.Refused, start.DataDirectory!, ExceptionText.Of(exception));
        }
        catch (StorageRefusedException exception)
        {
            throw Failed(FailureCode.Refused, $"can't open the data directory {start.DataDirectory}", exception);
        }
        catch (Exception exception) when (exception is ArgumentException or SqliteLibraryException)
        {
            throw Failed(FailureCode.Usage, "invalid node configuration", exception);
        }
        catch (Exception exception)
            when (exception is UnauthorizedAccessException or DiskException { Error: DiskError.Denied })
        {
            throw DataDirectory.Denied(start.DataDirectory!, exception);
        }
        catch (Exception exception)
            when (exception
                    is IOException
                        or GraftException
                        or StorageFailedException
                        or DiskException
                        or System.Net.Sockets.SocketException
            )
        {
            throw Failed(FailureCode.Error, "the node failed to start", exception);
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted while the node was starting"));
        }
    }

    private static FailureException Failed(FailureCode code, string message, Exception cause, params string[] hints) =>
        new(new Failure(code, message) { Facts = [ExceptionText.Of(cause)], Hints = [.. hints] });

    private static FailureException Outdated(FailureCode code, string data, string verdict) =>
        new(
            new Failure(code, $"{data} is an outdated copy of this node's data")
            {
                Facts = [verdict],
                Hints = ["graft help replace-a-machine", "graft help quorum-loss"],
            }
        );

    // Reports a missing quorum early, so that an operator or script that starts the other members next can continue.
    private static async Task ReportReadyAsync(Invocation run, NodeHost node, CancellationToken stop)
    {
        string stopping = $"stop    Ctrl+C (stays a member), or graft stop {node.Address} (leaves the cluster)\n";
        if (!await node.WaitUntilWritableAsync(ReadyTimeout, stop))
        {
            const string Reason = "not accepting writes yet: too few members are reachable for a quorum";
            await PrintAsync(
                run,
                run.IsJson ? OfNode("NodeWaiting", node) : $"waiting {Describe(node)}\n        {Reason}\n{stopping}"
            );
            stopping = "";
            while (!stop.IsCancellationRequested && !await node.WaitUntilWritableAsync(ReadyTimeout, stop))
            {
                // A removed node's read fails immediately, so avoid a busy loop.
                await Task.Delay(ReadyPause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        if (!stop.IsCancellationRequested)
        {
            await PrintAsync(run, run.IsJson ? OfNode("NodeReady", node) : $"ready   {Describe(node)}\n{stopping}");
        }
    }

    private static string Describe(NodeHost node) => $"{node.Address}  node {node.Name}  cluster {node.Cluster}";

    private static string OfNode(string kind, NodeHost node) => JsonText.OfKind(kind, json =>
        {
            json.WriteString("address", node.Address.ToString());
            json.WriteString("id", node.Id);
            json.WriteString("name", node.Name);
            json.WriteString("cluster", node.Cluster);
        });

    // Warns if this node's data and the nodes to join belong to different clusters. The mistake is otherwise easy to
    // miss, because the node runs and appears healthy.
    private static async Task ReportOtherClusterAsync(Invocation run, Task<string> found, string data)
    {
        string message = await found;
        await PrintAsync(
            run,
            run.IsJson
                ? JsonText.OfKind("OtherCluster", json => json.WriteString("message", message))
                : $"wrong cluster? {message} To join those nodes, start this node with a data directory other "
                    + $"than {data}.\n"
        );
    }

    private static Task PrintAsync(Invocation run, string kind, string text) =>
        PrintAsync(run, run.IsJson ? JsonText.OfKind(kind, _ => { }) : $"{text}\n");

    // Ignores a closed output stream, because the node must keep serving.
    private static async Task PrintAsync(Invocation run, string text)
    {
        try
        {
            // Under graft run, standard output belongs to the application.
            bool isProgram = run.Typed.CommandResult.Command.Name == RunVerb.Name;
            await (isProgram ? run.Terminal.Error : run.Terminal.Out).WriteAsync(text);
        }
        catch (IOException closed) when (Terminal.IsClosedOutput(closed)) { }
    }

    // Standard input closes when the process holding the other end of the pipe exits, for any reason.
    private static async Task StopAtEndOfInputAsync(TextReader input, CancellationTokenSource stop)
    {
        // Use another thread, because reading the console blocks.
        await Task.Run(input.ReadToEnd, stop.Token);
        await stop.CancelAsync();
    }
}
