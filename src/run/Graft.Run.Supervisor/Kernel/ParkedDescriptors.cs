namespace Graft.Run.Supervisor;

/// <summary>Keeps closed descriptors of a main file open while their process has another one for that file.</summary>
/// <remarks>
/// A close releases all of the process's locks on the file (fcntl(2)), and SQLite lets other connections take locks
/// once it has decided to close (unixClose in os_unix.c). An intercepted close is late, and would release those locks.
/// The last close is safe, because a new connection needs the mutex that SQLite holds meanwhile.
/// </remarks>
/// <param name="limits">Raises the limit for open files.</param>
/// <param name="placeholder">The file that replaces the parked descriptors.</param>
internal sealed class ParkedDescriptors(OpenFileLimits limits, Placeholder placeholder)
{
    // SQLite sets none of O_APPEND, O_NONBLOCK and O_DIRECT.
    private const int ForeignFlags = Linux.Append | Linux.DoNotWait | 0x4000;
    private const int ComparedFlags = 3 | Linux.DoNotFollow | Linux.CloseOnExecute | Linux.Synchronous | ForeignFlags;

    private readonly List<Parked> _parked = [];

    /// <summary>Returns true if the close must not reach the kernel. Otherwise closes the file's parked ones.</summary>
    /// <param name="call">The close.</param>
    /// <param name="process">The caller's process.</param>
    /// <param name="file">The main file.</param>
    /// <param name="isPromoted">Whether the file is known to be a database.</param>
    /// <param name="isAlone">Whether the caller is the only thread.</param>
    internal bool TryPark(in Notification call, int process, FileIdentity file, bool isPromoted, bool isAlone)
    {
        (int thread, int number) = (call.Process, unchecked((int)call.Argument0));
        Forget(process, number);
        Parked[] own = List(process, thread);
        if (isAlone && own.Length == 0)
        {
            return false;
        }

        ILookup<FileIdentity, int> used = ListUsed(thread, [number, .. own.Select(static each => each.Number)]);
        bool isUndecided = !isPromoted && Examine(thread, number).Length == 0;
        bool isParked =
            ProcessFolder.TryReadPosition(thread, number, out long position, out int flags)
            && used.Contains(file)
            && (isPromoted || isUndecided || HasHeader(thread, number))
            && (flags & ForeignFlags) == 0
            && !ProcessFolder.HasLock(thread, number)
            && !used[file].Any(other => IsDuplicate(thread, number, other));

        // Another file's last descriptor may have been closed unseen, but a thread could open and lock that file now.
        _ = Release(
            call.Id,
            own.Where(each =>
                each.File == file
                    ? !isParked
                    : !used.Contains(each.File) && (isAlone || Examine(thread, each.Number).LinkCount == 0)
            )
        );
        if (!isParked)
        {
            return false;
        }

        // Code other than SQLite may depend on the position after an open.
        bool isReusable = position == 0 || TrySeek(process, number, file, SeekOrigin.Current);
        var parked = new Parked(process, number, file, flags & ComparedFlags, HasMoved: position != 0);
        _parked.Add(parked);

        // An empty file may be an ordinary one, so it needs another descriptor whose close will be intercepted.
        if (!isReusable || (isUndecided && !used[file].Any(WatchedDescriptors.Contains)))
        {
            _ = TryReleaseUnlocked(call.Id, thread, parked, used[file]);
        }

        return true;
    }

    /// <summary>Frees the numbers of one file, preferably one whose last descriptor was closed unseen.</summary>
    internal bool TryReclaim(ulong call, int process, int thread)
    {
        Parked[] own = List(process, thread);
        ILookup<FileIdentity, int> used = ListUsed(thread, [.. own.Select(static each => each.Number)]);
        return own.DistinctBy(static each => each.File)
            .OrderBy(each => used.Contains(each.File))
            .Any(each => TryReleaseUnlocked(call, thread, each, used[each.File]));
    }

    /// <summary>Returns a parked descriptor that can be the result of an open, or null.</summary>
    internal int? Find(int process, int thread, FileIdentity file, int flags, HashSet<int> closing) =>
        _parked
            .Find(each =>
                each.IsOf(process, file)
                && each.Flags == (flags & ComparedFlags)
                && !closing.Contains(each.Number)
                && Has(thread, each.Number, file)
                && (!each.HasMoved || TrySeek(process, each.Number, file, SeekOrigin.Begin))
            )
            ?.Number;

    /// <summary>Counts the parked descriptors through which a file could be written.</summary>
    internal int CountWritable(FileIdentity file) =>
        _parked.Count(each =>
            each.File == file && (each.Flags & Linux.ReadWrite) != 0 && Has(each.Process, each.Number, file)
        );

    /// <summary>Records that a number is about to be closed or used.</summary>
    internal void Forget(int process, int number) =>
        _parked.RemoveAll(each => each.Process == process && each.Number == number);

    private Parked[] List(int process, int thread)
    {
        _parked.RemoveAll(each => !Has(each.Process == process ? thread : each.Process, each.Number, each.File));
        return [.. _parked.Where(each => each.Process == process)];
    }

    // Closes a file's parked descriptors unless the process has a lock on the file.
    private bool TryReleaseUnlocked(ulong call, int thread, Parked parked, IEnumerable<int> used)
    {
        // A fence would make a running transaction's commit fail.
        if (used.Any(each => ProcessFolder.HasLock(thread, each)))
        {
            return false;
        }

        // The file may have become read-only since the application opened it.
        int copy = ProcessFolder.Reopen(thread, parked.Number, Linux.ReadWrite);
        using var fence = new LockFence(copy >= 0 ? copy : Linux.Duplicate(parked.Process, parked.Number, parked.File));
        return fence.IsSet
            && !(
                fence.HasReaders
                && ListUsed(thread, [parked.Number])[parked.File].Any(each => ProcessFolder.HasLock(thread, each))
            )
            && Release(call, _parked.FindAll(each => each.IsOf(parked.Process, parked.File)));
    }

    // Returns whether any descriptor was closed.
    private bool Release(ulong call, IEnumerable<Parked> released)
    {
        bool isAnyClosed = false;
        foreach (Parked each in released)
        {
            using IDisposable? raised = limits.Allow(each.Process, each.Number);
            isAnyClosed |= placeholder.TryInstall(call, each.Number) && _parked.Remove(each);
        }

        return isAnyClosed;
    }

    private static ILookup<FileIdentity, int> ListUsed(int thread, int[] excluded) =>
        ProcessFolder.ListNumbers(thread, "/fd"u8).Except(excluded).ToLookup(each => Examine(thread, each).Identity);

    private static bool Has(int thread, int number, FileIdentity file) => Examine(thread, number).Identity == file;

    private static FileStatus Examine(int thread, int number) =>
        ProcessFolder.TryExamine(thread, number, out FileStatus status) ? status : default;

    // The type 0 is KCMP_FILE (kcmp(2)).
    private static bool IsDuplicate(int thread, int number, int other) =>
        Linux.Call(SystemCall.CompareResources, thread, thread, 0, number, other) == 0;

    // Seeks by zero bytes. From the current position, that only shows whether a descriptor can be rewound.
    private static bool TrySeek(int process, int number, FileIdentity file, SeekOrigin origin)
    {
        int copy = Linux.Duplicate(process, number, file);
        bool isDone = Linux.Call(SystemCall.Seek, copy, 0, (nint)origin) >= 0;
        Linux.Call(SystemCall.Close, copy);
        return isDone;
    }

    private static bool HasHeader(int thread, int number)
    {
        Span<byte> start = stackalloc byte[DatabaseHeader.Magic.Length];
        int copy = ProcessFolder.Reopen(thread, number, flags: 0);
        bool isRead = Linux.TryRead(copy, start, offset: 0);
        Linux.Call(SystemCall.Close, copy);
        return isRead && start.SequenceEqual(DatabaseHeader.Magic);
    }

    private sealed record Parked(int Process, int Number, FileIdentity File, int Flags, bool HasMoved)
    {
        internal bool IsOf(int process, FileIdentity file) => Process == process && File == file;
    }
}
