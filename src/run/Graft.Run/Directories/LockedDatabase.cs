using Graft.Pages;
using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>Keeps SQLite connections away from a database while Graft examines and replaces it.</summary>
internal sealed class LockedDatabase : IDisposable
{
    // PENDING_BYTE, RESERVED_BYTE and the shared range in SQLite's os.h. Every transaction locks a part of this range,
    // and so does an idle connection in WAL mode.
    private static readonly FileLock Exclusive = new()
    {
        Kind = LockKind.Write,
        Start = 0x40000000,
        Length = 512,
    };

    private readonly string _path;
    private readonly DatabaseStamp _stamp;
    private readonly SafeFileHandle? _file;
    private readonly bool _isReadOnly;
    private readonly bool _isInUse;

    /// <param name="path">The main file, which needn't exist.</param>
    /// <exception cref="IOException">Another process is using the database.</exception>
    internal LockedDatabase(string path)
        : this(path, DatabaseStamp.Read(path))
    {
        if (_isInUse)
        {
            Dispose();
            throw InUse(path);
        }
    }

    private LockedDatabase(string path, DatabaseStamp stamp)
    {
        (_path, _stamp) = (path, stamp);
        if (!File.Exists(path) || SupervisorCommand.UnsupportedReason is not null)
        {
            return;
        }

        try
        {
            _file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        }
        catch (UnauthorizedAccessException)
        {
            // A write lock requires a writable descriptor, so a read-only file can only be tested.
            _file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            _isReadOnly = true;
        }

        _isInUse = _isReadOnly ? IsLocked(Descriptor) : !Exclusive.TrySet(Descriptor);
    }

    internal bool Exists => _file is not null;

    private int Descriptor => (int)_file!.DangerousGetHandle();

    public void Dispose()
    {
        if (_file is { IsClosed: false })
        {
            // Closing isn't enough, because a starting child process has a copy of the descriptor until its exec.
            new FileLock { Kind = LockKind.None }.TrySet(Descriptor);
            _file.Dispose();
        }
    }

    /// <summary>Returns whether another connection has one of SQLite's locks on an open file.</summary>
    internal static bool IsLocked(int descriptor) => Exclusive.Test(descriptor).Kind != LockKind.None;

    /// <summary>Returns whether another connection has locked a database, which needn't exist.</summary>
    internal static bool IsInUse(string path)
    {
        using var database = new LockedDatabase(path, stamp: default);
        return database._isInUse;
    }

    internal static IOException InUse(string path) =>
        new($"{path} is locked, because another process has the database open. Stop that process.");

    /// <summary>Deletes a database and its sidecars, unless they are locked or have changed.</summary>
    /// <param name="path">The main file, which needn't exist.</param>
    /// <param name="stamp">The metadata from before the caller examined the contents.</param>
    internal static bool TryDelete(string path, DatabaseStamp stamp)
    {
        using var database = new LockedDatabase(path, stamp);
        if (database._isInUse || DatabaseStamp.Read(path) != stamp)
        {
            return false;
        }

        SqliteFiles.Delete(path);
        return true;
    }

    /// <summary>Detects a writer that ignores SQLite's locks, such as <c>cp</c>.</summary>
    /// <exception cref="IOException">The files have changed since they were locked.</exception>
    internal void ThrowIfChanged()
    {
        if (DatabaseStamp.Read(_path) != _stamp)
        {
            throw new IOException("Another process is changing the database. Stop that process.");
        }
    }

    /// <summary>
    /// Overwrites the header of the replaced file, unless a hard link still leads to it. An idle connection in a
    /// rollback journal mode has no lock, and would keep reading the deleted file.
    /// </summary>
    internal void Invalidate()
    {
        if (_file is not null && !_isReadOnly && Linux.Examine(Descriptor).LinkCount == 0)
        {
            RandomAccess.Write(_file, StandbyFile.Text, 0);
        }
    }
}
