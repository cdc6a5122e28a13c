namespace Graft.Server.Tests;

public sealed class WriteQueueTests : IAsyncLifetime
{
    private TestServer _server = null!;

    public async ValueTask InitializeAsync() =>
        _server = await TestServer.StartAsync(static options => options.QueueRequestsMax = 4);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_queued_write_is_answered_with_its_number_and_written_before_a_barrier_ends()
    {
        string first = await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        string second = await _server.Client.PostAsync("/db/execute?queue", """["INSERT b"]""");
        string barrier = await _server.Client.PostAsync("/db/execute?queue&wait", "[]");

        Assert.Matches("""^200 \{"results":\[\],"sequence_number":\d+\}$""", first);
        Assert.True(NumberOf(first) < NumberOf(second) && NumberOf(second) < NumberOf(barrier));
        Assert.Equal("INSERT a\nINSERT b", string.Join('\n', _server.Machine.Applied));
        Assert.Equal(
            $"200 {NumberOf(barrier)}",
            await _server.Client.GetAsync("/status?key=http.queue._default.sequence_number")
        );
    }

    [Fact]
    public async Task A_waiting_client_receives_the_results() =>
        Assert.Matches(
            """^200 \{"results":\[\{"last_insert_id":1,"rows_affected":1\},\{"error":"near \\"oops\\": """
                + """syntax error"\}\],"sequence_number":\d+\}$""",
            await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT a","oops"]""")
        );

    [Theory]
    [InlineData("""["INSERT b"]""")]
    [InlineData("[]")]
    public async Task A_waiting_client_receives_the_applied_index(string body)
    {
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");

        using HttpResponseMessage answer = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?queue&wait",
            body
        );

        // The response can precede the update of GraftGroup.Applied, but a status query runs after that turn.
        GroupStatus status = await _server.Server.Node.Group().StatusAsync();
        Assert.Equal($"{status.Applied.Value}", HttpCaller.Header(answer, "X-Graft-Index"));
    }

    [Fact]
    public async Task Failures_of_queued_writes_can_be_queried_later()
    {
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        string failing = await _server.Client.PostAsync("/db/execute?queue", """["INSERT b","oops"]""");
        await _server.Client.PostAsync("/db/execute?queue&wait", "[]");

        string queue = await _server.Client.GetAsync("/api/v1/queue");

        Assert.Contains(
            $$"""[{"sequence_number":{{NumberOf(failing)}},"item":1,"error":"near \"oops\": syntax error"}]""",
            queue,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_unexpected_exception_fails_one_write_and_not_the_queue()
    {
        _server.Database.Next = new InvalidOperationException("odd");

        Assert.Contains(
            "the outcome of the write is unknown: odd",
            await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT a"]"""),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"rows_affected\":1",
            await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT b"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_write_whose_answer_was_forgotten_is_not_sent_again_for_ever()
    {
        _server.Database.Next = new UnknownOutcomeException("It was forgotten.", default) { IsForgotten = true };

        Assert.Contains(
            "It was forgotten.",
            await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT a"]"""),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"rows_affected\":1",
            await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT b"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Consecutive_writes_are_merged_into_one_strict_request()
    {
        var gate = new TaskCompletionSource();
        _server.Database.Gate = gate.Task;
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT first"]""");
        await _server.Database.Entered.Task;

        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT b"]""");
        gate.SetResult();
        await _server.Client.PostAsync("/db/execute?queue&wait", "[]");

        Assert.Equal(["INSERT first", "INSERT a\nINSERT b"], _server.Machine.Applied);
        Assert.All(_server.Database.Requests, static request => Assert.True(request.BindStrictly));
    }

    [Fact]
    public async Task A_write_that_rolls_back_its_batch_does_not_fail_the_others()
    {
        var gate = new TaskCompletionSource();
        _server.Database.Gate = gate.Task;
        Task<string> held = _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT first"]""");
        await _server.Database.Entered.Task;
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        await _server.Client.PostAsync("/db/execute?queue", """["POISON"]""");
        Task<string> last = _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT b"]""");
        gate.SetResult();

        Assert.Contains("\"rows_affected\":1", await held, StringComparison.Ordinal);
        Assert.Contains("\"rows_affected\":1", await last, StringComparison.Ordinal);
        Assert.Contains(
            "\"error\":\"poison\"",
            await _server.Client.GetAsync("/api/v1/queue"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("begin")]
    [InlineData("-- x\\nROLLBACK")]
    [InlineData("PRAGMA defer_foreign_keys=1")]
    [InlineData("DROP TABLE t")]
    public async Task Transaction_control_statements_and_drops_get_their_own_log_entry(string sql)
    {
        var gate = new TaskCompletionSource();
        _server.Database.Gate = gate.Task;
        Task<string> held = _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT first"]""");
        await _server.Database.Entered.Task;
        await _server.Client.PostAsync("/db/execute?queue", $"""["{sql}"]""");
        Task<string> last = _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT b"]""");
        gate.SetResult();
        await held;
        await last;

        Assert.All(_server.Database.Requests, static request => Assert.Single(request.Statements));
    }

    [Fact]
    public async Task A_transaction_gets_its_own_log_entry()
    {
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        await _server.Client.PostAsync("/db/execute?queue&transaction", """["INSERT b","oops"]""");
        await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT c"]""");

        Assert.Contains("INSERT b\noops", _server.Machine.Applied);
        Assert.True(
            Assert.Single(_server.Database.Requests, static request => request.AllOrNothing).Statements.Count == 2
        );
    }

    [Fact]
    public async Task A_full_queue_applies_backpressure()
    {
        var gate = new TaskCompletionSource();
        _server.Database.Gate = gate.Task;
        Task<string> held = _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT first"]""");
        await _server.Database.Entered.Task;
        for (int i = 0; i < 4; i++)
        {
            Assert.StartsWith(
                "200 ",
                await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]"""),
                StringComparison.Ordinal
            );
        }

        using (
            HttpResponseMessage refused = await _server.Client.SendAsync(
                HttpMethod.Post,
                "/db/execute?queue&timeout=1ms",
                """["INSERT late"]"""
            )
        )
        {
            Assert.Equal((503, "rejected"), ((int)refused.StatusCode, HttpCaller.Header(refused, "X-Graft-Outcome")));
        }

        Task<string> waiting = _server.Client.PostAsync("/db/execute?queue&timeout=1m", """["INSERT last"]""");
        Assert.False(waiting.IsCompleted);
        gate.SetResult();

        Assert.StartsWith("200 ", await waiting, StringComparison.Ordinal);
        await held;
        await _server.Client.PostAsync("/db/execute?queue&wait", "[]");
        Assert.Equal(
            "INSERT first INSERT a INSERT a INSERT a INSERT a INSERT last",
            string.Join(' ', _server.Machine.Applied).ReplaceLineEndings(" ")
        );
    }

    [Fact]
    public async Task A_write_too_large_for_the_log_is_rejected_before_queueing()
    {
        string row = $"\"INSERT {new string('x', 1000)}\"";

        Assert.Matches(
            "^413 The request is \\d+ bytes, but the cluster's limit is 122880\\.",
            await _server.Client.PostAsync(
                "/db/execute?queue",
                $"[{string.Join(',', Enumerable.Repeat(row[..^1], 130).Select(static (text, i) => $"{text}{i}\""))}]"
            )
        );
        Assert.StartsWith(
            "200 ",
            await _server.Client.PostAsync(
                "/db/execute?queue&wait",
                $"[{string.Join(',', Enumerable.Repeat(row, 50))}]"
            ),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_wait_timeout_reports_an_unknown_outcome()
    {
        var gate = new TaskCompletionSource();
        _server.Database.Gate = gate.Task;

        using HttpResponseMessage answer = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?queue&wait&timeout=1ms",
            """["INSERT a"]"""
        );

        Assert.Equal((408, "unknown"), ((int)answer.StatusCode, HttpCaller.Header(answer, "X-Graft-Outcome")));
        Assert.Matches(
            "^queue wait timeout: the write has sequence number [0-9]+ in this node's queue and may still be applied",
            await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
        );

        gate.SetResult();
    }

    [Fact]
    public async Task A_write_whose_answer_was_lost_is_sent_again_and_written_once()
    {
        _server.Database.Loss = new UnknownOutcomeException("lost", default);

        string answer = await _server.Client.PostAsync("/db/execute?queue&wait", """["INSERT a"]""");

        Assert.Contains("\"rows_affected\":1", answer, StringComparison.Ordinal);
        Assert.Equal(2, _server.Database.Requests.Count);
        Assert.Equal(["INSERT a"], _server.Machine.Applied);
    }

    [Fact]
    public async Task A_rejected_retry_leaves_the_outcome_of_a_write_unknown()
    {
        _server.Database.Loss = new UnknownOutcomeException("lost", default);
        _server.Database.AfterLoss = new RejectedException(RejectReason.DiskFull, "full");

        using HttpResponseMessage response = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?queue&wait",
            """["INSERT a"]"""
        );

        string answer = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Contains("may have been applied", answer, StringComparison.Ordinal);
        Assert.Equal("unknown", HttpCaller.Header(response, "X-Graft-Outcome"));
    }

    [Fact]
    public async Task A_queued_write_with_an_idempotency_key_is_rejected()
    {
        string answer = await _server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute?queue",
            """["INSERT a"]""",
            headers: ("Idempotency-Key", "7/1")
        );

        Assert.StartsWith("400 Idempotency-Key can't be combined with queue", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stopping_drains_the_queue()
    {
        await _server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");

        await _server.Server.DisposeAsync();

        Assert.Equal(["INSERT a"], _server.Machine.Applied);
    }

    private static long NumberOf(string answer) =>
        System.Text.Json.JsonElement.Parse(answer[4..]).GetProperty("sequence_number").GetInt64();
}
