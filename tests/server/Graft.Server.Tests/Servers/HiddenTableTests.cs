using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that the defaults, constraints, columns and indexes of a table do not leak to a user who may not read it.
/// </summary>
[Trait("Tier", "All")]
public sealed class HiddenTableTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Schema = """
        CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, x);
        CREATE TABLE customers(id INTEGER PRIMARY KEY, x);
        CREATE TABLE payroll(id INTEGER PRIMARY KEY, salary_of_ceo INT DEFAULT 123456, note TEXT DEFAULT 'secret-bonus'
          CHECK(length(note) < 654321), customer REFERENCES customers(id) ON DELETE SET DEFAULT);
        CREATE INDEX payroll_by_salary ON payroll(salary_of_ceo) WHERE salary_of_ceo > 777001;
        CREATE UNIQUE INDEX payroll_by_length ON payroll(length(note) + 777002);
        CREATE VIEW paid AS SELECT id FROM payroll WHERE salary_of_ceo < 777001;
        CREATE TABLE hooked(x);
        CREATE TRIGGER hook AFTER INSERT ON hooked BEGIN UPDATE payroll SET salary_of_ceo=777001; END;
        """;

    private static readonly string[] Secrets =
    [
        "123456",
        "secret-bonus",
        "654321",
        "777001",
        "777002",
        "salary_of_ceo",
        "payroll_by",
        "4 columns",
    ];

    public static TheoryData<string> Statements =>
        [
            .. from explain in (string[])["EXPLAIN ", "EXPLAIN QUERY PLAN ", "/**/ explain -- x\n query plan "]
            from sql in (string[])
                [
                    "SELECT * FROM payroll",
                    "SELECT count(*) FROM payroll WHERE salary_of_ceo > 777009",
                    "INSERT INTO payroll DEFAULT VALUES",
                    "INSERT INTO payroll SELECT * FROM payroll",
                    "INSERT INTO orders(x) SELECT note FROM payroll",
                    "WITH c AS (SELECT 1) INSERT INTO payroll(id) SELECT * FROM c",
                    "REPLACE INTO payroll(id) VALUES (1)",
                    "UPDATE payroll SET id=1",
                    "DELETE FROM payroll",
                    "SELECT * FROM paid",
                    "SELECT * FROM orders JOIN paid USING (id)",
                    "DELETE FROM customers WHERE id=1",
                    "INSERT INTO hooked VALUES (1)",
                ]
            select explain + sql,
            "INSERT INTO payroll DEFAULT VALUES RETURNING *",
            "INSERT INTO payroll VALUES (1)",
            "PRAGMA table_info(payroll)",
            "PRAGMA table_xinfo(payroll)",
            "PRAGMA index_list(payroll)",
            "PRAGMA index_info(payroll_by_salary)",
            "PRAGMA index_xinfo(payroll_by_length)",
            "SELECT * FROM pragma_table_info('payroll')",
            "SELECT * FROM pragma_index_list('payroll')",
            "SELECT sql FROM sqlite_master",
        ];

    [Theory]
    [MemberData(nameof(Statements))]
    public async Task No_endpoint_reveals_the_schema_of_an_unreadable_table(string sql)
    {
        await MakeAsync();
        string text = JsonSerializer.Serialize(sql);
        string begun = await AskAsync("/api/v1/transactions", "");
        string transaction = $"{JsonNode.Parse(begun[4..])!["transaction"]}";
        (string Path, string Body)[] ways =
        [
            ("/db/query", $"[{text}]"),
            ("/db/execute", $"[{text}]"),
            ("/db/request", $"[{text}]"),
            ($"/db/request?tx={transaction}", $"[{text}]"),
            ("/api/v1/plan", $$"""{"sql":{{text}}}"""),
            ("/v2/pipeline", $$$"""{"requests":[{"type":"execute","stmt":{"sql":{{{text}}}}}]}"""),
            ("/v2/pipeline", $$"""{"requests":[{"type":"describe","sql":{{text}}}]}"""),
            ("/v3/cursor", $$$"""{"batch":{"steps":[{"stmt":{"sql":{{{text}}}}}]}}"""),
        ];
        foreach ((string path, string body) in ways)
        {
            string answer = await AskAsync(path, body);

            Assert.All(Secrets, secret => Assert.DoesNotContain(secret, answer, StringComparison.Ordinal));

            // The plan and columns of a pragma query are the same for every table, so they reveal nothing.
            bool isSame =
                sql.Contains("pragma_", StringComparison.Ordinal)
                && !answer.Contains("values", StringComparison.Ordinal);
            Assert.True(isSame || answer.Contains("error", StringComparison.Ordinal), answer);
        }
    }

    [Theory]
    [InlineData("EXPLAIN SELECT x FROM orders WHERE id=1", "opcode")]
    [InlineData("EXPLAIN INSERT INTO orders(x) VALUES (1)", "opcode")]
    [InlineData("EXPLAIN QUERY PLAN WITH payroll AS (SELECT 1 AS id) SELECT * FROM payroll, orders", "SCAN")]
    [InlineData("SELECT id FROM paid", "\"columns\":[\"id\"]")]
    public async Task Details_of_readable_tables_are_shown(string sql, string expected)
    {
        await MakeAsync();

        Assert.Contains(
            expected,
            await AskAsync("/db/query", $"[{JsonSerializer.Serialize(sql)}]"),
            StringComparison.Ordinal
        );
    }

    /// <summary>A write-only user may describe a write, which clients do before each one.</summary>
    [Fact]
    public async Task A_write_only_user_cannot_see_constraint_definitions()
    {
        await MakeAsync();
        await cluster.SetAsync("bob", "write:payroll", "read:customers");
        const string Write = """
            ["INSERT INTO payroll(id, note) VALUES (1, zeroblob(700000))", "INSERT INTO payroll(id) VALUES (5)",
             "INSERT INTO payroll(id) VALUES (6)"]
            """;

        string answer = await AskAsync("/db/execute", Write, "bob");
        string described = await AskAsync(
            "/v2/pipeline",
            """{"requests":[{"type":"describe","sql":"INSERT INTO payroll(id) VALUES (?)"}]}""",
            "bob"
        );

        Assert.Contains("CHECK constraint failed\"", answer, StringComparison.Ordinal);
        Assert.Contains("UNIQUE constraint failed\"", answer, StringComparison.Ordinal);
        Assert.All(Secrets, secret => Assert.DoesNotContain(secret, answer, StringComparison.Ordinal));
        Assert.Contains("\"is_readonly\":false", described, StringComparison.Ordinal);
    }

    private Task<string> AskAsync(string path, string body, string user = "ada") =>
        cluster.First.Client.AskAsync(HttpMethod.Post, path, body, headers: SecuredServer.Basic(user));

    private async Task MakeAsync()
    {
        await cluster.SetAsync("root", "admin");
        await cluster.SetAsync(
            "ada",
            "read:orders",
            "write:orders",
            "read:customers",
            "write:customers",
            "read:hooked",
            "write:hooked",
            "read:paid"
        );
        await cluster.First.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            Schema,
            "text/plain",
            SecuredServer.Basic("root")
        );
    }
}
