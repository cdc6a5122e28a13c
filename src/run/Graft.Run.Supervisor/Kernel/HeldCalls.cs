using System.Collections;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Responds to suspended calls on database files, and opens those files on the application's behalf.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Restarts calls.</param>
/// <param name="injector">Reserves descriptor numbers.</param>
/// <param name="placeholder">Keeps descriptor numbers occupied.</param>
/// <param name="limits">Raises the limit for open files.</param>
/// <param name="report">Receives the explanation when a process can't be given a descriptor.</param>
internal sealed unsafe class HeldCalls(
    CallListener listener,
    ThreadStops stops,
    CallInjector injector,
    Placeholder placeholder,
    OpenFileLimits limits,
    Action<string> report
) : IHeldCalls
{
    private const int AccessMode = 3;
    private const int AnyFree = -1;
    private const string UntracedRemedy =
        " Without tracing, a process with several threads can have about 380 database files open. That includes "
        + "closed files that Graft keeps open to preserve SQLite's locks. Run with tracing to remove this limit. "
        + "If ptrace is forbidden and the process has fewer files, set GRAFT_RUN_TRACE=off.";

    private readonly CallerStatus _own = CallerStatus.OfSupervisor();
    private readonly CallerStatus _caller = new();
    private readonly byte[] _path = new byte[CallerPath.LengthMax + 16];
    private readonly BitArray _issued = new(WatchedDescriptors.End);
    private readonly FileIdentity _mounts = ProcessFolder.ReadMountNamespace(Environment.ProcessId);
    private readonly DescriptorPool _pool = new(limits, placeholder);
    private readonly RecentCloses _closes = new();
    private readonly OpenFileLimits _limits = limits;
    private readonly SpareDescriptors _spares = new(listener, stops, placeholder);
    private readonly ParkedDescriptors _parked = new(limits, placeholder);
    private readonly HashSet<(int Process, int Number)> _targets = [];

    // The descriptors of WALs and journals, until their first sync.
    private readonly HashSet<(int Process, int Descriptor)> _unsynced = [];
    private int _pruneAt;

    /// <summary>
    /// Whether main files get odd numbers if possible, and sidecars even ones. The filter then intercepts every write
    /// to a main file, which may turn out to be an ordinary file.
    /// </summary>
    internal bool TracksWrites { get; init; }

    /// <summary>The latest watched or tracked descriptor, and the process that received it.</summary>
    internal (int Process, int Descriptor) LastInstalled { get; private set; }

    // Whether a free number stays free, because only the suspended caller uses its descriptor table.
    private bool IsCallerAlone =>
        _caller.Threads == 1 && !(injector.HasSharedTables && (IsCallerTraced || _pool.IsFilled(_caller.Process)));

    private bool IsCallerTraced => _caller.Tracer == stops.Tracer;

    public bool IsHeld(in HeldCall call) => listener.IsHeld(call.Id);

    public bool TryRead(in HeldCall call, Span<byte> bytes) =>
        call.Vectors == 0
            ? CallListener.TryReadMemory(call.Process, call.Address, bytes)
            : listener.TryGather(call.Process, call.Address, call.Vectors, bytes);

    public bool Continue(in HeldCall call) => listener.Continue(call.Id);

    public void Complete(in HeldCall call, long result) =>
        _ = result < 0 ? listener.Finish(call.Id, (int)-result) : listener.Return(call.Id, result);

    public bool TryOpenWatched(in HeldCall call, ReadOnlySpan<byte> path, out FileIdentity file)
    {
        // SQLite never opens a file write-only or for appending, but applications do so to make sure that the file
        // exists. They get a read-only descriptor, unless they may be about to overwrite the main file. O_NONBLOCK
        // identifies touch, which duplicates its descriptor and so can't use a watched one.
        bool mayOverwrite =
            call.Role == FileRole.Main
            && (call.Flags & (AccessMode | Linux.Append | Linux.DoNotWait)) == Linux.WriteOnly;
        bool isWritable = mayOverwrite || (call.Flags & (AccessMode | Linux.Append)) == Linux.ReadWrite;
        int flags = isWritable ? call.Flags : call.Flags & ~(AccessMode | Linux.Append);
        path.CopyTo(_path);
        _path[path.Length] = 0;
        file = default;
        bool isAlive = _caller.TryRead(call.Process);
        if ((isAlive && isWritable ? FindWatched(call) : 0) is not { } target)
        {
            return false;
        }

        int source = isAlive ? OpenAsCaller(flags, call.Mode) : -Linux.InputOutput;
        int error = -source;
        if (source >= 0)
        {
            file = Linux.Examine(source).Identity;
            if (isWritable && call.Role == FileRole.Wal)
            {
                OpenMark.Set(source);
            }

            error =
                isWritable && FindParked(call.Process, file, flags) is { } parked ? ReturnParked(call, parked)
                : isWritable ? ReturnWatched(call, source, target, path)
                : listener.AddDescriptor(call.Id, source, 0, call.Flags, isResponse: true);
            Linux.Call(SystemCall.Close, source);
        }

        if (error != 0)
        {
            listener.Finish(call.Id, error);
        }

        return error == 0;
    }

    /// <summary>
    /// Must precede <see cref="TryOpenWatched"/>. Returns true if the open will arrive again, with a reserved number.
    /// </summary>
    internal bool TryReserveWatched(Notification call, FileRole role)
    {
        if (role == FileRole.Shared)
        {
            return false;
        }

        var choice = new DescriptorReservation.Choice(IsWatched: true, isExcluded =>
            role == FileRole.Main
                ? WatchedDescriptors.FindFree(call.Process, PrefersOdd(role), isExcluded)
                : WatchedDescriptors.FindForSidecar(call.Process, PrefersOdd(role), isExcluded)
        );
        switch (injector.Find(call.Process))
        {
            case DescriptorReservation { IsWatched: true }:
                return false;
            case DescriptorReservation reservation:
                // The path led to an ordinary file when the call first arrived.
                reservation.Restart(listener, call.Id, choice);
                return true;
            default:
                return _caller.TryRead(call.Process)
                    && !IsCallerAlone
                    && FindSpare(call.Process, role) is null
                    && TryReserve(call, choice);
        }
    }

    /// <summary>Responds to a call that may create a thread.</summary>
    internal void Clone(in Notification call)
    {
        if (_caller.TryRead(call.Process) && !IsCallerTraced)
        {
            bool wasAlone = IsCallerAlone;
            if (injector.OnClone(call) && wasAlone)
            {
                _pool.Fill(call, _caller.Process);
            }
        }

        listener.Continue(call.Id);
    }

    /// <summary>Responds to the close of a main file, if its descriptor must stay open.</summary>
    internal bool TryPark(in Notification call, FileIdentity file, bool isPromoted)
    {
        bool isParked =
            _caller.TryRead(call.Process) && _parked.TryPark(call, _caller.Process, file, isPromoted, IsCallerAlone);
        if (isParked)
        {
            FinishClose(call);
        }

        return isParked;
    }

    /// <summary>Counts the run's connections that can write to a main file.</summary>
    internal int CountOpen(FileIdentity file) => WatchedDescriptors.CountInRun(file) - _parked.CountWritable(file);

    /// <summary>Responds to a close of a watched number, which may become a spare if it is a sidecar's.</summary>
    internal void Close(in Notification call, bool isSidecar)
    {
        int number = unchecked((int)call.Argument0);
        if ((WasIssued(number) || _pool.IsUsed) && _caller.TryRead(call.Process))
        {
            _spares.Forget(_caller.Process, number);
            _unsynced.Remove((_caller.Process, number));
            if (
                !IsCallerAlone
                && (
                    IsCallerTraced
                        ? isSidecar && _spares.TryKeep(call, _caller.Process, number)
                        : _pool.TryKeep(call, _caller.Process, number) && FinishClose(call)
                )
            )
            {
                return;
            }
        }

        listener.Continue(call.Id);
    }

    /// <summary>Records a sync of a watched descriptor, and returns true if it is known to be the first.</summary>
    internal bool TakeFirstSync(int thread, int descriptor) =>
        _unsynced.Count > 0 && _caller.TryRead(thread) && _unsynced.Remove((_caller.Process, descriptor));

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
            || TakeTracked(call, mayOverwriteLarge, open.Flags, out outcome) is not (> 0 and int target)
            || OpenAsCaller(open.Flags, open.Mode) is not (>= 0 and int source)
        )
        {
            return outcome;
        }

        file = Linux.Examine(source);
        int error = Install(new HeldCall(call.Id, call.Process, default, default, Flags: open.Flags), source, target);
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
    internal InstallOutcome DuplicateTracked(in Notification call, FileIdentity file, int status)
    {
        bool isControl = (SystemCall)call.Number == SystemCall.FileControl;
        bool isHigh = unchecked((int)call.Argument0) >= TrackedDescriptors.SelectEnd;
        if (
            TakeTracked(call, isHigh, status, out InstallOutcome outcome) is not (> 0 and int target)
            || (isControl && unchecked((uint)call.Argument2) > target)
        )
        {
            return outcome;
        }

        int source = Linux.Duplicate(_caller.Process, unchecked((int)call.Argument0), file);
        int flags = isControl && unchecked((int)call.Argument1) != 0 ? Linux.CloseOnExecute : 0;
        bool isInstalled =
            source >= 0
            && Install(new HeldCall(call.Id, call.Process, default, default, Flags: flags), source, target) == 0;
        Linux.Call(SystemCall.Close, source);
        return isInstalled ? InstallOutcome.Installed : InstallOutcome.Declined;
    }

    /// <summary>Returns whether any process has ever received a database's file under this number.</summary>
    internal bool WasIssued(int descriptor) => descriptor is >= 0 and < WatchedDescriptors.End && _issued[descriptor];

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

    private bool FinishClose(in Notification call)
    {
        _closes.Add(_caller.Process, call.Process, unchecked((int)call.Argument0));
        return listener.Finish(call.Id, 0);
    }

    private int ReturnParked(in HeldCall call, int number)
    {
        if (!listener.Return(call.Id, number))
        {
            return Linux.NoEntry;
        }

        LastInstalled = (_caller.Process, number);
        _parked.Forget(_caller.Process, number);
        return 0;
    }

    // Returns 0 or an errno value. There is no fallback to an unwatched descriptor, whose commits would be lost.
    private int ReturnWatched(in HeldCall call, int source, int target, ReadOnlySpan<byte> path)
    {
        int error = InstallWatched(call, source, target);
        if (error != Linux.BadDescriptor)
        {
            return error;
        }

        if (IsHeld(call))
        {
            report(
                $"The application could not open {Encoding.UTF8.GetString(path)}, because Graft found no usable "
                    + "descriptor number below the process's hard limit for open files. Raise the limit to 65536 "
                    + "(ulimit -n, or LimitNOFILE in systemd)."
                    + (IsCallerTraced ? "" : UntracedRemedy)
            );
        }

        return Linux.TooManyFiles;
    }

    // Returns null if the call will arrive again, because its spare is no longer available.
    private int? FindWatched(in HeldCall call)
    {
        bool? isOdd = PrefersOdd(call.Role);
        if ((FindReserved(call.Process) ?? FindSpare(call.Process, call.Role)) is { } occupied)
        {
            return occupied;
        }

        if (!IsCallerTraced)
        {
            // A process that is alone may have inherited placeholders instead of free numbers.
            int pooled = _pool.IsUsed ? FindPooled(call.Process, isOdd) : 0;
            while (
                pooled == 0
                && !IsCallerAlone
                && (
                    _parked.TryReclaim(call.Id, _caller.Process, call.Process) || _closes.TryForgetIdle(_caller.Process)
                )
            )
            {
                pooled = FindPooled(call.Process, isOdd);
            }

            return pooled == 0 && IsCallerAlone ? AnyFree : pooled;
        }

        return IsCallerAlone ? AnyFree
            : stops.TryRestart(listener, new Notification { Id = call.Id, Process = call.Process }) ? null
            : 0;
    }

    private int? FindSpare(int thread, FileRole role) =>
        role == FileRole.Main ? null : _spares.Find(_caller.Process, thread);

    private int FindPooled(int thread, bool? isOdd) => _pool.Find(thread, isOdd, ListClosing(thread));

    private int? FindParked(int thread, FileIdentity file, int flags) =>
        _parked.Find(_caller.Process, thread, file, flags, ListClosing(thread));

    private HashSet<int> ListClosing(int thread) =>
        _closes.List(injector.HasSharedTables ? null : _caller.Process, thread);

    private int InstallWatched(in HeldCall call, int source, int target)
    {
        target = target == AnyFree ? WatchedDescriptors.FindFree(call.Process, PrefersOdd(call.Role)) : target;
        if (!WatchedDescriptors.Contains(target))
        {
            return Linux.BadDescriptor;
        }

        if (_unsynced.Count > _pruneAt)
        {
            _unsynced.RemoveWhere(static each => WatchedDescriptors.IsFree(each.Process, each.Descriptor));
            _pruneAt = (2 * _unsynced.Count) + 64;
        }

        if (call.Role != FileRole.Main)
        {
            _unsynced.Add((_caller.Process, target));
        }

        _issued[target] = true;
        _spares.Forget(_caller.Process, target);
        return Install(call, source, target);
    }

    private bool? PrefersOdd(FileRole role) => TracksWrites ? role == FileRole.Main : null;

    private int? FindReserved(int thread) => (injector.Find(thread) as DescriptorReservation)?.Number;

    private bool TryReserve(in Notification call, DescriptorReservation.Choice choice) =>
        injector.TryRequest(
            listener,
            call,
            new DescriptorReservation(call.Process, _caller.Process, _limits, _targets, choice)
        );

    // Returns a number that no other thread can take. Otherwise returns 0, and the outcome for the call.
    private int TakeTracked(Notification call, bool mayExceedSelect, int flags, out InstallOutcome outcome)
    {
        outcome = InstallOutcome.Declined;
        if (!_caller.TryRead(call.Process))
        {
            return 0;
        }

        if (FindReserved(call.Process) is { } reserved)
        {
            return TrackedDescriptors.ReportsAllWrites(reserved) ? reserved : 0;
        }

        // Without the tracer, a synchronous write can wait only if it is intercepted.
        if ((flags & Linux.Synchronous) != 0 && !IsCallerTraced && !IsCallerAlone)
        {
            int pooled = FindPooled(call.Process, isOdd: true);
            return TrackedDescriptors.ReportsAllWrites(pooled) ? pooled : 0;
        }

        int free = Choose(null);
        if (free == 0 || IsCallerAlone)
        {
            return free;
        }

        outcome = TryReserve(call, new(IsWatched: false, isExcluded => isExcluded(free) ? Choose(isExcluded) : free))
            ? InstallOutcome.Restarted
            : outcome;
        return 0;

        int Choose(Predicate<int>? isExcluded) =>
            TrackedDescriptors.FindFree(call.Process, call.Id, mayExceedSelect, isExcluded);
    }

    private int Install(in HeldCall call, int source, int target)
    {
        LastInstalled = (_caller.Process, target);
        _parked.Forget(_caller.Process, target);
        int error = listener.AddDescriptor(call.Id, source, target, call.Flags, isResponse: true);
        if (error != Linux.BadDescriptor)
        {
            return error;
        }

        // The number is above the soft limit, which must be restored before the caller continues.
        using (_limits.Allow(_caller.Process, target))
        {
            error = listener.AddDescriptor(call.Id, source, target, call.Flags, isResponse: false);
        }

        if (error == 0)
        {
            listener.Return(call.Id, target);
        }

        return error;
    }
}
