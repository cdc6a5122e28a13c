using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Queries on the databases of an application under <c>graft run</c>.</summary>
public sealed class ApplicationQueryTests
{
    private const string Shop = "CREATE TABLE t(n); INSERT INTO t VALUES ('ä'), ('b');";

    public ApplicationQueryTests() => Prerequisite.RequireLinuxX64();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Queries_read_files_of_any_format_even_after_a_replacement_with_the_same_schema_cookie()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        string[] pragmas =
        [
            "page_size=512",
            "page_size=65536",
            "journal_mode=WAL",
            "encoding='UTF-16le'",
            "auto_vacuum=FULL",
        ];

        foreach ((int at, string pragma) in pragmas.Index())
        {
            string sql = $"PRAGMA {pragma}; CREATE TABLE t{at}(n); INSERT INTO t{at} VALUES ('ä'), (zeroblob(70000));";
            await node.RestoreAsync(node.WriteDatabase("shop.db", sql));

            Assert.Equal("ä", await node.QueryAsync($"SELECT n FROM t{at} WHERE typeof(n)='text'"));
            Assert.Equal("ok", await node.QueryAsync("PRAGMA integrity_check"));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Every_protocol_reads_the_applications_database_and_rejects_writes()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        Assert.Equal("1", await node.QueryAsync("SELECT 1"));
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop));
        const string Write = "CREATE TABLE mine(x)";

        string[] reads =
        [
            await node.SendAsync("/db/query?q=SELECT+n+FROM+t"),
            await node.SendAsync("/db/query?q=SELECT+n+FROM+t&level=none&min_index=3&freshness=1h"),
            await node.SendAsync("/db/request", """["SELECT n FROM t"]"""),
            await node.SendAsync("/v2/pipeline", Pipeline("SELECT n FROM t")),
            await node.SendAsync("/dump"),
            await node.SendAsync("/db/backup?fmt=sql&tables=t"),
            (await node.RunAsync("sql", "SELECT n FROM t")).Out,
            (await node.RunAsync("dump")).Out,
        ];
        string[] writes =
        [
            await node.SendAsync("/db/execute", $"[\"{Write}\"]"),
            await node.SendAsync("/db/execute?queue", $"[\"{Write}\"]"),
            await node.SendAsync("/db/request", $"[\"{Write}\"]"),
            await node.SendAsync("/db/load", Write),
            await node.SendAsync("/api/v1/transactions", ""),
            await node.SendAsync("/v2/pipeline", Pipeline(Write)),
            (await node.RunAsync(FailureCode.Refused, "command", Write)).Talk,
            (await node.RunAsync(FailureCode.Refused, "sql", $"BEGIN; SELECT 1; {Write}; COMMIT;")).Talk,
        ];

        Assert.All(reads, static text => Assert.Contains("ä", text, StringComparison.Ordinal));
        Assert.All(writes, static text => Assert.Contains("graft exec", text, StringComparison.Ordinal));
        Assert.Contains("SQLITE_READONLY", writes[5], StringComparison.Ordinal);
        Assert.Contains("\"name\":\"t\"", await node.SendAsync("/api/v1/schema?sizes"), StringComparison.Ordinal);
        Assert.Contains(
            "SCAN t",
            await node.SendAsync("/api/v1/plan", """{"sql":"SELECT n FROM t"}"""),
            StringComparison.Ordinal
        );
        var tables = new SqlQuery([new SqlStatement("SELECT name FROM sqlite_master")]);
        Assert.Equal(
            0,
            ((SqlRows)(await node.Server.Database.QueryAsync(tables, cancellation: Token)).Answer.Results[0]).Count
        );

        static string Pipeline(string sql) => $$$"""{"requests":[{"type":"execute","stmt":{"sql":"{{{sql}}}"}}]}""";
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_large_result_is_fetched_in_parts_from_the_applications_database()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop));
        const string Many =
            "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c LIMIT 50001) SELECT n FROM c, t";

        TestTerminal shell = await node.RunAsync("sql", "--mode", "csv", "--no-header", Many);

        Assert.Equal(100_002, shell.Out.AsSpan().Count('\n'));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_name_selects_a_database_and_the_first_one_is_the_default()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "data", "data/cart.db");
        await node.RestoreAsync(node.WriteDatabase("a.db", Shop), "--database", "shop.db");
        await node.RestoreAsync(node.WriteDatabase("b.db", "CREATE TABLE t AS SELECT 7 n"), "--database", "cart.db");

        TestTerminal unknown = await node.RunAsync(FailureCode.Refused, "query", "SELECT 1", "--database", "x.db");

        Assert.Equal("ä b", await node.QueryAsync("SELECT n FROM t"));
        Assert.Equal("7", await node.QueryAsync("SELECT n FROM t", "--database", "cart.db"));
        Assert.Contains(
            "[[7]]",
            await node.SendAsync("/db/query?q=SELECT+n+FROM+t&database=data/cart.db"),
            StringComparison.Ordinal
        );
        Assert.Contains("available databases: data/cart.db, shop.db", unknown.Talk, StringComparison.Ordinal);
        Assert.Contains("--database NAME", unknown.Talk, StringComparison.Ordinal);
        await node.RunAsync(FailureCode.Error, "backup", node.PathOf("copy.db"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_query_of_an_application_with_two_databases_is_told_to_name_one()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("data");
        string first = node.WriteDatabase("in/data/a.db", Shop);
        string second = node.WriteDatabase("in/data/b.db", Shop);
        await node.RestoreAsync(node.PathOf("in"));
        await node.RestoreAsync(first, "--database", "data/a.db");
        await node.RestoreAsync(second, "--database", "data/b.db");

        TestTerminal refused = await node.RunAsync(FailureCode.Refused, "query", "SELECT n FROM t");

        Assert.Contains("--database NAME", refused.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("graft status", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_cluster_with_its_own_tables_uses_them_unless_a_request_names_a_database()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop));
        await node.Server.Database.ExecuteAsync(
            new SqlRequest([new SqlStatement("CREATE TABLE t(n)")]),
            default,
            Token
        );

        await node.RunAsync("command", "INSERT INTO t VALUES (1)");
        await node.SendAsync("/db/execute", """["INSERT INTO t VALUES (2)"]""");
        string named = await node.SendAsync("/db/execute?database=shop.db", """["INSERT INTO t VALUES (3)"]""");

        Assert.StartsWith("400", named, StringComparison.Ordinal);
        Assert.Equal("1 2", await node.QueryAsync("SELECT n FROM t"));
        Assert.Equal("ä b", await node.QueryAsync("SELECT n FROM t", "--database", "shop.db"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_known_database_is_accepted_unless_the_request_would_reach_another_one()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "cart.db");
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop), "--database", "shop.db");
        await node.RestoreAsync(node.WriteDatabase("cart.db", Shop), "--database", "cart.db");
        const string Read = """{"requests":[{"type":"execute","stmt":{"sql":"SELECT n FROM t"}}]}""";

        foreach (string path in (string[])["/status", "/nodes", "/livez", "/api/v1/users"])
        {
            Assert.Matches("^200", await node.SendAsync($"{path}?database=cart.db"));
        }

        Assert.Matches("^200 .*\"b\"", await node.SendAsync("/v2/pipeline?database=shop.db", Read));
        foreach (string path in (string[])["/v2/pipeline", "/", "/db/load", "/boot", "/api/v1/webhooks"])
        {
            Assert.Matches("^400 .*can't select it", await node.SendAsync($"{path}?database=cart.db", Read));
        }

        Assert.Matches("^400 .*can't select it", await node.SendAsync("/v2/pipeline?database=:node:", Read));
        Assert.Matches("^400 .*can't select it", await node.SendAsync("/api/v1/changes?database=shop.db"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Only_an_authenticated_caller_learns_whether_a_database_exists()
    {
        using var scratch = new ScratchDirectory();
        string secret = scratch.PathOf("secret");
        await File.WriteAllTextAsync(secret, new string('s', 32), Token);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(secret, UnixFileMode.UserRead);
        }

        await using ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.SecretFile = secret,
            "shop.db"
        );
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop), "--secret-file", secret);
        await node.RunAsync("user", "add", "ann", "read", "--no-password", "--secret-file", secret);
        string token = (await node.RunAsync("token", "create", "ann", "--secret-file", secret)).Out.Trim();

        foreach (string path in (string[])["/status", "/livez", "/ui/", "/missing", "/v1/batch", "/v2/pipeline"])
        {
            string? body = path.StartsWith("/v", StringComparison.Ordinal) ? "{}" : null;
            Assert.Equal(
                await node.SendAsync($"{path}?database=shop.db", body),
                await node.SendAsync($"{path}?database=other", body)
            );
        }

        Assert.Matches("^400 .*other", await node.SendAsync("/status?database=other", null, token));
        Assert.Matches("^400 .*other", await node.SendAsync("/v2/pipeline?database=other", "{}", token));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task No_route_accepts_an_unknown_database()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        await node.RestoreAsync(node.WriteDatabase("shop.db", Shop));
        await node.Server.Database.ExecuteAsync(
            new SqlRequest([new SqlStatement("CREATE TABLE t(n)")]),
            default,
            Token
        );
        const string Refused = "^400 .*(database 'other'|read-only here)";

        foreach (Route route in node.Server.Routes.Concat(node.Server.Calls))
        {
            string body = route.Path == "/api/v1/plan" ? """{"sql":"SELECT 1"}""" : """["SELECT 1"]""";
            OptionTable options = route.OptionsOf(route.Post is null ? "GET" : "POST");
            string[] variants = ["", "&tx=n1-1", "&queue", "&fmt=sql", "&compress", "&format=ndjson"];
            foreach (string more in variants.Where(each => QueryParameters.Parse(each, options).Refusal is null))
            {
                string path = $"{route.Path}?database=other{more}";
                Assert.Matches(Refused, await node.SendAsync(path, route.Post is null ? null : body) + path);
            }
        }

        Assert.StartsWith(
            "400",
            await node.SendAsync("/db/load?database=shop.db", "DROP TABLE t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_schema_that_Graft_cannot_parse_fails_queries_but_not_backups_and_restores()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        string sql = $"{Shop} PRAGMA writable_schema=ON; UPDATE sqlite_master SET sql='CREATE TABLE t(n) FROM 2040';";
        await node.RestoreAsync(node.WriteDatabase("shop.db", sql));

        TestTerminal query = await node.RunAsync(FailureCode.Error, "query", "SELECT n FROM t");
        TestTerminal backup = await node.RunAsync("backup", node.PathOf("copy.db"));

        Assert.Contains("can't read shop.db: malformed database schema", query.Talk, StringComparison.Ordinal);
        Assert.Contains("not verified", backup.Out, StringComparison.Ordinal);
        await node.RunAsync(FailureCode.Refused, "dump");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Permissions_apply_to_the_applications_tables_and_files()
    {
        string secret = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(secret, new string('s', 32), Token);
            await using ApplicationServer node = await ApplicationServer.StartAsync(
                options => options.SecretFile = secret,
                "shop.db"
            );
            string file = node.WriteDatabase("shop.db", $"{Shop} CREATE TABLE cards(number)");
            await node.RestoreAsync(file, "--secret-file", secret);
            await node.RunAsync("user", "add", "ann", "read:t", "--no-password", "--secret-file", secret);
            string token = (await node.RunAsync("token", "create", "ann", "--secret-file", secret)).Out;
            string[] ann = ["--token-file", node.WriteFile("token", token)];

            Assert.Equal("ä b", await node.QueryAsync(["SELECT n FROM t", .. ann]));
            foreach (
                string[] selection in (string[][])
                    [
                        [],
                        ["--database", "shop.db"],
                    ]
            )
            {
                TestTerminal denied = await node.RunAsync(
                    FailureCode.Auth,
                    ["query", "SELECT * FROM cards", .. selection, .. ann]
                );
                Assert.Contains("cards", denied.Talk, StringComparison.Ordinal);
            }

            await node.RunAsync(FailureCode.Auth, ["backup", "--all", node.PathOf("all"), .. ann]);
            await node.RunAsync(FailureCode.Auth, ["restore", file, "--yes", "--no-safety-copy", .. ann]);
            Assert.StartsWith("401", await node.SendAsync("/api/v1/program/output"), StringComparison.Ordinal);
            Assert.Equal(1, node.Stops);

            // The permission may have been granted for a table of the node's own database.
            await node.Server.Database.ExecuteAsync(
                new SqlRequest([new SqlStatement("CREATE TABLE t AS SELECT 7 n")]),
                default,
                Token
            );
            string[] named = ["SELECT n FROM t", "--database", "shop.db"];
            Assert.Equal("7", await node.QueryAsync(["SELECT n FROM t", .. ann]));
            await node.RunAsync(FailureCode.Auth, ["query", .. named, .. ann]);
            await node.RunAsync("user", "grant", "ann", "read", "--secret-file", secret);
            Assert.Equal("ä b", await node.QueryAsync([.. named, .. ann]));
        }
        finally
        {
            File.Delete(secret);
        }
    }
}
