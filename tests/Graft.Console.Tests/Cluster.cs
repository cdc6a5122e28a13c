using Graft.TestServer;

namespace Graft.Pages.Tests;

/// <summary>In-process nodes named node1, node2 and so on.</summary>
internal sealed class Cluster : IAsyncDisposable
{
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);

    private readonly List<GraftTestServer> _nodes = [];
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

    internal Uri Address(int node) => new($"http://{_nodes[node - 1].Server.Address}");

    /// <summary>Starts one more node.</summary>
    internal async Task AddAsync(MemberKind kind) =>
        _nodes.Add(
            await GraftTestServer.StartAsync(
                new()
                {
                    Configure = options =>
                    {
                        (options.Name, options.SecretFile) = ($"node{_nodes.Count + 1}", _secretFile);
                        Action<NodeOptions>? configure = options.ConfigureNode;
                        options.ConfigureNode = node =>
                        {
                            configure?.Invoke(node);
                            node.ElectionTimeout = ElectionTimeout;
                        };
                        if (_nodes.Count > 0)
                        {
                            (options.Found, options.JoinAs) = (false, kind);
                            options.Join.Add(_nodes[0].Server.Address);
                        }
                    },
                },
                TestContext.Current.CancellationToken
            )
        );

    /// <summary>Returns the one-based number of the node at an address.</summary>
    internal int Find(Uri address) => 1 + _nodes.FindIndex(node => node.Server.Address.Port == address.Port);

    /// <summary>Stops a node.</summary>
    internal ValueTask StopAsync(int node) => _nodes[node - 1].DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (GraftTestServer node in _nodes)
        {
            await node.DisposeAsync();
        }
    }
}
