namespace Graft.Run.Supervisor;

/// <summary>Responds to suspended calls on database files, and opens those files on the application's behalf.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Identifies the tracer.</param>
/// <param name="injector">Reserves tracked descriptor numbers.</param>
internal sealed unsafe class HeldCalls(CallListener listener, ThreadStops stops, CallInjector injector) : IHeldCalls
{
    private const int AccessMode = 3;

    private readonly CallerStatus _own = CallerStatus.OfSupervisor();
    private readonly CallerStatus _caller = new();
    private readonly byte[] _path = new byte[CallerPath.LengthMax + 16];
    private readonly FileIdentity _mounts = ProcessFolder.ReadMountNamespace(Environment.ProcessId);
    private readonly HashSet<(int Process, int Number)> _targets = [];

    // The descriptors of WALs and journals, until their first sync.
    private readonly HashSet<(int Process, int Descriptor)> _unsynced = [];
    private int _pruneAt;

    /// <summary>The latest descriptor that a process has received, and that process.</summary>
    internal (int Process, int Descriptor) LastInstalled { get; private set; }

    // Whether a free number stays free, because only the suspended caller uses its descriptor table.
    private bool IsCallerAlone => _caller.Threads == 1 && !injector.HasSharedTables;

    public bool IsHeld(in HeldCall call) => listener.IsHeld(call.Id);

    public int FindProcess(in HeldCall call) => _caller.TryRead(call.Process) ? _caller.Process : 0;

    public bool TryRead(in HeldCall call, Span<byte> bytes) =>
        call.Vectors == 0
            ? CallListener.TryReadMemory(call.Process, call.Address, bytes)
            : listener.TryGather(call.Process, call.Address, call.Vectors, bytes);

    public bool Continue(in HeldCall call) => listener.Continue(call.Id);

    public void Complete(in HeldCall call, long result) =>
        _ = result < 0 ? listener.Finish(call.Id, (int)-result) : listener.Return(call.Id, result);

    public bool TryOpen(in HeldCall call, ReadOnlySpan<byte> path, out FileIdentity file)
    {
        // SQLite never opens a file write-only or for appending, but applications do so to make sure that the file
        // exists. They get a read-only descriptor, unless they may be about to overwrite the main file.
        int access = call.Flags & (AccessMode | Linux.Append);
        bool isWritable = access == Linux.ReadWrite || (access == Linux.WriteOnly && call.Role == FileRole.Main);
        int flags = isWritable ? call.Flags | DatabaseDescriptors.Mark : call.Flags & ~(AccessMode | Linux.Append);
        path.CopyTo(_path);
        _path[path.Length] = 0;
        file = default;
        int source = _caller.TryRead(call.Process) ? OpenAsCaller(flags, call.Mode) : -Linux.InputOutput;
        int error = -source;
        if (source >= 0)
        {
            file = Linux.Examine(source).Identity;
            if (isWritable && call.Role == FileRole.Wal)
            {
                OpenMark.Set(source);
            }

            // Without a target, the kernel chooses the lowest free number, so no descriptor is replaced.
            bool isTracked = call.TrackedNumber != 0 && Install(call.Id, source, call.TrackedNumber, call.Flags) == 0;
            error = isTracked ? 0 : Install(call.Id, source, 0, call.Flags);
            Linux.Call(SystemCall.Close, source);
        }

        if (error != 0)
        {
            listener.Finish(call.Id, error);
        }
        else if (call.Role != FileRole.Main)
        {
            AddUnsynced(LastInstalled);
        }

        return error == 0;
    }

    /// <summary>Responds to a call that may create a process with the caller's descriptor table.</summary>
    internal void Clone(in Notification call)
    {
        injector.OnClone(call);
        listener.Continue(call.Id);
    }

    /// <summary>Records a sync of a WAL or journal, and returns true if it is known to be the first.</summary>
    internal bool TakeFirstSync(int thread, int descriptor) =>
        _unsynced.Count > 0 && _caller.TryRead(thread) && _unsynced.Remove((_caller.Process, descriptor));

    /// <summary>
    /// Finds one of the <see cref="TrackedDescriptors"/> for the current call, or 0. Returns false if the call will
    /// arrive again, with a reserved number.
    /// </summary>
    internal bool TryTakeTracked(in Notification call, out int number)
    {
        number = TakeTracked(call, mayExceedSelect: false, out InstallOutcome outcome);
        return outcome != InstallOutcome.Restarted;
    }

    /// <summary>Completes an open of an ordinary file with one of the <see cref="TrackedDescriptors"/>.</summary>
    internal InstallOutcome OpenTracked(
        in Notification call,
        CallerPath path,
        in OpenArguments open,
        out FileStatus file
    )
    {
        path.Real.CopyTo(_path);
        _path[path.Real.Length] = 0;
        file = default;
        bool mayOverwriteLarge =
            path.Status.Length >= TrackedDescriptors.LargeBytes && (open.Flags & (Linux.Append | Linux.Truncate)) == 0;
        InstallOutcome outcome = InstallOutcome.Declined;
        if (
            ProcessFolder.ReadMountNamespace(call.Process) != _mounts
            || TakeTracked(call, mayOverwriteLarge, out outcome) is not (> 0 and int target)
            || OpenAsCaller(open.Flags, open.Mode) is not (>= 0 and int source)
        )
        {
            return outcome;
        }

        file = Linux.Examine(source);
        int error = Install(call.Id, source, target, open.Flags);
        Linux.Call(SystemCall.Close, source);
        if (error != 0 && (open.Flags & Linux.CreateNew) == Linux.CreateNew)
        {
            // The application's own call would otherwise fail with EEXIST.
            fixed (byte* created = _path)
            {
                Linux.Call(SystemCall.Unlink, (nint)created);
            }
        }

        return error == 0 ? InstallOutcome.Installed : InstallOutcome.Declined;
    }

    /// <summary>Completes <c>dup</c> or <c>F_DUPFD</c> with one of the <see cref="TrackedDescriptors"/>.</summary>
    internal InstallOutcome DuplicateTracked(in Notification call, FileIdentity file)
    {
        bool isControl = (SystemCall)call.Number == SystemCall.FileControl;
        bool isHigh = unchecked((int)call.Argument0) >= TrackedDescriptors.SelectEnd;
        if (
            TakeTracked(call, isHigh, out InstallOutcome outcome) is not (> 0 and int target)
            || (isControl && unchecked((uint)call.Argument2) > target)
        )
        {
            return outcome;
        }

        int source = Linux.Duplicate(_caller.Process, unchecked((int)call.Argument0), file);
        int flags = isControl && unchecked((int)call.Argument1) != 0 ? Linux.CloseOnExecute : 0;
        bool isInstalled = source >= 0 && Install(call.Id, source, target, flags) == 0;
        Linux.Call(SystemCall.Close, source);
        return isInstalled ? InstallOutcome.Installed : InstallOutcome.Declined;
    }

    // The raw system calls change the credentials of the calling thread only.
    private static bool TryAssume(CallerStatus identity)
    {
        ReadOnlySpan<uint> groups = identity.ReadGroups();
        bool hasGroups;
        fixed (uint* start = groups)
        {
            hasGroups = Linux.Call(SystemCall.SetGroups, groups.Length, (nint)start) == 0;
        }

        // These calls report no errors, and return the previous value.
        Linux.Call(SystemCall.SetFileGroup, (nint)identity.Group);
        Linux.Call(SystemCall.SetFileUser, (nint)identity.User);
        return hasGroups
            && Linux.Call(SystemCall.SetFileGroup, -1) == (nint)identity.Group
            && Linux.Call(SystemCall.SetFileUser, -1) == (nint)identity.User;
    }

    // Returns the descriptor or a negated errno value.
    private int OpenAsCaller(int flags, int mode)
    {
        if (
            _caller.User == _own.User
            && _caller.Group == _own.Group
            && _caller.ReadGroups().SequenceEqual(_own.ReadGroups())
        )
        {
            return Open(flags, mode);
        }

        int result = TryAssume(_caller) ? Open(flags, mode) : -Linux.AccessDenied;
        TryAssume(_own);
        return result;
    }

    private int Open(int flags, int mode)
    {
        // The kernel applies the supervisor's umask, which can't be changed because all threads share it. So remove
        // the bits that only the caller masks, and afterwards add those that only the supervisor masks.
        const int ModeBits = 0xFFF;
        int callerMask = _caller.Umask;
        int ownMask = _own.Umask;
        mode &= ModeBits;
        bool needsMode =
            (flags & Linux.Create) != 0
            && (mode & ownMask & ~callerMask) != 0
            && !Linux.TryExamine(_path, isLink: true, out _);
        fixed (byte* path = _path)
        {
            int file = (int)
                Linux.Call(SystemCall.Open, (nint)path, flags | Linux.CloseOnExecute, mode & ~(callerMask & ~ownMask));
            if (file >= 0 && needsMode)
            {
                Linux.Call(SystemCall.FileMode, file, mode & ~callerMask);
            }

            return file >= 0 ? file : -Linux.Error;
        }
    }

    private void AddUnsynced((int Process, int Descriptor) sidecar)
    {
        if (_unsynced.Count > _pruneAt)
        {
            _unsynced.RemoveWhere(static each => ProcessFolder.IsFree(each.Process, each.Descriptor));
            _pruneAt = (2 * _unsynced.Count) + 64;
        }

        _unsynced.Add(sidecar);
    }

    // Returns a number that no other thread can take. Otherwise returns 0, and the outcome for the call.
    private int TakeTracked(Notification call, bool mayExceedSelect, out InstallOutcome outcome)
    {
        outcome = InstallOutcome.Declined;
        if (!_caller.TryRead(call.Process))
        {
            return 0;
        }

        if (injector.Find(call.Process) is DescriptorReservation reserved)
        {
            return reserved.Number;
        }

        // Only the tracer can reserve a number.
        int free = IsCallerAlone || _caller.Tracer == stops.Tracer ? Choose(null) : 0;
        if (free == 0 || IsCallerAlone)
        {
            return free;
        }

        var reservation = new DescriptorReservation(call.Process, _caller.Process, _targets, isExcluded =>
            isExcluded(free) ? Choose(isExcluded) : free
        );
        outcome = injector.TryRequest(listener, call, reservation) ? InstallOutcome.Restarted : outcome;
        return 0;

        int Choose(Predicate<int>? isExcluded) =>
            TrackedDescriptors.FindFree(call.Process, call.Id, mayExceedSelect, isExcluded);
    }

    // Returns 0 or an errno value.
    private int Install(ulong call, int source, int target, int flags)
    {
        int result = listener.AddDescriptor(call, source, target, flags);
        LastInstalled = (_caller.Process, result);
        return result >= 0 ? 0 : -result;
    }
}
