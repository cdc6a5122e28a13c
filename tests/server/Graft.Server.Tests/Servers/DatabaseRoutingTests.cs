using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Testing;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests that a parameter, a host name or an old ID selects the intended database, or none.</summary>
public sealed class DatabaseRoutingTests
{
    private const string Select = "/db/query?q=SELECT+a+FROM+t";

    [Fact]
    public async Task Every_selector_reaches_its_database_or_is_refused()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
        {
            options.DatabaseDomain = "db.example";
            options.AllowedHosts.Add("*");
        });
        await FillAsync(server, "default", "shop", "shop.eu");
        (string Host, string Path, string Expected)[] cases =
        [
            ("localhost", $"{Select}&db=shop", "row of shop;"),
            ("localhost", $"{Select}&namespace=shop", "row of shop;"),
            ("localhost", $"{Select}&Database=shop&db=SHOP", "row of shop;"),
            ("localhost", $"{Select}&db=blog", "^404"),
            ("localhost", $"{Select}&db=", "^400"),
            ("localhost", $"{Select}&database=default&db=shop", "^400 .*two databases"),
            ("shop.db.example:80", Select, "row of shop;"),
            ("SHOP.DB.example.", Select, "row of shop;"),
            ("shop.eu.db.example", Select, "row of shop.eu;"),
            ("default.db.example", Select, "row of default;"),
            ("db.example", Select, "row of default;"),
            ("db.example", $"{Select}&db=shop", "row of shop;"),
            ("shopdb.example", Select, "row of default;"),
            ("blog.db.example", Select, "^404"),
            ("www.shop.db.example", Select, "^404"),
            ("shop.db.example", $"/dev/default{Select}", "^400 .*two databases"),
        ];

        foreach ((string host, string path, string expected) in cases)
        {
            Assert.Matches(expected, $"{await GetAsync(server, host, path)} for {host}{path}");
        }
    }

    [Fact]
    public async Task A_redirect_keeps_the_selected_database_and_the_console_shows_no_other()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.DatabaseDomain = "db.example"
        );
        await FillAsync(server, "shop");
        (string Host, string Path, string Accept, string Expected)[] cases =
        [
            ("localhost", "/?db=shop", "*/*", "302 /status?pretty&db=shop"),
            ("localhost", "/?db=shop", "text/html", "302 ui/?db=shop"),
            ("localhost", "/ui?db=shop", "text/html", "302 ui/?db=shop"),
            ("localhost", "/ui/?database=shop", "text/html", "302 ?db=shop"),
            ("localhost", "/ui/?namespace=shop", "text/html", "302 ?db=shop"),
            ("localhost", "/ui/?DB=shop", "text/html", "302 ?db=shop"),
            ("localhost", "/dev/shop/ui/?db=blog", "text/html", "400 "),
            ("shop.db.example", "/ui/", "text/html", "302 ?db=shop"),
            ("shop.db.example", "/ui/?db=shop", "text/html", "200 "),
            ("shop.db.example", "/ui/main.js", "*/*", "200 "),
            ("shop.db.example", "/ui/?db=blog", "text/html", "400 "),
            ("shop.db.example", "/ui/?db=default", "text/html", "400 "),
        ];

        foreach ((string host, string path, string accept, string expected) in cases)
        {
            using HttpResponseMessage page = await server.Client.SendAsync(
                HttpMethod.Get,
                path,
                headers: [("Host", host), ("Accept", accept)]
            );
            Assert.Equal(
                $"{host}{path}: {expected}",
                $"{host}{path}: {(int)page.StatusCode} {page.Headers.Location?.OriginalString}"
            );
        }
    }

    [Theory]
    [InlineData(null, "^400 .*'shop'.*--database-domain none")]
    [InlineData("none", "row of default;")]
    public async Task Without_a_domain_a_databases_host_name_is_refused_unless_it_is_ignored(
        string? domain,
        string expected
    )
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
        {
            options.DatabaseDomain = domain;
            options.AllowedHosts.Add("shop.db.example");
            options.AllowedHosts.Add("www.db.example");
        });
        await FillAsync(server, "default", "shop", "127");
        (string Host, string Path, string Expected)[] cases =
        [
            ("shop.db.example", Select, expected),
            ("SHOP.db.example:80", Select, expected),
            ("shop.db.example", $"{Select}&db=default", "row of default;"),
            ("shop.db.example", $"{Select}&database_id=1", "row of default;"),
            ("shop.db.example", $"/dev/shop{Select}", "row of shop;"),
            ("shop.db.example", "/livez", "^200"),
            ("shop.db.example", "/health", "^200"),
            ("shop.db.example", "/api/v1/cluster", "^200"),
            ("www.db.example", Select, "row of default;"),
            ("127.0.0.2", Select, "row of default;"),
            ("blog.db.example", Select, "^421 .*--database-domain"),
            ("shop.none", Select, "^421"),
        ];

        foreach ((string host, string path, string response) in cases)
        {
            Assert.Matches(response, $"{await GetAsync(server, host, path)} for {host}{path}");
        }
    }

    [Fact]
    public async Task A_node_that_may_have_missed_a_new_database_does_not_accept_an_unfamiliar_host_name()
    {
        await using SqliteServer follower = await StartWithoutLeaderAsync();

        Assert.Matches("^503 .*can't look up the database", await ConnectAsync(follower, "shop.db.example"));
        Assert.Matches("^200", await ConnectAsync(follower, "www.db.example"));
        foreach (string path in (string[])["/db/query?level=none&q=SELECT+1", "/db/backup?noleader", "/status"])
        {
            Assert.Matches("^200", await GetAsync(follower, "blog.db.example", path));
        }

        (HttpMethod Method, string Path)[] needQuorum =
        [
            (HttpMethod.Get, "/db/query?q=SELECT+1&"),
            (HttpMethod.Get, "/db/backup?"),
            (HttpMethod.Get, "/api/v1/changes?"),
            (HttpMethod.Post, "/db/execute?"),
            (HttpMethod.Post, "/db/request?level=none&"),
            (HttpMethod.Post, "/db/load?"),
            (HttpMethod.Post, "/api/v1/tokens?"),
            (HttpMethod.Post, "/api/v1/settings?"),
        ];
        foreach ((HttpMethod method, string path) in needQuorum)
        {
            string response = await follower.Client.AskAsync(
                method,
                $"{path}timeout=50ms",
                headers: ("Host", "blog.db.example")
            );
            Assert.Matches("^503 .*can't look up the database", $"{response} for {path}");
        }

        static async Task<SqliteServer> StartWithoutLeaderAsync()
        {
            await using SqliteServer leader = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
            SqliteServer follower = await SqliteServer.StartAsync(leader, configure: static options =>
            {
                options.JoinAs = MemberKind.Learner;
                options.AllowedHosts.Add("*");
            });
            await Poll.UntilAsync(() => follower.Server.Node.StatusAsync(), static status => status.IsReady);
            Assert.Matches("^200", await ConnectAsync(follower, "www.db.example", timeout: "1h"));
            return follower;
        }

        static Task<string> ConnectAsync(SqliteServer server, string host, string timeout = "50ms") =>
            server.Client.AskAsync(
                HttpMethod.Post,
                $"/v2/pipeline?timeout={timeout}",
                """{"requests":[]}""",
                headers: ("Host", host)
            );
    }

    [Fact]
    public void The_nodes_own_host_name_names_no_database()
    {
        using var gate = new RequestGate(new ServerOptions { Advertised = NodeAddress.Parse("shop.db.example:80") });
        var context = new DefaultHttpContext { Request = { Host = new HostString("SHOP.db.example", 80) } };

        Assert.Null(gate.FindHostLabel(context.Request));
    }

    [Fact]
    public async Task An_ID_or_an_index_of_another_cluster_or_of_release_0_5_is_gone()
    {
        await using SqliteServer lost = await SqliteServer.StartAsync();
        await using SqliteServer rebuilt = await SqliteServer.StartAsync();
        await FillAsync(lost, "shop");
        await FillAsync(rebuilt, "shop");
        JsonNode list = JsonNode.Parse((await lost.Client.GetAsync("/api/v1/databases"))["200 ".Length..])!;

        foreach (string id in (string[])[(string)list["databases"]![1]!["id"]!, "4503603922337793"])
        {
            Assert.Matches("^410", await rebuilt.Client.GetAsync($"{Select}&database_id={id}"));
            Assert.Matches("^410", await rebuilt.Client.GetAsync($"{Select}&database=shop&min_index={id}.1"));
        }
    }

    [Theory]
    [InlineData("", "must be a domain")]
    [InlineData(".db.example", "must be a domain")]
    [InlineData("db.example:80", "must be a domain")]
    [InlineData("0.1", "must be a domain")]
    [InlineData("db.example", "contains this node's address")]
    public void A_domain_that_would_select_by_accident_is_refused(string domain, string expected)
    {
        var options = new ServerOptions { DatabaseDomain = domain, Advertised = NodeAddress.Parse("a.db.example:80") };

        ArgumentException refused = Assert.Throws<ArgumentException>(() => options.Validate(hasDisk: true));

        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
    }

    private static async Task FillAsync(SqliteServer server, params string[] names)
    {
        foreach (string name in names)
        {
            await server.Client.PostAsync($"/v1/namespaces/{name}/create");
            string sql = $"""["CREATE TABLE t AS SELECT 'row of {name};' AS a"]""";
            Assert.Matches("^200", await server.Client.PostAsync($"/db/execute?database={name}", sql));
        }
    }

    private static Task<string> GetAsync(SqliteServer server, string host, string path) =>
        server.Client.AskAsync(HttpMethod.Get, path, headers: ("Host", host));
}
