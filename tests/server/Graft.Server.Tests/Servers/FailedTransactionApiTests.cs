using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests what the HTTP API stores and reports if a statement fails in a script or a transaction.</summary>
public sealed class FailedTransactionApiTests
{
    private const string Error = "\"error\":\"CHECK constraint failed: n\"";
    private const string RolledBack = "\"rolled_back\":true";
    private const string Bad = "INSERT INTO t VALUES (0)";

    private const string Transaction = $"""["BEGIN", "INSERT INTO t VALUES (2)", "{Bad}", "COMMIT"]""";

    private const string Mixed =
        $"""["INSERT INTO t VALUES (1)", "BEGIN", "INSERT INTO t VALUES (2)", "{Bad}", "COMMIT", "DELETE FROM t"]""";

    [Fact]
    public async Task The_response_marks_the_statements_that_were_rolled_back()
    {
        await using SqliteServer server = await StartAsync();

        foreach (string route in (string[])["execute", "request", "execute?queue&wait"])
        {
            await server.Client.PostAsync("/db/execute", """["DELETE FROM t"]""");

            string response = await server.Client.PostAsync($"/db/{route}", Mixed);

            Assert.StartsWith(
                $$"""200 {"results":[{"last_insert_id":1,"rows_affected":1},{{{RolledBack}}},{{{RolledBack}}},"""
                    + $$"""{{{Error}},{{RolledBack}}}]""",
                response,
                StringComparison.Ordinal
            );
            Assert.Equal("[[1]]", await StoredAsync(server));
        }

        Assert.Contains(
            $$"""{"item":2,{{RolledBack}}}""",
            await server.Client.PostAsync("/db/execute?format=ndjson", Mixed),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_rebuild_whose_copy_fails_keeps_the_table()
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync(
            "/db/execute",
            """
            ["INSERT INTO t VALUES (1)", "CREATE TABLE u(n)", "INSERT INTO u SELECT m FROM t", "DROP TABLE t",
             "ALTER TABLE u RENAME TO t"]
            """
        );

        Assert.EndsWith(
            $$"""{"error":"no such column: m"},{"error":"{{SqlErrors.DropAfterFailure}}"}]}""",
            response,
            StringComparison.Ordinal
        );
        Assert.Equal("[[1]]", await StoredAsync(server));
    }

    [Fact]
    public async Task A_string_that_was_partly_committed_is_not_marked_as_rolled_back()
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync(
            "/db/execute",
            $"""["INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2)", "{Bad}", "COMMIT"]"""
        );

        Assert.Equal($$"""200 {"results":[{"rolled_back_from":1},{{{Error}},{{RolledBack}}}]}""", response);
        Assert.Equal("[[1]]", await StoredAsync(server));
    }

    [Theory]
    [InlineData("SELECT 1; BEGIN; INSERT INTO t VALUES (1); COMMIT")]
    [InlineData("SELECT 1; SAVEPOINT a; INSERT INTO t VALUES (1); RELEASE a")]
    [InlineData("PRAGMA foreign_keys=OFF; INSERT INTO t VALUES (1)")]
    public async Task A_script_that_starts_like_a_query_can_write(string script)
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync("/db/request", $"""["{script}"]""");

        Assert.DoesNotContain("error", response, StringComparison.Ordinal);
        Assert.Equal("[[1]]", await StoredAsync(server));
    }

    [Fact]
    public async Task The_error_of_a_script_names_its_statement()
    {
        await using SqliteServer server = await StartAsync();
        const string Script = $"SAVEPOINT s;; INSERT INTO t VALUES (1);\n{Bad}; RELEASE s; DROP TABLE t";
        const string Named = $"{Error},\"statement\":2,\"sql\":\"{Bad}\"";

        string executed = await server.Client.AskAsync(HttpMethod.Post, "/db/execute", Script, "text/plain");
        string loaded = await server.Client.AskAsync(HttpMethod.Post, "/db/load", Script, "text/plain");
        string read = await server.Client.PostAsync("/db/request", """["SELECT json('{'); DROP TABLE t"]""");

        Assert.Equal($$"""200 {"results":[{{{Named}},{{RolledBack}}}]}""", executed);
        Assert.Equal($$"""400 {"results":[{{{Named}}}]}""", loaded);
        Assert.Equal("""200 {"results":[{"error":"malformed JSON","statement":0,"sql":"SELECT json('{')"}]}""", read);
        Assert.Equal("", await StoredAsync(server));
    }

    [Fact]
    public async Task An_interactive_transaction_stays_open_but_a_string_stops_at_its_first_error()
    {
        await using SqliteServer server = await StartAsync();

        using HttpResponseMessage begun = await server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?tx=begin",
            $"""["INSERT INTO t VALUES (1); {Bad}; INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (3)"]"""
        );
        await server.Client.PostAsync(
            $"/api/v1/transactions/commit?tx={HttpCaller.Header(begun, "X-Graft-Transaction")}"
        );

        Assert.Equal("[[1],[3]]", await StoredAsync(server));
    }

    [Fact]
    public async Task A_queued_failure_does_not_affect_the_other_queued_writes()
    {
        await using SqliteServer server = await StartAsync();

        await server.Client.PostAsync("/db/execute?queue", """["START TRANSACTION", "INSERT INTO t VALUES (7)"]""");
        await server.Client.PostAsync("/db/execute?queue", $"""["{Bad}; INSERT INTO t VALUES (8)"]""");
        await server.Client.PostAsync("/db/execute?queue", """["INSERT INTO t VALUES (1)"]""");
        await server.Client.PostAsync("/db/execute?queue", """["BEGIN", "INSERT INTO t VALUES (9)"]""");
        await server.Client.PostAsync("/db/execute?queue", Transaction);
        await server.Client.PostAsync("/db/execute?queue&wait", """["INSERT INTO t VALUES (3)"]""");

        Assert.Equal("[[1],[3]]", await StoredAsync(server));
    }

    [Fact]
    public async Task Before_the_upgrade_is_complete_a_transaction_is_atomic_or_refused()
    {
        await using SqliteServer server = await StartAsync(RuleSets.Seventh);

        string alone = await server.Client.PostAsync("/db/execute", Transaction);
        string mixed = await server.Client.PostAsync("/db/execute", Mixed);
        string queued = await server.Client.PostAsync("/db/execute?queue", Mixed);

        Assert.Equal($$"""200 {"results":[{{{RolledBack}}},{{{RolledBack}}},{{{Error}},{{RolledBack}}}]}""", alone);
        Assert.Matches("^400 .*until all nodes run Graft 0.7.0", mixed);
        Assert.Matches("^400 .*until all nodes run Graft 0.7.0", queued);
        Assert.Equal("", await StoredAsync(server));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public async Task An_item_that_fails_for_a_surplus_value_has_no_effect(int rules)
    {
        await using SqliteServer server = await StartAsync(RuleSets.All[rules - 1]);
        const string Items = """
            [["INSERT INTO t VALUES (?)", 1], ["INSERT INTO t VALUES (?)", 2, 2], ["INSERT INTO t VALUES (?)", 3],
             ["INSERT INTO t VALUES (4); INSERT INTO t VALUES (?)", 5, 5]]
            """;
        string[] routes = ["execute", "execute?strict", "request", "execute?queue&wait", "execute?tx=begin"];

        foreach (string route in routes)
        {
            await server.Client.PostAsync("/db/execute", """["DELETE FROM t"]""");

            using HttpResponseMessage response = await server.Client.SendAsync(HttpMethod.Post, $"/db/{route}", Items);
            if (response.Headers.TryGetValues("X-Graft-Transaction", out IEnumerable<string>? open))
            {
                await server.Client.PostAsync($"/api/v1/transactions/commit?tx={open.Single()}");
            }

            Assert.Matches(
                "rows_affected.*more values were supplied.*rows_affected.*more values were supplied",
                await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
            );
            Assert.Equal("[[1],[3]]", await StoredAsync(server));
        }
    }

    [Theory]
    [InlineData("/db/query")]
    [InlineData("/db/query?format=ndjson")]
    [InlineData("/db/query?tx=begin&commit")]
    [InlineData("/db/request")]
    public async Task A_query_with_a_surplus_value_fails(string path)
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync(path, """[["SELECT 2 IN (?)", 1, 2]]""");

        Assert.Contains("more values were supplied", response, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/db/request", "[[7]]")]
    [InlineData("/db/request?strict", "more values were supplied")]
    public async Task Values_for_SQL_without_a_placeholder_fail_only_on_request(string path, string expected)
    {
        await using SqliteServer server = await StartAsync();

        string response = await server.Client.PostAsync(path, """[["SELECT :n", 1, {"n": 7}]]""");

        Assert.Contains(expected, response, StringComparison.Ordinal);
    }

    private static async Task<SqliteServer> StartAsync(SqlRules? rules = null)
    {
        SqliteServer server = await SqliteServer.StartAsync(configure: options =>
            options.SqlRules = rules ?? RuleSets.Newest
        );
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(n CHECK (n))"]""");
        return server;
    }

    private static async Task<string> StoredAsync(SqliteServer server)
    {
        string response = await server.Client.GetAsync("/db/query?q=SELECT+n+FROM+t");
        Assert.DoesNotContain("error", response, StringComparison.Ordinal);
        return response.Split("\"values\":") is [_, var values] ? values[..^"}]}".Length] : "";
    }
}
