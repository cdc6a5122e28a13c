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
/// unless they already equal those.
/// </summary>
/// <remarks>
/// A file is replaced only if its contents were replicated. Any other file is adopted as the initial contents if the
/// cluster doesn't have that database yet, and is moved aside otherwise.
/// </remarks>
internal sealed class ProgramFiles : IDisposable
{
    // The maximum number of moved files to describe, because NodeVitals.ProgramNotes has a size limit.
    private const int AsideNotesMax = 4;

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
    private readonly Lock _gate = new();
    private readonly List<ProgramDatabase> _changed = [];
    private bool _hasMade;

    /// <param name="databases">The application's database files.</param>
    /// <param name="home">The node's data directory.</param>
    /// <param name="boot">The current boot of this machine.</param>
    /// <param name="warn">Logs a warning.</param>
    internal ProgramFiles(IReadOnlyList<ProgramDatabase> databases, string home, MachineBoot boot, Action<string> warn)
    {
        (_databases, _warn, _aside) = (databases, warn, new SetAsideFiles(home));
        _knownPath = Path.Join(home, "program-files");
        _lastRunPath = Path.Join(home, "program-run");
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
        lock (_gate)
        {
            string[] changed = [.. _changed.Where(static database => database.Exists).Select(DescribeChanged)];
            return (
                aside.Length + changed.Length,
                string.Join('\n', changed.Concat(aside.TakeLast(AsideNotesMax).Select(SetAsideFiles.Describe)))
            );
        }
    }

    /// <summary>
    /// Warns about files that changed while this node was stopped. Otherwise the changes would go unnoticed until the
    /// application starts on this machine, which may be much later.
    /// </summary>
    internal void FindChanged(CancellationToken cancellation)
    {
        foreach (ProgramDatabase database in _databases)
        {
            ReplicatedContent content = ContentOf(database);
            string path = database.RealPath;
            bool isChanged =
                database.Exists
                && content.HasRecord
                && !content.Covers(path, ContentDigest.Compute(path, hashes: null, cancellation));
            lock (_gate)
            {
                // Once Make has been called, an apparent change may only mean that the file was replaced during the
                // read.
                if (isChanged && !_hasMade)
                {
                    _changed.Add(database);
                    _warn(DescribeChanged(database));
                }
            }
        }
    }

    /// <summary>Prepares the files for a run. No process may have them open.</summary>
    /// <param name="databases">The named databases of the run.</param>
    /// <param name="source">The replicated pages.</param>
    /// <param name="hasDirectories">Whether to rebuild the databases in the replicated directories too.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The real paths of the files that were rebuilt from the replicated pages.</returns>
    /// <exception cref="IOException">A file can't be created or moved.</exception>
    internal string[] Make(
        IReadOnlyList<ProgramDatabase> databases,
        PageSource source,
        bool hasDirectories,
        CancellationToken cancellation
    )
    {
        lock (_gate)
        {
            _hasMade = true;
            _changed.RemoveAll(databases.Contains);
        }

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

            if (!database.Exists && HasData(database.RealPath))
            {
                // SQLite would delete a WAL or journal that has no database.
                MoveAside(database);
            }

            ContentOf(database).BeginEmpty();
        }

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
    internal bool TryDeleteReplicated(string name, CancellationToken cancellation)
    {
        if (Find(name) is not { } database || !File.Exists(RecordPathOf(name)))
        {
            return false;
        }

        string path = database.RealPath;
        if (!ContentOf(database).Covers(path, ContentDigest.Compute(path, hashes: null, cancellation)))
        {
            return false;
        }

        SqliteFiles.Delete(path);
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
        Array.Exists(["", "-wal", "-journal"], suffix => new FileInfo(path + suffix) is { Exists: true, Length: > 0 });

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

    private static string DescribeChanged(ProgramDatabase database) =>
        $"{database.RealPath} was modified outside of Graft, and the cluster doesn't have these changes. "
        + "The file will be moved aside when the application starts on this machine."
        + (
            SetAsideFiles.IsEmpty(database.RealPath)
                ? ""
                : " To replace the cluster's database with this file, copy it with any -wal or -journal file to the "
                    + "machine that runs the application, and run this command there: "
                    + SetAsideFiles.RestoreCommand(database.Path, "COPY")
        );

    private ProgramDatabase? Find(string name) =>
        _databases.FirstOrDefault(database => database.Name == name)
        ?? (Locate(name) is { } path ? new ProgramDatabase(name, path) : null);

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
        ulong? old = ContentDigest.Compute(path, hashes, cancellation, (number, page) =>
            checksum = unchecked(checksum + PageHash.Of(number, page))
        );
        bool isHalfMoved = _aside.IsHalfMoved(path, SuffixOf(database));
        bool mustKeep = HasData(path) && (isHalfMoved || !content.Covers(path, old));
        source.Tree.TryFind(TreePath.Of(database.Name), out TreeEntry entry);
        FileOwnership? ownership = DatabaseOwnership.Choose(path, entry.Attributes, isLocalFileTrusted: !mustKeep);
        if (old is { } digest && !mustKeep && IsCurrent(database, source, checksum))
        {
            SqliteFiles.DeleteSidecars(path);
            DatabaseOwnership.Apply(path, ownership);
            content.Begin(digest, hashes);
            MarkKnown(database);
            content.Save();
            return;
        }

        DatabaseOwnership.CreateDirectory(Path.GetDirectoryName(path)!, ownership);
        if (!mustKeep)
        {
            // Delete the old file first, so that the disk doesn't need space for both files.
            SqliteFiles.Delete(path);
        }

        // Build the file under a temporary name. Otherwise a crash could leave an incomplete database that the next
        // start would have to preserve.
        string fresh = path + ".graft-new";
        try
        {
            source.MakeFile(database.Name, fresh, cancellation);
            DatabaseOwnership.Apply(fresh, ownership);
            ulong replicated = content.Begin(fresh, cancellation);
            if (mustKeep && (isHalfMoved || old != replicated))
            {
                MoveAside(database);
            }

            SqliteFiles.Delete(path);
            MarkKnown(database);
            content.Save();
            SqliteFiles.Place(fresh, path, replaces: false);
        }
        finally
        {
            File.Delete(fresh);
        }
    }

    private void MoveAside(ProgramDatabase database) =>
        _warn(SetAsideFiles.Describe(_aside.Move(database.RealPath, SuffixOf(database))));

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
