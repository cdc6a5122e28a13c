using System.Net;
using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>
/// Tests libSQL clients behind a round-robin load balancer. The test client behaves like the Go and Rust clients: it
/// sends the latest baton, and switches permanently to any other address that a response names.
/// </summary>
[Trait("Tier", "All")]
public sealed class HranaBalancerTests : IAsyncLifetime
{
    private static readonly Uri Balancer = new("http://10.0.0.1:8080");

    private readonly List<SqliteServer> _servers = [];
    private readonly List<ServerOptions> _options = [];
    private readonly HttpClient _client;
    private Uri _address = Balancer;
    private string? _baton;

    public HranaBalancerTests() => _client = new HttpClient(new BalancingHandler(_servers));

    public async ValueTask InitializeAsync()
    {
        _servers.Add(
            await SqliteServer.StartAsync(configure: options =>
            {
                TestServer.BeCalm(options);
                _options.Add(options);
            })
        );
        _servers.Add(await SqliteServer.StartAsync(_servers[0], configure: _options.Add));
        _servers.Add(await SqliteServer.StartAsync(_servers[0], configure: _options.Add));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (SqliteServer server in Enumerable.Reverse(_servers))
        {
            await server.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_client_continues_while_nodes_are_stopped_and_removed()
    {
        await RunAsync("CREATE TABLE t(a)");
        await RunAsync("INSERT INTO t VALUES (1), (2)");
        Assert.Equal("2,2", await RunAsync("SELECT last_insert_rowid(), changes()"));

        // The node that served the last request.
        SqliteServer gone = _servers[^1];
        string id = gone.Server.Node.Id.ToString();
        _servers.Remove(gone);
        await gone.DisposeAsync();
        Assert.Equal("2,2", await RunAsync("SELECT last_insert_rowid(), count(*) FROM t"));
        Assert.StartsWith(
            "200 ",
            await _servers[0].Client.PostAsync("/api/v1/members", $$"""{"remove":["{{id}}"]}"""),
            StringComparison.Ordinal
        );

        Assert.Equal("", await RunAsync("INSERT INTO t VALUES (3)"));
        Assert.Equal("3", await RunAsync("SELECT count(*) FROM t"));
        Assert.Equal(Balancer, _address);
    }

    [Fact]
    public async Task A_transaction_stays_whole_though_each_statement_arrives_at_another_node()
    {
        await RunAsync("CREATE TABLE t(a)");

        await RunAsync("BEGIN");
        for (int i = 1; i <= 4; i++)
        {
            await RunAsync($"INSERT INTO t VALUES ({i})");
        }

        Assert.Equal("4", await RunAsync("SELECT count(*) FROM t"));
        Assert.Equal("0", await AskAsync("SELECT count(*) FROM t"));
        await RunAsync("COMMIT");

        Assert.Equal("4", await AskAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_relayed_transaction_stays_in_its_database_and_delays_the_stop_of_its_node()
    {
        await Poll.UntilAsync(() =>
            _servers[0].Server.Node.Group().Members.Members.ToArray().Count(static each => each.IsVoter) == 3
        );
        Assert.Matches("^200", await _servers[1].Client.PostAsync("/v1/namespaces/shop/create?timeout=1m"));
        _options[2].DrainTimeout = HangLimit.Duration;
        await SendAsync(2, "BEGIN");
        await SendAsync(0, "CREATE TABLE t AS SELECT 7");

        Task stopping = _servers[2].Server.DisposeAsync().AsTask();
        await SendAsync(1, "COMMIT");
        await stopping;

        await SendAsync(0, "SELECT * FROM t");
        Assert.Matches("no such table", await _servers[0].Client.PostAsync("/db/query", """["SELECT * FROM t"]"""));

        async Task SendAsync(int node, string sql)
        {
            string response = await _servers[node]
                .Client.PostAsync("/v2/pipeline?database=shop", Pipeline(sql, _baton));
            Assert.Matches("^200 .*\"type\":\"ok\"", response);
            _baton = (string?)JsonNode.Parse(response[4..])!["baton"];
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_stopping_node_finishes_its_transactions_and_places_new_ones_elsewhere(int node)
    {
        await RunAsync("CREATE TABLE t(a)");
        await Poll.UntilAsync(() =>
            _servers.TrueForAll(static server =>
                server.Server.Node.Group().Members.Members.ToArray().Count(static each => each.IsVoter) == 3
            )
        );
        SqliteServer owner = _servers[node];
        _options[node].DrainTimeout = HangLimit.Duration;
        _baton = await BeginOnAsync(owner);

        Task stopping = owner.Server.DisposeAsync().AsTask();
        string? late = await BeginOnAsync(owner);
        for (int i = 0; i < 3; i++)
        {
            Assert.Equal("", await RunAsync("INSERT INTO t VALUES (1)"));
        }

        Assert.Equal("", await RunAsync("COMMIT"));
        await stopping;
        _servers.Remove(owner);
        await owner.DisposeAsync();

        _baton = late;
        Assert.Equal("", await RunAsync("INSERT INTO t VALUES (2)"));
        Assert.Equal("", await RunAsync("COMMIT"));
        Assert.Equal("5", await AskAsync("SELECT sum(a) FROM t"));

        static async Task<string?> BeginOnAsync(SqliteServer server)
        {
            string response = await server.Client.PostAsync("/v2/pipeline", Pipeline("BEGIN", baton: null));
            Assert.StartsWith("200 ", response, StringComparison.Ordinal);
            return (string?)JsonNode.Parse(response[4..])!["baton"];
        }
    }

    [Fact]
    public async Task A_transaction_whose_node_is_gone_is_refused_and_the_next_one_is_not()
    {
        _options.ForEach(static options => options.DrainTimeout = TimeSpan.Zero);
        await RunAsync("CREATE TABLE t(a)");
        await RunAsync("BEGIN");
        await RunAsync("INSERT INTO t VALUES (1)");
        SqliteServer owner = _servers.Single(server =>
            _baton!.StartsWith($"{server.Server.Node.Id.Value:x}.", StringComparison.Ordinal)
        );
        _servers.Remove(owner);
        await owner.DisposeAsync();

        Assert.Equal("STREAM_EXPIRED", await RunAsync("INSERT INTO t VALUES (2)"));
        _baton = null;
        Assert.Equal("0", await RunAsync("SELECT count(*) FROM t"));
    }

    /// <summary>
    /// The Rust client reads only responses with status 200, and keeps its baton after any other status.
    /// </summary>
    [Theory]
    [InlineData("/v3/pipeline")]
    [InlineData("/v3/cursor")]
    public async Task The_client_for_Rust_forgets_a_stream_whose_node_is_gone(string path)
    {
        _client.DefaultRequestHeaders.Add("x-libsql-client-version", "libsql-remote-0.9.30");
        string baton = $"{ulong.MaxValue:x}.lost";
        string body = path == "/v3/cursor" ? Cursor("SELECT 1", baton) : Pipeline("SELECT 1", baton);
        using var content = new StringContent(body);

        using HttpResponseMessage response = await _client.PostAsync(
            new Uri(_address, path),
            content,
            TestContext.Current.CancellationToken
        );

        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Contains("\"baton\":null", text, StringComparison.Ordinal);
        Assert.Contains("STREAM_EXPIRED", text, StringComparison.Ordinal);
    }

    /// <summary>The Rust client reads rows through a cursor, and receives its baton before the first row.</summary>
    [Fact]
    public async Task A_stream_survives_the_loss_of_its_node_after_a_cursor()
    {
        await RunAsync("CREATE TABLE t(a)");
        _baton = (string?)await ReadCursorAsync("INSERT INTO t VALUES (1) RETURNING a");
        Assert.Equal("1", await RunAsync("SELECT last_insert_rowid()"));

        _baton = (string?)await ReadCursorAsync("INSERT INTO t VALUES (2) RETURNING a");
        SqliteServer owner = _servers.Single(server =>
            _baton!.StartsWith($"{server.Server.Node.Id.Value:x}.", StringComparison.Ordinal)
        );
        _servers.Remove(owner);
        await owner.DisposeAsync();

        // The last rowid was lost with the node, so the query fails rather than return a wrong value.
        Assert.Equal("SQLITE_AUTH", await RunAsync("SELECT last_insert_rowid()"));
        Assert.Equal("2", await RunAsync("SELECT count(*) FROM t"));
        await RunAsync("INSERT INTO t VALUES (3)");
        Assert.Equal("3", await RunAsync("SELECT last_insert_rowid()"));
    }

    // Runs a statement on the client's stream. Returns the row, or the error code.
    private async Task<string> RunAsync(string sql)
    {
        JsonNode answer = await PostAsync(Pipeline(sql, _baton));
        if ((string?)answer["code"] is { } refused)
        {
            return refused;
        }

        _baton = (string?)answer["baton"];
        _address = (string?)answer["base_url"] is { } other ? new Uri(other) : _address;
        return RowOf(answer);
    }

    private async Task<string> AskAsync(string sql) => RowOf(await PostAsync(Pipeline(sql, baton: null)));

    private async Task<JsonNode?> ReadCursorAsync(string sql)
    {
        using var content = new StringContent(Cursor(sql, _baton));
        using HttpResponseMessage response = await _client.PostAsync(
            new Uri(_address, "/v3/cursor"),
            content,
            TestContext.Current.CancellationToken
        );
        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        return JsonNode.Parse(text.Split('\n')[0])!["baton"];
    }

    private static string Cursor(string sql, string? baton) =>
        new JsonObject
        {
            ["baton"] = baton,
            ["batch"] = new JsonObject
            {
                ["steps"] = new JsonArray(new JsonObject { ["stmt"] = new JsonObject { ["sql"] = sql } }),
            },
        }.ToJsonString();

    private static string Pipeline(string sql, string? baton) =>
        new JsonObject
        {
            ["baton"] = baton,
            ["requests"] = new JsonArray(
                new JsonObject
                {
                    ["type"] = "execute",
                    ["stmt"] = new JsonObject { ["sql"] = sql },
                }
            ),
        }.ToJsonString();

    private static string RowOf(JsonNode answer)
    {
        JsonNode first = answer["results"]![0]!;
        return (string?)first["error"]?["code"]
            ?? string.Join(
                ',',
                first["response"]!["result"]!["rows"]!
                    .AsArray()
                    .SelectMany(static row => row!.AsArray().Select(static value => (string?)value!["value"]))
            );
    }

    private async Task<JsonNode> PostAsync(string body)
    {
        using var content = new StringContent(body);
        using HttpResponseMessage response = await _client.PostAsync(
            new Uri(_address, "/v2/pipeline"),
            content,
            TestContext.Current.CancellationToken
        );
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken))!;
    }

    // Forwards requests for the balancer to the servers in round-robin order. Fails on any other address.
    private sealed class BalancingHandler(List<SqliteServer> servers) : DelegatingHandler(new SocketsHttpHandler())
    {
        private int _next;

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Assert.Equal(Balancer.Authority, request.RequestUri!.Authority);
            SqliteServer server = servers[_next++ % servers.Count];
            request.Headers.Host = Balancer.Authority;
            request.RequestUri = new Uri($"http://{server.Server.Address}{request.RequestUri.AbsolutePath}");
            return base.SendAsync(request, cancellationToken);
        }
    }
}
