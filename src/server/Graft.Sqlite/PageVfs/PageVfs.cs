using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A VFS that serves a view of a database at <see cref="Path"/>, with private rollback and statement journals
/// and no WAL. All other files, such as those of sorts and of <c>VACUUM INTO</c>, go to the underlying VFS.
/// </summary>
/// <remarks>Use all connections to the view from one thread at a time.</remarks>
internal sealed unsafe partial class PageVfs : IVfs
{
    /// <summary>The path under which connections open the view. No such file exists.</summary>
    internal const string Path = "/graft-pages/main.db";

    private const int DeleteOnClose = 0x8;
    private const int MainJournal = 0x800;
    private const int StatementJournal = 0x2000;

    private readonly ConnectionFactory _files;
    private readonly IManagedFile _view;
    private readonly Func<RollbackJournal> _newJournal;
    private readonly Action? _onDisposed;
    private readonly List<RollbackJournal> _journals = [];
    private GCHandle _self;

    /// <summary>Builds the VFS table.</summary>
    /// <param name="files">The factory of the underlying VFS, which is retained until disposal.</param>
    /// <param name="view">The database.</param>
    /// <param name="newJournal">Creates a journal.</param>
    /// <param name="onDisposed">Called once, after the last connection is closed.</param>
    /// <exception cref="SqliteException">The underlying VFS has been disposed.</exception>
    internal PageVfs(
        ConnectionFactory files,
        IManagedFile view,
        Func<RollbackJournal> newJournal,
        Action? onDisposed = null
    )
    {
        files.Retain(Path);
        (_files, _view, _newJournal, _onDisposed) = (files, view, newJournal, onDisposed);
        _self = GCHandle.Alloc(this);
        Table = CreateTable();
    }

    /// <inheritdoc/>
    public VfsTable* Table { get; }

    /// <summary>
    /// If set, temporary files and the target of <c>VACUUM INTO</c> are verified when they are read back, and this
    /// object receives the hashes of the latest target.
    /// </summary>
    internal BlockHashes? CopyHashes { get; init; }

    private static ReadOnlySpan<byte> PathBytes => "/graft-pages/main.db"u8;

    private VfsTable* Under => _files.Files;

    /// <summary>Frees the VFS, after the last connection is closed.</summary>
    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(Table);
            _journals.ForEach(static journal => journal.Dispose());
            _onDisposed?.Invoke();
            _files.Release();
        }
    }

    private int Open(byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        if (!IsOwn(path) && (flags & StatementJournal) == 0)
        {
            return CopyHashes is not null && (flags & (DeleteOnClose | SqliteVfs.MainDatabase)) != 0
                ? OpenVerified(path, file, flags, flagsOut)
                : Under->Open(Under, path, file, flags, flagsOut);
        }

        file->Methods = null;
        if ((flags & (SqliteVfs.MainDatabase | MainJournal | StatementJournal)) == 0)
        {
            return ResultCode.CannotOpen;
        }

        ManagedFileMethods.Open(file, (flags & SqliteVfs.MainDatabase) != 0 ? _view : OpenJournal(), flags, flagsOut);
        return ResultCode.Ok;
    }

    // SQLite names the journal and the WAL by appending a suffix to the database's path.
    private static bool IsOwn(byte* path) => path != null && SqliteLibrary.Span(path).StartsWith(PathBytes);

    // The SqliteVfs above has given each temporary file a name.
    private int OpenVerified(byte* path, FileHeader* file, int flags, int* flagsOut)
    {
        file->Methods = null;
        if (VfsFile.Open(Under, SqliteLibrary.Text(path), flags, out int code) is { } opened)
        {
            BlockHashes hashes = (flags & DeleteOnClose) != 0 ? new BlockHashes() : CopyHashes!;
            hashes.Truncate(0);
            ManagedFileMethods.Open(file, new VerifiedFile(opened, hashes), flags, flagsOut);
        }

        return code;
    }

    // Without exclusive locking, SQLite opens the journal for each write transaction, so the buffers are reused.
    private RollbackJournal OpenJournal()
    {
        RollbackJournal? journal = _journals.Find(static candidate => !candidate.IsOpen);
        if (journal is null)
        {
            journal = _newJournal();
            _journals.Add(journal);
        }

        journal.IsOpen = true;
        return journal;
    }
}
