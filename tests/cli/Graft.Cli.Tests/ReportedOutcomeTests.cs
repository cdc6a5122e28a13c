using System.Text.Json;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests that imports, backups and resolved writes report what happened to the data.</summary>
public sealed class ReportedOutcomeTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    // Both files are larger than a batch. The second is also too large for one request, and is uploaded.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(7, 7)]
    [InlineData(12, 6)]
    public async Task A_dump_with_a_bad_statement_is_not_partly_imported(int rows, int exitCode)
    {
        await using GraftServer server = await StartAsync();
        string peer = server.Address.ToString();
        string dump = Path.Combine(_directory, "dump.sql");
        string inserts = string.Concat(
            Enumerable.Repeat($"INSERT INTO imported VALUES ('{new string('x', 100_000)}');\n", rows)
        );
        await File.WriteAllTextAsync(
            dump,
            $"PRAGMA foreign_keys=OFF;\nCREATE TABLE imported(a);\n{inserts}INSERT INTO missing VALUES (1);\n",
            TestContext.Current.CancellationToken
        );

        await new TestTerminal().ExpectAsync(exitCode, "import", dump, "-c", peer);

        TestTerminal read = await new TestTerminal().ExpectAsync(7, "query", "SELECT 1 FROM imported", "-c", peer);
        Assert.Contains("no such table: imported", read.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stale_backup_reports_the_index_of_the_node_that_sent_it()
    {
        await using GraftServer server = await StartAsync();
        string peer = server.Address.ToString();
        await new TestTerminal().ExpectAsync(0, "command", "CREATE TABLE t(a)", "-c", peer);
        string file = Path.Combine(_directory, "copy.db");

        TestTerminal backup = await new TestTerminal().ExpectAsync(
            0,
            "backup",
            file,
            "--stale-ok",
            "--json",
            "-c",
            peer
        );

        using var report = JsonDocument.Parse(backup.Out);
        Assert.InRange(report.RootElement.GetProperty("index").GetUInt64(), 2UL, server.Node.Group().Applied.Value);
    }

    [Fact]
    public async Task A_backup_to_standard_output_is_refused()
    {
        await using GraftServer server = await StartAsync();

        TestTerminal backup = await new TestTerminal().ExpectAsync(2, "backup", "-", "-c", $"{server.Address}");

        Assert.Contains("standard output", backup.Error, StringComparison.Ordinal);
        Assert.Empty(backup.Out);
    }

    [Fact]
    public async Task A_resolved_write_has_the_output_and_exit_code_of_the_original()
    {
        await using GraftServer server = await StartAsync();
        string peer = server.Address.ToString();
        ulong session = await server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1));
        ulong number = 0;
        (string[] Sql, int ExitCode, string Output)[] writes =
        [
            (["CREATE TABLE t(a UNIQUE)", "INSERT INTO t VALUES ('ada') RETURNING a"], 0, "ada"),
            (["INSERT INTO t VALUES ('ada')"], 7, "UNIQUE constraint failed"),
            (["INSERT INTO missing VALUES ('ada')"], 7, "NOT applied"),
            (["INSERT INTO t VALUES ('ada')", "INSERT INTO t VALUES ('bob')"], 7, "PARTIAL"),
            (["INSERT INTO t VALUES ('eve')", "INSERT INTO t VALUES ('ada')"], 7, "unless"),
            (["INSERT OR FAIL INTO t VALUES ('joe'), ('ada')"], 7, "possibly PARTIAL"),
            (["INSERT INTO t VALUES (1) RETURNING zeroblob(300000)"], 9, "too large"),
        ];

        foreach ((string[] sql, int exitCode, string output) in writes)
        {
            await server.Database.ExecuteAsync(
                new SqlRequest([.. sql.Select(static text => new SqlStatement(text))])
                {
                    AllOrNothing = false,
                    AnswerBytesMax = 1 << 20,
                },
                new WriteOptions { Session = session, Sequence = ++number },
                TestContext.Current.CancellationToken
            );
            await ExpectAsync($"{session}/{number}", exitCode, output);
        }

        await ExpectAsync($"{session}/99", 6, "NOT applied");
        await ExpectAsync("999999/1", 9, "999999 has expired");
        await ExpectAsync("17", 2, "SESSION/NUMBER");

        async Task ExpectAsync(string id, int code, string text)
        {
            TestTerminal run = await new TestTerminal().ExpectAsync(code, "command", "--resolve", id, "-c", peer);
            Assert.Contains(text, run.Out + run.Talk, StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_failed_statement_is_reported_as_not_applied_only_if_it_kept_no_rows()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        const string Trigger =
            "CREATE TRIGGER r BEFORE INSERT ON t WHEN (SELECT count(*) FROM t) BEGIN SELECT RAISE(FAIL, 'no'); END";
        (string Schema, string Verb, string Outcome, string Rows)[] cases =
        [
            ("(failed UNIQUE)", "INSERT", "not-applied", ""),
            ("(a UNIQUE)", "insert or fail", "partial", "1"),
            ("(a UNIQUE ON CONFLICT FAIL)", "INSERT", "partial", "1"),
            ($"(a); {Trigger}", "INSERT", "partial", "1"),
        ];

        foreach ((string schema, string verb, string outcome, string rows) in cases)
        {
            await server.WriteAsync($"DROP TABLE IF EXISTS t; CREATE TABLE t{schema}");
            string[] typed = ["command", "--continue-on-error", $"{verb} INTO t VALUES (1), (1)", "--json"];
            TestTerminal run = await new TestTerminal().ExpectAsync(7, [.. typed, "-c", server.Peer]);

            Assert.Contains($"\"outcome\":\"{outcome}\"", run.Out + run.Talk, StringComparison.Ordinal);
            Assert.Equal(rows, await server.ReadAsync("SELECT * FROM t"));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Continue_on_error_does_not_commit_half_of_a_transaction()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t(a UNIQUE)");
        const string Failing = "BEGIN; INSERT INTO t VALUES (2); INSERT INTO t VALUES (2); COMMIT; DROP TABLE t";
        (string Sql, string Outcome, string Rows)[] cases =
        [
            (Failing, "not-applied", ""),
            ($"INSERT INTO t VALUES (1); {Failing}", "partial", "1"),
        ];

        foreach ((string sql, string outcome, string rows) in cases)
        {
            string[] typed = ["command", "--continue-on-error", sql, "--json", "-c", server.Peer];
            TestTerminal run = await new TestTerminal().ExpectAsync(7, typed);

            Assert.Contains($"\"outcome\":\"{outcome}\"", run.Out + run.Talk, StringComparison.Ordinal);
            Assert.Equal(rows, await server.ReadAsync("SELECT * FROM t"));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Continue_on_error_reports_only_what_was_stored()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t(a)");
        const string Kept = "INSERT INTO t VALUES ('kept') RETURNING a";

        TestTerminal rolledBack = await RunAsync($"{Kept}; BEGIN; INSERT INTO t VALUES ('lost') RETURNING a; no; END");
        TestTerminal stopped = await RunAsync($"{Kept}; START TRANSACTION; DELETE FROM t; COMMIT");
        TestTerminal refused = await RunAsync($"{Kept}; INSERT INTO missing VALUES (1); DROP TABLE t; {Kept}");

        Assert.Contains("kept", rolledBack.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("lost", rolledBack.Out, StringComparison.Ordinal);
        Assert.Contains("the later statements didn't run", stopped.Talk, StringComparison.Ordinal);
        Assert.Contains("a drop was refused", refused.Talk, StringComparison.Ordinal);

        Task<TestTerminal> RunAsync(string sql) =>
            new TestTerminal().ExpectAsync(7, "command", "--continue-on-error", sql, "-c", server.Peer);
    }

    [Fact]
    public void A_resolved_write_that_was_partly_rolled_back_is_reported_as_partial()
    {
        var failure = new SqlFailure(2, ResultCode.Error, "no such table: t");
        SqlAnswer answer = new([new SqlChange(0, 1, 1), new SqlChange(1, 0, 1), failure], 0, null)
        {
            RolledBackFrom = 1,
        };

        Assert.Equal(Outcome.Partial, WriteLookup.Describe(answer, failure).Outcome);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_script_does_not_run_the_statements_of_a_transaction_whose_BEGIN_failed()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftServer server = await StartAsync();
        string peer = server.Address.ToString();
        await new TestTerminal().ExpectAsync(0, "command", "CREATE TABLE t(a)", "-c", peer);
        await server.Database.SetClusterSettingAsync(
            ClusterSetting.WriteLock,
            TimeSpan.FromMinutes(1),
            cancellation: cancellation
        );
        await using SqlTransaction holder = await server.Database.BeginAsync(
            new() { TakesWriteLock = true },
            cancellation: cancellation
        );
        var shell = new TestTerminal
        {
            Input = ".bail off\nBEGIN IMMEDIATE;\nSELECT 'inside';\nROLLBACK;\nSELECT 'after';\n",
        };

        await shell.ExpectAsync(7, "sql", "--timeout", "10s", "-c", peer);

        Assert.DoesNotContain("inside", shell.Out, StringComparison.Ordinal);
        Assert.Contains("after", shell.Out, StringComparison.Ordinal);
    }

    private async Task<GraftServer> StartAsync() =>
        await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = Path.Combine(_directory, "node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            TestContext.Current.CancellationToken
        );
}
