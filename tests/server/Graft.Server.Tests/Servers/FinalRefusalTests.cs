using System.Net.WebSockets;
using System.Text;
using System.Text.RegularExpressions;
using Graft.Grpc;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>
/// Sends ever larger requests to an idle node. No other request holds memory there, so the first refusal must be final,
/// and must not leave the outcome open.
/// </summary>
/// <remarks>The tests run alone, because the heap's limit applies to the whole process.</remarks>
[CollectionDefinition(nameof(FinalRefusalTests), DisableParallelization = true)]
[Collection(nameof(FinalRefusalTests))]
public sealed partial class FinalRefusalTests : IDisposable
{
    private const string Socket = "WebSocket";
    private const string Call = "gRPC";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [GeneratedRegex(
        "retry|try again|unknown|SQLITE_BUSY|UNAVAILABLE|INTERNAL|^5",
        RegexOptions.IgnoreCase,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Temporary { get; }

    [GeneratedRegex("memory|too large|exceeds the limit", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Refusal { get; }

    public void Dispose() => HeapLimit.OfProcess = null;

    [Theory]
    [InlineData("quota")]
    [InlineData("heap")]
    public async Task A_request_that_can_never_fit_gets_a_final_error_through_every_interface(string limit)
    {
        HeapLimit.OfProcess = limit == "heap" ? new HeapLimit(2 << 20, static _ => 100_000, TimeProvider.System) : null;
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            options.RequestsBytesMax = limit == "quota" ? 300_000 : options.RequestsBytesMax
        );
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        List<string> faults = [];

        foreach ((string name, string target, Func<int, string> bodyOf) in Requests(server))
        {
            // The steps are small enough to reach the sizes at which only a request's copies exceed the limit.
            string response = "";
            int size;
            for (size = 1000; size < 4 << 20 && !Refusal.IsMatch(response); size += Math.Max(60_000, size / 3))
            {
                await Poll.UntilAsync(() => server.Server.IsIdle);
                response = await SendAsync(server, target, bodyOf(size));
            }

            if (size <= 61_000 || !Refusal.IsMatch(response) || Temporary.IsMatch(response))
            {
                faults.Add($"{target}, {name}, below {size}: {response[..Math.Min(response.Length, 300)]}");
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }

    [Fact]
    public async Task A_script_on_all_databases_can_be_as_large_as_a_script_on_one()
    {
        HeapLimit.OfProcess = new HeapLimit(8 << 20, static _ => 0, TimeProvider.System);
        await using SqliteServer server = await SqliteServer.StartAsync();
        string script = $"CREATE TABLE t AS SELECT '{new string('x', 500_000)}\\u00e9' AS a";

        string response = await server.Client.PostAsync("/api/v1/databases/execute", $$"""{"sql":"{{script}}"}""");

        Assert.StartsWith("200 ", response, StringComparison.Ordinal);
        Assert.Contains(
            "[[500001]]",
            await server.Client.PostAsync("/db/query", """["SELECT length(a) FROM t"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_request_that_would_fit_on_an_idle_node_is_told_to_retry()
    {
        long used = 0;
        HeapLimit.OfProcess = new HeapLimit(8 << 20, _ => Volatile.Read(ref used), TimeProvider.System);
        await using SqliteServer server = await SqliteServer.StartAsync();
        string body = """["SELECT 1"]""".PadRight(500_000);

        Volatile.Write(ref used, 5 << 20);
        string busy = await server.Client.PostAsync("/db/query", body);
        Volatile.Write(ref used, 0);
        string idle = await server.Client.PostAsync("/db/query", body);

        Assert.Matches("^503 .*retry", busy);
        Assert.StartsWith("200 ", idle, StringComparison.Ordinal);
    }

    [Fact]
    public void A_request_that_only_the_caches_of_an_idle_node_keep_out_is_not_told_to_retry()
    {
        foreach (RequestStage stage in Enum.GetValues<RequestStage>())
        {
            var heap = new HeapLimit(1000, static _ => 300, TimeProvider.System);

            RejectedException?[] refusals =
            [
                .. Enumerable
                    .Range(1, 1000)
                    .Select(bytes => (RejectedException?)Record.Exception(() => heap.Admit(bytes, 0, stage).Dispose())),
            ];

            Assert.Equal([null, RejectReason.TooLarge], refusals.Select(static each => each?.Reason).Distinct());
        }
    }

    [Theory]
    [InlineData("/db/query", "SELECT 1", "^413 .*nothing was written")]
    [InlineData("/", "SELECT 1", "^413 .*nothing was written")]
    [InlineData("/v1/execute", "SELECT 1", "^413 .*SQLITE_TOOBIG")]
    [InlineData("/v2/pipeline", "SELECT 1", "^413 .*SQLITE_TOOBIG")]
    [InlineData("/v3-graft/pipeline", "SELECT 1", "^413 .*SQLITE_TOOBIG")]
    [InlineData("/db/execute", "INSERT a", "^500 unknown")]
    [InlineData("/", "INSERT a", "^500 unknown")]
    [InlineData("/v1/execute", "INSERT a", "^500 unknown")]
    [InlineData("/v2/pipeline", "INSERT a", "^500 unknown")]
    public async Task A_lack_of_memory_has_an_unknown_outcome_only_in_a_request_that_may_have_written(
        string path,
        string sql,
        string expected
    )
    {
        await using TestServer server = await TestServer.StartAsync();
        server.Database.Next = new InsufficientMemoryException();

        string response = await PostAsync(server.Client, path, SampleBodies.For(path, sql));

        Assert.Matches(expected, response);
    }

    // Each function returns a body of about the given size.
    private static IEnumerable<(string Name, string Target, Func<int, string> BodyOf)> Requests(SqliteServer server)
    {
        // A long load is buffered on disk. The protobuf routes, whose samples must be short, use the handler of /v3.
        string[] paths =
        [
            .. server
                .Server.Routes.Select(static route => route.Path)
                .Where(static path => SampleBodies.For(path, "") != "")
                .Where(static path => path != "/db/load" && !path.Contains("protobuf", StringComparison.Ordinal)),
        ];
        Assert.Contains("/api/v1/databases/execute", paths);
        foreach (string path in paths)
        {
            yield return ("long SQL", path, size => SampleBodies.For(path, Long(size)));
        }

        yield return ("long SQL", Call, static size => SampleBodies.For("/db/execute", Long(size)));
        yield return ("long SQL", Socket, static size => Message($$"""{"sql":"{{Long(size)}}"}"""));
        yield return ("padding", "/api/v1/settings", static size => "{}".PadRight(size));

        yield return ("many values", "/db/execute", static size => $"[[\"x\",{Repeat("0", size)}]]");
        yield return ("many values", Call, static size => $"[[\"x\",{Repeat("0", size)}]]");
        yield return ("many values", "/", static size =>
            $$"""{"statements":[{"q":"x","params":[{{Repeat("0", size)}}]}]}"""
        );
        yield return ("many values", Socket, static size => Message(WithValues(size)));
        foreach (string path in (string[])["/v2/pipeline", "/v3-graft/pipeline"])
        {
            yield return ("many values", path, static size => Pipeline("execute", $"\"stmt\":{WithValues(size)}"));
            yield return ("many statements", path, static size => Pipeline("sequence", Script(size)));
        }

        yield return ("many statements", "/v3-graft/pipeline", static size => Pipeline("split", Script(size)));
        yield return ("many rows", "/v3-graft/pipeline", static size =>
            Pipeline("execute_many", $"\"sql\":\"SELECT ?\",\"rows\":[{Repeat("{}", size)}]")
        );
        yield return ("many statements", "/db/execute?transaction", static size =>
            $"[\"CREATE TEMP TABLE u(a); DROP TABLE u; {Repeat("x;", size)}\"]"
        );
    }

    private static string Long(int size) => $"SELECT 1 /*{new string('x', size)}*/";

    private static string Script(int size) => $"\"sql\":\"{Repeat("x;", size)}\"";

    private static string WithValues(int size) => $$"""{"sql":"x","args":[{{Repeat("{\"type\":\"null\"}", size)}}]}""";

    private static string Repeat(string item, int size) =>
        string.Join(',', Enumerable.Repeat(item, size / (item.Length + 1)));

    private static string Pipeline(string type, string fields) => $$"""{"requests":[{"type":"{{type}}",{{fields}}}]}""";

    private static string Message(string statement) =>
        $$"""{"type":"request","request_id":1,"request":{"type":"execute","stream_id":1,"stmt":{{statement}} } }""";

    private static Task<string> SendAsync(SqliteServer server, string target, string body) =>
        target switch
        {
            Socket => SendMessageAsync(server, body),
            Call => CallAsync(server, body),
            _ => PostAsync(server.Client, target, body),
        };

    // Returns the status, the outcome and the body.
    private static async Task<string> PostAsync(HttpCaller client, string path, string body)
    {
        using HttpResponseMessage response = await client.SendAsync(
            HttpMethod.Post,
            path,
            body,
            headers: ("Expect", "100-continue")
        );
        string text = await response.Content.ReadAsStringAsync(Cancellation);
        return $"{(int)response.StatusCode} {HttpCaller.Header(response, Failures.Outcome)} {text}";
    }

    private static async Task<string> CallAsync(SqliteServer server, string body)
    {
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions { Addresses = { new Uri($"http://{server.Server.Address}") } }
        );
        try
        {
            await client.WriteAsync(Encoding.UTF8.GetBytes(body), cancellation: Cancellation);
            return "applied";
        }
        catch (GraftException failure)
        {
            bool isFinal = failure is RejectedException { Reason: RejectReason.TooLarge };
            return isFinal ? failure.Message : $"retry: {failure.Message}";
        }
    }

    // Returns the reason for which the node closed the socket, if it did.
    private static async Task<string> SendMessageAsync(SqliteServer server, string message)
    {
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{server.Server.Address}/"), Cancellation);
        byte[] buffer = new byte[4096];
        foreach (string each in (string[])["""{"type":"hello"}""", message])
        {
            await socket.SendAsync(Encoding.UTF8.GetBytes(each), WebSocketMessageType.Text, true, Cancellation);
            while (!(await socket.ReceiveAsync(buffer.AsMemory(), Cancellation)).EndOfMessage) { }
        }

        return $"{socket.CloseStatus} {socket.CloseStatusDescription}";
    }
}
