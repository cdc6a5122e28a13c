namespace Graft.Run.Supervisor.Tests;

/// <summary>
/// Tests how an application is affected when the quorum, the node, the supervisor or one of its own processes fails.
/// </summary>
public sealed class FailureTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Without_a_quorum_writers_see_a_locked_database_and_reads_succeed()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("create table t(a)");
        node.Send(NodeMessage.Majority, 0, 0);
        node.WaitForLog("Quorum lost");
        node.Ask("pragma busy_timeout=200");
        Assert.Equal("database is locked", node.Ask("insert into t values(1)"));
        Assert.Equal("[]", node.Ask("select * from t"));

        node.Send(NodeMessage.Majority, MessageHeader.Yes, 0);
        node.WaitForLog("Quorum restored");

        Assert.Equal("[]", node.Ask("insert into t values(2)"));
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_commit_that_the_node_refuses_is_an_error_without_effect()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("create table t(a)");
        node.IsRefusing = true;
        Assert.Equal("disk I/O error", node.Ask("insert into t values(1)"));

        node.IsRefusing = false;
        Assert.Equal("[]", node.Ask("insert into t values(2)"));

        Assert.Equal("[(2,)]", node.Ask("select * from t"));
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    public void A_refused_commit_returns_its_space_in_the_WAL()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("pragma cache_size=10");
        node.Ask("create table t(a)");
        node.IsRefusing = true;

        Assert.Equal("disk I/O error", node.Ask("insert into t values(zeroblob(500000))"));

        Assert.InRange(new FileInfo($"{_folder.Database}-wal").Length, 0, 100_000);
        node.IsRefusing = false;
        node.Ask("insert into t values(2)");
        Assert.Equal("[(2,)]", node.Ask("select * from t"));
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_commit_whose_process_dies_before_the_decision_is_undone_when_others_write()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, signal, sqlite3, sys
            def connect(): return sqlite3.connect("app.db", timeout=60, isolation_level=None)
            connect().execute("create table t(a)")
            print("ready", flush=True)
            sys.stdin.readline()
            child = os.fork()
            if child == 0:
                connect().execute("insert into t values('given up')")
            sys.stdin.readline()
            os.kill(child, signal.SIGKILL)
            os.wait()
            print("killed", flush=True)
            sys.stdin.readline()
            c = connect()
            c.execute("insert into t values('kept')")
            print(c.execute("select * from t").fetchall())
            """
        );
        node.WaitFor(() => node.Output == "ready\n");
        node.Hold(true);
        node.Type("begin");
        node.WaitFor(() => node.Held == 1);
        Assert.Equal("killed", node.Ask("kill"));

        node.Hold(false);

        Assert.Equal("[('kept',)]", node.Ask("go on"));
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void At_the_end_of_the_lease_every_process_of_the_program_ends()
    {
        _folder.Lease = TimeSpan.FromSeconds(1);
        _folder.PauseTimers();
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, signal
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            for _ in range(3):
                if os.fork() == 0:
                    os.setsid()
                    if os.fork() != 0: os._exit(0)
                    os.environ.clear()
                    break
            os.write(1, b"%d\n" % os.getpid())
            signal.pause()
            """
        );
        node.WaitFor(() => node.Output.Count(static each => each == '\n') == 4);

        _folder.StartTimers();
        int exitCode = node.WaitForExit();

        int[] processes = [.. node.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)];
        Assert.Equal(128 + Linux.Kill, exitCode);
        Assert.DoesNotContain(processes, process => Directory.Exists($"/proc/{process}"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void After_the_supervisor_is_killed_its_program_ends_before_the_next_one_starts_and_no_commit_is_lost()
    {
        for (int run = 0; run < 4; run++)
        {
            using NodeDouble node = _folder.Start("python3", "-c", Writers.Killed, $"{run * 100000}", "inf");
            int before = node.Commits;
            node.WaitFor(() => node.Commits > before + 50 + (37 * run) && _folder.HasEnoughConfirmed);
            node.Kill();
            _folder.Restore();
        }

        using NodeDouble last = _folder.Start(
            "python3",
            "-c",
            """
            import os
            def command(process):
                try: return open("/proc/%s/cmdline" % process).read()
                except OSError: return ""
            def folder(process):
                try: return os.readlink("/proc/%s/cwd" % process)
                except OSError: return ""
            # In two parts, or this program would find itself.
            found = [each for each in os.listdir("/proc") if each.isdigit() and "O_APP" + "END" in command(each)]
            print([each for each in found if folder(each) == os.getcwd()])
            """
        );

        Assert.Equal(0, last.WaitForExit());
        Assert.Equal("[]\n", last.Output);
        _folder.AssertCopied();
        _folder.AssertConfirmed();
    }

    [Fact]
    public void Orphaned_processes_are_terminated_after_the_application_exits()
    {
        using NodeDouble node = _folder.Start("sh", "-c", "sleep 1000 & echo $!");

        Assert.Equal(0, node.WaitForExit());

        Assert.False(Directory.Exists($"/proc/{node.Output.Trim()}"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void An_abandoned_commit_is_undone_even_if_no_write_follows()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, signal, sqlite3, sys
            def connect(): return sqlite3.connect("app.db", timeout=60, isolation_level=None)
            connect().execute("create table t(a)")
            print("ready", flush=True)
            sys.stdin.readline()
            child = os.fork()
            if child == 0:
                connect().execute("insert into t values('given up')")
            sys.stdin.readline()
            os.kill(child, signal.SIGKILL)
            os.wait()
            # Closing the last connection would checkpoint, and so wait for the decision.
            c = connect()
            print(os.getpid(), c.execute("select * from t").fetchall(), flush=True)
            os._exit(0)
            """
        );
        node.WaitFor(() => node.Output == "ready\n");
        node.Hold(true);
        node.Type("begin");
        node.WaitFor(() => node.Held == 1);
        string[] answer = node.Ask("kill").Split(' ');
        node.WaitFor(() => !Directory.Exists($"/proc/{answer[0]}"));

        node.Hold(false);

        Assert.Equal("[]", answer[1]);
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void The_node_is_notified_of_the_exit_even_if_it_reads_late()
    {
        _folder.PauseTimers();
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3, sys
            c = sqlite3.connect("app.db", isolation_level=None)
            c.execute("create table t(a)")
            print(os.getpid(), flush=True)
            sys.stdin.readline()
            c.execute("insert into t values(randomblob(20000000))")
            """
        );
        node.WaitFor(() => node.Output.EndsWith('\n'));
        node.Read(false);
        node.Type("go on");
        node.WaitFor(() => node.Unread > 50_000);
        node.Send(NodeMessage.Signal, 0, Linux.Kill);
        node.WaitFor(() => !Directory.Exists($"/proc/{node.Output.Trim()}"));

        node.Read(true);

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());
        Assert.True(node.HasEnded);
        _folder.AssertCopied();
    }

    [Fact]
    public void A_run_that_is_stopped_before_its_program_starts_ends_as_by_SIGTERM()
    {
        _folder.Lease = TimeSpan.Zero;
        using NodeDouble node = _folder.Start("echo", "started");

        node.Send(NodeMessage.Stop, 0, 1000);

        Assert.Equal(128 + Linux.Terminate, node.WaitForExit());
        Assert.Equal("", node.Output);
    }

    [Fact]
    public void A_fault_of_the_supervisor_ends_the_program_too()
    {
        using NodeDouble node = _folder.Start("sh", "-c", "trap '' TERM; echo $$; exec sleep 60");
        node.WaitFor(() => node.Output.EndsWith('\n'));

        // This number of milliseconds overflows any clock.
        node.Send(NodeMessage.Stop, 0, ulong.MaxValue);

        node.WaitFor(() => !Directory.Exists($"/proc/{node.Output.Trim()}"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_leftover_WAL_is_included_in_the_first_commit()
    {
        using (
            NodeDouble first = _folder.Start(
                "python3",
                "-c",
                """
                import sqlite3
                sqlite3.connect("app.db", isolation_level=None).execute("create table t(a)")
                """
            )
        )
        {
            Assert.Equal(0, first.WaitForExit());
        }

        _folder.Type(
            "python3",
            "-c",
            """
            import os, sqlite3
            sqlite3.connect("app.db", isolation_level=None).execute("insert into t values('outside')")
            os._exit(0)
            """
        );
        using NodeDouble node = _folder.Start("true");

        Assert.Equal(0, node.WaitForExit());

        _folder.AssertCopied();
    }
}
