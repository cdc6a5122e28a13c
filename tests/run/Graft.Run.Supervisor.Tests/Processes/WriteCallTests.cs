using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Each system call that can change a database file is held, rejected or detected afterwards.</summary>
[Trait("Tier", "All")]
public sealed class WriteCallTests : IDisposable
{
    // Reads the name of a system call from each line of input, and inserts a row that SQLite writes with that call. A
    // checkpoint follows, unless the line has a second word.
    private const string Writer = $$"""
        {{Writers.ReplacePwrite}}
        import sqlite3, sys
        libc = CDLL(None, use_errno=True)
        def pwritev(fd, data, at):
            pieces = [data[:7], data[7:]]
            vectors = (c_size_t * 4)(*[n for p in pieces for n in (cast(p, c_void_p).value, len(p))])
            return libc.syscall(296, fd, vectors, c_long(2), c_long(at), c_long(0))
        def source(data):
            fd = os.memfd_create("source")
            os.pwrite(fd, data, 0)
            return fd
        calls = {
            "pwrite64": os.pwrite,
            "pwritev": pwritev,
            "pwritev2": lambda fd, data, at: os.pwritev(fd, [data], at, os.RWF_DSYNC),
            "pwritev2-position": seek(lambda fd, data: os.pwritev(fd, [data], -1, os.RWF_DSYNC)),
            "write": seek(os.write),
            "writev": seek(lambda fd, data: os.writev(fd, [data[:9], b"", data[9:]])),
            "pwrite64-pieces": lambda fd, data, at: os.pwrite(fd, data[:1000], at),
            "write-pieces": seek(lambda fd, data: os.write(fd, data[:1000])),
            "sendfile": seek(lambda fd, data: os.sendfile(fd, source(data), 0, len(data))),
        }
        replace_pwrite(lambda *arguments: calls[call](*arguments))
        call = "pwrite64"
        c = sqlite3.connect(sys.argv[1], uri=True, isolation_level=None)
        c.execute("pragma synchronous=full")
        c.execute("create table t(a)")
        print("ready", flush=True)
        for line in sys.stdin:
            call, *options = line.split()
            try:
                c.execute("insert into t values(randomblob(9000))")
                if not options: c.execute("pragma wal_checkpoint").fetchall()
                print("committed", flush=True)
            except sqlite3.Error:
                print("failed", flush=True)
        c.close()
        """;

    // Makes each change to the file in the first argument, and prints those whose result isn't the second argument.
    private const string Changes = """
        import ctypes, errno, os, subprocess, sys
        name, expected = sys.argv[1:]
        if name.startswith("app.db"):
            fill = "import sqlite3; c = sqlite3.connect('app.db'); c.execute('create table t as select zeroblob(9999)')"
            user = subprocess.Popen([sys.executable, "-c", fill + "; input('.')"], stdin=-1, stdout=-1, stderr=-3)
            user.stdout.read(1)
        else:
            open(name, "wb").write(bytes(50000))
        open("source", "wb").write(b"x" * 8240)
        fd, source, page = os.open(name, os.O_RDWR), os.open("source", os.O_RDONLY), b"x" * 4096
        libc = ctypes.CDLL(None, use_errno=True)
        libc.syscall.restype = ctypes.c_long
        def call(*arguments):
            if libc.syscall(*[ctypes.c_long(a) if isinstance(a, int) else a for a in arguments]) < 0:
                raise OSError(ctypes.get_errno(), "")
        how = (ctypes.c_uint64 * 3)(os.O_RDWR | os.O_TRUNC, 0, 0)
        changes = {
            "write": lambda: os.write(fd, page),
            "write to a duplicate": lambda: os.write(os.dup(fd), page),
            "pwrite64 of frames": lambda: os.pwrite(os.dup2(fd, 50), b"x" * 8240, 32),
            "pwrite64": lambda: os.pwrite(fd, b"garbage", 100),
            "pwritev2": lambda: os.pwritev(fd, [page], 0, os.RWF_DSYNC),
            "pwritev2 that appends": lambda: os.pwritev(fd, [page], 56, os.RWF_APPEND),
            "copy_file_range": lambda: call(326, source, 0, fd, 0, 100, 0),
            "fallocate": lambda: call(285, fd, 3, 0, 4096),
            "mmap": lambda: call(9, 0, 4096, 3, 1, fd, 0),
            "link": lambda: os.link(name, "second-name"),
            "linkat": lambda: call(265, -100, b"/proc/self/fd/%d" % fd, -100, b"third-name", 0x400),
            "open by descriptor": lambda: os.open("/dev/fd/%d" % fd, os.O_RDWR | os.O_TRUNC),
            "openat2": lambda: call(437, -100, name.encode(), how, 24),
        }
        for what, change in changes.items():
            try: change(); result = "passed"
            except OSError as error: result = "rejected" if error.errno == errno.EBUSY else "passed"
            if result != expected: print(what, result)
        """;

    private readonly ProgramFolder _folder = new();

    public WriteCallTests() =>
        Assert.SkipUnless(
            OperatingSystem.IsLinux()
                && RuntimeInformation.OSArchitecture == Architecture.X64
                && Environment.OSVersion.Version >= new Version(5, 9),
            "These tests need Linux 5.9 on x64."
        );

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_commit_waits_for_the_majority_whichever_call_writes_it()
    {
        using NodeDouble node = StartWriter("app.db");

        foreach (string call in (string[])["pwritev", "pwritev2", "pwritev2-position", "write"])
        {
            // A commit that isn't held would succeed although the node refuses it.
            node.IsRefusing = true;
            Assert.Equal((call, "failed"), (call, node.Ask(call)));
            node.IsRefusing = false;
            Assert.Equal((call, "committed"), (call, node.Ask(call)));
        }

        Finish(node);
    }

    [Fact]
    public void Many_connections_in_many_threads_keep_their_own_descriptors_and_locks()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import sqlite3, threading
            def connect(): return sqlite3.connect("app.db", timeout=60, isolation_level=None)
            connect().execute("create table t(a)")
            def work():
                connections = []
                for _ in range(25):
                    connections.append(connect())
                    connections[-1].execute("pragma mmap_size=1000000")
                    connections[-1].execute("insert into t values(randomblob(3000))")
                connections[0].execute("pragma wal_checkpoint").fetchall()
            threads = [threading.Thread(target=work) for _ in range(8)]
            for thread in threads: thread.start()
            for thread in threads: thread.join()
            print(connect().execute("select count(*) from t").fetchall())
            """
        );

        Assert.Equal((0, "[(200,)]\n", ""), (node.WaitForExit(), node.Output, node.Errors));

        _folder.AssertCopied();
        Assert.Contains(" 0 system calls rejected", node.Log[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_commit_that_cannot_be_held_fails()
    {
        using NodeDouble node = StartWriter("app.db");

        Assert.Equal("failed", node.Ask("pwrite64-pieces"));

        Assert.Equal("committed", node.Ask("pwrite64"));
        Finish(node);
        Assert.Contains(node.Log, line => line.Contains("a single header or page", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("writev")]
    [InlineData("write-pieces")]
    [InlineData("sendfile")]
    public void A_WAL_commit_that_the_filter_misses_is_reported_and_replicated_afterwards(string call)
    {
        using NodeDouble node = StartWriter("app.db");

        Assert.Equal("committed", node.Ask($"{call} only"));

        Assert.Equal("committed", node.Ask("pwrite64"));
        Finish(node);
        Assert.Contains("completed before it was replicated", Assert.Single(node.Found).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_journal_commit_that_the_filter_misses_ends_the_run()
    {
        _folder.StartsInWalMode = false;
        using NodeDouble node = StartWriter("app.db");

        node.Type("writev");

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());
        Assert.Contains("no longer matches", node.Failure, StringComparison.Ordinal);
        Assert.Equal("[(0,)]", _folder.QueryCopy("select count(*) from t"));
    }

    [Theory]
    [InlineData("os.write(fd, b'x' * 100)")]
    [InlineData("os.pwrite(fd, b'four', 1000)")]
    [InlineData("r, w = os.pipe(); os.write(w, b'x'); os.splice(r, fd, 1)")]
    public void A_change_of_the_main_file_that_the_filter_misses_ends_the_run(string change)
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"import os; fd = os.open('app.db', os.O_RDWR); os.lseek(fd, 1000, 0); {change}; "
                + "os.open('app.db', os.O_RDWR); input()"
        );

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());

        Assert.Contains("no longer matches", node.Failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pwrite64")]
    [InlineData("write")]
    public void The_writes_that_SQLite_splits_at_a_sector_boundary_pass(string call)
    {
        using NodeDouble node = StartWriter("file:app.db?psow=0");

        for (int commit = 0; commit < 10; commit++)
        {
            Assert.Equal("committed", node.Ask(commit % 3 == 0 ? call : $"{call} only"));
        }

        Finish(node);
        Assert.Empty(node.Found);
    }

    [Fact]
    public void A_file_that_SQLite_is_reading_cannot_be_mapped_for_writing_before_it_is_promoted()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        File.WriteAllBytes(Path.Join(_folder.Folder, "data/a.db"), DatabaseHeader.CreateEmpty());
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
        using NodeDouble node = _folder.StartWith(
            [],
            "python3",
            "-c",
            """
            import fcntl, mmap, os
            fd = os.open("data/a.db", os.O_RDWR)
            mmap.mmap(fd, 0).close()
            fcntl.lockf(fd, fcntl.LOCK_SH, 510, 0x40000002)
            reader = mmap.mmap(fd, 0, prot=mmap.PROT_READ)
            try: mmap.mmap(fd, 0)
            except OSError as error: print(error.strerror)
            """
        );

        Assert.Equal((0, "Device or resource busy\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    public void A_write_through_a_read_only_descriptor_does_not_reset_the_WAL()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3
            c = sqlite3.connect("app.db"); c.execute("create table t(a)")
            try: os.write(os.open("app.db-wal", os.O_RDONLY), bytes(32))
            except OSError as error: print(error.strerror)
            c.close()
            """
        );

        Assert.Equal((0, "Bad file descriptor\n", ""), (node.WaitForExit(), node.Output, node.Errors));

        _folder.AssertCopied();
    }

    [Theory]
    [InlineData("app.db", "rejected")]
    [InlineData("app.db-wal", "rejected")]
    [InlineData("other-file", "passed")]
    public void Changes_that_bypass_SQLite_are_rejected_for_database_files_only(string file, string expected)
    {
        using NodeDouble node = _folder.Start("python3", "-c", Changes, file, expected);

        Assert.Equal((0, "", ""), (node.WaitForExit(), node.Output, node.Errors));

        _folder.AssertCopied();
    }

    [Fact]
    public void A_database_can_be_opened_for_appending_but_not_appended_to()
    {
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            ": >> app.db && echo opened; echo junk >> app.db || echo failed; echo x >> log; cat log"
        );

        Assert.Equal((0, "opened\nfailed\nx\n"), (node.WaitForExit(), node.Output));

        _folder.AssertCopied();
    }

    [Fact]
    public void The_directories_above_a_database_and_the_link_that_names_it_cannot_be_replaced()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "shared/data"));
        File.CreateSymbolicLink(_folder.Database, "shared/data/real.db");
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            """
            mv shared old || echo 1; mv shared/data shared/old || echo 2; rm app.db || echo 3
            mkdir shared/a && mv shared/a shared/b && rm -r shared/b && echo 4
            """
        );

        Assert.Equal((0, "1\n2\n3\n4\n"), (node.WaitForExit(), node.Output));
    }

    [Fact]
    public void No_link_or_directory_on_the_way_to_a_database_can_be_replaced()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        Directory.CreateDirectory(Path.Join(_folder.Folder, "site"));
        Directory.CreateSymbolicLink(Path.Join(_folder.Folder, "volume"), "data");
        Directory.CreateSymbolicLink(Path.Join(_folder.Folder, "site/current"), "../volume");
        using NodeDouble node = _folder.StartWith(
            ["site/current/app.db"],
            "sh",
            "-c",
            """
            ln -sfn .. site/current || echo 1; rm volume || echo 2; mv site old || echo 3
            ln -s data other && ln -sfn site other && rm other && echo 4
            """
        );

        Assert.Equal((0, "1\n2\n3\n4\n"), (node.WaitForExit(), node.Output));
    }

    [Theory]
    [InlineData("site/current/app.db")]
    [InlineData("site/current/../../shared/app.db")]
    public void Commits_are_held_when_the_path_leaves_a_linked_directory(string path)
    {
        // Removing ".." from the text of these paths would lead to the first directory.
        Directory.CreateDirectory(Path.Join(_folder.Folder, "shared"));
        Directory.CreateDirectory(Path.Join(_folder.Folder, "site/shared"));
        Directory.CreateDirectory(Path.Join(_folder.Folder, "site/releases/5"));
        Directory.CreateSymbolicLink(Path.Join(_folder.Folder, "site/current"), "releases/5");
        File.CreateSymbolicLink(Path.Join(_folder.Folder, "site/releases/5/app.db"), "../../shared/app.db");
        using NodeDouble node = _folder.StartWith([path], "python3", "-c", Writer, path);
        node.WaitFor(() => node.Output == "ready\n");

        node.IsRefusing = true;
        Assert.Equal("failed", node.Ask("pwrite64"));

        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
    }

    [Fact]
    public void Opening_a_database_returns_that_file_while_the_supervisor_receives_signals()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, signal
            supervisor = os.getppid()
            signal.signal(signal.SIGUSR1, signal.SIG_IGN)
            sender = os.fork()
            while sender == 0:
                os.kill(supervisor, signal.SIGUSR1)
                os.sched_yield()
            wrong = 0
            for _ in range(300):
                fd = os.open("app.db", os.O_RDWR)
                if fd < 3: wrong += 1
                else: os.close(fd)
            os.kill(sender, signal.SIGKILL)
            os.wait()
            print(wrong)
            """
        );

        Assert.Equal((0, "0\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    public void Asynchronous_IO_and_the_x32_ABI_are_unavailable()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import ctypes, errno
            libc = ctypes.CDLL(None, use_errno=True)
            for number in 206, 425, 426, 427, 0x40000000 + 18:
                libc.syscall(number, -1, 0, 0, 0, 0, 0)
                print(errno.errorcode[ctypes.get_errno()], end=" ")
            """
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal("ENOSYS ENOSYS ENOSYS ENOSYS ENOSYS", node.Output.Trim());
    }

    private NodeDouble StartWriter(string database)
    {
        NodeDouble node = _folder.Start("python3", "-c", Writer, database);
        node.WaitFor(() => node.Output == "ready\n");
        return node;
    }

    private void Finish(NodeDouble node)
    {
        node.EndInput();
        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
        _folder.AssertCopied();
    }
}
