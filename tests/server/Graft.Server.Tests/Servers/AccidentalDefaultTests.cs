using System.Net.WebSockets;
using System.Text;
using Graft.Grpc;
using Graft.Network;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests that neither a database's host name nor an empty name reaches the default database.</summary>
[Trait("Tier", "All")]
public sealed class AccidentalDefaultTests(TenantServer server) : IClassFixture<TenantServer>
{
    private const string Refusal = "doesn't select database 'shop'";

    private static readonly (string, string) Host = ("Host", SecuredServer.ShopHost);

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_route_of_a_database_refuses_its_host_name_after_the_login()
    {
        foreach ((string method, Route route) in server.Protected.Where(static each => !each.Route.IsClusterWide))
        {
            string request = $"{method} {route.Path}";
            string refused = await server.AskAsync(request, server.Root, null, Host);
            string anonymous = await server.Cluster.First.Client.AskAsync(new(method), route.Path, headers: Host);

            Assert.Matches("^400 .*--database-domain", $"{refused} for {request}");
            Assert.Matches("^401(?!.*shop)", $"{anonymous} for {request}");
        }
    }

    [Fact]
    public async Task A_WebSocket_is_refused_after_its_hello()
    {
        Assert.Contains(Refusal, await GreetAsync(server.Root), StringComparison.Ordinal);
        Assert.Matches("hello_error(?!.*shop)", await GreetAsync("wrong"));
    }

    [Fact]
    public async Task A_gRPC_call_is_refused_unless_it_names_a_database()
    {
        RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() => CallAsync(database: null));

        Assert.Contains(Refusal, refused.Message, StringComparison.Ordinal);
        Assert.Contains("row of default", await CallAsync("default"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/db/query?database=&", "Accept", "*/*")]
    [InlineData("/db/query?namespace&", "Accept", "*/*")]
    [InlineData("/db/query?database_id=&", "Accept", "*/*")]
    [InlineData("/dev//db/query?", "Accept", "*/*")]
    [InlineData("/db/query?", "x-namespace", "")]
    [InlineData("/db/query?", "x-namespace-bin", "")]
    [InlineData("/db/query?", "X-Graft-Database-Id", "")]
    public async Task An_empty_selector_is_refused(string path, string header, string value) =>
        Assert.Matches(
            "^400 .*database",
            await server.AskAsync($"GET {path}q=SELECT+1", server.Root, null, (header, value))
        );

    [Fact]
    public async Task An_empty_name_in_a_native_handshake_selects_no_database()
    {
        // Graft's clients check the name before they connect.
        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
            await Dialer.DialAsync(
                new SocketNetwork(),
                server.Server.Address,
                new Hello { Kind = ConnectionKind.Call, GroupName = "" },
                Credential.OfToken(server.Root),
                HangLimit.Duration,
                HangLimit.Duration,
                SlowClock.WithoutStalls,
                Over
            )
        );

        Assert.Contains("the database name is empty", refused.Message, StringComparison.Ordinal);
    }

    private async Task<string> GreetAsync(string token)
    {
        using var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("Host", SecuredServer.ShopHost);
        await socket.ConnectAsync(new Uri($"ws://{server.Server.Address}/"), Over);
        byte[] hello = Encoding.UTF8.GetBytes($$"""{"type":"hello","jwt":"{{token}}"}""");
        await socket.SendAsync(hello, WebSocketMessageType.Text, endOfMessage: true, Over);
        byte[] buffer = new byte[1024];
        WebSocketReceiveResult received = await socket.ReceiveAsync(buffer, Over);
        return received.CloseStatusDescription ?? Encoding.UTF8.GetString(buffer, 0, received.Count);
    }

    private async Task<string> CallAsync(string? database)
    {
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { new Uri($"http://{server.Server.Address}") },
                Database = database,
                ConfigureChannel = channel => channel.HttpHandler = new ShopHostHandler(server.Root),
            }
        );
        QueryResult read = await client.QueryAsync("""["SELECT a FROM t"]"""u8.ToArray(), cancellation: Over);
        return Encoding.UTF8.GetString(read.Answer.Span);
    }

    private sealed class ShopHostHandler(string token) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            (request.Headers.Host, request.Headers.Authorization) = (SecuredServer.ShopHost, new("Bearer", token));
            return base.SendAsync(request, cancellationToken);
        }
    }
}
