using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The state shared by all connections to one file of a <see cref="DiskVfs"/>: its locks, and the shared memory that
/// holds its WAL index.
/// </summary>
/// <param name="name">The file's name.</param>
internal sealed unsafe class SharedFile(string name)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<DiskVfsFile, FileLock> _locks = [];

    // The connections that map the shared memory, each with one bit for each of SQLite's eight WAL locks.
    private readonly Dictionary<DiskVfsFile, (int Shared, int Exclusive)> _maps = [];
    private readonly List<nint> _regions = [];

    internal string Name => name;

    /// <summary>The number of open handles, maintained by the <see cref="DiskVfs"/>.</summary>
    internal int Users { get; set; }

    internal bool IsReserved
    {
        get
        {
            lock (_gate)
            {
                return _locks.Values.Any(static held => held >= FileLock.Reserved);
            }
        }
    }

    /// <summary>Upgrades a lock.</summary>
    /// <returns>Whether the lock was granted.</returns>
    internal bool TryLock(DiskVfsFile file, FileLock level)
    {
        lock (_gate)
        {
            FileLock highest = _locks
                .Where(held => held.Key != file)
                .Select(static held => held.Value)
                .DefaultIfEmpty()
                .Max();
            FileLock mine = _locks.GetValueOrDefault(file);
            if (mine >= level)
            {
                return true;
            }

            bool isFree = level == FileLock.Shared ? highest < FileLock.Pending : highest < FileLock.Reserved;
            bool isAlone = level < FileLock.Pending || highest == FileLock.None;
            if (isFree)
            {
                _locks[file] = isAlone ? level : FileLock.Pending;
            }

            return isFree && isAlone;
        }
    }

    /// <summary>Downgrades a lock.</summary>
    internal void Unlock(DiskVfsFile file, FileLock level)
    {
        lock (_gate)
        {
            if (level == FileLock.None)
            {
                _locks.Remove(file);
            }
            else if (_locks.GetValueOrDefault(file) > level)
            {
                _locks[file] = level;
            }
        }
    }

    /// <summary>
    /// Maps a region of the shared memory, which is initially zeroed. Returns null if the region does not exist and is
    /// not to be created.
    /// </summary>
    internal void* Map(DiskVfsFile file, int region, int size, bool extend)
    {
        lock (_gate)
        {
            _maps.TryAdd(file, default);
            while (extend && _regions.Count <= region)
            {
                _regions.Add((nint)NativeMemory.AllocZeroed((nuint)size));
            }

            return region < _regions.Count ? (void*)_regions[region] : null;
        }
    }

    /// <summary>Acquires or releases a range of the WAL locks.</summary>
    /// <returns>Whether the request was granted.</returns>
    internal bool LockMemory(DiskVfsFile file, int offset, int count, MemoryLockFlags flags)
    {
        int mask = ((1 << count) - 1) << offset;
        lock (_gate)
        {
            (int shared, int exclusive) = _maps.GetValueOrDefault(file);
            if (flags.HasFlag(MemoryLockFlags.Unlock))
            {
                _maps[file] = (shared & ~mask, exclusive & ~mask);
                return true;
            }

            bool isShared = flags.HasFlag(MemoryLockFlags.Shared);
            if (
                _maps.Any(held =>
                    held.Key != file && (((isShared ? 0 : held.Value.Shared) | held.Value.Exclusive) & mask) != 0
                )
            )
            {
                return false;
            }

            _maps[file] = isShared ? (shared | mask, exclusive) : (shared, exclusive | mask);
            return true;
        }
    }

    /// <summary>
    /// Unmaps the shared memory. The memory is freed with the last mapping, so the next connection rebuilds the index
    /// from the WAL.
    /// </summary>
    internal void Unmap(DiskVfsFile file)
    {
        lock (_gate)
        {
            _maps.Remove(file);
            if (_maps.Count == 0)
            {
                _regions.ForEach(static region => NativeMemory.Free((void*)region));
                _regions.Clear();
            }
        }
    }

    /// <summary>Releases the locks and mappings of a closed file.</summary>
    internal void Release(DiskVfsFile file)
    {
        Unlock(file, FileLock.None);
        Unmap(file);
    }
}
