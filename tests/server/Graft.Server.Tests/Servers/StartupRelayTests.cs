using System.Text;
using Graft.Network;
using Graft.Network.Tests.Sockets;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests that a request keeps its caller's rights when a restarting node forwards it.</summary>
[Trait("Tier", "All")]
public sealed class StartupRelayTests(SecuredServer secured) : IClassFixture<SecuredServer>
{
    private const string Write = """{"requests":[{"type":"execute","stmt":{"sql":"CREATE TABLE t(a)"}}]}""";

    [Fact]
    public async Task The_other_node_checks_the_token()
    {
        await secured.SetAsync("reader", "read");
        await secured.SetAsync("owner", "admin");
        GraftServer peer = secured.First.Server;

        Assert.Contains("AUTH_FAILED", await SendAsync(peer, hasSecret: true), StringComparison.Ordinal);
        Assert.Contains(
            "SQLITE_AUTH",
            await SendAsync(peer, hasSecret: true, await secured.AddTokenAsync("reader")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "affected_row_count",
            await SendAsync(peer, hasSecret: true, await secured.AddTokenAsync("owner")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_open_node_with_tls_gets_requests_only_from_another_open_node()
    {
        using var certificates = new Certificates();
        await using SqliteServer peer = await SqliteServer.StartAsync(configure: options =>
            options.Tls = certificates.For("node-a")
        );
        TlsOptions tls = certificates.For("node-b");

        Assert.Null(await SendAsync(peer.Server, hasSecret: true, tls: tls));
        Assert.Null(await SendAsync(peer.Server, hasSecret: false));
        Assert.Contains(
            "affected_row_count",
            await SendAsync(peer.Server, hasSecret: false, tls: tls),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_other_node_refuses_a_databases_host_name()
    {
        await using SqliteServer peer = await SqliteServer.StartAsync();
        await peer.Client.PostAsync("/v1/namespaces/shop/create");

        string? response = await SendAsync(peer.Server, hasSecret: false, host: "shop.db.example");

        Assert.Contains("--database-domain", response, StringComparison.Ordinal);
    }

    // Returns null if the request isn't forwarded.
    private async Task<string?> SendAsync(
        GraftServer peer,
        bool hasSecret,
        string? token = null,
        TlsOptions? tls = null,
        string host = "localhost"
    )
    {
        var self = new NodeAddress("127.0.0.1", 0);
        using var gate = new RequestGate(new ServerOptions { Listen = self, AllowedHosts = { host } });
        using var relay = new StartupRelay(
            new MembersFile("", peer.Node.Cluster.ToString(), [("n1", self), ("n2", peer.Address)]),
            gate,
            new SocketNetwork(new SocketNetworkOptions { Tls = tls }),
            hasSecret ? new SecretFile(secured.SecretFile, TimeProvider.System, delegate { }) : null
        );
        using var request = new MemoryStream(Encoding.UTF8.GetBytes(Write));
        using var response = new MemoryStream();
        var context = new DefaultHttpContext { Request = { Method = "POST", Path = "/v2/pipeline" } };
        context.Request.Host = new HostString(host);
        (context.Request.Body, context.Response.Body) = (request, response);
        context.Request.Headers.Authorization = token is null ? null : $"Bearer {token}";
        return await relay.TryServeAsync(context) ? Encoding.UTF8.GetString(response.ToArray()) : null;
    }
}
