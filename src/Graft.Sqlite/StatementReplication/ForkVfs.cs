namespace Graft.Sqlite;

/// <summary>
/// A fork's VFS, which serves one database and one WAL, regardless of their names. Temporary files go to the disk.
/// </summary>
internal sealed unsafe class ForkVfs : LayeredVfs
{
    private readonly Fork _fork;

    /// <summary>Builds the VFS table.</summary>
    /// <param name="fork">The fork, whose memory is freed when this object is disposed.</param>
    /// <param name="under">The VFS for temporary files.</param>
    internal ForkVfs(Fork fork, VfsTable* under)
        : base(under) => _fork = fork;

    protected override int Open(byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        int kind = flags & (SqliteVfs.MainDatabase | SqliteVfs.Wal);
        if (kind == 0 && (flags & MainJournal) == 0)
        {
            return Under->Open(Under, path, file, flags, flagsOut);
        }

        file->Methods = null;
        if (kind == 0)
        {
            return ResultCode.CannotOpen;
        }

        ManagedFileMethods.Open(file, new ForkFile(_fork, isWal: kind == SqliteVfs.Wal), flags, flagsOut);
        return ResultCode.Ok;
    }

    protected override bool IsOwn(byte* path) => true;

    // Report that only the WAL exists. SQLite uses a WAL if it finds one (pagerOpenWalIfPresent in pager.c), and would
    // roll back a journal (hasHotJournal).
    protected override bool Exists(byte* path) => SqliteLibrary.Span(path).EndsWith("-wal"u8);

    protected override void OnDisposed() => _fork.Free();
}
