namespace Graft.DatabasePages;

/// <summary>Finds the changes that produced no event. Not thread-safe.</summary>
internal sealed class DirectoryScanner(SyncContext context, ChangeTracker tracker)
{
    // The number of names in one step of the periodic scan.
    private const int StepNames = 200;

    private readonly Stack<TreePath> _remaining = new();

    /// <summary>Whether a periodic scan is in progress.</summary>
    internal bool IsSweeping { get; private set; }

    /// <summary>Watches and lists a directory, and marks its subdirectories and changed files.</summary>
    internal void Scan(DirtyPath directory)
    {
        // A file that is created after the listing and before the watch would never be noticed (inotify(7)).
        IReadOnlyList<byte[]>? early = Planted.ScanBeforeWatch ? context.Local.List(directory.Path) : null;
        if (tracker.Watch(directory) is not { } seen)
        {
            return;
        }

        List<(TreePath Path, bool IsDirectory)> found = [];
        bool isIgnored = tracker.IsIgnored(seen.Path, isDirectory: true);
        foreach (byte[] name in (isIgnored ? null : early ?? context.Local.List(seen.Path)) ?? [])
        {
            TreePath path = seen.Path.Child(name);
            LocalStatus status = context.Local.Stat(path);

            // A file that is missing by now has an event, unless the directory has no watch.
            if (status.Kind == LocalKind.Directory || !context.IsUnchanged(path, status) || IsRecent(status))
            {
                found.Add((path, status.Kind == LocalKind.Directory));
            }
        }

        tracker.EndScan(seen, found);
    }

    /// <summary>
    /// Begins a scan of all roots, which finds writes through memory mappings and outside hard links.
    /// </summary>
    internal void BeginSweep()
    {
        IsSweeping = true;
        context.Manifest.BeginSweep();
        foreach (TreePath root in context.Roots)
        {
            _remaining.Push(root);
        }
    }

    /// <summary>Continues the periodic scan for a short time.</summary>
    internal void Sweep()
    {
        for (int left = StepNames; left > 0 && _remaining.TryPop(out TreePath path); left--)
        {
            try
            {
                Visit(path);
            }
            catch (IOException)
            {
                // A file that became unreadable fails a round only if it also changes.
            }
        }

        if (_remaining.Count == 0)
        {
            IsSweeping = false;
            context.Manifest.EndSweep();
        }
    }

    // A file whose last change was lost may have kept its size and modification time.
    private bool IsRecent(in LocalStatus status) => status.ChangedNs >= tracker.SettledNs;

    private void Visit(TreePath path)
    {
        LocalStatus status = context.Local.Stat(path);
        if (tracker.IsIgnored(path, status.Kind == LocalKind.Directory))
        {
            return;
        }

        if (status.Kind == LocalKind.Directory)
        {
            foreach (byte[] name in context.Local.List(path) ?? [])
            {
                _remaining.Push(path.Child(name));
            }
        }
        else if (
            status.Kind is LocalKind.File or LocalKind.Link
            && !context.IsUnchanged(path, status)
            && !tracker.IsDirty(path)
        )
        {
            tracker.MarkForComparison(path);
        }
    }
}
