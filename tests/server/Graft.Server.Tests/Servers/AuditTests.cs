using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

[Trait("Tier", "All")]
public sealed class AuditTests : IAsyncLifetime
{
    private readonly SecuredServer _cluster = new() { Log = new KeptLog { Least = LogLevel.Information } };
    private string _token = "";

    public async ValueTask InitializeAsync()
    {
        await _cluster.InitializeAsync();
        await _cluster.SetAsync("ada", "admin");
        _token = await _cluster.AddTokenAsync("ada");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Administrative_HTTP_requests_are_logged_without_secrets()
    {
        await SendAsync("POST", "/db/execute", """["CREATE TABLE t(a)"]""");
        await SendAsync("GET", "/api/v1/users");
        await SendAsync("POST", "/api/v1/members?dry_run", """{"remove":["n7"]}""");
        await SendAsync("POST", "/api/v1/users", """{"name":"b\u2028","password":"hunter2hunter2"}""");
        await SendAsync("POST", "/api/v1/tokens", """{"user":"ada"}""");
        await SendAsync("POST", "/api/v1/settings", """{"drop_table_cascade":true}""");
        await SendAsync("POST", "/api/v1/members", """{"remove":["n7"]}""");
        await SendAsync("GET", "/db/backup");
        await SendAsync("GET", "/dump");
        await SendAsync("POST", "/db/load", "INSERT INTO t VALUES('hunter2')");
        await SendAsync("POST", "/db/load", "nonsense");
        await _cluster.SetAsync("ada", "read");
        await SendAsync("DELETE", "/api/v1/users?name=ada");

        await ExpectAsync(
            (@"save user 'b\\u2028' with a new password", "succeeded"),
            ("create token '.+' for user 'ada'", "succeeded"),
            ("set drop-table-cascade to on", "succeeded"),
            (@"change the members of g1 \(remove n7", "rejected"),
            (@"download a backup \(GET /db/backup", "succeeded"),
            (@"download a backup \(GET /dump", "succeeded"),
            ("restore from an upload", "succeeded"),
            ("restore from an upload", "rejected"),
            ("DELETE /api/v1/users", "rejected")
        );
    }

    [Fact]
    public async Task Administrative_native_calls_are_logged_with_their_outcome()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        GraftServer server = _cluster.First.Server;
        await using var client = new GraftClient(
            new ClientOptions
            {
                Seeds = [server.Address],
                Credential = Credential.OfToken(_token),
                DefaultTimeout = Testing.HangLimit.Duration,
            }
        );
        byte[] put = SqlWire.Encode(
            new AccountChange.Put(server.Database.Machine.Accounts.Revision, "bob", AccountRights.None, null)
        );

        await client.WriteAsync(
            SqlWire.Encode(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")])),
            cancellation: cancellation
        );
        await client.WriteAsync(put, cancellation: cancellation);
        await client.WriteAsync(put, cancellation: cancellation);
        await Assert.ThrowsAsync<MembershipRefusedException>(async () =>
            await client.Roster.ChangeAsync(
                new MembersRequest(MembershipChange.None.Remove(new NodeId(7))),
                default,
                cancellation
            )
        );

        await ExpectAsync(
            ("save user 'bob'", "succeeded"),
            ("save user 'bob'", "rejected"),
            ("change the members", "rejected")
        );
    }

    [Theory]
    [InlineData("admin")]
    [InlineData("read")]
    public async Task Cancellations_are_logged_without_their_SQL(string rights)
    {
        const string Endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i), 'hunter2' FROM n";
        await _cluster.SetAsync("ada", rights);
        SqliteDatabase database = _cluster.First.Server.Database;
        Task<string> query = SendAsync("POST", "/db/query?timeout=1h&db_timeout=1h", $"[\"{Endless}\"]");
        string? id = null;
        await Testing.Poll.UntilAsync(() =>
            (id = database.ListActivity().FirstOrDefault(static each => each.User == "ada")?.Id) is not null
        );

        await SendAsync("DELETE", $"/api/v1/activity?timeout=90s&id={id}");
        await query;
        await SendAsync("DELETE", "/api/v1/activity?id=a%0Ab");
        database.Cancel("gone");

        await ExpectAsync(
            ($"cancel activity '{id}' of user 'ada'", "succeeded"),
            (@"cancel activity 'a\\u000ab'", "rejected")
        );
        await _cluster.Log.ExpectAsync(1501, "cancel activity 'gone'; user: the application; .* rejected");
    }

    private Task<string> SendAsync(string method, string path, string? body = null) =>
        _cluster.First.Client.AskAsync(new HttpMethod(method), path, body, headers: SecuredServer.Bearer(_token));

    private async Task ExpectAsync(params (string Action, string Outcome)[] events)
    {
        foreach ((string action, string outcome) in events)
        {
            await _cluster.Log.ExpectAsync(
                1501,
                $@"^Audit: {action}.*; user: 'ada' .*; address: 127\.0\.0\.1:[1-9]\d+; outcome: {outcome}\.$"
            );
        }

        string log = string.Join('\n', _cluster.Log.Lines.Where(static line => line.Id == 1501));
        Assert.DoesNotMatch("hunter2|CREATE|/db/execute|GET /api|Audit: POST /api/v1/members", log);
        Assert.DoesNotContain(_token, log, StringComparison.Ordinal);
    }
}
