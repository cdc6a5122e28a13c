using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// The hidden CLI command that the node starts. The resulting process becomes the parent of the application.
/// </summary>
internal static class SupervisorCommand
{
    /// <summary>The exit code for a failure of the supervisor itself, as opposed to the application.</summary>
    internal const int Failed = 125;

    private const int WrongUsage = 2;

    // SECCOMP_IOCTL_NOTIF_ADDFD, without which no write to a database would be intercepted.
    private static readonly Version KernelMin = new(5, 9);

    // Never disposed: the runtime dispatches signals asynchronously, so a signal that was meant for the application
    // could otherwise kill the supervisor during its last checkpoint.
    private static readonly List<PosixSignalRegistration> Signals = [];

    /// <summary>The reason that this machine cannot supervise an application, or null if it can.</summary>
    internal static string? UnsupportedReason =>
        !OperatingSystem.IsLinux() || RuntimeInformation.OSArchitecture != Architecture.X64
            ? "graft run requires Linux on x64. On this platform, use graft start, and connect the application "
                + "with SQL over HTTP, a libSQL client or the ADO.NET provider."
        : Environment.OSVersion.Version is var kernel && kernel < KernelMin
            ? $"graft run requires Linux {KernelMin} or later, but this machine runs {kernel.ToString(2)}. "
                + "Upgrade the kernel, or use graft start."
        : null;

    internal static int Run(
        string[] arguments,
        ShutdownTimeouts? timeouts = null,
        ManualResetEventSlim? timersStarted = null
    )
    {
        if (UnsupportedReason is { } reason)
        {
            return Fail(reason);
        }

        // A crash of the supervisor, on any thread, must not leave the application running unsupervised.
        AppDomain.CurrentDomain.UnhandledException += (_, _) => ProcessTree.End();
        try
        {
            SupervisorOptions options = SupervisorOptions.Parse(arguments) with { TimersStarted = timersStarted };
            return Supervise(options, timeouts ?? new ShutdownTimeouts());
        }
        catch (FormatException failure)
        {
            Fail($"{failure.Message}\nUsage: {SupervisorOptions.Usage}");
            return WrongUsage;
        }
        catch (Exception failure) when (failure is IOException or System.Net.Sockets.SocketException)
        {
            // Kill any processes already started, because they are losing their supervisor.
            ProcessTree.End();
            return Fail(failure.Message);
        }
    }

    private static int Supervise(SupervisorOptions options, ShutdownTimeouts timeouts)
    {
        ProcessTree.AdoptOrphans();
        LastRun.End(options.Home);
        using var node = new NodeSocket(options.Node);
        try
        {
            return Supervise(options, timeouts, node);
        }
        catch (IOException failure)
        {
            ProcessTree.End();
            node.SendFailed(failure.Message);
            node.Drain(timeouts.Drain);
            throw;
        }
    }

    private static int Supervise(SupervisorOptions options, ShutdownTimeouts timeouts, NodeSocket node)
    {
        const int ChildChanged = 17;
        if (!new RunMark(options.Home).TryApply())
        {
            node.Log(
                LogLevel.Warning,
                "The resident set size limit (RLIMIT_RSS) is already set, so the supervisor can't use it to mark "
                    + "this run's processes. If the "
                    + "supervisor is killed, leftover processes won't be found. Remove the limit to avoid this."
            );
        }

        using var loop = new SupervisorLoop(options, timeouts, node);
        Signals.AddRange(ForwardSignals(loop));

        // The runtime has just installed a handler for SIGCHLD, which would run at every ptrace stop for no purpose.
        Linux.RestoreDefaultAction(ChildChanged);
        return loop.Run();
    }

    // Forwards signals to the application. In the foreground, the terminal already sends SIGHUP, SIGINT and SIGQUIT to
    // the application directly.
    private static IEnumerable<PosixSignalRegistration> ForwardSignals(SupervisorLoop loop)
    {
        const int HangUp = 1;
        const int Interrupt = 2;
        const int Quit = 3;
        const int User1 = 10;
        const int User2 = 12;
        foreach (int signal in (int[])[HangUp, Interrupt, Quit, User1, User2, Linux.Terminate])
        {
            yield return PosixSignalRegistration.Create((PosixSignal)signal, context =>
            {
                context.Cancel = true;
                if (signal > Quit || !Linux.IsInForeground())
                {
                    loop.Signal(signal);
                }
            });
        }
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"graft: {message}");
        return Failed;
    }
}
