namespace Graft.Run.Files;

/// <summary>
/// Records the supervisor's hints and the inotify events of unpublished deletions and renames, which distinguish the
/// application's deletions from those of outside processes. Thread-safe.
/// </summary>
/// <remarks>The result decides what the <see cref="Trash"/> keeps. Both kinds are published alike.</remarks>
/// <param name="time">The clock.</param>
/// <param name="pathsMax">The number of records from which only the necessary ones are kept.</param>
internal sealed class RemovalLedger(TimeProvider time, int pathsMax = 1_000_000)
{
    // Each rebuild replays all changes. Beyond this limit, a file that moves during a pass is sent again.
    private const int RebuildsPerPassMax = 16;

    // This is short because it delays the stop of an application that deletes its PID file.
    private static readonly TimeSpan HiddenQuietPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<NameChange> _changes = [];
    private readonly ReversedRenames _reversals = new();

    // The paths that have more events than hints, or the reverse. They decide only when deletions become final.
    private readonly Dictionary<TreePath, Removal> _removals = [];

    // The hints of removals that still awaited their events when the current pass began.
    private readonly Dictionary<TreePath, NameChange> _awaited = [];
    private long _pass;
    private int _callCount;

    // The last two hints, which further hints can turn into a rename.
    private (NameChange? Previous, NameChange? Last) _hints;

    // The pass during which an event was last dropped, until that event is published.
    private long? _droppedIn;

    // The newest history of the current pass, and the sources of the renames that it lacks.
    private NameHistory _latest = new();
    private HashSet<TreePath> _renamedSince = [];
    private int _rebuilds;

    // The hidden calls that may be running, and the last move of a running one.
    private HiddenCalls _hidden;
    private NameChange? _hiddenMove;
    private long? _hiddenEventAt;

    private enum Kind : byte
    {
        Announced,
        Deleted,
        DeletedIndependently,
        Renamed,
    }

    /// <summary>The changes that preceded the current pass. Only the thread of the rounds may use this.</summary>
    internal NameHistory History { get; private set; } = new();

    /// <summary>Returns whether a hint names the inode that was published at its path, if both are known.</summary>
    internal Func<NameChange, bool?> NamesPublished { get; set; } = static _ => null;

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

    /// <summary>Whether an event has just coincided with a hidden call, and may be the beginning of a wipe.</summary>
    internal bool HasRecentHidden
    {
        get
        {
            lock (_gate)
            {
                return _hiddenEventAt is { } at && time.GetElapsedTime(at) < HiddenQuietPeriod;
            }
        }
    }

    /// <summary>The number of the application's unpublished calls.</summary>
    internal int CallCount
    {
        get
        {
            lock (_gate)
            {
                return _callCount;
            }
        }
    }

    /// <summary>Records the application's hint, which can precede or follow the event.</summary>
    /// <param name="path">The path.</param>
    /// <param name="wasUnwatched">Whether events in the path's directory may have been missed.</param>
    /// <param name="isUnchanged">The value of <see cref="NameChange.IsUnchanged"/>.</param>
    /// <param name="inode">The value of <see cref="NameChange.Inode"/>.</param>
    internal void Announce(TreePath path, bool wasUnwatched = false, bool isUnchanged = false, int inode = 0)
    {
        lock (_gate)
        {
            var hint = new NameChange(path, Remover.Application, _pass, time.GetTimestamp())
            {
                WasUnwatched = wasUnwatched,
                IsUnchanged = isUnchanged,
                Inode = inode,
            };
            _hints = (_hints.Last, hint);
            Add(hint, hints: 1, kind: null);
        }
    }

    /// <summary>Records that the last announced removal is that of a directory, or a move out of the roots.</summary>
    internal void AnnounceKind(TreePath path, FileHint hint)
    {
        lock (_gate)
        {
            if (_hints.Last is { } last && last.Path == path)
            {
                last.IsDirectory |= hint == FileHint.RemovingDirectory;
                last.IsMove |= hint == FileHint.MovingOut;
            }
        }
    }

    /// <summary>Turns the last announced removal, or the last two for an exchange, into a rename.</summary>
    /// <returns>The rename's source.</returns>
    internal TreePath? AnnounceTarget(TreePath target, FileHint hint, bool mayLackTarget = false)
    {
        lock (_gate)
        {
            bool isExchange = hint == FileHint.Exchanging;
            if ((isExchange ? _hints.Previous : _hints.Last) is not { } call)
            {
                return null;
            }

            if (isExchange)
            {
                (_hints.Last!.Target, _hints.Last.IsMove, _hints.Last.IsRedundant) = (call.Path, true, true);
                (call.IsTargetDirectory, call.IsTargetUnchanged) = (_hints.Last.IsDirectory, _hints.Last.IsUnchanged);
                _renamedSince.Add(target);
            }

            (call.Target, call.IsExchange, call.IsMove) = (target, isExchange, true);
            call.IsDirectory |= hint == FileHint.RenamingTo;
            call.IsTargetUnknown = mayLackTarget;
            _hints = default;
            _renamedSince.Add(call.Path);
            return call.Path;
        }
    }

    /// <summary>Forgets a path's last announced rename or exchange.</summary>
    internal void Retract(TreePath source)
    {
        lock (_gate)
        {
            int index = _changes.FindLastIndex(call =>
                call is { IsHint: true, IsMove: true, IsRedundant: false } && call.Path == source
            );
            if (index >= 0 && _changes[index].IsExchange)
            {
                Remove(_changes.FindIndex(index, static call => call.IsRedundant));
            }

            Remove(index);
        }

        void Remove(int index)
        {
            if (index >= 0)
            {
                Count(_changes[index].Path, hints: -1, kind: null);
                _changes.RemoveAt(index);
                _callCount--;
            }
        }
    }

    /// <summary>Records the hidden calls that may cause the following events.</summary>
    internal void AnnounceHidden(HiddenCalls calls)
    {
        lock (_gate)
        {
            (_hidden, _hiddenMove) = (calls, (calls & HiddenCalls.Rename) == 0 ? null : _hiddenMove);
        }
    }

    /// <summary>Records a gap in the events, which may have swallowed the target of a running hidden rename.</summary>
    internal void OnEventsLost()
    {
        lock (_gate)
        {
            if (_hiddenMove is { Target: null, IsTargetUnknown: false } move)
            {
                move.IsTargetUnknown = true;
                _renamedSince.Add(move.Path);
                Count(move.Path, hints: -1, Kind.Deleted);
            }
        }
    }

    /// <param name="path">The path.</param>
    /// <param name="isDirectory">Whether the entry was a directory.</param>
    /// <param name="isIndependent">Whether the deletion is unrelated to any other unpublished change.</param>
    /// <param name="mayBeHidden">
    /// Whether a running hidden call can explain the event, which requires that no earlier event was missed.
    /// </param>
    internal void OnDeleted(TreePath path, bool isDirectory, bool isIndependent, bool mayBeHidden)
    {
        lock (_gate)
        {
            Remover remover = Attribute(isDirectory ? HiddenCalls.RemoveDirectory : HiddenCalls.Unlink, mayBeHidden);
            var deletion = new NameChange(path, remover, _pass, time.GetTimestamp())
            {
                IsDirectory = isDirectory,
                WasUnwatched = !mayBeHidden,
            };
            _reversals.OnRemoved(deletion);
            Add(deletion, hints: -1, isIndependent ? Kind.DeletedIndependently : Kind.Deleted);
        }
    }

    /// <param name="path">The path.</param>
    /// <param name="isDirectory">Whether the entry is a directory.</param>
    /// <param name="mayBeHidden">As for <see cref="OnDeleted"/>.</param>
    /// <param name="mayLackTarget">Whether some directory has no watch, so that a target there has no event.</param>
    /// <returns>The argument for <see cref="OnRenamed"/>.</returns>
    internal NameChange OnMovedFrom(TreePath path, bool isDirectory, bool mayBeHidden, bool mayLackTarget)
    {
        lock (_gate)
        {
            var move = new NameChange(path, Attribute(HiddenCalls.Rename, mayBeHidden), _pass, time.GetTimestamp())
            {
                IsDirectory = isDirectory,
                IsMove = true,
                IsTargetUnknown = mayLackTarget,
                WasUnwatched = !mayBeHidden,
            };
            _hiddenMove = move.Remover == Remover.Hidden ? move : _hiddenMove;
            _reversals.OnRemoved(move);
            Add(move, hints: -1, Kind.Deleted);
            _renamedSince.Add(path);
            return move;
        }
    }

    /// <summary>Records that a move has ended inside the roots, at a path that is null if it is unknown.</summary>
    internal void OnRenamed(NameChange move, TreePath? target, bool isReplicated, bool wasUnwatched)
    {
        lock (_gate)
        {
            (move.Target, move.IsTargetUnknown) = (target, target is null);
            move.IsTargetAnnounceable = isReplicated;
            move.WasUnwatched |= wasUnwatched;
            _renamedSince.Add(move.Path);
            if (isReplicated && !move.IsDirectory)
            {
                _reversals.OnRenamed(move, target!.Value);
            }

            if (_removals.TryGetValue(move.Path, out Removal removal))
            {
                _removals[move.Path] = removal with { Last = Kind.Renamed };
            }
        }
    }

    internal void OnCreated(TreePath path, bool isMoved)
    {
        lock (_gate)
        {
            _reversals.OnCreated(path, isMoved);
            if (_removals.GetValueOrDefault(path) is { Last: Kind.DeletedIndependently } removal)
            {
                _removals[path] = removal with { Last = Kind.Deleted };
            }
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
                    .Where(static each => each.Value is { Hints: < 0, IsFinal: true, Last: Kind.DeletedIndependently })
                    .Select(static each => each.Key),
            ];
        }
    }

    /// <param name="mayLackEvents">Returns whether events at or below a path may have been missed.</param>
    /// <param name="isStored">Returns whether the tree or its trash has an entry for a path.</param>
    /// <param name="findKind">Returns what a local path has now, or null if that can't be read.</param>
    internal void BeginPass(
        Func<TreePath, bool> mayLackEvents,
        Func<TreePath, bool> isStored,
        Func<TreePath, LocalKind?> findKind
    )
    {
        lock (_gate)
        {
            _reversals.Examine(mayLackEvents, findKind);
            if (_changes.Count >= pathsMax)
            {
                Compact(mayLackEvents, isStored);
            }

            _pass++;
            _awaited.Clear();
            (NameChange, CallOutcome)[] calls = [.. Merge(mayLackEvents)];
            _latest = History = Replay(calls, findKind);
            (_renamedSince, _rebuilds) = ([], 0);
            foreach ((NameChange call, CallOutcome outcome) in calls)
            {
                _awaited.Remove(call.Path);
                if (outcome == CallOutcome.NoEffect && call.Target is null)
                {
                    _awaited.Add(call.Path, call);
                }
            }

            History.KeepDirectories(path => findKind(path) == LocalKind.Directory);
        }
    }

    /// <summary>Returns a history with an entry's latest renames. Only the rounds' thread may call this.</summary>
    /// <param name="origin">The entry's published path.</param>
    /// <param name="isDirectory">Whether the entry is a directory.</param>
    /// <param name="mayLackEvents">Returns whether events at or below a path may have been missed.</param>
    /// <param name="findKind">As for <see cref="BeginPass"/>.</param>
    internal NameHistory GetLatestHistory(
        TreePath origin,
        bool isDirectory,
        Func<TreePath, bool> mayLackEvents,
        Func<TreePath, LocalKind?> findKind
    )
    {
        lock (_gate)
        {
            TreePath source = _latest.Find(origin, isDirectory).Path;
            while (!source.IsEmpty && !_renamedSince.Contains(source))
            {
                source = source.Parent;
            }

            if (!source.IsEmpty && _rebuilds < RebuildsPerPassMax)
            {
                _latest = Replay([.. Merge(mayLackEvents)], findKind);
                (_renamedSince, _rebuilds) = ([], _rebuilds + 1);
            }

            return _latest;
        }
    }

    /// <summary>Forgets the changes that preceded the current pass, which is published.</summary>
    internal void Confirm()
    {
        lock (_gate)
        {
            // A hint whose event was missed, or whose rename failed, must not be matched with a later deletion.
            Forget(change => change.Pass < _pass && _awaited.GetValueOrDefault(change.Path) != change);
            foreach ((TreePath path, Removal removal) in _removals)
            {
                if (removal.Pass < _pass && !(removal.Hints > 0 && _awaited.ContainsKey(path)))
                {
                    _removals.Remove(path);
                }
            }

            _latest = History = new NameHistory();
            _droppedIn = _droppedIn == _pass ? _pass : null;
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

            Forget(change => HasExpired(change.Timestamp));
            foreach ((TreePath path, Removal removal) in _removals)
            {
                if (HasExpired(removal.Timestamp))
                {
                    _removals.Remove(path);
                }
            }

            if (_removals.Count == 0)
            {
                _removals.TrimExcess();
            }
        }

        // The age is negative after the wall clock has been set back.
        bool HasExpired(long timestamp) =>
            time.GetElapsedTime(timestamp) - Trash.QuietPeriod is var age && age > unpublished && age > TimeSpan.Zero;
    }

    private static NameHistory Replay(
        (NameChange Call, CallOutcome Outcome)[] calls,
        Func<TreePath, LocalKind?> findKind
    )
    {
        var history = new NameHistory();
        Array.ForEach(calls, each => history.Replay(each.Call, each.Outcome));
        if (Array.Exists(calls, static each => each.Call.MayBeReversal))
        {
            var exchanged = new NameHistory { AssumesExchanges = true };
            Array.ForEach(calls, each => exchanged.Replay(each.Call, each.Outcome));
            history.AddLosses(exchanged, path => findKind(path) is LocalKind.Missing or LocalKind.Directory);
        }

        return history;
    }

    private IEnumerable<(NameChange Change, CallOutcome Outcome)> Merge(Func<TreePath, bool> mayLackEvents) =>
        NameJournal.Merge(_changes, _droppedIn is null ? mayLackEvents : static _ => true, NamesPublished);

    // Forgets the calls on files that were never published, which accumulate while publications fail.
    private void Compact(Func<TreePath, bool> mayLackEvents, Func<TreePath, bool> isStored)
    {
        var history = new NameHistory(isStored);
        (NameChange, CallOutcome)[] calls = [.. Merge(mayLackEvents)];
        Forget(static _ => true);
        foreach ((NameChange call, CallOutcome outcome) in calls)
        {
            if (history.Replay(call, outcome) || call == _hints.Previous || call == _hints.Last)
            {
                call.HadEvent = outcome == CallOutcome.Succeeded;
                Append(call);
            }
            else if (_removals.GetValueOrDefault(call.Path).Hints > 0)
            {
                _removals.Remove(call.Path);
            }
        }
    }

    private Remover Attribute(HiddenCalls cause, bool mayBeHidden) =>
        mayBeHidden && (_hidden & cause) != 0 ? Remover.Hidden : Remover.Outside;

    private void Add(NameChange change, int hints, Kind? kind)
    {
        // The trash keeps an entry that has no record, so only the application's calls are indispensable.
        if (change.Remover == Remover.Outside && _changes.Count >= pathsMax)
        {
            _droppedIn = _pass;
        }
        else
        {
            Append(change);
        }

        if (change.Remover == Remover.Hidden && _removals.GetValueOrDefault(change.Path).Hints <= 0)
        {
            // The hidden call counts as the event's hint, unless the entry may have been deleted at an unknown target.
            _hiddenEventAt = change.Timestamp;
            _removals.Remove(change.Path);
            hints = change.IsTargetUnknown ? hints : 0;
        }

        Count(change.Path, hints, kind);
    }

    private void Append(NameChange change)
    {
        _changes.Add(change);
        _callCount += change.Remover == Remover.Outside ? 0 : 1;
    }

    private void Forget(Predicate<NameChange> isObsolete)
    {
        _reversals.Forget(isObsolete);
        if (_changes.RemoveAll(isObsolete) > 0)
        {
            _changes.TrimExcess();
            _callCount = _changes.Count(static each => each.Remover != Remover.Outside);
        }
    }

    private void Count(TreePath path, int hints, Kind? kind)
    {
        _removals.Remove(path, out Removal old);
        int balance = Math.Min(old.Hints + hints, 1);
        if (balance != 0 && _removals.Count < pathsMax)
        {
            _removals[path] = new Removal(balance, kind ?? old.Last, time.GetTimestamp(), _pass);
        }
    }

    // Hints is the number of hints minus the number of events. A second hint in a row shows that the first had no
    // event, so the maximum is 1.
    private readonly record struct Removal(int Hints, Kind Last, long Timestamp, long Pass)
    {
        internal bool IsFinal { get; init; }

        internal bool IsRecent => Hints < 0 && Last != Kind.Renamed && !IsFinal;
    }
}
