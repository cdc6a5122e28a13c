using System.Text;
using Graft.Tests.Support;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>
/// Runs alone, because it sets environment variables, and an exporter collects from every server in the process.
/// </summary>
[CollectionDefinition(nameof(OtlpExportTests), DisableParallelization = true)]
[Collection(nameof(OtlpExportTests))]
public sealed class OtlpExportTests
{
    [Fact]
    public async Task A_collector_gets_measurements_and_traces_at_the_latest_when_the_server_stops()
    {
        var got = new Dictionary<string, string>(StringComparer.Ordinal);
        await using WebApplication collector = await StartAsync(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            lock (got)
            {
                string path = context.Request.Path.Value!;
                got[path] = got.GetValueOrDefault(path) + Encoding.Latin1.GetString(body.ToArray());
            }
        });
        string node;
        try
        {
            Environment.SetEnvironmentVariable("OTEL_SERVICE_NAME", "orders");
            Environment.SetEnvironmentVariable("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=production");

            // With a frozen clock, shutdown waits for the collector however busy this machine is.
            await using TestServer server = await TestServer.StartAsync(
                options => options.OtlpCollector = new Uri(collector.Urls.Single()),
                time: new VirtualTime()
            );
            node = server.Server.Node.Id.ToString();
            await server.Client.AskAsync(
                HttpMethod.Post,
                "/db/execute",
                """["CREATE TABLE t(a)"]""",
                headers: ("traceparent", $"00-{Convert.ToHexStringLower("the client trace"u8)}-00f067aa0ba902b7-01")
            );
        }
        finally
        {
            Environment.SetEnvironmentVariable("OTEL_SERVICE_NAME", null);
            Environment.SetEnvironmentVariable("OTEL_RESOURCE_ATTRIBUTES", null);
        }

        Assert.Equal(["/v1/metrics", "/v1/traces"], got.Keys.Order(StringComparer.Ordinal));
        Assert.Contains("graft.write.duration", got["/v1/metrics"], StringComparison.Ordinal);
        Assert.Contains("graft.write.overloads", got["/v1/metrics"], StringComparison.Ordinal);
        Assert.Contains("http.server.request.duration", got["/v1/metrics"], StringComparison.Ordinal);
        Assert.Matches("(?s)the client trace.{20,30}graft.write", got["/v1/traces"]);
        Assert.Matches("(?s)the client trace.{20,30}POST /db/execute", got["/v1/traces"]);
        Assert.All((string[])[node, "orders", "production"], word =>
            Assert.All(got.Values, body => Assert.Contains(word, body, StringComparison.Ordinal))
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_collector_that_hangs_does_not_hold_up_the_stop()
    {
        var asked = new TaskCompletionSource<HttpContext>(TaskCreationOptions.RunContinuationsAsynchronously);
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using WebApplication collector = await StartAsync(async context =>
        {
            asked.TrySetResult(context);
            await stopped.Task;
        });
        TestServer server = await TestServer.StartAsync(
            options => options.OtlpCollector = new Uri(collector.Urls.Single()),
            time: new HastyClock()
        );
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        await server.DisposeAsync();

        // The export is still pending. If shutdown had waited for it, the request would have been aborted by now.
        Assert.False((await asked.Task).RequestAborted.IsCancellationRequested);
        stopped.SetResult();
    }

    [Fact]
    public async Task Collector_failure_and_recovery_are_each_logged_once()
    {
        int status = 503;
        await using WebApplication collector = await StartAsync(context =>
        {
            context.Response.StatusCode = Volatile.Read(ref status);
            return Task.CompletedTask;
        });
        List<string> said = [];
        using var client = new HttpClient(new CollectorWatch(new Uri("http://collector"), said.Add).NewHandler());
        var address = new Uri(collector.Urls.Single());

        await SendAsync();
        await SendAsync();
        Assert.Contains(
            "Can't export metrics and traces to the collector http://collector/: HTTP status 503.",
            Assert.Single(said),
            StringComparison.Ordinal
        );

        Volatile.Write(ref status, 200);
        await SendAsync();
        await SendAsync();
        Assert.Equal("Resumed exporting metrics and traces to the collector http://collector/.", said[1]);

        await collector.StopAsync(TestContext.Current.CancellationToken);
        await Assert.ThrowsAsync<HttpRequestException>(SendAsync);
        await Assert.ThrowsAsync<HttpRequestException>(SendAsync);
        Assert.Equal(3, said.Count);

        async Task SendAsync()
        {
            using HttpResponseMessage answer = await client.GetAsync(address, TestContext.Current.CancellationToken);
        }
    }

    private static async Task<WebApplication> StartAsync(RequestDelegate serve)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        WebApplication collector = builder.Build();
        collector.Run(serve);
        await collector.StartAsync(TestContext.Current.CancellationToken);
        return collector;
    }
}
