using System.Text;
using Graft.Client;
using Graft.Grpc;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests named databases on real processes, with a native and a gRPC client.</summary>
[Trait("Tier", "All")]
public sealed class NamedDatabaseTests : IAsyncDisposable
{
    private const string Insert = "INSERT INTO t VALUES (1)";

    private readonly GraftNodes _nodes = new();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task Databases_survive_a_leader_kill_and_the_killed_node_learns_of_a_reused_name()
    {
        await _nodes.StartAsync(3);
        await CreateAsync("shop");
        await CreateAsync("blog");
        await using var shop = new GraftClient(
            new ClientOptions { Seeds = [.. _nodes.Addresses.Select(NodeAddress.Parse)], Database = "shop" }
        );
        var options = new GraftGrpcClientOptions { Database = "blog" };
        _nodes.Addresses.ForEach(address => options.Addresses.Add(new Uri($"http://{address}")));
        using var blog = new GraftGrpcClient(options);
        await Task.WhenAll(WriteAsync(shop, 10), WriteAsync(blog, 10));
        int leader = await _nodes.FindLeaderAsync();
        string killed = _nodes.Addresses[leader];

        await Task.WhenAll(WriteAsync(shop, 20), WriteAsync(blog, 30), _nodes[leader].KillAsync());
        Assert.Equal("40", await CountAsync("blog", string.Join(',', _nodes.Addresses)));
        await RunAsync("database", "drop", "blog", "--yes");
        await CreateAsync("blog");
        RejectedException dropped = await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(blog, 1));
        await _nodes.RestartAsync(leader);

        Assert.Equal(RejectReason.NoSuchGroup, dropped.Reason);
        Assert.Equal(("30", "0"), (await CountAsync("shop", killed), await CountAsync("blog", killed)));
    }

    private async Task WriteAsync(GraftClient client, int count)
    {
        byte[] command = SqlWire.Encode(new SqlRequest([new SqlStatement(Insert)]));
        for (int i = 0; i < count; i++)
        {
            await client.WriteAsync(command, HangLimit.Duration, _nodes.Bound);
        }
    }

    private async Task WriteAsync(GraftGrpcClient client, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await client.WriteAsync(Encoding.UTF8.GetBytes($"[\"{Insert}\"]"), HangLimit.Duration, _nodes.Bound);
        }
    }

    private async Task CreateAsync(string name)
    {
        await RunAsync("database", "create", name);
        await RunAsync("command", "CREATE TABLE t(a)", "--database", name);
    }

    private async Task<string> CountAsync(string name, string nodes)
    {
        string[] query = ["query", "SELECT count(*) FROM t", "--csv", "--no-header", "--database", name, "-c", nodes];
        return (await _nodes.ExpectAsync(0, query)).Out.Trim();
    }

    private Task<GraftCommand> RunAsync(params string[] words) =>
        _nodes.ExpectAsync(0, [.. words, "-c", string.Join(',', _nodes.Addresses)]);
}
