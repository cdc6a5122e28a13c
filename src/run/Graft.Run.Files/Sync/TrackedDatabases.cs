using System.Collections.Concurrent;

namespace Graft.Run.Files;

/// <summary>The files that are replicated by their transactions, and that rounds therefore skip. Thread-safe.</summary>
internal sealed class TrackedDatabases
{
    private readonly SyncContext _context;
    private readonly ConcurrentDictionary<TreePath, Database> _databases = [];
    private readonly Func<TreePath, bool> _contains;

    internal TrackedDatabases(SyncContext context)
    {
        (_context, _contains) = (context, _databases.ContainsKey);
        foreach (TreePath path in context.Tree.ListDatabases().Except(context.NewerDatabases))
        {
            if (context.Roots.Contains(path.Root) && !context.IsExcluded(path, false))
            {
                TryAdd(path, emptyAt: 0);
            }
        }
    }

    internal IEnumerable<TreePath> Paths => _databases.Select(static each => each.Key);

    /// <summary>Whether a database was deleted without a release, even if a new file has its inode number.</summary>
    internal bool HasDeleted =>
        _databases.Any(each =>
            each.Value.File is not null && (each.Value.WasDeleted || TryStat(each.Key) is { Kind: LocalKind.Missing })
        );

    /// <param name="path">The database.</param>
    /// <param name="emptyAt">The tracker's sequence number if the file is empty, or else 0.</param>
    internal bool TryAdd(TreePath path, long emptyAt) => _databases.TryAdd(path, new Database(emptyAt, null));

    internal bool TryRemove(TreePath path) => _databases.TryRemove(path, out _);

    /// <summary>Returns whether a path is a database or one of its companions.</summary>
    internal bool Owns(TreePath path) => _contains(path) || DatabaseCompanions.IsCompanion(path, _contains);

    /// <summary>Returns whether an empty file became a database after a sequence number.</summary>
    internal bool IsNew(TreePath path, long sequence) =>
        _databases.TryGetValue(path, out Database? database) && database.EmptyAt > sequence;

    /// <summary>Records which file is at the path of a database.</summary>
    internal void Identify(TreePath path)
    {
        if (_databases.TryGetValue(path, out Database? known) && TryStat(path) is { Kind: not LocalKind.Missing } file)
        {
            _databases.TryUpdate(path, known with { File = file, WasDeleted = false }, known);
        }
    }

    internal void OnDeleted(TreePath path)
    {
        if (_databases.TryGetValue(path, out Database? known))
        {
            _databases.TryUpdate(path, known with { WasDeleted = true }, known);
        }
    }

    /// <summary>Returns a database whose file is gone, although it hasn't been released.</summary>
    internal TreePath? FindReplaced()
    {
        foreach ((TreePath path, Database database) in _databases)
        {
            if (database.File is { } file && (TryStat(path) ?? file) != file)
            {
                return path;
            }
        }

        return null;
    }

    private (LocalKind Kind, ulong Inode)? TryStat(TreePath path)
    {
        try
        {
            LocalStatus status = _context.Local.Stat(path);
            return (status.Kind, status.Inode);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private sealed record Database(long EmptyAt, (LocalKind Kind, ulong Inode)? File, bool WasDeleted = false);
}
