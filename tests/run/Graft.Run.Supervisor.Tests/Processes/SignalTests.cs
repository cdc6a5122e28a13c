namespace Graft.Run.Supervisor.Tests;

/// <summary>Signals have the same effects on a supervised application as on any other process.</summary>
public sealed class SignalTests : IDisposable
{
    // Prints the number of calls that failed while a timer fired every 200 microseconds. Python's handlers lack
    // SA_RESTART. The calls run in a thread of a grandchild, which the tracer must have followed.
    private const string Storm = """
        import ctypes, os, signal, threading
        if os.fork() != 0: os._exit(os.waitstatus_to_exitcode(os.wait()[1]))
        libc = ctypes.CDLL(None)
        def work():
            signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
            failures, pipe = 0, os.pipe()
            for _ in range(500):
                fd = libc.open(b"part", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
                results = fd, libc.ftruncate(fd, 0), libc.close(fd), libc.rename(b"part", b"file"), libc.unlink(b"file")
                failures += sum(result < 0 for result in results)
                failures += libc.write(pipe[1], bytes(512), 512) < 0 or not os.read(pipe[0], 512)
            signal.setitimer(signal.ITIMER_REAL, 0)
            print(failures)
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
        signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.0002)
        threading.Thread(target=work).start()
        """;

    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Tier", "All")]
    public void A_signal_never_fails_a_file_operation()
    {
        using NodeDouble node = _folder.Start("python3", "-c", Storm);

        Assert.Equal((0, "0\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_command_of_graft_exec_is_traced_too()
    {
        using NodeDouble node = _folder.Start("cat");
        using var typed = new TypedLine(node, _folder.Folder, "$GRAFT grep -c 'TracerPid:.[1-9]' /proc/self/status");

        Assert.Equal(0, typed.WaitForExitCode());

        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
    }

    [Fact]
    public void A_signal_after_the_application_has_exited_does_not_kill_the_supervisor()
    {
        _folder.Options = ["--signal-after-run"];

        using NodeDouble node = _folder.Start("sh", "-c", "exit 7");

        Assert.Equal(7, node.WaitForExit());
    }

    [Fact]
    public void A_signal_still_interrupts_a_call_that_really_blocks()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import ctypes, errno, os, signal
            libc = ctypes.CDLL(None, use_errno=True)
            os.mkfifo("fifo")
            pipe = os.pipe()
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
            libc.open(b"fifo", os.O_WRONLY)
            print(errno.errorcode[ctypes.get_errno()])
            while libc.write(pipe[1], bytes(4096), 4096) > 0: pass
            print(errno.errorcode[ctypes.get_errno()])
            signal.setitimer(signal.ITIMER_REAL, 0)
            """
        );

        Assert.Equal((0, "EINTR\nEINTR\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void An_ignored_signal_does_not_interrupt_a_socket_with_a_timeout()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import ctypes, os, signal, socket, struct
            ours, theirs = socket.socketpair()
            ours.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 1000, 0))
            parent = os.getpid()
            recv, buffer = ctypes.CDLL(None).recv, ctypes.create_string_buffer(1)
            if os.fork() == 0:
                while "State:\tS" not in open(f"/proc/{parent}/status").read(): pass
                os.kill(parent, signal.SIGWINCH)
                while "ShdPnd:\t0000000000000000" not in open(f"/proc/{parent}/status").read(): pass
                theirs.send(b"x")
                os._exit(0)
            print(recv(ours.fileno(), buffer, 1, 0))
            """
        );

        Assert.Equal((0, "1\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_stopped_process_stays_stopped_until_it_is_continued()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, signal, subprocess, threading
            child = os.fork()
            if child == 0:
                os.kill(os.getpid(), signal.SIGSTOP)
                print("second", flush=True)
                threading.Thread(target=lambda: os.execvp("sh", ["sh", "-c", "exit 7"])).start()
                signal.pause()
            print(os.WIFSTOPPED(os.waitpid(child, os.WUNTRACED)[1]), flush=True)
            subprocess.run(["echo", "first"])
            os.kill(child, signal.SIGCONT)
            print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
            """
        );

        Assert.Equal((0, "True\nfirst\nsecond\n7\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    public void The_application_dies_with_its_supervisor()
    {
        using NodeDouble node = _folder.Start("sh", "-c", "sleep 1000 & echo $!; wait");
        node.WaitFor(() => node.Output.EndsWith('\n'));

        node.Kill();

        // A zombie has no command line.
        node.WaitFor(() => _folder.Type("cat", $"/proc/{node.Output.Trim()}/cmdline").Length == 0);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Tracing_can_be_turned_off_with_a_warning()
    {
        _folder.IsTracing = false;
        using NodeDouble node = _folder.Start("grep", "TracerPid", "/proc/self/status");

        Assert.Equal((0, "TracerPid:\t0\n"), (node.WaitForExit(), node.Output));

        Assert.Equal(Finding.Limitation, Assert.Single(node.Found).What);
    }
}
