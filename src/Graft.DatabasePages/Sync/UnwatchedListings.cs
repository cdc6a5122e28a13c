namespace Graft.DatabasePages;

/// <summary>Detects changes to the names in the directories without a watch during a pass. Not thread-safe.</summary>
/// <remarks>
/// A scan misses a file that moves into a directory that has already been listed. Only if no directory has changed
/// since its listing do the listings show all files.
/// </remarks>
internal sealed class UnwatchedListings(SyncContext context)
{
    private readonly List<(TreePath Path, LocalStatus Status, HashSet<(TreePath, ulong)>? Entries)> _listings = [];

    internal void Clear() => _listings.Clear();

    /// <summary>Records a directory that is about to be listed.</summary>
    /// <returns>
    /// A set that must receive the paths and inode numbers of the entries, if the directory's timestamps are so recent
    /// that another change may not advance them.
    /// </returns>
    internal HashSet<(TreePath, ulong)>? Add(TreePath directory)
    {
        long recentNs = context.NowNs - SyncContext.TimestampErrorNs;
        LocalStatus status = context.Local.Stat(directory);
        if (status.Kind != LocalKind.Directory)
        {
            return null;
        }

        _listings.Add((directory, status, status.ChangedNs >= recentNs ? [] : null));
        return _listings[^1].Entries;
    }

    /// <summary>Returns a directory that has changed since it was listed.</summary>
    internal TreePath? FindChanged()
    {
        foreach ((TreePath directory, LocalStatus status, HashSet<(TreePath, ulong)>? entries) in _listings)
        {
            if (context.Local.Stat(directory) != status || (entries is not null && !entries.SetEquals(List(directory))))
            {
                return directory;
            }
        }

        return null;
    }

    private IEnumerable<(TreePath, ulong)> List(TreePath directory) =>
        (context.Local.List(directory) ?? [])
            .Select(name => directory.Child(name))
            .Select(path => (path, context.Local.Stat(path).Inode));
}
