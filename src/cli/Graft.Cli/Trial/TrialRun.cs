using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Graft.Network;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>Runs an application on three temporary local nodes, for <c>graft run --trial</c>.</summary>
internal sealed class TrialRun
{
    private const int KilledExitCode = 128 + 9;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(2);

    private readonly Invocation _run;
    private readonly TrialPlan _plan;
    private readonly string _root;
    private readonly TrialNode[] _nodes;
    private readonly Lock _output = new();
    private TrialNode? _active;
    private string _status = "";
    private bool _hasRun;

    private TrialRun(Invocation run, TrialPlan plan, string root, Socket[] ports)
    {
        (_plan, _root) = (plan, root);
        string directory = Path.GetFileName(plan.Source) is { Length: > 0 } own and not "graft-data" ? own : "app";
        _nodes =
        [
            .. ports.Select(
                (port, at) =>
                    new TrialNode(
                        $"n{at + 1}",
                        new NodeAddress("127.0.0.1", ((IPEndPoint)port.LocalEndPoint!).Port),
                        root
                    )
                    {
                        WorkingDirectory = Path.Join(root, $"n{at + 1}", directory),
                    }
            ),
        ];
        _run = new Invocation(run, new SeedList([.. Addresses], "the trial"));
    }

    private NodeAddress[] Addresses => [.. _nodes.Select(static node => node.Address)];

    /// <summary>Runs the trial until the user quits, and then deletes the copies.</summary>
    /// <exception cref="FailureException">The directory could not be copied, or a node failed to start.</exception>
    internal static async Task<int> RunAsync(Invocation run, TrialPlan plan, CancellationToken cancellation)
    {
        string root = PhysicalPath.Resolve(Directory.CreateTempSubdirectory("graft-trial-").FullName);
        Socket[] ports = [.. Enumerable.Range(0, TrialPlan.NodeCount).Select(ReservePort)];
        var trial = new TrialRun(run, plan, root, ports);
        try
        {
            await Task.Run(() => trial.Copy(cancellation), cancellation);
            Array.ForEach(trial._nodes, trial.Start);
            trial.PrintSummary();
            await trial.WatchAsync(run.IsNonInteractive ? null : DemoKeys.Listen(run.Terminal), cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // Ctrl+C is a normal way to end the trial.
        }
        finally
        {
            await Task.WhenAll(trial._nodes.Select(static node => node.KillAsync()));
            Array.ForEach(ports, static port => port.Dispose());
            trial.DeleteCopies();
        }

        return 0;
    }

    // Linux never assigns a bound port to another socket. But a node can still listen on the port, because this socket
    // doesn't listen, and .NET sets SO_REUSEADDR on both (socket(7)).
    private static Socket ReservePort(int _)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    private void Copy(CancellationToken cancellation)
    {
        Print($"Copying {_plan.Source} for {_nodes.Length} local nodes to {_root} ...");
        try
        {
            var copy = new TrialCopy(_plan.Source, [_root, Path.Join(_plan.Source, "graft-data")]);
            long limit = new DriveInfo(_root).AvailableFreeSpace / (_nodes.Length + 1);
            if (copy.Measure(limit, cancellation) > limit)
            {
                throw new IOException(
                    $"{Path.GetTempPath()} has too little free space. Set TMPDIR to another directory."
                );
            }

            // As on real machines, only the first node has data. The others get theirs through replication.
            foreach (TrialNode node in _nodes)
            {
                copy.CopyTo(node.WorkingDirectory, path => node != _nodes[0] && _plan.IsReplicated(path), cancellation);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "can't copy the current directory for the trial")
                {
                    Facts = [failure.Message.TrimEnd('.')],
                }
            );
        }
    }

    private void DeleteCopies()
    {
        try
        {
            Directory.Delete(_root, recursive: true);
            Print("Stopped. The copies were deleted.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Print($"Stopped. Delete {_root} yourself: {failure.Message}");
        }
    }

    private void Start(TrialNode node)
    {
        int position = Array.IndexOf(_nodes, node);
        node.Start(_plan.ArgumentsOf(position, node.Name, node.DataDirectory, Addresses, Relocate), Relocate, Print);

        string Relocate(string text) => _plan.Relocate(text, node.WorkingDirectory, _run.Terminal.Variable("PWD"));
    }

    private void PrintSummary()
    {
        string graft = _run.Terminal.Name;
        IEnumerable<string> rows = _nodes.Select(
            (node, at) =>
                $"  {node.Name}  {string.Concat(_plan.UrlsOf(at).Select(static url => $"{url}  "))}console "
                + $"http://{node.Address}/ui/"
        );
        Print(
            $"""

            {string.Join('\n', rows)}

              Status   {graft} status -c {string.Join(',', Addresses)}
              Keys     k to kill the active node, h to restart killed nodes, q to quit

            """
        );
    }

    private async Task WatchAsync(DemoKeys? keys, CancellationToken cancellation)
    {
        while (true)
        {
            await NoticeExitsAsync(cancellation);
            await ObserveAsync(cancellation);
            while (keys is not null && keys.Reader.TryRead(out char key))
            {
                if (key is 'q' or '\u0003')
                {
                    return;
                }

                await HandleKeyAsync(key);
                keys.Resume();
            }

            await Task.Delay(PollInterval, cancellation);
        }
    }

    private async Task NoticeExitsAsync(CancellationToken cancellation)
    {
        foreach (TrialNode node in _nodes)
        {
            if (node.ExitCode is not { } code)
            {
                continue;
            }

            await node.KillAsync();
            cancellation.ThrowIfCancellationRequested();

            // The first start waits for all nodes, so without this one the application would never start.
            if (!_hasRun && code != KilledExitCode)
            {
                throw new FailureException(
                    new Failure(FailureCode.Error, $"{node.Name} failed to start")
                    {
                        Facts = [$"the node exited with code {code}; its output above gives the reason"],
                    }
                );
            }

            PrintEvent($"{node.Name} has exited; press h to restart it");
        }
    }

    private async Task ObserveAsync(CancellationToken cancellation)
    {
        NodeVitals?[] reports = await Task.WhenAll(_nodes.Select(node => QueryAsync(node, cancellation)));
        cancellation.ThrowIfCancellationRequested();
        _hasRun |= Array.Exists(reports, static report =>
            report?.ProgramState is ProgramState.Up or ProgramState.Failing
        );
        ProgramVerdict? verdict = ProgramVerdict.Of([.. reports.OfType<NodeVitals>()]);
        _active = Array.Find(_nodes, node => node.Name == verdict?.Active?.Name);
        if (verdict is null || (_active is null && _status.Length == 0))
        {
            return;
        }

        string status =
            $"{PlainText.Of(verdict.Name)} {verdict.Describe(_active?.Name ?? "")}"
            + (
                verdict.State == ProgramState.Up
                    ? $"; to see a failover, press k or run: kill -9 {_active?.ProcessId}"
                    : ""
            );
        if (status != _status)
        {
            _status = status;
            PrintEvent(status);
        }
    }

    private async Task<NodeVitals?> QueryAsync(TrialNode node, CancellationToken cancellation)
    {
        try
        {
            return node.IsRunning
                ? (await NodeReport.QueryAsync(_run, node.Address, PollTimeout, isMeasured: false, cancellation)).Vitals
                : null;
        }
        catch (FailureException)
        {
            // The node is still starting, or has just been killed.
            return null;
        }
    }

    private async Task HandleKeyAsync(char key)
    {
        switch (key)
        {
            case 'k' when _active is { } active:
                await active.KillAsync();
                _active = null;
                PrintEvent($"you killed {active.Name}; use the address of another node");
                break;
            case 'k':
                PrintEvent("no node is active yet");
                break;
            case 'h':
                TrialNode[] down = [.. _nodes.Where(static node => node.ProcessId is null)];
                Array.ForEach(down, Start);
                PrintEvent(
                    down.Length == 0
                        ? "all nodes are up"
                        : $"restarting {string.Join(", ", down.Select(static node => node.Name))}"
                );
                break;
            case ' ' or '\n' or '\r':
                break;
            default:
                PrintEvent("keys: k kill the active node, h restart killed nodes, q quit");
                break;
        }
    }

    private void PrintEvent(string line) =>
        Print(string.Create(CultureInfo.InvariantCulture, $"{_run.Terminal.Time.GetLocalNow():HH:mm:ss}  {line}"));

    // The nodes' output arrives on other threads.
    private void Print(string line)
    {
        try
        {
            lock (_output)
            {
                _run.Terminal.Out.WriteLine(line);
                _run.Terminal.Out.Flush();
            }
        }
        catch (IOException closed) when (Terminal.IsClosedOutput(closed))
        {
            // The trial is still usable, and must still clean up.
        }
    }
}
