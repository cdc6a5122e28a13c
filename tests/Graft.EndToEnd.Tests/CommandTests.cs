using System.Diagnostics;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs graft commands against real nodes, covering both success and failure.</summary>
[Trait("Tier", "All")]
public sealed class CommandTests : IAsyncDisposable
{
    private readonly GraftNodes _nodes = new();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task A_write_that_needs_more_steps_than_usual_is_sent_again_with_more()
    {
        await _nodes.StartAsync(1);
        string[] peer = ["-c", _nodes.Addresses[0], "--timeout", HangLimit.Argument];
        const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 10000000";
        await _nodes.ExpectAsync(0, ["configuration", "set", "write-time-limit=0", .. peer]);

        GraftCommand some = await _nodes.ExpectAsync(0, ["command", $"{Many[..^1]}) SELECT max(i) FROM n", .. peer]);
        GraftCommand many = await _nodes.ExpectAsync(7, ["command", $"{Many}) SELECT max(i) FROM n", .. peer]);

        Assert.Contains("1000000", some.Out, StringComparison.Ordinal);
        Assert.Contains("100000000", many.Error, StringComparison.Ordinal);
    }

    /// <summary>
    /// The result exceeds the row and byte limits of a response, and the query is never resent as a write.
    /// </summary>
    [Fact]
    public async Task Rows_of_any_length_are_exported()
    {
        await _nodes.StartAsync(1);
        string[] peer = ["-c", _nodes.Addresses[0], "--timeout", HangLimit.Argument];
        const string Rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 120000) ";

        GraftCommand all = await _nodes.ExpectAsync(
            0,
            ["sql", "--mode", "csv", $"{Rows} SELECT i, printf('%0150d', i) AS j FROM n", .. peer]
        );
        GraftCommand table = await _nodes.ExpectAsync(
            7,
            ["sql", "--mode", "table", $"{Rows} SELECT i, printf('%0150d', i) AS j FROM n", .. peer]
        );

        string[] lines = all.Out.Split("\r\n");
        Assert.Equal(("i,j", 120_002, ""), (lines[0], lines.Length, lines[^1]));
        Assert.StartsWith("120000,0", lines[^2], StringComparison.Ordinal);
        Assert.DoesNotContain("NOT applied", table.Error, StringComparison.Ordinal);
        string log = (await _nodes.ExpectAsync(0, ["log", "inspect", .. peer])).Out;
        Assert.DoesNotContain("RECURSIVE", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bench_cleans_up_and_a_support_bundle_contains_no_secrets()
    {
        await _nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--name", "ann");
        string[] peer = ["-c", _nodes.Addresses[0]];
        GraftCommand table = await _nodes.ExpectAsync(0, ["bench", "--duration", "500ms", "--clients", "4", .. peer]);
        Assert.Matches("(?s)calls +[0-9,]+ .*p99.*([0-9,]+) acknowledged, \\1 found; the table was dropped", table.Out);
        Assert.All(table.Out.Split('\n'), static line => Assert.InRange(line.Length, 0, 80));
        using (
            JsonDocument mixed = await JsonAsync(
                0,
                ["bench", "--duration", "300ms", "--workload", "mixed", "--rate", "100", .. peer]
            )
        )
        {
            Assert.Equal(
                (0, false),
                (
                    mixed.RootElement.GetProperty("rejected").GetInt32(),
                    mixed.RootElement.GetProperty("rowsLost").GetBoolean()
                )
            );
        }

        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE graft_bench(x)", .. peer]);
        Assert.Contains(
            "DROP TABLE graft_bench",
            (await _nodes.ExpectAsync(6, ["bench", .. peer])).Error,
            StringComparison.Ordinal
        );

        await File.WriteAllTextAsync(_nodes.PathOf("pass"), "hush-hush\n", _nodes.Bound);
        await File.WriteAllTextAsync(
            _nodes.PathOf("c.yml"),
            $"password-file: {_nodes.PathOf("pass")}\nuser: ann-hush-hush\n",
            _nodes.Bound
        );
        await _nodes.ExpectAsync(0, ["support-bundle", "x.zip", "--config", "c.yml", "--data", "n1", .. peer]);
        await using (ZipArchive archive = await ZipFile.OpenReadAsync(_nodes.PathOf("x.zip"), _nodes.Bound))
        {
            // A node that does not report its name in time is listed under its address.
            Assert.Contains(archive.Entries, static entry =>
                entry.FullName.StartsWith("nodes/", StringComparison.Ordinal) && entry.Name == "status.json"
            );
            foreach (ZipArchiveEntry entry in archive.Entries)
            {
                using var reader = new StreamReader(await entry.OpenAsync(_nodes.Bound));
                string text = await reader.ReadToEndAsync(_nodes.Bound);
                Assert.DoesNotContain("hush-hush", text, StringComparison.Ordinal);
                Assert.NotEmpty(text);
            }
        }
    }

    [Fact]
    public async Task A_config_file_can_set_an_external_program_as_the_state_machine()
    {
        string program = _nodes.PathOf("machine.sh");
        await File.WriteAllTextAsync(program, Machine, _nodes.Bound);
        Assert.SkipWhen(OperatingSystem.IsWindows(), "The program is a script of a Unix shell.");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }

        await File.WriteAllTextAsync(
            _nodes.PathOf("node.yml"),
            $"fsm: {program}\ntimeouts:\n  election: 300\n",
            _nodes.Bound
        );
        await _nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--config", _nodes.PathOf("node.yml"));
        string[] peer = ["-c", _nodes.Addresses[0]];

        Assert.Equal("kept\n", (await _nodes.ExpectAsync(0, ["command", "turing", .. peer])).Out);
        Assert.Equal("turing\n", (await _nodes.ExpectAsync(0, ["query", "all", .. peer])).Out);
        using (JsonDocument answer = await JsonAsync(0, ["query", "all", .. peer]))
        {
            Assert.Equal("turing\n", answer.RootElement.GetProperty("output").GetString());
        }

        Assert.Contains(
            "not that",
            (await _nodes.ExpectAsync(1, ["command", "bad", .. peer])).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "takes a text and nothing else",
            (await _nodes.ExpectAsync(1, ["command", "x", "-p", "a=1", .. peer])).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "is an external program, not SQLite",
            (await _nodes.ExpectAsync(6, ["sql", "SELECT 1", .. peer])).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "state machine is an external program",
            (await _nodes.ExpectAsync(6, ["start", "127.0.0.1:0", "--data", "n2", .. peer])).Error,
            StringComparison.Ordinal
        );

        await _nodes[0].StopAsync(_nodes.Bound);
        Assert.Contains(
            "the node last ran with",
            (
                await _nodes.ExpectAsync(6, "start", _nodes.Addresses[0], "--data", "n1", "-c", _nodes.Addresses[0])
            ).Error,
            StringComparison.Ordinal
        );

        // A node that starts before the cluster cannot know its kind of state machine, and must check it before
        // joining.
        await using (
            var early = ExampleProcess.Start(
                GraftCommand.Project,
                ["start", "127.0.0.1:0", "--data", _nodes.PathOf("n3"), "--tied", .. peer]
            )
        )
        {
            await Poll.UntilAsync(
                () => early.Said.Contains("waits for a cluster", StringComparison.Ordinal),
                () => early.Said
            );

            await _nodes.StartAsync(_nodes.Addresses[0], "n1", ["--config", _nodes.PathOf("node.yml"), .. peer]);
            Assert.Contains(
                "state machine is an external program",
                await early.AssertEndedAsync(6, _nodes.Bound),
                StringComparison.Ordinal
            );
        }

        Assert.Contains(
            "program './nowhere' not found",
            (await _nodes.ExpectAsync(2, "start", "--fsm", "./nowhere")).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "is not executable",
            (await _nodes.ExpectAsync(2, "start", "--fsm", "./node.yml")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Init_creates_files_for_a_cluster_with_authentication_and_tls()
    {
        await _nodes.ExpectAsync(0, "init", ".", "--secret", "--cert", "localhost,127.0.0.1");
        string settings = string.Join(
            '\n',
            (await File.ReadAllLinesAsync(_nodes.PathOf("graft.yml"), _nodes.Bound)).Select(line =>
                line.Split(": ") is [var key, var file] && File.Exists(_nodes.PathOf(file))
                    ? $"{key}: {_nodes.PathOf(file)}"
                    : line
            )
        );
        await File.WriteAllTextAsync(_nodes.PathOf("graft.yml"), settings, _nodes.Bound);
        await _nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--config", _nodes.PathOf("graft.yml"));
        string[] file = ["--config", "user.yml"];

        await _nodes.ExpectAsync(
            0,
            [
                "config",
                "set-context",
                "test",
                "-c",
                _nodes.Addresses[0],
                "--ca",
                "ca.pem",
                "--secret-file",
                "secret",
                .. file,
            ]
        );
        await _nodes.ExpectAsync(0, ["config", "use-context", "test", .. file]);
        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE t(x)", .. file]);
        Assert.Contains(
            "test *",
            (await _nodes.ExpectAsync(0, ["config", "use-context", .. file])).Out,
            StringComparison.Ordinal
        );
        using (JsonDocument explained = await JsonAsync(0, ["config", "explain", "ca", .. file]))
        {
            Assert.Equal(_nodes.PathOf("ca.pem"), explained.RootElement.GetProperty("value").GetString());
        }

        await _nodes.ExpectAsync(
            4,
            "query",
            "SELECT 1",
            "--config",
            "none",
            "--ca",
            "ca.pem",
            "-c",
            _nodes.Addresses[0]
        );
        await _nodes.ExpectAsync(2, ["query", "SELECT 1", "--context", "tst", .. file]);
    }

    [Fact]
    public async Task The_shell_handles_keys_and_pasted_text_and_keeps_a_history()
    {
        Prerequisite.RequireProgram("script");
        await _nodes.StartAsync(1);
        string command =
            $"exec env GRAFT_HISTORY={_nodes.PathOf("history")} GRAFT_PAGER='sed s/^/paged:/' EDITOR='sed -i "
            + $"s/7/9/' TERM=xterm {GraftCommand.InShell} sql -c {_nodes.Addresses[0]}";
        using Process shell = StartInTerminal(command);
        try
        {
            // The terminal interprets keys that arrive while the shell is not reading, so each step waits for the
            // previous one.
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, "CREATE TABLE t(x);\r", "0 rows changed");
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, "\e[200~INSERT INTO t\nVALUES (7), -- a comment\n(8);\e[201~", "(8);");
            await TypeAsync(shell, "\r", "2 rows changed");
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, "DELETE FROM t;\r", "has no WHERE clause and would change every row.");
            await TypeAsync(shell, "", "[y/N] ");
            await TypeAsync(shell, "n", "statement canceled");
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, "SELECT 'is ' || sum(x) AS s FROM t;\r", "is 15");
            await TypeAsync(shell, "", "graft> ");

            // Ctrl+R finds the statement, Enter selects it, and a second Enter runs it. The editor replaces its 7 with
            // a 9.
            await TypeAsync(shell, "\u0012insert", "search 'insert': ");
            await TypeAsync(shell, "", "(8);");
            await TypeAsync(shell, "\r", "(8);");
            await TypeAsync(shell, "\r", "2 rows changed");
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, ".edit\r", "(9), -- a comment\u21b5(8);");
            await TypeAsync(shell, "\r", "2 rows changed");
            await TypeAsync(shell, "", "graft> ");
            await TypeAsync(shell, "SELECT t.x FROM t, t AS u;\r", "paged:+");
            await TypeAsync(shell, "", "graft> ");

            // Ctrl+C stops the streaming command, but not the shell.
            await TypeAsync(shell, ".events\r", "connected to ");
            await TypeAsync(shell, "\u0003", "graft> ");
            await shell.StandardInput.WriteAsync("\u0004".AsMemory(), _nodes.Bound);
            await shell.StandardInput.FlushAsync(_nodes.Bound);
            await shell.WaitForExitAsync(_nodes.Bound);
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
        }

        string[] kept = await File.ReadAllLinesAsync(_nodes.PathOf("history"), _nodes.Bound);
        const string Pasted = "INSERT INTO t\\nVALUES (7), -- a comment\\n(8);";
        Assert.Equal(
            [
                "CREATE TABLE t(x);",
                Pasted,
                "DELETE FROM t;",
                "SELECT 'is ' || sum(x) AS s FROM t;",
                Pasted,
                Pasted.Replace('7', '9'),
                "SELECT t.x FROM t, t AS u;",
                ".events",
            ],
            kept
        );
    }

    [Fact]
    public async Task Ctrl_C_ends_a_password_prompt_and_a_confirmation()
    {
        Prerequisite.RequireProgram("script");
        await _nodes.StartAsync(1);
        await _nodes.ExpectAsync(0, "database", "create", "shop", "-c", _nodes.Addresses[0]);

        await InterruptAsync("query 'SELECT 1' --user ann", "Password for ann: ");
        await InterruptAsync("database drop shop", "to confirm: ");

        async Task InterruptAsync(string arguments, string prompt)
        {
            using Process command = StartInTerminal(
                $"exec {GraftCommand.InShell} {arguments} -c {_nodes.Addresses[0]}"
            );
            try
            {
                await TypeAsync(command, "", prompt);
                await TypeAsync(command, "\u0003", "[interrupted]");
                await command.WaitForExitAsync(_nodes.Bound);
                Assert.Equal(130, command.ExitCode);
            }
            finally
            {
                command.Kill(entireProcessTree: true);
            }
        }
    }

    private static Process StartInTerminal(string command) =>
        Process.Start(
            new ProcessStartInfo("/usr/bin/script", ["-qec", command, "/dev/null"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                UseShellExecute = false,
            }
        )!;

    private async Task TypeAsync(Process shell, string keys, string expected)
    {
        await shell.StandardInput.WriteAsync(keys.AsMemory(), _nodes.Bound);
        await shell.StandardInput.FlushAsync(_nodes.Bound);
        var shown = new StringBuilder();
        char[] one = new char[1];
        while (!shown.ToString().EndsWith(expected, StringComparison.Ordinal))
        {
            Assert.True(
                await shell.StandardOutput.ReadAsync(one, _nodes.Bound) > 0,
                $"The shell ended; it has shown: {shown}"
            );
            shown.Append(one[0]);
        }
    }

    private const string Machine = """
        #!/bin/sh
        case "$1" in
          *'"type":1}') rm -f state ;;
          *'"type":2}') cat state ;;
          *'"data":"bad"'*) echo "not that" >&2; exit 3 ;;
          *) echo "$1" | sed 's/.*"data":"\([^"]*\)".*/\1/' >> state; echo kept ;;
        esac
        """;

    private async Task<JsonDocument> JsonAsync(int code, params string[] typed) =>
        JsonDocument.Parse((await _nodes.ExpectAsync(code, [.. typed, "--json"])).Out);
}
