namespace Graft.Run.Supervisor.Tests;

/// <summary>The files and locks of one database, as the model's processes and the guard see them.</summary>
internal sealed class ModelFiles : IDatabaseFiles
{
    internal const int NoSpace = 28;

    private readonly ModelFile?[] _current = new ModelFile?[4];

    // The files that the guard has open, which may have been deleted since.
    private readonly ModelFile?[] _bound = new ModelFile?[4];
    private readonly HashSet<SqliteLock> _guardLocks = [];
    private readonly List<ModelProcess> _processes;

    /// <param name="main">The initial main file.</param>
    /// <param name="processes">The live processes, whose locks count.</param>
    internal ModelFiles(ReadOnlySpan<byte> main, List<ModelProcess> processes)
    {
        _processes = processes;
        Create(FileRole.Main).Write(0, main);
        Refresh(FileRole.Main);
    }

    public string Path => "app.db";

    public bool IsWalLost => false;

    // The model's processes never lose their locks, so the guard needs no other evidence of them.
    public bool IsWalOpen => false;

    /// <summary>Decides whether the guard's write of a page to the WAL fails.</summary>
    internal Func<bool> IsDiskFull { get; init; } = static () => false;

    internal ModelFile Main => _current[(int)FileRole.Main]!;

    /// <summary>Returns the file that is now at a role's path, or null.</summary>
    internal ModelFile? this[FileRole role] => _current[(int)role];

    public bool Refresh(FileRole role)
    {
        if (role == FileRole.Shared && _bound[(int)role] != _current[(int)role])
        {
            _guardLocks.RemoveWhere(static range => range != SqliteLock.Database);
        }

        return (_bound[(int)role] = _current[(int)role]) is not null;
    }

    public void Open(in HeldCall call)
    {
        Create(call.Role);
        Refresh(call.Role);
        Find(call)?.Complete(0);
    }

    public FileStamp ReadStamp(out FileOwnership ownership)
    {
        ownership = default;
        return new FileStamp(new FileIdentity(1, 1), Main.Length, Main.Modified);
    }

    public long Length(FileRole role) => _bound[(int)role]?.Length ?? 0;

    public void Read(FileRole role, long offset, Span<byte> to)
    {
        to.Clear();
        _bound[(int)role]?.Read(offset, to);
    }

    public int Write(FileRole role, long offset, ReadOnlySpan<byte> bytes)
    {
        if (role == FileRole.Wal && bytes.Length >= 512 && IsDiskFull())
        {
            return NoSpace;
        }

        _bound[(int)role]!.Write(offset, bytes);
        return 0;
    }

    public int Truncate(FileRole role, long length)
    {
        _bound[(int)role]!.Truncate(length);
        return 0;
    }

    public int Delete(FileRole role)
    {
        Remove(role);
        Refresh(role);
        return 0;
    }

    public LockKind FindLock(SqliteLock range) => IsBound(range) ? FindLock(range, except: null) : LockKind.None;

    public bool HasExclusiveLock(in HeldCall call)
    {
        int process = call.Process;
        return _processes.Exists(each => each.Id == process && each.LockOn(SqliteLock.Database) == LockKind.Write);
    }

    public bool TryLock(SqliteLock range)
    {
        bool isFree = IsBound(range) && FindLock(range) == LockKind.None;
        if (isFree)
        {
            _guardLocks.Add(range);
        }

        return isFree;
    }

    public void Unlock(SqliteLock range) => _guardLocks.Remove(range);

    /// <summary>Returns the process that is suspended in a call, or null.</summary>
    internal ModelProcess? Find(in HeldCall call)
    {
        ulong id = call.Id;
        return _processes.Find(process => process.IsSuspendedIn(id));
    }

    internal ModelFile Create(FileRole role) => _current[(int)role] ??= new ModelFile();

    internal void Remove(FileRole role) => _current[(int)role] = null;

    /// <summary>Returns whether a process can have a lock, given those of the other processes and the guard.</summary>
    internal bool IsFree(SqliteLock range, LockKind kind, ModelProcess process) =>
        !(_guardLocks.Contains(range) && IsBound(range))
        && FindLock(range, process) is var other
        && (other == LockKind.None || (other == LockKind.Read && kind == LockKind.Read));

    internal bool IsReserved(ModelProcess except) => _processes.Exists(each => each != except && each.IsReserved);

    private bool IsBound(SqliteLock range) =>
        range == SqliteLock.Database || (_bound[(int)FileRole.Shared] is { } file && file == this[FileRole.Shared]);

    private LockKind FindLock(SqliteLock range, ModelProcess? except)
    {
        LockKind found = LockKind.None;
        foreach (ModelProcess process in _processes)
        {
            found = process == except || process.LockOn(range) == LockKind.None ? found : process.LockOn(range);
        }

        return found;
    }
}
