using System.IO.Pipelines;
using System.Net;
using System.Text;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests how commands interpret a node's HTTP responses.</summary>
public sealed class NodeHttpTests
{
    [Theory]
    [InlineData(HttpStatusCode.BadRequest, null, false)]
    [InlineData(HttpStatusCode.ServiceUnavailable, "rejected", false)]
    [InlineData(HttpStatusCode.ServiceUnavailable, "unknown", true)]
    [InlineData(HttpStatusCode.ServiceUnavailable, null, false)]
    [InlineData(HttpStatusCode.NotImplemented, null, false)]
    [InlineData(HttpStatusCode.InsufficientStorage, null, false)]
    [InlineData(HttpStatusCode.InternalServerError, null, true)]
    [InlineData(HttpStatusCode.BadGateway, null, true)]
    [InlineData(HttpStatusCode.GatewayTimeout, null, true)]
    public void A_server_error_leaves_a_write_unknown_unless_the_node_rejected_it(
        HttpStatusCode status,
        string? outcome,
        bool isUnknown
    )
    {
        Failure failure = NodeHttp.Of(status, "{not JSON", HttpMethod.Post, outcome);

        Assert.Equal(isUnknown ? Outcome.Unknown : Outcome.NotApplied, failure.Outcome);
        Assert.Equal(isUnknown, failure.Code == FailureCode.UnknownOutcome);
        Assert.False(isUnknown && failure.IsRetryable);
        Assert.EndsWith("{not JSON", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_broken_connection_to_a_running_server_leaves_a_write_unknown()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using var scratch = new ScratchDirectory();
        var options = new ServerOptions
        {
            DataDirectory = scratch.PathOf("node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        await using GraftServer server = await GraftServer.StartAsync(options, token);
        await new TestTerminal().ExpectAsync(0, "database", "create", "shop", "-c", $"{server.Address}");
        Invocation run = GraftProgram.Read(["status", "-c", $"{server.Address}"], new TestTerminal().ForRealCluster);

        foreach (string? database in (string?[])[null, "shop"])
        {
            var upload = new Pipe();
            await upload.Writer.CompleteAsync(new IOException("The connection was reset."));
            using var body = new StreamContent(upload.Reader.AsStream());
            using var http = new NodeHttp(run.ForDatabase(database), [server.Address]);

            FailureException lost = await Assert.ThrowsAsync<FailureException>(() =>
                http.SendAsync(HttpMethod.Post, "db/load", body, token)
            );

            Assert.Equal((FailureCode.UnknownOutcome, Outcome.Unknown), (lost.Failure.Code, lost.Failure.Outcome));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_search_of_a_running_nodes_log_covers_more_than_one_page()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-cli-");
        var options = new ServerOptions
        {
            DataDirectory = directory.FullName,
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        try
        {
            await using GraftServer server = await GraftServer.StartAsync(options, token);
            Task WriteAsync(string sql) =>
                server
                    .Node.Group()
                    .WriteAsync(SqlWire.Encode(new SqlRequest([new SqlStatement(sql)])), default, token)
                    .AsTask();
            await WriteAsync("CREATE TABLE needle_first(a)");
            await Task.WhenAll(Enumerable.Range(0, 1010).Select(_ => WriteAsync("SELECT 1")));
            await WriteAsync("CREATE TABLE needle_last(a)");
            var output = new StringBuilder();
            await using var writer = new StringWriter(output);

            int code = await GraftProgram.RunAsync(
                ["log", "inspect", "--grep", "needle", "--json", "-c", server.Address.ToString()],
                new TestTerminal().ForRealCluster with
                {
                    Out = writer,
                }
            );

            Assert.Equal(0, code);
            Assert.Matches("(?s)needle_first.*needle_last", output.ToString());
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
