using System.Buffers.Text;
using System.Text;

namespace Graft.Supervisor;

/// <summary>
/// Handles the application's intercepted system calls. Commits are passed to their database's guard, and all other
/// calls are decided here.
/// </summary>
/// <remarks>
/// These checks protect against an application's mistakes and are not a security boundary: the memory that a call
/// refers to can change between the check and the call's execution.
/// </remarks>
internal sealed class ProgramCalls
{
    private const uint ArchitectureX64 = 0xC000003E;
    private const int PathMax = 4096;
    private const ulong RemoveDirectory = 0x200;

    private readonly CallListener _listener;
    private readonly DatabaseFiles[] _databases;
    private readonly DatabaseGuard[] _guards;
    private readonly Action<LogLevel, string> _log;
    private readonly byte[] _path = new byte[PathMax + 64];
    private bool _isForeignLogged;
    private bool _isDeniedLogged;

    internal ProgramCalls(
        CallListener listener,
        DatabaseFiles[] databases,
        DatabaseGuard[] guards,
        Action<LogLevel, string> log
    )
    {
        _listener = listener;
        _databases = databases;
        _guards = guards;
        _log = log;
    }

    /// <summary>
    /// The number of system calls that were rejected because they would modify a database in an unsupported way.
    /// </summary>
    internal long Refused { get; private set; }

    internal void Handle(in Notification call)
    {
        if (call.Architecture != ArchitectureX64)
        {
            RefuseForeign(call);
            return;
        }

        switch ((SystemCall)call.Number)
        {
            case SystemCall.Write
            or SystemCall.WriteAt
            or SystemCall.WriteVector
            or SystemCall.WriteVectorAt
            or SystemCall.WriteVectorAt2:
                HandleWrite(call);
                return;
            case SystemCall.SendFile:
                HandleRawChange(call, call.Argument0, "sendfile");
                return;
            case SystemCall.Splice:
                HandleRawChange(call, call.Argument2, "splice");
                return;
            case SystemCall.CopyFileRange:
                HandleRawChange(call, call.Argument2, "copy_file_range");
                return;
            case SystemCall.Allocate:
                HandleRawChange(call, call.Argument0, "fallocate");
                return;
            case SystemCall.Control:
                HandleRawChange(call, call.Argument0, "ioctl");
                return;
            case SystemCall.Duplicate or SystemCall.Duplicate2 or SystemCall.Duplicate3 or SystemCall.FileControl:
                // A duplicate would be outside the range of descriptors that the filter watches.
                HandleRawChange(call, call.Argument0, "a duplicated descriptor");
                return;
            case SystemCall.Map:
                HandleMap(call);
                return;
            case SystemCall.Open:
                HandleOpen(call, WorkingDirectory, call.Argument0, call.Argument1);
                return;
            case SystemCall.OpenAt:
                HandleOpen(call, unchecked((int)call.Argument0), call.Argument1, call.Argument2);
                return;
            case SystemCall.OpenAt2:
                HandleOpen(
                    call,
                    unchecked((int)call.Argument0),
                    call.Argument1,
                    ReadOpenFlags(call.Process, call.Argument2)
                );
                return;
            case SystemCall.UnlinkAt when (call.Argument2 & RemoveDirectory) != 0:
                // The kernel refuses to remove a directory that contains a database.
                _listener.Continue(call.Id);
                return;
            case SystemCall.Flush or SystemCall.FlushData when IsOpenDatabase(call):
                // Skip the fsync. The file is recreated from the Raft log at each start, and so need not survive a
                // power loss.
                _listener.Finish(call.Id, 0);
                return;
        }

        if (FindAffectedDatabase(call) is { } database)
        {
            Refuse(call, database);
        }
        else
        {
            _listener.Continue(call.Id);
        }
    }

    private static int WorkingDirectory => -100;

    private void HandleWrite(in Notification call)
    {
        if (!TryIdentifyDescriptor(call.Process, call.Argument0, out FileIdentity file))
        {
            HandleUnidentified(call);
            return;
        }

        int index = FindDatabase(file);
        if (index < 0 || file == _databases[index].Shared)
        {
            _listener.Continue(call.Id);
        }
        else if (file == _databases[index].Log)
        {
            HandleWalWrite(call, index);
        }
        else if (_databases[index].IsInCheckpoint())
        {
            // In WAL mode only a checkpoint writes to the main file, and a checkpoint copies only replicated pages.
            _listener.Continue(call.Id);
        }
        else
        {
            RefuseChange(call, _databases[index].Path, "a write outside of a checkpoint");
        }
    }

    private void HandleWalWrite(in Notification call, int index)
    {
        bool isVector = (SystemCall)call.Number is not (SystemCall.Write or SystemCall.WriteAt);
        int vectors = isVector ? unchecked((int)call.Argument2) : 0;
        long length = isVector
            ? _listener.MeasureVectors(call.Process, call.Argument1, vectors)
            : (long)Math.Min(call.Argument2, int.MaxValue);
        uint frame = 0;
        WalWrite kind =
            length < 0 ? WalWrite.Unsupported
            : length == 0 ? WalWrite.Harmless
            : _databases[index].Classify(FindOffset(call), length, out frame);
        switch (kind)
        {
            case WalWrite.Commit:
                _guards[index].Hold(new HeldWrite(call.Id, call.Process, call.Argument1, frame, vectors));
                break;
            case WalWrite.Page:
                _guards[index].OnFrameWritten();
                _listener.Continue(call.Id);
                break;
            case WalWrite.Harmless:
                _listener.Continue(call.Id);
                break;
            default:
                RefuseChange(call, $"{_databases[index].Path}-wal", "a write other than a single header or page");
                break;
        }
    }

    // These calls change a file with data that the supervisor can't read beforehand. SQLite needs none of them.
    private void HandleRawChange(in Notification call, ulong descriptor, string name)
    {
        if (
            TryIdentifyDescriptor(call.Process, descriptor, out FileIdentity file)
            && FindDatabase(file) is >= 0 and int index
        )
        {
            RefuseChange(call, _databases[index].Path, name);
        }
        else
        {
            _listener.Continue(call.Id);
        }
    }

    // SQLite maps the WAL index, and maps the main file read-only (PRAGMA mmap_size), but never maps the WAL.
    private void HandleMap(in Notification call)
    {
        const ulong Writable = 2;
        if (
            TryIdentifyDescriptor(call.Process, call.Argument4, out FileIdentity file)
            && FindDatabase(file) is >= 0 and int index
            && (file == _databases[index].Log || (file == _databases[index].Main && (call.Argument2 & Writable) != 0))
        )
        {
            RefuseChange(call, _databases[index].Path, "mmap");
        }
        else
        {
            _listener.Continue(call.Id);
        }
    }

    private void HandleOpen(in Notification call, int directory, ulong path, ulong callFlags)
    {
        const int NotAFile = Linux.PathOnly | 0x10000;
        const int DoNotFollow = 0x20000;
        int flags = unchecked((int)callFlags);
        if (
            (flags & (Linux.Truncate | Linux.WriteOnly | Linux.ReadWrite)) == 0
            || (flags & NotAFile) != 0
            || (flags & Linux.CreateNew) == Linux.CreateNew
            || !TryIdentifyPath(call.Process, directory, path, (flags & DoNotFollow) != 0, out FileIdentity file)
            || FindDatabase(file) is not (>= 0 and int index)
        )
        {
            _listener.Continue(call.Id);
        }
        else if ((flags & Linux.Truncate) != 0)
        {
            Refuse(call, _databases[index]);
        }
        else if (!TryOpenFor(call, _databases[index], file, flags))
        {
            _listener.Continue(call.Id);
        }
    }

    // Gives the application a descriptor that the filter watches. SQLite never opens a file write-only or for
    // appending, but applications do so to make sure that the file exists. They get a descriptor on which every write
    // fails.
    private bool TryOpenFor(in Notification call, DatabaseFiles database, FileIdentity file, int flags)
    {
        const int Append = 0x400;
        bool isWritable = (flags & (Linux.WriteOnly | Append)) == 0;
        int target = 0;
        if (!IsOwnUser(call.Process) || (isWritable && !WatchedDescriptors.TryFindFree(call.Process, out target)))
        {
            return false;
        }

        int source = database.Reopen(file, isWritable ? Linux.ReadWrite : 0);
        if (source < 0)
        {
            return false;
        }

        bool isReturned = _listener.TryReturnDescriptor(call.Id, source, target, flags);
        Linux.Call(SystemCall.Close, source);
        return isReturned;
    }

    // A process of another user must not get a file with the supervisor's permissions.
    private static bool IsOwnUser(int process)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, process, ""u8);
        return Linux.TryExamine(path, isLink: false, out FileStatus status)
            && status.User == Linux.Call(SystemCall.User);
    }

    // Plain loops are used here and below, because a capturing lambda would allocate on every write.
    private int FindDatabase(FileIdentity file)
    {
        int index = _databases.Length - 1;
        while (index >= 0 && !_databases[index].Has(file))
        {
            index--;
        }

        return index;
    }

    // Returns -1 if the offset is unknown. With pwritev2, -1 selects the file position and RWF_APPEND the file's end.
    private static long FindOffset(in Notification call)
    {
        const ulong Append = 0x10;
        long offset = unchecked((long)call.Argument3);
        return (SystemCall)call.Number switch
        {
            SystemCall.Write or SystemCall.WriteVector => ReadPosition(call),
            SystemCall.WriteVectorAt2 when (call.Argument5 & Append) != 0 => -1,
            SystemCall.WriteVectorAt2 when offset == -1 => ReadPosition(call),
            _ => offset,
        };
    }

    // Some SQLite builds seek and then write. The fdinfo file starts with "pos:", a tab and the offset.
    private static long ReadPosition(in Notification call)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        Span<byte> text = stackalloc byte[64];
        ProcessFolder.WritePath(path, call.Process, "/fdinfo/"u8, unchecked((int)call.Argument0));
        return Linux.TryReadStart(path, text) && Utf8Parser.TryParse(text["pos:\t".Length..], out long position, out _)
            ? position
            : -1;
    }

    private void HandleUnidentified(in Notification call)
    {
        if (Linux.Error is not (Linux.AccessDenied or Linux.NotPermitted) || !LooksLikeWalPage(call))
        {
            _listener.Continue(call.Id);
            return;
        }

        if (!_isDeniedLogged)
        {
            _isDeniedLogged = true;
            _log(
                LogLevel.Error,
                $"Process {call.Process} runs as a different user, so the supervisor can't inspect its writes and "
                    + "they fail with an I/O error. Run "
                    + "all processes as the same user, or give the container the SYS_PTRACE capability."
            );
        }

        _listener.Finish(call.Id, Linux.InputOutput);
    }

    // If a process's descriptors are hidden from the supervisor, only the call's arguments can identify a WAL write.
    private bool LooksLikeWalPage(in Notification call)
    {
        bool isPage = false;
        foreach (DatabaseFiles database in _databases)
        {
            bool hasLength = call.Argument2 == (ulong)database.PageSize;
            bool hasOffset = database.IsPageOffset(unchecked((long)call.Argument3));
            isPage |= (SystemCall)call.Number switch
            {
                SystemCall.Write => hasLength,
                SystemCall.WriteAt => hasLength && hasOffset,
                SystemCall.WriteVectorAt or SystemCall.WriteVectorAt2 => hasOffset,
                _ => false,
            };
        }

        return isPage;
    }

    private void RefuseChange(in Notification call, string path, string method)
    {
        Refused++;
        _listener.Finish(call.Id, Linux.Busy);
        _log(
            LogLevel.Warning,
            $"Process {call.Process} tried to modify {path} with {method}, which can't be replicated. The call failed "
                + "with \"Device or resource busy\". Modify the database only through SQLite."
        );
    }

    private void RefuseForeign(in Notification call)
    {
        if (!_isForeignLogged)
        {
            _isForeignLogged = true;
            _log(
                LogLevel.Error,
                $"Process {call.Process} is a 32-bit executable, which graft run doesn't support. Use a 64-bit build."
            );
        }

        _listener.Finish(call.Id, Linux.NoSystemCall);
    }

    private void Refuse(in Notification call, DatabaseFiles database)
    {
        Refused++;
        _listener.Finish(call.Id, Linux.Busy);
        _log(
            LogLevel.Warning,
            $"Process {call.Process} tried to replace, delete, truncate or hard-link a file of the database "
                + $"{database.Path}, which can't be replicated. The call failed with "
                + "\"Device or resource busy\". Modify the database only "
                + "through SQLite."
        );
    }

    private bool IsOpenDatabase(in Notification call)
    {
        bool isFound = false;
        if (TryIdentifyDescriptor(call.Process, call.Argument0, out FileIdentity file))
        {
            foreach (DatabaseFiles database in _databases)
            {
                isFound |= database.Main == file || database.Log == file;
            }
        }

        return isFound;
    }

    // Returns the database whose file the call would replace, delete, truncate or hard-link, if any.
    private DatabaseFiles? FindAffectedDatabase(in Notification call)
    {
        const ulong FollowLink = 0x400;
        int process = call.Process;
        int first = unchecked((int)call.Argument0);
        return (SystemCall)call.Number switch
        {
            SystemCall.FileTruncate => FindTruncated(call),
            SystemCall.Create or SystemCall.Truncate => Find(process, WorkingDirectory, call.Argument0, isLink: false),

            // If opened through a hard link, the database would get a second WAL that the supervisor doesn't watch.
            SystemCall.Link => Find(process, WorkingDirectory, call.Argument0, isLink: true),
            SystemCall.LinkAt => Find(process, first, call.Argument1, isLink: (call.Argument4 & FollowLink) == 0),
            SystemCall.Unlink => Find(process, WorkingDirectory, call.Argument0, isLink: true),
            SystemCall.UnlinkAt => Find(process, first, call.Argument1, isLink: true),
            SystemCall.Rename => Find(process, WorkingDirectory, call.Argument0, isLink: true)
                ?? Find(process, WorkingDirectory, call.Argument1, isLink: true),
            SystemCall.RenameAt or SystemCall.RenameAt2 => Find(process, first, call.Argument1, isLink: true)
                ?? Find(process, unchecked((int)call.Argument2), call.Argument3, isLink: true),
            _ => null,
        };
    }

    private DatabaseFiles? FindTruncated(in Notification call)
    {
        ulong length = call.Argument1;
        return TryIdentifyDescriptor(call.Process, call.Argument0, out FileIdentity file)
            ? Array.Find(_databases, database => database.Has(file) && database.IsTooShort(file, length))
            : null;
    }

    // The flags of openat2 are in the application's memory.
    private static ulong ReadOpenFlags(int process, ulong how)
    {
        Span<byte> flags = stackalloc byte[8];
        return CallListener.TryReadMemory(process, how, flags) ? BitConverter.ToUInt64(flags) : 0;
    }

    private DatabaseFiles? Find(int process, int directory, ulong address, bool isLink) =>
        TryIdentifyPath(process, directory, address, isLink, out FileIdentity file)
            ? Array.Find(_databases, each => each.Has(file) || (isLink && each.IsOnPath(file)))
            : null;

    private bool TryIdentifyPath(int process, int directory, ulong address, bool isLink, out FileIdentity file)
    {
        file = default;
        Span<byte> name = _path.AsSpan(64);
        int length = ReadName(process, address, name);
        if (length <= 0)
        {
            return false;
        }

        // Resolve the path as the application does, which may have a different root directory. /proc/self must be
        // rewritten, or it would refer to the supervisor.
        (string start, int replaced) =
            name.StartsWith("/proc/self/"u8) ? ($"/proc/{process}", "/proc/self".Length)
            : name.StartsWith("/proc/thread-self/"u8) ? ($"/proc/{process}", "/proc/thread-self".Length)
            : name.StartsWith("/dev/fd/"u8) ? ($"/proc/{process}", "/dev".Length)
            : name[0] == (byte)'/' ? ($"/proc/{process}/root", 0)
            : directory == WorkingDirectory ? ($"/proc/{process}/cwd/", 0)
            : ($"/proc/{process}/fd/{directory}/", 0);
        int from = 64 + replaced - start.Length;
        Encoding.ASCII.GetBytes(start, _path.AsSpan(from));
        bool isFound = Linux.TryExamine(_path.AsSpan(from), isLink, out FileStatus status);
        file = status.Identity;
        return isFound;
    }

    // Reads one memory page at a time, because the string may end just before unreadable memory.
    private static int ReadName(int process, ulong address, Span<byte> to)
    {
        const int MemoryPage = 4096;
        int length = 0;
        while (length < PathMax)
        {
            int step = (int)Math.Min(MemoryPage - ((address + (ulong)length) % MemoryPage), (ulong)(PathMax - length));
            Span<byte> piece = to.Slice(length, step);
            if (!CallListener.TryReadMemory(process, address + (ulong)length, piece))
            {
                return -1;
            }

            int end = piece.IndexOf((byte)0);
            if (end >= 0)
            {
                return length + end;
            }

            length += step;
        }

        return -1;
    }

    private static bool TryIdentifyDescriptor(int process, ulong descriptor, out FileIdentity file)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, process, "/fd/"u8, unchecked((int)descriptor));
        bool isFound = Linux.TryExamine(path, isLink: false, out FileStatus status);
        file = status.Identity;
        return isFound;
    }
}
