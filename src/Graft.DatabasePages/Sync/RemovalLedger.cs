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
    private long _pass;

    private enum Kind : byte
    {
        Announced,
        Deleted,
        DeletedIndependently,
        MovedOut,
        Renamed,
    }

    internal DirectoryRenames Renames { get; } = new();

    /// <summary>Whether the unpublished outside deletions may be the beginning of a wipe.</summary>
    internal bool HasRecent
    {
        get
        {
            lock (_gate)
            {
                return _removals.Values.Any(static each => each.IsRecent);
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

    /// <summary>Returns whether an outside process has removed an entry, or null if there is no record.</summary>
    /// <param name="entry">The entry's path.</param>
    /// <param name="hasArrived">Recognizes a directory that exists elsewhere, so its move explains no loss.</param>
    internal bool? IsOutside(TreePath entry, Func<TreePath, bool>? hasArrived = null)
    {
        lock (_gate)
        {
            // A directory takes its contents along when it moves, but must be empty to be deleted.
            for (TreePath path = entry; !path.IsEmpty && hasArrived?.Invoke(path) != true; path = path.Parent)
            {
                if (_removals.TryGetValue(path, out Removal removal) && (path == entry || removal.MayHaveMoved))
                {
                    return removal.IsOutside;
                }
            }

            return null;
        }
    }

    /// <summary>Lists the other removals, each with whether its event preceded the current pass.</summary>
    internal (TreePath Path, bool IsCaptured)[] ListDeliberate()
    {
        lock (_gate)
        {
            return
            [
                .. _removals
                    .Where(static each => !each.Value.IsOutside)
                    .Select(each => (each.Key, each.Value.Last != Kind.Announced && each.Value.Pass < _pass)),
            ];
        }
    }

    /// <summary>Lists the final outside deletions that are unrelated to any other unpublished change.</summary>
    internal TreePath[] ListIndependent()
    {
        lock (_gate)
        {
            return
            [
                .. _removals
                    .Where(static each =>
                        each.Value is { IsOutside: true, IsFinal: true, Last: Kind.DeletedIndependently }
                    )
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

    internal void BeginPass()
    {
        Renames.BeginPass();
        lock (_gate)
        {
            _pass++;
        }
    }

    /// <summary>Forgets the events of a path if they preceded the current pass, which is published.</summary>
    internal void Confirm(TreePath path)
    {
        lock (_gate)
        {
            if (_removals.TryGetValue(path, out Removal removal) && removal.Pass < _pass)
            {
                _removals.Remove(path);
                if (removal.Hints > 0)
                {
                    _removals[path] = removal with { Last = Kind.Announced, WasMoved = false };
                }
            }
        }
    }

    /// <summary>Makes outside deletions final, and drops the hints of calls that failed or had no event.</summary>
    /// <param name="unpublished">The age of the oldest change that may not be published.</param>
    internal void Expire(TimeSpan unpublished)
    {
        lock (_gate)
        {
            KeyValuePair<TreePath, Removal>[] recent = [.. _removals.Where(static each => each.Value.IsRecent)];
            if (
                Array.TrueForAll(recent, each => time.GetElapsedTime(each.Value.Timestamp) >= Trash.QuietPeriod)
                || Array.Exists(recent, each => time.GetElapsedTime(each.Value.Timestamp) >= Trash.RetentionMax)
            )
            {
                Array.ForEach(recent, each => _removals[each.Key] = each.Value with { IsFinal = true });
            }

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
                _removals[path] = new Removal(
                    Math.Min(old.Hints + hints, 1),
                    kind ?? old.Last,
                    time.GetTimestamp(),
                    kind is null ? old.Pass : _pass,
                    old.WasMoved || kind == Kind.MovedOut
                );
            }
        }
    }

    // Hints is the number of hints minus the number of events. A second hint in a row shows that the first had no
    // event, so the maximum is 1. Pass is that of the last event.
    private readonly record struct Removal(int Hints, Kind Last, long Timestamp, long Pass, bool WasMoved)
    {
        internal bool IsFinal { get; init; }

        internal bool IsRecent => IsOutside && !IsFinal;

        internal bool IsOutside => Hints < 0 && Last != Kind.Renamed;

        internal bool MayHaveMoved => WasMoved || Hints > 0;
    }
}
