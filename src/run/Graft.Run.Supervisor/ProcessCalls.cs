namespace Graft.Run.Supervisor;

/// <summary>Handles the intercepted calls that determine whether the supervisor can observe a process.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="processes">The run's processes.</param>
/// <param name="refusals">Reports limitations.</param>
internal sealed unsafe class ProcessCalls(CallListener listener, RunProcesses processes, CallRefusals refusals)
{
    private const string TraceVariable = "GRAFT_RUN_TRACE";

    private readonly bool _canInspectAll = CallerStatus.OfSupervisor().CanInspectAll;

    /// <summary>Whether tracing should succeed. The supervisor's own tracer may attach to its children first.</summary>
    internal static bool ExpectsTracer => IsTracing && Tracee.IsAllowed() && CallerStatus.OfSupervisor().Tracer == 0;

    private static bool IsTracing { get; } = Environment.GetEnvironmentVariable(TraceVariable) != "off";

    /// <summary>Traces a process that the supervisor has spawned, before the process executes its program.</summary>
    internal void Execute(in Notification call)
    {
        processes.MarkIfCommand(call.Process);
        int error = IsTracing ? processes.Trace(call.Process) : 0;
        if (listener.Continue(call.Id) && (error != 0 || !IsTracing))
        {
            refusals.Report(
                "Graft isn't tracing the application, so a signal can make a file operation or a commit fail. "
                    + (
                        IsTracing
                            ? $"ptrace failed: {Linux.Describe(error)}. Allow ptrace for graft run."
                            : $"Remove {TraceVariable}=off when you have finished debugging."
                    )
            );
        }
    }

    /// <summary>
    /// Handles <c>prctl(PR_SET_DUMPABLE, 0)</c>. Without <c>CAP_SYS_PTRACE</c>, the supervisor could no longer read the
    /// process's commits ("Ptrace access mode checking" in ptrace(2)), so it only disables core files.
    /// </summary>
    internal void DisableDumps(in Notification call)
    {
        const int CoreSize = 4;
        ulong* none = stackalloc ulong[] { 0, 0 };
        if (_canInspectAll || Linux.Call(SystemCall.Limit, call.Process, CoreSize, (nint)none) != 0)
        {
            listener.Continue(call.Id);
            return;
        }

        listener.Finish(call.Id, 0);
        refusals.Report(
            "A process of the application called prctl(PR_SET_DUMPABLE, 0). Graft must read the process's memory, so "
                + "Graft only disabled its core files, and other processes of the same user can still read that "
                + "memory. To honor the call, give graft run the SYS_PTRACE capability."
        );
    }
}
