namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests commands that a user runs alongside the application with <c>graft exec</c>.</summary>
[Trait("Tier", "All")]
public sealed class ExecTests : IDisposable
{
    private readonly ProgramFolder _folder = new();
    private readonly NodeDouble _node;

    public ExecTests()
    {
        _node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        _node.Ask("create table t(a)");
    }

    public void Dispose()
    {
        _node.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void A_command_inherits_the_callers_environment_and_returns_output_and_exit_code()
    {
        string elsewhere = Directory.CreateDirectory(Path.Join(_folder.Folder, "elsewhere")).FullName;
        using var typed = new TypedLine(
            _node,
            elsewhere,
            "exec $GRAFT \"$@\"",
            "sh",
            "-c",
            "read line; echo \"$line, $WHO, $1, $(pwd)\"; echo wrong >&2; exit 3",
            "sh",
            "a  b"
        );

        typed.Type("typed");

        Assert.Equal(3, typed.WaitForExitCode());
        Assert.Equal(($"typed, the client, a  b, {elsewhere}\n", "wrong\n"), typed.ReadAll());
        End();
    }

    [Theory]
    [InlineData("true", "os.rename('a', os.path.abspath('b'))")]
    [InlineData("mount -t tmpfs none . && cd $PWD", "assert not os.path.exists(os.path.abspath('a'))")]
    public void A_command_from_another_mount_namespace_runs_in_the_callers_directory(string setup, string check)
    {
        using TypedLine typed = Type(
            $"""
            mkdir below && cd below || exit
            unshare -m true || exec $GRAFT sh -c 'exit 77'
            unshare -m sh -c '{setup} && touch a && exec "$@"' sh $GRAFT "$@"
            """,
            "python3",
            "-c",
            $"import os; os.stat('a'); {check}"
        );

        int code = typed.WaitForExitCode();

        Assert.SkipWhen(code == 77, "Only root mounts file systems.");
        Assert.Equal((0, ("", "")), (code, typed.ReadAll()));
        End();
    }

    [Fact]
    public void A_commands_writes_are_replicated()
    {
        int before = _node.Commits;
        using TypedLine typed = Type(
            "exec $GRAFT \"$@\"",
            "python3",
            "-c",
            """
            import sqlite3
            c = sqlite3.connect("app.db", timeout=20)
            c.execute("insert into t values('second')")
            c.commit()
            """
        );

        Assert.Equal(0, typed.WaitForExitCode());

        Assert.Equal(before + 1, _node.Commits);
        Assert.Equal("[('second',)]", _node.Ask("select * from t"));
        End();
    }

    [Fact]
    public void Commands_that_share_a_file_write_one_after_the_other()
    {
        string output = Path.Join(_folder.Folder, "output");
        using TypedLine typed = Type("{ echo first; $GRAFT echo second; echo third; } > output");

        Assert.Equal(0, typed.WaitForExitCode());

        Assert.Equal("first\nsecond\nthird\n", File.ReadAllText(output));
        End();
    }

    [Fact]
    public void Input_and_output_can_be_sockets_as_cron_and_systemd_have_them()
    {
        using TypedLine typed = Type(
            "exec python3 -c \"$1\" $GRAFT sh -c 'read line; echo \"got $line\" >&2'",
            """
            import socket, subprocess, sys
            ours, theirs = socket.socketpair()
            command = subprocess.Popen(sys.argv[1:], stdin=theirs, stdout=theirs, stderr=theirs)
            theirs.close()
            ours.sendall(b"it\n")
            print(ours.makefile().read(), end="")
            sys.exit(command.wait())
            """
        );

        Assert.Equal(0, typed.WaitForExitCode());

        Assert.Equal(("got it\n", ""), typed.ReadAll());
        End();
    }

    /// <summary>Standard input stays open, because the .NET runtime doesn't start without it.</summary>
    [Fact]
    public void A_closed_standard_output_discards_the_commands_output()
    {
        using TypedLine typed = Type("exec $GRAFT sh -c 'echo lost && echo end >&2' >&-");

        Assert.Equal(0, typed.WaitForExitCode());

        Assert.Equal(("", "end\n"), typed.ReadAll());
        End();
    }

    [Fact]
    public void A_signal_terminates_the_command_its_children_and_then_graft_exec()
    {
        using TypedLine typed = Type("exec $GRAFT sh -c 'sleep 1000 & echo $!; wait; wait'");
        string sleeper = typed.ReadLine()!;

        typed.Signal(Linux.Terminate);

        Assert.Equal(128 + Linux.Terminate, typed.WaitForExitCode());
        _node.WaitFor(() => !Directory.Exists($"/proc/{sleeper}"));
        End();
    }

    [Fact]
    public void A_command_terminates_when_graft_exec_is_killed()
    {
        using TypedLine typed = Type("exec $GRAFT sh -c 'echo $$; exec sleep 1000'");
        string process = typed.ReadLine()!;

        typed.Signal(Linux.Kill);

        _node.WaitFor(() => !Directory.Exists($"/proc/{process}"));
        End();
    }

    [Theory]
    [InlineData("PATH=/bin exec $GRAFT missing", 127, "missing: command not found in PATH (/bin)")]
    [InlineData("exec $GRAFT ./app.db", 126, "./app.db: Permission denied")]
    public void A_failed_start_returns_the_shells_exit_code(string line, int exitCode, string errors)
    {
        using TypedLine typed = Type(line);

        Assert.Equal(exitCode, typed.WaitForExitCode());

        Assert.Equal(("", errors), typed.ReadAll());
        End();
    }

    [Theory]
    [InlineData("exec $GRAFT cat < app.db", "The command's stdin is")]
    [InlineData("exec $GRAFT echo >> app.db-wal", "The command's stdout is")]
    public void Redirection_to_a_database_file_is_rejected_before_the_command_runs(string line, string expected)
    {
        byte[] wal = File.ReadAllBytes(_folder.Database + "-wal");
        using TypedLine typed = Type(line);

        Assert.Equal(126, typed.WaitForExitCode());

        (string output, string errors) = typed.ReadAll();
        Assert.StartsWith(expected, errors, StringComparison.Ordinal);
        Assert.Empty(output);
        Assert.Equal(wal, File.ReadAllBytes(_folder.Database + "-wal"));
        End();
    }

    [Fact]
    public void A_command_ends_with_the_program()
    {
        using TypedLine typed = Type("exec $GRAFT sh -c 'echo $$; exec sleep 1000'");
        string process = typed.ReadLine()!;

        End();

        Assert.Equal(128 + Linux.Terminate, typed.WaitForExitCode());
        Assert.False(Directory.Exists($"/proc/{process}"));
    }

    private TypedLine Type(string line, params string[] words) => new(_node, _folder.Folder, line, words);

    private void End()
    {
        _node.EndInput();
        Assert.Equal(0, _node.WaitForExit());
        _folder.AssertCopied();
    }
}
