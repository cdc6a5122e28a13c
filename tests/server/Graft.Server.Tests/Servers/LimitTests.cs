using System.Net;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that an exceeded limit is reported where rqlite clients expect it, and does not affect other results.
/// </summary>
public sealed class LimitTests : IAsyncLifetime
{
    private const string Endless =
        "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c) SELECT count(*) FROM c";

    private SqliteServer _server = null!;

    private HttpCaller Client => _server.Client;

    public async ValueTask InitializeAsync() => _server = await SqliteServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_query_that_takes_too_long_ends_with_an_error_in_its_place_and_no_bad_status()
    {
        // With equal timeouts, the query's limit takes precedence over the request's.
        string answer = await Client.PostAsync(
            "/db/query?timeout=200ms&db_timeout=200ms",
            $"[\"SELECT 1 AS a\",\"{Endless}\",\"SELECT 2\"]"
        );

        Assert.Equal(
            """200 {"results":[{"columns":["a"],"types":["integer"],"values":[[1]]},{"error":"the query """
                + """timed out after 0.2 s; narrow the query, or raise the timeout"},"""
                + """{"error":"the query was not run because an earlier query in the request """
                + """exceeded a limit"}],"error":"the query timed out after 0.2 s; """
                + """narrow the query, or raise the timeout"}""",
            answer
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "max_rows=2",
        "the query has more than 2 rows; add a LIMIT clause, or raise the row limit "
            + "(max_rows over HTTP, or graft query --limit)"
    )]
    [InlineData(
        "max_bytes=600",
        "the result would exceed 600 bytes; select less data, or raise the result size limit " + "(max_bytes over HTTP)"
    )]
    public async Task An_oversized_result_does_not_affect_other_queries(string limit, string why)
    {
        string many = $"SELECT '{new string('x', 400)}' UNION ALL SELECT 2 UNION ALL SELECT '{new string('y', 400)}'";

        string answer = await Client.PostAsync(
            $"/db/query?{limit}",
            $"[\"SELECT 1 AS a\",\"{many}\",\"SELECT 3 AS a\"]"
        );

        const string Columns = """{"columns":["a"],"types":["integer"],"values":""";
        Assert.Equal(
            $$"""200 {"results":[{{Columns}}[[1]]},{"error":"{{why}}"},{{Columns}}[[3]]}],"error":"{{why}}"}""",
            answer
        );
    }

    [Fact]
    public async Task A_rejected_write_reports_the_error_in_its_results() =>
        Assert.Matches(
            """^200 \{"results":\[\{"error":"(BEGIN without COMMIT[^"]*)"\}\],"error":"\1"\}$""",
            await Client.PostAsync("/db/execute", """["BEGIN"]""")
        );

    /// <summary>rqlite accepts a megabyte of URL and headers.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(12_000)]
    [InlineData(500_000)]
    public async Task A_long_statement_can_be_passed_in_the_URL(int length)
    {
        string text = new('x', length);

        Assert.Equal(
            $$"""200 {"results":[{"columns":["n"],"types":["integer"],"values":[[{{length}}]]}]}""",
            await Client.GetAsync($"/db/query?q=SELECT+length('{text}')+AS+n")
        );
    }

    [Theory]
    [InlineData(512 << 10)]
    [InlineData(3 << 20)]
    public async Task The_error_for_a_longer_URL_names_the_limit(int length)
    {
        Assert.StartsWith("200 ", await Client.GetAsync("/db/query?q=SELECT+1"), StringComparison.Ordinal);

        using HttpResponseMessage response = await Client.SendAsync(
            HttpMethod.Get,
            $"/db/query?q={new string('x', length)}"
        );

        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.RequestUriTooLong, response.StatusCode);
        Assert.StartsWith("The URL exceeds the limit of 512 KiB", text, StringComparison.Ordinal);
        Assert.Equal(RqliteVersion.Text, HttpCaller.Header(response, RqliteVersion.Header));
    }

    [Fact]
    public async Task The_error_for_a_longer_URL_names_a_limit_over_HTTP_2()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using var client = new HttpClient
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        Task<HttpResponseMessage> GetAsync(int length) =>
            client.GetAsync(
                new Uri($"http://{_server.Server.Address}{"/db/query?q=SELECT+1--".PadRight(length, 'x')}"),
                token
            );

        using HttpResponseMessage accepted = await GetAsync(512 << 10);
        using HttpResponseMessage rejected = await GetAsync((512 << 10) + 1);
        HttpRequestException unsent = await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(544 << 10));

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.RequestUriTooLong), (accepted.StatusCode, rejected.StatusCode));
        Assert.Contains("limit of 512 KiB", await rejected.Content.ReadAsStringAsync(token), StringComparison.Ordinal);
        Assert.Contains($"limit of {544 << 10} bytes", unsent.Message, StringComparison.Ordinal);
    }

    /// <summary>rqlite's shell appends this pragma to every dump that it restores.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0, "OFF")]
    [InlineData(0, "ON")]
    [InlineData(600_000, "OFF")]
    public async Task Foreign_keys_that_are_switched_at_the_end_of_a_text_change_nothing(int blanks, string value)
    {
        string dump =
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE p(a PRIMARY KEY);\nCREATE TABLE c(a "
            + $"REFERENCES p);{new string(' ', blanks)}\n"
            + $"INSERT INTO c VALUES(1);\nINSERT INTO p VALUES(1);\nCOMMIT;\nPRAGMA foreign_keys={value};";

        string loaded = await Client.AskAsync(HttpMethod.Post, "/db/load", dump, "text/plain");

        Assert.StartsWith("""200 {"results":[{""", loaded, StringComparison.Ordinal);
        Assert.DoesNotContain("error", loaded, StringComparison.Ordinal);
        Assert.Contains(
            "FOREIGN KEY constraint failed",
            await Client.PostAsync("/db/execute", """["INSERT INTO c VALUES(2)"]"""),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain(
            "error",
            await Client.PostAsync("/db/execute", """["PRAGMA foreign_keys = 1"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_backup_format_is_case_insensitive() =>
        Assert.StartsWith(
            "200 PRAGMA foreign_keys=OFF;",
            await Client.GetAsync("/db/backup?fmt=SQL"),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task The_embedded_API_returns_a_limit_error_with_the_other_results()
    {
        SqlRead read = await _server.Server.Database.QueryAsync(
            new SqlQuery([new("SELECT 1"), new("SELECT 1 UNION ALL SELECT 2")]) { RowsMax = 1 },
            cancellation: TestContext.Current.CancellationToken
        );

        Assert.StartsWith("the query has more than 1 rows", read.Answer.Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal(
            [typeof(SqlRows), typeof(SqlFailure)],
            read.Answer.Results.Select(static result => result.GetType())
        );
    }
}
