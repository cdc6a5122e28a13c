namespace Graft.Run.Supervisor;

/// <summary>
/// Holds the two locks of an idle SQLite connection in WAL mode, for <c>graft run --keep-wal</c>. The application's
/// last connection then neither checkpoints nor deletes the WAL (sqlite3WalClose in wal.c).
/// </summary>
/// <param name="files">
/// Descriptors other than the guard's, so that the guard sees these locks like those of any other connection.
/// </param>
internal sealed class IdleConnection(DatabaseFiles files) : IDisposable
{
    private bool _isOpen;
    private FileOwnership? _ownership;

    /// <summary>Whether another connection has locked the database, or null while this one is closed.</summary>
    internal bool? HasOthers => _isOpen ? files.IsLockedBySqlite : null;

    public void Dispose() => files.Dispose();

    /// <summary>Takes both locks or neither. Call this while a process is waiting to open the WAL.</summary>
    /// <param name="guarded">The guard's descriptors.</param>
    internal void TryOpen(DatabaseFiles guarded)
    {
        FollowOwnership(guarded);

        // An outside process may have deleted the index that this object has locked.
        if (_isOpen && guarded.Refresh(FileRole.Shared) && guarded.Index == files.Index)
        {
            return;
        }

        Close();
        _isOpen =
            files.Refresh(FileRole.Main)
            && files.Main == guarded.Main
            && files.IsLockedBySqlite
            && files.TrySetLock(SqliteLock.Database, LockKind.Read)
            && files.Refresh(FileRole.Shared)
            && (files.FindLock(SqliteLock.Connections) == LockKind.Read || TryResetIndex(guarded))
            && files.TrySetLock(SqliteLock.Connections, LockKind.Read);
        if (!_isOpen)
        {
            Close();
        }
    }

    /// <summary>Releases the locks without a checkpoint, like a connection whose process has died.</summary>
    internal void Close()
    {
        _isOpen = false;
        files.Unlock(SqliteLock.Connections);
        files.Unlock(SqliteLock.Database);
    }

    // The first user of an index must discard its contents (unixLockSharedMemory in os_unix.c). The waiting process
    // then rebuilds the index. If a WAL exists, leave both steps to SQLite: a process may have mapped the index without
    // holding locks, and a reader that can't write to the index can recover the WAL only while no one has locked it.
    private bool TryResetIndex(DatabaseFiles guarded) =>
        !guarded.Refresh(FileRole.Wal)
        && !guarded.IsWalLost
        && files.TryLock(SqliteLock.Connections)
        && files.Truncate(FileRole.Shared, 0) == 0;

    // A script may create a database as root, and then give only the main file to the application's user.
    private void FollowOwnership(DatabaseFiles guarded)
    {
        if (guarded.ReadStamp(out FileOwnership now).Identity != guarded.Main)
        {
            return;
        }

        if (_ownership is { } before && before != now)
        {
            guarded.SetOwnership(FileRole.Wal, now);
            guarded.SetOwnership(FileRole.Shared, now);
        }

        _ownership = now;
    }
}
