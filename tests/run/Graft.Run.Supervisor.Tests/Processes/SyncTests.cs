namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests which requests for durability wait for replication.</summary>
[Trait("Tier", "All")]
public sealed class SyncTests : IDisposable
{
    // Executes each line of input in a new process, and prints its outcome.
    private const string Interpreter = """
        import ctypes, errno, mmap, resource, signal, socket, sqlite3, subprocess, sys, threading
        from concurrent.futures import ThreadPoolExecutor as Pool
        from os import *
        libc, L = ctypes.CDLL(None, use_errno=True), ctypes.c_long
        def check(result):
            if result < 0: raise OSError(ctypes.get_errno(), "")
        def new(path, flags=0):
            f = open(path, O_RDWR | O_CREAT | flags); ftruncate(f, 4096); return f
        def adopt(f): check(libc.linkat(-100, b"/proc/self/fd/%d" % f, -100, b"data/%d" % getpid(), 0x400)); return f
        def nameless(path): f = adopt(new(path)); unlink(path); return f
        def shell(line):
            errors = subprocess.run(line, shell=True, capture_output=True, text=True).stderr
            for error in errno.EIO, errno.ENOTSUP:
                if strerror(error) in errors: raise OSError(error, "")
        def pass_and_write(flags):
            a, b = socket.socketpair()
            if fork() == 0:
                a.close()
                for f in socket.recv_fds(b, 1, 2)[1][1:]: libc.write(f, b"x", 1)
                _exit(ctypes.get_errno())
            socket.send_fds(a, [b"x"], [0, new("data/a", flags)])
            if error := wait()[1] >> 8: raise OSError(error, "")
        def sandbox():
            allow = L(0x7FFF0000_00000006)
            check(libc.prctl(38, L(1), L(0), L(0), L(0)))
            check(libc.prctl(22, L(2), (L * 2)(1, ctypes.addressof(allow))))
        libc.mmap.restype = libc.mremap.restype = L
        def view(f, at=0): return L(libc.mmap(L(at), L(4096), 1, 1, f, L(0)))
        def poke(m):
            check(libc.mprotect(m, L(4096), 3)); ctypes.memset(m.value, 1, 1); check(libc.mprotect(m, L(4096), 1))
        environ["LC_ALL"] = "C"
        for line in sys.stdin:
            if fork() == 0:
                try: exec(line); outcome = "ok"
                except OSError as error: outcome = errno.errorcode[error.errno]
                except Exception as error: outcome = repr(error)
                print(outcome, flush=True); _exit(0)
            wait()
        """;

    private static readonly string[] Replicated =
    [
        "fsync(new('data/a'))",
        "fdatasync(open('data/a', O_RDONLY))",
        "fsync(open('data', O_RDONLY))",
        "mmap.mmap(new('data/a'), 0).flush()",
        "check(libc.sync_file_range(new('data/a'), L(0), L(0), 7))",
        // The kernel rejects O_PATH, and so doesn't flush the files of other tests.
        "libc.syncfs(open('data', O_PATH)); check(-(ctypes.get_errno() != errno.EBADF))",
        "fsync(nameless('first'))",
        "fsync(adopt(new('second')))",
        "mmap.mmap(nameless('data/first'), 0).flush()",
        "mmap.mmap(nameless('first'), 0).flush()",
        "assert pwritev(dup2(new('data/a'), 9), [b'abc'], 0, RWF_DSYNC) == 3",
        "assert write(new('data/a', O_SYNC | O_APPEND), b'four') == 4",
        "assert Pool().submit(lambda: pwrite(new(f'data/{getpid()}', O_DSYNC), b'abc', 7)).result() == 3",
        "assert writev(dup(new('data/a', O_DSYNC)), [b'a', b'b']) == 2",
        "assert sendfile(new('data/a', O_DSYNC), new('source'), 0, 5) == 5",
        "assert copy_file_range(new('source'), new('data/a', O_DSYNC), 5) == 5",
        "r, w = pipe(); write(w, b'ab'); assert splice(r, new('data/a', O_DSYNC), 2) == 2",
        // The filter doesn't intercept the remaining writes.
        "p = Pool(1); p.submit(int).result(); p.submit(write, dup2(new('data/a', O_DSYNC), 9), b'x').result()",
        "resource.setrlimit(resource.RLIMIT_NOFILE, (99, 99)); "
            + "Pool().submit(write, new('data/a', O_SYNC), b'x').result()",
        "write(adopt(open('data', O_TMPFILE | O_WRONLY | O_DSYNC)), b'x')",
        "f = new('draft', O_DSYNC); rename('draft', 'data/b'); write(f, b'x')",
        "mkdir('d'); f = new('d/a', O_DSYNC); rename('d', f'data/{getpid()}'); write(f, b'x')",
        "mkdir('data/cache'); f = new('data/cache/a', O_DSYNC); rename('data/cache', f'data/{getpid()}'); "
            + "write(f, b'x')",
        "dup2(new('data/a', O_DSYNC), 9); f = dup(9); close(9); write(f, b'x')",
        "f = new('data/a', O_DSYNC); close(dup2(f, 9)); write(dup2(f, 9), b'x')",
        "shell('dd if=source of=data/a count=1 oflag=dsync')",
        "dup2(new('data/a', O_DSYNC), 0); shell('/bin/echo inherited >&0')",
        // This must be last, because all later calls stop for the tracer.
        "pass_and_write(O_DSYNC)",
    ];

    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Every_request_for_durability_returns_the_outcome_of_its_barrier()
    {
        using NodeDouble node = Start();
        foreach (string line in Replicated)
        {
            node.IsRefusing = true;
            Assert.Equal((line, "EIO"), (line, node.Ask(line)));
            node.IsRefusing = false;
            Assert.Equal((line, "ok"), (line, node.Ask(line)));
        }
    }

    [Fact]
    public void Without_tracing_no_request_for_durability_succeeds_before_its_barrier()
    {
        _folder.IsTracing = false;
        using NodeDouble node = Start();
        node.IsRefusing = true;

        Assert.All(Replicated, line => Assert.Matches("^(EIO|ENOTSUP)$", node.Ask(line)));

        node.WaitFor(() => node.Found.Any(static found => found.Text.Contains("O_SYNC", StringComparison.Ordinal)));
    }

    [Fact]
    public void Untraced_synchronous_writes_precede_their_barriers_and_can_share_a_position()
    {
        _folder.IsTracing = false;
        using NodeDouble node = Start();
        string path = Path.Join(_folder.Folder, "data/a");
        node.HoldBarriers(true);

        node.Type(
            "f = open('data/a', O_CREAT | O_WRONLY | O_SYNC); p = Pool(3); "
                + "list(p.map(write, [f] * 10, [b'%d' % n for n in range(10)]))"
        );
        node.WaitFor(() => node.HeldBarriers > 0 || node.Output.Length > 0);

        Assert.Equal((1, ""), (new FileInfo(path).Length, node.Output));
        node.HoldBarriers(false);
        node.WaitFor(() => node.Output == "ok\n");
        Assert.Equal("0123456789", string.Concat(File.ReadAllText(path).Order()));
    }

    [Fact]
    public void Concurrent_syncs_wait_together_and_a_synchronous_write_precedes_its_barrier()
    {
        using NodeDouble node = Start();
        node.HoldBarriers(true);

        node.Type("list(Pool(3).map(write, [new('data/a', O_DSYNC | O_APPEND)] * 3, [b'x'] * 3))");
        node.WaitFor(() => node.HeldBarriers == 3);
        node.Request(NodeMessage.Pause);
        node.Request(NodeMessage.Pause);
        node.Send(NodeMessage.Resume, 0, 0);

        Assert.Equal((4099, ""), (new FileInfo(Path.Join(_folder.Folder, "data/a")).Length, node.Output));
        node.HoldBarriers(false);
        node.WaitFor(() => node.Output == "ok\n");
    }

    [Fact]
    public void Signals_neither_repeat_a_synchronous_write_nor_let_it_skip_its_barrier()
    {
        using NodeDouble node = Start();

        string outcome = node.Ask(
            "signal.signal(signal.SIGALRM, lambda *_: 0); signal.setitimer(0, 0.001, 0.001); "
                + "f = new('data/a', O_DSYNC | O_APPEND); assert all(libc.write(f, b'x', 1) == 1 for _ in range(100)); "
                + "assert fstat(f).st_size == 4196 and not signal.pthread_sigmask(0, [])"
        );

        Assert.Equal("ok", outcome);
        Assert.InRange(node.Barriers, 100, int.MaxValue);
    }

    [Fact]
    public void Unreplicated_files_and_commits_request_no_barrier()
    {
        const string Connect = "c = sqlite3.connect('data/a.db'); c.executescript";
        using NodeDouble node = Start();
        string[] lines =
        [
            "fsync(new('other')); fsync(new('data/a.log')); fsync(open('.', O_RDONLY))",
            "pass_and_write(0)",
            "check(libc.syncfs(open('/proc', O_RDONLY)))",
            "mkdir('data/cache'); fsync(open('data/cache', O_RDONLY))",
            "mmap.mmap(new('other'), 0).flush(); mmap.mmap(-1, 1).flush()",
            "write(new('data/a.log', O_SYNC), b'x'); pwritev(new('other'), [b'x'], 0, RWF_SYNC)",
            "f = new('data/a'); write(f, b'x'); libc.sync_file_range(f, L(0), L(0), 2); unlink('data/a'); fsync(f)",
            $"{Connect}('create table t as select 1; pragma journal_mode=wal; insert into t values(2)')",
        ];

        Assert.All(lines, line => Assert.Equal(("ok", 0), (node.Ask(line), node.Barriers)));

        // The application's own sync of the directory can follow SQLite's sync of the WAL too.
        node.Ask($"{Connect}('insert into t values(3);' * 2); mkdir('data/d'); fsync(open('data', O_RDONLY))");
        Assert.Equal(1, node.Barriers);
    }

    [Fact]
    public void Commits_of_processes_with_the_same_descriptor_numbers_request_no_barrier()
    {
        const string Connect = "import sqlite3; c = sqlite3.connect('data/a.db'); c.executescript";
        using NodeDouble node = Start();
        node.Ask($"{Connect}('pragma journal_mode=wal; create table t(a)')");

        string outcome = node.Ask(
            $"{Connect}('select * from t'); "
                + $"subprocess.check_call([sys.executable, '-c', \"{Connect}('insert into t values(1)')\"]); "
                + "c.executescript('insert into t values(2)')"
        );

        Assert.Equal(("ok", 0), (outcome, node.Barriers));
    }

    [Fact]
    public void A_sync_does_not_mark_a_tracked_file_as_written()
    {
        using NodeDouble node = Start();

        node.Ask("fsync(new('data/a', O_EXCL))");

        Assert.Equal((1, 0), (node.Barriers, node.Synced.Count));
        Assert.DoesNotContain((HintKind.Synced, "data/a"), node.Hints);
    }

    [Fact]
    public void A_sync_reports_a_file_that_was_mapped_through_a_received_descriptor()
    {
        using NodeDouble node = Start();

        node.Ask(
            "a, b = socket.socketpair(); socket.send_fds(a, [b'x'], [new('data/a', O_EXCL)]); "
                + "f = socket.recv_fds(b, 1, 1)[1][0]; mmap.mmap(f, 0)[0] = 1; fsync(f)"
        );

        Assert.NotEmpty(node.Synced);
    }

    [Fact]
    public void A_sync_of_the_file_system_reports_files_whose_writable_mappings_were_not_intercepted()
    {
        using NodeDouble node = Start();

        node.Ask(
            "mmap.mmap(dup2(new('data/a'), 9), 0).close(); mmap.mmap(new('data/b'), 0, prot=mmap.PROT_READ).close(); "
                + "libc.syncfs(-1)"
        );

        Assert.Equal(2, node.Synced.Distinct().Count());
    }

    [Fact]
    public void A_process_stops_for_the_tracer_only_while_it_has_an_untracked_synchronous_descriptor()
    {
        using NodeDouble node = Start();

        string outcome = node.Ask(
            "close(dup2(new('data/a', O_DSYNC), 9)); [getppid() for _ in range(5000)]; "
                + "assert resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw < 2500"
        );

        Assert.Equal("ok", outcome);
    }

    [Fact]
    public void Without_tracing_only_a_synchronous_descriptor_of_a_replicated_file_cannot_be_sent()
    {
        const string Send = "a, b = socket.socketpair(); socket.send_fds(a, [b'x'], ";
        _folder.IsTracing = false;
        using NodeDouble node = Start();

        Assert.Equal("ENOTSUP", node.Ask($"{Send}[new('data/a', O_DSYNC)])"));
        Assert.Equal("ok", node.Ask($"{Send}[new('data/a'), new('other', O_DSYNC)])"));
        Assert.Equal("ok", node.Ask("rename('other', 'data/b')"));
    }

    [Fact]
    public void A_traced_process_without_a_synchronous_descriptor_sends_messages_without_waiting()
    {
        using NodeDouble node = Start();
        node.Ask("new('data/a', O_DSYNC)");

        string outcome = node.Ask(
            "a, b = socket.socketpair(); [(a.sendmsg([b'x']), b.recv(1)) for _ in range(5000)]; "
                + "assert resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw < 1000"
        );

        Assert.Equal("ok", outcome);
    }

    [Theory]
    [InlineData("pass", true)]
    [InlineData("sandbox()", true)]
    [InlineData("pass", false)]
    public void A_synchronous_write_waits_if_its_file_became_replicated_while_the_descriptor_was_in_a_socket(
        string setup,
        bool isTracing
    )
    {
        _folder.IsTracing = isTracing;
        using NodeDouble node = Start();
        node.IsRefusing = true;

        string outcome = node.Ask(
            $"{setup}; a, b = socket.socketpair(); f = Pool().submit(new, 'draft', O_DSYNC).result(); "
                + "socket.send_fds(a, [b'x'], [f]); close(f); rename('draft', 'data/a'); "
                + "write(socket.recv_fds(b, 1, 1)[1][0], b'x')"
        );

        Assert.Equal(isTracing ? "EIO" : "ENOTSUP", outcome);
        node.WaitFor(() => node.Found.Any(static found => found.Text.Contains("O_SYNC", StringComparison.Ordinal)));
    }

    [Fact]
    public void Signals_do_not_interrupt_the_messages_of_a_process_with_a_synchronous_descriptor()
    {
        using NodeDouble node = Start();

        string outcome = node.Ask(
            "signal.signal(signal.SIGALRM, lambda *_: 0); signal.setitimer(0, 0.001, 0.001); new('data/a', O_DSYNC); "
                + "a, b = socket.socketpair(); [check(libc.sendmsg(a.fileno(), bytes(56), 0)) for _ in range(1000)]"
        );

        Assert.Equal("ok", outcome);
    }

    [Theory]
    [InlineData("sandbox()")]
    [InlineData("p = Pool(1); p.submit(sandbox).result()")]
    [InlineData("chmod('.', 0o755); chmod('data', 0o777); getuid() or setuid(4000)")]
    [InlineData("sandbox(); f = new('data/a', O_DSYNC); new = lambda *_: f; fork() and (wait(), _exit(0))")]
    public void A_sent_descriptor_waits_although_no_filter_can_be_added_to_its_sender(string setup)
    {
        using NodeDouble node = Start();
        node.IsRefusing = true;

        Assert.Equal("EIO", node.Ask($"{setup}; pass_and_write(O_DSYNC)"));
    }

    [Theory]
    [InlineData("sandbox(); close(new('data/a', O_DSYNC | O_EXCL))")]
    [InlineData("new('data/a', O_DSYNC); fork() and (wait(), _exit(0)); new('data/b', O_DSYNC)")]
    [InlineData("view(new('data/a'))")]
    public void Changing_the_protection_of_other_memory_does_not_wait(string setup)
    {
        using NodeDouble node = Start();

        string outcome = node.Ask(
            $"{setup}; m = view(new('other')); [poke(m) for _ in range(5000)]; "
                + "assert resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw < 2500"
        );

        Assert.Equal("ok", outcome);
    }

    [Theory]
    [InlineData("view(f)", true, false)]
    [InlineData("poke(view(f))", true, true)]
    [InlineData("poke(view(f))", false, true)]
    [InlineData("poke(view(f, 1 << 40))", true, true)]
    [InlineData("view(new('other'), 0x4100_0020_0000); poke(view(f))", true, true)]
    [InlineData("poke(L(libc.mremap(view(f), L(4096), L(4096), 3, L(1 << 40))))", true, true)]
    public void A_sync_reports_a_read_only_mapping_if_it_was_writable(string use, bool isTracing, bool isReported)
    {
        _folder.IsTracing = isTracing;
        using NodeDouble node = Start();
        Assert.Equal("ok", node.Ask($"f = new('data/a', O_EXCL); {use}; fsync(open('data', O_RDONLY))"));
        node.Synced.Clear();

        Assert.Equal("ok", node.Ask("fsync(open('data/a', O_RDONLY))"));

        Assert.Equal(isReported, !node.Synced.IsEmpty);
    }

    [Theory]
    [InlineData("new('data/a'), 0x40086602, (L * 4)(8)")]
    [InlineData("open('data', O_RDONLY), 0x40086602, (L * 4)(0x10000)")]
    [InlineData("open('data', O_RDONLY), 0x401C5820, (L * 4)(0x20)")]
    public void The_application_cannot_make_a_replicated_file_synchronous(string arguments)
    {
        using NodeDouble node = Start();

        Assert.Equal("ENOTSUP", node.Ask($"check(libc.ioctl({arguments}))"));

        node.WaitFor(() => node.Found.Any(static found => found.Text.Contains("chattr", StringComparison.Ordinal)));
    }

    [Fact]
    public void Unreplicated_synchronous_files_do_not_slow_down_a_sandboxed_process()
    {
        using NodeDouble node = Start();

        string outcome = node.Ask(
            "sandbox(); new('other', O_SYNC); new('data/a.log', O_SYNC); open('/dev/null', O_WRONLY | O_SYNC); "
                + "[getppid() for _ in range(5000)]; fsync(open('data', O_RDONLY)); "
                + "assert resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw < 2500"
        );

        Assert.Equal("ok", outcome);
        Assert.DoesNotContain(node.Found, static found => found.Text.Contains("seccomp", StringComparison.Ordinal));
    }

    private NodeDouble Start()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        _folder.Options =
        [
            "--files",
            $"data={_folder.Folder}/data",
            "--track-writes",
            "--exclude",
            "*.log",
            "--exclude",
            "cache/",
        ];
        return _folder.StartWith([], "python3", "-B", "-c", Interpreter);
    }
}
