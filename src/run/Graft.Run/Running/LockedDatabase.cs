using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>Keeps SQLite connections away from a standby's database while Graft examines and replaces it.</summary>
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

    /// <param name="path">The main file, which needn't exist.</param>
    /// <exception cref="IOException">Another process is using the database.</exception>
    internal LockedDatabase(string path)
    {
        (_path, _stamp) = (path, DatabaseStamp.Read(path));
        if (!File.Exists(path))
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

        if (_isReadOnly ? Exclusive.Test(Descriptor).Kind != LockKind.None : !Exclusive.TrySet(Descriptor))
        {
            _file.Dispose();
            throw new IOException("Another process has the database open. Stop that process.");
        }
    }

    internal bool Exists => _file is not null;

    private int Descriptor => (int)_file!.DangerousGetHandle();

    public void Dispose() => _file?.Dispose();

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
