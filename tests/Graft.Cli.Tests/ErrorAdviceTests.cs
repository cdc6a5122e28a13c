using Graft.Network;
using Graft.Sqlite;
using Microsoft.Extensions.Logging;

namespace Graft.Cli.Tests;

public sealed class ErrorAdviceTests
{
    [Fact]
    public async Task Common_mistakes_against_a_node_get_advice()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t(a)");
        string csv = server.PathOf("rows.csv");
        await File.WriteAllTextAsync(csv, "a,b\n1,2\n", TestContext.Current.CancellationToken);

        TestTerminal write = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Sql,
            "query",
            "INSERT INTO t VALUES (1)",
            "-c",
            server.Peer
        );
        TestTerminal missing = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Sql,
            "query",
            "SELECT * FROM visits",
            "-c",
            server.Peer
        );
        TestTerminal restore = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Refused,
            "restore",
            csv,
            "--yes",
            "-c",
            server.Peer
        );

        Assert.Contains("use graft command", write.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("graft exec", missing.Error, StringComparison.Ordinal);
        Assert.Contains("graft import", restore.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_without_TLS_is_recognized_by_a_TLS_client()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only the Linux transport records the first byte of a response.");
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = new TlsOptions() });

        await Assert.ThrowsAsync<NoTlsException>(async () =>
            await network.ConnectAsync(server.Server.Address, TestContext.Current.CancellationToken)
        );
    }

    [Theory]
    [InlineData(23, "auth")] // SQLITE_AUTH
    [InlineData(1811, "sql")] // SQLITE_CONSTRAINT_TRIGGER
    public void A_trigger_cannot_imitate_a_missing_permission(int code, string expected) =>
        Assert.Equal(
            expected,
            FailureMap
                .OfSql(new SqlFailure(0, code, "ada lacks the permission write"), "", Outcome.None)
                .Code.ToString(),
            ignoreCase: true
        );

    [Theory]
    [InlineData("Graft", " warn  [1303] rejected")]
    [InlineData("Microsoft.AspNetCore", " warn  rejected")]
    public void A_log_line_has_the_number_of_a_Graft_event(string category, string expected)
    {
        using var output = new StringWriter();
        var logger = new LineLogger(output, TimeProvider.System, LogLevel.Information, category);

        logger.Log(LogLevel.Warning, new EventId(1303), "rejected", null, static (text, _) => text);

        Assert.EndsWith(expected, output.ToString().TrimEnd(), StringComparison.Ordinal);
    }
}
