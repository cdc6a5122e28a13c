using Graft.Run.Supervisor;

// Hosts both the supervisor and its exec client, so that tests can start them as separate processes, as the graft
// command does.
if (args is not ["exec", var node, "--", ..])
{
    // The tests expect an orderly shutdown, even if a process stalls for longer than the default timeouts.
    const int Milliseconds = 120_000;
    const string SignalAfterRun = "--signal-after-run";
    const string NoGracePeriod = "--no-grace-period";

    // If this file exists, the timers start only when the test deletes it.
    const string TimersPaused = "timers-paused";
    var timersStarted = new ManualResetEventSlim(!File.Exists(TimersPaused));
    if (!timersStarted.IsSet)
    {
        new Thread(() =>
        {
            SpinWait.SpinUntil(static () => !File.Exists(TimersPaused));
            timersStarted.Set();
        })
        {
            IsBackground = true,
        }.Start();
    }

    int exitCode = SupervisorCommand.Run(
        Array.FindAll(args, static argument => argument is not (SignalAfterRun or NoGracePeriod)),
        new ShutdownTimeouts(
            args.Contains(NoGracePeriod, StringComparer.Ordinal) ? 0 : Milliseconds,
            Milliseconds,
            Milliseconds
        ),
        timersStarted
    );
    if (args.Contains(SignalAfterRun, StringComparer.Ordinal))
    {
        // Without a handler, SIGUSR1 ends the process before kill returns. Skip the runtime's shutdown, which would
        // race with the handler.
        const int User1 = 10;
        Linux.Call(SystemCall.Kill, Environment.ProcessId, User1);
        Linux.Call(SystemCall.Exit, exitCode);
    }

    return exitCode;
}

using var call = new ExecCall(node);
ExecReply reply = call.Run();
await Console.Error.WriteAsync(reply.Text);
return reply.ExitCode;
