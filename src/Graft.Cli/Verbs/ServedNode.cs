using System.Runtime.InteropServices;
using Graft.Programs;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Runs a node in this process, for <c>graft start</c> and <c>graft run</c>.</summary>
internal static class ServedNode
{
    // An election takes about a second. A longer wait means that there is no majority.
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReadyPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Starts the node and runs it until Ctrl+C or SIGTERM.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="read">The node's startup configuration.</param>
    /// <param name="cancellation">Stops the node.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="FailureException">The node failed to start, or hit a fatal error.</exception>
    internal static async Task<int> RunAsync(Invocation run, NodeStart read, CancellationToken cancellation)
    {
        (ServerOptions start, ProgramMachine? program) = read;
        string data = start.DataDirectory!;
        using var loggers = new LineLoggerFactory(run.Terminal.Error, run.Terminal.Time, read.Level);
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
                new Failure(FailureCode.Refused, $"{data} belongs to a node of graft run")
                {
                    Facts =
                    [
                        "the databases of its program need it",
                        "start it by the same graft run as before, or name another directory by --data",
                    ],
                }
            );
        }

        bool isNew = DataDirectory.IsNew(data);
        if (!run.IsJson)
        {
            string framework = $"{RuntimeInformation.FrameworkDescription}, {RuntimeInformation.RuntimeIdentifier}";
            string life = program is { Staying: true } ? ", which stays" : ", run for each command";
            await PrintAsync(
                run,
                $"graft {GraftVersion.Text}  ({framework})\ndata    {data}{(isNew ? "  new" : "")}\n"
                    + (program is not null ? $"machine {program.Path}{life}\n" : "")
                    + (isNew ? DescribeFirst(start) : "")
            );
        }

        using IDisposable? survived = FileSizeSignal.Survive(loggers.CreateLogger("Graft"));
        await ListenAddress.WaitAsync(run, start.Listen, stop.Token);
        Task whole = Task.Run(AssemblyPreloader.Load, CancellationToken.None);
        start.LoggerFactory = loggers;
        start.BeforeJoin = (member, cancel) => StateMachineCheck.EnsureSameKindAsync(run, read, member, cancel);
        start.ConfigureNode += node => node.JoinProgress = new JoinReport(run, start.Name ?? start.Listen.ToString());
        await using NodeHost node = await BeginAsync(read, stop.Token);

        // Write the marker on every start, because the first one may have been interrupted before this point.
        if (program is not null)
        {
            await program.WriteMarkerAsync(data);
        }

        if (node.IsRemoved)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "this node was removed from its cluster")
                {
                    Facts =
                    [
                        $"cluster {node.Cluster} has no member {node.Id} any more",
                        $"to have it back as a new member, delete {data} and start it again",
                    ],
                    Hints = [$"graft start {start.Listen} -c {(start.Join.Count == 0 ? "MEMBER" : start.Join[0])}"],
                }
            );
        }

        await whole;
        Task ready = ReportReadyAsync(run, node, stop.Token);
        _ = ReportOtherClusterAsync(run, node.OtherCluster, data);
        NodeEnd end = await node.RunAsync(
            () =>
                run.Inform(
                    "removed from its cluster; it idles until it's taken in again: "
                        + $"graft member add {node.Address} -c PEER"
                ),
            stop.Token
        );
        await stop.CancelAsync();
        await ready;
        int exitCode = await node.EndProgramAsync();
        switch (end.Kind)
        {
            case NodeEndKind.Failed:
                throw new FailureException(
                    new Failure(FailureCode.Error, "the node can't go on") { Facts = [end.Message] }
                );
            case NodeEndKind.Removed:
                await PrintAsync(
                    run,
                    "NodeRemoved",
                    $"removed from its cluster; {data} is left in place, and can be deleted"
                );
                break;
            default:
                await PrintAsync(run, "NodeStopped", "stopped; it stays a member");
                break;
        }

        return exitCode;
    }

    private static string DescribeFirst(ServerOptions start) =>
        (start.Found, start.Join.Count == 0) switch
        {
            (true, true) => "new     founding a cluster\n",
            (true, false) => $"new     founding a cluster, unless one of {string.Join(", ", start.Join)} has one\n",
            (false, false) => $"join    through {string.Join(", ", start.Join)}\n",
            (false, true) => "join    through a member that looks for this node, or by graft bootstrap\n",
        };

    private static async Task<NodeHost> BeginAsync(NodeStart read, CancellationToken cancellation)
    {
        ServerOptions start = read.Server;
        try
        {
            return await NodeHost.StartAsync(read, cancellation);
        }
        catch (FoundingRefusedException refused)
        {
            throw Failed(
                FailureCode.Refused,
                "no cluster was founded",
                refused,
                "graft member list",
                "graft start ADDRESS -c PEER"
            );
        }
        catch (OutdatedDirectoryException refused)
        {
            throw Failed(
                FailureCode.Refused,
                $"{start.DataDirectory} is an older copy of this node's data",
                refused,
                "graft help replace-a-machine"
            );
        }
        catch (StorageRefusedException refused)
        {
            throw Failed(FailureCode.Refused, $"the data in {start.DataDirectory} was refused", refused);
        }
        catch (Exception wrong) when (wrong is ArgumentException or SqliteLibraryException)
        {
            throw Failed(FailureCode.Usage, "the node can't be started like this", wrong);
        }
        catch (Exception denied)
            when (denied is UnauthorizedAccessException or DiskException { Error: DiskError.Denied })
        {
            throw DataDirectory.Denied(start.DataDirectory!, denied);
        }
        catch (Exception failed)
            when (failed
                    is IOException
                        or GraftException
                        or StorageFailedException
                        or DiskException
                        or System.Net.Sockets.SocketException
            )
        {
            throw Failed(FailureCode.Error, "the node didn't start", failed);
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted before the node was up"));
        }
    }

    private static FailureException Failed(
        FailureCode code,
        string message,
        Exception because,
        params string[] hints
    ) => new(new Failure(code, message) { Facts = [ExceptionText.Of(because)], Hints = [.. hints] });

    // Reports a missing majority early, so that an operator or script that starts the other members next can continue.
    private static async Task ReportReadyAsync(Invocation run, NodeHost node, CancellationToken stop)
    {
        string stopping = $"stop    Ctrl+C keeps it a member; graft stop {node.Address} takes it out\n";
        if (!await node.TakesWritesAsync(ReadyTimeout, stop))
        {
            const string Why = "it takes no writes yet: too few members of its cluster answer";
            await PrintAsync(
                run,
                run.IsJson ? OfNode("NodeWaiting", node) : $"waits   {Describe(node)}\n        {Why}\n{stopping}"
            );
            stopping = "";
            while (!stop.IsCancellationRequested && !await node.TakesWritesAsync(ReadyTimeout, stop))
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

    private static string Describe(NodeHost node) => $"{node.Address}  node {node.Id}  cluster {node.Cluster}";

    private static string OfNode(string kind, NodeHost node) => JsonText.OfKind(kind, json =>
        {
            json.WriteString("address", node.Address.ToString());
            json.WriteString("id", node.Id);
            json.WriteString("cluster", node.Cluster);
        });

    // The node runs and appears healthy. The only symptom is its absence from the intended cluster.
    private static async Task ReportOtherClusterAsync(Invocation run, Task<string> found, string data)
    {
        string what = await found;
        await PrintAsync(
            run,
            run.IsJson
                ? JsonText.OfKind("OtherCluster", json => json.WriteString("message", what))
                : $"wrong cluster? {what} To join them, start it with another directory than {data}.\n"
        );
    }

    private static Task PrintAsync(Invocation run, string kind, string text) =>
        PrintAsync(run, run.IsJson ? JsonText.OfKind(kind, _ => { }) : $"{text}\n");

    // A node keeps serving even if its output is closed.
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

    // Standard input closes when the process holding the other end exits, for whatever reason.
    private static async Task StopAtEndOfInputAsync(TextReader input, CancellationTokenSource stop)
    {
        // Use another thread, because reading the console blocks.
        await Task.Run(input.ReadToEnd, stop.Token);
        await stop.CancelAsync();
    }
}
