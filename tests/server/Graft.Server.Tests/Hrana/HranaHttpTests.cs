using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>Tests Hrana over HTTP, as libSQL's clients use it, against a full server.</summary>
public sealed class HranaHttpTests : IAsyncLifetime
{
    private SqliteServer _server = null!;

    private HttpCaller Client => _server.Client;

    public async ValueTask InitializeAsync() => _server = await SqliteServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("/v1")]
    [InlineData("/v2")]
    [InlineData("/v3")]
    [InlineData("/v3-protobuf")]
    public async Task A_client_finds_each_version(string path) =>
        Assert.StartsWith("200 ", await Client.GetAsync(path), StringComparison.Ordinal);

    [Fact]
    public async Task Every_kind_of_value_comes_back_as_it_was_sent()
    {
        const string Sent = """
            [{"type":"null"},{"type":"integer","value":"-9223372036854775808"},{"type":"float","value":0.1},
            {"type":"text","value":"a\u0000ž\""},{"type":"blob","base64":"AP8"}]
            """;

        JsonNode result = await ExecuteAsync("SELECT ?, ?, ?, ?, ?", Sent);

        Assert.True(
            JsonNode.DeepEquals(JsonNode.Parse(Sent), result["response"]!["result"]!["rows"]![0]),
            result.ToJsonString()
        );
    }

    [Fact]
    public async Task A_write_returns_the_row_count_and_last_rowid()
    {
        await ExecuteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE)");
        await ExecuteAsync("INSERT INTO t(a) VALUES (1)");

        JsonNode result = await ExecuteAsync("INSERT INTO t(a) VALUES (2), (3)");

        Assert.Equal(
            """{"cols":[],"rows":[],"affected_row_count":2,"last_insert_rowid":"3","rows_written":2}""",
            result["response"]!["result"]!.ToJsonString()
        );
    }

    [Theory]
    [InlineData("INSERT", "3")]
    [InlineData("INSERT OR ROLLBACK", "0")]
    public async Task Each_write_of_a_transactions_batch_has_its_own_outcome(string verb, string rows)
    {
        await ExecuteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY)");
        string[] values = ["NULL", "NULL", "last_insert_rowid() + 10", "1", "NULL"];
        IEnumerable<string> writes = values.Select(
            (id, at) =>
                $$"""{"condition":{"step":{{at}},"type":"ok"},"stmt":{"sql":"{{verb}} INTO t VALUES ({{id}})"} }"""
        );
        const string Begin = """{"stmt":{"sql":"BEGIN IMMEDIATE"}}""";
        const string Commit = """{"stmt":{"sql":"COMMIT"}}""";
        string body = $$$"""{"batch":{"steps":[{{{Begin}}},{{{string.Join(',', writes)}}},{{{Commit}}}]}}""";

        string response = await Client.PostAsync("/v1/batch", body);

        JsonNode batch = JsonNode.Parse(response[response.IndexOf('{', StringComparison.Ordinal)..])!["result"]!;
        IEnumerable<string> seen = Enumerable
            .Range(1, values.Length)
            .Select(step =>
                batch["step_results"]![step] is { } result
                    ? $"{result["affected_row_count"]}@{result["last_insert_rowid"]}"
                    : $"{batch["step_errors"]![step]?["code"] ?? "-"}"
            );
        Assert.Equal("1@1 1@2 1@12 SQLITE_CONSTRAINT -", string.Join(' ', seen));
        JsonNode count = await ExecuteAsync("SELECT count(*) FROM t");
        Assert.Equal(rows, (string?)count["response"]!["result"]!["rows"]![0]![0]!["value"]);
    }

    /// <summary>The JavaScript client reports the first step that has an error as the statement that failed.</summary>
    [Theory]
    [InlineData("9223372036854775807, NULL", true, "error - - - - -", "maximum rowid")]
    [InlineData("9223372036854775807, NULL", false, "ok error - -", "the next 2 ran as one request")]
    [InlineData("2, 99", true, "ok ok ok ok error ok", "FOREIGN KEY")]
    [InlineData("1, NULL", true, "ok ok error - - ok", "UNIQUE")]
    public async Task A_batch_blames_no_statement_that_succeeded(string row, bool isWhole, string steps, string error)
    {
        await ExecuteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)");
        string[] rows = ["1, NULL", row, "3, NULL"];
        IEnumerable<string> chain = rows.Select(static each => $"INSERT INTO t VALUES ({each})")
            .Concat(isWhole ? ["COMMIT"] : [])
            .Select((sql, at) => $$"""{"condition":{"type":"ok","step":{{at}} },"stmt":{"sql":"{{sql}}"} }""");
        const string Begin = """{"stmt":{"sql":"BEGIN IMMEDIATE"}}""";
        const string Rollback = """
            ,{"condition":{"type":"not","cond":{"type":"ok","step":4}},"stmt":{"sql":"ROLLBACK"}}
            """;
        string body = $$"""{"batch":{"steps":[{{Begin}},{{string.Join(',', chain)}}{{(isWhole ? Rollback : "")}}]} }""";

        string response = await Client.PostAsync("/v1/batch", body);

        JsonNode batch = JsonNode.Parse(response[response.IndexOf('{', StringComparison.Ordinal)..])!["result"]!;
        IEnumerable<string> seen = batch["step_results"]!
            .AsArray()
            .Zip(batch["step_errors"]!.AsArray(), static (result, failure) => failure is not null ? "error"
                : result is null ? "-"
                : "ok");
        Assert.Equal(steps, string.Join(' ', seen));
        Assert.Contains(error, batch["step_errors"]!.ToJsonString(), StringComparison.Ordinal);
        JsonNode count = await ExecuteAsync("SELECT count(*) FROM t");
        Assert.Equal("0", (string?)count["response"]!["result"]!["rows"]![0]![0]!["value"]);
    }

    /// <summary>libSQL's clients expect the codes of libSQL's own server, which has no extended codes.</summary>
    [Fact]
    public async Task An_error_has_the_code_of_SQLite_and_the_extended_one_beside_it()
    {
        await AskAsync("""{"type":"sequence","sql":"CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1)"}""");

        JsonNode result = await ExecuteAsync("INSERT INTO t VALUES (1)");

        Assert.Equal(
            """{"message":"UNIQUE constraint failed: t.a","code":"SQLITE_CONSTRAINT","""
                + "\"extended_code\":\"SQLITE_CONSTRAINT_UNIQUE\"}",
            result["error"]?.ToJsonString()
        );
    }

    [Fact]
    public async Task A_statement_is_described_and_not_run()
    {
        await ExecuteAsync("CREATE TABLE t(a INTEGER, b TEXT)");

        JsonNode result = await AskAsync(
            """{"type":"describe","sql":"INSERT INTO t VALUES (?2, :b) RETURNING b, a+1 AS c"}"""
        );

        Assert.Equal(
            """{"params":[{"name":null},{"name":"?2"},{"name":":b"}],"""
                + "\"cols\":[{\"name\":\"b\",\"decltype\":\"TEXT\"},{\"name\":\"c\",\"decltype\":null}],"
                + "\"is_explain\":false,\"is_readonly\":false}",
            result["response"]!["result"]!.ToJsonString()
        );
        Assert.Empty((await ExecuteAsync("SELECT * FROM t"))["response"]!["result"]!["rows"]!.AsArray());
        JsonNode refused = await AskAsync("""{"type":"describe","sql":"SELECT x"}""");
        Assert.Equal("SQLITE_ERROR", (string?)refused["error"]!["code"]);
    }

    [Fact]
    public async Task A_stream_continues_with_a_single_use_baton()
    {
        JsonNode first = await PostAsync("""{"requests":[{"type":"store_sql","sql_id":7,"sql":"SELECT 42 AS a"}]}""");
        string baton = (string)first["baton"]!;

        const string Requests = """[{"type":"execute","stmt":{"sql_id":7}},{"type":"close"}]""";
        JsonNode second = await PostAsync($$"""{"baton":"{{baton}}","requests":{{Requests}}}""");

        Assert.Equal("42", (string?)second["results"]![0]!["response"]!["result"]!["rows"]![0]![0]!["value"]);
        Assert.Null(second["baton"]);
        Assert.Null(first["base_url"]);
        Assert.StartsWith(
            """410 {"message":"the stream has expired""",
            await Client.PostAsync("/v2/pipeline", $$"""{"baton":"{{baton}}","requests":[]}"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_cursor_returns_one_line_per_entry()
    {
        string answer = await Client.PostAsync(
            "/v3/cursor",
            """
            {"batch":{"steps":[{"stmt":{"sql":"VALUES (1), (2)"}},{"stmt":{"sql":"SELECT nothing"}},
            {"stmt":{"sql":"SELECT 3"},"condition":{"type":"ok","step":1}}]}}
            """
        );

        string[] lines = answer.Split('\n');
        Assert.Contains("\"baton\":\"", lines[0], StringComparison.Ordinal);
        Assert.Equal(
            ["step_begin", "row", "row", "step_end", "step_error"],
            lines[1..].Select(static line => (string)JsonNode.Parse(line)!["type"]!)
        );
    }

    /// <summary>Reads 400 rows of 50,000 bytes each, which exceeds the 16 MiB limit on non-cursor responses.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("ROLLBACK")]
    [InlineData("BEGIN TRANSACTION READONLY")]
    [InlineData("BEGIN")]
    public async Task A_cursor_gives_answers_of_any_length(string begin)
    {
        const string Read =
            "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM n WHERE i<400) "
            + "SELECT i, printf('%.*c', 50000, 'x') FROM n";
        string body = """
            {"batch":{"steps":[{"stmt":{"sql":"BEGIN"}},{"stmt":{"sql":"SELECT"}},
            {"stmt":{"sql":"COMMIT"},"condition":{"type":"ok","step":1}},
            {"stmt":{"sql":"ROLLBACK"},"condition":{"type":"not","cond":{"type":"ok","step":2}}}]}}
            """;

        string answer = await Client.PostAsync(
            "/v3/cursor",
            body.Replace("BEGIN", begin, StringComparison.Ordinal).Replace("SELECT", Read, StringComparison.Ordinal)
        );

        string[] rows =
        [
            .. answer.Split('\n').Where(static line => line.Contains("\"row\":", StringComparison.Ordinal)),
        ];
        Assert.Equal(400, rows.Length);
        Assert.Contains("\"value\":\"400\"", rows[^1], StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("{}")]
    [InlineData("""{"requests":[{"type":"execute","stmt":{"sql":"SELECT 1"}}]}""")]
    public async Task A_cursor_without_a_batch_is_refused(string body) =>
        Assert.Equal(
            """400 {"message":"invalid Hrana JSON: a cursor request must contain a batch","code":"PROTOCOL_ERROR","""
                + "\"error\":\"invalid Hrana JSON: a cursor request must contain a batch\"}",
            await Client.PostAsync("/v3/cursor", body)
        );

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("{", "invalid Hrana JSON")]
    [InlineData("[]", "expected an object")]
    [InlineData("""{"requests":[{"type":"dance"}]}""", "unknown request type 'dance'")]
    [InlineData("""{"requests":[{"type":"execute","stmt":{"args":[{"type":"integer","value":"12x"}]}}]}""", "number")]
    [InlineData(
        """{"requests":[{"type":"execute","stmt":{"args":[{"type":"integer","value":"9223372036854775808"}]}}]}""",
        "a number is invalid or out of range"
    )]
    [InlineData("""{"baton":"0.x","requests":[]}""", "the stream is")]
    public async Task A_malformed_request_returns_a_JSON_error(string body, string why)
    {
        using HttpResponseMessage response = await Client.SendAsync(HttpMethod.Post, "/v2/pipeline", body);

        Assert.Equal("application/json", response.Content.Headers.ContentType?.ToString());
        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Contains(why, (string)JsonNode.Parse(text)!["message"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_after_a_close_in_a_pipeline_are_not_run()
    {
        await ExecuteAsync("CREATE TABLE t(a)");

        JsonNode answer = await PostAsync(
            """
            {"requests":[{"type":"execute","stmt":{"sql":"INSERT INTO t VALUES (1)"}},{"type":"close"},
            {"type":"execute","stmt":{"sql":"INSERT INTO t VALUES (2)"}},{"type":"get_autocommit"}]}
            """
        );

        Assert.Equal(
            ["ok", "ok", "error", "error"],
            answer["results"]!.AsArray().Select(static one => (string)one!["type"]!)
        );
        Assert.Equal("STREAM_CLOSED", (string?)answer["results"]![2]!["error"]!["code"]);
        Assert.Null(answer["baton"]);
        JsonNode rows = (await ExecuteAsync("SELECT a FROM t"))["response"]!["result"]!["rows"]!;
        Assert.Equal("1", (string?)Assert.Single(rows.AsArray())![0]!["value"]);
    }

    /// <summary>The Go and Rust clients reject the whole response if it contains an out-of-range number.</summary>
    [Fact]
    public async Task An_infinite_number_is_one_that_every_client_can_read()
    {
        JsonNode result = await ExecuteAsync("SELECT 9e999, -9e999");

        Assert.Equal(
            """[{"type":"text","value":"Infinity"},{"type":"text","value":"-Infinity"}]""",
            result["response"]!["result"]!["rows"]![0]!.ToJsonString()
        );
    }

    /// <summary>The native client prepares every statement that it runs, by sending a describe request.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("BEGIN IMMEDIATE")]
    [InlineData("COMMIT")]
    [InlineData("SAVEPOINT a")]
    [InlineData("PRAGMA foreign_keys=OFF")]
    public async Task Connection_level_statements_can_be_described(string sql)
    {
        JsonNode result = await AskAsync($$"""{"type":"describe","sql":"{{sql}}"}""");

        Assert.Equal(
            """{"params":[],"cols":[],"is_explain":false,"is_readonly":true}""",
            result["response"]?["result"]?.ToJsonString()
        );
    }

    [Fact]
    public async Task A_statement_is_described_as_its_transaction_sees_the_tables()
    {
        JsonNode answer = await PostAsync(
            """
            {"requests":[{"type":"execute","stmt":{"sql":"BEGIN"}},
            {"type":"execute","stmt":{"sql":"CREATE TABLE mine(a INTEGER, b TEXT)"}},
            {"type":"describe","sql":"INSERT INTO mine VALUES (?, :b)"},
            {"type":"describe","sql":"SELECT b, a FROM mine WHERE a > ?;"},
            {"type":"describe","sql":"SELECT nothing FROM mine"},
            {"type":"close"}]}
            """
        );

        Assert.Equal(
            """{"params":[{"name":null},{"name":":b"}],"cols":[],"is_explain":false,"is_readonly":false}""",
            answer["results"]![2]!["response"]?["result"]?.ToJsonString()
        );
        Assert.Equal(
            """{"params":[{"name":null}],"cols":[{"name":"b","decltype":"TEXT"},{"name":"a","decltype":"INTEGER"}],"""
                + "\"is_explain\":false,\"is_readonly\":true}",
            answer["results"]![3]!["response"]?["result"]?.ToJsonString()
        );
        Assert.Equal("SQLITE_ERROR", (string?)answer["results"]![4]!["error"]?["code"]);
    }

    /// <summary>
    /// HRANA_1_SPEC.md, "Hrana over HTTP": there are no streams, and errors use an HTTP error status.
    /// </summary>
    [Fact]
    public async Task Version_1_handles_each_request_without_a_stream()
    {
        const string Select = """{"stmt":{"sql":"SELECT ? AS a","args":[{"type":"integer","value":"7"}]}}""";
        const string Batch =
            """{"batch":{"steps":[{"stmt":{"sql":"CREATE TABLE t(a)"}},{"stmt":{"sql":"SELECT x"}}]}}""";

        Assert.Equal(
            """200 {"result":{"cols":[{"name":"a","decltype":null}],"rows":[[{"type":"integer","value":"7"}]],"""
                + "\"affected_row_count\":0,\"last_insert_rowid\":null,\"rows_written\":0}}",
            await Client.PostAsync("/v1/execute", Select)
        );
        JsonNode result = JsonNode.Parse((await Client.PostAsync("/v1/batch", Batch))[4..])!["result"]!;
        Assert.Equal("SQLITE_ERROR", (string?)result["step_errors"]![1]!["code"]);
        Assert.StartsWith(
            """400 {"message":"no such column: x","code":"SQLITE_ERROR""",
            await Client.PostAsync("/v1/execute", """{"stmt":{"sql":"SELECT x"}}"""),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "the request body must contain the field 'batch'",
            await Client.PostAsync("/v1/batch", Select),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("sequence", "TEXT", "TEXT")]
    [InlineData("sequence", "TEXT NOT NULL", "")]
    [InlineData("batch", "TEXT", "TEXT")]
    [InlineData("batch", "TEXT NOT NULL", "")]
    [InlineData("transaction", "TEXT", "TEXT")]
    [InlineData("pipeline", "TEXT", "TEXT")]
    public async Task A_rebuild_through_a_temporary_table_never_loses_rows(string form, string column, string type)
    {
        await AskAsync("""{"type":"sequence","sql":"CREATE TABLE t(a); INSERT INTO t VALUES ('x'), (NULL)"}""");
        string[] rebuild =
        [
            "CREATE TEMPORARY TABLE parked AS SELECT a FROM t",
            "DROP TABLE t",
            $"CREATE TABLE t(a {column})",
            "INSERT INTO t SELECT a FROM parked",
            "DROP TABLE parked",
        ];
        static string Each(IEnumerable<string> statements, string fields) =>
            string.Join(',', statements.Select(sql => "{" + fields + "\"stmt\":{\"sql\":\"" + sql + "\"}}"));
        string requests = form switch
        {
            "sequence" => $$"""{"type":"sequence","sql":"{{string.Join(';', rebuild)}}"}""",
            "batch" => $$$"""{"type":"batch","batch":{"steps":[{{{Each(rebuild, "")}}}]}}""",
            "transaction" => Each(["BEGIN", .. rebuild, "COMMIT"], "\"type\":\"execute\","),
            _ => Each(rebuild, "\"type\":\"execute\","),
        };

        JsonNode response = await PostAsync($$"""{"requests":[{{requests}},{"type":"close"}]}""");

        JsonNode row = (await ExecuteAsync("SELECT count(*), (SELECT type FROM pragma_table_info('t')) FROM t"))[
            "response"
        ]!["result"]!["rows"]![0]!;
        Assert.Equal(("2", type), ((string?)row[0]!["value"], (string?)row[1]!["value"]));
        Assert.Equal(type.Length == 0, response.ToJsonString().Contains("\"message\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_stream_that_closes_cannot_leave_an_unused_copy_or_trigger()
    {
        const string Copy = "CREATE TEMP TABLE parked AS SELECT a FROM t";
        const string Commit = """{"type":"execute","stmt":{"sql":"COMMIT"}},{"type":"close"}""";
        await ExecuteAsync("CREATE TABLE t AS SELECT 1 AS a");

        object[] responses =
        [
            await AskAsync("""{"type":"sequence","sql":"CREATE TEMP TRIGGER g DELETE ON t BEGIN SELECT 1; END"}"""),
            await Client.PostAsync("/v1/execute", $$$"""{"stmt":{"sql":"{{{Copy}}}"}}"""),
            await Client.PostAsync("/", $$"""{"statements":["{{Copy}}","PRAGMA foreign_keys=on"]}"""),
            await AskAsync($$"""{"type":"sequence","sql":"BEGIN; {{Copy}}; COMMIT; PRAGMA foreign_keys=on"}"""),
            await PostAsync($$"""{"requests":[{"type":"sequence","sql":"BEGIN; {{Copy}}"},{{Commit}}]}"""),
        ];

        Assert.All(responses, static each => Assert.Contains("lost unused", each.ToString(), StringComparison.Ordinal));
    }

    /// <summary>Clients describe a prepared statement, and run it only if that succeeds.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("ALTER TABLE t ALTER COLUMN a TO a TEXT", 0)]
    [InlineData("CREATE TEMP TABLE u AS SELECT ? FROM t", 1)]
    public async Task A_statement_that_only_the_writer_can_run_is_described(string sql, int parameters)
    {
        await ExecuteAsync("CREATE TABLE t(a)");

        JsonNode result = (await AskAsync($$"""{"type":"describe","sql":"{{sql}}"}"""))["response"]!["result"]!;

        Assert.Equal((parameters, false), (result["params"]!.AsArray().Count, (bool)result["is_readonly"]!));
    }

    private async Task<JsonNode> PostAsync(string body)
    {
        string answer = await Client.PostAsync("/v2/pipeline", body);
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonNode.Parse(answer[4..])!;
    }

    private Task<JsonNode> ExecuteAsync(string sql, string arguments = "[]") =>
        AskAsync($$$"""{"type":"execute","stmt":{"sql":"{{{sql}}}","args":{{{arguments}}}}}""");

    // Sends one request on a new stream and returns its result.
    private async Task<JsonNode> AskAsync(string request) =>
        (await PostAsync($$"""{"requests":[{{request}},{"type":"close"}]}"""))["results"]![0]!;
}
