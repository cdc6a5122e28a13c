using System.Text;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests authentication, and the expiry and revocation of credentials.</summary>
[Trait("Tier", "All")]
public sealed class LoginTests : IAsyncLifetime
{
    private const string Ask = "/db/query?level=none&q=SELECT+1";

    // On a busy machine, hashing a password can take longer than the handshake's timeout.
    private readonly SlowClock _clock = new();
    private readonly SecuredServer _cluster;

    public LoginTests() => _cluster = new SecuredServer { Time = _clock };

    private HttpCaller Client => _cluster.First.Client;

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Only_the_right_login_is_let_in()
    {
        await _cluster.SetAsync("ada", "read");
        string token = await _cluster.AddTokenAsync("ada");
        string old = await _cluster.AddTokenAsync("ada", DateTimeOffset.UtcNow.AddSeconds(-1));

        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada")));
        Assert.Equal(200, await StatusAsync(SecuredServer.Bearer(token)));
        Assert.Equal(401, await StatusAsync());
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada", "wrong")));
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada", "")));
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("Ada")));
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("bob")));
        Assert.Equal(401, await StatusAsync(SecuredServer.Bearer(old)));
        Assert.Equal(401, await StatusAsync(SecuredServer.Bearer(token[..^1] + (token[^1] == '0' ? '1' : '0'))));
        Assert.Equal(401, await StatusAsync(SecuredServer.Bearer(_cluster.Secret)));
        Assert.Equal(401, await StatusAsync(("Authorization", "Basic !")));
        Assert.Equal(401, await StatusAsync(("Authorization", "Negotiate abc")));
    }

    /// <summary>
    /// Otherwise a client that sends Latin-1 could authenticate with a different password of the same length.
    /// </summary>
    [Fact]
    public async Task A_password_that_is_not_UTF_8_is_rejected()
    {
        await _cluster.SetAsync("ada", "read");
        await _cluster.ChangeAsync(static list => new AccountChange.Put(
            list.Revision,
            "ada",
            list.Accounts["ada"].Rights,
            Verifier.OfPassword("M\uFFFDller of Berlin")
        ));
        byte[] sent = Encoding.Latin1.GetBytes("ada:Möller of Berlin");

        using HttpResponseMessage answer = await Client.SendAsync(
            HttpMethod.Get,
            Ask,
            headers: ("Authorization", $"Basic {Convert.ToBase64String(sent)}")
        );

        Assert.Equal(401, (int)answer.StatusCode);
        Assert.Contains("is not valid UTF-8", await answer.Content.ReadAsStringAsync(Over), StringComparison.Ordinal);
        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada", "M\uFFFDller of Berlin")));
    }

    [Fact]
    public async Task Revoked_or_changed_credentials_fail_on_the_next_request()
    {
        await _cluster.SetAsync("ada", "read");
        string token = await _cluster.AddTokenAsync("ada");
        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada")));
        Assert.Equal(200, await StatusAsync(SecuredServer.Bearer(token)));

        await _cluster.ChangeAsync(list => new AccountChange.Put(
            list.Revision,
            "ada",
            list.Accounts["ada"].Rights,
            Verifier.OfPassword("another one")
        ));
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada")));
        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada", "another one")));
        Assert.Equal(200, await StatusAsync(SecuredServer.Bearer(token)));

        await _cluster.ChangeAsync(static list => new AccountChange.RevokeToken(
            list.Revision,
            list.Tokens.Keys.Single()
        ));
        Assert.Equal(401, await StatusAsync(SecuredServer.Bearer(token)));

        await _cluster.ChangeAsync(static list => new AccountChange.Remove(list.Revision, "ada"));
        Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada", "another one")));
    }

    [Fact]
    public async Task A_user_that_is_removed_while_it_is_connected_is_refused_at_its_next_call_and_cut_off()
    {
        await _cluster.SetAsync("ada", "read", "write");
        await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf("ada"));
        Assert.Equal(ReplyStatus.Done, (await DescribeAsync(connection)).Status);

        await _cluster.ChangeAsync(static list => new AccountChange.Remove(list.Revision, "ada"));
        Assert.Equal(ReplyStatus.Rejected, (await ReadAsync(connection)).Status);

        _cluster.First.Server.Node.JudgeAgain();
        await Assert.ThrowsAnyAsync<CallException>(async () => await DescribeAsync(connection));
        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
            await OpenAsync(SecuredServer.LoginOf("ada"))
        );
        Assert.Equal(RefusalCode.Unauthorized, refused.Refusal.Code);
    }

    [Fact]
    public async Task Nodes_must_authenticate_with_the_cluster_secret()
    {
        await _cluster.SetAsync("root", "admin");
        GraftNode node = _cluster.First.Server.Node;
        Credential?[] wrong = [null, Credential.OfSecret(new string('x', 40)), SecuredServer.LoginOf("root")];

        foreach (Credential? credential in wrong)
        {
            // Try as a node that makes calls, and below as a full server that joins.
            var hello = new CallConnectionOptions
            {
                Cluster = node.Cluster,
                Node = new NodeId(4711),
                Incarnation = new Incarnation(1),
                Credential = credential,
            };
            HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
                await CallConnection.OpenAsync(hello, new SocketNetwork(), _cluster.First.Server.Address, _clock, Over)
            );
            Assert.Equal(RefusalCode.Unauthorized, refused.Refusal.Code);
        }

        await Assert.ThrowsAsync<HelloRefusedException>(() => SqliteServer.StartAsync(_cluster.First, time: _clock));
    }

    [Fact]
    public async Task A_node_refuses_to_join_a_peer_that_lacks_the_secret()
    {
        // The impostor belongs to another cluster and has no secret, so it accepts everyone. A node with a secret must
        // reject it.
        await using SqliteServer impostor = await SqliteServer.StartAsync();

        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(() =>
            SqliteServer.StartAsync(impostor, configure: options => options.SecretFile = _cluster.SecretFile)
        );

        Assert.Contains("didn't prove", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Permissions_apply_on_every_node_and_to_forwarded_writes()
    {
        await _cluster.SetAsync("ada", "write:t", "read:t");
        await _cluster.SetAsync("root", "admin");
        Assert.StartsWith(
            "200",
            await Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["CREATE TABLE t(a)","CREATE TABLE s(a)"]""",
                headers: SecuredServer.Basic("root")
            ),
            StringComparison.Ordinal
        );
        SqliteServer follower = await _cluster.AddServerAsync();
        Assert.False(follower.Server.Node.Group().IsElected);

        Assert.Equal(
            401,
            (int)(await follower.Client.SendAsync(HttpMethod.Post, "/db/execute", """["DELETE FROM t"]""")).StatusCode
        );
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"error":"ada lacks the permission write:s"}]}""",
            await follower.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["INSERT INTO t VALUES(1)","INSERT INTO s VALUES(1)"]""",
                headers: SecuredServer.Basic("ada")
            )
        );

        // In rqlite, queued writes never arrive, because it forwards them without their credentials.
        Assert.Contains(
            """{"last_insert_id":2,"rows_affected":1},{"error":"ada lacks the permission write:s"}""",
            await follower.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute?queue&wait",
                """["INSERT INTO t VALUES(2)","INSERT INTO s VALUES(1)"]""",
                headers: SecuredServer.Basic("ada")
            ),
            StringComparison.Ordinal
        );
        Assert.Equal(
            """200 {"results":[{"error":"ada lacks the permission read:s"}]}""",
            await follower.Client.AskAsync(
                HttpMethod.Get,
                "/db/query?q=SELECT+*+FROM+s",
                headers: SecuredServer.Basic("ada")
            )
        );
    }

    [Fact]
    public async Task A_node_that_joins_by_a_snapshot_knows_who_may_log_in()
    {
        await _cluster.SetAsync("ada", "read");
        EntryId last = await _cluster.First.Server.Node.Group().TakeSnapshotAsync();
        await _cluster.SetAsync("bob", "read");

        SqliteServer second = await _cluster.AddServerAsync();

        // Bob's account is in the log after the snapshot, which the new member may still be applying.
        await second
            .Server.Node.Group()
            .WaitAsync(ReadConsistency.Linearizable, cancellation: TestContext.Current.CancellationToken);
        GroupStatus status = await second.Server.Node.Group().StatusAsync();
        Assert.True(
            status.Raft!.LogStart.Index > LogIndex.Zero,
            $"The node has the whole log instead of snapshot {last}."
        );
        Assert.StartsWith(
            "200",
            await second.Client.AskAsync(HttpMethod.Get, Ask, headers: SecuredServer.Basic("ada")),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "200",
            await second.Client.AskAsync(HttpMethod.Get, Ask, headers: SecuredServer.Basic("bob")),
            StringComparison.Ordinal
        );
        Assert.StartsWith("401", await second.Client.GetAsync(Ask), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Graft_s_own_client_logs_in_and_has_the_rights_of_its_account()
    {
        await _cluster.SetAsync("ada", "write:t", "read:t");
        string token = await _cluster.AddTokenAsync("ada");
        foreach (Credential credential in new[] { SecuredServer.LoginOf("ada"), Credential.OfToken(token) })
        {
            await using GraftClient client = ClientOf(credential);
            WriteResult refused = await client.WriteAsync(
                SqlWire.Encode(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")])),
                default,
                Over
            );
            Assert.Contains(
                "ada lacks the permissions read and write",
                SqlWire.DecodeAnswer(refused.Answer).FirstFailure!.Message,
                StringComparison.Ordinal
            );
        }

        await using GraftClient operating = ClientOf(Credential.OfSecret(_cluster.Secret));
        WriteResult made = await operating.WriteAsync(
            SqlWire.Encode(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")])),
            default,
            Over
        );
        Assert.Null(SqlWire.DecodeAnswer(made.Answer).FirstFailure);
    }

    [Fact]
    public async Task A_cached_response_is_not_returned_to_another_user()
    {
        await _cluster.SetAsync("root", "admin");
        await _cluster.SetAsync("ada", "write:t", "read:t");
        await _cluster.SetAsync("bob", "write:s", "read:s");
        Assert.StartsWith(
            "200",
            await Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["CREATE TABLE t(a)","CREATE TABLE s(a)"]""",
                headers: SecuredServer.Basic("root")
            ),
            StringComparison.Ordinal
        );
        string opened = await Client.AskAsync(HttpMethod.Post, "/api/v1/sessions", headers: SecuredServer.Basic("ada"));
        ulong session = ulong.Parse(opened.Split('"')[3], System.Globalization.CultureInfo.InvariantCulture);
        (string, string) key = ("Idempotency-Key", $"{session}/1");
        const string Insert = """["INSERT INTO t VALUES('secret') RETURNING a"]""";

        string first = await Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            Insert,
            headers: [SecuredServer.Basic("ada"), key]
        );
        string again = await Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            Insert,
            headers: [SecuredServer.Basic("ada"), key]
        );
        string other = await Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            """["SELECT 1"]""",
            headers: [SecuredServer.Basic("bob"), key]
        );
        await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf("bob"));
        byte[] fence = new WriteCall(
            WriteForm.Fence,
            new WriteOptions { Session = session, Sequence = 1 },
            default
        ).Encode();
        CallReply fenced = await connection.CallAsync(
            CallMethod.Write,
            GraftNode.DefaultGroup,
            fence,
            TimeSpan.FromSeconds(10),
            Over
        );

        Assert.Contains("secret", first, StringComparison.Ordinal);
        Assert.Equal(first, again);
        Assert.StartsWith($"409 Session {session} belongs to another account", other, StringComparison.Ordinal);
        Assert.Equal(ReplyStatus.Rejected, fenced.Status);
        Assert.DoesNotContain(
            "secret",
            System.Text.Encoding.UTF8.GetString(fenced.Body.Span),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_client_with_a_wrong_password_fails_immediately()
    {
        await _cluster.SetAsync("ada", "read");
        await using GraftClient client = ClientOf(Credential.OfUser("ada", "wrong"));

        RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
            await client.QueryAsync(
                SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")])),
                default,
                TimeSpan.FromMinutes(5),
                Over
            )
        );

        Assert.Equal(RejectReason.Unauthorized, refused.Reason);
    }

    [Fact]
    public async Task Retries_with_stale_credentials_do_not_trigger_throttling()
    {
        await _cluster.SetAsync("ada", "read");
        await _cluster.SetAsync("bob", "read");
        for (int i = 0; i < 300; i++)
        {
            Assert.Equal(401, await StatusAsync(SecuredServer.Bearer($"graft_{i % 12:x12}_{new string('0', 48)}")));
            Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada", "the old one")));
        }

        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada")));
        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("bob")));
        await using CallConnection user = await OpenAsync(SecuredServer.LoginOf("ada"));
        await using CallConnection node = await OpenAsync(Credential.OfSecret(_cluster.Secret));

        Assert.False(IsSlowed());
    }

    [Fact]
    public async Task A_correct_password_is_accepted_after_failed_attempts()
    {
        await _cluster.SetAsync("ada", "read");
        for (int i = 0; i < 6; i++)
        {
            Assert.Equal(401, await StatusAsync(SecuredServer.Basic("ada", $"guess {i}")));
        }

        Assert.True(IsSlowed());

        // The client protocol shares its count of failed attempts with HTTP.
        await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf("ada"));
        Assert.Equal(200, await StatusAsync(SecuredServer.Basic("ada")));
    }

    [Fact]
    public async Task Accounts_are_still_enforced_after_a_restart_without_the_secret()
    {
        string directory = Directory.CreateTempSubdirectory("graft-restart-").FullName;
        try
        {
            await using (
                SqliteServer first = await SqliteServer.StartAsync(directory: directory, configure: options =>
                    options.SecretFile = _cluster.SecretFile
                )
            )
            {
                var set = new AccountChange.Put(
                    0,
                    "ada",
                    AccountRights.None.Change("read", isGranted: true)!,
                    Verifier.OfPassword(SecuredServer.Password)
                );
                await first.Server.Node.Group().WriteAsync(SqlWire.Encode(set), default, Over);
            }

            await using SqliteServer second = await SqliteServer.StartAsync(directory: directory);

            Assert.StartsWith("401", await second.Client.GetAsync(Ask), StringComparison.Ordinal);
            Assert.StartsWith(
                "200",
                await second.Client.AskAsync(HttpMethod.Get, Ask, headers: SecuredServer.Basic("ada")),
                StringComparison.Ordinal
            );
            await Assert.ThrowsAsync<HelloRefusedException>(() => SqliteServer.StartAsync(second));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task Beyond_loopback_a_server_wants_a_secret()
    {
        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() =>
            SqliteServer.StartAsync(configure: static options => options.Listen = new NodeAddress("0.0.0.0", 0))
        );
        Assert.Contains("SecretFile", refused.Message, StringComparison.Ordinal);

        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
        {
            (options.Listen, options.Advertised, options.SecretFile) = (
                new NodeAddress("0.0.0.0", 0),
                new NodeAddress("127.0.0.1", 4001),
                _cluster.SecretFile
            );
            options.AllowNoTls = true;
            options.ConfigureNode += static node => node.ForceNew = true;
        });
    }

    [Theory]
    [InlineData("")]
    [InlineData("# a comment\n*\n")]
    [InlineData("too short\n")]
    public async Task An_invalid_secret_fails_startup(string content)
    {
        string path = _cluster.SecretFile + "2";
        await File.WriteAllTextAsync(path, content, Over);

        await Assert.ThrowsAsync<ArgumentException>(() =>
            SqliteServer.StartAsync(configure: options => options.SecretFile = path)
        );
    }

    // The node logs this message when it first throttles a login.
    private bool IsSlowed() =>
        _cluster.Log.Lines.Any(static line =>
            line.Text.EndsWith("further attempts are delayed.", StringComparison.Ordinal)
        );

    private GraftClient ClientOf(Credential credential) =>
        new(
            new ClientOptions { Seeds = [_cluster.First.Server.Address], Credential = credential },
            ClientSeams.OfMachine() with
            {
                Time = _clock,
            }
        );

    private ValueTask<CallConnection> OpenAsync(Credential credential) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions { Credential = credential },
            new SocketNetwork(),
            _cluster.First.Server.Address,
            _clock,
            Over
        );

    private static ValueTask<CallReply> DescribeAsync(CallConnection connection) =>
        connection.CallAsync(CallMethod.Describe, GraftNode.DefaultGroup, default, TimeSpan.FromSeconds(10), Over);

    private static ValueTask<CallReply> ReadAsync(CallConnection connection) =>
        connection.CallAsync(
            CallMethod.Read,
            GraftNode.DefaultGroup,
            new ReadCall(ReadConsistency.Local, SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")]))).Encode(),
            TimeSpan.FromSeconds(10),
            Over
        );

    private async Task<int> StatusAsync(params (string, string)[] headers)
    {
        using HttpResponseMessage answer = await Client.SendAsync(HttpMethod.Get, Ask, headers: headers);
        return (int)answer.StatusCode;
    }
}
