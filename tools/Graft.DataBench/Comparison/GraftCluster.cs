using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Graft.Bench;
using Graft.Bench.Http;
using Graft.Data;

namespace Graft.DataBench.Comparison;

/// <summary>A cluster of <c>graft start</c> processes. The first is the leader.</summary>
/// <param name="folder">The prefix of the data directories.</param>
/// <param name="program">The path of Graft.Cli.dll.</param>
/// <param name="provider">The path of another build's Graft.Data.Core.dll, or null for this build's.</param>
internal sealed class GraftCluster(string folder, string program, string? provider) : IComparedCluster
{
    private readonly ProviderContext? _provider = provider is null ? null : new(provider);
    private readonly List<ServerChild> _servers = [];
    private string _leader = "";
    private long _term;

    public string Name { get; } = $"Graft {FileVersionInfo.GetVersionInfo(program).ProductVersion?.Split('+')[0]}";

    public string Url => $"graft://{_leader}";

    public TimeSpan ProcessorTime => new(_servers.Sum(static server => server.ProcessorTime.Ticks));

    public IEnumerable<int> ProcessIds => _servers.Select(static server => server.Id);

    internal int Nodes { get; init; } = 3;

    /// <summary>Additional options of <c>graft start</c>.</summary>
    internal string[] ExtraOptions { get; init; } = [];

    public async Task StartAsync(string root, Func<int, int> route, Func<int, int> clientRoute, CancellationToken stop)
    {
        string? first = null;
        foreach (int port in FreePorts.Find(Nodes))
        {
            string advertised = AddressOf(route(port));
            string[] peer = first is null ? ["--bootstrap"] : ["-c", first];
            string data = Path.Join(root, $"{folder}{_servers.Count}");

            // The longer election timeout keeps the leader in place while the clients saturate the machine.
            string[] options = ["--election-timeout", "2s", "--log-level", "warn", "--json", "--tied"];
            options = [.. options, .. ExtraOptions];
            _servers.Add(
                ServerChild.Start(
                    "dotnet",
                    [program, "start", AddressOf(port), "--advertise", advertised, "--data", data, .. peer, .. options]
                )
            );
            await _servers[^1].ReadLineAsync(stop);
            _leader = first is null ? AddressOf(clientRoute(port)) : _leader;
            first ??= advertised;
        }

        _term = await ReadTermAsync(stop);
    }

    public DbConnection Connect(bool usesLease)
    {
        string settings = usesLease ? $"Host={_leader};Consistency=Lease" : $"Host={_leader}";
        return _provider?.Connect(settings) ?? new GraftConnection(settings);
    }

    public async Task ExpectUnchangedAsync(CancellationToken stop)
    {
        _servers.ForEach(static server => server.ExpectRunning());
        if (await ReadTermAsync(stop) != _term)
        {
            throw new BenchmarkFailedException("Graft held an election, so the results are invalid.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ServerChild server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    private static string AddressOf(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private async Task<long> ReadTermAsync(CancellationToken stop)
    {
        // A single node can't lose its leadership, and may require TLS.
        if (Nodes == 1)
        {
            return 0;
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using JsonDocument status = JsonDocument.Parse(
            await http.GetStringAsync(new Uri($"http://{_leader}/status"), stop)
        );
        return status.RootElement.GetProperty("store").GetProperty("raft").GetProperty("term").GetInt64();
    }
}
