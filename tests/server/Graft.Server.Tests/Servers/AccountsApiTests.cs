using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests how an authenticated administrator manages users and tokens over HTTP.</summary>
[Trait("Tier", "All")]
public sealed class AccountsApiTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    [Fact]
    public async Task A_user_is_made_changed_and_removed_with_its_tokens()
    {
        await cluster.SetAsync("root", "admin");

        string made = await AskAsync(
            HttpMethod.Post,
            "/api/v1/users",
            """{"name":"ada","password":"better horse","permissions":["read","write:orders"]}"""
        );
        string asAda = await cluster.First.Client.AskAsync(
            HttpMethod.Get,
            "/db/query?q=SELECT+1",
            headers: SecuredServer.Basic("ada", "better horse")
        );
        string token = await AskAsync(
            HttpMethod.Post,
            "/api/v1/tokens",
            """{"user":"ada","note":"a test","lifetime":"never"}"""
        );
        string secret = (string)JsonNode.Parse(token[4..])!["token"]!;
        string byToken = await cluster.First.Client.AskAsync(
            HttpMethod.Get,
            "/db/query?q=SELECT+1",
            headers: SecuredServer.Bearer(secret)
        );

        // Omitted fields are unchanged: here, the password.
        string changed = await AskAsync(HttpMethod.Post, "/api/v1/users", """{"name":"ada","permissions":["write"]}""");
        string refused = await cluster.First.Client.AskAsync(
            HttpMethod.Get,
            "/db/query?q=SELECT+1",
            headers: SecuredServer.Basic("ada", "better horse")
        );
        string users = await AskAsync(HttpMethod.Get, "/api/v1/users");
        string tokens = await AskAsync(HttpMethod.Get, "/api/v1/tokens");
        string removed = await AskAsync(HttpMethod.Delete, "/api/v1/users?name=ada");

        Assert.All([made, changed, removed], static answer => Assert.Matches("""^200 \{"index":\d+\}$""", answer));
        Assert.StartsWith("200 ", asAda, StringComparison.Ordinal);
        Assert.StartsWith("200 ", byToken, StringComparison.Ordinal);
        Assert.Equal("403 ada lacks the permission read (or read:TABLE for single tables)", refused);
        Assert.Contains(
            """{"has_password":true,"name":"ada","permissions":["write"],"tokens":1}""",
            Sorted(users),
            StringComparison.Ordinal
        );
        Assert.Contains("\"note\":\"a test\"", tokens, StringComparison.Ordinal);
        Assert.DoesNotContain(secret.Split('_')[^1], tokens, StringComparison.Ordinal);
        Assert.Equal(
            "401 invalid username, password or token",
            await cluster.First.Client.AskAsync(
                HttpMethod.Get,
                "/db/query?q=SELECT+1",
                headers: SecuredServer.Bearer(secret)
            )
        );
        Assert.StartsWith(
            "401 authentication required",
            await cluster.First.Client.AskAsync(HttpMethod.Get, "/db/query?q=SELECT+1"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_token_is_revoked()
    {
        await cluster.SetAsync("root", "admin");
        JsonNode made = JsonNode.Parse(
            (await AskAsync(HttpMethod.Post, "/api/v1/tokens", """{"user":"root"}"""))[4..]
        )!;

        string revoked = await AskAsync(HttpMethod.Delete, $"/api/v1/tokens?id={made["id"]}");

        Assert.StartsWith("200 ", revoked, StringComparison.Ordinal);
        Assert.StartsWith(
            "401 ",
            await cluster.First.Client.AskAsync(
                HttpMethod.Get,
                "/status",
                headers: SecuredServer.Bearer((string)made["token"]!)
            ),
            StringComparison.Ordinal
        );
        Assert.Equal(
            $"404 token '{made["id"]}' not found",
            await AskAsync(HttpMethod.Delete, $"/api/v1/tokens?id={made["id"]}")
        );
    }

    [Theory]
    [InlineData("/api/v1/users", "[]", "400 the request body must be a JSON object")]
    [InlineData(
        "/api/v1/users",
        """{"name":"a:b"}""",
        "400 name must be 1 to 128 bytes long and must not contain colons or control characters"
    )]
    [InlineData("/api/v1/users", """{"name":"half\ud800"}""", "400 the request body must be a JSON object")]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","permissions":["read:\ud800"]}""",
        "400 the request body must be a JSON object"
    )]
    [InlineData("/api/v1/tokens", """{"\ud800":"root"}""", "400 the request body must be a JSON object")]
    [InlineData(
        "/leader",
        """{"id":"\ud800"}""",
        "400 the request body must be {\"id\":\"<node ID, name or address>\"}"
    )]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","password":"short"}""",
        "400 password must be at least 8 characters long"
    )]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","permissions":["fly"]}""",
        "400 unknown permission 'fly'; expected admin, backup, read, write, read:TABLE or write:TABLE"
    )]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","permission":["read"]}""",
        "400 unknown or invalid field 'permission'; expected name, password or permissions (an array)"
    )]
    [InlineData("/api/v1/tokens", """{"user":"nobody"}""", "404 user 'nobody' not found")]
    [InlineData(
        "/api/v1/tokens",
        """{"user":"root","lifetime":"-1h"}""",
        "400 lifetime must be a positive duration of less than 100 years, such as 720h, or 'never'"
    )]
    public async Task Invalid_requests_are_rejected_with_an_explanation(string path, string body, string expected)
    {
        await cluster.SetAsync("root", "admin");

        Assert.Equal(expected, await AskAsync(HttpMethod.Post, path, body));
    }

    private Task<string> AskAsync(HttpMethod method, string path, string? body = null) =>
        cluster.First.Client.AskAsync(method, path, body, headers: SecuredServer.Basic("root"));

    // Sorts JSON properties by name, so that the server's order does not matter.
    private static string Sorted(string answer)
    {
        var users = JsonNode.Parse(answer[4..])!["users"]!.AsArray();
        return string.Join(
            ',',
            users.Select(static user =>
                new JsonObject(
                    user!
                        .AsObject()
                        .OrderBy(static member => member.Key, StringComparer.Ordinal)
                        .Select(static member => KeyValuePair.Create(member.Key, member.Value?.DeepClone()))
                ).ToJsonString()
            )
        );
    }
}
