namespace Graft.Run.Supervisor;

/// <summary>Makes synchronous writes wait for replication, and refuses the calls that would prevent that.</summary>
/// <remarks>Only an open can make a descriptor synchronous, because <c>F_SETFL</c> can't (BUGS in fcntl(2)).</remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Identifies the tracer.</param>
/// <param name="stepper">Follows the writes.</param>
/// <param name="untraced">Handles the writes that the stepper can't follow.</param>
/// <param name="synced">Decides which files are replicated.</param>
/// <param name="report">Receives the explanation when a write can't be followed.</param>
internal sealed class SynchronousWrites(
    CallListener listener,
    ThreadStops stops,
    WriteStepper stepper,
    UntracedWrites untraced,
    SyncedFiles synced,
    Action<string> report
)
{
    private const string Untraced =
        "A call of the application failed with \"Operation not supported\". It uses a file with O_SYNC or a similar "
        + "flag, in a way that can wait for replication only if Graft traces the application. Allow ptrace for graft "
        + "run and remove GRAFT_RUN_TRACE=off, or make the application use fsync.";
    private const string Slowed =
        "The application has sent an O_SYNC or O_DSYNC descriptor over a socket, or uses one in a process that Graft "
        + "can't inspect. Graft now checks every system call, which slows down the application until it restarts. To "
        + "avoid that, make the application use fsync.";
    private const string Unfiltered =
        "A process of the application has opened a file for synchronous writes, and Graft can't add a seccomp filter "
        + "to it, usually because it has its own filter or has dropped its privileges. Graft checks every system call "
        + "of that process while the file is open, which is slow. Use --run-as, or make the application use fsync.";
    private const string HiddenFlags =
        "An openat2 call failed with \"Function not implemented\", because Graft can't inspect the process, and so "
        + "can't read the call's flags. Most programs then use openat. Otherwise, run all processes as the same user "
        + "with --run-as, or give the container the SYS_PTRACE capability.";
    private const string RefusedAttribute =
        "The application tried to make a replicated file or directory synchronous (chattr +S or +D). Its changes "
        + "couldn't wait for replication, so the call failed with \"Operation not supported\". Make the application "
        + "use fsync, or exclude the path.";

    private readonly CallerStatus _caller = new();
    private readonly CallerPath _path = new();

    // Most applications never open a synchronous descriptor, and needn't pay for any check.
    private bool _hasOpened;
    private bool _hasOpenedReplicated;
    private bool _hasWarned;

    // Whether an unreplicated file's synchronous descriptor may be in a socket, with no receiver being stepped.
    private bool _mayHaveSent;

    /// <summary>Records an open of any file. Returns true if the call has failed or will arrive again.</summary>
    internal bool TryHandleOpen(in Notification call)
    {
        int flags = OpenArguments.Read(call).Flags;
        if (flags == 0 && (SystemCall)call.Number == SystemCall.OpenAt2 && ProcessFolder.IsHidden(call.Process))
        {
            Refuse(call, Linux.NoSystemCall, HiddenFlags);
            return true;
        }

        bool isSynchronous = (flags & Linux.Synchronous) != 0;
        _hasOpened |= isSynchronous;
        return isSynchronous && (stepper.Sends.TryInstall(listener, call) || TryStepUnfiltered(call));
    }

    /// <summary>Responds to a <c>sendmsg</c> or <c>sendmmsg</c>, which arrives only if no tracer is expected.</summary>
    internal void Send(in Notification call)
    {
        if (!(_hasOpened && MaySendReplicated(call) && TryRefuseUnknown(call, Linux.Synchronous)))
        {
            listener.Continue(call.Id);
        }
    }

    /// <summary>Refuses an <c>ioctl</c> that would make a replicated file or directory synchronous.</summary>
    internal bool TryRefuseAttribute(in Notification call)
    {
        int descriptor = unchecked((int)call.Argument0);
        bool isRefused =
            SyncAttributes.AreSetBy(call)
            && ProcessFolder.TryExamine(call.Process, descriptor, out FileStatus status)
            && synced.MayBeReplicated(call.Process, descriptor, status);
        if (isRefused)
        {
            Refuse(call, Linux.NotSupported, RefusedAttribute);
        }

        return isRefused;
    }

    internal void WarnIfSlowed()
    {
        if (stepper.StepsAll && !_hasWarned)
        {
            _hasWarned = true;
            report(Slowed);
        }
    }

    /// <summary>Returns true for a synchronous write that is held, has failed, or will arrive again.</summary>
    /// <param name="call">Any call on a descriptor.</param>
    /// <param name="status">The descriptor's status, if it can be examined.</param>
    internal bool TryHandleWrite(in Notification call, FileStatus? status)
    {
        if (!(_hasOpened || (SystemCall)call.Number == SystemCall.WriteVectorAt2) || stepper.IsStepped(call.Process))
        {
            return false;
        }

        bool isSynchronous = WriteStepper.IsSynchronousWrite(call, out int descriptor);
        bool mustWait = status is { } known
            ? isSynchronous && synced.MayBeReplicated(call.Process, descriptor, known)
            : (isSynchronous || (_hasOpened && TrackedDescriptors.ReportsAllWrites(descriptor)))
                && ProcessFolder.IsHidden(call.Process);
        if (
            mustWait
            && !stepper.TryStepCall(listener, call)
            && !(status is { } file && untraced.TryHold(call, descriptor, file))
        )
        {
            Refuse(call);
        }

        return mustWait;
    }

    /// <summary>Responds to <c>pidfd_getfd</c>, which copies a descriptor from another process.</summary>
    internal void Transfer(in Notification call)
    {
        if (!(_hasOpened && TryRefuseUntracked(call, Linux.Synchronous)))
        {
            listener.Continue(call.Id);
        }
    }

    /// <summary>Follows or refuses a call that may create an untracked descriptor of a replicated file.</summary>
    internal bool TryRefuseUntracked(in Notification call, int flags) =>
        (flags & Linux.Synchronous) != 0 && TryRefuse(call, call.Process, opener: call.Process);

    /// <summary>Follows or refuses a call after which any process may have a descriptor with these flags.</summary>
    internal bool TryRefuseUnknown(in Notification call, int flags)
    {
        bool isRefused = TryRefuseUntracked(call, flags);
        if (!isRefused && (flags & Linux.Synchronous) != 0)
        {
            stepper.StepAll();
        }

        return isRefused;
    }

    /// <summary>Follows or refuses an open by an unreplicated path, if the file may have a replicated one.</summary>
    internal bool TryRefuseOutsideOpen(in Notification call, CallerPath path, int flags) =>
        (flags & Linux.Synchronous) != 0
        && synced.MayBeReplicated(call.Process, path.Real, path.Status)
        && TryRefuseUntracked(call, flags);

    /// <summary>Follows the writers of a file or directory that gets a replicated name, or refuses the call.</summary>
    internal bool TryRefuseIncoming(in Notification call, FileIdentity file, ReadOnlySpan<byte> path)
    {
        if (!_hasOpened)
        {
            return false;
        }

        byte[] prefix = [.. path, (byte)'/'];
        var tree = new ProcessTree();
        tree.Read();
        List<int> processes = [.. tree.Processes.Where(tree.IsDescendant)];

        // The second search finds a descriptor that was received after the first.
        return TryRefuseHolders(call)
            || (
                _mayHaveSent
                && (processes.Exists(IsReceiving) ? TryRefuseUnknown(call, Linux.Synchronous) : TryRefuseHolders(call))
            );

        bool TryRefuseHolders(Notification held) =>
            processes.Exists(process =>
                stepper.ListUnwatched(process).Exists(descriptor => IsIncoming(process, descriptor))
                && TryRefuse(held, process, opener: null)
            );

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

    private static bool IsReceiving(int process) =>
        ProcessFolder.ListNumbers(process, "/fd"u8).Exists(each => ProcessFolder.HasQueuedDescriptors(process, each));

    private bool MaySendReplicated(in Notification call)
    {
        int thread = call.Process;
        bool isHidden = ProcessFolder.IsHidden(thread);
        List<int> sent = SentDescriptors.List(call).FindAll(each => WriteStepper.IsSynchronousFile(thread, each));
        _mayHaveSent |= isHidden || sent.Count > 0;
        return (isHidden && _hasOpenedReplicated)
            || sent.Exists(each =>
                ProcessFolder.TryExamine(thread, each, out FileStatus file)
                && synced.MayBeReplicated(thread, each, file)
            );
    }

    // Steps the opener of a replicated file if its sends aren't intercepted. Returns true if the call has failed or
    // will arrive again.
    private bool TryStepUnfiltered(in Notification call)
    {
        bool isReplicated =
            _path.Resolve(call.Process, OpenArguments.Read(call)) switch
            {
                PathOutcome.Exists => _path.Status.Kind == FileKind.Regular,
                var outcome => outcome == PathOutcome.Missing,
            } && synced.MayBeReplicated(call.Process, _path.Real, _path.Status);
        _hasOpenedReplicated |= isReplicated;
        if (stepper.Sends.Covers(call.Process) || !_caller.TryRead(call.Process))
        {
            return false;
        }

        if (!isReplicated)
        {
            _mayHaveSent = true;
            return false;
        }

        if (_caller.Tracer != stops.Tracer)
        {
            Refuse(call);
            return true;
        }

        // The pending stop could make the kernel discard the response, after the supervisor has created the file.
        bool mustStop = !stepper.IsStepped(call.Process);
        report(Unfiltered);
        stepper.StepProcess(_caller.Process, call.Process);
        return mustStop && stops.TryRestart(listener, call);
    }

    // Steps a thread's process if it is traced.
    private bool TryRefuse(in Notification call, int thread, int? opener)
    {
        if (!_caller.TryRead(thread))
        {
            return false;
        }

        if (_caller.Tracer == stops.Tracer)
        {
            stepper.StepProcess(_caller.Process, opener);
            return false;
        }

        Refuse(call);
        return true;
    }

    private void Refuse(in Notification call, int error = Linux.NotSupported, string explanation = Untraced)
    {
        if (listener.Finish(call.Id, error))
        {
            report(explanation);
        }
    }
}
