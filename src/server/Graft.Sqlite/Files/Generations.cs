using System.Globalization;
using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Manages a database's files as a sequence of generations, each activated by a rename.</summary>
/// <remarks>
/// Under effects replication the data is in <see cref="StoreDirectory"/>, and the current generation is an
/// <see cref="EffectsMarker"/> with an empty companion file that identifies it. A change of the replication mode is
/// therefore one rename too.
/// </remarks>
internal sealed class Generations
{
    /// <summary>The subdirectory of the page store.</summary>
    internal const string StoreDirectory = "pages";

    private const string MarkerSuffix = "-effects";
    private const string Prefix = "state-";
    private const string Suffix = ".db";
    private const string FailedSuffix = ".failed";
    private const string WrongName = "wrong.db";
    private const string IncomingName = "incoming.db";
    private const string RebuildMarkerName = "rebuilding";
    private const string NodeRowsName = "node-rows";
    private const string ImagePrefix = "image-";
    private const string TemporarySuffix = ".tmp";
    private const string WalIndexSuffix = "-shm";
    private const int Digits = 16;

    // The suffixes of the database file and its companion files.
    private static readonly string[] FileSuffixes = ["", .. SqliteFiles.SidecarSuffixes];

    private static readonly int NameLength = Prefix.Length + Digits + Suffix.Length;

    private readonly string _directory;
    private readonly IDisk _disk;
    private ulong _current;
    private volatile bool _isRebuilding;
    private volatile bool _isClosed;
    private long _images;

    // The generation that an effects marker replaced, while its file is kept; otherwise zero.
    private ulong _replaced;

    /// <summary>Finds the current generation and deletes files left over from a crash.</summary>
    /// <param name="disk">A disk rooted at the database's directory. A missing directory is created.</param>
    /// <param name="directory">The same directory, as the path prefix for SQLite.</param>
    /// <param name="onDiskFull">See <see cref="OnDiskFull"/>.</param>
    /// <exception cref="DiskException">The directory cannot be created, read or cleaned up.</exception>
    internal Generations(IDisk disk, string directory, Func<bool>? onDiskFull = null)
    {
        (_disk, _directory, OnDiskFull) = (disk, directory, onDiskFull);

        // A named database can be created while a follower's disk is full. Failing would halt that replica.
        RetryOnFullDisk(() => _disk.CreateDirectory(string.Empty));
        IReadOnlyList<string> names = _disk.ListFiles(string.Empty);
        foreach (string name in names)
        {
            if (TryParse(name, out ulong number))
            {
                _current = Math.Max(_current, number);
            }
        }

        TrackCurrent();
        ReplicatesEffects = HasState && names.Contains(NameOf(_current) + MarkerSuffix, StringComparer.Ordinal);
        bool hasOlder = ReplicatesEffects && names.Contains(NameOf(_current - 1), StringComparer.Ordinal);
        _replaced = hasOlder ? _current - 1 : 0;
        foreach (string name in names)
        {
            bool isOlder =
                name.StartsWith(Prefix, StringComparison.Ordinal)
                && !name.StartsWith(NameOf(_current), StringComparison.Ordinal)
                && !(ReplicatesEffects && name.StartsWith(NameOf(_replaced), StringComparison.Ordinal))
                && !name.EndsWith(FailedSuffix, StringComparison.Ordinal);
            if (
                isOlder
                || (HasState && name.StartsWith(NodeRowsName, StringComparison.Ordinal))
                || name.StartsWith(IncomingName, StringComparison.Ordinal)
                || name.StartsWith(ImagePrefix, StringComparison.Ordinal)
                || name.EndsWith(TemporarySuffix, StringComparison.Ordinal)
            )
            {
                _disk.Delete(name);
            }
        }
    }

    /// <summary>
    /// Called when the disk has no space for an incoming state. Returns whether to retry. If null, the operation fails
    /// without waiting.
    /// </summary>
    internal Func<bool>? OnDiskFull { get; }

    /// <summary>The path of the current state, which may not exist yet.</summary>
    internal string Current => PathOf(NameOf(Volatile.Read(ref _current)));

    /// <summary>The path of a state that is being restored.</summary>
    internal string Incoming => PathOf(IncomingName);

    /// <summary>The disk, rooted at the database's directory.</summary>
    internal IDisk Disk => _disk;

    /// <summary>Whether the current state is in the page store.</summary>
    internal bool ReplicatesEffects { get; private set; }

    /// <summary>Whether the database file that the page store replaced is still kept. Thread-safe.</summary>
    internal bool KeepsReplaced => Volatile.Read(ref _replaced) != 0;

    /// <summary>Whether a state exists.</summary>
    internal bool HasState => _current > 0;

    /// <summary>Whether the database was created empty and has not caught up since. Thread-safe.</summary>
    internal bool IsRebuilding => _isRebuilding;

    /// <summary>Whether a path names a generation's database file or one of its companion files.</summary>
    internal static bool IsStateFile(ReadOnlySpan<char> path) =>
        Path.GetFileName(path) is var name && name.Length >= NameLength && TryParse(name[..NameLength], out _);

    /// <summary>
    /// Reads <see cref="IsRebuilding"/> from the marker file, after creating that file if there is no database yet.
    /// Call this method before the database is created, so that a crash cannot leave a new database without the marker.
    /// </summary>
    /// <remarks>Waits on a full disk, like <see cref="WriteIncoming"/>.</remarks>
    internal void TrackRebuild()
    {
        if (!HasState)
        {
            MarkRebuilding();
        }

        _isRebuilding = _disk.FileExists(RebuildMarkerName);
    }

    private void MarkRebuilding()
    {
        if (!_disk.FileExists(RebuildMarkerName))
        {
            Create(RebuildMarkerName).Dispose();
        }

        FlushNames();
        _isRebuilding = true;
    }

    /// <summary>Clears <see cref="IsRebuilding"/> and durably deletes the marker file. Thread-safe.</summary>
    internal void EndRebuild()
    {
        if (!_isRebuilding)
        {
            return;
        }

        try
        {
            _disk.Delete(RebuildMarkerName);
            FlushNames();
        }
        catch (DiskException)
        {
            // A leftover marker is safe: after the next start, the node waits for a quorum once more.
        }

        _isRebuilding = false;
    }

    /// <summary>Reads the rows of a database that has no state yet, and makes their file durable.</summary>
    /// <returns>No bytes if the file does not exist.</returns>
    internal byte[] ReadNodeRows()
    {
        byte[] bytes = _disk.ReadIfExists(NodeRowsName, Array.MaxLength).ToArray();

        // A killed process may have left the name in the OS cache, where it can still be lost.
        if (bytes.Length > 0)
        {
            FlushNames();
        }

        return bytes;
    }

    /// <summary>Durably replaces those rows. Waits on a full disk, like <see cref="WriteIncoming"/>.</summary>
    internal void WriteNodeRows(byte[] bytes) => RetryOnFullDisk(() => _disk.ReplaceRootFile(NodeRowsName, bytes));

    /// <summary>Deletes those rows, once a state has taken them over.</summary>
    internal void DeleteNodeRows() => _disk.DeleteIfExists(NodeRowsName);

    /// <summary>Starts to watch for the deletion or replacement of the current state's file.</summary>
    internal void TrackCurrent() => _disk.Tracking()?.Add(NameOf(_current), FileUse.State);

    /// <summary>Fsyncs the directory, which makes a new generation's name durable.</summary>
    internal void FlushNames() => _disk.FlushDirectory(string.Empty);

    /// <summary>
    /// Stops creating, replacing and deleting copies. An executor can outlive the state machine, and by then the same
    /// names may belong to the directory's next owner, which deletes leftover copies at startup. Thread-safe.
    /// </summary>
    internal void Close() => _isClosed = true;

    /// <summary>Returns an unused path for a temporary copy of a database.</summary>
    internal string NewImage() =>
        PathOf(string.Create(CultureInfo.InvariantCulture, $"{ImagePrefix}{Interlocked.Increment(ref _images)}.db"));

    /// <summary>Deletes any previous incoming state.</summary>
    internal void ClearIncoming() => Delete(Incoming);

    /// <summary>
    /// Creates the file for an incoming state. Waits on a full disk, like <see cref="WriteIncoming"/>.
    /// </summary>
    internal IDiskFile CreateIncoming() => Create(IncomingName);

    private void RetryOnFullDisk(Action write)
    {
        while (true)
        {
            try
            {
                write();
                return;
            }
            catch (DiskException full) when (full.Error == DiskError.NoSpace && OnDiskFull?.Invoke() == true)
            {
                // The write can be repeated.
            }
        }
    }

    private IDiskFile Create(string name)
    {
        while (true)
        {
            try
            {
                return _disk.Open(name, DiskAccess.Create);
            }
            catch (DiskException full) when (full.Error == DiskError.NoSpace && OnDiskFull?.Invoke() == true)
            {
                // No file was created, so retry.
            }
        }
    }

    /// <summary>Replaces a file with a copy. Neither file may be open.</summary>
    /// <param name="path">The path of the file to replace.</param>
    /// <param name="image">The copy's path, from <see cref="NewImage"/>.</param>
    internal void Replace(string path, string image)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        Delete(path);
        _disk.Rename(Path.GetFileName(image), Path.GetFileName(path));
    }

    /// <summary>Creates the file for a copy.</summary>
    /// <param name="image">The copy's path, from <see cref="NewImage"/>.</param>
    internal IDiskFile CreateImage(string image)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        return _disk.Open(Path.GetFileName(image), DiskAccess.Create);
    }

    /// <summary>
    /// Writes to the file of an incoming state. The state comes from the log or a snapshot, so this waits on a full
    /// disk, as SQLite's own writes do (docs/internals/sqlite.md, J5).
    /// </summary>
    /// <exception cref="DiskException">The write failed, or waiting for space was canceled.</exception>
    internal void WriteIncoming(IDiskFile file, ReadOnlySpan<byte> bytes, long offset)
    {
        while (true)
        {
            try
            {
                file.Write(bytes, offset);
                return;
            }
            catch (DiskException full) when (full.Error == DiskError.NoSpace && OnDiskFull?.Invoke() == true)
            {
                // Retry the whole write at the same offset.
            }
        }
    }

    /// <summary>
    /// Opens a database file for raw reads. The file must not be open in any SQLite connection, because closing this
    /// handle would release that connection's locks (docs/internals/statement-replication.md, K2).
    /// </summary>
    /// <param name="database">The file's path.</param>
    internal IDiskFile Open(string database) => _disk.Open(Path.GetFileName(database), DiskAccess.Read);

    /// <summary>
    /// Makes the incoming state the current one. The rename is the commit point. The file must be closed and complete,
    /// with no companion files.
    /// </summary>
    /// <returns>The path of the previous database file; null if there was none.</returns>
    internal string? Install()
    {
        string? before = RenameIncoming();
        if (!ReplicatesEffects)
        {
            return before;
        }

        ReplicatesEffects = false;
        DeleteReplaced();
        _disk.DeleteIfExists(Path.GetFileName(before!));
        _disk.DeleteIfExists(Path.GetFileName(before!) + MarkerSuffix);
        return null;
    }

    /// <summary>
    /// Makes the page store, which must be durable, the current state. The previous database file is kept until
    /// <see cref="DeleteReplaced"/>.
    /// </summary>
    internal void InstallEffectsMarker()
    {
        ClearIncoming();
        using (IDiskFile file = CreateIncoming())
        {
            WriteIncoming(file, EffectsMarker.Encode(), 0);
        }

        Create(NameOf(_current + 1) + MarkerSuffix).Dispose();
        RenameIncoming();
        ReplicatesEffects = true;
        Volatile.Write(ref _replaced, _current - 1);
    }

    /// <summary>
    /// Deletes the database file that the page store replaced, if that file is still kept. Thread-safe.
    /// </summary>
    /// <param name="setAside">Whether to keep the file for diagnosis instead, as <see cref="SetAside"/> does.</param>
    internal void DeleteReplaced(bool setAside = false)
    {
        ulong replaced = Volatile.Read(ref _replaced);
        if (replaced == 0)
        {
            return;
        }

        if (setAside)
        {
            SetAside(NameOf(replaced));
        }
        else
        {
            Delete(NameOf(replaced));
        }

        Interlocked.CompareExchange(ref _replaced, 0, replaced);
    }

    /// <summary>Durably deletes a closed page store that is not the current state.</summary>
    internal void DeleteStore()
    {
        Invariant.Check(!ReplicatesEffects);
        PageStore.Destroy(_disk, StoreDirectory);
    }

    private string? RenameIncoming()
    {
        using (IDiskFile file = _disk.Open(IncomingName, DiskAccess.ReadWrite))
        {
            file.Flush();
        }

        _disk.FlushDirectory(string.Empty);
        string? before = HasState ? Current : null;
        _disk.Rename(IncomingName, NameOf(_current + 1));
        _disk.FlushDirectory(string.Empty);
        Volatile.Write(ref _current, _current + 1);
        TrackCurrent();
        return before;
    }

    /// <summary>
    /// Marks the current state as failed, because an unknown part of the state may not have reached the disk. The next
    /// start finds no state. Only the newest failed state is kept.
    /// </summary>
    internal void Fail()
    {
        if (ReplicatesEffects)
        {
            // Otherwise the next start would take the file from before the switch for the current state.
            DeleteReplaced();
            FlushNames();
        }

        string failed = NameOf(_current) + FailedSuffix;
        _disk.Rename(NameOf(_current), failed);
        _disk.FlushDirectory(string.Empty);
        DeleteFailedExcept(failed);
    }

    /// <summary>Sets the closed current state aside, and starts a generation that has no file yet.</summary>
    /// <remarks>The name is new, because readers may still have the old file and its WAL open.</remarks>
    /// <param name="tracksRebuild">Whether to set <see cref="IsRebuilding"/>.</param>
    /// <param name="isRetry">Whether the state is a failed rebuild, which must not displace the original.</param>
    internal void StartOver(bool tracksRebuild, bool isRetry)
    {
        _disk.Tracking()?.Clear();
        if (isRetry)
        {
            DeleteReplaced();
            FlushNames();
        }
        else if (_disk.FileExists(NameOf(_current)))
        {
            Fail();
        }

        ReplicatesEffects = false;
        Delete(Current);
        ClearIncoming();
        DeleteNodeRows();
        _disk.DeleteIfExists(NameOf(_current) + MarkerSuffix);
        Volatile.Write(ref _current, _current + 1);

        // An interrupted switch or restore may have used the next name.
        Delete(Current);
        _disk.DeleteIfExists(NameOf(_current) + MarkerSuffix);
        FlushNames();
        PageStore.SetAside(_disk, StoreDirectory);
        if (tracksRebuild)
        {
            MarkRebuilding();
        }
    }

    /// <summary>Deletes the files of the failed state, in either replication mode.</summary>
    internal void DeleteFailed()
    {
        DeleteFailedExcept(kept: null);
        PageStore.DeleteFailed(_disk, StoreDirectory);
    }

    private void DeleteFailedExcept(string? kept)
    {
        foreach (string name in _disk.ListFiles(string.Empty))
        {
            if (name.EndsWith(FailedSuffix, StringComparison.Ordinal) && name != kept)
            {
                _disk.Delete(name);
            }
        }
    }

    /// <summary>
    /// Keeps a diverged database for diagnosis. Only the most recent one is kept, because each is as large as the
    /// state.
    /// </summary>
    /// <param name="database">The path of the database, which must no longer be written to.</param>
    internal void SetAside(string database)
    {
        Delete(PathOf(WrongName));
        foreach (string suffix in FileSuffixes)
        {
            string name = Path.GetFileName(database) + suffix;
            if (_disk.FileExists(name))
            {
                _disk.Rename(name, WrongName + suffix);
            }
        }
    }

    /// <summary>Deletes a database and its companion files.</summary>
    /// <param name="database">The database's path.</param>
    internal void Delete(string database)
    {
        if (_isClosed && Path.GetFileName(database).StartsWith(ImagePrefix, StringComparison.Ordinal))
        {
            return;
        }

        foreach (string suffix in FileSuffixes)
        {
            string name = Path.GetFileName(database) + suffix;
            try
            {
                _disk.DeleteIfExists(name);
            }
            catch (DiskException denied) when (denied.Error == DiskError.Denied && MayBeMapped(name))
            {
                // The name is never used again, and the next start deletes the file.
            }
        }
    }

    // Windows may refuse to delete a memory-mapped file, and a generation's remaining readers map its WAL index.
    private static bool MayBeMapped(string name) =>
        OperatingSystem.IsWindows() && IsStateFile(name) && name.EndsWith(WalIndexSuffix, StringComparison.Ordinal);

    private static string NameOf(ulong number) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number:x16}{Suffix}");

    private static bool TryParse(ReadOnlySpan<char> name, out ulong number)
    {
        number = 0;
        return name.Length == NameLength
            && name.StartsWith(Prefix, StringComparison.Ordinal)
            && name.EndsWith(Suffix, StringComparison.Ordinal)
            && ulong.TryParse(
                name.Slice(Prefix.Length, Digits),
                NumberStyles.HexNumber,
                CultureInfo.InvariantCulture,
                out number
            );
    }

    private string PathOf(string name) => Path.Combine(_directory, name);
}
