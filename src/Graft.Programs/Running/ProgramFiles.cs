using System.Globalization;
using Graft.DatabasePages;

namespace Graft.Programs;

/// <summary>
/// The database files that the application opens. They are rebuilt from the replicated pages before each start.
/// </summary>
/// <remarks>
/// A file is replaced only if its contents were replicated. Any other file is adopted as the initial contents if the
/// cluster doesn't have that database yet, and is moved aside otherwise.
/// </remarks>
internal sealed class ProgramFiles : IDisposable
{
    // The maximum number of moved files to describe, because NodeVitals.ProgramNotes has a size limit.
    private const int AsideNotesMax = 4;

    private readonly IReadOnlyList<ProgramDatabase> _databases;
    private readonly Action<string> _warn;
    private readonly SetAsideFiles _aside;
    private readonly Dictionary<string, ReplicatedContent> _contents;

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
        _contents = databases.ToDictionary(
            static database => database.Name,
            database => new ReplicatedContent(Path.Join(home, "program-digests", database.Name), boot)
            {
                Replicated = () => MarkKnown(database),
            },
            StringComparer.Ordinal
        );
    }

    /// <summary>Whether this machine has a database file that may be missing from the log.</summary>
    internal bool HasOwn => _databases.Any(database => database.Exists && !IsKnown(database));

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
        foreach (ReplicatedContent content in _contents.Values)
        {
            content.Dispose();
        }
    }

    /// <summary>Counts the files with data that the cluster may lack, and describes them for the operator.</summary>
    internal (int Count, string Notes) DescribeUnreplicated()
    {
        string[] aside = _aside.Find();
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
            ReplicatedContent content = _contents[database.Name];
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
    /// <param name="databases">The databases of the run.</param>
    /// <param name="source">The replicated pages.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>Whether the application starts with an existing file that the log doesn't have yet.</returns>
    /// <exception cref="IOException">A file can't be created or moved.</exception>
    internal bool Make(IReadOnlyList<ProgramDatabase> databases, PageSource source, CancellationToken cancellation)
    {
        lock (_gate)
        {
            _hasMade = true;
            _changed.RemoveAll(databases.Contains);
        }

        bool hasUnreplicatedFile = false;
        foreach (ProgramDatabase database in databases)
        {
            if (source.Databases.Any(known => known.Name == database.Name))
            {
                Replace(database, source, cancellation);
                continue;
            }

            if (!database.Exists && HasData(database.RealPath))
            {
                // SQLite would delete a WAL or journal that has no database.
                MoveAside(database);
            }

            _contents[database.Name].BeginEmpty();
            hasUnreplicatedFile |= database.Exists;
        }

        return hasUnreplicatedFile;
    }

    /// <summary>Returns the observer that must see every commit of a database.</summary>
    internal ICommitObserver ObserverOf(string name) => _contents[name];

    /// <summary>Ends a run. Call this after all of the run's processes have exited.</summary>
    internal void EndRun()
    {
        foreach (ProgramDatabase database in _databases)
        {
            _contents[database.Name].End(database.RealPath);
        }
    }

    private static bool HasData(string path) =>
        Array.Exists(["", "-wal", "-journal"], suffix => new FileInfo(path + suffix) is { Exists: true, Length: > 0 });

    // Delete the main file last, because a leftover WAL would look like data that the cluster lacks.
    private static void Delete(string path)
    {
        Array.ForEach(ProgramDatabase.SidecarSuffixes, suffix => File.Delete(path + suffix));
        File.Delete(path);
    }

    private static string DescribeChanged(ProgramDatabase database) =>
        $"{database.RealPath} was modified outside of Graft, and the cluster doesn't have these changes. "
        + "The file will be moved aside when the application starts on this machine. "
        + "To replace the cluster's database with this file, copy the file to the machine that runs the application, "
        + $"and run this command there: {SetAsideFiles.RestoreCommand(database.Path, "COPY")}";

    private void Replace(ProgramDatabase database, PageSource source, CancellationToken cancellation)
    {
        string path = database.RealPath;
        ReplicatedContent content = _contents[database.Name];
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        ulong? old = ContentDigest.Compute(path, hashes: null, cancellation);
        bool isHalfMoved = SetAsideFiles.IsHalfMoved(path, SuffixOf(database));
        bool mustKeep = HasData(path) && (isHalfMoved || !content.Covers(path, old));
        if (!mustKeep)
        {
            // Delete the old file first, so that the disk doesn't need space for both files.
            Delete(path);
        }

        // Build the file under a temporary name. Otherwise a crash could leave an incomplete database that the next
        // start would have to preserve.
        string fresh = path + ".graft-new";
        try
        {
            source.MakeFile(database.Name, fresh, cancellation);
            ulong replicated = content.Begin(fresh, cancellation);
            if (mustKeep && (isHalfMoved || old != replicated))
            {
                MoveAside(database);
            }

            Delete(path);
            MarkKnown(database);
            content.Save();
            File.Move(fresh, path);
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
