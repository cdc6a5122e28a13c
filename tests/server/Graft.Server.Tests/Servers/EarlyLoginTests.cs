using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>A node accepts connections before it has opened the database that contains the accounts.</summary>
public sealed class EarlyLoginTests : IDisposable
{
    private const string Starting = "503 this node hasn't opened its database yet; retry, or check the node's log";
    private const string Secret = "0123456789abcdef0123456789abcdef";

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-early-").FullName;
    private volatile AccountList? _accounts;

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_starting_node_without_authentication_returns_503_not_401()
    {
        await using TestServer node = await StartAsync(secret: null);
        (string, string)[] upgrade =
        [
            ("Connection", "Upgrade"),
            ("Upgrade", "websocket"),
            ("Sec-WebSocket-Version", "13"),
            ("Sec-WebSocket-Key", Convert.ToBase64String(new byte[16])),
            ("Sec-WebSocket-Protocol", "hrana3"),
        ];

        using HttpResponseMessage write = await node.Client.SendAsync(HttpMethod.Post, "/db/execute", """["x"]""");
        Assert.Equal(System.Net.HttpStatusCode.ServiceUnavailable, write.StatusCode);
        Assert.Equal("rejected", HttpCaller.Header(write, "X-Graft-Outcome"));
        Assert.Equal("1", HttpCaller.Header(write, "Retry-After"));
        Assert.Equal(Starting, await node.Client.GetAsync("/nodes"));
        Assert.Equal(Starting, await node.Client.AskAsync(HttpMethod.Get, "/", headers: upgrade));
        Assert.StartsWith("503", await node.Client.PostAsync("/v2/pipeline", "{}"), StringComparison.Ordinal);
        Assert.Equal("200 ok", await node.Client.GetAsync("/livez"));

        _accounts = AccountList.Empty;
        Assert.StartsWith("200", await node.Client.GetAsync("/nodes"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_starting_node_defers_user_logins_but_accepts_the_secret()
    {
        await using TestServer node = await StartAsync(Secret);
        (string token, string id, Verifier verifier) = Credential.NewToken();

        Assert.Equal(Starting, await AskAsync(node, SecuredServer.Bearer(token)));
        Assert.Equal(Starting, await AskAsync(node, SecuredServer.Basic("ada")));
        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(() =>
            GreetAsync(node, Credential.OfToken(token))
        );
        Assert.Equal(RefusalCode.NotReady, refused.Refusal.Code);
        await GreetAsync(node, Credential.OfSecret(Secret));

        _accounts = new AccountList(
            1,
            AccountList.Empty.Accounts.Add("ada", new Account("ada", AccountRights.None, null)),
            AccountList.Empty.Tokens.Add(id, new AccountToken(id, "ada", "", null, verifier))
        );
        Assert.StartsWith("200", await AskAsync(node, SecuredServer.Bearer(token)), StringComparison.Ordinal);
        Assert.StartsWith("401", await node.Client.GetAsync("/nodes"), StringComparison.Ordinal);
        await GreetAsync(node, Credential.OfToken(token));
    }

    [Fact]
    public async Task A_handshake_must_retry_if_the_node_turns_out_to_have_no_accounts()
    {
        var desk = new NodeAuthenticator(null, static () => AccountList.Empty, TimeProvider.System)
        {
            State = () => _accounts is null ? AccountState.Opening : AccountState.Current,
        };
        var login = new Login(LoginKind.User, "ada", 0);
        Assert.True(desk.Asks(login));

        _accounts = AccountList.Empty;

        await Assert.ThrowsAsync<OverloadedException>(() => desk.FindAsync(login, "127.0.0.1:1", Over).AsTask());
        Assert.False(desk.Asks(login));
    }

    [Fact]
    public async Task Console_login_and_logout_return_503_during_startup()
    {
        await using TestServer node = await StartAsync(Secret);
        (string, string) console = (CookieAuthentication.Header, "1");
        const string Path = "/api/v1/login";

        string login = await node.Client.AskAsync(HttpMethod.Post, Path, """{"link":"x"}""", headers: console);
        using HttpResponseMessage logout = await node.Client.SendAsync(HttpMethod.Delete, Path, headers: console);

        Assert.Equal(Starting, login);
        Assert.Equal(System.Net.HttpStatusCode.ServiceUnavailable, logout.StatusCode);
        Assert.Null(HttpCaller.Header(logout, "Set-Cookie"));
    }

    private static Task<string> AskAsync(TestServer node, (string, string) login) =>
        node.Client.AskAsync(HttpMethod.Get, "/nodes", headers: login);

    private static async Task GreetAsync(TestServer node, Credential credential)
    {
        var hello = new CallConnectionOptions { Cluster = node.Server.Node.Cluster, Credential = credential };
        await using CallConnection connection = await CallConnection.OpenAsync(
            hello,
            new SocketNetwork(),
            node.Server.Address,
            TimeProvider.System,
            Over
        );
    }

    private async Task<TestServer> StartAsync(string? secret)
    {
        string? file = secret is null ? null : Path.Combine(_directory, "secret");
        if (file is not null)
        {
            await File.WriteAllTextAsync(file, secret, Over);
        }

        return await TestServer.StartAsync(
            options => options.SecretFile = file,
            change: seams =>
                seams with
                {
                    Accounts = () => _accounts ?? AccountList.Empty,
                    AccountState = () => _accounts is null ? AccountState.Opening : AccountState.Current,
                }
        );
    }
}
