using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.TestServer;

namespace Graft.Server.Tests;

public sealed class GraftTestServerTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Startup_loads_the_file_then_the_SQL_without_modifying_the_file()
    {
        string file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        DatabaseFile.Make(file, "CREATE TABLE t(a); INSERT INTO t VALUES(1)");
        try
        {
            byte[] before = await File.ReadAllBytesAsync(file, Cancellation);

            await using GraftTestServer server = await GraftTestServer.StartAsync(
                new() { DatabaseFile = file, Sql = "INSERT INTO t VALUES(2); INSERT INTO t VALUES(3);" },
                Cancellation
            );

            Assert.Equal("[[1],[2],[3]]", await RowsAsync(server));
            Assert.Equal(before, await File.ReadAllBytesAsync(file, Cancellation));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Servers_have_separate_databases_and_clean_up()
    {
        string folder = "";
        GraftTestServer first = await GraftTestServer.StartAsync(new() { Sql = Table(1) }, Cancellation);
        GraftTestServer second = await GraftTestServer.StartAsync(
            new() { Sql = Table(2), Configure = options => folder = options.DataDirectory! },
            Cancellation
        );
        await using (first)
        await using (second)
        {
            Assert.Equal(("[[1]]", "[[2]]"), (await RowsAsync(first), await RowsAsync(second)));
            Assert.Equal($"Host={second.Server.Address}", second.ConnectionString);
            Assert.True(Directory.Exists(folder));
        }

        Assert.False(Directory.Exists(folder));

        static string Table(int value) => $"CREATE TABLE t(a); INSERT INTO t VALUES({value})";
    }

    [Fact]
    public async Task Sql_that_fails_fails_the_start()
    {
        string folder = "";
        var options = new GraftTestServerOptions
        {
            Sql = "CREATE TABLE t(a); INSERT INTO u VALUES(1)",
            Configure = options => folder = options.DataDirectory!,
        };

        InvalidOperationException refused = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            GraftTestServer.StartAsync(options, Cancellation)
        );

        Assert.Equal(
            "Failed to initialize the test server from Sql: no such table: u "
                + "(in statement 2 of the script: INSERT INTO u VALUES(1))",
            refused.Message
        );
        Assert.False(Directory.Exists(folder));
    }

    private static async Task<string> RowsAsync(GraftTestServer server)
    {
        using var client = new HttpCaller(new Uri($"http://{server.Server.Address}"), new SocketsHttpHandler());
        string answer = await client.GetAsync("/db/query?level=strong&q=SELECT+a+FROM+t+ORDER+BY+a");
        return JsonNode.Parse(answer["200 ".Length..])!["results"]![0]!["values"]!.ToJsonString();
    }
}
