using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>A libSQL client's table rebuild must not read a missing double-quoted column as a string.</summary>
[Trait("Tier", "All")]
public sealed class CopiedColumnsTests
{
    // «name» is sent in double quotes, and must end up in backticks. Only the table log(id, event) exists, and ¶
    // separates statements.
    [Theory]
    [InlineData("""INSERT INTO "n"("a", "b") SELECT «a», «b» FROM "o" WHERE c = "b";""")]
    [InlineData("""insert or ignore into main.n as x (a, [É b]) select distinct a, /* , */ «É B» from o""")]
    [InlineData("""INSERT INTO n(a, b) SELECT coalesce(«a», "none") AS "a", lower(trim(«b»)) FROM o""")]
    [InlineData("""INSERT INTO n(a, renamed) SELECT «a», «b» FROM o""")]
    [InlineData("""SELECT "a" FROM o¶REPLACE INTO n SELECT a, «b», CAST(«c» AS INT), date("now") FROM o¶SELECT 1""")]
    [InlineData("""WITH c AS (SELECT «a» FROM o) INSERT INTO n SELECT * FROM c JOIN (SELECT «b» FROM o)""")]
    [InlineData("""CREATE TEMP TABLE n AS SELECT «a», "x" AS kind, c FROM o UNION SELECT «a», "y", c FROM p""")]
    [InlineData("""CREATE TABLE n AS SELECT «a», coalesce("b", 0) FROM o""")]
    [InlineData("""INSERT INTO n(a, b, admin, name) SELECT a, «new», role = "admin", "name" || a FROM o""")]
    [InlineData("""INSERT INTO log(rowid, event) SELECT id, "new" FROM o""")]
    [InlineData("""INSERT INTO log(id, event) SELECT «id», "text" FROM o""")]
    [InlineData("""INSERT INTO log("id", "event") SELECT id, «b» FROM o""")]
    [InlineData("""INSERT INTO log(id, renamed) SELECT id, «b» FROM o""")]
    [InlineData("""INSERT INTO log(id, event) SELECT id, lower(trim(«b»)) FROM main.o¶DROP TABLE IF EXISTS [O]""")]
    [InlineData("""CREATE TABLE n AS SELECT a, «b» AS c, date("now") AS d FROM o¶ALTER TABLE o RENAME TO old""")]
    [InlineData("""DROP TABLE o¶INSERT INTO log SELECT id, "text" FROM o¶DROP TABLE p¶ALTER TABLE o RENAME a TO b""")]
    [InlineData("""INSERT INTO n(a, b) SELECT "a", "b" WHERE NOT EXISTS (SELECT "a" FROM n)""")]
    [InlineData("""INSERT INTO n(a, b) VALUES ("a", (SELECT "b" FROM o))""")]
    [InlineData("""INSERT INTO "n" SELECT «only» FROM "o";""")]
    [InlineData("""INSERT INTO log SELECT id, "created" FROM o""")]
    [InlineData("""INSERT INTO main.LOG SELECT id, «Event» FROM o""")]
    [InlineData("""INSERT INTO log SELECT *, «event» FROM o""")]
    [InlineData("""INSERT INTO log SELECT id, event, «added» FROM o""")]
    [InlineData("""CREATE TABLE n(a INT, b, c AS (1), d, UNIQUE (a))¶INSERT INTO n SELECT a, "x", «d» FROM o""")]
    [InlineData("""CREATE TABLE IF NOT EXISTS n(a)¶INSERT INTO n SELECT "text" FROM o""")]
    [InlineData("""CREATE VIEW tables AS SELECT "a" FROM (SELECT "a" FROM o)""")]
    [InlineData("""CREATE TRIGGER t AFTER DELETE ON o BEGIN SELECT 1; INSERT INTO n(a) SELECT "a" FROM o; END""")]
    public async Task Only_copied_columns_are_requoted(string marked)
    {
        string sql = marked.Replace('«', '"').Replace('»', '"');

        Assert.Equal(marked.Replace('«', '`').Replace('»', '`'), await RequoteAsync(sql));

        // Malformed statements are left for SQLite to reject.
        for (int at = 0; at < sql.Length; at++)
        {
            Assert.Equal(sql[..at], (await RequoteAsync(sql[..at])).Replace('`', '"'));
            Assert.NotEmpty(await RequoteAsync(sql.Remove(at, 1)));
        }
    }

    [Fact]
    public async Task Quotes_inside_and_next_to_a_name_keep_their_meaning() =>
        Assert.Equal(
            """INSERT INTO n SELECT `a"b`, `c``d` `e` FROM o""",
            await RequoteAsync("""INSERT INTO n SELECT "a""b", "c`d"`e` FROM o""")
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
        const string Mixed = """INSERT INTO m(a, renamed) SELECT a, "b" FROM o""";
        string script = JsonValue.Create($"{Copy}; DROP TABLE o").ToJsonString();
        string mixed = JsonValue.Create($"CREATE TABLE m(a, renamed); {Mixed}; DROP TABLE o").ToJsonString();

        string[] failures =
        [
            await RunAsync(Copy, "DROP TABLE o"),
            await RunAsync("""INSERT INTO n SELECT a, "b" FROM o"""),
            await RunAsync("BEGIN", Copy, "DROP TABLE o", "COMMIT"),
            await RunAsync("SELECT 1", "BEGIN", Copy, "DROP TABLE o", "COMMIT"),
            await server.Client.PostAsync("/v2/pipeline", $$"""{"requests":[{"type":"sequence","sql":{{script}}}]}"""),
            await RunAsync("BEGIN", "CREATE TABLE m(a, renamed)", Mixed, "DROP TABLE o", "COMMIT"),
            await server.Client.PostAsync(
                "/v2/pipeline",
                $$"""
                {"requests":[{"type":"sequence","sql":"BEGIN; CREATE TABLE m(a, renamed)"},
                {"type":"sequence","sql":{{JsonValue.Create(Mixed).ToJsonString()}}},{"type":"close"}]}
                """
            ),
            await server.Client.PostAsync("/v2/pipeline", $$"""{"requests":[{"type":"sequence","sql":{{mixed}}}]}"""),
        ];
        string rows = await RunAsync("""INSERT INTO n("a", "b") SELECT "a", "b" FROM v""", "SELECT * FROM n");
        string constant = await RunAsync("""INSERT INTO n SELECT "a", "text" FROM o""", "SELECT b FROM n");

        Assert.Matches("^200 .*text.*trigger", constant);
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

    private static async Task<string> RequoteAsync(string sql)
    {
        var log = new SqlDescription([], [new SqlColumn("id", "", "log"), new SqlColumn("event", "", "log")]);
        IReadOnlyList<SqlStatement> statements = await CopiedColumns.RequoteAsync(
            [.. sql.Split('¶').Select(static each => new SqlStatement(each))],
            query =>
                ValueTask.FromResult(
                    query.Sql.EndsWith("`log`", StringComparison.OrdinalIgnoreCase) ? log : new SqlDescription([], [])
                )
        );
        return string.Join('¶', statements.Select(static each => each.Sql));
    }
}
