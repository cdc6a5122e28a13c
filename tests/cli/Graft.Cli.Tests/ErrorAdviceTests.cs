using Graft.Server;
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

    [Theory]
    [InlineData("create database blog", "try: graft database create blog")]
    [InlineData("--force init here", "try: graft init --force here")]
    [InlineData("status --db shop", "did you mean: --database")]
    [InlineData("backup s3://bucket/x.db", "not to a URL")]
    public async Task A_mistyped_command_is_corrected(string typed, string advice)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync((int)FailureCode.Usage, typed.Split(' '));

        Assert.Contains(advice, graft.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Other_ways_to_select_a_database_lead_to_the_right_one()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();

        TestTerminal open = await new TestTerminal { Input = ".open shop\n" }.ExpectAsync(
            (int)FailureCode.Usage,
            "sql",
            "-c",
            server.Peer
        );
        TestTerminal list = await new TestTerminal { Input = ".databases\n" }.ExpectAsync(0, "sql", "-c", server.Peer);
        TestTerminal use = await new TestTerminal { Input = "use shop;\n" }.ExpectAsync(
            (int)FailureCode.Sql,
            "sql",
            "-c",
            server.Peer
        );
        TestTerminal create = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Sql,
            "command",
            "CREATE DATABASE shop",
            "-c",
            server.Peer
        );

        Assert.Contains("graft sql --database shop", open.Error, StringComparison.Ordinal);
        Assert.Contains("default", list.Out, StringComparison.Ordinal);
        Assert.Contains("graft sql --database NAME", use.Error, StringComparison.Ordinal);
        Assert.Contains("graft database create NAME", create.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status --token-file", "graft_0123456789ab_", "00112233445566778899aabbccddeeff0011223344556677")]
    [InlineData("status --json", "graft_0123456789ab_", "00112233445566778899aabbccddeeff0011223344556677")]
    [InlineData("status", "graft_0123456789ab_", "00112233445566778899aabbccddeeff")]
    [InlineData("status --secret-file", "", "00112233445566778899aabbccddeeff")]
    [InlineData("archive here --archive-key", "", "ABEiM0RVZneImaq7/N3u/wARIjNEVWZ3iJmqu8zd7v8=")]
    [InlineData("status --cert node.pem --key", "\n-----BEGIN PRIVATE KEY-----\n", "MIGHAgEAMBMG")]
    [InlineData("status --user ada --password-file", "", "Tr0ub4dor&3")]
    [InlineData("GRAFT_TOKEN_FILE", "graft_0123456789ab_", "00112233445566778899aabbccddeeff0011223344556677")]
    public async Task A_misplaced_secret_is_not_printed(string before, string prefix, string secret)
    {
        var graft = new TestTerminal { Variables = { [before] = prefix + secret } };
        bool isVariable = before.StartsWith("GRAFT_", StringComparison.Ordinal);

        await graft.ExpectAsync(
            (int)FailureCode.Usage,
            isVariable ? ["status"] : [.. before.Split(' '), prefix + secret]
        );

        Assert.DoesNotContain(secret[..8], graft.Out + graft.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("db-1.example,*.db.example,graft_1,bücher.example,10.0.0.1,::1", true)]
    [InlineData("db.example,10.0.0.1:8080", false)]
    [InlineData("https://db.example", false)]
    [InlineData("10.0.1", false)]
    [InlineData("10.0.0.256", false)]
    [InlineData("db1 db2", false)]
    [InlineData("*", false)]
    public Task A_certificate_is_issued_only_for_hosts(string hosts, bool isValid)
    {
        if (isValid)
        {
            TestAuthority.RequireKeyGeneration();
        }

        return new TestTerminal().ExpectAsync(
            isValid ? 0 : (int)FailureCode.Usage,
            "init",
            "nowhere",
            "--dry-run",
            "--cert",
            hosts
        );
    }

    [Theory]
    [InlineData("a@1=a.so,b@1=b.so", 2)]
    [InlineData("a@1=with,comma.so", 1)]
    public void List_flags_are_split_at_commas(string extensions, int count)
    {
        var server = new ServerOptions();
        Invocation run = GraftProgram.Read(
            ["start", "--allow-host", "a, b", "--allow-host", "c", "--extension", extensions],
            new TestTerminal().Terminal
        );

        AllowFlags.Apply(run, server);

        Assert.Equal(["a", "b", "c"], server.AllowedHosts);
        Assert.Equal(count, ExtensionFlag.Read(run).Length);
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
