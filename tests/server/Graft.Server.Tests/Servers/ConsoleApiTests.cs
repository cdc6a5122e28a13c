using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests the endpoints that the console uses in addition to the administration API.</summary>
public sealed class ConsoleApiTests(SecuredServer cluster) : IClassFixture<SecuredServer>, IAsyncLifetime
{
    public async ValueTask InitializeAsync()
    {
        await cluster.SetAsync("root", "admin");
        await cluster.SetAsync("clerk", "read:orders");
        await WriteAsync(
            """
            CREATE TABLE IF NOT EXISTS people(
                id INTEGER PRIMARY KEY, name TEXT NOT NULL DEFAULT 'x', up AS (upper(name)))
            """,
            """
            CREATE TABLE IF NOT EXISTS orders(
                id INTEGER PRIMARY KEY, person INTEGER REFERENCES people(id) ON DELETE CASCADE, sum REAL)
            """,
            "CREATE UNIQUE INDEX IF NOT EXISTS orders_sum ON orders(sum, abs(person))",
            "CREATE TRIGGER IF NOT EXISTS guard AFTER DELETE ON orders BEGIN SELECT 1; END"
        );
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task The_schema_has_all_that_a_table_is_made_of()
    {
        JsonNode schema = await AskAsync("root", "/api/v1/schema");

        Assert.Equal(["orders", "people"], Names(schema["tables"]!));
        JsonNode orders = schema["tables"]![0]!;
        JsonNode people = schema["tables"]![1]!;
        Assert.Equal(["id", "person", "sum"], Names(orders["columns"]!));
        Assert.Equal(1, (int)orders["columns"]![0]!["key"]!);
        Assert.Equal("'x'", (string?)people["columns"]![1]!["default"]);
        Assert.True((bool)people["columns"]![1]!["not_null"]!);
        Assert.True((bool)people["columns"]![2]!["generated"]!);
        JsonNode key = Assert.Single(orders["foreign_keys"]!.AsArray())!;
        Assert.Equal("people", (string?)key["table"]);
        Assert.Equal("""["person"]""", key["columns"]!.ToJsonString());
        Assert.Equal("CASCADE", (string?)key["on_delete"]);
        JsonNode index = Assert.Single(orders["indexes"]!.AsArray())!;
        Assert.Equal("""["sum",null]""", index["columns"]!.ToJsonString());
        Assert.True((bool)index["unique"]!);
        Assert.Equal(["guard"], Names(orders["triggers"]!));
    }

    [Fact]
    public async Task An_account_sees_the_tables_that_it_may_read()
    {
        JsonNode schema = await AskAsync("clerk", "/api/v1/schema?sizes");

        Assert.Equal(["orders"], Names(schema["tables"]!));
        Assert.Equal(["id", "person", "sum"], Names(schema["tables"]![0]!["columns"]!));
        Assert.Null(schema["tables"]![0]!["sql"]);
        Assert.NotNull(schema["tables"]![0]!["rows"]);
    }

    [Fact]
    public async Task Sizes_are_counted_and_estimated()
    {
        await WriteAsync(
            """
            INSERT INTO people(name)
            WITH r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 1000) SELECT 'Ada' FROM r
            """
        );

        JsonNode people = (await AskAsync("root", "/api/v1/schema?sizes"))["tables"]![1]!;

        Assert.True((int)people["rows"]! >= 1000);
        Assert.True((bool)people["rows_exact"]!);
        Assert.InRange((int)people["bytes"]!, 10_000, 100_000);
    }

    [Fact]
    public async Task The_schemas_version_changes_with_it()
    {
        string? before = (string?)(await AskAsync("root", "/api/v1/schema"))["version"];
        Assert.Equal(before, (string?)(await AskAsync("root", "/api/v1/schema"))["version"]);

        await WriteAsync("CREATE VIEW broken AS SELECT * FROM nowhere");
        JsonNode after = await AskAsync("root", "/api/v1/schema");
        await WriteAsync("DROP VIEW broken");

        Assert.Contains("no such table", (string?)Assert.Single(after["missing"]!.AsArray()), StringComparison.Ordinal);
        Assert.NotEqual(before, (string?)after["version"]);
        Assert.Contains("broken", Names(after["tables"]!));
        Assert.NotEmpty(after["tables"]!.AsArray().Last()!["columns"]!.AsArray());
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT * FROM orders WHERE id = ?", "SEARCH orders USING INTEGER PRIMARY KEY (rowid=?)")]
    [InlineData("SELECT * FROM orders WHERE id = ?2", "SEARCH orders USING INTEGER PRIMARY KEY (rowid=?)")]
    [InlineData("UPDATE orders SET sum = :sum", "SCAN orders")]
    [InlineData("EXPLAIN QUERY PLAN SELECT * FROM orders", "SCAN orders")]
    [InlineData("SELECT * FROM nowhere", "no such table: nowhere")]
    public async Task A_statement_has_a_plan_without_values(string sql, string expected)
    {
        JsonNode answer = await AskAsync("root", "/api/v1/plan", new JsonObject { ["sql"] = sql }.ToJsonString());

        Assert.Equal(expected, (string?)(answer["error"] ?? answer["plan"]![0]!["detail"]));
    }

    [Fact]
    public async Task Statements_are_counted_over_every_way_to_run_them()
    {
        await WriteAsync("INSERT INTO people(name) VALUES ('Grace')", "INSERT INTO people(name) VALUES ('Edsger')");
        await AskAsync("root", "/db/query?q=SELECT+count(*)+FROM+people+WHERE+id+%3C+7");

        JsonArray costs = (await AskAsync("root", "/api/v1/statements"))["statements"]!.AsArray();

        JsonNode insert = costs.Single(static cost => (string?)cost!["sql"] == "INSERT INTO people(name) VALUES (?)")!;
        Assert.True((bool)insert["writes"]!);
        Assert.Equal((int)insert["count"]!, (int)insert["rows"]!);
        Assert.Contains(costs, static cost => (string?)cost!["sql"] == "SELECT count(*) FROM people WHERE id < ?");
        Assert.StartsWith(
            "403 ",
            await cluster.First.Client.AskAsync(
                HttpMethod.Get,
                "/api/v1/statements",
                headers: SecuredServer.Basic("clerk")
            ),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_log_has_the_values_of_a_write()
    {
        await AskAsync(
            "root",
            "/db/execute",
            """[["INSERT INTO people(name, id) VALUES (?, :id)", "O'Hara", {"id":77000}]]"""
        );

        JsonNode entry = (await AskAsync("root", "/api/v1/log?count=1"))["entries"]![0]!;

        Assert.Equal(["'O''Hara'", "id=77000"], entry["values"]![0]!.AsArray().Select(static each => (string)each!));
    }

    [Fact]
    public async Task The_log_shows_which_writes_failed()
    {
        await AskAsync("root", "/db/execute", """["INSERT INTO people(id) VALUES (88000)"]""");
        await AskAsync("root", "/db/execute", """["INSERT INTO people(id) VALUES (88000)"]""");

        JsonArray entries = (await AskAsync("root", "/api/v1/log?count=2"))["entries"]!.AsArray();

        Assert.Null(entries[0]!["error"]);
        Assert.Equal("UNIQUE constraint failed: people.id", (string?)entries[1]!["error"]);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Metrics_history_is_available_for_charts()
    {
        JsonNode history = await Poll.UntilAsync(
            () => AskAsync("clerk", "/api/v1/metrics/history"),
            static found => found["series"]!["writes"]!["values"]!.AsArray().Count > 0
        );

        int[] lengths =
        [
            .. history["series"]!.AsObject().Select(static each => each.Value!["values"]!.AsArray().Count).Distinct(),
        ];
        Assert.Single(lengths);
        Assert.True((long)history["series"]!["memory"]!["values"]![0]! > 0);
    }

    private static string[] Names(JsonNode array) => [.. array.AsArray().Select(static each => (string)each!["name"]!)];

    private async Task WriteAsync(params string[] statements)
    {
        JsonNode answer = await AskAsync(
            "root",
            "/db/execute",
            new JsonArray([.. statements.Select(static sql => (JsonNode)sql)]).ToJsonString()
        );
        Assert.DoesNotContain("error", answer.ToJsonString(), StringComparison.Ordinal);
    }

    private async Task<JsonNode> AskAsync(string user, string path, string? body = null)
    {
        string answer = await cluster.First.Client.AskAsync(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            path,
            body,
            headers: SecuredServer.Basic(user)
        );
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonNode.Parse(answer[4..])!;
    }
}
