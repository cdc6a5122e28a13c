using System.Globalization;
using Graft.DatabasePages;

namespace Graft.Programs;

/// <summary>The files that the program opens. Each start gets new ones, made from the log of pages.</summary>
/// <remarks>
/// A file is replaced only if its contents were replicated. Any other file is adopted if the log has no such database
/// yet, and moved aside otherwise.
/// </remarks>
internal sealed class ProgramFiles : IDisposable
{
    // The notes of a node have a size limit.
    private const int AsideNotesMax = 4;

    private readonly IReadOnlyList<ProgramDatabase> _databases;
    private readonly Action<string> _warn;
    private readonly AsideFiles _aside;
    private readonly Dictionary<string, ReplicatedContent> _contents;

    // Lists the files that were created here or adopted from here.
    private readonly string _knownPath;
    private readonly string _lastRunPath;
    private readonly Lock _gate = new();
    private readonly List<ProgramDatabase> _changed = [];
    private bool _hasMade;

    /// <param name="databases">The files.</param>
    /// <param name="home">The node's data directory.</param>
    /// <param name="boot">The current boot of this machine.</param>
    /// <param name="warn">Logs a warning.</param>
    internal ProgramFiles(IReadOnlyList<ProgramDatabase> databases, string home, MachineBoot boot, Action<string> warn)
    {
        (_databases, _warn, _aside) = (databases, warn, new AsideFiles(home));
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

    /// <summary>The number of the last run of the program on this machine; 0 if none is recorded.</summary>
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
                string.Join('\n', changed.Concat(aside.TakeLast(AsideNotesMax).Select(AsideFiles.Describe)))
            );
        }
    }

    /// <summary>
    /// Warns about files that changed while this node was stopped. The program may not start here for a long time.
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
                // Otherwise the file was being replaced while it was read.
                if (isChanged && !_hasMade)
                {
                    _changed.Add(database);
                    _warn(DescribeChanged(database));
                }
            }
        }
    }

    /// <summary>Prepares the files for a run. No process has them open.</summary>
    /// <param name="databases">The databases of the run.</param>
    /// <param name="source">What the log has.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>Whether the program begins with a file that the log doesn't have.</returns>
    /// <exception cref="IOException">A file can't be made or moved.</exception>
    internal bool Make(IReadOnlyList<ProgramDatabase> databases, PageSource source, CancellationToken cancellation)
    {
        lock (_gate)
        {
            _hasMade = true;
            _changed.RemoveAll(databases.Contains);
        }

        bool isWhole = false;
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
            isWhole |= database.Exists;
        }

        return isWhole;
    }

    /// <summary>Returns the observer that must see every commit of a database.</summary>
    internal ICommitObserver ObserverOf(string name) => _contents[name];

    /// <summary>Ends a run, after all its processes have exited.</summary>
    internal void EndRun()
    {
        foreach (ProgramDatabase database in _databases)
        {
            _contents[database.Name].End(database.RealPath);
        }
    }

    private static bool HasData(string path) =>
        Array.Exists(["", "-wal", "-journal"], end => new FileInfo(path + end) is { Exists: true, Length: > 0 });

    // The main file last: a WAL without it would look like data that the cluster lacks.
    private static void Delete(string path)
    {
        Array.ForEach(ProgramDatabase.SidecarSuffixes, end => File.Delete(path + end));
        File.Delete(path);
    }

    private static string DescribeChanged(ProgramDatabase database) =>
        $"{database.RealPath} was changed without Graft, and the cluster doesn't have these changes. The file will be "
        + "moved aside when the program starts on this machine. To replace the cluster's database with it, copy it to "
        + $"the machine where the program runs, and run there: {AsideFiles.RestoreCommand(database.Path, "COPY")}";

    private void Replace(ProgramDatabase database, PageSource source, CancellationToken cancellation)
    {
        string path = database.RealPath;
        ReplicatedContent content = _contents[database.Name];
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        ulong? old = ContentDigest.Compute(path, hashes: null, cancellation);
        bool isHalfMoved = AsideFiles.IsHalfMoved(path, SuffixOf(database));
        bool mustKeep = HasData(path) && (isHalfMoved || !content.Covers(path, old));
        if (!mustKeep)
        {
            // First, so that the disk needn't have space for both files.
            Delete(path);
        }

        // Under another name, so that a crash leaves no incomplete file that would have to be kept.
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
        _warn(AsideFiles.Describe(_aside.Move(database.RealPath, SuffixOf(database))));

    private string SuffixOf(ProgramDatabase database) =>
        IsKnown(database) ? AsideFiles.NotReplicated : AsideFiles.BeforeGraft;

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
