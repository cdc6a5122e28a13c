using System.Globalization;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests processes whose limits, user or visibility differ from the supervisor's.</summary>
[Trait("Tier", "All")]
public sealed class CallerTests : IDisposable
{
    private const string OnlyRoot = "Only root can run as another user.";

    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("resource.setrlimit(resource.RLIMIT_NOFILE, (20, 20))", "(20, 20)")]
    [InlineData("resource.setrlimit(resource.RLIMIT_NOFILE, (2000, 4096)); fill(1100)", "(2000, 4096)")]
    public void Commits_are_held_with_a_low_limit_or_many_open_files(string setup, string limits)
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"""
            import os, resource
            def fill(count): [os.dup(0) for _ in range(count)]
            {setup}
            {ProgramFolder.Shell}
            print(resource.getrlimit(resource.RLIMIT_NOFILE))
            """
        );

        AssertCommitsAreHeld(node);

        Assert.EndsWith($"{limits}\n", node.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_process_that_disables_core_dumps_can_write_files_and_databases()
    {
        _folder.RunUnprivileged();
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"""
            import ctypes, resource
            assert ctypes.CDLL(None).prctl(4, 0, 0, 0, 0) == 0
            assert resource.getrlimit(resource.RLIMIT_CORE) == (0, 0)
            with open("other", "wb", buffering=0) as file: file.write(bytes(4096))
            {ProgramFolder.Shell}
            """
        );

        AssertCommitsAreHeld(node);

        Assert.Contains(node.Found, static found => found.Text.Contains("PR_SET_DUMPABLE", StringComparison.Ordinal));
    }

    [Fact]
    public void The_syncs_of_a_process_that_cannot_be_inspected_wait_for_replication()
    {
        _folder.RunUnprivileged();
        _folder.Type("sh", "-c", "cp \"$(realpath /usr/bin/python3)\" hidden && chmod 111 hidden && mkdir -m 777 data");
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
        using NodeDouble node = _folder.StartWith(
            [],
            "./hidden",
            "-c",
            """
            import ctypes, mmap, os, sys
            def openat2(flags):
                how, size = (ctypes.c_long * 3)(flags), ctypes.c_long(24)
                if ctypes.CDLL(None, use_errno=True).syscall(437, -100, b"data/b", how, size) < 0:
                    raise OSError(ctypes.get_errno(), "")
            os.mkdir("data/d"); f = open("data/d/a", "w+"); f.truncate(9); m = mmap.mmap(f.fileno(), 0)
            for line in sys.stdin:
                m[0] += 1
                try: eval(line); print(os.fstat(f.fileno()).st_ino, flush=True)
                except OSError as error: print(error.errno, flush=True)
            """
        );
        string[] syncs = ["m.flush()", "os.fsync(f)", "os.write(os.open('data/b', os.O_CREAT | 1 | os.O_SYNC), b'x')"];

        foreach (string line in syncs)
        {
            // The kernel doesn't execute a refused sync, so it leaves the mapped page writable.
            node.IsRefusing = true;
            Assert.Equal("5", node.Ask(line));
            node.IsRefusing = false;
            node.Synced.Clear();
            Assert.Contains(ulong.Parse(node.Ask(line), CultureInfo.InvariantCulture), node.Synced);
        }

        Assert.Equal(6, node.Barriers);
        Assert.Equal($"{Linux.NoSystemCall}", node.Ask("openat2(os.O_WRONLY | os.O_SYNC)"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_node_of_release_0_6_learns_that_deletions_may_be_hidden_and_none_waits(bool isLegacy)
    {
        _folder.IsLegacy = isLegacy;
        using NodeDouble node = StartHiddenInterpreter();
        node.HoldBarriers(true);

        string left = node.Ask("os.unlink('a'); os.rmdir('d'); os.rename('b', 'c'); print(*os.listdir(), flush=True)");
        node.Type("exit()");

        Assert.Equal(("c", 0), (left, node.WaitForExit()));
        Assert.Equal(isLegacy ? [(LegacyHints.RemovingHidden, "")] : [], node.Hints);
    }

    [Fact]
    public void A_process_that_cannot_be_inspected_can_write_files_but_not_databases()
    {
        // Executing a file that the user can't read makes a process undumpable.
        _folder.RunUnprivileged();
        _folder.Type("sh", "-c", "cp \"$(realpath /usr/bin/python3)\" hidden && chmod 111 hidden");
        using NodeDouble node = _folder.Start(
            "./hidden",
            "-c",
            """
            import sqlite3
            with open("other", "wb", buffering=0) as file: print(file.write(bytes(4096)))
            try: sqlite3.connect("app.db").execute("create table t(a)")
            except sqlite3.Error: print("refused")
            """
        );

        Assert.Equal((0, "4096\nrefused\n"), (node.WaitForExit(), node.Output));

        Assert.Contains(node.Found, static found => found.Text.Contains("--run-as", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("app.db", 0x40000001)]
    [InlineData("app.db-shm", 120)]
    public void The_writes_of_a_process_that_cannot_be_inspected_fail_only_under_its_write_lock(string file, int at)
    {
        _folder.RunUnprivileged();
        _folder.Type("sh", "-c", "cp \"$(realpath /usr/bin/python3)\" hidden && chmod 111 hidden");
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"""
            import os, sqlite3, subprocess, sys
            c = sqlite3.connect("app.db", isolation_level=None)
            c.executescript("pragma journal_mode=wal; create table t(a)")
            fd = os.open("{file}", os.O_RDWR)
            def run(steps): subprocess.run(["./hidden", "-c", sys.argv[1] + steps, str(fd)], pass_fds=[fd])
            run("write(); lock(fcntl.LOCK_SH); write(); lock(fcntl.LOCK_EX); write(); lock(fcntl.LOCK_UN); write()")
            c.execute("begin immediate")
            run("write()")
            """,
            $"""
            import fcntl, os, sys
            pipe = os.pipe()
            def lock(kind): fcntl.lockf(int(sys.argv[1]), kind, 1, {at})
            def write():
                try: print(os.write(pipe[1], bytes(512)))
                except OSError as error: print(error.errno)

            """
        );

        Assert.Equal((0, "512\n512\n5\n512\n512\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    public void A_database_is_opened_with_the_callers_user_groups_and_umask()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, OnlyRoot);
        _folder.Type("sh", "-c", "chgrp 4002 . && chmod 775 . && mkdir closed");
        using NodeDouble node = _folder.StartWith(
            ["app.db", "closed/second.db"],
            "python3",
            "-c",
            """
            import os, sqlite3
            os.setgroups([4002]); os.setgid(4001); os.setuid(4000); os.umask(0o006)
            os.close(os.open("app.db", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o666))
            sqlite3.connect("app.db").execute("create table t(a)")
            file = os.stat("app.db")
            print(file.st_uid, file.st_gid, oct(file.st_mode))
            try: sqlite3.connect("closed/second.db")
            except sqlite3.Error as error: print(error)
            """
        );

        Assert.Equal(
            (0, "4000 4001 0o100660\nunable to open database file\n", ""),
            (node.WaitForExit(), node.Output, node.Errors)
        );

        node.Copies[0].AssertIs(_folder.Database);
    }

    private NodeDouble StartHiddenInterpreter()
    {
        _folder.RunUnprivileged();
        _folder.Type("sh", "-c", "cp \"$(realpath /usr/bin/python3)\" hidden && chmod 111 hidden && mkdir -m 777 data");
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
        return _folder.StartWith(
            [],
            "./hidden",
            "-c",
            """
            import os, sys
            os.chdir("data"); os.mkdir("d"); open("a", "w").close(); open("b", "w").close()
            for line in sys.stdin: exec(line)
            """
        );
    }

    private void AssertCommitsAreHeld(NodeDouble node)
    {
        Assert.Equal("[]", node.Ask("create table t(a)"));
        node.IsRefusing = true;
        Assert.Equal("disk I/O error", node.Ask("insert into t values(1)"));
        node.IsRefusing = false;
        Assert.Equal("[]", node.Ask("insert into t values(2)"));
        node.EndInput();
        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
        _folder.AssertCopied();
    }
}
