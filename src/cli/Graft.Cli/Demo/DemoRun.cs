using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Runs the interactive demo on a temporary local cluster.</summary>
internal sealed class DemoRun : IAsyncDisposable
{
    private const string SampleQuery =
        "SELECT name, count(*) AS orders FROM users JOIN orders ON user_id = users.id GROUP BY name";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(400);

    private readonly Invocation _run;
    private readonly string _directory;
    private readonly int _port;
    private readonly bool _keeps;
    private readonly DemoNode[] _nodes;
    private readonly Lock _output = new();
    private readonly ClusterChanges _watch;
    private GraftClient? _client;
    private CancellationTokenSource? _load;
    private Task _loading = Task.CompletedTask;

    internal DemoRun(Invocation run, string directory, int nodes, int port, bool keeps)
    {
        (_run, _directory, _port, _keeps) = (run, directory, port, keeps);
        _nodes = [.. Enumerable.Range(1, nodes).Select(number => new DemoNode($"n{number}", directory))];
        _watch = new ClusterChanges(NameOf);
    }

    /// <summary>Stops all node processes and deletes their data, unless the data is to be kept.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopLoadAsync();
        _load?.Dispose();
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        await Task.WhenAll(_nodes.Select(node => _keeps ? node.StopAsync() : node.CrashAsync()));
        if (!_keeps)
        {
            Directory.Delete(_directory, recursive: true);
        }
    }

    /// <summary>Starts the nodes and loads the sample data.</summary>
    internal async Task StartAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        Directory.CreateDirectory(_nodes[0].Archive);
        Print($"Starting a temporary {_nodes.Length}-node cluster in {_directory} ...\n");
        await _nodes[0].StartAsync(FreePort(_port), null, cancellation);
        NodeAddress first = _nodes[0].Address!.Value;
        Task<bool> loaded = LoadSampleAsync(first, timeout, cancellation);
        await Task.WhenAll(
            _nodes
                .Skip(1)
                .Select((node, at) => node.StartAsync(FreePort(_port == 0 ? 0 : _port + 1 + at), first, cancellation))
        );
        _client = new GraftClient(new ClientOptions { Seeds = [.. _nodes.Select(node => node.Address!.Value)] });
        bool isLoaded = await loaded;
        MembersView view = await _client.Roster.ListAsync(timeout, cancellation);
        _ = _watch.Observe(_run.Terminal.Time.GetUtcNow(), view).Count();
        PrintReady(view, isLoaded);
    }

    /// <summary>
    /// Monitors the cluster and handles keys until the duration elapses, the user quits, or Ctrl+C is pressed.
    /// </summary>
    /// <param name="length">The duration, or null for no limit.</param>
    /// <param name="keys">The user's input, or null if the demo is not interactive.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    internal async Task WatchAsync(TimeSpan? length, DemoKeys? keys, CancellationToken cancellation)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (length is { } bounded)
        {
            over.CancelAfter(bounded);
        }

        while (!over.IsCancellationRequested)
        {
            MembersView? view = await TryPollAsync(over.Token);
            foreach (
                string line in over.IsCancellationRequested ? [] : _watch.Observe(_run.Terminal.Time.GetUtcNow(), view)
            )
            {
                PrintEvent(line);
            }

            while (keys is not null && keys.Reader.TryRead(out char key))
            {
                if (key is 'q' or '\u0003')
                {
                    return;
                }

                if (key == DemoKeys.Shell && keys.IsKeyboard)
                {
                    await RunShellAsync(over.Token);
                    keys.Resume();
                    continue;
                }

                await HandleKeyAsync(key, over.Token);
            }

            try
            {
                await Task.Delay(PollInterval, over.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private static async Task<bool> LoadSampleAsync(NodeAddress node, TimeSpan timeout, CancellationToken cancellation)
    {
        await using var client = new GraftClient(new ClientOptions { Seeds = [node] });

        // In a cluster kept from an earlier run, the tables already exist, so this request fails and changes nothing.
        byte[] sample = SqlWire.Encode(new SqlRequest([new SqlStatement(DemoSample.Sql)]) { AllOrNothing = true });
        SqlAnswer loaded = SqlWire.DecodeAnswer((await client.WriteAsync(sample, timeout, cancellation)).Answer);
        await client.WriteAsync(SqlWire.EncodeChangeRetention(ChangeRetention.Default), timeout, cancellation);
        return loaded.FirstFailure is null;
    }

    private async Task HandleKeyAsync(char key, CancellationToken cancellation)
    {
        switch (key)
        {
            case 'k':
                DemoNode? leader = _nodes.FirstOrDefault(node =>
                    node.IsRunning && node.Id == _watch.Leader?.ToString()
                );
                if (leader is null)
                {
                    PrintEvent("there is no leader to crash");
                    break;
                }

                PrintEvent($"you crashed {leader.Name}");
                await leader.CrashAsync();
                break;
            case 'h':
                DemoNode[] down = [.. _nodes.Where(node => !node.IsRunning)];
                PrintEvent(
                    down.Length == 0
                        ? "all nodes are up"
                        : $"restarting {string.Join(", ", down.Select(node => node.Name))}"
                );
                await Task.WhenAll(down.Select(node => node.StartAsync(default, _nodes[0].Address, cancellation)));
                foreach (DemoNode node in down)
                {
                    _watch.Await(node.Id);
                }

                break;
            case 'w' when _load is null:
                PrintEvent("write load started; press w to stop it");
                _load = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
                _loading = new DemoLoad(_client!).RunAsync(PrintEvent, _load.Token);
                break;
            case 'w':
                await StopLoadAsync();
                PrintEvent("write load stopped");
                break;
            case ' ' or '\n' or '\r':
                break;
            default:
                PrintEvent(
                    "keys: k crash the leader, h restart crashed nodes, w toggle write load, s SQL shell, q quit"
                );
                break;
        }
    }

    private async Task RunShellAsync(CancellationToken cancellation)
    {
        var run = new Invocation(_run, new SeedList([.. _nodes.Select(node => node.Address!.Value)], "the demo"));
        await using var connection = new Connection(run);
        await using var output = new ShellOutput(run.Terminal);
        await using var session = new ShellSession(run, connection, new ShellSettings { ShowsChanges = true }, output);
        await new InteractiveShell(run, session).RunAsync(cancellation);
        PrintEvent("the shell exited; the demo is still running");
    }

    private async Task StopLoadAsync()
    {
        if (_load is { } load)
        {
            await load.CancelAsync();
            await _loading;
            load.Dispose();
            _load = null;
        }
    }

    private async Task<MembersView?> TryPollAsync(CancellationToken cancellation)
    {
        try
        {
            return await _client!.Roster.ListAsync(PollTimeout, cancellation);
        }
        catch (Exception thrown) when (thrown is GraftException or OperationCanceledException)
        {
            return null;
        }
    }

    private void PrintReady(MembersView view, bool isLoaded)
    {
        if (_run.IsJson)
        {
            Print(JsonText.OfKind("DemoReady", json =>
                {
                    json.WriteString("directory", _directory);
                    json.WriteString("archive", _nodes[0].Archive);
                    json.WriteStartArray("nodes");
                    foreach (DemoNode node in _nodes)
                    {
                        json.WriteStartObject();
                        json.WriteString("name", node.Name);
                        json.WriteString("id", node.Id);
                        json.WriteString("address", node.Address.ToString());
                        json.WriteBoolean("leader", node.Id == view.Leader.ToString());
                        json.WriteEndObject();
                    }

                    json.WriteEndArray();
                }), isJson: true);
            return;
        }

        // Pressing k kills the leader, so link to a follower's console, and list all addresses in the commands.
        DemoNode follower = _nodes.LastOrDefault(node => node.Id != view.Leader.ToString()) ?? _nodes[0];
        string archive = ShellWord.Of(_nodes[0].Archive);
        string all = string.Join(',', _nodes.Select(static node => node.Address.ToString()));
        Print(
            string.Concat(
                _nodes.Select(node =>
                    $"  {node.Name}  {node.Address}  "
                    + $"{(node.Id == view.Leader.ToString() ? $"leader     term {view.Term.Value}" : "follower")}\n"
                )
            )
                + (isLoaded ? $"Loaded sample data: {DemoSample.Loaded}.\n" : "Using the data from the previous run.\n")
                + $"""

                  Console     http://{follower.Address}/ui/
                  Query       {_run.Terminal.Name} query "{SampleQuery}" -c {all}
                  Write       {_run.Terminal.Name} command "INSERT INTO users(name) VALUES ('ada')" -c {all}
                  Status      {_run.Terminal.Name} status --watch -c {all}
                  Changes     {_run.Terminal.Name} changes -c {all}
                  Undo        {_run.Terminal.Name} archive find {archive} INSERT
                              {_run.Terminal.Name} archive undo {archive} ENTRY -c {all}

                  .NET        Host={all}
                  libSQL      http://{follower.Address}
                  HTTP        curl -d '["SELECT * FROM users"]' http://{follower.Address}/db/query

                  Keys        k to kill the leader, h to restart stopped nodes,
                              w to start a write load, s for a SQL shell, q to quit


                """
        );
    }

    private void PrintEvent(string line)
    {
        DateTimeOffset now = _run.Terminal.Time.GetLocalNow();
        if (_run.IsJson)
        {
            string document = JsonText.OfKind("DemoEvent", json =>
            {
                json.WriteString("at", now.UtcDateTime);
                json.WriteString("text", line);
            });
            Print(document, isJson: true);
        }
        else
        {
            Print(string.Create(CultureInfo.InvariantCulture, $"{now:HH:mm:ss}  {line}\n"));
        }
    }

    // The write load reports from another thread.
    private void Print(string text, bool isJson = false)
    {
        if (isJson == _run.IsJson)
        {
            lock (_output)
            {
                _run.Terminal.Out.Write(text);
            }
        }
    }

    private string NameOf(NodeId id) => _nodes.FirstOrDefault(node => node.Id == id.ToString())?.Name ?? id.ToString();

    // Use the requested port if available, and otherwise let the operating system choose one.
    private static NodeAddress FreePort(int wanted)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, wanted);
            probe.Start();
            return new NodeAddress("127.0.0.1", wanted);
        }
        catch (SocketException)
        {
            return new NodeAddress("127.0.0.1", 0);
        }
    }
}
