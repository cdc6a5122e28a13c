using System.Collections.Concurrent;
using System.Globalization;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class DataApiTests : IAsyncLifetime
{
    private const string Expected =
        """: expected a JSON array of statements, such as ["SELECT 1"] or [["SELECT ?", 1]]""";

    private TestServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await TestServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_write_returns_an_rqlite_response_and_its_log_index()
    {
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            """["CREATE a",["INSERT a",1]]"""
        );

        Assert.Equal(
            """{"results":[{},{"last_insert_id":2,"rows_affected":1}]}""",
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
        );
        Assert.Equal("application/json", response.Content.Headers.ContentType?.MediaType);
        Assert.Equal(_server.Server.Address.ToString(), HttpCaller.Header(response, "X-RQLITE-SERVED-BY"));
        Assert.Equal(RqliteVersion.Text, HttpCaller.Header(response, "X-RQLITE-VERSION"));
        Assert.Equal(
            _server.Server.Node.Group().Applied.Value,
            ulong.Parse(HttpCaller.Header(response, "X-Graft-Index")!, CultureInfo.InvariantCulture)
        );
        Assert.Equal(["CREATE a\nINSERT a"], _server.Machine.Applied);
    }

    [Fact]
    public async Task The_response_includes_the_log_index_on_request() =>
        Assert.Matches(
            """^200 \{"results":\[\{\}\],"raft_index":\d+\}$""",
            await _server.Client.PostAsync("/db/execute?raft_index", """["CREATE a"]""")
        );

    [Fact]
    public async Task Timings_say_how_long_the_request_took() =>
        Assert.Matches(
            """^200 \{"results":\[\{"time":([0-9.e-]+)\}\],"time":\1\}$""",
            await _server.Client.PostAsync("/db/execute?timings", """["CREATE a"]""")
        );

    [Fact]
    public async Task An_error_of_SQL_is_a_result() =>
        Assert.Equal(
            """200 {"results":[{"error":"near \"oops\": syntax error"},{"last_insert_id":2,"rows_affected":1}]}""",
            await _server.Client.PostAsync("/db/execute", """["oops","INSERT a"]""")
        );

    [Fact]
    public async Task In_a_transaction_nothing_follows_an_error()
    {
        string answer = await _server.Client.PostAsync("/db/execute?transaction", """["INSERT a","oops","INSERT b"]""");

        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"error":"near \"oops\": syntax error"}]}""",
            answer
        );
        Assert.True(_server.Database.Requests.Single().AllOrNothing);
    }

    [Fact]
    public async Task A_plain_text_body_is_one_statement()
    {
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1}]}""",
            await _server.Client.AskAsync(HttpMethod.Post, "/db/execute", "INSERT [\"a\"]", "text/plain; charset=utf-8")
        );
        Assert.Equal(["INSERT [\"a\"]"], _server.Machine.Applied);
    }

    /// <summary>fetch in browsers and Node, and .NET's StringContent, send this content type by default.</summary>
    [Fact]
    public async Task An_array_is_JSON_also_if_its_type_says_text()
    {
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"last_insert_id":2,"rows_affected":1}]}""",
            await _server.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                "\n [\"INSERT a\", [\"INSERT b\"]]",
                "text/plain;charset=UTF-8"
            )
        );
        Assert.Equal(["INSERT a\nINSERT b"], _server.Machine.Applied);
    }

    [Theory]
    [InlineData("garbage", "400 invalid JSON body" + Expected)]
    [InlineData("", "400 invalid JSON body" + Expected)]
    [InlineData("[]", "400 no statements")]
    [InlineData("{}", "400 invalid request" + Expected)]
    public async Task A_body_that_is_no_request_is_refused(string body, string answer)
    {
        foreach (string path in (string[])["/db/execute", "/db/query", "/db/request", "/db/execute?queue"])
        {
            using HttpResponseMessage response = await _server.Client.SendAsync(HttpMethod.Post, path, body);
            string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);

            Assert.Equal(
                $"{answer}\n",
                string.Create(CultureInfo.InvariantCulture, $"{(int)response.StatusCode} {text}")
            );
            Assert.Equal("text/plain", response.Content.Headers.ContentType?.MediaType);
        }

        Assert.Empty(_server.Machine.Applied);
    }

    [Fact]
    public async Task A_query_can_be_passed_in_the_URL()
    {
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Get,
            "/db/query?q=SELECT%20x&pretty"
        );

        Assert.Equal(
            """
            {
                "results": [
                    {
                        "columns": [
                            "x"
                        ],
                        "types": [
                            "integer"
                        ],
                        "values": [
                            [
                                1
                            ]
                        ]
                    }
                ]
            }
            """,
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
        );
        Assert.Equal("linearizable", HttpCaller.Header(response, "X-Graft-Level"));
    }

    [Theory]
    [InlineData("/db/query", """200 {"results":[]}""")]
    [InlineData("/db/query?q=", "400 query parameter not set")]
    [InlineData(
        "/db/query?q=SELECT+x&timeout=soon",
        "400 timeout is not a valid duration; use a positive number with a unit, such as 5s"
    )]
    [InlineData("/db/query?q=SELECT+x&max_rows=0", "400 max_rows must be between 1 and 2147483647")]
    [InlineData(
        "/db/query?q=INSERT+x",
        """200 {"results":[{"error":"attempt to change database via query operation"}]}"""
    )]
    [InlineData(
        "/db/queryable?q=SELECT+x",
        """200 {"results":[{"columns":["x"],"types":["integer"],"values":[[1]]}]}"""
    )]
    public async Task URL_parameters_are_validated(string path, string answer) =>
        Assert.Equal(answer, await _server.Client.GetAsync(path));

    [Fact]
    public async Task Limits_and_levels_reach_the_database()
    {
        await _server.Client.GetAsync(
            "/db/query?q=SELECT+x&level=none&freshness=5s&db_timeout=2s&max_rows=7&max_bytes=1000"
        );

        Assert.Equal(
            (ReadConsistencyKind.Bounded, TimeSpan.FromSeconds(5)),
            (_server.Database.LastConsistency.Kind, _server.Database.LastConsistency.Age)
        );
        SqlQuery query = _server.Database.LastQuery!;
        Assert.Equal((TimeSpan.FromSeconds(2), 7, 1000), (query.TimeMax, query.RowsMax, query.AnswerBytesMax));
    }

    [Fact]
    public async Task Reads_waiting_for_a_quorum_reserve_no_response_memory()
    {
        const string Long = "/db/query?q=SELECT+x&max_bytes=67108864&timeout=1m";
        var quorum = new TaskCompletionSource();
        _server.Database.Quorum = quorum.Task;
        Task<string>[] waiting =
        [
            .. Enumerable.Range(0, 4).Select(_ => _server.Client.GetAsync($"{Long}&level=linearizable")),
        ];
        foreach (Task<string> _ in waiting)
        {
            await _server.Database.Waiting.WaitAsync(TestContext.Current.CancellationToken);
        }

        const string Answer = """200 {"results":[{"columns":["x"],"types":["integer"],"values":[[1]]}]}""";
        Assert.Equal(Answer, await _server.Client.GetAsync($"{Long}&level=none"));
        Assert.DoesNotContain(waiting, static read => read.IsCompleted);

        quorum.SetResult();
        Assert.All(await Task.WhenAll(waiting), static answer => Assert.Equal(Answer, answer));
    }

    /// <summary>SQLite allocates the values of a result before their size can be measured.</summary>
    [Fact]
    public async Task Queries_with_long_answers_run_only_once_there_is_memory_for_all_of_the_answer()
    {
        const int Longest = 64 << 20;
        string path = $"/db/query?q=SELECT+x&level=none&timeout=1m&max_bytes={Longest}";
        var first = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var another = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ConcurrentQueue<int> allowed = [];
        _server.Database.Running = query =>
        {
            bool isWanted = query.Statements[0].Sql == "SELECT x";
            if (isWanted)
            {
                allowed.Enqueue(query.AnswerBytesMax);
            }

            (
                first.Task.IsCompleted ? another
                : isWanted ? first
                : null
            )?.TrySetResult();
            return isWanted ? end.Task : Task.CompletedTask;
        };

        // One address can reserve memory for only one such response at a time.
        Task<string> one = _server.Client.GetAsync(path);
        await first.Task;
        Task<string> two = _server.Client.GetAsync(path);
        await another.Task;
        end.SetResult();

        string[] answers = await Task.WhenAll(one, two);
        Assert.All(answers, static answer => Assert.StartsWith("200 ", answer, StringComparison.Ordinal));
        Assert.Equal([Longest, Longest], allowed);
    }

    [Fact]
    public async Task A_read_at_a_writes_index_sees_that_write()
    {
        using HttpResponseMessage written = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT a"]"""
        );
        string index = HttpCaller.Header(written, "X-Graft-Index")!;

        using HttpResponseMessage read = await _server.Client.SendAsync(
            HttpMethod.Get,
            $"/db/query?q=SELECT+x&min_index={index}"
        );

        Assert.Equal("at_least", HttpCaller.Header(read, "X-Graft-Level"));
        Assert.True(
            ulong.Parse(HttpCaller.Header(read, "X-Graft-Index")!, CultureInfo.InvariantCulture)
                >= ulong.Parse(index, CultureInfo.InvariantCulture)
        );
    }

    [Fact]
    public async Task A_bounded_read_that_cant_be_fresh_enough_is_stale_and_no_failure_of_the_request()
    {
        _server.Database.Next = new ReadFailedException(RejectReason.NoLeader, "nobody leads");

        Assert.Equal(
            """200 {"results":[],"error":"stale read"}""",
            await _server.Client.GetAsync("/db/query?q=SELECT+x&level=none&freshness=1s")
        );
    }

    [Fact]
    public async Task Reads_and_writes_in_one_request_are_one_entry()
    {
        string answer = await _server.Client.PostAsync("/db/request", """["INSERT a","SELECT b"]""");

        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"columns":["b"],"types":"""
                + """["integer"],"values":[[1]]}]}""",
            answer
        );
        Assert.Equal(["INSERT a\nSELECT b"], _server.Machine.Applied);
    }

    [Fact]
    public async Task Reads_alone_cost_no_entry()
    {
        string answer = await _server.Client.PostAsync(
            "/db/request?associative",
            """["SELECT a"," -- b\n select c"]"""
        );

        Assert.Equal(
            """200 {"results":[{"types":{"a":"integer"},"rows":[{"a":1}]},{"error":"near \" -- b\n select """
                + """c\": syntax error"}]}""",
            answer
        );
        Assert.Empty(_server.Machine.Applied);
    }

    [Fact]
    public async Task A_text_that_only_looked_like_a_read_is_written()
    {
        _server.Database.Refuses = "WITH";

        await _server.Client.PostAsync("/db/request", """["WITH x AS (SELECT 1) INSERT b"]""");

        Assert.Equal(["WITH x AS (SELECT 1) INSERT b"], _server.Machine.Applied);
    }

    [Fact]
    public async Task An_NDJSON_response_has_an_end_marker()
    {
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/query",
            """["SELECT a"]""",
            headers: ("Accept", "application/x-ndjson")
        );

        Assert.Equal("application/x-ndjson", response.Content.Headers.ContentType?.MediaType);
        Assert.Matches(
            "^\\{\"item\":0,\"columns\":\\[\"a\"\\],\"types\":\\[\"integer\"\\]\\}\n\\[1\\]\n"
                + "\\{\"end\":true,\"level\":\"linearizable\",\"index\":\\d+\\}\n$",
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
        );
    }

    [Fact]
    public async Task A_text_is_loaded_whole_or_not_at_all()
    {
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1}]}""",
            await _server.Client.AskAsync(HttpMethod.Post, "/db/load", "INSERT a;\nINSERT b;", "text/plain")
        );
        Assert.True(_server.Database.Requests.Single().AllOrNothing);
    }

    [Fact]
    public async Task A_large_load_reports_progress_and_excludes_other_loads()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _server.Database.Gate = gate.Task;
        string text = new('\n', 600_000);

        Task<string> loading = _server.Client.AskAsync(HttpMethod.Post, "/db/load", text, "text/plain");
        await _server.Database.Entered.Task;
        Assert.Equal(
            """200 {"under_way":true,"size":600000,"replicated":1000}""",
            await _server.Client.GetAsync("/api/v1/load")
        );
        Assert.StartsWith(
            "503 ",
            await _server.Client.AskAsync(HttpMethod.Post, "/db/load", text, "text/plain"),
            StringComparison.Ordinal
        );
        gate.SetResult();

        Assert.Equal("""200 {"results":[{"last_insert_id":1,"rows_affected":1}]}""", await loading);
        Assert.Equal(
            """200 {"under_way":false,"size":0,"replicated":0}""",
            await _server.Client.GetAsync("/api/v1/load")
        );
    }

    /// <summary>The error codes are for a full disk and an exceeded disk quota.</summary>
    [Theory]
    [InlineData(28, 28, 0x80070070)]
    [InlineData(122, 69, 0x8007050F)]
    public async Task A_load_on_a_full_disk_is_rejected_like_any_write(int linux, int mac, uint windows)
    {
        _server.Database.Next = new IOException(
            "No room",
            OperatingSystem.IsWindows() ? unchecked((int)windows)
                : OperatingSystem.IsMacOS() ? mac
                : linux
        );
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/load",
            new string('\n', 600_000),
            "text/plain"
        );

        Assert.Equal(System.Net.HttpStatusCode.InsufficientStorage, response.StatusCode);
        Assert.Equal("rejected", HttpCaller.Header(response, "X-Graft-Outcome"));
        Assert.Contains(
            "Free disk space",
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Nothing_is_rewritten() =>
        Assert.Equal(
            """200 {"results":[{"original":"SELECT random()","rewritten":"SELECT random()"}]}""",
            await _server.Client.PostAsync("/db/sql", """["SELECT random()"]""")
        );

    /// <summary>The response is sent in chunks, which must not split a character.</summary>
    [Fact]
    public async Task A_long_text_comes_back_whole()
    {
        string text = $"x{string.Concat(Enumerable.Repeat("a<\U0001F600", 40_000))}";

        string answer = await _server.Client.AskAsync(HttpMethod.Post, "/db/sql", text, "text/plain");

        string escaped = text.Replace("<", "\\u003c", StringComparison.Ordinal);
        Assert.Equal($$"""200 {"results":[{"original":"{{escaped}}","rewritten":"{{escaped}}"}]}""", answer);
    }

    [Fact]
    public async Task A_write_repeated_with_the_same_idempotency_key_applies_once()
    {
        string opened = await _server.Client.PostAsync("/api/v1/sessions?lifetime=1m");
        string session = System.Text.Json.JsonElement.Parse(opened[4..]).GetProperty("session").GetString()!;
        Assert.StartsWith("201 ", opened, StringComparison.Ordinal);

        string first = await _server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute?raft_index",
            """["INSERT a"]""",
            headers: ("Idempotency-Key", $"{session}/1")
        );
        string again = await _server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute?raft_index",
            """["INSERT a"]""",
            headers: ("Idempotency-Key", $"\"{session}/1\"")
        );
        await _server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT b"]""",
            headers: ("Idempotency-Key", $"{session}/2")
        );

        Assert.Equal(first, again);
        Assert.Equal(["INSERT a", "INSERT b"], _server.Machine.Applied);
        Assert.Matches(
            """^200 \{"outcome":"applied","index":\d+\}$""",
            await _server.Client.GetAsync($"/api/v1/outcome?session={session}&sequence=2")
        );
    }

    [Theory]
    [InlineData("3f2b")]
    [InlineData("")]
    public async Task A_malformed_idempotency_key_is_rejected(string key)
    {
        string answer = await _server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT a"]""",
            headers: ("Idempotency-Key", key)
        );

        Assert.StartsWith(
            "400 Idempotency-Key must have the form <session>/<number>",
            answer,
            StringComparison.Ordinal
        );
        Assert.Empty(_server.Machine.Applied);
    }

    [Fact]
    public async Task An_outcome_query_requires_a_session_and_sequence_number()
    {
        string opened = await _server.Client.PostAsync("/api/v1/sessions");
        string session = System.Text.Json.JsonElement.Parse(opened[4..]).GetProperty("session").GetString()!;

        foreach (string query in (string[])[$"session={session}", "sequence=0", ""])
        {
            Assert.StartsWith(
                "400 specify entry=",
                await _server.Client.GetAsync($"/api/v1/outcome?{query}"),
                StringComparison.Ordinal
            );
        }

        // If those queries had defaulted to sequence number 0, this write would now be rejected.
        Assert.StartsWith(
            "200 ",
            await _server.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["INSERT a"]""",
                headers: ("Idempotency-Key", $"{session}/0")
            ),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("0s")]
    [InlineData("8761h")]
    public async Task An_invalid_session_lifetime_is_rejected(string lifetime) =>
        Assert.StartsWith(
            "400 lifetime must be a positive duration",
            await _server.Client.PostAsync($"/api/v1/sessions?lifetime={lifetime}"),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_session_that_isnt_known_is_a_conflict() =>
        Assert.StartsWith(
            "409 ",
            await _server.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["INSERT a"]""",
                headers: ("Idempotency-Key", "999999/1")
            ),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_write_whose_outcome_isnt_known_says_how_to_ask_for_it()
    {
        _server.Database.Next = new UnknownOutcomeException("nobody answered", new WriteId(EntryId.Of(3, 17), 5, 2));

        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT a"]"""
        );

        Assert.Equal(System.Net.HttpStatusCode.GatewayTimeout, response.StatusCode);
        Assert.Equal("unknown", HttpCaller.Header(response, "X-Graft-Outcome"));
        Assert.Equal("entry=3.17&session=5&sequence=2", HttpCaller.Header(response, "X-Graft-Write"));
    }

    [Theory]
    [InlineData(RejectReason.NoLeader, "503 leader not found: late")]
    [InlineData(RejectReason.NoQuorum, "503 leader not found: late")]
    [InlineData(RejectReason.TimedOut, "503 late")]
    [InlineData(RejectReason.TooLarge, "413 late")]
    [InlineData(RejectReason.DiskFull, "507 late")]
    public async Task A_write_that_is_rejected_says_that_nothing_happened(RejectReason reason, string answer)
    {
        _server.Database.Next = new RejectedException(reason, "late");
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT a"]"""
        );

        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Equal(
            answer,
            string.Create(CultureInfo.InvariantCulture, $"{(int)response.StatusCode} {text.TrimEnd()}")
        );
        Assert.Equal("rejected", HttpCaller.Header(response, "X-Graft-Outcome"));
    }

    [Fact]
    public async Task An_overload_response_has_a_Retry_After_header()
    {
        _server.Database.Next = new OverloadedException("full", TimeSpan.FromSeconds(2.5));
        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT a"]"""
        );

        Assert.Equal("3", HttpCaller.Header(response, "Retry-After"));
    }
}
