namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests how the supervisor gives descriptors to a process, which may have several threads.</summary>
[Trait("Tier", "All")]
public sealed class DescriptorTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public DescriptorTests()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
    }

    public void Dispose() => _folder.Dispose();

    // The lease blocks the supervisor's open until another thread has taken every free number.
    [Theory]
    [InlineData("os.O_WRONLY", true)]
    [InlineData("os.O_WRONLY", false)]
    [InlineData("os.O_RDWR", true)]
    [InlineData("os.O_RDWR", false)]
    public void An_open_never_replaces_a_descriptor_of_another_thread(string flags, bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertSucceeds(
            $"""
            signal.signal(signal.SIGIO, signal.SIG_IGN)
            os.mknod("data/a")
            leased = os.open("data/a", os.O_RDONLY)
            fcntl.fcntl(leased, fcntl.F_SETLEASE, fcntl.F_RDLCK)
            opened = Pool().submit(os.open, "data/a", {flags})
            while fcntl.fcntl(leased, fcntl.F_GETLEASE) == fcntl.F_RDLCK: os.sched_yield()
            others = [os.dup(0) for _ in range(1100)]
            os.close(leased)
            assert opened.result() not in others and opened.result() < 1024
            """
        );
    }

    [Fact]
    public void Reserving_numbers_leaves_descriptors_locks_signals_and_limits_unchanged() =>
        AssertSucceeds(
            """
            def work(_):
                signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR1])
                assert libc.open(b"data/missing", os.O_RDWR) == -1
                file = libc.open(b"data/a", os.O_RDWR)
                assert 640 <= file < 768 and os.get_inheritable(file) and os.path.sameopenfile(file, 0)
                assert signal.pthread_sigmask(0, []) == {signal.SIGUSR1}
                return file
            os.mknod("data/a")
            os.dup2(os.open("data/a", os.O_RDONLY), 0)
            fcntl.lockf(0, fcntl.LOCK_SH, 1)
            resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 4096))
            before = len(os.listdir("/proc/self/fd"))
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
            signal.setitimer(0, 0.001, 0.001)
            with Pool(4) as pool: assert len(set(pool.map(work, range(40)))) == 40
            stop_timer()
            assert len(os.listdir("/proc/self/fd")) == before + 40
            assert "POSIX" in open("/proc/self/fdinfo/0").read()
            assert resource.getrlimit(resource.RLIMIT_NOFILE) == (1024, 4096)
            """
        );

    [Fact]
    public void An_open_never_replaces_a_descriptor_of_a_process_that_shares_the_table() =>
        AssertSucceeds(
            """
            signal.signal(signal.SIGIO, signal.SIG_IGN)
            os.mknod("data/a")
            leased = os.open("data/a", os.O_RDONLY)
            fcntl.fcntl(leased, fcntl.F_SETLEASE, fcntl.F_RDLCK)
            stack, VFORK, FILES = ctypes.create_string_buffer(65536), 0x4000, 0x400
            child = Pool().submit(libc.clone, libc.creat, ctypes.byref(stack, 65000), VFORK | FILES, b"data/a")
            while fcntl.fcntl(leased, fcntl.F_GETLEASE) == fcntl.F_RDLCK: os.sched_yield()
            others = [os.dup(0) for _ in range(1100)]
            os.close(leased)
            assert child.result() > 0 and all(os.path.sameopenfile(each, 0) for each in others)
            """
        );

    [Fact]
    public void An_open_succeeds_while_another_thread_replaces_and_deletes_the_file() =>
        AssertSucceeds(
            """
            def reopen():
                for _ in range(300): os.close(os.open("data/a", os.O_RDWR | os.O_CREAT))
            with open("text", "w") as file: file.write("not a database" * 99)
            opens = Pool().submit(reopen)
            while not opens.done(): libc.link(b"text", b"data/a"); libc.unlink(b"data/a")
            opens.result()
            """
        );

    [Fact]
    public void Without_tracing_no_number_is_assigned_once_two_processes_have_shared_a_table()
    {
        _folder.IsTracing = false;
        AssertSucceeds(
            """
            assert os.open("data/a", os.O_WRONLY | os.O_CREAT) >= 640
            stack, VFORK, FILES = ctypes.create_string_buffer(65536), 0x4000, 0x400
            assert libc.clone(libc.getpid, ctypes.byref(stack, 65000), VFORK | FILES, None) > 0
            assert os.open("data/a", os.O_WRONLY) < 640
            """
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_limit_for_open_files_limits_databases_and_new_files(bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertSucceeds(
            """
            def connect(): return sqlite3.connect("data/a.db", isolation_level=None)
            resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
            pool = Pool(1); pool.submit(int).result()
            connect().executescript("pragma journal_mode=wal; create table t(a)")
            files = [os.open(f"data/{n}", os.O_RDWR | os.O_CREAT) for n in range(300)]
            connections = [connect() for _ in range(150)]
            for each in connections: each.execute("insert into t values(1)")
            for _ in range(500): os.close(os.open("data/a.db", os.O_RDWR))
            while (file := libc.open(b"data/a.db", os.O_RDWR)) >= 0: files.append(file)
            assert all(os.fstat(each) for each in range(1024))
            """
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_database_gets_the_lowest_free_numbers_and_leaves_none_in_use(bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertSucceeds(
            """
            def commit(sql):
                c = sqlite3.connect("data/a.db"); c.executescript(sql); c.close()
            before = os.listdir("/proc/self/fd")
            pool = Pool(1)
            pool.submit(commit, "create table t(a); pragma journal_mode=wal; insert into t values(1)").result()
            assert os.listdir("/proc/self/fd") == before
            lowest = os.dup(0); os.close(lowest)
            assert pool.submit(os.open, "data/a.db", os.O_RDWR).result() == lowest
            """
        );
    }

    [Fact]
    public void A_descriptor_from_the_creation_of_a_temporary_file_is_not_a_connection() =>
        AssertSucceeds(
            """
            created = os.open("data/new.db", os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW)
            c = sqlite3.connect("data/new.db"); c.execute("create table t(a)")
            assert libc.rename(b"data/new.db", b"data/a.db") == -1
            c.close()
            os.rename("data/new.db", "data/a.db")
            """
        );

    // The stopped supervisor delays every intercepted call, as a busy one does.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Closing_a_database_does_not_wait_for_the_supervisor(bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertSucceeds(
            """
            def state(path):
                with open(path) as file: return file.read()
            def is_running(task):
                try: return "(stopped)" not in state(f"/proc/{supervisor}/task/{task}/status")
                except (FileNotFoundError, ProcessLookupError): return False
            closer = Pool(1); closer.submit(int).result()
            c = sqlite3.connect("data/a.db"); c.executescript("pragma journal_mode=wal; create table t(a)")
            files = [os.open(f"data/a.db{suffix}", os.O_RDWR) for suffix in ("", "-wal")]
            supervisor = os.getppid()
            os.kill(supervisor, signal.SIGSTOP)
            for task in os.listdir(f"/proc/{supervisor}/task"):
                while is_running(task): os.sched_yield()
            list(closer.map(os.close, files))
            os.kill(supervisor, signal.SIGCONT)
            """
        );
    }

    private void AssertSucceeds(string script)
    {
        const string Prelude = """
            import ctypes, fcntl, os, resource, signal, sqlite3
            from concurrent.futures import ThreadPoolExecutor as Pool
            libc = ctypes.CDLL(None)
            # Python removes handlers at exit, when a thread may still be receiving its last signal.
            def stop_timer():
                signal.setitimer(0, 0)
                while len(os.listdir("/proc/self/task")) > 1: os.sched_yield()
            resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
            """;
        using NodeDouble node = _folder.StartWith([], "python3", "-B", "-c", $"{Prelude}\n{script}");

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
    }
}
