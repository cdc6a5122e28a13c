namespace Graft.Run.Files;

/// <summary>Maps watches to the paths that their directories have as of the last processed event.</summary>
internal sealed class DirectoryWatches(IFileWatcher watcher, TimeProvider time) : IDisposable
{
    private readonly Dictionary<int, TreePath> _paths = [];

    // The topmost directories for which no watch was available. Nothing below them is watched either, because the
    // rename of a watched directory would go unnoticed there.
    private readonly Dictionary<TreePath, UnwatchedCause> _unwatched = [];

    // A moved directory keeps its watch (inotify_add_watch(2)), and the event of the move may arrive before Bind.
    private int? _awaitingBind;

    internal LinkedFiles Links { get; } = new(watcher, time);

    internal bool HasUnwatched => _unwatched.Count > 0;

    /// <summary>Returns the topmost directories that have no watch for a given reason.</summary>
    internal TreePath[] ListUnwatched(UnwatchedCause cause) =>
        [.. from each in _unwatched where each.Value == cause select each.Key];

    public void Dispose() => watcher.Dispose();

    internal void Drain(List<FileEvent> events) => watcher.Drain(events);

    /// <summary>Adds a watch, whose events are ignored until <see cref="Bind"/>.</summary>
    internal int Watch(TreePath directory)
    {
        int watch = IsUnwatched(directory) ? IFileWatcher.Missing : watcher.Watch(directory);
        _awaitingBind = watch == IFileWatcher.LimitReached && Links.TryAbandon() ? watcher.Watch(directory) : watch;
        return _awaitingBind.Value;
    }

    internal void Bind(int watch, TreePath directory)
    {
        _awaitingBind = null;

        // A bind mount shows a directory at a second path, but both paths get the same watch.
        if (watch >= 0 && _paths.GetValueOrDefault(watch, directory) == directory)
        {
            _paths[watch] = directory;
        }
        else if (watch != IFileWatcher.Missing)
        {
            _unwatched[directory] = watch >= 0 ? UnwatchedCause.SecondPath : UnwatchedCause.WatchLimit;
        }
    }

    internal bool IsUnwatched(TreePath path)
    {
        for (; HasUnwatched && !path.IsEmpty; path = path.Parent)
        {
            if (_unwatched.ContainsKey(path))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the directories that must be scanned again, which also retries their watches.</summary>
    internal TreePath[] TakeUnwatched()
    {
        TreePath[] directories = [.. _unwatched.Keys];
        _unwatched.Clear();
        return directories;
    }

    internal TreePath? PathOf(in FileEvent change) =>
        change.Watch == IFileWatcher.Missing ? new TreePath(change.Name)
        : !_paths.TryGetValue(change.Watch, out TreePath directory) ? null
        : change.Name.Length == 0 ? directory
        : directory.Child(change.Name);

    internal void Forget(int watch)
    {
        _paths.Remove(watch);
        Links.Forget(watch);
    }

    internal void ForgetAll()
    {
        _paths.Clear();
        _unwatched.Clear();
    }

    /// <summary>Removes the watches of a directory that has left the path, and of everything inside it.</summary>
    internal void Remove(TreePath directory)
    {
        foreach ((int watch, TreePath path) in _paths)
        {
            if (path.IsAtOrBelow(directory) && _paths.Remove(watch) && watch != _awaitingBind)
            {
                watcher.Unwatch(watch);
            }
        }
    }
}
