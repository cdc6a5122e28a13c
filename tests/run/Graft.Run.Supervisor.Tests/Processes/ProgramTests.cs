using System.Globalization;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Runs real SQLite applications under the real supervisor, with a healthy node.</summary>
[Trait("Tier", "All")]
public sealed class ProgramTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void An_unchanged_program_has_its_commits_on_the_node_and_its_output_and_exit_code_pass_through()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import sqlite3, sys
            c = sqlite3.connect("app.db")
            c.execute("create table t(a)")
            for i in range(100):
                c.execute("insert into t values(?)", (i,))
                c.commit()
            print(c.execute("select count(*) from t").fetchone()[0])
            print("an error", file=sys.stderr)
            sys.exit(3)
            """
        );

        Assert.Equal(3, node.WaitForExit());

        Assert.Equal(("100\n", "an error\n"), (node.Output, node.Errors));
        Assert.True(node.Commits > 101);
        _folder.AssertCopied();
    }

    [Fact]
    public void Writers_that_are_killed_at_any_moment_lose_no_confirmed_commit()
    {
        string seconds = Environment.GetEnvironmentVariable("GRAFT_CHAOS_SECONDS") ?? "5";
        using NodeDouble node = _folder.Start("python3", "-c", Writers.Killed, "0", seconds);

        Assert.Equal(0, node.WaitForExit(int.Parse(seconds, CultureInfo.InvariantCulture)));

        _folder.AssertCopied();
        _folder.AssertConfirmed();
        TestContext.Current.TestOutputHelper?.WriteLine($"{node.Output.Trim()} killed. {node.Log[^1]}");
    }

    [Fact]
    public void Whatever_SQLite_does_in_a_transaction_the_copies_are_equal()
    {
        File.WriteAllText(Path.Join(_folder.Folder, "mixed.py"), Writers.Mixed);
        using NodeDouble node = _folder.StartWith(
            ["app.db", "second.db"],
            "sh",
            "-c",
            "for i in 1 2 3; do python3 mixed.py $i & done; wait"
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal(("ok\nok\nok\n", ""), (node.Output, node.Errors));
        _folder.AssertCopied();
    }

    [Fact]
    public void A_new_database_can_be_read_by_those_who_can_read_one_that_SQLite_makes()
    {
        _folder.Options = ["--exclude", "other.db"];
        _folder.StartsInWalMode = false;
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3
            os.umask(0o027)
            connections = [sqlite3.connect(name) for name in ("other.db", "app.db")]
            for c in connections: c.executescript("pragma journal_mode=wal; create table t(a)")
            print(len({os.stat(name).st_mode for name in ("other.db", "app.db", "app.db-wal", "app.db-shm")}))
            """
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal("1\n", node.Output);
    }

    [Fact]
    public void A_database_can_be_named_by_a_link()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "shared"));
        File.CreateSymbolicLink(_folder.Database, "shared/real.db");
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import sqlite3
            sqlite3.connect("app.db", isolation_level=None).execute("create table t(a)")
            """
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal(2, node.Commits);
        _folder.AssertCopied();
    }

    [Fact]
    public void A_missing_program_exits_with_127()
    {
        using NodeDouble node = _folder.Start("no-such-program");

        Assert.Equal(127, node.WaitForExit());

        Assert.StartsWith("graft: no-such-program: command not found in PATH (", node.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_outlives_its_shell_gets_the_stop_signal_and_the_whole_timeout()
    {
        const string Server = """
            import signal, sqlite3
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
            print("ready", flush=True)
            signal.sigwait([signal.SIGUSR1])
            sqlite3.connect("app.db", isolation_level=None).execute("create table t(a)")
            print("saved", flush=True)
            """;
        _folder.Options = ["--stop-signal", "10", "--no-grace-period"];
        using NodeDouble node = _folder.Start("sh", "-c", "python3 -c \"$0\"; echo unreachable", Server);
        node.WaitFor(() => node.Output == "ready\n");

        node.Send(NodeMessage.Stop, 0, (ulong)HangLimit.Duration.TotalMilliseconds);

        Assert.Equal((128 + 10, "ready\nsaved\n"), (node.WaitForExit(), node.Output));
    }

    [Theory]
    [InlineData("2")]
    [InlineData("28")]
    public void A_background_job_that_ignores_the_stop_signal_gets_SIGTERM(string signal)
    {
        const string Script = """
            sh -c 'trap "echo terminated; exit" TERM; echo ready; while :; do sleep 0.1; done' &
            """;
        _folder.Options = ["--stop-signal", signal];
        using NodeDouble node = _folder.Start("sh", "-c", $"trap exit {signal}; {Script} wait");
        node.WaitFor(() => node.Output == "ready\n");

        node.Send(NodeMessage.Stop, 0, 60_000);

        node.WaitForExit();
        Assert.Equal("ready\nterminated\n", node.Output);
    }

    [Fact]
    public void A_signal_reaches_the_program_and_is_its_exit_code()
    {
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            "trap 'echo heard; kill -9 $$' USR1; echo ready; while :; do sleep 0.1; done"
        );
        node.WaitFor(() => node.Output == "ready\n");

        node.Send(NodeMessage.Signal, 0, 10);

        Assert.Equal(128 + 9, node.WaitForExit());
        Assert.Equal("ready\nheard\n", node.Output);
    }
}
