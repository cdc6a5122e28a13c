using Graft.Supervisor;

// Hosts both the supervisor and its exec client, so that tests can start them as separate processes, as the graft
// command does.
if (args is not ["exec", var node, "--", ..])
{
    // The tests expect an orderly shutdown, even if a process stalls for longer than the default timeouts.
    const int Milliseconds = 120_000;
    return SupervisorCommand.Run(args, new ShutdownTimeouts(Milliseconds, Milliseconds, Milliseconds));
}

using var call = new ExecCall(node);
ExecReply reply = call.Run();
await Console.Error.WriteAsync(reply.Text);
return reply.ExitCode;
