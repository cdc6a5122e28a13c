using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Graft.Pages;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>
/// The database files that the application opens. Before each start, they are rebuilt from the replicated pages
/// unless they already equal those. On a standby, they are replaced by the <see cref="StandbyFile"/>.
/// </summary>
/// <remarks>
/// A file is replaced only if its contents were replicated. Any other file is adopted as the initial contents if the
/// cluster doesn't have that database yet, and is moved aside otherwise. A locked file is never deleted, because a
/// connection in WAL mode would keep committing to it without an error.
/// </remarks>
internal sealed class ProgramFiles : IDisposable
{
    // The maximum number of moved files to describe, because NodeVitals.ProgramNotes has a size limit.
    private const int AsideNotesMax = 4;

    private const string DraftSuffix = ".graft-new";

    // Must be shorter than the delay that ReplicatedContent allows after an interrupted run.
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(10);

    private readonly IReadOnlyList<ProgramDatabase> _databases;
    private readonly Action<string> _warn;
    private readonly SetAsideFiles _aside;
    private readonly ConcurrentDictionary<string, (ProgramDatabase Database, ReplicatedContent Content)> _contents =
        new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, SetAsideFile> _imports = new(StringComparer.Ordinal);
    private readonly string _recordsPath;
    private readonly MachineBoot _boot;
    private readonly ITimer _heartbeat;

    // A file that lists the database files that were created on this machine or adopted from this machine.
    private readonly string _knownPath;
    private readonly string _lastRunPath;

    // A file that lists the paths at which a StandbyFile was written since the last run.
    private readonly string _standbyPath;
    private readonly Lock _gate = new();

    /// <param name="databases">The application's database files.</param>
    /// <param name="home">The node's data directory.</param>
    /// <param name="boot">The current boot of this machine.</param>
    /// <param name="warn">Logs a warning.</param>
    internal ProgramFiles(IReadOnlyList<ProgramDatabase> databases, string home, MachineBoot boot, Action<string> warn)
    {
        (_databases, _warn, _aside) = (databases, warn, new SetAsideFiles(home));
        _knownPath = Path.Join(home, "program-files");
        _lastRunPath = Path.Join(home, "program-run");
        _standbyPath = Path.Join(home, "program-standby-files");
        (_recordsPath, _boot) = (Path.Join(home, "program-digests"), boot);
        _heartbeat = TimeProvider.System.CreateTimer(_ => Touch(), null, HeartbeatInterval, HeartbeatInterval);
    }

    /// <summary>
    /// Returns the local path of a database that the tree has in a replicated directory, or null if this machine
    /// doesn't replicate that path.
    /// </summary>
    internal Func<string, string?> Locate { get; set; } = static _ => null;

    /// <summary>The number of the application's last run on this machine, or 0 if none is recorded.</summary>
    internal long LastRun
    {
        get =>
            File.Exists(_lastRunPath)
            && long.TryParse(File.ReadAllText(_lastRunPath), CultureInfo.InvariantCulture, out long run)
                ? run
                : 0;
        set => File.WriteAllText(_lastRunPath, value.ToString(CultureInfo.InvariantCulture));
    }

    public void Dispose()
    {
        _heartbeat.Dispose();
        foreach ((_, ReplicatedContent content) in _contents.Values)
        {
            content.Dispose();
        }
    }

    /// <summary>Counts the files with data that the cluster may lack, and describes them for the operator.</summary>
    internal (int Count, string Notes) DescribeUnreplicated()
    {
        SetAsideFile[] aside = _aside.Find();
        return (aside.Length, string.Join('\n', aside.TakeLast(AsideNotesMax).Select(SetAsideFiles.Describe)));
    }

    /// <summary>
    /// Empties the records of replicated contents if the cluster has recovered from a quorum loss since this machine's
    /// last run, because the recovery may have lost those commits. No run may be in progress.
    /// </summary>
    /// <param name="run">The number of the cluster's latest run, which is a log index.</param>
    internal void DiscardRecordsIfRecovered(ulong run)
    {
        if (
            LastRun is > 0 and long last
            && (ulong)last / IndexGap.Stride != run / IndexGap.Stride
            && Directory.Exists(_recordsPath)
        )
        {
            // The files stay, because ListPaths depends on their existence.
            Array.ForEach(Directory.GetFiles(_recordsPath), static record => File.WriteAllBytes(record, []));
        }
    }

    /// <summary>Whether SQLite could open or create a database at a path, instead of rejecting the text file.</summary>
    internal static bool NeedsStandbyFile(ProgramDatabase database)
    {
        string path = database.RealPath;
        return StandbyFile.IsAt(path) ? HasData(path) : Directory.Exists(Path.GetDirectoryName(path));
    }

    /// <summary>
    /// Puts the <see cref="StandbyFile"/> in the place of a database that the tree has. No run may be in progress.
    /// </summary>
    /// <remarks>
    /// Nothing is deleted until all contents are known to be replicated. A crash can leave the main file without its
    /// sidecars, and the next call then moves that file aside.
    /// </remarks>
    /// <exception cref="IOException">Another process is using the database, or a file can't be written.</exception>
    internal void ReplaceWithStandbyFile(ProgramDatabase database, ITreeReader tree, CancellationToken cancellation)
    {
        string path = database.RealPath;
        string draft = path + DraftSuffix;
        using var old = new LockedDatabase(path);
        try
        {
            File.Delete(draft);
            StandbyFile.Create(draft);
            bool mustKeep =
                HasData(path)
                && (_aside.IsHalfMoved(path, SuffixOf(database)) || !IsReplicated(database, tree, cancellation));

            // The text file keeps the database's owner, because the next rebuild takes the owner from it.
            tree.TryFind(TreePath.Of(database.Name), out TreeEntry entry);
            DatabaseOwnership.Apply(draft, DatabaseOwnership.Choose(path, entry.Attributes, !mustKeep));
            if (!ReadStandbyPaths().Contains(path, StringComparer.Ordinal))
            {
                File.AppendAllLines(_standbyPath, [path]);
            }

            old.ThrowIfChanged();
            if (mustKeep)
            {
                MoveAside(database);
                SqliteFiles.Place(draft, path, replaces: false);
                return;
            }

            // The sidecars go first, because SQLite would read their pages instead of the text.
            SqliteFiles.DeleteSidecars(path);
            File.Move(draft, path, overwrite: old.Exists);
            old.Invalidate();
        }
        finally
        {
            File.Delete(draft);
        }
    }

    /// <summary>Prepares the files for a run. The previous run must have ended.</summary>
    /// <param name="databases">The named databases of the run.</param>
    /// <param name="source">The replicated pages.</param>
    /// <param name="hasDirectories">Whether to rebuild the databases in the replicated directories too.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The real paths of the files that were rebuilt from the replicated pages.</returns>
    /// <exception cref="IOException">A file can't be created or moved, or another process is using it.</exception>
    internal string[] Make(
        IReadOnlyList<ProgramDatabase> databases,
        PageSource source,
        bool hasDirectories,
        CancellationToken cancellation
    )
    {
        string[] replicated = [.. source.Databases.Select(static known => known.Name)];
        IEnumerable<ProgramDatabase> discovered = replicated
            .Except(_databases.Select(static database => database.Name), StringComparer.Ordinal)
            .Where(_ => hasDirectories)
            .Select(Find)
            .OfType<ProgramDatabase>();
        List<string> rebuilt = [];
        foreach (ProgramDatabase database in databases.Concat(discovered))
        {
            if (DatabasePlaceholder.IsAt(source.Tree, database.Name))
            {
                // A restore may have gone back to before the database was created.
                TryDeleteReplicated(database.Name, cancellation);
            }
            else if (replicated.Contains(database.Name, StringComparer.Ordinal))
            {
                Replace(database, source, cancellation);
                rebuilt.Add(database.RealPath);
                continue;
            }

            StandbyFile.TryDelete(database.RealPath);
            if (!database.Exists && HasData(database.RealPath))
            {
                // SQLite would delete a WAL or journal that has no database.
                MoveAside(database);
            }

            ContentOf(database).BeginEmpty();
        }

        // The application may use a database that was replicated under earlier options.
        Array.ForEach(ReadStandbyPaths(), static path => StandbyFile.TryDelete(path));
        File.Delete(_standbyPath);
        return [.. rebuilt];
    }

    /// <summary>
    /// Lists the paths of the named databases, and of those that this machine had under earlier options.
    /// </summary>
    internal string[] ListPaths() =>
        [
            .. _databases.Where(static each => !TreePath.Of(each.Name).IsRoot).Select(static each => each.Path),
            .. (File.Exists(_knownPath) ? File.ReadLines(_knownPath) : []).Where(path =>
                File.Exists(RecordPathOf(Path.GetFileName(path)))
                && !_databases.Any(each => each.Name == Path.GetFileName(path))
            ),
        ];

    /// <summary>Returns a database by its name in the tree, or null if this machine doesn't replicate it.</summary>
    internal ProgramDatabase? Find(string name) =>
        _databases.FirstOrDefault(database => database.Name == name)
        ?? (Locate(name) is { } path ? new ProgramDatabase(name, path) : null);

    /// <summary>Returns the observer that must see every commit of a database.</summary>
    /// <exception cref="IOException">This machine doesn't replicate the database.</exception>
    internal ICommitObserver ObserverOf(string name) =>
        ContentOf(Find(name) ?? throw new IOException($"The supervisor reported the unknown database {name}."));

    /// <summary>Records that a database's file was replaced during the run, so that the next run keeps it.</summary>
    internal void MarkForeign(string name)
    {
        if (Find(name) is { } database)
        {
            ContentOf(database).IsForeign = true;
        }
    }

    /// <summary>
    /// Deletes the local files of a database that the tree no longer has, if their contents were replicated. No run may
    /// be in progress.
    /// </summary>
    /// <returns>False if the files must be kept, or were never a database.</returns>
    /// <exception cref="IOException">Another process is using the database.</exception>
    internal bool TryDeleteReplicated(string name, CancellationToken cancellation)
    {
        if (Find(name) is not { } database)
        {
            return false;
        }

        string path = database.RealPath;
        if (StandbyFile.TryDelete(path))
        {
            return true;
        }

        var stamp = DatabaseStamp.Read(path);
        if (
            !File.Exists(RecordPathOf(name))
            || !ContentOf(database).Covers(path, ContentDigest.Compute(path, hashes: null, cancellation))
        )
        {
            return false;
        }

        if (!LockedDatabase.TryDelete(path, stamp))
        {
            throw LockedDatabase.InUse(path);
        }

        File.Delete(RecordPathOf(name));
        return true;
    }

    /// <summary>
    /// Returns whether this machine had the replica's version of a database, and the same file has changed since. A
    /// file that is outdated, or was created again, lacks some of the replicated data.
    /// </summary>
    /// <remarks>
    /// The change may have been an old backup that was copied over the file, so the replica's version is saved.
    /// </remarks>
    internal bool TryPrepareImport(string name, ITreeReader tree, CancellationToken cancellation)
    {
        if (Find(name) is not { } database || new FileInfo(database.RealPath) is not { Exists: true, Length: > 0 })
        {
            return false;
        }

        string path = database.RealPath;
        ReplicatedContent content = ContentOf(database);
        using ITreeContent? replica = tree.Open(TreePath.Of(name));
        ulong? digest = ContentDigest.Compute(path, hashes: null, cancellation);
        if (
            (digest is null && !ContentDigest.HasHotJournal(path))
            || content.Covers(path, digest)
            || replica is not { Pages: not null }
        )
        {
            return false;
        }

        ulong replicated = ContentDigest.Compute(replica, cancellation);
        if (!content.IsRecordOf(path, replicated))
        {
            return false;
        }

        _imports[name] = _aside.Save(path, replica, replicated, cancellation);
        _warn(SetAsideFiles.Describe(_imports[name]));
        return true;
    }

    /// <summary>Reports that a database that <see cref="TryPrepareImport"/> accepted has been imported.</summary>
    internal void ConfirmImport(string name)
    {
        if (_imports.TryRemove(name, out SetAsideFile? saved))
        {
            _warn(SetAsideFiles.Describe(_aside.ConfirmImport(saved)));
        }
    }

    /// <summary>Ends a run. Call this after all of the run's processes have exited.</summary>
    internal void EndRun()
    {
        foreach ((ProgramDatabase database, ReplicatedContent content) in _contents.Values)
        {
            content.End(database.RealPath);
        }
    }

    private static bool HasData(string path) =>
        Array.Exists([path, path + "-wal", path + "-journal"], static file =>
            new FileInfo(file) is { Exists: true, Length: > 0 } && !StandbyFile.IsAt(file)
        );

    // Returns whether the main file can be used as it is. It must not share its contents with a hard-linked backup, and
    // this process must be allowed to change its mode. A WAL or its index may belong to an outside connection, which
    // only a new file separates from the application (databaseIsUnmoved in SQLite's pager.c).
    private static bool IsCurrent(ProgramDatabase database, PageSource source, ulong checksum)
    {
        string path = database.RealPath;
        using ITreeContent? replica = source.Tree.Open(TreePath.Of(database.Name));
        return SupervisorCommand.UnsupportedReason is null
            && Linux.TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: true, out FileStatus file)
            && file.LinkCount == 1
            && (Environment.IsPrivilegedProcess || file.Ownership.User == (uint)Linux.Call(SystemCall.User))
            && !File.Exists(path + "-wal")
            && !File.Exists(path + "-shm")
            && replica?.Pages is { } pages
            && file.Length == (long)pages.PageCount * pages.PageSize
            && checksum == pages.Checksum;
    }

    private string[] ReadStandbyPaths() => File.Exists(_standbyPath) ? File.ReadAllLines(_standbyPath) : [];

    private bool IsReplicated(ProgramDatabase database, ITreeReader tree, CancellationToken cancellation)
    {
        ulong? digest = ContentDigest.Compute(database.RealPath, hashes: null, cancellation);
        if (ContentOf(database).Covers(database.RealPath, digest))
        {
            return true;
        }

        using ITreeContent? replica = digest is null ? null : tree.Open(TreePath.Of(database.Name));
        return replica is { Pages: not null } && digest == ContentDigest.Compute(replica, cancellation);
    }

    private ReplicatedContent ContentOf(ProgramDatabase database) =>
        _contents
            .GetOrAdd(
                database.Name,
                static (_, state) =>
                    (
                        state.Database,
                        new ReplicatedContent(state.Files.FindRecord(state.Database), state.Files._boot)
                        {
                            Replicated = () => state.Files.MarkKnown(state.Database),
                        }
                    ),
                (Files: this, Database: database)
            )
            .Content;

    // A database gets a new name when --files is added for its directory, and its record must follow.
    private string FindRecord(ProgramDatabase database)
    {
        string fileName = Path.GetFileName(database.Path);
        (string record, string former) = (RecordPathOf(database.Name), RecordPathOf(fileName));
        if (
            !File.Exists(record)
            && File.Exists(former)
            && IsKnown(database)
            && !_databases.Any(each => each.Name == fileName)
        )
        {
            File.Copy(former, record);
            File.SetLastWriteTimeUtc(record, File.GetLastWriteTimeUtc(former));
        }

        return record;
    }

    // The name of a database in a replicated directory is a path.
    private string RecordPathOf(string name) =>
        Path.Join(
            _recordsPath,
            name.Contains('/', StringComparison.Ordinal)
                ? Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(name)))
                : name
        );

    private void Touch()
    {
        foreach ((_, ReplicatedContent content) in _contents.Values)
        {
            content.Touch();
        }
    }

    private void Replace(ProgramDatabase database, PageSource source, CancellationToken cancellation)
    {
        string path = database.RealPath;
        ReplicatedContent content = ContentOf(database);
        List<ulong> hashes = [];
        ulong checksum = 0;
        var stamp = DatabaseStamp.Read(path);
        ulong? old = ContentDigest.Compute(path, hashes, cancellation, (number, page) =>
            checksum = unchecked(checksum + PageHash.Of(number, page))
        );
        bool isHalfMoved = _aside.IsHalfMoved(path, SuffixOf(database));
        bool mustKeep = HasData(path) && (isHalfMoved || !content.Covers(path, old));
        if (
            mustKeep
            && LockedDatabase.IsInUse(path)
            && (isHalfMoved || !IsReplicated(database, source.Tree, cancellation))
        )
        {
            // The process that wrote the data may still be using it. A mere reader must not block a failover.
            throw LockedDatabase.InUse(path);
        }

        source.Tree.TryFind(TreePath.Of(database.Name), out TreeEntry entry);
        FileOwnership? ownership = DatabaseOwnership.Choose(path, entry.Attributes, isLocalFileTrusted: !mustKeep);

        // A database that has moved into a replicated directory still has the modes from before, which are outdated.
        EntryAttributes modes = TreePath.Of(database.Name).IsRoot ? entry.Attributes : default;
        if (DatabaseDirectory.Prepare(Path.GetDirectoryName(path)!, modes, ownership) is { } change)
        {
            _warn(change);
        }

        if (old is { } digest && !mustKeep && IsCurrent(database, source, checksum))
        {
            SqliteFiles.DeleteSidecars(path);
            DatabaseOwnership.Apply(path, ownership);
            content.Begin(digest, hashes);
            MarkKnown(database);
            content.Save();
            return;
        }

        // Delete the old file first, so that the disk doesn't need space for both files.
        bool isDeleted = !mustKeep && LockedDatabase.TryDelete(path, stamp);

        // Build the file under a temporary name. Otherwise a crash could leave an incomplete database that the next
        // start would have to preserve.
        string fresh = path + DraftSuffix;
        try
        {
            source.MakeFile(database.Name, fresh, cancellation);
            DatabaseOwnership.Apply(fresh, ownership);
            ulong replicated = content.Begin(fresh, cancellation);
            if (!isDeleted && (isHalfMoved || old != replicated || !LockedDatabase.TryDelete(path, stamp)))
            {
                MoveAside(database);
            }

            MarkKnown(database);
            content.Save();
            SqliteFiles.Place(fresh, path, replaces: false);
        }
        finally
        {
            File.Delete(fresh);
        }
    }

    private void MoveAside(ProgramDatabase database)
    {
        StandbyFile.TryDelete(database.RealPath);
        _warn(SetAsideFiles.Describe(_aside.Move(database.RealPath, SuffixOf(database))));
    }

    private string SuffixOf(ProgramDatabase database) =>
        IsKnown(database) ? SetAsideFiles.NotReplicated : SetAsideFiles.BeforeGraft;

    private void MarkKnown(ProgramDatabase database)
    {
        lock (_gate)
        {
            if (!IsKnown(database))
            {
                File.AppendAllLines(_knownPath, [Path.GetFullPath(database.Path)]);
            }
        }
    }

    private bool IsKnown(ProgramDatabase database) =>
        File.Exists(_knownPath)
        && File.ReadLines(_knownPath).Contains(Path.GetFullPath(database.Path), StringComparer.Ordinal);
}
