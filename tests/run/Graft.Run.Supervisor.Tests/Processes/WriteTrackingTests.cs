using System.IO.MemoryMappedFiles;
using Graft.Testing;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests written ranges, pauses and back-pressure for the ordinary files of a replicated directory.</summary>
[Trait("Tier", "All")]
public sealed class WriteTrackingTests : IDisposable
{
    // Executes each line of input, and prints one line in response.
    private const string Interpreter = """
        import ctypes, fcntl, mmap, os, shutil, socket, sqlite3, subprocess, sys, threading
        libc = ctypes.CDLL(None)
        out = os.dup(1)
        def start(work):
            global worker
            worker = threading.Thread(target=work); worker.start()
        for line in sys.stdin:
            try: exec(line); os.write(out, b"ok\n")
            except Exception as error: os.write(out, f"{error!r}\n".encode())
        """;

    private readonly ProgramFolder _folder = new();
    private readonly NodeDouble _node;

    public WriteTrackingTests()
    {
        Directory.CreateDirectory(PathOf(""));
        File.WriteAllBytes(PathOf("old"), new byte[100_000]);
        Poll.Until(() => !IsRecentlyChanged("old"));
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
        _node = _folder.StartWith([], "python3", "-B", "-c", Interpreter);
    }

    public void Dispose()
    {
        _node.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Every_kind_of_write_reports_its_range()
    {
        Run("f = os.open('data/old', os.O_RDWR | os.O_DSYNC); s = os.open('source', os.O_RDWR | os.O_CREAT)");
        Run("os.pwrite(s, b'12345', 0)");

        Assert.Equal("10-14 50-74", Written("os.pwrite(f, b'x' * 24, 50); os.pwrite(f, b'four', 10)"));
        Assert.Equal("", Written("os.fsync(f)"));
        Assert.Equal("7-12", Written("os.lseek(f, 7, 0); os.write(f, b'ab'); os.writev(f, [b'c', b'de'])"));
        Assert.Equal("12-16", Written("os.sendfile(f, s, 1, 1 << 30)"));
        Assert.Equal("90-93", Written("os.pwritev(f, [b'abc'], 90, os.RWF_SYNC)"));
        Assert.Equal("200-205", Written("os.copy_file_range(s, f, 1 << 30, 0, 200)"));
        Assert.Equal("30-32", Written("r, w = os.pipe(); os.write(w, b'ab'); os.splice(r, f, 2, offset_dst=30)"));
        Assert.Equal("4096-8192", Written("libc.fallocate(f, 3, ctypes.c_long(4096), ctypes.c_long(4096))"));
        Assert.Equal("100000-", Written("with open('data/old', 'a') as log: log.write('line')"));
        Assert.Equal("500-", Written("os.ftruncate(f, 500); os.ftruncate(f, 100000)"));
        Assert.Equal("400-", Written("os.truncate('data/old', 400)"));
        Assert.Equal("0-", Written("open('data/old', 'w').close()"));

        // This file could still become a database, and these are the sizes that the filter skips for SQLite.
        Assert.Equal("0-", Written("n = os.open('data/new', os.O_RDWR | os.O_CREAT)", "new"));
        Assert.Equal("0-", Written("os.ftruncate(n, 100000); os.fsync(n)", "new"));
        Assert.Equal("10-14 50-74", Written("os.pwrite(n, b'x' * 24, 50); os.pwrite(n, b'four', 10)", "new"));
    }

    [Fact]
    public void Ranges_are_unknown_while_a_descriptor_can_overwrite_data_unseen()
    {
        Assert.Equal("unknown", Written("f = os.open('data/old', os.O_WRONLY); os.dup2(f, 9)"));
        Assert.Equal("unknown", Written("os.write(9, b'x'); os.pwrite(f, b'x', 5)"));
        Run("os.close(9)");
        _node.WaitFor(() => Written("os.pwrite(f, b'x', 5)") == "5-6");

        // A redirected stream only appends, until it seeks.
        Assert.Equal("", Written("os.lseek(f, 0, 2); os.dup2(f, 1); os.dup2(1, 2); os.close(f)"));
        Assert.Equal("", Written("os.write(1, b'line'); os.write(2, b'line')"));
        Assert.Equal("unknown", Written("os.lseek(1, 0, 0); os.write(1, b'x')"));

        Assert.Equal("0-", Written("g = os.open('data/new', os.O_WRONLY | os.O_CREAT)", "new"));
        _node.WaitFor(() =>
        {
            File.WriteAllText(PathOf("new"), "from outside");
            return Written("os.write(g, b'x')", "new") == "unknown";
        });
    }

    [Fact]
    public void Every_way_to_sync_a_mapping_is_reported()
    {
        Run("f = os.open('data/old', os.O_RDWR); libc.mmap.restype = P = ctypes.c_void_p; L = ctypes.c_long");
        Run("m = libc.mmap(None, L(65536), 3, 1, f, L(4096))");
        (string Call, string Ranges)[] cases =
        [
            ("libc.msync(P(m + 4096), L(10), 4)", "8192-12288"),
            ("os.fdatasync(f)", "0-"),
            ("libc.sync_file_range(f, L(8192), L(4096), 7)", "8192-12288"),
            // The invalid descriptor keeps the kernel from flushing the files of other tests.
            ("libc.syncfs(-1)", "0-"),
        ];
        foreach ((string call, string ranges) in cases)
        {
            int before = _node.Hints.Count;
            Assert.Equal(ranges, Written($"ctypes.memset(m + 4096, 1, 10); {call}"));
            Assert.Contains((HintKind.Synced, "data/old"), _node.Hints.Skip(before));
        }

        Run("os.link('data/old', 'data/a'); os.unlink('data/old')");
        _node.Synced.Clear();
        Assert.Equal("8192-12288", Written("libc.msync(P(m + 4096), L(10), 4)", "a"));
        Assert.Equal("0-", Written("libc.munmap(P(m), L(65536)); os.rename('data/a', 'data/b'); libc.syncfs(-1)", "b"));
        Run($"assert [{string.Join(',', _node.Synced)}] == [os.fstat(f).st_ino] * 2");
    }

    [Fact]
    public void A_sync_covers_a_mapping_that_was_made_writable_later()
    {
        Run("f = os.open('data/old', os.O_RDWR); libc.mmap.restype = P = ctypes.c_void_p; L = ctypes.c_long");
        Run("m = libc.mmap(None, L(65536), 1, 1, f, L(0)); os.pwrite(f, b'x', 5); libc.mprotect(P(m), L(65536), 3)");

        Assert.Equal("0-", Written("ctypes.memset(m + 4096, 1, 10); os.fsync(f)"));
    }

    [Fact]
    public void A_sync_covers_a_briefly_writable_mapping_of_an_untracked_descriptor()
    {
        Run("f = os.open('data/old', os.O_RDWR); libc.mmap.restype = P = ctypes.c_void_p; L = ctypes.c_long");
        Assert.Equal("unknown", Written("m = libc.mmap(None, L(65536), 1, 1, os.dup2(f, 9), L(0)); os.close(9)"));
        Run("os.pwrite(f, b'x', 5); libc.mprotect(P(m), L(65536), 3); ctypes.memset(m + 4096, 1, 10)");

        Assert.Equal("0-", Written("libc.mprotect(P(m), L(65536), 1); os.fsync(f)"));
    }

    [Fact]
    public void A_removed_mapping_hides_neither_its_own_writes_nor_later_ones_from_outside()
    {
        Run("f = os.open('data/old', os.O_RDWR); libc.mmap.restype = P = ctypes.c_void_p; L = ctypes.c_long");
        Run("m = libc.mmap(None, L(65536), 3, 1, f, L(0)); os.pwrite(f, b'x', 5); ctypes.memset(m + 4096, 1, 10)");

        Assert.Equal("0-", Written("libc.munmap(P(m), L(65536)); os.close(f)"));

        OverwriteFromOutside();
        Assert.Equal("unknown", Written("pass"));
    }

    [Fact]
    public void Syncs_report_a_whole_file_exactly_as_long_as_a_mapping_may_have_written_it()
    {
        Run("libc.mmap.restype = libc.mremap.restype = P = ctypes.c_void_p; L = ctypes.c_long; N = L(65536)");
        Run("view = lambda f, access=3, flags=1: P(libc.mmap(None, N, access, flags, f, L(0)))");
        Run("F = {}; r, w = os.pipe()");
        Run("def child(work): os.fork() or (work(), os._exit(0))");
        Run("def wait(): os.close(w); os.read(r, 1); os._exit(0)");
        (string Name, string Line)[] alive =
        [
            ("forked", "m = view(f); child(wait); libc.munmap(m, N)"),
            ("threaded", "m = view(f); child(lambda: (start(wait), libc.syscall(60, 0))); libc.munmap(m, N)"),
            ("protected", "p = view(f); libc.mprotect(p, N, 1)"),
            ("moved", "q = P(libc.mremap(view(f, 1), N, N, 3, L(1 << 40)))"),
        ];
        (string Name, string Line)[] gone =
        [
            ("failed", "assert view(f, flags=0x1000003).value == P(-1).value"),
            ("unmapped", "libc.munmap(view(f), N)"),
            ("exited", "child(lambda: view(f)); os.wait()"),
            ("read", "libc.munmap(view(f), N); view(f, 1)"),
        ];
        foreach ((string name, string line) in alive.Concat(gone))
        {
            Run($"f = F['{name}'] = os.open('data/{name}', os.O_RDWR | os.O_CREAT | os.O_EXCL)");
            Run($"os.ftruncate(f, 100000); {line}");
            Written("pass", name);
        }

        // These mappings were the last ones, so the same searches have examined the others.
        Assert.All(gone, each => _node.WaitFor(() => WriteAndSync(each.Name) == "5-6"));

        // A file that was wrongly taken for unmapped would still be reported in full by its next two syncs.
        Assert.All([.. alive, .. alive, .. alive], each => Assert.Matches("^(0-|unknown)$", WriteAndSync(each.Name)));
        Assert.Equal(ComparisonCause.Mapping, _node.Cause);

        Run("libc.munmap(p, N); libc.munmap(q, N); os.close(w); os.wait(); os.wait()");
        Assert.All(alive, each => _node.WaitFor(() => WriteAndSync(each.Name) == "5-6"));
        Assert.Equal(ComparisonCause.None, _node.Cause);
        Assert.Equal("0-", Written("view(F['failed']); os.fsync(F['failed'])", "failed"));

        string WriteAndSync(string name) => Written($"os.pwrite(F['{name}'], b'x', 5); os.fsync(F['{name}'])", name);
    }

    [Fact]
    public void The_first_full_sync_after_a_mapping_is_gone_reports_its_writes_and_later_ones_do_not()
    {
        Run("f = os.open('data/old', os.O_RDWR); libc.mmap.restype = P = ctypes.c_void_p; L = ctypes.c_long");
        Run("g = os.open('data/new', os.O_RDWR | os.O_CREAT | os.O_EXCL); os.ftruncate(g, 100000)");
        Run("m = libc.mmap(None, L(65536), 3, 1, f, L(0)); ctypes.memset(m, 1, 10); libc.munmap(P(m), L(65536))");
        Written("libc.munmap(P(libc.mmap(None, L(65536), 1, 1, g, L(0))), L(65536))");

        // The invalid descriptor keeps the kernel from flushing the files of other tests.
        _node.WaitFor(() => Written("libc.syncfs(-1)", "new") == "");
        _node.WaitFor(() => Written("libc.sync_file_range(f, L(0), L(4096), 7)") == "0-4096");

        Assert.Equal("0-", Written("os.fsync(f)"));
        Assert.Equal("", Written("os.fsync(f)"));
    }

    [Fact]
    public void A_call_that_overlapped_a_request_does_not_hide_a_later_write_from_outside()
    {
        Run("f = os.open('data/old', os.O_WRONLY); r, w = os.pipe()");
        Run("start(lambda: (os.splice(r, f, 2, offset_dst=30), libc.fsync(-1)))");
        _node.WaitFor(() => Written("pass") == "30-32");
        Assert.Equal("30-32", Written("pass"));
        Run("os.write(w, b'ab'); worker.join()");

        OverwriteFromOutside();

        Assert.Equal("unknown", Written("pass"));
    }

    [Theory]
    [InlineData("pass")]
    [InlineData("os.mkdir('data/d'); os.rename('data/old', 'data/d/old'); os.link('data/d/old', 'data/old')")]
    public void The_applications_writes_do_not_hide_a_write_by_a_process_that_keeps_the_file_open(string prepare)
    {
        using SafeFileHandle other = File.OpenHandle(
            PathOf("old"),
            FileMode.Open,
            FileAccess.Write,
            FileShare.ReadWrite
        );
        Assert.Equal("5-6", Written("f = os.open('data/old', os.O_WRONLY); os.pwrite(f, b'x', 5)"));
        Assert.Equal("5-6", Written($"{prepare}; os.pwrite(f, b'x', 5)"));

        Run("os.pwrite(f, b'x', 5)");
        RandomAccess.Write(other, "edit"u8, 50_000);

        Assert.Equal("unknown", Written("os.pwrite(f, b'x', 6)"));
    }

    [Theory]
    [InlineData("os.O_WRONLY", "pass")]
    [InlineData("os.O_WRONLY | os.O_APPEND", "os.dup2(f, 9); os.close(f); f = 9")]
    public void A_close_reveals_that_another_process_has_mapped_the_file(string flags, string prepare)
    {
        Run($"f = os.open('data/old', {flags}); {prepare}; os.write(f, b'x')");

        using (var other = MemoryMappedFile.CreateFromFile(PathOf("old")))
        using (MemoryMappedViewAccessor view = other.CreateViewAccessor())
        {
            view.Write(50_000, 1);
        }

        _node.WaitFor(() => Written("os.write(f, b'x')") == "unknown");
    }

    [Fact]
    public void A_close_reveals_an_edit_of_a_log_that_an_untracked_appender_has_created()
    {
        Run("import resource; resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))");
        Run("f = os.open('data/new', os.O_WRONLY | os.O_CREAT | os.O_APPEND); os.write(f, bytes(200000))");
        _node.WaitFor(() => Written("os.write(f, b'x')", "new") == "");

        using (
            SafeFileHandle other = File.OpenHandle(PathOf("new"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite)
        )
        {
            RandomAccess.Write(other, "edit"u8, 50_000);
        }

        _node.WaitFor(() => Written("os.write(f, b'x')", "new") == "unknown");
    }

    [Fact]
    public void A_write_to_a_file_without_a_watch_reports_the_whole_file()
    {
        Written("f = os.open('data/new', os.O_WRONLY | os.O_CREAT)", "new");

        string ranges = Written("os.pwrite(f, b'x', 200000)", "new");

        Assert.Equal("0-", ranges);
    }

    [Fact]
    public void The_applications_own_writes_and_closes_never_make_the_ranges_unknown()
    {
        Run("f = os.open('data/old', os.O_RDWR); edit = 'with open(\"data/old\", \"r+b\") as g: g.write(b\"x\")'");

        Assert.Equal("0-1", Written("for n in range(300): exec(edit)"));
        Assert.Equal("0-1", Written("subprocess.run([sys.executable, '-c', edit])"));
        Assert.Equal("", Written("for n in range(300): open('data/old', 'r+b').close(); open('data/old').close()"));
        Assert.Equal("9-3145737", Written("os.pwrite(f, bytes(3 << 20), 9)"));
        Assert.Equal("", Written("os.system('for n in 1 2 3; do echo a >> data/old; /bin/echo b >> data/old; done')"));
        Assert.Equal("", Written("os.close(f)"));
    }

    [Theory]
    [InlineData("O_WRONLY", 140)]
    [InlineData("O_RDWR", 128)]
    public void Descriptors_stay_below_the_soft_limit_for_open_files(string access, int count)
    {
        Run("import resource; N = resource.RLIMIT_NOFILE; resource.setrlimit(N, (1024, resource.getrlimit(N)[1]))");
        Run($"many = [os.open(f'data/{{n}}', os.{access} | os.O_CREAT) for n in range({count})]");

        Run("assert 640 <= max(many) < 1024, many");
    }

    [Theory]
    [InlineData("os.O_WRONLY", 0, 500)]
    [InlineData("os.O_WRONLY", 400, 100)]
    [InlineData("os.O_RDWR", 0, 128)]
    [InlineData("os.O_RDWR | os.O_EXCL", 200, 300)]
    public void Written_files_work_with_select_under_a_high_limit_for_open_files(string flags, int others, int count)
    {
        Run($"import select; others = [os.dup(0) for n in range({others})]");

        Run($"many = [os.open(f'data/{{n}}', {flags} | os.O_CREAT) for n in range({count})]");

        Run("select.select([], many + [os.dup(many[0])], [], 0)");
    }

    [Fact]
    public void Only_large_files_and_processes_with_many_descriptors_get_high_descriptors()
    {
        Run("os.truncate('data/old', 16 << 20); many = [os.open('data/a', os.O_WRONLY | os.O_CREAT)]");
        Run("many += [os.open('data/a', os.O_WRONLY) for n in range(500)]");

        Run("assert os.open('data/old', os.O_WRONLY) >= 2560");
        Run("assert os.open('data/old', os.O_WRONLY | os.O_APPEND) < 1024");
        Run("others = [os.dup(0) for n in range(200)]; assert os.open('data/a', os.O_WRONLY | os.O_CREAT) >= 2560");
    }

    [Fact]
    public void Tracked_descriptors_behave_like_ordinary_ones()
    {
        Run("os.umask(0o027); f = os.open('data/a', os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o444)");
        Run("assert os.fstat(f).st_mode & 0o777 == 0o440 and not os.get_inheritable(f)");
        Run("d = os.dup(f); os.write(d, b'abc'); assert os.lseek(f, 0, 1) == 3 and not os.get_inheritable(d)");
        Run("assert os.get_inheritable(libc.dup(f))");
        Assert.StartsWith("FileExistsError", _node.Ask("open('data/a', 'x')"), StringComparison.Ordinal);
        Run("many = [open(f'data/{n}', 'w') for n in range(200)]; assert len({m.fileno() for m in many}) == 200");
        Run("os.system('echo a > data/s; echo b >> data/s'); assert open('data/s').read() == 'a\\nb\\n'");
        Run("sqlite3.connect('data/a.db').executescript('pragma journal_mode=wal; create table t as select 7')");
        Run("os.close(2); assert os.open('data/errors', os.O_WRONLY | os.O_CREAT) == 2");

        Assert.Equal("[(7,)]", _folder.QueryCopy("select * from t", "data/a.db"));
    }

    [Fact]
    public void A_pause_holds_intercepted_writes_and_a_second_one_stops_the_others()
    {
        Run("f = os.open('data/a', os.O_WRONLY | os.O_CREAT); start(lambda: all(iter(lambda: os.write(f, b'x'), 0)))");
        Run("shell = subprocess.Popen('while :; do echo; done > data/b', shell=True)");
        _node.WaitFor(() => Size("a") > 0 && Size("b") > 0);

        _node.Request(NodeMessage.Pause);
        (long a, long b) = (Size("a"), Size("b"));
        _node.WaitFor(() => Size("b") > b + 1000);
        Assert.Equal(a, Size("a"));

        _node.Request(NodeMessage.Pause);
        _node.WaitFor(() => _node.Ask("assert ') t ' in open(f'/proc/{shell.pid}/stat').read()") == "ok");
        Run("assert os.waitpid(shell.pid, os.WNOHANG | os.WUNTRACED) == (0, 0)");
        b = Size("b");

        _node.Send(NodeMessage.Resume, 0, 0);
        _node.WaitFor(() => Size("a") > a && Size("b") > b);
    }

    [Fact]
    public void A_pause_does_not_hold_writes_to_sockets_and_pipes()
    {
        Run("a, b = socket.socketpair(); r, w = os.pipe()");

        _node.Request(NodeMessage.Pause);

        Run("assert os.write(a.fileno(), bytes(4096)) == os.write(w, bytes(4096)) == 4096");
    }

    [Fact]
    public void Ranges_are_unknown_after_a_database_is_overwritten_through_its_descriptor()
    {
        Run("c = sqlite3.connect('data/a.db'); c.execute('create table t(a)'); c.close()");
        Written("pass", "a.db");

        Run("f = os.open('data/a.db', os.O_WRONLY); os.ftruncate(f, 0); os.pwrite(f, bytes(200000), 0)");
        Written("os.pwrite(f, b'ab', 0)", "a.db");

        Assert.Equal("unknown", Written("os.write(f, b'unseen'); os.pwrite(f, b'ab', 9)", "a.db"));
    }

    [Fact]
    public void Settling_does_not_wait_for_a_thread_that_computes_after_its_write()
    {
        _node.Type("os.write(os.open('data/a', os.O_WRONLY | os.O_CREAT), b'x'); any(iter(int, 1))");
        _node.WaitFor(() => Size("a") == 1);

        Assert.Null(_node.Request(NodeMessage.Settle));
    }

    [Fact]
    public void A_large_file_delays_only_its_writer()
    {
        Run("data = os.urandom(20 << 20); open('source', 'wb').write(data); log = open('data/log', 'ab', 0)");
        string[] writers =
        [
            "open('data/big', 'wb', 0).write(data)",
            "open('data/big', 'ab', 0).writelines(data[n << 20:n + 1 << 20] for n in range(20))",
            "shutil.copyfile('source', 'data/big')",
            "os.system('dd if=source of=data/big bs=1M status=none')",
            "os.rename('source', 'data/big')",
        ];
        foreach (string writer in writers)
        {
            _node.HoldBarriers(true);
            Run($"start(lambda: {writer})");
            _node.WaitFor(() => _node.HeldBarriers > 0);

            Run("log.write(b'line'); assert worker.is_alive()");
            Assert.InRange(Size("big"), 0, 2 * WritePacer.WindowMax);

            _node.HoldBarriers(false);
            Run("worker.join(); assert open('data/big', 'rb').read() == data; os.unlink('data/big')");
        }
    }

    private string PathOf(string name) => Path.Join(_folder.Folder, "data", name);

    private long Size(string name) => new FileInfo(PathOf(name)) is { Exists: true } file ? file.Length : 0;

    // The supervisor reports the whole file if its coarse timestamp is too close to the start of the run.
    private bool IsRecentlyChanged(string name)
    {
        FileStatus status = DatabasePath.Examine(System.Text.Encoding.UTF8.GetBytes(PathOf(name)));
        var file = new WrittenFile(status.Identity) { TakenNs = WrittenFile.NowNs };
        file.OnWatched(status.ChangedNs);
        return !file.Ranges.IsEmpty;
    }

    // File timestamps come from a coarse clock, so the first write may not appear to be newer.
    private void OverwriteFromOutside()
    {
        long before = WrittenFile.NowNs;
        _node.WaitFor(() =>
        {
            File.WriteAllBytes(PathOf("old"), new byte[200_000]);
            return DatabasePath.Examine(System.Text.Encoding.UTF8.GetBytes(PathOf("old"))).ChangedNs > before;
        });
    }

    private void Run(string line) => Assert.Equal("ok", _node.Ask(line));

    private string Written(string line, string name = "old")
    {
        Run(line);

        // Another intercepted call proves to the supervisor that the last write has ended.
        Run("libc.fsync(-1)");
        FileStatus file = DatabasePath.Examine(System.Text.Encoding.UTF8.GetBytes(PathOf(name)));
        var request = new WrittenRequest(file.Identity.Device, file.Identity.Number, file.Length, file.ChangedNs);
        return _node.Request(NodeMessage.TakeWritten, request) is { } ranges
            ? string.Join(
                ' ',
                ranges.Select(static each => each.To == long.MaxValue ? $"{each.From}-" : $"{each.From}-{each.To}")
            )
            : "unknown";
    }
}
