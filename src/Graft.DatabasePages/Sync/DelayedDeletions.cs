namespace Graft.DatabasePages;

/// <summary>
/// Delays the deletions by outside processes, so that an <c>rm -rf</c> of a root is recognized before it spreads. Not
/// thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="release">Receives each path whose deletion is no longer delayed.</param>
internal sealed class DelayedDeletions(TimeProvider time, Action<TreePath> release)
{
    private const int AnnouncedMax = 100_000;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(1);

    // The paths that the application is about to delete, with the timestamp of the hint.
    private readonly Dictionary<TreePath, long> _announced = [];
    private readonly Dictionary<TreePath, (long Timestamp, bool IsIndependent)> _delayed = [];

    // The paths that a scan found missing while deletions were delayed.
    private readonly HashSet<TreePath> _suspected = [];

    internal bool IsEmpty => _delayed.Count == 0;

    /// <summary>The released deletions that are unrelated to any other unpublished change.</summary>
    internal HashSet<TreePath> Independent { get; } = [];

    internal bool Contains(TreePath path) => _delayed.ContainsKey(path) || _suspected.Contains(path);

    /// <summary>Records the application's hint, which can precede or follow the event.</summary>
    internal void Announce(TreePath path)
    {
        if (!Cancel(path) && _announced.Count < AnnouncedMax)
        {
            _announced[path] = time.GetTimestamp();
        }
    }

    internal void OnRemoved(TreePath path, bool isIndependent)
    {
        if (!_announced.Remove(path))
        {
            _delayed[path] = (time.GetTimestamp(), isIndependent);
        }
    }

    internal void Suspect(TreePath path)
    {
        if (!IsEmpty)
        {
            _suspected.Add(path);
        }
    }

    /// <summary>Ends the delay of one path, and returns whether there was one.</summary>
    internal bool Cancel(TreePath path)
    {
        if (_suspected.Remove(path))
        {
            release(path);
        }

        Independent.Remove(path);
        if (!_delayed.Remove(path))
        {
            return false;
        }

        release(path);
        if (IsEmpty)
        {
            ReleaseAll();
        }

        return true;
    }

    /// <summary>Releases the deletions once they have stopped, and drops the hints of failed calls.</summary>
    internal void Expire()
    {
        foreach ((TreePath path, long timestamp) in _announced)
        {
            if (time.GetElapsedTime(timestamp) > Pause)
            {
                _announced.Remove(path);
            }
        }

        if (
            !IsEmpty
            && (
                time.GetElapsedTime(_delayed.Values.Max(static each => each.Timestamp)) >= Pause
                || time.GetElapsedTime(_delayed.Values.Min(static each => each.Timestamp)) >= DelayMax
            )
        )
        {
            ReleaseAll();
        }
    }

    internal void ReleaseAll()
    {
        Independent.UnionWith(_delayed.Where(static each => each.Value.IsIndependent).Select(static each => each.Key));
        foreach (TreePath path in _delayed.Keys.Concat(_suspected))
        {
            release(path);
        }

        _delayed.Clear();
        _suspected.Clear();
    }
}
