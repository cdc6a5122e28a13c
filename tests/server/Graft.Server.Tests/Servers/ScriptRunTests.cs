using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests the scheduling of a script on many databases, and <c>POST /api/v1/databases/execute</c>.</summary>
public sealed class ScriptRunTests
{
    private const string Path = "/api/v1/databases/execute";

    [Fact]
    public async Task Few_databases_run_at_once_and_a_stop_skips_only_those_that_have_not_started()
    {
        DatabaseInfo[] databases = [.. "abcdefg".Select(static name => Info($"{name}", DatabasePhase.Open))];
        Dictionary<string, TaskCompletionSource<ScriptResult>> running = [];
        List<string> reported = [];

        Task<ScriptResult[]> run = ScriptRun.RunAsync(
            databases,
            stopsOnError: false,
            database => (running[database.Name] = new()).Task,
            result => reported.Add(result.Database),
            CancellationToken.None
        );
        string atFirst = string.Concat(running.Keys);
        foreach (string name in (string[])["d", "c", "b", "a"])
        {
            ScriptOutcome outcome = name == "b" ? ScriptOutcome.Unknown : ScriptOutcome.Succeeded;
            running[name].SetResult(new(name, outcome) { StopsRun = true });
        }

        ScriptResult[] results = await run;

        Assert.Equal("abcd", atFirst);
        Assert.Equal("abcdefg", string.Concat(reported));
        Assert.Equal("3 succeeded, 1 unknown, 3 skipped", ScriptRun.Summarize(results));
        Assert.Equal("""["e","f","g"]""", ScriptRun.ToJson(results)["remaining"]!.ToJsonString());
    }

    [Fact]
    public async Task A_database_that_is_being_restored_is_left_for_a_rerun_and_a_dropped_one_is_omitted()
    {
        DatabaseInfo[] all = [Info("a", DatabasePhase.Restoring), Info("b", DatabasePhase.Dropping)];

        ScriptResult[] results = await ScriptRun.RunAsync(
            ScriptRun.Select(all, only: null, except: []),
            stopsOnError: false,
            static _ => throw new InvalidOperationException("The script must not be sent."),
            report: null,
            CancellationToken.None
        );

        Assert.Equal(("a", ScriptOutcome.Failed), (Assert.Single(results).Database, results[0].Outcome));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Each_database_commits_the_whole_script_or_nothing_and_a_rerun_covers_the_rest()
    {
        const string Script = "\"sql\":\"BEGIN; INSERT INTO t VALUES ('new'); COMMIT; CREATE TABLE added(a)\"";
        await using var server = new TenantServer();
        await server.InitializeAsync();
        await server.ReadAsync("POST /dev/blog/db/execute", server.Root, """["CREATE TABLE added(a)"]""");

        string misspelled = await PostAsync($$"""{{{Script}},"except":["shpo"]}""");
        string invalid = await PostAsync($$"""{{{Script}},"only":"shop"}""");
        foreach (
            string query in (string[])["dry_run", "only=shop", "except=blog", "db=shop", "db=main", "database_id=1"]
        )
        {
            Assert.Matches("^400", await server.AskAsync($"POST {Path}?{query}", server.Root, $$"""{{{Script}}}"""));
        }

        string first = await PostAsync($$"""{{{Script}}}""");
        string between = await CountAsync();
        await server.ReadAsync("POST /dev/blog/db/execute", server.Root, """["DROP TABLE added"]""");
        string second = await PostAsync($$"""{{{Script}},"only":["BLOG","main"],"except":["default"]}""");

        Assert.Equal(("404", "400"), (misspelled[..3], invalid[..3]));
        Assert.Matches("""^409 .*"error":"table added already exists".*"remaining":\["blog"\]""", first);
        Assert.Contains("\"statement\":3,\"sql\":\"CREATE TABLE added(a)\"", first, StringComparison.Ordinal);
        Assert.Contains("2 succeeded, 1 failed", first, StringComparison.Ordinal);
        Assert.Matches("""^200 {"databases":\[{[^{]*"outcome":"succeeded"[^{]*}\],"remaining":\[\]}""", second);
        Assert.Equal(("2 2 1", "2 2 2"), (between, await CountAsync()));
        await server.Cluster.Log.ExpectAsync(1501, "run a script in database 'blog'; .* rejected");
        await server.Cluster.Log.ExpectAsync(1501, "run a script in database 'shop'; .* succeeded");

        Task<string> PostAsync(string body) => server.AskAsync($"POST {Path}", server.Root, body);

        async Task<string> CountAsync()
        {
            List<string> counts = [];
            foreach (string name in (string[])["default", "shop", "blog"])
            {
                string request = $"GET /dev/{name}/db/query?q=SELECT+count(*)+FROM+t";
                counts.Add($"{(await server.ReadAsync(request, server.Root))["results"]![0]!["values"]![0]![0]}");
            }

            return string.Join(' ', counts);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_request_can_be_a_dry_run_stop_at_an_error_and_check_the_version()
    {
        const string Script = "\"sql\":\"INSERT INTO t VALUES ('new'); CREATE TABLE added(a)\",\"user_version\":1";
        await using var server = new TenantServer();
        await server.InitializeAsync();
        await server.ReadAsync("POST /db/execute", server.Root, """["CREATE TABLE added(a)"]""");

        string stopped = await PostAsync($$"""{{{Script}},"stop_on_error":true}""");
        await server.ReadAsync("POST /db/execute", server.Root, """["DROP TABLE added"]""");
        string dry = await PostAsync($$"""{{{Script}},"dry_run":true}""");
        string first = await PostAsync($$"""{{{Script}}}""");
        string second = await PostAsync($$"""{{{Script}}}""");

        Assert.Matches("""^409 .*"statement":1,"sql":"CREATE TABLE added.*1 failed, 2 skipped""", stopped);
        Assert.Matches("""^200 (.*"outcome":"succeeded"}){3}.*"dry_run":true""", dry);
        Assert.Matches("""^200 (.*"outcome":"succeeded","index"){3}""", first);
        Assert.Matches("""^200 (.*"outcome":"current"){3}""", second);
        Assert.Matches("^400", await PostAsync("""{"sql":"SELECT 1","user_version":0}"""));
        Assert.Matches("^400", await PostAsync("""{"sql":"-- nothing","user_version":2}"""));

        Task<string> PostAsync(string body) => server.AskAsync($"POST {Path}", server.Root, body);
    }

    // A real run of the first two scripts would use an interactive transaction.
    [Theory]
    [InlineData("CREATE TEMP TABLE scratch(a); DROP TABLE scratch", "200")]
    [InlineData("INSERT INTO t VALUES ('dry')", "200")]
    [InlineData("BEGIN; DELETE FROM t; COMMIT; PRAGMA user_version = 5", "200")]
    [InlineData("DELETE FROM t; COMMIT", "409")]
    [InlineData("VACUUM", "409")]
    [Trait("Tier", "All")]
    public async Task A_dry_run_changes_nothing_while_a_transaction_has_reserved_rowids(string sql, string status)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using var server = new TenantServer();
        await server.InitializeAsync();
        SqliteDatabase shop = server.Server.Databases!.Find("shop")!.Database;
        await using SqlTransaction open = await shop.BeginAsync(new() { IsOptimistic = true }, default, token);
        await open.ExecuteAsync(new SqlRequest([new SqlStatement("INSERT INTO t VALUES ('open')")]), token);

        string report = await server.AskAsync($"POST {Path}", server.Root, $$"""{"sql":"{{sql}}","dry_run":true}""");

        Assert.Matches($"^{status} .*\"dry_run\":true", report);
        Assert.Contains(
            """[["row of shop",0]]""",
            await server.AskAsync(
                "POST /dev/shop/db/query",
                server.Root,
                """["SELECT * FROM t, pragma_user_version"]"""
            ),
            StringComparison.Ordinal
        );
    }

    private static DatabaseInfo Info(string name, DatabasePhase phase) => new(name, new GroupId(2), phase, 0, 0, 0);
}
