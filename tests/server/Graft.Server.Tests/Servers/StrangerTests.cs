using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that unauthenticated clients get few resources and cannot starve other clients.</summary>
public sealed class StrangerTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private static readonly (string, string) Page = ("X-Graft", "1");

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    private GraftServer Server => cluster.First.Server;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(100, 401)]
    [InlineData(129, 401)]
    [InlineData(4096 - 30, 401)]
    [InlineData(4097 - 30, 413)]
    [InlineData(10_000_000, 413)]
    public async Task The_size_of_a_login_request_is_limited(int bytes, int status)
    {
        // The rest of the body has 30 bytes.
        string body = $$"""{"name":"{{new string('x', bytes)}}","password":"wrong"}""";

        Assert.Equal(status, await StatusAsync(HttpMethod.Post, "/api/v1/login", body, Page));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("""{"token":"graft_0\n1"}""")]
    [InlineData("""{"name":"no\nbody","password":"wrong"}""")]
    public async Task Credentials_with_a_line_break_are_rejected(string body) =>
        Assert.Equal(401, await StatusAsync(HttpMethod.Post, "/api/v1/login", body, Page));

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_longest_username_can_log_in_with_a_long_password()
    {
        (string name, string password) = (new('n', 128), new('p', 3_900));
        Verifier verifier = SecuredServer.Hash(iterations: 100_000, password);
        AccountRights rights = AccountRights.None.Change("read", isGranted: true)!;
        await cluster.ChangeAsync(list => new AccountChange.Put(list.Revision, name, rights, verifier));

        Assert.Equal(
            200,
            await StatusAsync(HttpMethod.Get, "/db/query?q=SELECT+1", body: null, SecuredServer.Basic(name, password))
        );
    }

    [Theory]
    [InlineData(300_000, 10)]
    [InlineData(1, 4_096)]
    public async Task Oversized_credentials_are_rejected_with_a_short_message(int nameBytes, int passwordBytes)
    {
        string answer = await cluster.First.Client.AskAsync(
            HttpMethod.Get,
            "/status",
            headers: SecuredServer.Basic(new string('x', nameBytes), new string('x', passwordBytes))
        );

        Assert.Equal(
            "401 the credentials are too long: a username must be at most 128 bytes, and a username and password "
                + "together at most 4 KiB",
            answer
        );
    }

    /// <summary>Authenticated clients keep the normal message size limit.</summary>
    [Fact]
    public async Task WebSocket_messages_are_limited_in_size_before_authentication()
    {
        await cluster.SetAsync("ada", "read", "write");
        string token = await cluster.AddTokenAsync("ada");
        using var stranger = new ClientWebSocket();
        stranger.Options.AddSubProtocol("hrana3");
        await stranger.ConnectAsync(new Uri($"ws://{Server.Address}"), Over);
        using var known = new ClientWebSocket();
        known.Options.AddSubProtocol("hrana3");
        await known.ConnectAsync(new Uri($"ws://{Server.Address}"), Over);

        await SendAsync(stranger, $$"""{"type":"hello","jwt":"{{token}}"}""".PadRight(4097));
        await SendAsync(known, $$"""{"type":"hello","jwt":"{{token}}"}""".PadRight(4096));
        await SendAsync(
            known,
            $$$"""
            {"type":"request","request_id":1,
            "request":{"type":"store_sql","sql_id":1,"sql":"{{{new string(' ', 50_000)}}}"}}
            """
        );

        WebSocketReceiveResult refused = await stranger.ReceiveAsync(new byte[1000], Over);
        Assert.Equal(WebSocketCloseStatus.PolicyViolation, refused.CloseStatus);
        Assert.Equal(
            "the message exceeds the limit of 4096 bytes for unauthenticated clients",
            refused.CloseStatusDescription
        );
        Assert.Contains("hello_ok", await ReceiveAsync(known), StringComparison.Ordinal);
        Assert.Contains("response_ok", await ReceiveAsync(known), StringComparison.Ordinal);
    }

    /// <summary>The clients hold more connections than the limit allows, with requests that never complete.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("POST /api/v1/login HTTP/1.1\r\nHost: a\r\nX-Graft: 1\r\nContent-Length: 4000\r\n\r\n{")]
    [InlineData(
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    )]
    public async Task Unauthenticated_requests_cannot_exhaust_connections(string begun)
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
        {
            (options.SecretFile, options.HttpConnectionsMax) = (cluster.SecretFile, 20);
            TestServer.BeCalm(options);
        });
        List<Socket> open = [];
        try
        {
            for (int i = 0; i < 50; i++)
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                open.Add(socket);
                await socket.ConnectAsync(server.Server.Address.Host, server.Server.Address.Port, Over);
                await socket.SendAsync(Encoding.ASCII.GetBytes(begun), Over);
            }

            Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
        }
        finally
        {
            open.ForEach(static socket => socket.Dispose());
        }
    }

    [Fact]
    public void The_oldest_large_header_is_evicted_for_a_new_one()
    {
        List<string> closed = [];
        var room = new HeaderMemoryBudget(100);
        var first = new HeaderMemoryBudget.Head(() => closed.Add("first"));
        var second = new HeaderMemoryBudget.Head(() => closed.Add("second"));
        var third = new HeaderMemoryBudget.Head(() => closed.Add("third"));

        room.Hold(first, 10);
        room.Hold(second, 60);
        room.Hold(first, 40);
        room.Hold(third, 40);
        Assert.Equal(["first"], closed);

        room.Hold(first, 1000);
        room.Hold(second, 0);
        room.Hold(third, 100);
        Assert.Equal(["first"], closed);
    }

    [Fact]
    public void Memory_of_connections_that_are_ending_still_counts()
    {
        List<string> closed = [];
        var room = new HeaderMemoryBudget(100);
        HeaderMemoryBudget.Head[] heads =
        [
            .. Enumerable.Range(0, 5).Select(i => new HeaderMemoryBudget.Head(() => closed.Add($"{i}"))),
        ];

        room.Hold(heads[0], 60);
        room.Hold(heads[1], 60);
        room.Hold(heads[2], 60);
        Assert.Equal(["0", "2"], closed);

        room.Hold(heads[0], 0);
        room.Hold(heads[2], 0);
        room.Hold(heads[3], 60);
        Assert.Equal(["0", "2", "1"], closed);
    }

    /// <summary>An eavesdropper sees no password and cannot replay the proof.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(SecuredServer.Password, "GET", "/status", true)]
    [InlineData("wrong", "GET", "/status", false)]
    [InlineData(SecuredServer.Password, "GET", "/nodes", false)]
    [InlineData(SecuredServer.Password, "POST", "/status", false)]
    public async Task A_proof_is_valid_for_one_request(string password, string method, string path, bool isRight)
    {
        await cluster.SetAsync("ada", "read");
        string challenge = await cluster.First.Client.GetAsync("/api/v1/login/challenge?user=ada");
        JsonNode asked = JsonNode.Parse(challenge[4..])!;
        string proof = RequestProof.Create(
            Credential.OfUser("ada", password),
            Convert.FromBase64String((string)asked["nonce"]!),
            Convert.FromBase64String((string)asked["salt"]!),
            (int)asked["iterations"]!,
            method,
            path
        );

        (string, string) login = ("Authorization", $"Graft {proof}");
        Assert.Equal(isRight ? 200 : 401, await StatusAsync(HttpMethod.Get, "/status", null, login));
        Assert.Equal(401, await StatusAsync(HttpMethod.Get, "/status", null, login));
    }

    /// <summary>The dummy salt of an unknown user is the same after a restart and on every node.</summary>
    [Fact]
    public void Unknown_users_get_a_stable_salt_to_prevent_enumeration()
    {
        Assert.Equal(Salt(), Salt());

        byte[] Salt()
        {
            var secrets = new SecretFile(cluster.SecretFile, TimeProvider.System);
            var desk = new NodeAuthenticator(secrets, static () => AccountList.Empty, TimeProvider.System);
            return desk.DummyVerifier(new Login(LoginKind.User, "nobody", 0)).Salt.ToArray();
        }
    }

    private async Task<int> StatusAsync(HttpMethod method, string path, string? body, params (string, string)[] headers)
    {
        using HttpResponseMessage answer = await cluster.First.Client.SendAsync(method, path, body, headers: headers);
        return (int)answer.StatusCode;
    }

    private static Task SendAsync(ClientWebSocket socket, string text) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(text), WebSocketMessageType.Text, endOfMessage: true, Over);

    private static async Task<string> ReceiveAsync(ClientWebSocket socket)
    {
        byte[] bytes = new byte[10_000];
        WebSocketReceiveResult piece = await socket.ReceiveAsync(bytes, Over);
        return Encoding.UTF8.GetString(bytes, 0, piece.Count);
    }
}
