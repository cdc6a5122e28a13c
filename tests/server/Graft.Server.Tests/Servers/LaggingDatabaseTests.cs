using System.Runtime.CompilerServices;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Tenant = Graft.Server.Tests.TenantServer.Tenant;

namespace Graft.Server.Tests;

/// <summary>Tests access to named databases through a node that hasn't applied a drop or a revocation.</summary>
[Trait("Tier", "All")]
public sealed class LaggingDatabaseTests : IAsyncLifetime
{
    private const string Select = """["SELECT a FROM t"]""";
    private const string Delete = """["DELETE FROM t RETURNING a"]""";

    private readonly TenantServer _server = new();
    private readonly ManualResetEventSlim _resumed = new();
#pragma warning disable CA2213 // The cluster owns the node.
    private SqliteServer _node = null!;
#pragma warning restore CA2213

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        _node = await _server.Cluster.AddServerAsync(MemberKind.Learner);
        await ExpectAsync("/dev/shop/db/query", _server.Root, "200");
        await ExpectAsync("/dev/blog/db/query", _server.Root, "200");
    }

    public async ValueTask DisposeAsync()
    {
        _resumed.Set();
        await _server.DisposeAsync();
        _resumed.Dispose();
    }

    [Fact]
    public async Task A_lagging_node_serves_neither_a_dropped_database_nor_a_revoked_account()
    {
        await _server.Cluster.SetAsync("ada", "admin");
        (string ada, Tenant old, Tenant blog) = (
            await _server.Cluster.AddTokenAsync("ada"),
            _server.Shop,
            _server.Tenants["blog"]
        );
        Task paused = Task.WhenAll(
            _node.Server.Databases!.Machines.Select(each => ServicesOf(each).Writer.RunAsync(_resumed.Wait))
        );
        await _server.AskAsync("DELETE /api/v1/users?name=ada", _server.Root);
        await _server.AskAsync("DELETE /dev/blog/api/v1/users?name=app", _server.Root);
        await _server.ReadAsync("DELETE /api/v1/databases?name=shop", _server.Root);
        Tenant successor = await _server.AddAsync("shop");
        (string Path, string Token)[] outdated =
        [
            ("/dev/shop", old.Token),
            ("/dev/blog", blog.Token),
            ("/dev/blog", ada),
        ];

        Task<string> administrator = SendAsync("/dev/shop/db/query?timeout=5m", _server.Root, Select);
        string[] responses = await Task.WhenAll(
            outdated.SelectMany(each =>
                new[]
                {
                    SendAsync($"{each.Path}/db/execute?timeout=200ms", each.Token, Delete),
                    SendAsync($"{each.Path}/db/query?timeout=200ms", each.Token, Select),
                }
            )
        );
        Assert.Equal(old.Id, _node.Server.Databases.Find("shop")!.Id);
        _resumed.Set();
        await paused;

        Assert.All(responses, static response => Assert.DoesNotMatch("row of", response));
        Assert.Matches("row of shop", await administrator);
        Assert.Matches("row of shop", await ExpectAsync("/dev/shop/db/query", successor.Token, "200"));
        Assert.Matches("row of blog", await ExpectAsync("/dev/blog/db/query", _server.Root, "200"));
        foreach ((string path, string token) in outdated)
        {
            await ExpectAsync($"{path}/db/query", token, "401");
        }
    }

    [Fact]
    public async Task A_node_whose_default_database_has_halted_serves_tenants_but_no_administrator()
    {
        await StaleAccountTests.HaltAsync(_node);

        using HttpResponseMessage redirect = await _node.Client.SendAsync(
            HttpMethod.Post,
            "/dev/shop/db/query?redirect",
            Select,
            headers: SecuredServer.Bearer(_server.Shop.Token)
        );

        Assert.Matches(
            "row of shop",
            await _server.AskAsync($"POST {redirect.Headers.Location!.PathAndQuery}", _server.Shop.Token, Select)
        );
        Assert.Matches("row of shop", await SendAsync("/dev/shop/db/query", _server.Shop.Token, Select));
        Assert.Matches(
            "^503 .*stopped applying",
            await SendAsync("/dev/shop/api/v1/members?dry_run", _server.Root, "{}")
        );
        Assert.Matches(
            "^503 .*stopped applying",
            await SendAsync("/dev/shop/db/query", Credential.NewToken().Text, Select)
        );
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_services")]
    private static extern ref ReplicaServices ServicesOf(SqliteStateMachine machine);

    private Task<string> SendAsync(string path, string token, string body) =>
        _node.Client.AskAsync(HttpMethod.Post, path, body, headers: SecuredServer.Bearer(token));

    private Task<string> ExpectAsync(string path, string token, string status) =>
        Poll.UntilAsync(
            () => SendAsync(path, token, Select),
            response => response.StartsWith(status, StringComparison.Ordinal)
        );
}
