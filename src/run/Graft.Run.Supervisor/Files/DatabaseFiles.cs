using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The supervisor's own descriptors for the files of one database.</summary>
/// <remarks>
/// All locks are open file description locks (fcntl(2)). They conflict with SQLite's POSIX locks, and survive when this
/// process closes another descriptor of the same file.
/// </remarks>
internal sealed unsafe class DatabaseFiles : IDatabaseFiles, IDisposable
{
    // O_NOFOLLOW and O_NONBLOCK, in case something other than a regular file has taken a sidecar's place.
    private const int OpenFlags = 0x20000 | Linux.DoNotWait | Linux.CloseOnExecute;

    // By role. The paths have null terminators.
    private readonly byte[][] _paths;
    private readonly int[] _descriptors = [-1, -1, -1, -1];
    private readonly FileIdentity[] _identities = new FileIdentity[4];
    private readonly IHeldCalls _calls;

    /// <param name="realPath">The path of the main file.</param>
    /// <param name="calls">Performs the application's opens.</param>
    internal DatabaseFiles(ReadOnlySpan<byte> realPath, IHeldCalls calls)
    {
        Path = Encoding.UTF8.GetString(realPath);
        _calls = calls;
        _paths =
        [
            [.. realPath, 0],
            [.. realPath, .. "-wal\0"u8],
            [.. realPath, .. "-shm\0"u8],
            [.. realPath, .. "-journal\0"u8],
        ];
    }

    public string Path { get; }

    public bool IsWalLost { get; private set; }

    public bool IsWalOpen => OpenMark.IsSet(_descriptors[(int)FileRole.Wal]);

    /// <summary>Called with the old and the new file of a role. The default identity stands for none.</summary>
    internal Action<FileRole, FileIdentity, FileIdentity>? Rebound { get; set; }

    /// <summary>
    /// Whether files are opened only for reading. Closing a writable descriptor causes <c>IN_CLOSE_WRITE</c>
    /// (inotify(7)), which the node takes for the application's close.
    /// </summary>
    internal bool IsReadOnly { get; init; }

    /// <summary>The connection that keeps the WAL open, or null. This object disposes of it.</summary>
    internal IdleConnection? Idle { get; init; }

    internal FileIdentity Main => _identities[(int)FileRole.Main];

    internal FileIdentity Index => _identities[(int)FileRole.Shared];

    /// <summary>Whether another process holds a lock that only SQLite would take.</summary>
    internal bool IsLockedBySqlite => FindSqliteLock(DescriptorOf(SqliteLock.Database)) != LockKind.None;

    /// <summary>Returns SQLite's SHARED or EXCLUSIVE lock on a main file. Ignores locks on whole files.</summary>
    internal static LockKind FindSqliteLock(int descriptor) =>
        Describe(SqliteLock.Database, LockKind.Write).Test(descriptor)
            is { Start: >= 0x40000000, Length: > 0 and <= 512 } held
            ? held.Kind
            : LockKind.None;

    public void Dispose()
    {
        Idle?.Dispose();
        foreach (FileRole role in Enum.GetValues<FileRole>())
        {
            Bind(role, -1);
        }
    }

    /// <summary>
    /// Looks up a file by its path. The main file is looked up only once, before its guard is created.
    /// </summary>
    /// <exception cref="IOException">The file exists, but can't be opened.</exception>
    public bool Refresh(FileRole role)
    {
        byte[] path = _paths[(int)role];
        bool exists = Linux.TryExamine(path, isLink: true, out FileStatus status) && status.Kind == FileKind.Regular;
        FileIdentity known = _identities[(int)role];
        if ((exists ? status.Identity : default) == known)
        {
            return exists;
        }

        // The application's commits to the old WAL would no longer be recognized.
        IsWalLost |= role == FileRole.Wal && IsWalOpen;
        int file = exists && !IsReadOnly ? OpenFile(path, Linux.ReadWrite) : -1;
        file = exists && file < 0 ? OpenFile(path, 0) : file;
        if (exists && file < 0 && Linux.Error != Linux.NoEntry)
        {
            throw new IOException(
                $"Could not open {Encoding.UTF8.GetString(path.AsSpan(..^1))}: {Linux.Describe(Linux.Error)}."
            );
        }

        Bind(role, file);
        return file >= 0;
    }

    public void Open(in HeldCall call)
    {
        if (call.Role == FileRole.Wal)
        {
            Idle?.TryOpen(this);
        }

        if (!_calls.TryOpen(call, _paths[(int)call.Role].AsSpan(..^1), out FileIdentity file))
        {
            return;
        }

        if (call.Role == FileRole.Main)
        {
            MakeWritable();
            return;
        }

        Refresh(call.Role);
        IsWalLost |= call.Role == FileRole.Wal && file != _identities[(int)FileRole.Wal];
    }

    public FileStamp ReadStamp(out FileOwnership ownership)
    {
        Linux.TryExamine(_paths[(int)FileRole.Main], isLink: true, out FileStatus status);
        ownership = status.Ownership;
        return status.Stamp;
    }

    public long Length(FileRole role) => _descriptors[(int)role] is >= 0 and int file ? Linux.Examine(file).Length : 0;

    public void Read(FileRole role, long offset, Span<byte> to)
    {
        if (_descriptors[(int)role] is >= 0 and int file)
        {
            Linux.Read(file, to, offset);
        }
        else
        {
            to.Clear();
        }
    }

    public int Write(FileRole role, long offset, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            for (nint done = 0; done < bytes.Length; )
            {
                nint written = Linux.Call(
                    SystemCall.WriteAt,
                    _descriptors[(int)role],
                    (nint)start + done,
                    bytes.Length - done,
                    (nint)offset + done
                );
                if (written < 0 && Linux.Error != Linux.Interrupted)
                {
                    return Linux.Error;
                }

                done += Math.Max(0, written);
            }
        }

        return 0;
    }

    public int Truncate(FileRole role, long length)
    {
        while (Linux.Call(SystemCall.FileTruncate, _descriptors[(int)role], (nint)length) != 0)
        {
            if (Linux.Error != Linux.Interrupted)
            {
                return Linux.Error;
            }
        }

        return 0;
    }

    public int Delete(FileRole role)
    {
        fixed (byte* path = _paths[(int)role])
        {
            if (Linux.Call(SystemCall.Unlink, (nint)path) != 0)
            {
                return Linux.Error;
            }
        }

        Bind(role, -1);
        return 0;
    }

    public LockKind FindLock(SqliteLock range) => Test(range).Kind;

    public bool HasExclusiveLock(in HeldCall call)
    {
        FileLock held = Test(SqliteLock.Database);

        // An open file description lock belongs to no process.
        return held.Kind == LockKind.Write
            && (held.Process <= 0 || ProcessFolder.HasThread(held.Process, call.Process));
    }

    public bool TryLock(SqliteLock range)
    {
        if (range == SqliteLock.Database)
        {
            CloseIdleConnection();
        }

        if (TrySetLock(range, LockKind.Write))
        {
            return true;
        }

        // A write lock requires a writable descriptor, but no one can be writing to a read-only file.
        const int BadDescriptor = 9;
        return range == SqliteLock.Database && Linux.Error == BadDescriptor && FindLock(range) == LockKind.None;
    }

    public void Unlock(SqliteLock range) => TrySetLock(range, LockKind.None);

    public void CloseIdleConnection() => Idle?.Close();

    /// <summary>Changes a sidecar's owner and mode, as far as this process is allowed to.</summary>
    internal void SetOwnership(FileRole role, FileOwnership ownership)
    {
        // A hard link could lead to an unrelated file.
        if (Refresh(role) && _descriptors[(int)role] is int file && Linux.Examine(file).LinkCount == 1)
        {
            const uint Permissions = 0x1FF;
            Linux.Call(SystemCall.FileOwner, file, (nint)ownership.User, (nint)ownership.Group);
            Linux.Call(SystemCall.FileMode, file, (nint)(ownership.Mode & Permissions));
        }
    }

    /// <summary>Acquires, converts or releases a lock without waiting.</summary>
    internal bool TrySetLock(SqliteLock range, LockKind kind) => Describe(range, kind).TrySet(DescriptorOf(range));

    /// <summary>Returns whether a thread's process holds a POSIX write lock on the main file or WAL index.</summary>
    internal bool HasWriteLock(int thread)
    {
        // PENDING_BYTE, RESERVED_BYTE and the shared range. Only a write lock conflicts with a read lock.
        FileLock main = Describe(SqliteLock.Database, LockKind.Read) with { Start = 0x40000000, Length = 512 };
        return IsHolder(main.Test(DescriptorOf(SqliteLock.Database)))
            || (
                Refresh(FileRole.Shared) && (IsHolder(Test(SqliteLock.Writer)) || IsHolder(Test(SqliteLock.Checkpoint)))
            );

        bool IsHolder(FileLock held) =>
            held is { Kind: LockKind.Write, Process: > 0 } && ProcessFolder.HasThread(held.Process, thread);
    }

    /// <summary>Returns whether the main file starts like a SQLite database.</summary>
    internal bool HasHeader()
    {
        Span<byte> start = stackalloc byte[DatabaseHeader.Magic.Length];
        Read(FileRole.Main, 0, start);
        return start.SequenceEqual(DatabaseHeader.Magic);
    }

    // SHARED_FIRST and SHARED_SIZE are in SQLite's os.h, and the other offsets in https://sqlite.org/walformat.html.
    private static FileLock Describe(SqliteLock range, LockKind kind)
    {
        (long start, long length) = range switch
        {
            SqliteLock.Database => (0x40000002, 510),
            SqliteLock.Writer => (120, 1),
            SqliteLock.Checkpoint => (121, 1),
            SqliteLock.Readers => (123, 5),
            _ => (128, 1),
        };
        return new FileLock
        {
            Kind = kind,
            Start = start,
            Length = length,
        };
    }

    private static int OpenFile(byte[] path, int access)
    {
        fixed (byte* text = path)
        {
            return (int)Linux.Call(SystemCall.Open, (nint)text, access | OpenFlags);
        }
    }

    private int DescriptorOf(SqliteLock range) =>
        _descriptors[(int)(range == SqliteLock.Database ? FileRole.Main : FileRole.Shared)];

    private FileLock Test(SqliteLock range) => Describe(range, LockKind.Write).Test(DescriptorOf(range));

    // The main file may have been read-only when we opened it.
    private void MakeWritable()
    {
        const int GetFlags = 3;
        int known = _descriptors[(int)FileRole.Main];
        if (
            (Linux.Call(SystemCall.FileControl, known, GetFlags) & Linux.ReadWrite) == 0
            && OpenFile(_paths[(int)FileRole.Main], Linux.ReadWrite) is >= 0 and int file
        )
        {
            bool isSame = Linux.Examine(file).Identity == Main;
            _descriptors[(int)FileRole.Main] = isSame ? file : known;
            Linux.Call(SystemCall.Close, isSame ? known : file);
        }
    }

    private void Bind(FileRole role, int file)
    {
        FileIdentity old = _identities[(int)role];
        if (_descriptors[(int)role] >= 0)
        {
            Linux.Call(SystemCall.Close, _descriptors[(int)role]);
        }

        _descriptors[(int)role] = file;
        _identities[(int)role] = file >= 0 ? Linux.Examine(file).Identity : default;
        Rebound?.Invoke(role, old, _identities[(int)role]);
    }
}
