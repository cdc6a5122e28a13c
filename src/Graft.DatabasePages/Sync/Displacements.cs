namespace Graft.DatabasePages;

/// <summary>
/// The paths at which the tree may have the only copy of a file that is now somewhere else. Not thread-safe.
/// </summary>
/// <remarks>
/// A displacement covers everything below its path. It lasts until the tree has every file that existed at a later
/// instant, whatever has happened to the path meanwhile. Times are sequence numbers of the <see cref="ChangeTracker"/>.
/// </remarks>
internal sealed class Displacements
{
    private readonly Dictionary<TreePath, long> _paths = [];

    // The latest displacement inside each directory.
    private readonly Dictionary<TreePath, long> _inside = [];

    internal int Count => _paths.Count;

    internal void Add(TreePath path, long sequence)
    {
        _paths[path] = sequence;
        for (path = path.Parent; !path.IsEmpty; path = path.Parent)
        {
            _inside[path] = sequence;
        }
    }

    /// <summary>Returns when a path or a directory above it was last displaced, or 0.</summary>
    internal long Find(TreePath path)
    {
        long latest = 0;
        for (; Count > 0 && !path.IsEmpty; path = path.Parent)
        {
            latest = Math.Max(latest, _paths.GetValueOrDefault(path));
        }

        return latest;
    }

    /// <summary>Returns when a path, a directory above it or anything inside it was last displaced, or 0.</summary>
    internal long FindOverlapping(TreePath path) =>
        Count == 0 ? 0 : Math.Max(Find(path), _inside.GetValueOrDefault(path));

    /// <summary>Removes the displacements up to and including a sequence number.</summary>
    internal void Resolve(long sequence)
    {
        Remove(_paths, sequence);
        Remove(_inside, sequence);
    }

    private static void Remove(Dictionary<TreePath, long> times, long sequence)
    {
        foreach ((TreePath path, long time) in times)
        {
            if (time <= sequence)
            {
                times.Remove(path);
            }
        }

        if (times.Count < 16 && times.Capacity > 4096)
        {
            times.TrimExcess();
        }
    }
}
