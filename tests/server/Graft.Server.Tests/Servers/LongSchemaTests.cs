using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests a schema with more columns than a query's default row limit.</summary>
public sealed class LongSchemaTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const int Tables = 60;
    private const int Columns = 2_000;

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_whole_schema_is_returned()
    {
        await cluster.SetAsync("root", "admin");
        string columns = string.Join(',', Enumerable.Range(0, Columns).Select(static at => $"c{at}"));
        JsonNode[] statements =
        [
            .. Enumerable.Range(0, Tables).Select(at => (JsonNode)$"CREATE TABLE wide{at}({columns})"),
        ];
        string made = await AskAsync("/db/execute?timeout=2m", new JsonArray(statements).ToJsonString());
        Assert.DoesNotContain("error", made, StringComparison.Ordinal);

        JsonNode schema = JsonNode.Parse(await AskAsync("/api/v1/schema"))!;

        Assert.Equal(Tables, schema["tables"]!.AsArray().Count);
        Assert.All(schema["tables"]!.AsArray(), static table =>
            Assert.Equal(Columns, table!["columns"]!.AsArray().Count)
        );
        Assert.Null(schema["missing"]);
    }

    private async Task<string> AskAsync(string path, string? body = null)
    {
        string answer = await cluster.First.Client.AskAsync(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            path,
            body,
            headers: SecuredServer.Basic("root")
        );
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return answer[4..];
    }
}
