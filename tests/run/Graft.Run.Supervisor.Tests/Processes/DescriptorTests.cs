namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests how the supervisor gives descriptors to a process that has several threads.</summary>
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
                assert file >= 896 and os.get_inheritable(file) and os.path.sameopenfile(file, 0)
                assert signal.pthread_sigmask(0, []) == {signal.SIGUSR1}
                return file
            os.mknod("data/a")
            os.dup2(os.open("data/a", os.O_RDONLY), 0)
            fcntl.lockf(0, fcntl.LOCK_SH, 1)
            resource.setrlimit(resource.RLIMIT_NOFILE, (100, 4096))
            before = len(os.listdir("/proc/self/fd"))
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
            signal.setitimer(0, 0.001, 0.001)
            with Pool(4) as pool: assert len(set(pool.map(work, range(60)))) == 60
            stop_timer()
            assert len(os.listdir("/proc/self/fd")) == before + 60
            assert "POSIX" in open("/proc/self/fdinfo/0").read()
            assert resource.getrlimit(resource.RLIMIT_NOFILE) == (100, 4096)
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

    [Theory]
    [InlineData("pass")]
    [InlineData("os.close(0)")]
    public void Concurrent_opens_can_use_every_watched_number(string preparation) =>
        AssertSucceeds(
            $"""
            def work(_): start.wait(); return os.open("data/a", os.O_RDWR)
            os.mknod("data/a")
            resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
            start = threading.Barrier(128)
            {preparation}
            assert sorted(Pool(128).map(work, range(128))) == list(range(896, 1024))
            """
        );

    [Fact]
    public void A_closed_journal_leaves_its_number_for_later_opens_unless_the_application_takes_it() =>
        AssertSucceeds(
            """
            def commit(sql):
                c = sqlite3.connect("data/a.db", timeout=300); c.executescript(sql); c.close()
            def watched(): return [each for each in map(int, os.listdir("/proc/self/fd")) if each >= 872]
            pool = Pool(4); pool.submit(int).result()
            commit("create table t(a)")
            spares = watched()
            commit("insert into t values(1)")
            assert len(spares) == 1 and watched() == spares

            file = os.open("data/a.db", os.O_RDWR); fcntl.lockf(file, fcntl.LOCK_EX); os.close(file)
            if os.fork() == 0: fcntl.lockf(os.open("data/a.db", 0), fcntl.LOCK_SH | fcntl.LOCK_NB); os._exit(0)
            assert os.wait()[1] == 0 and watched() == spares and stat.S_ISFIFO(os.fstat(spares[0]).st_mode)

            for each in spares: os.dup2(0, each)
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.setitimer(0, 0.001, 0.001)
            others = pool.map(commit, ["select * from t"] * 200)
            for _ in range(200): commit("select * from t")
            list(others); pool.shutdown()
            stop_timer()
            assert all(os.path.sameopenfile(each, 0) for each in spares) and len(watched()) <= 10
            """
        );

    // The stopped supervisor delays every intercepted call, as a busy one does.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Closing_a_database_does_not_release_a_lock_that_another_thread_takes_later(bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertSucceeds(
            """
            def state(path):
                with open(path) as file: return file.read()
            def is_running(task):
                try: return "(stopped)" not in state(f"/proc/{supervisor}/task/{task}/status")
                except (FileNotFoundError, ProcessLookupError): return False
            def begin(pool, thread, number, *call):
                result = pool.submit(*call)
                while not result.done() and state(f"/proc/self/task/{thread}/syscall").split()[0] != number:
                    os.sched_yield()
                return result
            closer, locker = Pool(1), Pool(1)
            threads = [each.submit(threading.get_native_id).result() for each in (closer, locker)]
            c = sqlite3.connect("data/a.db"); c.execute("create table t(a)"); c.close()
            files = [os.open("data/a.db", os.O_RDWR) for _ in range(128)]
            for reader in [os.open("data/a.db", os.O_RDONLY) for _ in range(2)]:
                files.append(fcntl.fcntl(reader, fcntl.F_DUPFD, 872)); os.close(reader)
            supervisor = os.getppid()
            while len(files) > 1:
                os.kill(supervisor, signal.SIGSTOP)
                for task in os.listdir(f"/proc/{supervisor}/task"):
                    while is_running(task): os.sched_yield()
                closed = begin(closer, threads[0], "3", os.close, files.pop())
                locked = begin(locker, threads[1], "72", fcntl.lockf, files[0], fcntl.LOCK_SH | fcntl.LOCK_NB)
                os.kill(supervisor, signal.SIGCONT)
                closed.result(); locked.result()
                assert "POSIX" in state(f"/proc/self/fdinfo/{files[0]}")
            """
        );
    }

    [Fact]
    public void Untraced_connections_reuse_parked_descriptors_until_the_last_one_is_closed()
    {
        _folder.IsTracing = false;
        AssertSucceeds(
            """
            def count(): return sum(os.path.realpath(each).endswith("/a.db") for each in os.scandir("/proc/self/fd"))
            def commit():
                c = sqlite3.connect("data/a.db"); c.executescript("insert into t values(1)"); c.close()
            pool = Pool(1); pool.submit(int).result()
            kept = sqlite3.connect("data/a.db"); kept.execute("create table t(a)")
            for _ in range(50): pool.submit(commit).result()
            assert count() == 2 and kept.execute("select count(*) from t").fetchall() == [(50,)]
            for _ in range(2):
                file = os.open("data/a.db", os.O_RDWR); fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB); os.close(file)
                file = os.open("data/a.db", os.O_RDWR); assert os.read(file, 6) == b"SQLite"; os.close(file)
            assert count() == 2
            kept.close()
            assert count() == 0

            reader = sqlite3.connect("file:data/a.db?mode=ro", uri=True); commit(); reader.close()
            os.unlink("data/a.db")
            file = os.open("data/b", os.O_RDWR | os.O_CREAT); other = os.open("data/b", os.O_RDONLY)
            os.close(file); os.close(other)
            assert not any("/data/" in os.path.realpath(each) for each in os.scandir("/proc/self/fd"))
            """
        );
    }

    [Theory]
    // SQLite before 3.31 doesn't use O_NOFOLLOW, and a database isn't promoted until its first write.
    [InlineData("old SQLite", "b''")]
    [InlineData("old SQLite", "b'SQLite format 3\\0'")]
    [InlineData("position", "b'SQLite format 3\\0'")]
    [InlineData("duplicate", "b'SQLite format 3\\0'")]
    [InlineData("flags", "b''")]
    [InlineData("many files", "b''")]
    [InlineData("other file", "b'SQLite format 3\\0'")]
    [InlineData("ordinary file", "b''")]
    [InlineData("replaced number", "b''")]
    [InlineData("long fdinfo", "b''")]
    [InlineData("reader", "b''")]
    [InlineData("starting reader", "b''")]
    [InlineData("starting reader of many files", "b'SQLite format 3\\0'")]
    [InlineData("no rewind", "b'SQLite format 3\\0'")]
    [InlineData("no rewind with O_NOFOLLOW", "b'SQLite format 3\\0'")]
    [InlineData("no rewind of an ordinary file", "b''")]
    [InlineData("exclusive lock", "b''")]
    [InlineData("outside reader", "b''")]
    [InlineData("read-only file", "b'SQLite format 3\\0'")]
    [InlineData("idle threads", "b''")]
    public void Parking_keeps_locks_and_is_otherwise_invisible(string scenario, string contents)
    {
        _folder.IsTracing = false;
        if (scenario.StartsWith("no rewind", StringComparison.Ordinal))
        {
            // Like Docker's default profile, this filter fails pidfd_getfd(2) with EPERM.
            _folder.UseFilter("0x20, 0, 0, 0, 0x15, 0, 1, 438, 6, 0, 0, 0x50001");
        }

        _folder.RunUnprivileged();
        string steps = scenario switch
        {
            "no rewind of an ordinary file" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", FLAGS)
                os.write(a, b"text"); os.ftruncate(a, 0); os.close(a)
                assert os.lseek(os.open("data/a", FLAGS), 0, 1) == 0
                """,
            // The unix-excl VFS takes this lock without PENDING_BYTE.
            "exclusive lock" => """
                reader, a = os.open("data/a", os.O_RDONLY), os.open("data/a", FLAGS)
                with hold("LOCK_EX, 510, 0x40000002"): os.close(a); assert is_open(a)
                """,
            "outside reader" => """
                reader, a = os.open("data/a", os.O_RDONLY), os.open("data/a", FLAGS)
                with hold("LOCK_SH, 510, 0x40000002"): os.close(a); assert not is_open(a)
                """,
            "read-only file" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", os.O_RDONLY)
                os.close(a); os.close(b); os.chmod("data/a", 0o444)
                while libc.open(b"data/b", FLAGS, 0o600) >= 0: pass
                assert not is_open(a)
                """,
            "idle threads" => """
                files, pipe = [], os.pipe()
                while (file := libc.open(b"data/a", FLAGS)) >= 0: files.append(file)
                def close(file): fcntl.flock(file, fcntl.LOCK_EX); os.close(file); os.read(pipe[0], 1)
                def is_idle(thread): return open(f"/proc/self/task/{thread.native_id}/syscall").read()[:2] == "0 "
                thread = threading.Thread(target=close, args=[files[0]], daemon=True); thread.start()
                while not is_idle(thread): os.sched_yield()
                assert os.open("data/a", FLAGS) == files[0]
                """,
            "reader" => """
                reader = sqlite3.connect("file:data/a?mode=ro", uri=True)
                a = os.open("data/a", FLAGS); reader.execute("begin"); reader.execute("select * from sqlite_master")
                def count(): return sum(is_open(each) and is_locked(each) for each in os.listdir("/proc/self/fd"))
                assert count() == 1; os.close(a); assert count() == 1
                """,
            // While any connection has PENDING_BYTE, the supervisor can't keep a thread from taking a lock.
            "starting reader" => """
                reader, a = os.open("data/a", os.O_RDONLY), os.open("data/a", FLAGS)
                with hold("LOCK_SH, 1, 0x40000000"): os.close(a); assert is_open(a)
                """,
            "starting reader of many files" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", os.O_RDONLY)
                os.close(a); os.close(b)
                with hold("LOCK_SH, 1, 0x40000000"):
                    while libc.open(b"data/b", FLAGS, 0o600) >= 0: assert is_open(a)
                assert os.open("data/b", FLAGS) == a
                """,
            "no rewind" => """
                a, b = os.open("data/a", os.O_RDWR), os.open("data/a", os.O_RDWR)
                os.read(a, 100); fcntl.lockf(b, fcntl.LOCK_SH, 510, 0x40000002); os.close(a); assert is_locked(b)
                while (a := libc.open(b"data/a", os.O_RDWR)) >= 0: assert os.read(a, 6) == b"SQLite"; os.close(a)
                assert is_locked(b); fcntl.lockf(b, fcntl.LOCK_UN)
                for _ in range(400): a = os.open("data/a", os.O_RDWR); assert os.read(a, 6) == b"SQLite"; os.close(a)
                assert sum(map(is_open, os.listdir("/proc/self/fd"))) == 1
                """,
            "old SQLite" => """
                a, b = os.open("data/a", os.O_RDWR), os.open("data/a", os.O_RDWR)
                os.read(a, 100); fcntl.lockf(b, fcntl.LOCK_SH); os.close(a); assert is_locked(b)
                """,
            "position" or "no rewind with O_NOFOLLOW" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", FLAGS)
                os.read(a, 6); os.close(a); assert os.read(os.open("data/a", FLAGS), 6) == b"SQLite"
                """,
            "flags" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", FLAGS)
                for _ in range(400):
                    os.set_blocking(a, False); os.close(a); a = os.open("data/a", FLAGS); assert os.get_blocking(a)
                """,
            "duplicate" => """
                a = os.open("data/a", FLAGS); os.read(a, 3); b = os.dup(a); os.close(a)
                assert os.read(os.open("data/a", FLAGS), 2) == b"SQ" and os.read(b, 3) == b"ite"
                """,
            "many files" => """
                for name in range(50):
                    files = [os.open(f"data/{name}", FLAGS) for _ in range(8)]
                    os.pwrite(files[0], b"SQLite format 3\0", 0)
                    for each in files + [os.open(f"data/{name}", os.O_RDONLY)]: os.close(each)
                """,
            // A reader could open and lock the first file at any moment, without an intercepted call.
            "other file" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", os.O_RDONLY)
                os.close(a); os.close(b); os.close(os.open("data/b", FLAGS)); assert is_open(a)
                """,
            "ordinary file" => """
                reader, a = os.open("data/a", os.O_RDONLY), os.open("data/a", FLAGS)
                os.close(a); assert not is_open(a)
                a, b, c = [os.open("data/a", FLAGS) for _ in range(3)]
                os.close(a); os.write(b, b"text"); os.close(b); assert not is_open(a) and not is_open(b)
                """,
            "replaced number" => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", FLAGS)
                os.close(a); os.dup2(1023, a); assert os.open("data/a", os.O_RDWR | os.O_SYNC) == a
                os.close(b); assert is_open(a)
                """,
            _ => """
                a, b = os.open("data/a", FLAGS), os.open("data/a", FLAGS)
                fcntl.lockf(a, fcntl.LOCK_EX, 1, 1 << 62); assert len(open(f"/proc/self/fdinfo/{a}").read()) > 116
                os.lseek(a, 1 << 40, 0); os.close(a); assert not is_open(a)
                """,
        };
        AssertSucceeds(
            $$"""
            FLAGS = os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW
            def is_open(number): return os.path.realpath(f"/proc/self/fd/{number}").endswith("/data/a")
            def is_locked(number): return "POSIX" in open(f"/proc/self/fdinfo/{number}").read()
            def hold(lock):
                code = f"from fcntl import *; lockf(f := open('data/a', 'r+'), {lock}); print(); open(0).read()"
                child = subprocess.Popen(["python3", "-uc", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                assert child.stdout.read(1); return child
            with open("data/a", "wb") as file: file.write({{contents}})
            pool = Pool(1); pool.submit(int).result()
            {{steps}}
            """
        );
    }

    [Fact]
    public void Untraced_threads_reuse_their_numbers_and_fail_to_open_more()
    {
        _folder.IsTracing = false;
        AssertSucceeds(
            """
            def commit(sql):
                c = sqlite3.connect("data/a.db", timeout=300); c.executescript(sql); c.close()
            resource.setrlimit(resource.RLIMIT_NOFILE, (100, 4096))
            pool = Pool(1); pool.submit(commit, "create table t(a)").result()
            for _ in range(2):
                files = [libc.open(b"data/a.db", os.O_RDWR) for _ in range(400)]
                assert 380 < files.index(-1) < 384
                for each in files: libc.close(each)
            if os.fork() == 0: commit("insert into t values(1)"); os._exit(0)
            assert os.wait()[1] == 0 and resource.getrlimit(resource.RLIMIT_NOFILE) == (100, 4096)
            """
        );
    }

    private void AssertSucceeds(string script)
    {
        const string Prelude = """
            import ctypes, fcntl, os, resource, signal, sqlite3, stat, subprocess, threading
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
