namespace Graft.Run.Files;

/// <summary>Detects changes to the names in the directories without a watch during a pass. Not thread-safe.</summary>
/// <remarks>
/// A scan misses a file that moves into a directory that has already been listed. Only if no directory has changed
/// since its listing do the listings show all files.
/// </remarks>
internal sealed class UnwatchedListings(SyncContext context)
{
    private readonly List<(TreePath Path, LocalStatus Status, HashSet<(TreePath, ulong)>? Entries)> _listings = [];

    internal void Clear() => _listings.Clear();

    /// <summary>Lists a directory, and records its state.</summary>
    internal IReadOnlyList<byte[]>? List(TreePath directory)
    {
        // If the timestamps are recent, another change may not advance them.
        long recentNs = context.NowNs - SyncContext.TimestampErrorNs;
        LocalStatus status = context.Local.Stat(directory);
        IReadOnlyList<byte[]>? names = context.Local.List(directory);
        _listings.Add((directory, status, status.ChangedNs >= recentNs ? [.. Identify(directory, names)] : null));
        return names;
    }

    /// <summary>Returns a directory that has changed since it was listed.</summary>
    internal TreePath? FindChanged()
    {
        foreach ((TreePath directory, LocalStatus status, HashSet<(TreePath, ulong)>? entries) in _listings)
        {
            try
            {
                if (
                    context.Local.Stat(directory) != status
                    || entries?.SetEquals(Identify(directory, context.Local.List(directory))) == false
                )
                {
                    return directory;
                }
            }
            catch (IOException)
            {
                // The next pass reports the failure.
                return directory;
            }
        }

        return null;
    }

    private IEnumerable<(TreePath, ulong)> Identify(TreePath directory, IReadOnlyList<byte[]>? names) =>
        (names ?? []).Select(name => directory.Child(name)).Select(path => (path, context.Local.Stat(path).Inode));
}
