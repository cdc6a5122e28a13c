using System.Net;
using System.Net.WebSockets;
using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>A request with an unknown, malformed or conflicting name must not reach the default database.</summary>
public sealed class HranaNamespaceTests : IAsyncLifetime
{
    private const string Pipeline =
        """{"requests":[{"type":"execute","stmt":{"sql":"CREATE TABLE IF NOT EXISTS t(a)"}},{"type":"close"}]}""";

    private const string CountTables = "/db/query?q=SELECT%20count(*)%20FROM%20sqlite_schema";

    // The base64 values are "north", "default" and a malformed one.
    private static readonly (string Name, string Value)[][] Invalid =
    [
        [("X-Namespace", "../north")],
        [("X-Graft-Database-Id", "north")],
        [("X-Graft-Database-Id", "1"), ("x-namespace", "north")],
        [("x-namespace", "")],
        [("x-namespace", "default"), ("x-namespace", "north")],
        [("x-namespace-bin", "bm9ydGg"), ("x-namespace", "default")],
        [("x-namespace-bin", "ZGVmYXVsdA"), ("x-namespace", "north")],
        [("x-namespace-bin", "?")],
    ];

    private SqliteServer _server = null!;

    private HttpCaller Client => _server.Client;

    public async ValueTask InitializeAsync() => _server = await SqliteServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_namespace_is_rejected_on_every_route(bool hasNamed)
    {
        await (hasNamed ? CreateAsync() : Task.CompletedTask);
        (string Path, string Body)[] requests =
        [
            ("/v1/execute", """{"stmt":{"sql":"CREATE TABLE t(a)"}}"""),
            ("/v1/batch", """{"batch":{"steps":[{"stmt":{"sql":"CREATE TABLE t(a)"}}]}}"""),
            ("/v2/pipeline", Pipeline),
            ("/v3/pipeline", Pipeline),
            ("/v3/cursor", """{"batch":{"steps":[{"stmt":{"sql":"CREATE TABLE t(a)"}}]}}"""),
            ("/v3-protobuf/pipeline", ""),
            ("/v3-protobuf/cursor", ""),
            ("/db/execute", """["CREATE TABLE t(a)"]"""),
            ("/db/query", """["SELECT 1"]"""),
            ("/graft.v1.Group/Read", ""),
        ];

        foreach ((string path, string body) in requests)
        {
            AssertRejected(await Client.AskAsync(HttpMethod.Post, path, body, headers: ("x-namespace", "north")));
            AssertRejected(await Client.AskAsync(HttpMethod.Post, path, body, headers: ("x-namespace-bin", "bm9ydGg")));
            AssertRejected(await Client.PostAsync($"/dev/north{path}", body));
            foreach ((string, string)[] headers in Invalid)
            {
                Assert.Matches(
                    hasNamed || headers[0].Item1 == DatabaseSelector.IdHeader
                        ? "^400 .*database"
                        : "^404 .*NAMESPACE_NOT_FOUND",
                    await Client.AskAsync(HttpMethod.Post, path, body, headers: headers)
                );
            }

            foreach (
                string url in (string[])
                    [$"/dev/{path}", $"/dev/north{path}?database=main", $"{path}?database=main&database=north"]
            )
            {
                int status = !hasNamed && url.StartsWith("/dev/", StringComparison.Ordinal) ? 404 : 400;
                Assert.Matches($"^{status} .*database", await Client.PostAsync(url, body));
            }
        }

        Assert.Contains("\"values\":[[0]]", await Client.GetAsync(CountTables), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_URL_without_the_final_slash_gets_advice_that_libSQL_clients_show()
    {
        await CreateAsync();

        Assert.Matches("^400 .*\"message\":.*with a slash", await Client.PostAsync("/dev/v2/pipeline", Pipeline));
    }

    [Fact]
    public async Task A_WebSocket_for_another_namespace_is_rejected()
    {
        Assert.Equal(HttpStatusCode.NotFound, await ConnectAsync("/", ("x-namespace", "north")));
        Assert.Equal(HttpStatusCode.NotFound, await ConnectAsync("/", ("x-namespace-bin", "bm9ydGg")));
        Assert.Equal(HttpStatusCode.NotFound, await ConnectAsync("/dev/north"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_database_name_is_rejected_on_every_route(bool hasNamed)
    {
        await (hasNamed ? CreateAsync() : Task.CompletedTask);
        foreach (Route route in _server.Server.Routes.Concat(_server.Server.Calls))
        {
            foreach (string method in route.Methods.Split(", "))
            {
                Assert.Matches(
                    hasNamed ? "^404 .*NAMESPACE_NOT_FOUND" : "^400 database 'north' not found",
                    await Client.AskAsync(new HttpMethod(method), $"{route.Path}?database=north")
                );
            }
        }

        Assert.Equal(
            hasNamed ? HttpStatusCode.NotFound : HttpStatusCode.BadRequest,
            await ConnectAsync("/?database=north")
        );
        Assert.StartsWith("400", await Client.GetAsync($"{CountTables}&database="), StringComparison.Ordinal);
        Assert.StartsWith("200", await Client.GetAsync("/dump?database=:node:"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_default_namespace_is_accepted()
    {
        (string, string)[] headers =
        [
            ("x-namespace", "default"),
            ("x-namespace", "Main"),
            ("X-Graft-Database-Id", "1"),
            ("x-namespace-bin", "bWFpbg"),
            ("x-namespace-bin", "ZGVmYXVsdA"),
            ("x-namespace-bin", "ZGVmYXVsdA=="),
        ];

        foreach ((string, string) header in headers)
        {
            string response = await Client.AskAsync(HttpMethod.Post, "/v2/pipeline", Pipeline, headers: header);
            Assert.StartsWith("200 ", response, StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.SwitchingProtocols, await ConnectAsync("/", header));
        }

        Assert.Equal(HttpStatusCode.SwitchingProtocols, await ConnectAsync("/dev/default"));
        foreach (string option in (string[])["", "&database=default", "&database=Main"])
        {
            Assert.Contains("\"values\":[[1]]", await Client.GetAsync(CountTables + option), StringComparison.Ordinal);
        }
    }

    private async Task CreateAsync() =>
        Assert.Matches("^200", await Client.PostAsync("/v1/namespaces/south/create?timeout=90s"));

    private static void AssertRejected(string response)
    {
        Assert.StartsWith("404 {", response, StringComparison.Ordinal);
        Assert.Equal("NAMESPACE_NOT_FOUND", (string?)JsonNode.Parse(response[4..])!["code"]);
    }

    private async Task<HttpStatusCode> ConnectAsync(string path, params (string Name, string Value)[] headers)
    {
        using var socket = new ClientWebSocket();
        socket.Options.CollectHttpResponseDetails = true;
        Array.ForEach(headers, header => socket.Options.SetRequestHeader(header.Name, header.Value));
        try
        {
            await socket.ConnectAsync(
                new Uri($"ws://{_server.Server.Address}{path}"),
                TestContext.Current.CancellationToken
            );
        }
        catch (WebSocketException)
        {
            // The status code shows why.
        }

        return socket.HttpStatusCode;
    }
}
