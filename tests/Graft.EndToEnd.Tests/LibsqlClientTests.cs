using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>The unmodified libSQL JavaScript client works with a Graft cluster, over HTTP and WebSocket.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "LibsqlJs")]
public sealed class LibsqlClientTests(LibsqlClientTests.RunningCluster running)
    : IClassFixture<LibsqlClientTests.RunningCluster>
{
    [Fact]
    public async Task The_javascript_client_works_unchanged() =>
        await AssertAsync("LibsqlJs", "check.mjs", static address => [address]);

    [Fact]
    public async Task Concurrent_write_transactions_commit_without_a_retry() =>
        await AssertAsync("LibsqlJs", "counter.mjs", static address => [address]);

    /// <summary>No acknowledged write is lost, and no retry is applied twice.</summary>
    [Fact]
    public async Task Transactions_continue_after_the_leader_is_lost()
    {
        (GraftNodes nodes, NpmProject client) = await running.StartAsync("LibsqlJs");
        Task<(int Code, string Said)> transfers = client.RunAsync(
            "node",
            ["transfers.mjs", .. nodes.Addresses],
            nodes.Bound
        );
        using var http = new HttpClient();
        var count = new Uri($"http://{nodes.Addresses[0]}/db/query?q=SELECT+count(*)>20+FROM+transfer");
        await Poll.UntilAsync(async () =>
            transfers.IsCompleted
            || (await http.GetStringAsync(count, nodes.Bound)).Contains("[[1]]", StringComparison.Ordinal)
        );

        if (!transfers.IsCompleted)
        {
            await nodes.RestartAsync(await nodes.FindLeaderAsync());
            await File.WriteAllTextAsync(nodes.PathOf("LibsqlJs/all-up"), "", nodes.Bound);
        }

        (int code, string said) = await transfers;
        Assert.True(code == 0, said);
    }

    private async Task AssertAsync(string folder, string program, Func<string, string[]> arguments)
    {
        (GraftNodes nodes, NpmProject client) = await running.StartAsync(folder);

        (int code, string said) = await client.RunAsync(
            "node",
            [program, .. nodes.Addresses.SelectMany(arguments)],
            nodes.Bound
        );

        Assert.True(code == 0, said);
        Assert.Contains("All of it went.", said, StringComparison.Ordinal);
    }

    /// <summary>Three nodes and each folder's npm packages, set up on first use.</summary>
    public sealed class RunningCluster : IAsyncDisposable
    {
        private readonly Dictionary<string, NpmProject> _projects = [];
        private GraftNodes? _nodes;

        public ValueTask DisposeAsync() => _nodes?.DisposeAsync() ?? ValueTask.CompletedTask;

        internal async Task<(GraftNodes Nodes, NpmProject Project)> StartAsync(string folder)
        {
            _nodes ??= new GraftNodes();
            if (!_projects.TryGetValue(folder, out NpmProject? project))
            {
                project = new NpmProject(Directory.CreateDirectory(_nodes.PathOf(folder)).FullName);
                project.CopyFrom(folder);
                _projects.Add(folder, project);
            }

            if (_nodes.Addresses.Count == 0)
            {
                await _nodes.StartAsync(3);
            }

            return (_nodes, project);
        }
    }
}
