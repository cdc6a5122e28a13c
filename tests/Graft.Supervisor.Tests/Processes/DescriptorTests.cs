namespace Graft.Supervisor.Tests;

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
            assert len(set(Pool(4).map(work, range(60)))) == 60
            signal.setitimer(0, 0)
            assert len(os.listdir("/proc/self/fd")) == before + 60
            assert "POSIX" in open("/proc/self/fdinfo/0").read()
            assert resource.getrlimit(resource.RLIMIT_NOFILE) == (100, 4096)
            """
        );

    private void AssertSucceeds(string script)
    {
        const string Prelude = """
            import ctypes, fcntl, os, resource, signal
            from concurrent.futures import ThreadPoolExecutor as Pool
            libc = ctypes.CDLL(None)
            resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
            """;
        using NodeDouble node = _folder.StartWith([], "python3", "-B", "-c", $"{Prelude}\n{script}");

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
    }
}
