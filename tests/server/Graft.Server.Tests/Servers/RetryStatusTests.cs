using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests requests that must not get status 503, because no other request is in their way.</summary>
public sealed class RetryStatusTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_load_is_accepted_as_soon_as_the_previous_one_has_responded(bool isScript)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        using HttpResponseMessage backup = await server.Client.SendAsync(HttpMethod.Get, "/db/backup");
        byte[] file = await backup.Content.ReadAsByteArrayAsync(Cancellation);

        // The handler stays in the write of its response until the pipe is read.
        var response = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var context = new DefaultHttpContext();
        context.Request.Body = new MemoryStream(isScript ? Encoding.UTF8.GetBytes("INSERT INTO t VALUES (1);") : file);
        context.Response.Body = response.Writer.AsStream();
        var budget = new MemoryBudget(1 << 20);
        using var exchange = new RequestContext(
            context,
            QueryParameters.Parse("", SqlRouteOptions.Load),
            new ServerOptions(),
            budget,
            budget,
            new RequestPacer(1 << 20, TimeProvider.System),
            spent: null
        );
        Task first = server.Server.Routes.Single(static route => route.Path == "/db/load").Post!(exchange);
        await await Task.WhenAny(first, response.Reader.ReadAsync(Cancellation).AsTask());

        string second = await server.Client.SendBytesAsync("/db/load", file);

        await response.Reader.CompleteAsync();
        await first;
        Assert.Equal(200, context.Response.StatusCode);
        Assert.StartsWith("200 ", second, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/db/execute")]
    [InlineData("/v2/pipeline")]
    public async Task A_key_that_was_resolved_as_rejected_is_refused_for_good(string path)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string session = (await server.Client.PostAsync("/api/v1/sessions")).Split('"')[3];
        await server.Client.GetAsync($"/api/v1/outcome?session={session}&sequence=1");

        string response = await server.Client.AskAsync(
            HttpMethod.Post,
            path,
            SampleBodies.For(path, "CREATE TABLE t(a)"),
            headers: (IdempotencyKey.Header, $"{session}/1")
        );

        Assert.Matches("^409 .*new key", response);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Boot_is_refused_for_good_in_a_cluster_of_several_nodes()
    {
        await using TestServer first = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer second = await TestServer.StartAsync(TestServer.BeCalm, first);

        string response = await first.Client.PostAsync("/boot", "SQLite format 3\0");

        Assert.StartsWith("409 /boot requires a single-node cluster", response, StringComparison.Ordinal);
    }
}
