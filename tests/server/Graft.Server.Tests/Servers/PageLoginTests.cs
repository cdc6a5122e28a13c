using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests browser authentication by login links and by a cookie that every node accepts.</summary>
public sealed class PageLoginTests(SecuredServer cluster) : IClassFixture<SecuredServer>, IAsyncLifetime
{
    private const string Login = "/api/v1/login";
    private const string Ada = $$"""{"name":"ada","password":"{{SecuredServer.Password}}"}""";

    private static readonly (string, string) Console = ("X-Graft", "console");

    private HttpCaller Client => cluster.First.Client;

    public async ValueTask InitializeAsync() => await cluster.SetAsync("ada", "read", "write:orders");

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task A_browser_learns_its_identity_and_whether_login_is_required()
    {
        JsonNode nobody = await ReadAsync(Client);
        JsonNode ada = await ReadAsync(Client, await LogInAsync());

        Assert.True((bool)nobody["required"]!);
        Assert.Null(nobody["name"]);
        Assert.Null(nobody["cluster"]);
        Assert.Equal("ada", (string?)ada["name"]);
        Assert.Equal("""["read","write:orders"]""", ada["permissions"]!.ToJsonString());
        Assert.False((bool)ada["admin"]!);
        Assert.NotNull(ada["expires"]);
    }

    [Fact]
    public async Task A_cookie_is_valid_on_every_node()
    {
        SqliteServer second = await cluster.AddServerAsync();

        JsonNode ada = await ReadAsync(second.Client, await LogInAsync());

        Assert.Equal("ada", (string?)ada["name"]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("""{"name":"ada","password":"wrong horse"}""", 401)]
    [InlineData("""{"name":"nobody","password":"correct horse"}""", 401)]
    [InlineData("""{"token":"graft_1_2"}""", 401)]
    [InlineData("""{"link":"AAAA"}""", 401)]
    [InlineData("""{"link":"%%%"}""", 401)]
    [InlineData("""{"name":"ada"}""", 400)]
    [InlineData("[]", 400)]
    public async Task A_wrong_login_gets_no_cookie(string body, int status)
    {
        using HttpResponseMessage answer = await Client.SendAsync(HttpMethod.Post, Login, body, headers: Console);

        Assert.Equal(status, (int)answer.StatusCode);
        Assert.False(answer.Headers.Contains("Set-Cookie"));
        Assert.False(answer.Headers.Contains("WWW-Authenticate"));
    }

    [Fact]
    public async Task The_cookie_is_out_of_reach_for_scripts_and_other_sites()
    {
        using HttpResponseMessage answer = await Client.SendAsync(HttpMethod.Post, Login, Ada, headers: Console);

        string[] parts = HttpCaller.Header(answer, "Set-Cookie")!.Split("; ");
        Assert.Contains("httponly", parts);
        Assert.Contains("samesite=strict", parts);
        Assert.DoesNotContain("secure", parts);
    }

    [Fact]
    public async Task Changing_the_password_or_permissions_invalidates_the_cookie()
    {
        (string, string) cookie = await LogInAsync();
        await cluster.SetAsync("ada", "read");
        Assert.Null((await ReadAsync(Client, cookie))["name"]);

        cookie = await LogInAsync();
        await cluster.ChangeAsync(list => new AccountChange.Put(
            list.Revision,
            "ada",
            list.Accounts["ada"].Rights,
            Network.Verifier.OfSecret("another one")
        ));
        Assert.Null((await ReadAsync(Client, cookie))["name"]);
    }

    /// <summary>The cookie may have been copied.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task A_cookie_ends_on_all_nodes_when_its_browser_logs_out()
    {
        SqliteServer second = await cluster.AddServerAsync();
        (string, string) cookie = await LogInAsync();
        Assert.Equal("ada", (string?)(await ReadAsync(second.Client, cookie))["name"]);

        await cluster.First.Client.AskAsync(HttpMethod.Delete, "/api/v1/login", headers: [cookie, ("X-Graft", "1")]);

        Assert.Null((string?)(await ReadAsync(cluster.First.Client, cookie))["name"]);
        Assert.Null((string?)(await ReadAsync(second.Client, cookie))["name"]);
    }

    [Fact]
    public void A_logout_survives_a_restart()
    {
        string directory = Directory.CreateTempSubdirectory("graft-ended-").FullName;
        var time = new StillClock();
        new RevokedSessions(directory, time).Add(7, time.GetUtcNow() + TimeSpan.FromHours(1));

        var later = new RevokedSessions(directory, time);

        Assert.True(later.Has(7));
        Assert.False(later.Has(8));
        Directory.Delete(directory, recursive: true);
    }

    [Fact]
    public async Task A_link_created_with_a_cookie_does_not_extend_the_session()
    {
        (string, string) cookie = await LogInAsync();
        DateTimeOffset ends = (await ReadAsync(cluster.First.Client, cookie))["expires"]!.GetValue<DateTimeOffset>();
        string made = await cluster.First.Client.AskAsync(
            HttpMethod.Post,
            "/api/v1/login/link",
            headers: [cookie, ("X-Graft", "1")]
        );
        string link = (string)JsonNode.Parse(made[4..])!["link"]!;

        string taken = await cluster.First.Client.AskAsync(
            HttpMethod.Post,
            "/api/v1/login",
            $$"""{"link":"{{link}}"}""",
            headers: ("X-Graft", "1")
        );

        DateTimeOffset next = JsonNode.Parse(taken[4..])!["expires"]!.GetValue<DateTimeOffset>();
        Assert.InRange(next, ends - TimeSpan.FromMinutes(1), ends);
    }

    [Fact]
    public async Task A_tampered_cookie_is_ignored()
    {
        (string name, string value) = await LogInAsync();
        int middle = value.Length / 2;
        char other = value[middle] == 'A' ? 'B' : 'A';

        Assert.Null((await ReadAsync(Client, (name, $"{value[..middle]}{other}{value[(middle + 1)..]}")))["name"]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("GET", "/db/query?level=none&q=SELECT+1", "", "", 200)]
    [InlineData("GET", "/db/query?level=none&q=SELECT+1", "", "same-origin", 200)]
    [InlineData("GET", "/api/v1/cluster", "", "same-site", 403)]
    [InlineData("POST", "/db/query?level=none", "console", "same-origin", 200)]
    [InlineData("POST", "/db/query?level=none", "console", "", 200)]
    [InlineData("POST", "/db/query?level=none", "", "same-origin", 403)]
    [InlineData("POST", "/db/query?level=none", "", "", 403)]
    [InlineData("POST", "/db/query?level=none", "console", "cross-site", 403)]
    public async Task A_cookie_authorizes_no_page_of_another_server(
        string method,
        string path,
        string console,
        string site,
        int status
    )
    {
        List<(string, string)> headers = [await LogInAsync()];
        headers.AddRange(console.Length > 0 ? [("X-Graft", console)] : []);
        headers.AddRange(site.Length > 0 ? [("Sec-Fetch-Site", site)] : []);

        string? body = method == "POST" ? """["SELECT 1"]""" : null;
        using HttpResponseMessage answer = await Client.SendAsync(
            new HttpMethod(method),
            path,
            body,
            headers: [.. headers]
        );

        Assert.Equal(status, (int)answer.StatusCode);
    }

    [Fact]
    public async Task A_link_logs_in_once()
    {
        string made = await Client.AskAsync(HttpMethod.Post, $"{Login}/link", headers: [SecuredServer.Basic("ada")]);
        string link = $$"""{"link":"{{JsonNode.Parse(made[4..])!["link"]}}"}""";

        Assert.Equal("ada", (string?)(await ReadAsync(Client, await LogInAsync(link)))["name"]);
        string again = await Client.AskAsync(HttpMethod.Post, Login, link, headers: Console);
        Assert.StartsWith("401 ", again, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_cluster_secret_creates_an_admin_login_link()
    {
        string link = ConsoleLink.OfSecret(cluster.Secret, DateTimeOffset.UtcNow);
        string late = ConsoleLink.OfSecret(cluster.Secret, DateTimeOffset.UtcNow.AddMinutes(-6));
        string other = ConsoleLink.OfSecret(new string('x', 32), DateTimeOffset.UtcNow);

        Assert.True((bool)(await ReadAsync(Client, await LogInAsync($$"""{"link":"{{link}}"}""")))["admin"]!);
        foreach (string wrong in new[] { late, other })
        {
            string body = $$"""{"link":"{{wrong}}"}""";
            string answer = await Client.AskAsync(HttpMethod.Post, Login, body, headers: Console);
            Assert.StartsWith("401 ", answer, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_read_only_console_rejects_all_writes()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            options.ConsoleMode = ConsoleMode.ReadOnly
        );

        Task<string> AskAsync(string path, params (string, string)[] headers) =>
            server.Client.AskAsync(HttpMethod.Post, path, """["INSERT a"]""", headers: headers);

        Assert.StartsWith("403 ", await AskAsync("/db/execute", Console), StringComparison.Ordinal);
        Assert.StartsWith("403 ", await AskAsync("/api/v1/snapshots", Console), StringComparison.Ordinal);
        Assert.StartsWith("403 ", await AskAsync("/db/query?tx=begin&commit", Console), StringComparison.Ordinal);
        Assert.StartsWith("400 ", await AskAsync("/db/execute?dry_run", Console), StringComparison.Ordinal);
        Assert.StartsWith("403 ", await AskAsync("/api/v1/leader?dry_run=false", Console), StringComparison.Ordinal);
        Assert.StartsWith("200 ", await AskAsync("/db/query", Console), StringComparison.Ordinal);
        Assert.StartsWith("200 ", await AskAsync("/db/execute"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cookie_does_not_open_a_drivers_socket()
    {
        using var client = new FrameClient(cluster.First, isSocket: true, await LogInAsync());

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => client.RunAsync("SELECT 1"));

        Assert.Equal(401, (int?)error.StatusCode);
    }

    // Returns the cookie as a request header.
    private async Task<(string, string)> LogInAsync(string body = Ada)
    {
        using HttpResponseMessage answer = await Client.SendAsync(HttpMethod.Post, Login, body, headers: Console);
        Assert.Equal(200, (int)answer.StatusCode);
        return ("Cookie", HttpCaller.Header(answer, "Set-Cookie")!.Split(';')[0]);
    }

    private static async Task<JsonNode> ReadAsync(HttpCaller client, params (string, string)[] headers)
    {
        string answer = await client.AskAsync(HttpMethod.Get, Login, headers: headers);
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonNode.Parse(answer[4..])!;
    }
}
