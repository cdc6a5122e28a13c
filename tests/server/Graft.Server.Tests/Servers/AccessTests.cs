using System.Net;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// Tests each permission against every endpoint. The endpoints are listed in access.txt, which
/// <see cref="AccessPageTests"/> compares with the code.
/// </summary>
public sealed class AccessTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Statement = """["SELECT 1"]""";
    private const string Insert = """["INSERT INTO missing VALUES(1)"]""";
    private const string Pipeline = """{"requests":[{"type":"get_autocommit"}]}""";

    private static readonly (char Letter, string Name)[] Users =
    [
        ('n', "none"),
        ('r', "reader"),
        ('w', "writer"),
        ('b', "both"),
        ('t', "table"),
        ('a', "root"),
    ];

    // One letter for each admitted account: none, read, write, both, table-level, admin. A dot means denied, and a star
    // means that unauthenticated clients are admitted.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("GET", "/livez", null, "*nrwbta")]
    [InlineData("GET", "/readyz", null, "*nrwbta")]
    [InlineData("GET", "/status", null, ".nrwbta")]
    [InlineData("GET", "/nodes", null, ".nrwbta")]
    [InlineData("GET", "/leader", null, ".nrwbta")]
    [InlineData("GET", "/metrics", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/cluster", null, ".nrwbta")]
    [InlineData("GET", "/db/sql?q=SELECT+1", null, ".nrwbta")]
    [InlineData("GET", "/db/query?q=SELECT+1", null, "..r.bta")]
    [InlineData("POST", "/db/query", Statement, "..r.bta")]
    [InlineData("POST", "/db/execute", Insert, "...wbta")]
    [InlineData("POST", "/db/execute?queue", Insert, "...wbta")]
    [InlineData("POST", "/db/request", Statement, "..r.bta")]
    [InlineData("POST", "/db/request", Insert, "...wbta")]
    [InlineData("POST", "/db/load", "SELECT 1", "....b.a")]
    [InlineData("POST", "/boot", "nothing", "....b.a")]
    [InlineData("GET", "/db/backup", null, "..r.b.a")]
    [InlineData("POST", "/api/v1/backups", "", "..r.b.a")]
    [InlineData("POST", "/api/v1/sessions", "", "...wbta")]
    [InlineData("POST", "/api/v1/transactions", "", "..rwbta")]
    [InlineData("GET", "/api/v1/outcome?entry=1.1", null, "...wbta")]
    [InlineData("GET", "/api/v1/activity", null, ".nrwbta")]
    [InlineData("DELETE", "/api/v1/activity?id=0", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/queue", null, "....b.a")]
    [InlineData("POST", "/leader", "", "......a")]
    [InlineData("DELETE", "/remove", """{"id":"77"}""", "......a")]
    [InlineData("POST", "/snapshot", "", "......a")]
    [InlineData("POST", "/reap", "", "......a")]
    [InlineData("POST", "/api/v1/members?dry_run", "{}", "......a")]
    [InlineData("POST", "/api/v1/leader?dry_run", "", "......a")]
    [InlineData("GET", "/api/v1/snapshots", null, ".nrwbta")]
    [InlineData("POST", "/api/v1/snapshots", "", "......a")]
    [InlineData("GET", "/api/v1/load", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/log", null, "......a")]
    [InlineData("GET", "/api/v1/archive", null, ".nrwbta")]
    [InlineData("POST", "/api/v1/archive/search", "{}", "......a")]
    [InlineData("POST", "/api/v1/archive/undo-plan", "{}", "......a")]
    [InlineData("POST", "/api/v1/archive/snapshots", "", "......a")]
    [InlineData("POST", "/api/v1/settings", "{}", "......a")]
    [InlineData("POST", "/api/v1/replication", "{}", "......a")]
    [InlineData("GET", "/api/v1/databases", null, "......a")]
    [InlineData("POST", "/api/v1/databases", null, "......a")]
    [InlineData("POST", "/api/v1/databases/execute", "{}", "......a")]
    [InlineData("DELETE", "/api/v1/databases", null, "......a")]
    [InlineData("POST", "/v1/namespaces/v2/create", null, "......a")]
    [InlineData("DELETE", "/v1/namespaces/none", null, "......a")]
    [InlineData("GET", "/api/v1/users", null, "......a")]
    [InlineData("POST", "/api/v1/users", "{}", "......a")]
    [InlineData("DELETE", "/api/v1/users?name=nobody", null, "......a")]
    [InlineData("GET", "/api/v1/accounts", null, "......a")]
    [InlineData("GET", "/api/v1/tokens", null, "......a")]
    [InlineData("POST", "/api/v1/tokens", "{}", "......a")]
    [InlineData("DELETE", "/api/v1/tokens?id=0", null, "......a")]
    [InlineData("GET", "/api/v1/changes", null, "..r.bta")]
    [InlineData("GET", "/api/v1/webhooks", null, "......a")]
    [InlineData("POST", "/api/v1/webhooks", "{}", "......a")]
    [InlineData("DELETE", "/api/v1/webhooks?name=none", null, "......a")]
    [InlineData("POST", "/api/v1/webhooks/pause?name=none", "", "......a")]
    [InlineData("POST", "/api/v1/webhooks/resume?name=none", "", "......a")]
    [InlineData("POST", "/api/v1/webhooks/rotate?name=none", "", "......a")]
    [InlineData("GET", "/there/is/nothing", null, ".nrwbta")]
    [InlineData("POST", "/db/sql", Statement, ".nrwbta")]
    [InlineData("GET", "/api/v1/events", null, ".nrwbta")]
    [InlineData("DELETE", "/api/v1/transactions?tx=n1-0", null, ".nrwbta")]
    [InlineData("POST", "/api/v1/transactions/commit?tx=n1-0", "", ".nrwbta")]
    [InlineData("GET", "/api/v1/openapi.json", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/login", null, "*nrwbta")]
    [InlineData("POST", "/api/v1/login", "{}", "*nrwbta")]
    [InlineData("DELETE", "/api/v1/login", null, "*nrwbta")]
    [InlineData("GET", "/api/v1/login/challenge?user=nobody", null, "*nrwbta")]
    [InlineData("POST", "/api/v1/login/link", "", ".nrwbta")]
    [InlineData("GET", "/api/v1/timeline", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/metrics/history", null, ".nrwbta")]
    [InlineData("GET", "/api/v1/schema", null, "..r.bta")]
    [InlineData("GET", "/api/v1/statements", null, "..r.b.a")]
    [InlineData("DELETE", "/api/v1/statements", null, "......a")]
    [InlineData("POST", "/api/v1/plan", """{"sql":"SELECT 1"}""", "..r.bta")]
    [InlineData("POST", "/", """{"statements":[]}""", ".nrwbta")]
    [InlineData("GET", "/dump", null, "..r.b.a")]
    [InlineData("GET", "/health", null, "*nrwbta")]
    [InlineData("GET", "/version", null, "*nrwbta")]
    [InlineData("GET", "/info", null, "*nrwbta")]
    [InlineData("GET", "/export/1", null, "*nrwbta")]
    [InlineData("GET", "/sync/1/1/2", null, "*nrwbta")]
    [InlineData("POST", "/sync/1/1/2", "", "*nrwbta")]
    [InlineData("POST", "/wal_log.ReplicationLog/Hello", "", "*nrwbta")]
    [InlineData("GET", "/v1", null, "*nrwbta")]
    [InlineData("GET", "/v2", null, "*nrwbta")]
    [InlineData("GET", "/v3", null, "*nrwbta")]
    [InlineData("GET", "/v3-protobuf", null, "*nrwbta")]
    [InlineData("POST", "/v1/execute", """{"stmt":{"sql":"BEGIN"}}""", ".nrwbta")]
    [InlineData("POST", "/v1/batch", """{"batch":{"steps":[]}}""", ".nrwbta")]
    [InlineData("POST", "/v2/pipeline", Pipeline, ".nrwbta")]
    [InlineData("POST", "/v3/pipeline", Pipeline, ".nrwbta")]
    [InlineData("POST", "/v3/cursor", """{"batch":{"steps":[]}}""", ".nrwbta")]
    [InlineData("POST", "/v3-protobuf/pipeline", "", ".nrwbta")]
    [InlineData("POST", "/v3-protobuf/cursor", "", ".nrwbta")]
    [InlineData("GET", "/v4-graft", null, ".nrwbta")]
    [InlineData("POST", "/v4-graft", "", ".nrwbta")]
    [InlineData("GET", "/v3-graft", null, "*nrwbta")]
    [InlineData("POST", "/v3-graft/pipeline", Pipeline, ".nrwbta")]
    [InlineData("POST", "/v3-graft/cursor", """{"batch":{"steps":[]}}""", ".nrwbta")]
    [InlineData("POST", "/graft.v1.Group/OpenSession", "", "...wbta")]
    [InlineData("POST", "/graft.v1.Group/Write", "", "...wbta")]
    [InlineData("POST", "/graft.v1.Group/Resolve", "", "...wbta")]
    [InlineData("POST", "/graft.v1.Group/Read", "", "..r.bta")]
    [InlineData("POST", "/graft.v1.Group/GetStatus", "", ".nrwbta")]
    [InlineData("POST", "/grpc.health.v1.Health/Check", "", "*nrwbta")]
    public async Task Each_endpoint_requires_its_permission(string method, string path, string? body, string expected)
    {
        await MakeAccountsAsync();
        var let = new List<char>();
        IEnumerable<(char, string?)> users = Users.Select(static one => (one.Letter, (string?)one.Name));
        foreach ((char letter, string? user) in users.Prepend(('*', null)))
        {
            using HttpResponseMessage answer = await SendAsync(method, path, body, user);
            switch (answer.StatusCode)
            {
                case HttpStatusCode.Unauthorized:
                    Assert.Null(user);
                    string? asked = HttpCaller.Header(answer, "WWW-Authenticate");
                    Assert.EndsWith("Bearer realm=\"graft\"", asked, StringComparison.Ordinal);
                    let.Add('.');
                    break;
                case HttpStatusCode.Forbidden:
                    string text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
                    Assert.Matches($"^{user} lacks the permission (read|write|admin)", text);
                    let.Add('.');
                    break;
                default:
                    let.Add(letter);
                    break;
            }
        }

        Assert.Equal(expected, new string([.. let]));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(CallMethod.Describe, "nrwbta")]
    [InlineData(CallMethod.Ready, "nrwbta")]
    [InlineData(CallMethod.ListMembers, "nrwbta")]
    [InlineData(CallMethod.PlanMembers, ".....a")]
    [InlineData(CallMethod.ChangeMembers, ".....a")]
    [InlineData(CallMethod.Transfer, ".....a")]
    [InlineData(CallMethod.Vitals, "nrwbta")]
    [InlineData(CallMethod.MemberVitals, "nrwbta")]
    [InlineData(CallMethod.Removed, ".....a")]
    [InlineData(CallMethod.FindSnapshot, ".....a")]
    [InlineData(CallMethod.OfferSnapshot, ".....a")]
    [InlineData(CallMethod.RenewSnapshot, ".....a")]
    [InlineData(CallMethod.ListGroups, ".....a")]
    [InlineData(CallMethod.Tell, ".....a")]
    [InlineData(CallMethod.CheckSwitch, ".....a")]
    [InlineData(CallMethod.Space, ".....a")]
    [InlineData(CallMethod.ProbeBackup, "nrwbta")]
    [InlineData(CallMethod.Backup, ".....a")]
    [InlineData(CallMethod.Profile, ".....a")]
    [InlineData(CallMethod.ClaimLeadership, ".....a")]
    [InlineData(CallMethod.ListKnownGroups, "nrwbta")]
    [InlineData(CallMethod.Wait, ".....a")]
    [InlineData(CallMethod.WriteLock, ".....a")]
    [InlineData(CallMethod.Activity, ".....a")]
    [InlineData(CallMethod.Databases, ".....a")]
    [InlineData(CallMethod.CheckDeleted, ".....a")]
    [InlineData(CallMethod.CompareResults, ".....a")]
    [InlineData(CallMethod.Read, ".r.bta")]
    [InlineData(CallMethod.Sql, ".r.bta")]
    [InlineData(CallMethod.Write, "..wbta")]
    public async Task The_client_protocol_enforces_permissions(ushort method, string expected)
    {
        await MakeAccountsAsync();
        byte[] body = method switch
        {
            CallMethod.Read => new ReadCall(
                ReadConsistency.Local,
                SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")]))
            ).Encode(),
            CallMethod.Sql => new ReadCall(
                ReadConsistency.Local,
                new RemoteCall(
                    RemoteCallKind.Read,
                    0,
                    0,
                    0,
                    SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")]))
                ).Encode()
            ).Encode(),
            CallMethod.Write => new WriteCall(
                WriteForm.Command,
                default,
                SqlWire.Encode(new SqlRequest([new SqlStatement("INSERT INTO missing VALUES(1)")]))
            ).Encode(),
            _ => [],
        };

        string let = "";
        foreach ((char letter, string user) in Users)
        {
            await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf(user));
            let += IsForbidden(await CallAsync(connection, method, body)) ? '.' : letter;
        }

        Assert.Equal(expected, let);
    }

    /// <summary>Such a read returns the node's progress and no data.</summary>
    [Fact]
    public async Task Any_authenticated_user_may_read_without_a_query()
    {
        await MakeAccountsAsync();
        await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf("none"));

        byte[] read = new ReadCall(ReadConsistency.Local, null).Encode();
        CallReply reply = await CallAsync(connection, CallMethod.Read, read);

        Assert.Equal(ReplyStatus.Done, reply.Status);
        Assert.True(reply.Body.Length <= 16, $"It has {reply.Body.Length} bytes.");
    }

    /// <summary>Users cannot submit the kinds of write that are internal to nodes.</summary>
    [Theory]
    [InlineData(WriteForm.Command, "..wbt")]
    [InlineData(WriteForm.OpenSession, "..wbt")]
    [InlineData(WriteForm.CloseSession, "..wbt")]
    [InlineData(WriteForm.KeepAlive, "..wbt")]
    [InlineData(WriteForm.Fence, "..wbt")]
    [InlineData(WriteForm.Announce, ".....")]
    [InlineData(WriteForm.CompareStates, ".....")]
    [InlineData(WriteForm.ReportDigest, ".....")]
    [InlineData(WriteForm.CreateGroup, ".....")]
    [InlineData(WriteForm.DeleteGroup, ".....")]
    [InlineData(WriteForm.SkipEntry, ".....")]
    [Trait("Tier", "All")]
    public async Task Each_kind_of_write_requires_its_permission(WriteForm form, string expected)
    {
        await MakeAccountsAsync();
        byte[] call = new WriteCall(form, default, new byte[16]).Encode();
        string let = "";
        foreach ((char letter, string user) in Users[..^1])
        {
            await using CallConnection connection = await OpenAsync(SecuredServer.LoginOf(user));
            let += IsForbidden(await CallAsync(connection, CallMethod.Write, call)) ? '.' : letter;
        }

        Assert.Equal(expected, let);
    }

    [Theory]
    [InlineData("Accounts")]
    [InlineData("Offer")]
    [InlineData("Renew")]
    [InlineData("TimeZone")]
    [InlineData("DropTableCascade")]
    [InlineData("Webhooks")]
    public void Some_commands_are_for_administrators(string kind)
    {
        Type kinds = typeof(SqlWire).Assembly.GetType("Graft.Sqlite.SqlCommandKind")!;
        byte number = (byte)Enum.Parse(kinds, kind);

        Assert.True(SqlWire.IsForAdministrators([SqlWire.Encode(new SqlRequest([]))[0], number]));
    }

    [Fact]
    public async Task Accounts_are_changed_and_listed_by_administrators_alone()
    {
        await MakeAccountsAsync();
        ulong revision = cluster.First.Server.Database.Machine.Accounts.Revision;
        byte[] promote = new WriteCall(
            WriteForm.Command,
            default,
            SqlWire.Encode(new AccountChange.Put(revision, "both", AccountRights.None.Change("admin", true)!, null))
        ).Encode();
        byte[] list = new ReadCall(ReadConsistency.Local, SqlWire.EncodeAccountsQuery()).Encode();
        await using CallConnection both = await OpenAsync(SecuredServer.LoginOf("both"));
        await using CallConnection root = await OpenAsync(SecuredServer.LoginOf("root"));

        Assert.Equal(ReplyStatus.Rejected, (await CallAsync(both, CallMethod.Write, promote)).Status);
        Assert.Equal(ReplyStatus.Rejected, (await CallAsync(both, CallMethod.Read, list)).Status);
        Assert.Equal(ReplyStatus.Done, (await CallAsync(root, CallMethod.Read, list)).Status);

        Assert.False(cluster.First.Server.Database.Machine.Accounts.Accounts["both"].Rights.IsAdministrator);
    }

    // Reads only the headers, because the response may be an endless stream.
    private async Task<HttpResponseMessage> SendAsync(string method, string path, string? body, string? user)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(
            new HttpMethod(method),
            $"http://{cluster.First.Server.Address}{path}"
        );
        request.Content = body is null ? null : new StringContent(body, null, "application/json");
        if (path == "/api/v1/login")
        {
            request.Headers.Add("X-Graft", "1");
        }

        if (user is not null)
        {
            (string name, string value) = SecuredServer.Basic(user);
            request.Headers.TryAddWithoutValidation(name, value);
        }

        HttpResponseMessage answer = await client.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            TestContext.Current.CancellationToken
        );
        await (
            answer.StatusCode == HttpStatusCode.Forbidden
                ? answer.Content.LoadIntoBufferAsync(TestContext.Current.CancellationToken)
                : Task.CompletedTask
        );
        return answer;
    }

    private static bool IsForbidden(CallReply reply) =>
        reply.Status == ReplyStatus.Rejected
        && FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
        && failure.Reason == RejectReason.Unauthorized;

    private static async Task<CallReply> CallAsync(CallConnection connection, ushort method, byte[] body) =>
        await connection.CallAsync(
            method,
            GraftNode.DefaultGroup,
            body,
            TimeSpan.FromSeconds(10),
            TestContext.Current.CancellationToken
        );

    private ValueTask<CallConnection> OpenAsync(Credential? credential) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions { Credential = credential },
            new SocketNetwork(),
            cluster.First.Server.Address,
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );

    private async Task MakeAccountsAsync()
    {
        if (cluster.First.Server.Database.Machine.Accounts.Accounts.Count > 0)
        {
            return;
        }

        await cluster.SetAsync("none");
        await cluster.SetAsync("reader", "read");
        await cluster.SetAsync("writer", "write");
        await cluster.SetAsync("both", "read", "write");
        await cluster.SetAsync("table", "read:t", "write:t");
        await cluster.SetAsync("root", "admin");
    }
}
