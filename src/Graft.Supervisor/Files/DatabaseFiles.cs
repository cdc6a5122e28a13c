using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Supervisor;

/// <summary>
/// The three files of a database in WAL mode, as documented at https://sqlite.org/walformat.html. They stay open until
/// the supervisor exits.
/// </summary>
internal sealed unsafe class DatabaseFiles : IDatabaseFiles, IDisposable
{
    private const int LogHeader = 32;
    private const int StateSize = 48;
    private const uint StateVersion = 3007000;

    private readonly WalModeConnection _keeper;
    private readonly int _main;
    private readonly int _log;
    private readonly int _shared;
    private readonly byte* _state;
    private readonly HashSet<FileIdentity> _pathParts = [];

    internal DatabaseFiles(string path)
    {
        const int ReadWriteCreate = 0x42;
        const int SharedMapping = 1;
        const int Readable = 1;

        Path = PhysicalPath.ResolveDirectory(path);

        // SQLite creates its other files next to the symlink's target, not next to the symlink. Replacing any link
        // or directory on the way would send the application's next connection to a file that isn't replicated.
        path = PhysicalPath.Resolve(path, AddPathPart);

        Span<byte> before = stackalloc byte[100];
        Span<byte> after = stackalloc byte[100];
        _main = Linux.Open(path, ReadWriteCreate);
        Linux.Read(_main, before, 0);
        bool hasLog = new FileInfo(path + "-wal") is { Exists: true, Length: > 0 };
        _keeper = new WalModeConnection(path);
        PageSize = _keeper.PageSize;
        Linux.Read(_main, after, 0);
        IsChanged = hasLog || !before.SequenceEqual(after);
        _log = Linux.Open(path + "-wal", Linux.ReadWrite);
        _shared = Linux.Open(path + "-shm", Linux.ReadWrite);
        Main = Linux.Examine(_main).Identity;
        Log = Linux.Examine(_log).Identity;
        Shared = Linux.Examine(_shared).Identity;
        IsReopenable = SetSharedLock(isLocked: true);
        string? real = new FileInfo($"/proc/self/fd/{_main}").LinkTarget;
        while ((real = System.IO.Path.GetDirectoryName(real)) is not null)
        {
            AddPathPart(real);
        }

        _state = (byte*)Linux.Call(SystemCall.Map, 0, 32768, Readable, SharedMapping, _shared);
        if ((nint)_state == -1 || *(uint*)_state != StateVersion)
        {
            throw new IOException($"{path}-shm has an unsupported format or can't be memory-mapped.");
        }
    }

    internal string Path { get; }

    public int PageSize { get; }

    /// <summary>
    /// Whether opening the database in WAL mode modified the main file. That happens if the database is empty, uses
    /// another journal mode, or has a leftover WAL that gets checkpointed.
    /// </summary>
    internal bool IsChanged { get; }

    internal FileIdentity Main { get; }

    internal FileIdentity Log { get; }

    internal FileIdentity Shared { get; }

    /// <summary>Whether the supervisor can close a descriptor of the main file without losing its lock.</summary>
    private bool IsReopenable { get; }

    public bool TryReadState(out WalState state)
    {
        byte* copy = stackalloc byte[2 * StateSize];
        for (int attempt = 0; attempt < 100; attempt++)
        {
            // SQLite writes the second copy of the header first, so read them in the opposite order.
            Buffer.MemoryCopy(_state, copy, StateSize, StateSize);
            Thread.MemoryBarrier();
            Buffer.MemoryCopy(_state + StateSize, copy + StateSize, StateSize, StateSize);
            var first = new ReadOnlySpan<byte>(copy, StateSize);
            if (first.SequenceEqual(new ReadOnlySpan<byte>(copy + StateSize, StateSize)) && first[12] != 0)
            {
                state = Parse(first);
                return true;
            }
        }

        state = default;
        return false;
    }

    public ulong ReadSalt()
    {
        Span<byte> salt = stackalloc byte[8];
        Linux.Read(_log, salt, 16);
        return BinaryPrimitives.ReadUInt64BigEndian(salt);
    }

    public FrameHeader ReadHeader(uint frame)
    {
        Span<byte> header = stackalloc byte[FrameHeader.Size];
        Linux.Read(_log, header, Offset(frame));
        return FrameHeader.Read(header);
    }

    public void ReadFrame(uint frame, Span<byte> page) => Linux.Read(_log, page, Offset(frame) + FrameHeader.Size);

    public void ReadPage(uint number, Span<byte> page) => Linux.Read(_main, page, (number - 1L) * PageSize);

    public bool TryLock() => Lock(1);

    public void Unlock() => Lock(2);

    public void EraseFrame(uint frame)
    {
        if (Offset(frame) < Linux.Examine(_log).Length)
        {
            byte* zeros = stackalloc byte[FrameHeader.Size];
            new Span<byte>(zeros, FrameHeader.Size).Clear();
            if (Linux.Call(SystemCall.WriteAt, _log, (nint)zeros, FrameHeader.Size, (nint)Offset(frame)) < 0)
            {
                throw new IOException($"Could not write {Path}-wal: {Linux.Describe(Linux.Error)}.");
            }
        }
    }

    public void Dispose()
    {
        // The SQLite connection needs the exclusive lock to delete the WAL.
        SetSharedLock(isLocked: false);
        _keeper.Dispose();
    }

    /// <summary>
    /// Returns whether a file is the main file, the WAL or the shared memory. This process must not open those files
    /// again; see <see cref="WalModeConnection"/>.
    /// </summary>
    internal bool Has(FileIdentity file) => file == Main || file == Log || file == Shared;

    /// <summary>
    /// Returns whether truncating a file to this length would lose committed pages. Two truncations are legitimate: a
    /// checkpoint truncates the main file to the database size that the checkpoint read, and truncates the WAL after a
    /// reset.
    /// </summary>
    internal bool IsTooShort(FileIdentity file, ulong length)
    {
        const ulong SharedMin = 32768;
        if (!TryReadState(out WalState state))
        {
            return false;
        }

        return file == Main ? length == 0 || (length < (ulong)state.Pages * (ulong)PageSize && !IsInCheckpoint())
            : file == Log ? state.Frames > 0 && length < (ulong)Offset(state.Frames + 1)
            : file == Shared && length < SharedMin;
    }

    /// <summary>
    /// Whether a file is an ancestor directory of the database, or a link or directory through which the specified
    /// path leads to it.
    /// </summary>
    internal bool IsOnPath(FileIdentity file) => _pathParts.Contains(file);

    /// <summary>
    /// Opens the main file or the WAL on behalf of the application. The caller closes the descriptor.
    /// </summary>
    /// <returns>
    /// The descriptor, or -1 on failure. Always -1 for the WAL index (the -shm file), because closing that descriptor
    /// would release the supervisor's locks.
    /// </returns>
    internal int Reopen(FileIdentity file, int flags)
    {
        if (file == Shared || !IsReopenable)
        {
            return -1;
        }

        byte* path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(
            new Span<byte>(path, ProcessFolder.PathMax),
            Environment.ProcessId,
            "/fd/"u8,
            file == Main ? _main : _log
        );
        return (int)Linux.Call(SystemCall.Open, (nint)path, flags | Linux.CloseOnExecute);
    }

    /// <summary>Whether the page of a WAL frame starts at this offset.</summary>
    internal bool IsPageOffset(long offset) =>
        offset >= LogHeader && (offset - LogHeader) % (PageSize + FrameHeader.Size) == FrameHeader.Size;

    /// <summary>Classifies a write to the WAL.</summary>
    /// <param name="offset">The file offset at which the write starts.</param>
    /// <param name="length">The length of the write, in bytes.</param>
    /// <param name="frame">The frame in which the write starts.</param>
    internal WalWrite Classify(long offset, long length, out uint frame)
    {
        frame = 0;
        long size = PageSize + FrameHeader.Size;
        if (offset < LogHeader || offset / size >= uint.MaxValue)
        {
            return offset is >= 0 and < LogHeader && offset + length <= LogHeader
                ? WalWrite.Harmless
                : WalWrite.Unsupported;
        }

        frame = (uint)((offset - LogHeader) / size) + 1;
        long start = (offset - LogHeader) % size;
        if (start + length <= FrameHeader.Size)
        {
            return WalWrite.Harmless;
        }

        if (start < FrameHeader.Size || start + length > size)
        {
            return WalWrite.Unsupported;
        }

        FrameHeader header = ReadHeader(frame);
        if (length == PageSize)
        {
            return header.Commit == 0 ? WalWrite.Page : WalWrite.Commit;
        }

        // SQLite splits a write only at the sector boundary where it syncs (walWriteToLog in wal.c). That boundary is
        // always in the padding, which consists of copies of a commit frame that has already been replicated.
        bool isPadding =
            header.Commit != 0
            && TryReadState(out WalState state)
            && frame > state.Frames + 1
            && ReadHeader(frame - 1) is var before
            && (before.Page, before.Commit) == (header.Page, header.Commit);
        return isPadding ? WalWrite.Harmless : WalWrite.Unsupported;
    }

    /// <summary>Whether another process holds SQLite's checkpoint lock.</summary>
    internal bool IsInCheckpoint()
    {
        const int GetLock = 5;
        const int CheckpointLock = 121;
        const int Unlocked = 2;
        var range = new Range
        {
            Kind = 1,
            Start = CheckpointLock,
            Length = 1,
        };
        return Linux.Call(SystemCall.FileControl, _shared, GetLock, (nint)(&range)) == 0 && range.Kind != Unlocked;
    }

    private void AddPathPart(string path)
    {
        if (Linux.TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: true, out FileStatus part))
        {
            _pathParts.Add(part.Identity);
        }
    }

    // Without any commits in the WAL, the shared memory may have no database size. The main file's size then applies.
    private WalState Parse(ReadOnlySpan<byte> from)
    {
        uint pages = BinaryPrimitives.ReadUInt32LittleEndian(from[20..]);
        if (pages == 0)
        {
            pages = (uint)(Linux.Examine(_main).Length / PageSize);
        }

        ulong high = BinaryPrimitives.ReadUInt32LittleEndian(from[24..]);
        return new WalState(
            BinaryPrimitives.ReadUInt64BigEndian(from[32..]),
            (high << 32) | BinaryPrimitives.ReadUInt32LittleEndian(from[28..]),
            BinaryPrimitives.ReadUInt32LittleEndian(from[16..]),
            pages,
            BinaryPrimitives.ReadUInt32LittleEndian(from[8..])
        );
    }

    private long Offset(uint frame) => LogHeader + ((frame - 1L) * (PageSize + FrameHeader.Size));

    private bool Lock(short kind)
    {
        const int SetLock = 6;
        const int WriteLock = 120;
        var range = new Range
        {
            Kind = kind,
            Start = WriteLock,
            Length = 1,
        };
        return Linux.Call(SystemCall.FileControl, _shared, SetLock, (nint)(&range)) == 0;
    }

    // Sets SQLite's SHARED lock on the main file, which keeps the database in WAL mode (SHARED_FIRST and SHARED_SIZE in
    // SQLite's os.h). Unlike the lock of WalModeConnection, this lock belongs to the open file description, so it
    // survives when a descriptor from Reopen is closed.
    private bool SetSharedLock(bool isLocked)
    {
        const int SetDescriptionLock = 37;
        var range = new Range
        {
            Kind = isLocked ? (short)0 : (short)2,
            Start = 0x40000002,
            Length = 510,
        };
        return Linux.Call(SystemCall.FileControl, _main, SetDescriptionLock, (nint)(&range)) == 0;
    }

    // The kernel's struct flock.
    [StructLayout(LayoutKind.Sequential)]
    private struct Range
    {
        internal short Kind;
        internal short From;
        internal long Start;
        internal long Length;
        internal int Process;
    }
}
