namespace Graft.DatabasePages;

// The supervisor sends a Released hint before the application replaces a database, but the node can see the
// replacement first. The new file is then still ignored, and a round would delete its previous name.
internal sealed partial class ChangeTracker
{
    // The file of each database, as far as it is known.
    private readonly Dictionary<TreePath, (LocalKind Kind, ulong Inode)> _databaseFiles = [];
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
        RequestScan(Displace(database));
        for (TreePath parent = database.Parent; !parent.IsEmpty; parent = parent.Parent)
        {
            DirtyPath entry = Require(parent);
            (entry.FoundAt, entry.FoundInode) = (_sequence, 0);
        }

        Volatile.Write(ref _releasedAt, _sequence);
    }
}
