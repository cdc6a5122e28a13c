using System.Net.WebSockets;
using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that a node whose accounts are not current tells clients to retry, on every protocol.</summary>
[Trait("Tier", "All")]
public sealed class StaleAccountTests : IAsyncLifetime
{
    private const string Halted = "this node has stopped applying writes and can't verify credentials";
    private const string Rebuilding = "503 this node can't verify credentials until its new database has caught up";
    private const string LocalRead = "/db/query?level=none&q=SELECT+1";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly SecuredServer _cluster = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-stale-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task A_halted_node_refuses_accounts_over_HTTP_but_answers_health_probes()
    {
        await _cluster.SetAsync("root", "admin");
        (string, string) login = SecuredServer.Bearer(await _cluster.AddTokenAsync("root"));
        HttpCaller client = _cluster.First.Client;

        await HaltAsync(_cluster.First);

        foreach (Route route in _cluster.First.Server.Routes.Concat(_cluster.First.Server.Calls))
        {
            if (
                route.Path != "/metrics"
                && (
                    route.Needs != RequiredPermission.Nothing
                    || route.Path.EndsWith("/pipeline", StringComparison.Ordinal)
                )
            )
            {
                var method = new HttpMethod(route.Methods.Split(',')[0]);
                string answer = await client.AskAsync(method, route.Path, headers: login);
                Assert.StartsWith("503", answer, StringComparison.Ordinal);
                Assert.Contains("has stopped applying writes", answer, StringComparison.Ordinal);
            }
        }

        Assert.Equal("200 ok", await client.GetAsync("/livez"));
        Assert.StartsWith("503 [+]node ok", await client.GetAsync("/readyz"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_halted_node_reports_its_state_and_no_other_metrics_to_a_scrape()
    {
        await _cluster.SetAsync("prometheus");
        (string, string) login = SecuredServer.Bearer(await _cluster.AddTokenAsync("prometheus"));
        HttpCaller client = _cluster.First.Client;
        string node = $"graft_node=\"{_cluster.First.Server.Node.Id}\"";
        string running = await client.AskAsync(HttpMethod.Get, "/metrics", headers: login);

        await HaltAsync(_cluster.First);

        string halted = await client.AskAsync(HttpMethod.Get, "/metrics", headers: login);
        Assert.StartsWith("200", halted, StringComparison.Ordinal);
        Assert.Contains($"\ngraft_group_halted{{{node},graft_group=\"g1\"}} 0\n", running, StringComparison.Ordinal);
        Assert.Equal(
            [
                $"graft_accounts_unavailable{{{node},graft_state=\"halted\"}} 1",
                $"graft_group_halted{{{node},graft_group=\"g1\"}} 1",
            ],
            halted["200 ".Length..].Split('\n').Where(static line => line is [not '#', ..])
        );
    }

    [Fact]
    public async Task A_restarted_node_confirms_its_accounts_although_every_ordinary_read_times_out()
    {
        string token = await JoinAndStopAsync();

        await using SqliteServer node = await SqliteServer.StartAsync(join: null, _directory, options =>
        {
            (options.SecretFile, options.Found, options.DefaultTimeout) = (_cluster.SecretFile, false, new TimeSpan(1));
            options.ConfigureNode += static node => node.ElectionTimeout = TimeSpan.FromSeconds(30);
        });
        await node.Server.Node.Group().WaitAsync(ReadConsistency.Linearizable, Timeout, Token);

        Assert.StartsWith(
            "200",
            await node.Client.AskAsync(HttpMethod.Get, "/api/v1/load", headers: SecuredServer.Bearer(token)),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_halted_node_refuses_new_and_open_connections_of_accounts_but_not_the_secret()
    {
        await _cluster.SetAsync("ada", "read", "write");
        string token = await _cluster.AddTokenAsync("ada");
        await using CallConnection open = await ConnectAsync(_cluster.First, Credential.OfToken(token));
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("hrana3");
        await socket.ConnectAsync(new Uri($"ws://{_cluster.First.Server.Address}/"), Token);
        await ExchangeAsync(socket, $$"""{"type":"hello","jwt":"{{token}}"}""");

        await HaltAsync(_cluster.First);

        byte[] write = new WriteCall(WriteForm.OpenSession, default, new byte[8]).Encode();
        CallReply reply = await CallAsync(open, CallMethod.Write, write);
        Assert.True(FailureReply.TryRead(reply.Body.Span, out FailureReply failure));
        Assert.StartsWith(Halted, failure.Text, StringComparison.Ordinal);
        Assert.True(WriteAttempt.IsPassing(failure.Reason));

        await ExchangeAsync(
            socket,
            """{"type":"request","request_id":1,"request":{"type":"open_stream","stream_id":1}}"""
        );
        Assert.Equal(WebSocketCloseStatus.EndpointUnavailable, socket.CloseStatus);

        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(() =>
            ConnectAsync(_cluster.First, Credential.OfToken(token))
        );
        Assert.Equal(RefusalCode.NotReady, refused.Refusal.Code);

        await using CallConnection admin = await ConnectAsync(_cluster.First, Credential.OfSecret(_cluster.Secret));
        Assert.True(NodeVitals.TryRead((await CallAsync(admin, CallMethod.Vitals, [])).Body.Span)!.IsHalted);
    }

    [Fact]
    public async Task A_node_that_lost_its_database_serves_nobody_until_it_catches_up_even_after_restarts()
    {
        string token = await JoinAndStopAsync();
        Directory.Delete(Path.Combine(_directory, "sqlite"), recursive: true);

        // Without the secret the node cannot reach the cluster, and its snapshot predates the accounts.
        for (int start = 0; start < 2; start++)
        {
            await using SqliteServer isolated = await RestartAsync(secretFile: null);
            await isolated.Server.Node.Group().WaitAsync(ReadConsistency.AtLeast(new LogIndex(1)), Timeout, Token);
            Assert.StartsWith(Rebuilding, await isolated.Client.GetAsync(LocalRead), StringComparison.Ordinal);
            Assert.StartsWith(
                Rebuilding,
                await isolated.Client.GetAsync("/db/backup?noleader"),
                StringComparison.Ordinal
            );
            Assert.StartsWith(Rebuilding, await ReadAsync(isolated, token), StringComparison.Ordinal);
        }

        await using SqliteServer node = await RestartAsync(_cluster.SecretFile);
        await node.Server.Node.Group().WaitAsync(ReadConsistency.Linearizable, Timeout, Token);
        Assert.StartsWith("200", await ReadAsync(node, token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restarted_node_never_accepts_a_user_who_was_removed_while_it_was_down()
    {
        string token = await JoinAndStopAsync();
        await _cluster.ChangeAsync(static list => new AccountChange.Remove(list.Revision, "ada"));

        await using SqliteServer node = await RestartAsync(_cluster.SecretFile, TimeSpan.FromSeconds(30));

        Assert.Matches("^(401|503)", await ReadAsync(node, token));
    }

    [Fact]
    public async Task A_restarted_node_with_an_intact_database_serves_local_reads_without_a_leader()
    {
        string token = await JoinAndStopAsync();

        await using SqliteServer isolated = await RestartAsync(secretFile: null);

        await isolated.Server.Node.Group().WaitAsync(ReadConsistency.AtLeast(new LogIndex(1)), Timeout, Token);
        Assert.StartsWith("200", await ReadAsync(isolated, token), StringComparison.Ordinal);
        Assert.StartsWith("401", await isolated.Client.GetAsync(LocalRead), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_witness_tells_a_valid_token_to_use_another_node_and_accepts_the_secret()
    {
        await _cluster.SetAsync("ada", "read");
        string token = await _cluster.AddTokenAsync("ada");
        await _cluster.AddServerAsync();

        await using SqliteServer witness = await SqliteServer.StartAsync(_cluster.First, configure: options =>
            (options.SecretFile, options.JoinAs) = (_cluster.SecretFile, MemberKind.Witness)
        );

        Assert.StartsWith("503 this node is a witness", await ReadAsync(witness, token), StringComparison.Ordinal);
        await using CallConnection admin = await ConnectAsync(witness, Credential.OfSecret(_cluster.Secret));
        Assert.Equal(ReplyStatus.Done, (await CallAsync(admin, CallMethod.Vitals, [])).Status);
    }

    [Theory]
    [InlineData("Witness")]
    [InlineData("Rebuilding")]
    public async Task A_node_without_a_secret_that_cannot_know_the_accounts_only_shows_its_status(string state)
    {
        await using TestServer node = await TestServer.StartAsync(change: seams =>
            seams with
            {
                AccountState = () => Enum.Parse<AccountState>(state),
            }
        );
        await using CallConnection connection = await CallConnection.OpenAsync(
            new CallConnectionOptions(),
            new SocketNetwork(),
            node.Server.Address,
            TimeProvider.System,
            Token
        );
        byte[] write = new WriteCall(WriteForm.Command, default, new byte[8]).Encode();

        Assert.StartsWith("200", await node.Client.GetAsync("/status"), StringComparison.Ordinal);
        Assert.StartsWith("200", await node.Client.GetAsync("/metrics"), StringComparison.Ordinal);
        Assert.Equal(ReplyStatus.Done, (await CallAsync(connection, CallMethod.Vitals, [])).Status);
        Assert.StartsWith("503", await node.Client.GetAsync("/api/v1/log"), StringComparison.Ordinal);
        Assert.StartsWith("503", await node.Client.PostAsync("/db/request", """["x"]"""), StringComparison.Ordinal);
        Assert.StartsWith("503", await node.Client.PostAsync("/v2/pipeline", "{}"), StringComparison.Ordinal);
        Assert.Equal(ReplyStatus.Rejected, (await CallAsync(connection, CallMethod.Write, write)).Status);
    }

    [Theory]
    [InlineData("NoCluster")]
    [InlineData("Witness")]
    [InlineData("Removed")]
    [InlineData("Restoring")]
    [InlineData("CatchingUp")]
    public async Task An_unknown_token_is_told_to_retry_unless_the_accounts_are_current(string state)
    {
        var desk = new NodeAuthenticator(
            new SecretFile(_cluster.SecretFile, TimeProvider.System),
            static () => AccountList.Empty,
            TimeProvider.System
        )
        {
            State = () => Enum.Parse<AccountState>(state),
        };

        await Assert.ThrowsAsync<OverloadedException>(() =>
            desk.FindAsync(new Login(LoginKind.Token, "id", 0), "127.0.0.1:1", Token).AsTask()
        );
        Assert.NotNull(desk.Find(LoginKind.Secret, Credential.SecretId(_cluster.Secret)));
    }

    internal static async Task HaltAsync(SqliteServer server)
    {
        GraftNode node = server.Server.Node;
        IApplierHost group = node.Runtime.Find(GraftNode.DefaultGroup)!;
        group.ApplyHalted(new ApplyHaltedException(GraftNode.DefaultGroup, node.Group().Applied.Next, "Test."));
        Assert.NotNull((await node.Group().StatusAsync()).Halted);
    }

    private static Task<string> ReadAsync(SqliteServer server, string token) =>
        server.Client.AskAsync(HttpMethod.Get, LocalRead, headers: SecuredServer.Bearer(token));

    private static async Task<CallConnection> ConnectAsync(SqliteServer server, Credential credential) =>
        await CallConnection.OpenAsync(
            new CallConnectionOptions { Credential = credential },
            new SocketNetwork(),
            server.Server.Address,
            TimeProvider.System,
            Token
        );

    private static async Task<CallReply> CallAsync(CallConnection connection, ushort method, byte[] body) =>
        await connection.CallAsync(method, GraftNode.DefaultGroup, body, Timeout, Token);

    private static async Task ExchangeAsync(ClientWebSocket socket, string message)
    {
        await socket.SendAsync(Encoding.UTF8.GetBytes(message), WebSocketMessageType.Text, endOfMessage: true, Token);
        while (!(await socket.ReceiveAsync(new byte[1024].AsMemory(), Token)).EndOfMessage) { }
    }

    // Adds a learner that takes a snapshot before the first account exists, and stops it. Returns a token of "ada".
    private async Task<string> JoinAndStopAsync()
    {
        await using SqliteServer node = await SqliteServer.StartAsync(_cluster.First, _directory, options =>
        {
            options.SecretFile = _cluster.SecretFile;
            options.JoinAs = MemberKind.Learner;
        });
        await node.Server.Node.Group().TakeSnapshotAsync();
        await _cluster.SetAsync("ada", "read");
        string token = await _cluster.AddTokenAsync("ada");
        await node.Server.Node.Group().WaitAsync(ReadConsistency.Linearizable, default, Token);
        return token;
    }

    private Task<SqliteServer> RestartAsync(string? secretFile, TimeSpan? electionTimeout = null) =>
        SqliteServer.StartAsync(join: null, _directory, options =>
        {
            (options.SecretFile, options.Found) = (secretFile, false);
            options.DefaultTimeout = TimeSpan.FromMilliseconds(secretFile is null ? 200 : 10_000);
            options.ConfigureNode += node => node.ElectionTimeout = electionTimeout ?? node.ElectionTimeout;
        });
}
