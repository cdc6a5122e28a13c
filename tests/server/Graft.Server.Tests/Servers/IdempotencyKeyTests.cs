using System.Globalization;
using System.Text;
using Graft.Client;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Every route that writes honors a key, and a key works only for the owner of its session.</summary>
[Trait("Tier", "All")]
public sealed class IdempotencyKeyTests(SecuredServer cluster) : IClassFixture<SecuredServer>, IAsyncLifetime
{
    private const string Sql = "INSERT INTO t VALUES (1)";
    private const string Insert = $"[\"{Sql}\"]";
    private const string Step = $$"""{"stmt":{"sql":"{{Sql}}"} }""";
    private const string Batch = $$"""{"batch":{"steps":[{{Step}}]} }""";
    private const string Pipeline = $$"""{"requests":[{"type":"execute","stmt":{"sql":"{{Sql}}"} }]}""";
    private const string Repeated = "Idempotency-Key was already used";

    private readonly Dictionary<string, string> _tokens = [];

    // The database file that was uploaded with each key, because a retry must send the same file.
    private readonly Dictionary<string, byte[]> _uploads = [];

    private GraftServer Server => cluster.First.Server;

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        foreach ((string user, string permission) in new[] { ("root", "admin"), ("ada", "write"), ("bob", "write:t") })
        {
            await cluster.SetAsync(user, permission);
            _tokens[user] = await cluster.AddTokenAsync(user);
        }

        await AskAsync("POST /db/execute", """["DROP TABLE IF EXISTS t","CREATE TABLE t(a)"]""");
    }

    public ValueTask DisposeAsync() => default;

    [Fact]
    public async Task Every_route_honors_the_key_or_is_documented_as_harmless()
    {
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "http-routes.md");
        string page = await File.ReadAllTextAsync(path, Over);
        string harmless = page.Split("| Why a repetition is harmless |")[1].Split("\n\n")[0];
        (ulong session, int number) = (await OpenAsync("root"), 0);

        foreach (Route route in Server.Routes.Where(static each => !each.PostReads || each.Keys != default))
        {
            foreach (string method in route.Methods.Split(", ").Where(static each => each != "GET"))
            {
                if (route.Keys == KeyHandling.Harmless)
                {
                    Assert.Contains($"`{route.Path}`", harmless, StringComparison.Ordinal);
                    continue;
                }

                string key = $"{session}/{++number}";
                string first = await SendSampleAsync(route, method, key);
                await AskAsync("POST /db/execute", Insert);
                string before = await CountAsync();
                string second = await SendSampleAsync(route, method, key);

                string report = $"{method} {route.Path}: {first}, then {second}";
                Assert.True(first[0] == '2' || route.Keys == KeyHandling.Claimed, report);
                Assert.False(first.Contains(Repeated, StringComparison.Ordinal), report);
                Assert.True(
                    (second == first && first[0] == '2') || second.Contains(Repeated, StringComparison.Ordinal),
                    report
                );
                Assert.True(before == await CountAsync(), report);
            }
        }

        Assert.True(number > 20);
    }

    [Theory]
    [InlineData("/db/execute?tx=begin&commit")]
    [InlineData("/db/load")]
    public async Task A_repetition_gets_the_first_response_even_if_the_statement_would_now_fail(string path)
    {
        const string Unique = "INSERT INTO t(rowid) VALUES (7)";
        string body = path == "/db/load" ? Unique + new string(' ', 600_000) : $"[\"{Unique}\"]";
        string key = $"{await OpenAsync("root")}/1";

        string first = await AskAsync($"POST {path}", body, key);
        ulong before = Server.Node.Group().Applied.Value;
        string second = await AskAsync($"POST {path}", body, key);

        Assert.Matches("^200 (?!.*error)", first);
        Assert.Equal(first, second);
        Assert.InRange(Server.Node.Group().Applied.Value - before, 0UL, 2UL);
    }

    [Fact]
    public async Task A_transaction_accepts_a_key_on_every_request_and_runs_each_once()
    {
        (ulong session, ulong foreign) = (await OpenAsync("root"), await OpenAsync("ada"));
        string path = $"POST /db/execute?tx={await BeginAsync()}";
        const string Failing = $"[\"{Sql}\",\"DELETE FROM absent\"]";

        Assert.Matches("^409 .*another account", await AskAsync(path, Insert, $"{foreign}/1"));
        Assert.Matches("^200 (?!.*error)", await AskAsync(path, Insert, $"{session}/1"));
        Assert.Matches($"^409 .*{Repeated}", await AskAsync(path, Insert, $"{session}/1"));
        Assert.Matches("^200 .*error", await AskAsync($"{path}&commit", Failing, $"{session}/2"));
        Assert.Matches("^200 (?!.*error)", await AskAsync($"{path}&commit", Insert, $"{session}/3"));

        Assert.Contains("[[3]]", await CountAsync(), StringComparison.Ordinal);
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=1"));
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=2"));
        Assert.Equal("applied", await ResolveAsync($"session={session}&sequence=3"));
        Assert.Equal("rejected", await ResolveAsync($"session={session}&sequence=4"));

        path = $"POST /db/execute?tx={await BeginAsync()}&commit";
        Assert.Matches("^200 .*error", await AskAsync(path, Failing, $"{session}/5"));
        Assert.Matches($"^409 .*{Repeated}.*rolled back", await AskAsync(path, Failing, $"{session}/5"));
        Assert.Contains("[[3]]", await CountAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_log_decides_the_keys_inside_a_transaction()
    {
        ulong session = await OpenAsync("root");
        string path = $"POST /db/execute?tx={await BeginAsync()}";
        Assert.Matches("^200 (?!.*error)", await AskAsync(path, Insert, $"{session}/1"));
        Assert.Matches("^200", await AskAsync($"{path}&commit", "[\"SELECT 1\"]"));

        // This lookup reads only replicated state, as that of another node would. It throws for a rejected key.
        ResolvedWrite used = await Server.Node.Group().LookUpAsync(new(default, session, 1), HangLimit.Duration);
        Assert.True(used.HasResult);

        Assert.Equal("rejected", await ResolveAsync($"session={session}&sequence=2"));
        path = $"POST /db/execute?tx={await BeginAsync()}";
        Assert.DoesNotMatch("^200", await AskAsync(path, Insert, $"{session}/2"));
        Assert.Matches("^200", await AskAsync($"{path}&commit", "[\"SELECT 1\"]"));
        Assert.Contains("[[1]]", await CountAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("value", true)]
    [InlineData("'; DELETE FROM t; SELECT '", false)]
    public void Only_a_claim_bypasses_the_write_lock(string value, bool bypasses)
    {
        var request = new SqlRequest([ClaimStatement.Of(KeyClaims.Explanation + value)]) { User = "ada" };

        Assert.Equal(bypasses, LockUses.Of(SqlWire.Encode(request)).Bypasses);
    }

    [Fact]
    public async Task A_write_that_begins_a_transaction_accepts_a_key_and_does_not_commit()
    {
        ulong session = await OpenAsync("root");

        string begun = await AskAsync("POST /db/execute?tx=begin", """["CREATE TABLE pending(a)"]""", $"{session}/1");

        Assert.Matches("^200 (?!.*error)", begun);
        Assert.Matches("no such table", await AskAsync("GET /db/query?level=linearizable&q=SELECT+a+FROM+pending"));
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=1"));
    }

    [Theory]
    [InlineData("root")]
    [InlineData("reader")]
    public async Task A_read_ignores_its_key(string user)
    {
        await cluster.SetAsync("reader", "read");
        _tokens["reader"] = await cluster.AddTokenAsync("reader");
        string key = $"{await OpenAsync("root")}/1";
        string transaction = (await AskAsync("POST /api/v1/transactions", user: user)).Split('"')[3];
        (string Path, string Body)[] reads =
        [
            ("/", $$"""{"statements":["BEGIN","PRAGMA table_info(t)","{{Sql}}","COMMIT"]}"""),
            ("/v1/execute", Step),
            ("/v2/pipeline", Pipeline),
            ("/v3/cursor", Batch),
            ("/db/query?tx=begin&commit", Insert),
            ($"/db/query?tx={transaction}", Insert),
        ];

        foreach ((string path, string body) in reads.Concat(reads))
        {
            string query = body.Replace(Sql, "SELECT 4000 + 711", StringComparison.Ordinal);
            Assert.Matches("(?s)^200 .*4711", await AskAsync($"POST {path}", query, key, user));
        }
    }

    [Theory]
    [InlineData("SELECT 1; DELETE FROM t")]
    [InlineData("WITH a AS (SELECT 1) DELETE FROM t")]
    [InlineData("PRAGMA user_version(3)")]
    [InlineData("COMMIT")]
    public void A_write_is_not_taken_for_a_read(string sql) =>
        Assert.True(KeyedSql.MayWrite(Encoding.UTF8.GetBytes(sql), followsWrites: true));

    [Fact]
    public async Task A_second_run_of_a_committed_transaction_returns_no_results()
    {
        string key = $"{await OpenAsync("root")}/1";

        Assert.Matches("^200", await AskAsync($"POST /db/execute?tx={await BeginAsync()}&commit", Insert, key));
        string second = await BeginAsync();
        Assert.Matches("^409", await AskAsync($"POST /db/execute?tx={second}&commit", Insert, key));
        Assert.Matches("^410", await AskAsync($"POST /api/v1/transactions/commit?tx={second}", ""));
        Assert.Contains("[[1]]", await CountAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_libsql_transaction_accepts_a_key_on_every_request_and_runs_each_once()
    {
        (ulong session, ulong foreign) = (await OpenAsync("root"), await OpenAsync("ada"));
        string begin = Pipeline.Replace(Sql, "BEGIN IMMEDIATE", StringComparison.Ordinal);
        string begun = await AskAsync("POST /v2/pipeline", begin, $"{session}/1");

        Assert.Matches("^409 .*another account", await ContinueAsync(begun, Sql, $"{foreign}/1"));
        string inserted = await ContinueAsync(begun, Sql, $"{session}/2");
        Assert.Matches("^410", await ContinueAsync(begun, Sql, $"{session}/2"));
        Assert.Matches("^200 (?!.*error)", await ContinueAsync(inserted, "COMMIT", $"{session}/3"));

        Assert.Contains("[[1]]", await CountAsync(), StringComparison.Ordinal);
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=2"));
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=3"));
    }

    [Fact]
    public async Task A_libsql_stream_with_state_claims_a_key_outside_a_transaction()
    {
        const string Store = """{"requests":[{"type":"store_sql","sql_id":1,"sql":"SELECT 1"}]}""";
        ulong session = await OpenAsync("root");
        string stored = await AskAsync("POST /v2/pipeline", Store, $"{session}/1");

        string inserted = await ContinueAsync(stored, Sql, $"{session}/2");

        Assert.Matches($"^409 .*{Repeated}", await AskAsync("POST /v2/pipeline", Pipeline, $"{session}/2"));
        Assert.Matches($"^409 .*{Repeated}", await ContinueAsync(inserted, Sql, $"{session}/2"));
        Assert.Matches("^200 .*4711", await ContinueAsync(inserted, "SELECT 4000 + 711", $"{session}/2"));
        Assert.Contains("[[1]]", await CountAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_claimed_key_does_not_resolve_as_applied()
    {
        ulong session = await OpenAsync("root");

        string failed = await AskAsync("POST /api/v1/tokens", """{"user":"nobody"}""", $"{session}/1");

        Assert.StartsWith("404", failed, StringComparison.Ordinal);
        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=1"));
    }

    [Fact]
    public async Task Another_account_can_neither_use_nor_cancel_a_key()
    {
        ulong session = await OpenAsync("ada");
        await using CallConnection bob = await ConnectAsync("bob");

        foreach (string user in (string[])["bob", "root"])
        {
            Assert.Matches("^409 .*another account", await AskAsync("POST /db/execute", Insert, $"{session}/1", user));
        }

        foreach (WriteForm form in (WriteForm[])[WriteForm.Fence, WriteForm.KeepAlive, WriteForm.CloseSession])
        {
            Assert.Equal(RejectReason.SessionExpired, (await CallAsync(bob, form, session)).Reason);
        }

        Assert.Equal("unknown", await ResolveAsync($"session={session}&sequence=1", "bob"));
        _tokens["ada"] = await cluster.AddTokenAsync("ada");
        Assert.Matches("^200 .*rows_affected", await AskAsync("POST /db/execute", Insert, $"{session}/1", "ada"));
        Assert.Equal("applied", await ResolveAsync($"session={session}&sequence=1"));
        await using CallConnection root = await ConnectAsync("root");
        Assert.NotNull((await CallAsync(root, WriteForm.Fence, session)).Result);
    }

    [Fact]
    public async Task A_native_session_belongs_to_the_same_account_over_http()
    {
        await using CallConnection ada = await ConnectAsync("ada");

        string key = $"{(await CallAsync(ada, WriteForm.OpenSession, 0)).Result!.Value.Index.Value}/1";

        Assert.Matches("^409", await AskAsync("POST /db/execute", Insert, key, "bob"));
        Assert.Matches("^200", await AskAsync("POST /db/execute", Insert, key, "ada"));
    }

    [Fact]
    public async Task The_session_of_a_node_serves_lookups_of_any_account_but_no_keys()
    {
        ulong session = await Server.Node.Group().Sessions.OpenOwnAsync(TimeSpan.FromHours(1));

        Assert.Matches("^409", await AskAsync("POST /db/execute", Insert, $"{session}/1", "bob"));
        Assert.Equal("rejected", await ResolveAsync($"session={session}&sequence=1", "bob"));
    }

    [Fact]
    public async Task Only_a_write_id_of_this_cluster_resolves_as_rejected()
    {
        WriteOrigin origin = Server.Node.Group().Sessions.Origin;
        string entry = $"entry=99.{Server.Node.Group().Applied.Value}";
        await using var client = new GraftClient(
            new ClientOptions { Seeds = [Server.Address], Credential = Credential.OfToken(_tokens["root"]) }
        );

        Assert.Equal("rejected", await ResolveAsync($"{entry}&origin={origin.Value}"));
        Assert.Equal("unknown", await ResolveAsync($"{entry}&origin={origin.Value ^ 2}"));
        Assert.Equal("unknown", await ResolveAsync(entry));
        await Assert.ThrowsAsync<RejectedException>(() => ResolveSingleAsync(origin.MarkSingle(1)));
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => ResolveSingleAsync(~origin.MarkSingle(1)));

        async Task ResolveSingleAsync(ulong drawn)
        {
            WriteOptions single = SingleWrite.Name(drawn, SingleWrite.LifetimeMax.Ticks);
            await client.ResolveAsync(new WriteId(default, single.Session, single.Sequence), HangLimit.Duration, Over);
        }
    }

    private static ValueTask<WriteAttempt> CallAsync(CallConnection connection, WriteForm form, ulong session)
    {
        byte[] lifetime = form == WriteForm.OpenSession ? BitConverter.GetBytes(TimeSpan.TicksPerHour) : [];
        byte[] body = new WriteCall(form, new WriteOptions { Session = session, Sequence = 1 }, lifetime).Encode();
        return WriteAttempt.OfAsync(
            "the node",
            connection.CallAsync(CallMethod.Write, GraftNode.DefaultGroup, body, HangLimit.Duration, Over)
        );
    }

    // A route whose handler honors the key needs a valid request here. A claim precedes the request's validation.
    private async Task<string> SendSampleAsync(Route route, string method, string key)
    {
        string request = $"{method} {route.Path}";
        switch (request)
        {
            case "POST /db/load" or "POST /boot":
                using (var file = new MemoryStream())
                {
                    await AskAsync("POST /db/execute", """["INSERT INTO t VALUES ('file')"]""");
                    await CountAsync();
                    await Server.Database.Machine.BackupAsync(file, vacuum: false, Over);
                    await AskAsync(
                        "POST /db/execute",
                        """["DELETE FROM t WHERE rowid = (SELECT max(rowid) FROM t)"]"""
                    );
                    _uploads.TryAdd(key, file.ToArray());
                    return await cluster.First.Client.SendBytesAsync(route.Path, _uploads[key], Headers("root", key));
                }

            case "POST /api/v1/transactions/commit":
                string transaction = await BeginAsync();
                await AskAsync($"POST /db/execute?tx={transaction}", Insert);
                return await AskAsync($"{request}?tx={transaction}", "", key);
            case "DELETE /api/v1/users":
                await cluster.SetAsync("eve", "read");
                return await AskAsync($"{request}?name=eve", null, key);
            case "POST /db/query":
                return await AskAsync($"{request}?tx=begin&commit", Insert, key);
        }

        string body = route.Path switch
        {
            "/api/v1/settings" => """{"drop_table_cascade":true}""",
            "/api/v1/users" => """{"name":"eve"}""",
            "/api/v1/tokens" => """{"user":"ada"}""",
            _ => SampleBodies.For(route.Path, Sql),
        };
        return await AskAsync(request, body, key);
    }

    // Runs a statement in the libSQL stream of an earlier response.
    private Task<string> ContinueAsync(string response, string sql, string key)
    {
        Assert.Matches("^200 (?!.*error)", response);
        string baton = response.Split("\"baton\":")[1].Split('"')[1];
        string requests = Pipeline[1..].Replace(Sql, sql, StringComparison.Ordinal);
        return AskAsync("POST /v2/pipeline", $$"""{"baton":"{{baton}}",{{requests}}""", key);
    }

    private ValueTask<CallConnection> ConnectAsync(string user) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions { Credential = Credential.OfToken(_tokens[user]) },
            new SocketNetwork(),
            Server.Address,
            TimeProvider.System,
            Over
        );

    private async Task<ulong> OpenAsync(string user) =>
        ulong.Parse((await AskAsync("POST /api/v1/sessions", user: user)).Split('"')[3], CultureInfo.InvariantCulture);

    private async Task<string> BeginAsync() => (await AskAsync("POST /api/v1/transactions?lock")).Split('"')[3];

    private async Task<string> ResolveAsync(string id, string user = "root") =>
        (await AskAsync($"GET /api/v1/outcome?{id}", user: user)).Split('"')[3];

    private Task<string> CountAsync() => AskAsync("GET /db/query?level=linearizable&q=SELECT+count(*)+FROM+t");

    private Task<string> AskAsync(string request, string? body = null, string? key = null, string user = "root")
    {
        string[] parts = request.Split(' ');
        return cluster.First.Client.AskAsync(new HttpMethod(parts[0]), parts[1], body, headers: Headers(user, key));
    }

    private (string, string)[] Headers(string user, string? key) =>
        key is null
            ? [SecuredServer.Bearer(_tokens[user])]
            : [SecuredServer.Bearer(_tokens[user]), (IdempotencyKey.Header, key)];
}
