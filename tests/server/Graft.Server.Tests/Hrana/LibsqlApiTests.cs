using System.Net;
using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests the endpoints of libSQL's server that aren't part of Hrana.</summary>
public sealed class LibsqlApiTests
{
    private const string Count = """{"statements":["SELECT count(*) FROM t"]}""";

    [Fact]
    public async Task Statements_posted_to_the_root_return_plain_values()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        string answer = await server.Client.PostAsync(
            "/",
            """
            {"statements":["CREATE TABLE t(a)",{"q":"INSERT INTO t VALUES (:a), (@b)","params":{":a":1,"b":true}},
            {"q":"SELECT ? a, ? b, ? c, ? d, ? e","params":[-9223372036854775808,2.0,"\u00e9",{"base64":"AP8"},null]}]}
            """
        );

        Assert.Equal(
            """200 [{"results":{"columns":[],"rows":[],"rows_written":0}},"""
                + """{"results":{"columns":[],"rows":[],"rows_written":2}},"""
                + """{"results":{"columns":["a","b","c","d","e"],"rows":"""
                + """[[-9223372036854775808,2.0,"é",{"base64":"AP8"},null]],"rows_written":0}}]""",
            answer
        );
    }

    [Fact]
    public async Task An_error_skips_the_later_statements_and_rolls_back_an_open_transaction()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/", """{"statements":["CREATE TABLE t(a UNIQUE)"]}""");

        JsonArray plain = await RunAsync("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (1)", "DELETE FROM t");
        JsonArray atomic = await RunAsync("BEGIN", "INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (1)", "COMMIT");
        JsonArray mixed = await RunAsync("SELECT 1", "BEGIN", "INSERT INTO t VALUES (3)", "SELECT x", "COMMIT");
        JsonArray good = await RunAsync("BEGIN", "INSERT INTO t VALUES (4)", "COMMIT", "SELECT group_concat(a) FROM t");

        Assert.Equal(["results", "error", null], plain.Select(KindOf));
        Assert.Equal(["results", "results", "error", null], atomic.Select(KindOf));
        Assert.Equal(["results", "results", "results", "error", null], mixed.Select(KindOf));
        Assert.Equal("""[["1,4"]]""", good[3]!["results"]!["rows"]!.ToJsonString());

        static string? KindOf(JsonNode? step) => step?.AsObject().First().Key;

        async Task<JsonArray> RunAsync(params string[] statements)
        {
            string list = string.Join("\",\"", statements);
            string answer = await server.Client.PostAsync("/", $$"""{"statements":["{{list}}"]}""");
            Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
            return JsonNode.Parse(answer[4..])!.AsArray();
        }
    }

    [Fact]
    public async Task A_temporary_table_lasts_for_the_request()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.Replication = Sqlite.ReplicationMode.Effects
        );

        await server.Client.PostAsync(
            "/",
            """{"statements":["CREATE TEMP TABLE p AS SELECT 7 a","CREATE TABLE t AS SELECT a FROM p"]}"""
        );

        Assert.Contains("[[1]]", await server.Client.PostAsync("/", Count), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_request_runs_no_statement()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/", """{"statements":["CREATE TABLE t(a)"]}""");
        string[] invalid =
        [
            "\"BEGIN\"",
            "\"SAVEPOINT s\"",
            "\"BEGIN\",\"SAVEPOINT s\",\"ROLLBACK TO s\"",
            "\"SELECT 1; SELECT 2\"",
            "7",
            """{"sql":"SELECT 1"}""",
            """{"q":"SELECT ?"}""",
            """{"q":"SELECT ?","params":[[1]]}""",
            """{"q":"SELECT ?","params":[18446744073709551615]}""",
        ];

        foreach (string statement in invalid)
        {
            string body = $$"""{"statements":["INSERT INTO t VALUES (1)",{{statement}}]}""";
            Assert.StartsWith("400 {\"error\":", await server.Client.PostAsync("/", body), StringComparison.Ordinal);
        }

        Assert.StartsWith("400 {\"error\":", await server.Client.PostAsync("/", "{}"), StringComparison.Ordinal);
        Assert.Contains("[[0]]", await server.Client.PostAsync("/", Count), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Health_version_and_dump_answer_as_the_tools_expect()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/", """{"statements":["CREATE TABLE t(a)","INSERT INTO t VALUES ('kept')"]}""");

        string dump = await server.Client.AskAsync(HttpMethod.Get, "/dump", headers: ("Authorization", "Bearer "));

        Assert.Matches("(?s)^200 PRAGMA foreign_keys=OFF;.*'kept'.*COMMIT;", dump);
        Assert.Equal("200", (await server.Client.GetAsync("/health")).Trim());
        Assert.Matches(@"^200 graft \d+\.\d+\.\d+ \(SQLite\)", await server.Client.GetAsync("/version"));
    }

    [Fact]
    public async Task Every_request_of_an_embedded_replica_is_told_that_it_is_unsupported()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        const string Text = "embedded replicas are not supported";

        using HttpResponseMessage hello = await server.Client.SendAsync(
            HttpMethod.Post,
            "/wal_log.ReplicationLog/Hello",
            headers: ("x-namespace-bin", "MTI3")
        );

        Assert.Matches($"^200 .\"current_generation\":\"{Text}", await server.Client.GetAsync("/info"));
        Assert.Matches($"^400 {Text}", await server.Client.GetAsync("/export/1"));
        Assert.Matches($"^404 {Text}", await server.Client.GetAsync("/sync/1/1/129"));
        Assert.Matches($"^404 {Text}", await server.Client.PostAsync("/sync/1/1/2"));
        Assert.Equal("12", HttpCaller.Header(hello, "grpc-status"));
        Assert.Matches(Text, HttpCaller.Header(hello, "grpc-message"));
    }

    [Fact]
    public async Task A_load_of_a_D1_export_that_fails_names_the_commands_that_accept_it()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        string answer = await server.Client.AskAsync(
            HttpMethod.Post,
            "/db/load",
            "PRAGMA defer_foreign_keys=TRUE;\nCREATE TABLE b(a REFERENCES a(id));\nINSERT INTO b VALUES(1);",
            "text/plain"
        );

        Assert.Matches("^400 .*no such table.*Cloudflare D1, use graft import", answer);
    }

    [Fact]
    public async Task A_dump_that_fails_midway_is_a_broken_transfer()
    {
        await using TestServer server = await TestServer.StartAsync();
        server.Database.Dump = static async target =>
        {
            await target.WriteAsync("BEGIN TRANSACTION;\n"u8.ToArray(), CancellationToken.None);
            throw new NotSupportedException("The disk failed.");
        };

        await Assert.ThrowsAsync<HttpRequestException>(() => server.Client.GetAsync("/dump"));
    }

    [Theory]
    [InlineData("https://App.example:443/", "https://app.example", true)]
    [InlineData("*", "http://localhost:5173", true)]
    [InlineData("https://app.example", "http://app.example", false)]
    [InlineData("https://app.example", "https://app.example:8443", false)]
    public async Task A_preflight_succeeds_only_for_an_allowed_origin(string allowed, string origin, bool succeeds)
    {
        await using TestServer server = await TestServer.StartAsync(options => options.AllowedOrigins.Add(allowed));

        using HttpResponseMessage answer = await server.Client.SendAsync(
            HttpMethod.Options,
            "/",
            headers: ("Origin", origin)
        );

        Assert.Equal(succeeds ? HttpStatusCode.OK : HttpStatusCode.Forbidden, answer.StatusCode);
        Assert.Equal(succeeds ? origin : null, HttpCaller.Header(answer, "Access-Control-Allow-Origin"));
        Assert.EndsWith(
            "Authorization",
            HttpCaller.Header(answer, "Access-Control-Allow-Headers"),
            StringComparison.Ordinal
        );
        Assert.Null(HttpCaller.Header(answer, "Access-Control-Allow-Credentials"));
    }

    [Theory]
    [InlineData("https://other.example", "Basic YTpi", "403")]
    [InlineData("https://other.example", "Bearer token", "200")]
    [InlineData("https://app.example", "Basic YTpi", "200")]
    public async Task A_wildcard_does_not_admit_a_form_with_a_remembered_password(
        string origin,
        string login,
        string status
    )
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
        {
            options.AllowedOrigins.Add("*");
            options.AllowedOrigins.Add("https://app.example");
        });

        string answer = await server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            "DELETE FROM t",
            "text/plain",
            ("Origin", origin),
            ("Authorization", login)
        );

        Assert.StartsWith(status, answer, StringComparison.Ordinal);
    }
}
