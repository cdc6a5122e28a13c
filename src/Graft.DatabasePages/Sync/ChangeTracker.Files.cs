namespace Graft.DatabasePages;

// Tracks how files can be written: through which descriptors, and through which other names.
internal sealed partial class ChangeTracker
{
    /// <inheritdoc cref="LinkedFiles.IsIncomplete"/>
    internal bool HasUnwatchedLinks
    {
        get
        {
            lock (_gate)
            {
                return _watches.Links.IsIncomplete;
            }
        }
    }

    /// <summary>Records that the application is about to start, and has no descriptors yet.</summary>
    internal void BeginRun()
    {
        lock (_gate)
        {
            _writers.ForgetSent();
        }
    }

    /// <summary>Returns whether a file may be written through another name. The file must be examined first.</summary>
    internal bool IsLinked(TreePath path, in LocalStatus status)
    {
        lock (_gate)
        {
            return status.Kind == LocalKind.File
                && (_watches.Links.NeedsWatch(path, status) || _context.HasUnreadHint(default));
        }
    }

    /// <summary>Watches a file itself, before it is compared. Only the thread of the rounds may call this.</summary>
    internal void WatchFile(TreePath path, ILocalFile file)
    {
        ulong inode = file.Stat().Inode;
        CollectWatches();
        lock (_gate)
        {
            Drain();
            _watches.Links.Watch(path, inode, file);
        }
    }

    /// <inheritdoc cref="OpenWriters.NeedsPrefix"/>
    internal bool NeedsPrefix(TreePath path)
    {
        lock (_gate)
        {
            return _writers.NeedsPrefix(path);
        }
    }

    /// <summary>Checks that no process can overwrite a seemingly append-only file, before it is compared.</summary>
    /// <remarks>An older descriptor may have been opened under any name, by any process.</remarks>
    internal void BeginPrefix(TreePath path)
    {
        bool onlyAppends = _context.Local.FindWriters(path, 0).All(static writer => writer.IsAppend);
        lock (_gate)
        {
            _writers.BeginPrefix(path);
            if (!onlyAppends)
            {
                _writers.MarkOverwritten(path);
            }
        }
    }

    /// <inheritdoc cref="OpenWriters.MarkSent"/>
    internal void MarkSent(DirtyPath entry, ulong inode, bool beganPrefix)
    {
        lock (_gate)
        {
            _writers.MarkSent(entry.Path, inode, beganPrefix);
        }
    }

    /// <summary>Searches all processes for the writers of a file that has no hint.</summary>
    internal void AdoptWriters(TreePath path)
    {
        IReadOnlyList<WrittenFile> found = _context.Local.FindWriters(path, 0);
        lock (_gate)
        {
            Drain();
            _writers.Adopt(path, found);

            // A holder may be a forked child, whose parent has written and closed the file since it was read.
            if (_dirty.ContainsKey(path))
            {
                Require(path);
            }
        }
    }

    // Neither an open nor an fsync through another name has a hint for this one, so commits wait for every change.
    private void OnFileEvent(HashSet<TreePath> paths, FileEventKind kind)
    {
        foreach (TreePath path in paths.Where(path => !IsIgnored(path, isDirectory: false)))
        {
            // The removal of a name changes the link count, and must not end the delay of an outside deletion.
            if (
                _watches.Links.IsRepetition(path, kind)
                || (kind == FileEventKind.AttributesChanged && _dirty.ContainsKey(path))
            )
            {
                continue;
            }

            DirtyPath entry = Require(path);
            entry.ModifiedAt = kind != FileEventKind.AttributesChanged ? _sequence : entry.ModifiedAt;
            entry.ClosedAt = kind == FileEventKind.Closed ? _sequence : entry.ClosedAt;
            if (kind != FileEventKind.AttributesChanged)
            {
                _writers.MarkUncompared(path);
            }
        }
    }

    // A file with a single name needs no watch once its last writer is gone.
    private void CollectWatches()
    {
        WatchedFile[] files;
        lock (_gate)
        {
            files = _watches.Links.ListCollectable();
        }

        foreach (IGrouping<TreePath, WatchedFile> root in files.Where(HasOneName).GroupBy(static file => file.Root))
        {
            HashSet<ulong> written = [.. _context.Local.ListWritten(root.Key)];
            lock (_gate)
            {
                Drain();
                foreach (WatchedFile file in root.Where(file => !written.Contains(file.Inode)))
                {
                    _watches.Links.Remove(file.Watch);
                }
            }
        }

        bool HasOneName(WatchedFile file) =>
            !file.Paths.Any(path => _context.Local.Stat(path) is { Links: > 1 } status && status.Inode == file.Inode);
    }
}
