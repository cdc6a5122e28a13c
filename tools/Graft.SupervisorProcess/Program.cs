using Graft.Supervisor;

// Hosts both the supervisor and its exec client, so that tests can start them as separate processes, as the graft
// command does.
if (args is not ["exec", var node, "--", ..])
{
    // The tests expect an orderly shutdown, even if a process stalls for longer than the default timeouts.
    const int Milliseconds = 120_000;
    const string SignalAfterRun = "--signal-after-run";
    int exitCode = SupervisorCommand.Run(
        Array.FindAll(args, static argument => argument != SignalAfterRun),
        new ShutdownTimeouts(Milliseconds, Milliseconds, Milliseconds)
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
