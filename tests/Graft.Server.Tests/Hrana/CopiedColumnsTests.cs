using System.Text;
using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>A libSQL client's table rebuild must not read a missing double-quoted column as a string.</summary>
public sealed class CopiedColumnsTests
{
    // «name» is sent in double quotes, and must end up in backticks.
    [Theory]
    [InlineData("""INSERT INTO "n"("a", "b") SELECT «a», «b» FROM "o" WHERE c = "b";""")]
    [InlineData("""insert or ignore into main.n as x (a, [É b]) select distinct a, /* , */ «É B» from o""")]
    [InlineData("""INSERT INTO n(a, b) SELECT coalesce(«a», "none") AS "a", lower(trim(«b»)) FROM o""")]
    [InlineData("""INSERT INTO n(a, renamed) SELECT «a», «b» FROM o""")]
    [InlineData("""SELECT "a" FROM o; REPLACE INTO n SELECT a, «b», CAST(«c» AS INT), date("now") FROM o; SELECT 1""")]
    [InlineData("""WITH c AS (SELECT «a» FROM o) INSERT INTO n SELECT * FROM c JOIN (SELECT «b» FROM o)""")]
    [InlineData("""CREATE TEMP TABLE n AS SELECT «a», "x" AS kind, c FROM o UNION SELECT «a», "y", c FROM p""")]
    [InlineData("""CREATE TABLE n AS SELECT «a», coalesce("b", 0) FROM o""")]
    [InlineData("""INSERT INTO n(a, b, admin, name) SELECT a, "new", role = "admin", "name" || a FROM o""")]
    [InlineData("""INSERT INTO n(a, b) SELECT "a", "b" WHERE NOT EXISTS (SELECT "a" FROM n)""")]
    [InlineData("""INSERT INTO n(a, b) VALUES ("a", (SELECT "b" FROM o))""")]
    [InlineData("""INSERT INTO n SELECT "text" FROM o""")]
    [InlineData("""CREATE VIEW tables AS SELECT "a" FROM (SELECT "a" FROM o)""")]
    [InlineData("""CREATE TRIGGER t AFTER DELETE ON o BEGIN SELECT 1; INSERT INTO n(a) SELECT "a" FROM o; END""")]
    public void Only_copied_columns_are_requoted(string marked)
    {
        string sql = marked.Replace('«', '"').Replace('»', '"');

        Assert.Equal(marked.Replace('«', '`').Replace('»', '`'), Requote(sql));

        // Malformed statements are left for SQLite to reject.
        for (int at = 0; at < sql.Length; at++)
        {
            Assert.Equal(sql[..at], Requote(sql[..at]).Replace('`', '"'));
            Assert.NotEmpty(Requote(sql.Remove(at, 1)));
        }
    }

    [Fact]
    public void Quotes_inside_and_next_to_a_name_keep_their_meaning() =>
        Assert.Equal(
            """INSERT INTO n SELECT `a"b`, `c``d` `e` FROM o""",
            Requote("""INSERT INTO n SELECT "a""b", "c`d"`e` FROM o""")
        );

    [Fact]
    public async Task A_rebuild_with_a_missing_column_fails_and_keeps_the_table()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        const string Copy = """INSERT INTO n("a", "b") SELECT "a", "b" FROM o""";
        await RunAsync(
            """CREATE TABLE o(a CHECK (a <> "bad"))""",
            """INSERT INTO o VALUES ("kept")""",
            """CREATE VIEW v AS SELECT a, "view" AS b FROM o""",
            "CREATE TABLE n(a, b)",
            """CREATE TRIGGER t AFTER INSERT ON n BEGIN UPDATE n SET b = b || "+trigger"; END"""
        );
        string script = JsonValue.Create($"{Copy}; DROP TABLE o").ToJsonString();

        string[] failures =
        [
            await RunAsync(Copy, "DROP TABLE o"),
            await RunAsync("BEGIN", Copy, "DROP TABLE o", "COMMIT"),
            await RunAsync("SELECT 1", "BEGIN", Copy, "DROP TABLE o", "COMMIT"),
            await server.Client.PostAsync("/v2/pipeline", $$"""{"requests":[{"type":"sequence","sql":{{script}}}]}"""),
        ];
        string rows = await RunAsync("""INSERT INTO n("a", "b") SELECT "a", "b" FROM v""", "SELECT * FROM n");

        Assert.All(failures, static text => Assert.Contains("no such column: b", text, StringComparison.Ordinal));
        Assert.Equal(
            "kept view+trigger",
            string.Join(' ', Assert.Single(JsonNode.Parse(rows[4..])![1]!["results"]!["rows"]!.AsArray())!.AsArray())
        );

        Task<string> RunAsync(params string[] statements)
        {
            var list = new JsonArray([.. statements.Select(static sql => JsonValue.Create(sql))]);
            return server.Client.PostAsync("/", new JsonObject { ["statements"] = list }.ToJsonString());
        }
    }

    private static string Requote(string sql) =>
        Encoding.UTF8.GetString(CopiedColumns.Requote(Encoding.UTF8.GetBytes(sql)).Span);
}
