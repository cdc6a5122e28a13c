namespace Graft.DatabasePages;

/// <summary>
/// Distinguishes the application's unpublished deletions from those of outside processes, by matching the
/// supervisor's hints with inotify events. Thread-safe.
/// </summary>
/// <remarks>The result decides what the <see cref="Trash"/> keeps. Both kinds are published alike.</remarks>
internal sealed class RemovalLedger(TimeProvider time)
{
    private const int PathsMax = 1_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<TreePath, Removal> _removals = [];

    private enum Kind : byte
    {
        Announced,
        Deleted,
        DeletedIndependently,
        MovedOut,
        Renamed,
    }

    /// <summary>Whether the unpublished outside deletions may be the beginning of a wipe.</summary>
    internal bool HasRecent
    {
        get
        {
            lock (_gate)
            {
                long[] times = [.. from each in _removals.Values where each.IsOutside select each.Timestamp];
                return times.Length > 0
                    && time.GetElapsedTime(times.Max()) < Trash.QuietPeriod
                    && time.GetElapsedTime(times.Min()) < Trash.RetentionMax;
            }
        }
    }

    /// <summary>Records the application's hint, which can precede or follow the event.</summary>
    internal void Announce(TreePath path) => Add(path, hints: 1, kind: null);

    /// <param name="path">The path.</param>
    /// <param name="isIndependent">Whether the deletion is unrelated to any other unpublished change.</param>
    internal void OnDeleted(TreePath path, bool isIndependent) =>
        Add(path, hints: -1, isIndependent ? Kind.DeletedIndependently : Kind.Deleted);

    internal void OnMovedFrom(TreePath path) => Add(path, hints: -1, Kind.MovedOut);

    /// <summary>Records that the last move from a path has ended inside the roots.</summary>
    internal void OnRenamed(TreePath path) => Add(path, hints: 0, Kind.Renamed);

    /// <summary>Returns whether the application and renames fail to explain why an entry has left its path.</summary>
    internal bool IsOutside(TreePath entry)
    {
        lock (_gate)
        {
            // A directory takes its contents along when it moves, but must be empty to be deleted.
            for (TreePath path = entry; !path.IsEmpty; path = path.Parent)
            {
                if (_removals.TryGetValue(path, out Removal removal) && (path == entry || removal.MayHaveMoved))
                {
                    return removal.IsOutside;
                }
            }

            return true;
        }
    }

    /// <summary>Lists the outside deletions that are unrelated to any other unpublished change.</summary>
    internal TreePath[] ListIndependent()
    {
        lock (_gate)
        {
            return
            [
                .. _removals
                    .Where(static each => each.Value is { IsOutside: true, Last: Kind.DeletedIndependently })
                    .Select(static each => each.Key),
            ];
        }
    }

    internal void OnCreated(TreePath path)
    {
        lock (_gate)
        {
            if (_removals.TryGetValue(path, out Removal removal) && removal.Last == Kind.DeletedIndependently)
            {
                _removals[path] = removal with { Last = Kind.Deleted };
            }
        }
    }

    /// <summary>Forgets the events of a path whose changes are published.</summary>
    internal void Confirm(TreePath path)
    {
        lock (_gate)
        {
            if (_removals.Remove(path, out Removal removal) && removal.Hints > 0)
            {
                _removals[path] = new Removal(removal.Hints, Kind.Announced, removal.Timestamp, WasMoved: false);
            }
        }
    }

    /// <summary>Drops the hints of calls that failed or had no event.</summary>
    /// <param name="unpublished">The age of the oldest change that may not be published.</param>
    internal void Expire(TimeSpan unpublished)
    {
        lock (_gate)
        {
            foreach ((TreePath path, Removal removal) in _removals)
            {
                if (time.GetElapsedTime(removal.Timestamp) > unpublished + Trash.QuietPeriod)
                {
                    _removals.Remove(path);
                }
            }

            if (_removals.Count == 0)
            {
                _removals.TrimExcess();
            }
        }
    }

    private void Add(TreePath path, int hints, Kind? kind)
    {
        lock (_gate)
        {
            if (_removals.TryGetValue(path, out Removal old) || (hints != 0 && _removals.Count < PathsMax))
            {
                bool wasMoved = old.WasMoved || kind == Kind.MovedOut;
                _removals[path] = new Removal(old.Hints + hints, kind ?? old.Last, time.GetTimestamp(), wasMoved);
            }
        }
    }

    // Hints is the number of hints minus the number of events.
    private readonly record struct Removal(int Hints, Kind Last, long Timestamp, bool WasMoved)
    {
        internal bool IsOutside => Hints < 0 && Last != Kind.Renamed;

        internal bool MayHaveMoved => WasMoved || Hints > 0;
    }
}
