namespace Graft.Run.Supervisor;

/// <summary>
/// The local files of one database, and their locks. SQLite creates and deletes the sidecar files, so each operation
/// applies to the sidecar that <see cref="Refresh"/> found last. A missing file behaves like an empty one.
/// </summary>
internal interface IDatabaseFiles
{
    /// <summary>The real path of the main file, for messages.</summary>
    string Path { get; }

    /// <summary>Whether <see cref="Refresh"/> found that a WAL was removed while the application had it open.</summary>
    bool IsWalLost { get; }

    /// <summary>
    /// Whether a process of the run has the WAL open. SQLite's locks don't always show that: a forked child inherits
    /// none, and a process loses them when it closes any descriptor of the main file.
    /// </summary>
    bool IsWalOpen { get; }

    /// <summary>Looks up a sidecar by its path. Returns false if the file doesn't exist.</summary>
    bool Refresh(FileRole role);

    /// <summary>Performs and completes the application's open of one of the files.</summary>
    void Open(in HeldCall call);

    /// <summary>Returns the stamp of the file at the main file's path, or the default value if there is none.</summary>
    FileStamp ReadStamp(out FileOwnership ownership);

    long Length(FileRole role);

    /// <summary>Fills the buffer, with zeros past the end of the file.</summary>
    void Read(FileRole role, long offset, Span<byte> to);

    /// <summary>Writes all bytes. Returns 0 or an errno value.</summary>
    int Write(FileRole role, long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Sets the file's length. Returns 0 or an errno value.</summary>
    int Truncate(FileRole role, long length);

    /// <summary>Deletes a sidecar. Returns 0 or an errno value.</summary>
    int Delete(FileRole role);

    /// <summary>Returns the kind of lock that other processes hold on a range.</summary>
    LockKind FindLock(SqliteLock range);

    /// <summary>Returns whether the EXCLUSIVE lock is held, and not by a process other than the caller.</summary>
    bool HasExclusiveLock(in HeldCall call);

    /// <summary>Tries to acquire a write lock without waiting.</summary>
    bool TryLock(SqliteLock range);

    void Unlock(SqliteLock range);

    /// <summary>Releases the locks that <c>--keep-wal</c> holds, if any. A later open of the WAL takes them.</summary>
    void CloseIdleConnection() { }
}
