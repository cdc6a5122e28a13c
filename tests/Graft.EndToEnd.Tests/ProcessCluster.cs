using System.Globalization;
using System.Text;
using Graft.Network;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Three nodes in separate processes. Each keeps its directory and address across restarts.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    private readonly string _root;
    private readonly string[] _extra;
    private readonly NodeChild?[] _children = new NodeChild?[3];
    private readonly NodeAddress[] _addresses = new NodeAddress[3];

    private ProcessCluster(string root, string[] extra) => (_root, _extra) = (root, extra);

    internal IReadOnlyList<NodeAddress> Addresses => _addresses;

    internal NodeChild this[int node] =>
        _children[node] ?? throw new InvalidOperationException($"Node {node} isn't running.");

    /// <summary>Another build of the node, for nodes that are started from now on. Null for this build.</summary>
    internal string? Program { get; set; }

    internal static Task<ProcessCluster> StartAsync(string[] extra, CancellationToken cancellation) =>
        StartAsync(extra, program: null, cancellation);

    internal static async Task<ProcessCluster> StartAsync(
        string[] extra,
        string? program,
        CancellationToken cancellation
    )
    {
        var cluster = new ProcessCluster(Directory.CreateTempSubdirectory("graft-cluster-").FullName, extra)
        {
            Program = program,
        };
        try
        {
            for (int node = 0; node < 3; node++)
            {
                NodeChild child = await NodeChild.StartAsync(cluster.OptionsOf(node), cancellation);
                (cluster._children[node], cluster._addresses[node]) = (child, child.Address);
            }

            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    internal async Task KillAsync(int node)
    {
        await this[node].KillAsync();
        await ForgetAsync(node);
    }

    /// <summary>Sends SIGTERM and asserts a clean exit.</summary>
    internal async Task StopAsync(int node)
    {
        int code = await this[node].StopAsync();
        Assert.True(code == 0, $"Node {node} was asked to stop and ended with status {code}. {this[node].Errors}");
        await ForgetAsync(node);
    }

    internal async Task RestartAsync(int node, CancellationToken cancellation) =>
        _children[node] = await NodeChild.StartAsync(OptionsOf(node), cancellation);

    /// <summary>Whether a node has exited unexpectedly or failed to start.</summary>
    internal bool HasEnded(int node) => _children[node] is null or { HasExited: true };

    /// <summary>Restarts a node that has exited. It may exit again during startup.</summary>
    internal async Task ReviveAsync(int node, CancellationToken cancellation)
    {
        await ForgetAsync(node);
        try
        {
            await RestartAsync(node, cancellation);
        }
        catch (IOException)
        {
            // The node counts as exited and can be restarted again.
        }
    }

    /// <summary>Fails if a node has exited unexpectedly.</summary>
    internal void AssertAlive()
    {
        for (int node = 0; node < 3; node++)
        {
            if (_children[node] is { HasExited: true } child)
            {
                Assert.Fail($"Node {node} ended by itself, with status {child.ExitCode}. {child.Errors}");
            }
        }
    }

    /// <summary>Queries the state of one node.</summary>
    internal async Task<string> ReportAsync(int node, CancellationToken cancellation)
    {
        await using var connections = new NodeConnections([_addresses[node]]);
        CallEnd end = await new NodeCaller(connections, 0).ReadAsync(
            ReadConsistency.Linearizable,
            LedgerQuery.Report,
            HangLimit.Duration,
            cancellation
        );
        Assert.True(end.Outcome == CallOutcome.Done, $"Node {node} doesn't tell its state. {end.Text}");
        Assert.True(ReadReply.TryRead(end.Body, out QueryResult result));
        return Encoding.UTF8.GetString(result.Answer.Span);
    }

    /// <summary>Asserts that all nodes have the same ledger, and that it matches what the clients were told.</summary>
    internal async Task AssertLedgerAsync(IEnumerable<ChaosClient> clients, CancellationToken cancellation)
    {
        string[] reports = await Task.WhenAll(Enumerable.Range(0, 3).Select(node => ReportAsync(node, cancellation)));
        Assert.Equal(reports[0], reports[1]);
        Assert.Equal(reports[0], reports[2]);
        Dictionary<ulong, NumberRuns> ledger = reports[0]
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Skip(1)
            .Select(line => line.Split(' ', 2))
            .ToDictionary(row => ulong.Parse(row[0], CultureInfo.InvariantCulture), row => NumberRuns.Parse(row[1]));
        string[] findings =
        [
            .. clients.SelectMany(client =>
                client.Account.Compare(ledger.GetValueOrDefault(client.Id) ?? new NumberRuns())
            ),
        ];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
    }

    /// <summary>Waits until a node reports that it is the leader.</summary>
    internal async Task<int> FindLeaderAsync(CancellationToken cancellation)
    {
        await using var connections = new NodeConnections(_addresses);
        return await Poll.UntilAsync(QueryAsync, static leader => leader >= 0);

        async Task<int> QueryAsync()
        {
            for (int node = 0; node < 3; node++)
            {
                if (_children[node] is not null && await IsLeaderAsync(connections, node, cancellation))
                {
                    return node;
                }
            }

            return -1;
        }
    }

    public async ValueTask DisposeAsync()
    {
        for (int node = 0; node < 3; node++)
        {
            await ForgetAsync(node);
        }

        Directory.Delete(_root, recursive: true);
    }

    private static async Task<bool> IsLeaderAsync(NodeConnections connections, int node, CancellationToken cancellation)
    {
        try
        {
            return (await connections.FiguresAsync(node, cancellation)).IsLeader;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private NodeChildOptions OptionsOf(int node)
    {
        var options = new NodeChildOptions
        {
            Data = Path.Join(_root, $"node{node}"),
            Listen = _addresses[node].Host is null ? NodeAddress.Parse($"{FreePorts.Reserve()}") : _addresses[node],
            Join = node == 0 ? [] : [_addresses[0]],
            Extra = _extra,
        };
        return options with { Program = Program ?? options.Program };
    }

    private async ValueTask ForgetAsync(int node)
    {
        if (_children[node] is { } child)
        {
            _children[node] = null;
            await child.DisposeAsync();
        }
    }
}
