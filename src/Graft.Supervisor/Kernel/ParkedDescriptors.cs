namespace Graft.Supervisor;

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
    private const int ComparedFlags =
        3 | Linux.DoNotFollow | Linux.CloseOnExecute | Linux.Synchronous | Linux.Append | Linux.DoNotWait | Direct;
    private const int Direct = 0x4000;

    private readonly List<Parked> _parked = [];

    /// <summary>Returns true if the descriptor must stay open. Otherwise closes the file's parked ones.</summary>
    /// <param name="call">The close.</param>
    /// <param name="process">The caller's process.</param>
    /// <param name="file">The main file.</param>
    /// <param name="isPromoted">Whether the file is known to be a database.</param>
    /// <param name="isAlone">Whether the caller is the only thread.</param>
    internal bool TryPark(in Notification call, int process, FileIdentity file, bool isPromoted, bool isAlone)
    {
        (int thread, int number) = (call.Process, unchecked((int)call.Argument0));
        Forget(process, number);
        OnCall(thread);
        _parked.RemoveAll(each => !Has(each.Process == process ? thread : each.Process, each.Number, each.File));
        Parked[] own = [.. _parked.Where(each => each.Process == process)];
        if (isAlone && own.Length == 0)
        {
            return false;
        }

        ILookup<FileIdentity, int> used = ProcessFolder
            .ListNumbers(thread, "/fd"u8)
            .Where(other => other != number && !Array.Exists(own, each => each.Number == other))
            .ToLookup(other => Examine(thread, other).Identity);

        // An empty file may be an ordinary one, so it needs another descriptor whose close will be intercepted.
        int flags = 0;
        bool isParked =
            used.Contains(file)
            && (
                isPromoted
                || (
                    Examine(thread, number).Length == 0
                        ? used[file].Any(WatchedDescriptors.Contains)
                        : HasHeader(thread, number)
                )
            )
            && !ProcessFolder.HasLock(thread, number)
            && ProcessFolder.TryReadPosition(thread, number, out long position, out flags)
            // O_NOFOLLOW normally identifies SQLite, which doesn't depend on the position.
            && (position == 0 || TryRewind(process, number, file) || (flags & Linux.DoNotFollow) != 0);

        // Another file's last descriptor may have been closed unseen, but a thread could open and lock that file now.
        foreach (Parked each in own)
        {
            if (
                each.File == file
                    ? !isParked
                    : !used.Contains(each.File) && (isAlone || Examine(thread, each.Number).LinkCount == 0)
            )
            {
                using IDisposable? raised = limits.Allow(process, each.Number);
                _ = placeholder.TryInstall(call.Id, each.Number) && _parked.Remove(each);
            }
        }

        if (isParked)
        {
            _parked.Add(new Parked(process, number, file, flags & ComparedFlags) { Closer = thread });
        }

        return isParked;
    }

    /// <summary>Returns a parked descriptor that can be the result of an open, or null.</summary>
    internal int? Find(int process, int thread, FileIdentity file, int flags)
    {
        OnCall(thread);
        Parked? found = _parked.Find(each =>
            each.IsOf(process, file)
            && each.Flags == (flags & ComparedFlags)
            && Has(thread, each.Number, file)
            && !(each.Closer is { } closer && Has(closer, each.Number, file))
        );
        return found?.Number;
    }

    /// <summary>Counts the parked descriptors through which a file could be written.</summary>
    internal int CountWritable(FileIdentity file) =>
        _parked.Count(each =>
            each.File == file && (each.Flags & Linux.ReadWrite) != 0 && Has(each.Process, each.Number, file)
        );

    /// <summary>Records that a number is about to be closed or used.</summary>
    internal void Forget(int process, int number) =>
        _parked.RemoveAll(each => each.Process == process && each.Number == number);

    private void OnCall(int thread)
    {
        foreach (Parked each in _parked.Where(each => each.Closer == thread))
        {
            each.Closer = null;
        }
    }

    private static bool Has(int thread, int number, FileIdentity file) => Examine(thread, number).Identity == file;

    private static FileStatus Examine(int thread, int number) =>
        ProcessFolder.TryExamine(thread, number, out FileStatus status) ? status : default;

    private static bool HasHeader(int thread, int number)
    {
        Span<byte> start = stackalloc byte[DatabaseHeader.Magic.Length];
        int copy = ProcessFolder.Reopen(thread, number, flags: 0);
        bool isRead = Linux.TryRead(copy, start, offset: 0);
        Linux.Call(SystemCall.Close, copy);
        return isRead && start.SequenceEqual(DatabaseHeader.Magic);
    }

    private static bool TryRewind(int process, int number, FileIdentity file)
    {
        int copy = Linux.Duplicate(process, number, file);
        bool isRewound = Linux.Call(SystemCall.Seek, copy) == 0;
        Linux.Call(SystemCall.Close, copy);
        return isRewound;
    }

    private sealed record Parked(int Process, int Number, FileIdentity File, int Flags)
    {
        /// <summary>The thread that may still repeat its close, if a signal has discarded the response.</summary>
        internal int? Closer { get; set; }

        internal bool IsOf(int process, FileIdentity file) => Process == process && File == file;
    }
}
