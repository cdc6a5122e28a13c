namespace Graft.Run.Files;

// Turns inotify events and the supervisor's hints into dirty paths.
internal sealed partial class ChangeTracker
{
    // Beyond this limit, the tracker forgets the details and scans the roots.
    private const int DirtyPathsMax = 2_000_000;
    private const int UnpairedMax = 1024;

    private readonly List<FileEvent> _events = [];

    // The two halves of a rename aren't queued atomically (inotify(7)), so a second half can arrive in a later drain.
    private readonly Dictionary<uint, DirtyPath> _unpaired = [];

    // The sequence number of each inode's last sync, until that is published.
    private Dictionary<ulong, long> _synced = [];
    private TreePath? _remounted;

    // The sequence number that the next mark gets.
    private long Next => _sequence + 1;

    /// <inheritdoc cref="IFileHints.Add"/>
    internal void AddHint(FileHint hint, int process, TreePath path)
    {
        lock (_gate)
        {
            // The hint's path is current, so renames that precede it must be processed first.
            Drain();
            switch (hint)
            {
                case FileHint.Promoted when Databases.TryAdd(path, emptyAt: 0):
                case FileHint.PromotedEmpty when Databases.TryAdd(path, emptyAt: Next):
                    // Makes the database's first commit wait for a round, after which no ordinary version is in flight.
                    MarkDatabase(path);
                    break;
                case FileHint.Released when Databases.TryRemove(path):
                    // Events for a file or directory that has taken the name may have been ignored already.
                    MarkDatabase(path);
                    MarkForScan(path);
                    break;
                case FileHint.Linked:
                    _watches.Links.AddHint(process);
                    _linked.Add(process);
                    if (!path.IsEmpty && !IsIgnored(path, isDirectory: false))
                    {
                        Mark(path);
                    }

                    break;
                case FileHint.Synced when !IsIgnored(path, isDirectory: false):
                    // Writes through a memory mapping have no event.
                    Mark(path, new DirtyPath { WrittenAt = Next });
                    break;
            }
        }
    }

    /// <inheritdoc cref="IFileHints.AddSynced"/>
    internal void AddSynced(ulong inode)
    {
        lock (_gate)
        {
            // Only a pass can find the file's names, and any dirty path causes one.
            Mark(_context.Roots[0]);
            _synced[inode] = _sequence;
        }
    }

    /// <summary>Counts a file's unpublished sync as a write to the path where the file was found.</summary>
    internal Observation IncludeSync(Observation seen, ulong inode)
    {
        lock (_gate)
        {
            return seen with
            {
                Changes = seen.Changes.Merge(new DirtyPath { WrittenAt = _synced.GetValueOrDefault(inode) }),
            };
        }
    }

    private void MarkSynced(Func<HashSet<ulong>, IEnumerable<TreePath>> locate)
    {
        HashSet<ulong> inodes =
        [
            .. _synced.Where(each => each.Value > _taken.Sequence).Select(static each => each.Key),
        ];
        foreach (
            TreePath path in inodes.Count > 0 ? locate(inodes).Concat(inodes.SelectMany(_watches.Links.NamesOf)) : []
        )
        {
            Mark(path);
        }
    }

    private void Drain()
    {
        _watches.Drain(_events);
        foreach (FileEvent change in _events)
        {
            if (change.Kind is FileEventKind.Mounted or FileEventKind.Unmounted)
            {
                OnMountChanged(change);
            }
            else if (change.Kind == FileEventKind.Overflow || _dirty.Count > DirtyPathsMax)
            {
                Reset();
            }
            else if (change.Kind == FileEventKind.WatchRemoved)
            {
                _watches.Forget(change.Watch);
            }
            else if (_watches.Links.PathsOf(change.Watch) is { } names)
            {
                foreach (TreePath name in names.Where(name => !IsIgnored(name, isDirectory: false)))
                {
                    OnFileChanged(name, change.Kind);
                }
            }
            else
            {
                OnDirectoryEvent(change);
            }
        }

        _events.Clear();
    }

    private void OnMountChanged(in FileEvent change)
    {
        if (_watches.PathOf(change) is not { } path || _context.IsExcluded(path, change.IsDirectory))
        {
            return;
        }

        // A new file system that hides no replicated file only needs a scan.
        bool hidesNothing =
            change.Kind == FileEventKind.Mounted
            && _context.Tree.TryFind(path, out TreeEntry entry) switch
            {
                true => entry.Kind == TreeEntryKind.Directory && _context.Tree.List(path).Count == 0,
                false => true,
            };
        _remounted ??= hidesNothing ? null : path;
        Reset();
    }

    private void OnDirectoryEvent(in FileEvent change)
    {
        DirtyPath? moved =
            change.Kind == FileEventKind.MovedTo && _unpaired.Remove(change.Cookie, out DirtyPath source)
                ? source
                : null;
        if (_watches.PathOf(change) is not { } path)
        {
            return;
        }

        if (IsIgnored(path, change.IsDirectory))
        {
            if (change.Kind == FileEventKind.Deleted)
            {
                Databases.OnDeleted(path);
            }

            return;
        }

        switch (change.Kind)
        {
            case FileEventKind.Created or FileEventKind.MovedTo:
                MarkName(path, change.IsDirectory ? new() { ScanAt = Next } : moved ?? new() { ReplacedAt = Next });
                break;
            case FileEventKind.Deleted:
                MarkName(path);
                break;
            case FileEventKind.MovedFrom:
                OnMovedFrom(path, change);
                break;
            default:
                OnFileChanged(path, change.Kind);
                break;
        }
    }

    private void OnMovedFrom(TreePath path, in FileEvent change)
    {
        if (_unpaired.Count == UnpairedMax)
        {
            _unpaired.Clear();
        }

        // A file takes its changes along, unless some may have had no event.
        _unpaired[change.Cookie] = NeedsScan(path, PublishedAt)
            ? new DirtyPath { ReplacedAt = Next }
            : _dirty.GetValueOrDefault(path);
        MarkName(path, new DirtyPath { ScanAt = change.IsDirectory ? Next : 0 });
        if (change.IsDirectory)
        {
            _watches.Remove(path);
        }
    }

    private void OnFileChanged(TreePath path, FileEventKind kind)
    {
        if (!(Planted.OpenFileSkipped && kind == FileEventKind.Modified))
        {
            Mark(
                path,
                new DirtyPath
                {
                    WrittenAt = kind == FileEventKind.Modified ? Next : 0,
                    ClosedAt = kind == FileEventKind.Closed ? Next : 0,
                }
            );
        }
    }

    // Forgets everything that depends on an unbroken sequence of events.
    private void Reset()
    {
        _watches.ForgetAll();
        _unpaired.Clear();
        if (_dirty.Count > DirtyPathsMax)
        {
            _dirty.Clear();
            _fresh.Clear();
        }

        foreach (TreePath root in _context.Roots)
        {
            MarkForScan(root);
        }
    }

    private void MarkDatabase(TreePath database)
    {
        foreach (TreePath file in DatabaseCompanions.FilesOf(database).Where(static file => file.IsValid))
        {
            MarkName(file, new DirtyPath { ReplacedAt = Next });
        }

        // A round keeps the directories above a database even if they are missing.
        for (TreePath parent = database.Parent; !parent.IsEmpty; parent = parent.Parent)
        {
            Mark(parent);
        }
    }

    private void MarkForScan(TreePath path) => MarkName(path, new DirtyPath { ScanAt = Next });

    // Marks a path that may lead to another file now, and the directory whose modification time that changes.
    private void MarkName(TreePath path, DirtyPath changes = default)
    {
        _watches.Links.RemovePath(path);
        Mark(path, changes);
        _namesChangedAt = _sequence;
        if (!path.IsRoot)
        {
            Mark(path.Parent);
        }
    }

    private void Mark(TreePath path, DirtyPath changes = default)
    {
        _sequence++;
        _dirty[path] = _dirty.GetValueOrDefault(path).Merge(changes);
        _fresh.Add(path);
        _changedSince ??= _context.Time.GetTimestamp();
    }
}
