namespace Graft.Sqlite;

/// <summary>A file of an <see cref="IVfs"/>. Methods that return an integer return a SQLite result code.</summary>
/// <remarks>
/// The defaults describe a private file: it needs no locks, has no WAL, and doesn't have to survive a crash. An
/// exception is reported as a failure of this node, so return a result code for an expected error.
/// </remarks>
internal unsafe interface IManagedFile
{
    long Length { get; }

    int SectorBytes => 512;

    // With these characteristics, SQLite writes the journal's header once and doesn't fsync the journal before the
    // database (writeJournalHdr and syncJournal in pager.c).
    DeviceCharacteristics Characteristics =>
        DeviceCharacteristics.SafeAppend | DeviceCharacteristics.Sequential | DeviceCharacteristics.PowersafeOverwrite;

    /// <summary>If false, <c>PRAGMA journal_mode</c> changes nothing and always returns <c>wal</c>.</summary>
    bool SupportsWal => false;

    /// <summary>Whether any connection holds <see cref="FileLock.Reserved"/> or a higher lock.</summary>
    bool IsReserved => false;

    /// <summary>Reads at an offset. A short read fills the rest of the buffer with zeros, as SQLite requires.</summary>
    int Read(Span<byte> bytes, long offset);

    int Write(ReadOnlySpan<byte> bytes, long offset);

    int Truncate(long length);

    int Flush() => ResultCode.Ok;

    /// <summary>Reads <see cref="Length"/>. Implement this method if that can fail.</summary>
    int ReadLength(long* length)
    {
        *length = Length;
        return ResultCode.Ok;
    }

    bool TryLock(FileLock level) => true;

    void Unlock(FileLock level) { }

    // The SqliteVfs above offers shared memory for every file. SQLite requests it only for a header in WAL format.
    int MapShared(int region, int size, bool extend, void** result) => ResultCode.InputOutput;

    bool LockShared(int offset, int count, MemoryLockFlags flags) => true;

    void UnmapShared() { }

    /// <summary>Called when a connection acquires its first lock on the file, or releases its last.</summary>
    void OnLockChanged(bool isLocked) { }

    /// <summary>Called when a connection closes the file.</summary>
    void OnClosed() { }
}

/// <summary>The guarantees that a file gives for writes. The values are SQLite's <c>SQLITE_IOCAP</c> flags.</summary>
[Flags]
internal enum DeviceCharacteristics
{
    None = 0,
    SafeAppend = 0x200,
    Sequential = 0x400,
    PowersafeOverwrite = 0x1000,
}
