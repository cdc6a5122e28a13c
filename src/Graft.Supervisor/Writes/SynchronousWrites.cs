namespace Graft.Supervisor;

/// <summary>Selects the calls and processes that the <see cref="WriteStepper"/> must follow.</summary>
/// <remarks>Only an open can make a descriptor synchronous, because <c>F_SETFL</c> can't (BUGS in fcntl(2)).</remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Identifies the tracer.</param>
/// <param name="stepper">Follows the writes.</param>
/// <param name="synced">Decides which files are replicated.</param>
/// <param name="report">Receives the explanation when a write can't be followed.</param>
internal sealed class SynchronousWrites(
    CallListener listener,
    ThreadStops stops,
    WriteStepper stepper,
    SyncedFiles synced,
    Action<string> report
)
{
    private const string Untraced =
        "The application writes to a replicated file with O_SYNC or a similar flag, but Graft isn't tracing the "
        + "application. Those writes return before they are replicated, so a failover can lose them. Allow ptrace "
        + "for graft run, and remove GRAFT_RUN_TRACE=off.";

    private readonly CallerStatus _caller = new();
    private readonly CallerPath _path = new();

    // Most applications never open a synchronous descriptor, and needn't pay for any check.
    private bool _hasOpened;

    /// <summary>Records an open of any file.</summary>
    internal void OnOpen(int flags) => _hasOpened |= (flags & Linux.Synchronous) != 0;

    /// <summary>Returns true for a synchronous write that will arrive again, from a stepped thread.</summary>
    internal bool TryRestart(in Notification call, in FileStatus status)
    {
        if (
            !(_hasOpened || (SystemCall)call.Number == SystemCall.WriteVectorAt2)
            || stepper.IsStepped(call.Process)
            || !WriteStepper.IsSynchronousWrite(call, out int descriptor)
            || !synced.MayBeReplicated(call.Process, descriptor, status)
        )
        {
            return false;
        }

        bool isRestarted = stepper.TryStepCall(listener, call);
        if (!isRestarted && listener.IsHeld(call.Id))
        {
            report(Untraced);
        }

        return isRestarted;
    }

    /// <summary>Records that a suspended call may create an untracked descriptor of a replicated file.</summary>
    internal void OnUntracked(int thread, int flags)
    {
        if ((flags & Linux.Synchronous) != 0)
        {
            Step(thread, opener: thread);
        }
    }

    /// <summary>Records an open by an unreplicated path. Another path of the file may be replicated.</summary>
    internal void OnOutsideOpen(int thread, CallerPath path, int flags)
    {
        if ((flags & Linux.Synchronous) != 0 && synced.MayBeReplicated(thread, path.Real, path.Status))
        {
            Step(thread, opener: thread);
        }
    }

    /// <summary>Finds the synchronous writers of a file or directory that is about to get a replicated name.</summary>
    internal void OnIncoming(FileIdentity file, ReadOnlySpan<byte> path)
    {
        if (!_hasOpened)
        {
            return;
        }

        byte[] prefix = [.. path, (byte)'/'];
        var tree = new ProcessTree();
        tree.Read();
        foreach (int process in tree.Processes.Where(tree.IsDescendant))
        {
            if (WriteStepper.ListUntracked(process).Exists(descriptor => IsIncoming(process, descriptor)))
            {
                Step(process, opener: null);
            }
        }

        bool IsIncoming(int process, int descriptor) =>
            ProcessFolder.TryExamine(process, descriptor, out FileStatus open)
            && (
                open.Identity == file
                || (
                    prefix.Length > 1
                    && _path.TryResolveDescriptor(process, descriptor, open)
                    && _path.Real.StartsWith(prefix)
                )
            );
    }

    private void Step(int thread, int? opener)
    {
        if (!_caller.TryRead(thread))
        {
            return;
        }

        if (_caller.Tracer == stops.Tracer)
        {
            stepper.StepProcess(_caller.Process, opener);
        }
        else
        {
            report(Untraced);
        }
    }
}
