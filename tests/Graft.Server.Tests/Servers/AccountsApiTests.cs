using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests how an authenticated administrator manages users and tokens over HTTP.</summary>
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
            "401 there is no such login, or it has another password",
            await cluster.First.Client.AskAsync(
                HttpMethod.Get,
                "/db/query?q=SELECT+1",
                headers: SecuredServer.Bearer(secret)
            )
        );
        Assert.StartsWith(
            "401 this takes a login",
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
            $"404 there is no token {made["id"]}",
            await AskAsync(HttpMethod.Delete, $"/api/v1/tokens?id={made["id"]}")
        );
    }

    [Theory]
    [InlineData("/api/v1/users", "[]", "400 the body is no object of JSON")]
    [InlineData("/api/v1/users", """{"name":"a:b"}""", "400 a name has 1 to 128 bytes, no colon and no line break")]
    [InlineData("/api/v1/users", """{"name":"half\ud800"}""", "400 the body is no object of JSON")]
    [InlineData("/api/v1/users", """{"name":"a","permissions":["read:\ud800"]}""", "400 the body is no object of JSON")]
    [InlineData("/api/v1/tokens", """{"\ud800":"root"}""", "400 the body is no object of JSON")]
    [InlineData("/leader", """{"id":"\ud800"}""", "400 the body is {\"id\":\"<a node's id or address>\"}")]
    [InlineData("/api/v1/users", """{"name":"a","password":"short"}""", "400 a password has at least 8 characters")]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","permissions":["fly"]}""",
        "400 there is no permission fly; there are admin, read, write, read:TABLE, write:TABLE"
    )]
    [InlineData(
        "/api/v1/users",
        """{"name":"a","permission":["read"]}""",
        "400 permission isn't known so; there are name, password and permissions, which is an array"
    )]
    [InlineData("/api/v1/tokens", """{"user":"nobody"}""", "404 there is no user nobody")]
    [InlineData(
        "/api/v1/tokens",
        """{"user":"root","lifetime":"-1h"}""",
        "400 lifetime is a duration such as 720h, or never"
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
