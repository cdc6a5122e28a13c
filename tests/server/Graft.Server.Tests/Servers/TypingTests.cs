using System.Text;
using System.Text.Json.Nodes;
using Graft.Grpc;

namespace Graft.Server.Tests;

/// <summary>Tests that every route that takes statements converts values only on request.</summary>
public sealed class TypingTests
{
    private const string Create =
        """["CREATE TABLE t(placed DATETIME, day DATE)", "INSERT INTO t VALUES ('2026-01-02 09:30:00', 20260102)"]""";

    private const string Stored = """["2026-01-02 09:30:00",20260102,""";
    private const string Converted = """["2026-01-02T09:30:00Z","1970-08-23T11:48:22Z",""";

    [Theory]
    [InlineData(false, "", Stored, null)]
    [InlineData(false, "&typing=rqlite", Converted, "blob")]
    [InlineData(true, "", Converted, "blob")]
    [InlineData(true, "&typing=lossless", Stored, "text")]
    public async Task The_option_and_the_nodes_setting_select_the_conversions(
        bool isRqlite,
        string option,
        string dates,
        string? type
    )
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            options.RqliteTyping = isRqlite
        );
        await server.Client.PostAsync("/db/execute", Create);
        string begun = await server.Client.PostAsync("/api/v1/transactions");
        string tx = (string)JsonNode.Parse(begun[4..])!["transaction"]!;
        string[] paths =
        [
            "/db/query?",
            "/db/query?format=ndjson",
            "/db/execute?",
            "/db/execute?queue&wait",
            "/db/request?",
            $"/db/query?tx={tx}",
        ];

        foreach (string path in paths)
        {
            string hex = await server.Client.PostAsync(path + option, Select("\"x'41'\""));
            string text = await server.Client.PostAsync(path + option, Select("""{"v":{"$text":"eCc0MSc="}}""", ":v"));
            string blob = await server.Client.PostAsync(path + option, Select("""{"$blob":"QQ=="}"""));

            Assert.Matches(type is null ? "^400 ambiguous parameter x'41'" : $"^200(?s).*,\"{type}\"]\\s*[]{{]", hex);
            Assert.Contains($"{dates}\"text\"]", text, StringComparison.Ordinal);
            Assert.Contains($"{dates}\"blob\"]", blob, StringComparison.Ordinal);
        }

        await server.Client.AskAsync(HttpMethod.Delete, $"/api/v1/transactions?tx={tx}");
    }

    [Theory]
    [InlineData(false, Stored)]
    [InlineData(true, Converted)]
    public async Task A_gRPC_call_follows_the_nodes_setting(bool isRqlite, string dates)
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            options.RqliteTyping = isRqlite
        );
        await server.Client.PostAsync("/db/execute", Create);
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions { Addresses = { new Uri($"http://{server.Server.Address}") } }
        );

        QueryResult read = await QueryAsync("[65]");
        Exception? refusal = await Record.ExceptionAsync(() => QueryAsync("\"x'41'\""));

        Assert.Contains(dates, Encoding.UTF8.GetString(read.Answer.Span), StringComparison.Ordinal);
        Assert.Equal(isRqlite ? null : RejectReason.Malformed, (refusal as RejectedException)?.Reason);

        async Task<QueryResult> QueryAsync(string parameter) =>
            await client.QueryAsync(
                Encoding.UTF8.GetBytes(Select(parameter)),
                cancellation: TestContext.Current.CancellationToken
            );
    }

    private static string Select(string value, string parameter = "?") =>
        $"""[["SELECT placed, day, typeof({parameter}) FROM t", {value}]]""";
}
