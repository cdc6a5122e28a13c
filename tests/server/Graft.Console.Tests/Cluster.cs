using Graft.Network;
using Graft.Server;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Pages.Tests;

/// <summary>In-process nodes named node1, node2 and so on.</summary>
internal sealed class Cluster : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-console-");
    private readonly List<GraftServer> _nodes = [];
    private readonly string? _secretFile;

    private Cluster(string? secretFile) => _secretFile = secretFile;

    /// <summary>Starts a cluster of voters. Any of them may be the leader.</summary>
    /// <param name="voters">The number of voters.</param>
    /// <param name="secretFile">The cluster's secret file, or null for no authentication.</param>
    internal static async Task<Cluster> StartAsync(int voters, string? secretFile = null)
    {
        var cluster = new Cluster(secretFile);
        for (int number = 1; number <= voters; number++)
        {
            await cluster.AddAsync(MemberKind.Voter);
        }

        return cluster;
    }

    internal Uri Address(int node) => new($"http://{_nodes[node - 1].Address}");

    /// <summary>Starts one more node.</summary>
    internal async Task AddAsync(MemberKind kind)
    {
        string name = $"node{_nodes.Count + 1}";
        var options = new ServerOptions
        {
            Name = name,
            SecretFile = _secretFile,
            DataDirectory = _directory.CreateSubdirectory(name).FullName,
            Disk = new MemoryDisk(),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = _nodes.Count == 0,
            DefaultTimeout = HangLimit.Duration,
            DrainTimeout = TimeSpan.FromSeconds(1),
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        if (_nodes.Count > 0)
        {
            options.JoinAs = kind;
            options.Join.Add(_nodes[0].Address);
        }

        var parts = new ServerParts { Time = SlowClock.WithoutStalls };
        _nodes.Add(await GraftServer.StartAsync(options, parts, TestContext.Current.CancellationToken));
    }

    /// <summary>Returns the one-based number of the node at an address.</summary>
    internal int Find(Uri address) => 1 + _nodes.FindIndex(node => node.Address.Port == address.Port);

    /// <summary>Stops a node.</summary>
    internal ValueTask StopAsync(int node) => _nodes[node - 1].DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (GraftServer node in _nodes)
        {
            await node.DisposeAsync();
        }

        _directory.Delete(recursive: true);
    }
}
