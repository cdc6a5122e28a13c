using System.Collections;
using System.Text;

namespace Graft.Supervisor;

/// <summary>Responds to suspended calls on database files, and opens those files on the application's behalf.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="report">Receives the explanation when a process can't be given a descriptor.</param>
internal sealed unsafe class HeldCalls(CallListener listener, Action<string> report) : IHeldCalls
{
    private const int AccessMode = 3;

    private readonly CallerStatus _own = CallerStatus.OfSupervisor();
    private readonly CallerStatus _caller = new();
    private readonly byte[] _path = new byte[CallerPath.LengthMax + 16];
    private readonly BitArray _issued = new(WatchedDescriptors.End);
    private readonly FileIdentity _mounts = ProcessFolder.ReadMountNamespace(Environment.ProcessId);

    /// <summary>
    /// Whether main files get odd numbers if possible, and sidecars even ones. The filter then intercepts every write
    /// to a main file, which may turn out to be an ordinary file.
    /// </summary>
    internal bool TracksWrites { get; init; }

    /// <summary>The latest watched or tracked descriptor, and the process that received it.</summary>
    internal (int Process, int Descriptor) LastInstalled { get; private set; }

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
        int source = _caller.TryRead(call.Process) ? OpenAsCaller(flags, call.Mode) : -Linux.InputOutput;
        int error = -source;
        if (source >= 0)
        {
            file = Linux.Examine(source).Identity;
            if (isWritable && call.Role == FileRole.Wal)
            {
                OpenMark.Set(source);
            }

            error = isWritable
                ? ReturnWatched(call, source, path)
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
    /// Completes an open of an ordinary file with one of the <see cref="TrackedDescriptors"/>. After any failure, this
    /// method returns false and leaves the call to the kernel.
    /// </summary>
    internal bool TryOpenTracked(in Notification call, CallerPath path, in OpenArguments open, out FileStatus file)
    {
        path.Real.CopyTo(_path);
        _path[path.Real.Length] = 0;
        file = default;
        bool mayOverwriteLarge =
            path.Status.Length >= TrackedDescriptors.LargeBytes && (open.Flags & (Linux.Append | Linux.Truncate)) == 0;
        if (
            ProcessFolder.ReadMountNamespace(call.Process) != _mounts
            || !_caller.TryRead(call.Process)
            || !TrackedDescriptors.TryFindFree(call.Process, call.Id, mayOverwriteLarge, out int target)
            || OpenAsCaller(open.Flags, open.Mode) is not (>= 0 and int source)
        )
        {
            return false;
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

        return error == 0;
    }

    /// <summary>
    /// Completes <c>dup</c> or <c>F_DUPFD</c> with one of the <see cref="TrackedDescriptors"/>, or returns false. A
    /// container may forbid the necessary pidfd_getfd(2).
    /// </summary>
    internal bool TryDuplicateTracked(in Notification call, FileIdentity file)
    {
        bool isControl = (SystemCall)call.Number == SystemCall.FileControl;
        bool isHigh = unchecked((int)call.Argument0) >= TrackedDescriptors.SelectEnd;
        if (
            !_caller.TryRead(call.Process)
            || !TrackedDescriptors.TryFindFree(call.Process, call.Id, isHigh, out int target)
            || (isControl && unchecked((uint)call.Argument2) > target)
        )
        {
            return false;
        }

        nint process = Linux.Call(SystemCall.OpenProcess, _caller.Process);
        int source = (int)Linux.Call(SystemCall.GetDescriptor, process, unchecked((int)call.Argument0));
        int flags = isControl && unchecked((int)call.Argument1) != 0 ? Linux.CloseOnExecute : 0;
        bool isInstalled =
            source >= 0
            && Linux.Examine(source).Identity == file
            && Install(new HeldCall(call.Id, call.Process, default, default, Flags: flags), source, target) == 0;
        Linux.Call(SystemCall.Close, source);
        Linux.Call(SystemCall.Close, process);
        return isInstalled;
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

    // Returns 0 or an errno value. There is no fallback to an unwatched descriptor, whose commits would be lost.
    private int ReturnWatched(in HeldCall call, int source, ReadOnlySpan<byte> path)
    {
        int error = InstallWatched(call, source, TracksWrites ? call.Role == FileRole.Main : null);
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
            );
        }

        return Linux.TooManyFiles;
    }

    private int InstallWatched(in HeldCall call, int source, bool? isOdd)
    {
        if (!WatchedDescriptors.TryFindFree(call.Process, isOdd, out int target))
        {
            return Linux.BadDescriptor;
        }

        _issued[target] = true;
        return Install(call, source, target);
    }

    private int Install(in HeldCall call, int source, int target)
    {
        LastInstalled = (_caller.Process, target);
        int error = listener.AddDescriptor(call.Id, source, target, call.Flags, isResponse: true);
        return error == Linux.BadDescriptor ? ReturnAboveLimit(call, source, target) : error;
    }

    // The soft limit for open files applies only when a descriptor is created. Raise the limit for that moment, and
    // restore it before the caller continues.
    private int ReturnAboveLimit(in HeldCall call, int source, int target)
    {
        const int OpenFiles = 7;
        ulong* before = stackalloc ulong[2];
        ulong* raised = stackalloc ulong[2];
        if (Linux.Call(SystemCall.Limit, call.Process, OpenFiles, 0, (nint)before) != 0)
        {
            return Linux.BadDescriptor;
        }

        raised[0] = (ulong)target + 1;
        raised[1] = Math.Max(raised[0], before[1]);
        if (Linux.Call(SystemCall.Limit, call.Process, OpenFiles, (nint)raised) != 0)
        {
            return Linux.BadDescriptor;
        }

        int error = listener.AddDescriptor(call.Id, source, target, call.Flags, isResponse: false);
        Linux.Call(SystemCall.Limit, call.Process, OpenFiles, (nint)before);
        if (error == 0)
        {
            listener.Return(call.Id, target);
        }

        return error;
    }
}
