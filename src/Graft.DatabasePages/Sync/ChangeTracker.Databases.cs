namespace Graft.DatabasePages;

// The supervisor sends a Released hint before the application replaces a database, but the node can see the
// replacement first. The new file is then still ignored, and a round would delete its previous name.
internal sealed partial class ChangeTracker
{
    // The file of each database, as far as it is known.
    private readonly Dictionary<TreePath, (LocalKind Kind, ulong Inode)> _databaseFiles = [];

    // When the file of a database left its path. A late hint must not change the order in which names were vacated.
    private readonly Dictionary<TreePath, long> _vacatedAt = [];
    private long _releasedAt;

    /// <summary>When a database was last released. An earlier cut may lack the file that has replaced it.</summary>
    internal long ReleasedAt => Volatile.Read(ref _releasedAt);

    /// <summary>Records which file is at the path of a database.</summary>
    internal void Identify(TreePath database)
    {
        if (TryIdentify(database) is { Kind: not LocalKind.Missing } file)
        {
            lock (_gate)
            {
                if (_databases.Contains(database))
                {
                    _databaseFiles[database] = file;
                }
            }
        }
    }

    /// <summary>Returns a database whose file is gone, although it hasn't been released.</summary>
    internal TreePath? FindReplacedDatabase()
    {
        KeyValuePair<TreePath, (LocalKind, ulong)>[] known;
        lock (_gate)
        {
            known = [.. _databaseFiles];
        }

        foreach ((TreePath database, (LocalKind, ulong) file) in known)
        {
            if ((TryIdentify(database) ?? file) != file)
            {
                return database;
            }
        }

        return null;
    }

    private (LocalKind Kind, ulong Inode)? TryIdentify(TreePath database)
    {
        try
        {
            LocalStatus status = _context.Local.Stat(database);
            return (status.Kind, status.Inode);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private void NoteVacated(in FileEvent change)
    {
        if (
            change.Kind is FileEventKind.MovedFrom or FileEventKind.MovedTo or FileEventKind.Deleted
            && _databases.Count > 0
            && _watches.PathOf(change) is { } path
            && _databases.Contains(path)
            && (change.Kind == FileEventKind.MovedFrom || !_vacatedAt.ContainsKey(path))
        )
        {
            _vacatedAt[path] = ++_sequence;
        }
    }

    private void Release(TreePath database)
    {
        _databaseFiles.Remove(database);
        foreach (TreePath file in DatabaseCompanions.FilesOf(database))
        {
            Require(file).ModifiedAt = _sequence;
        }

        // The database is about to be renamed or deleted, and its sidecars must reach the tree before it does. Events
        // for a directory above it, or for a file or directory that has taken its name, may have been ignored already.
        MarkFound(database, isDirectory: false, inode: 0);
        DirtyPath entry = Require(database);
        entry.DisplacedAt = _vacatedAt.Remove(database, out long at) ? Math.Max(at, entry.SyncedAt + 1) : _sequence;
        RequestScan(entry);
        for (TreePath parent = database.Parent; !parent.IsEmpty; parent = parent.Parent)
        {
            Require(parent);
        }

        Volatile.Write(ref _releasedAt, _sequence);
    }
}
