namespace Graft.Run.Supervisor;

/// <summary>Reports every write and close to the records of the large files that the application writes.</summary>
/// <remarks>
/// inotify doesn't identify the writer, so the records count the events. The kernel merges an event with an identical
/// one at the end of the queue (inotify(7)), which would spoil the count. Each file's directory is therefore watched
/// too: its event for the same call separates the file's events.
/// </remarks>
internal sealed class FileWatches : IDisposable
{
    /// <summary>How often to read the queue, which holds 16,384 events by default.</summary>
    internal const int PollMilliseconds = 20;

    // The node's watches count against the same limit.
    private const int FilesMax = 1024;

    private readonly ChangeEvents _events = new();
    private readonly Dictionary<int, WrittenFile> _files = [];

    // The number of watched files in each watched directory.
    private readonly Dictionary<int, int> _directories = [];
    private readonly Action<int, int> _handle;
    private long _drainedAt;

    internal FileWatches() => _handle = Handle;

    internal bool IsEmpty => _files.Count == 0;

    /// <summary>Called before the queue is read.</summary>
    internal Action? Draining { get; set; }

    public void Dispose() => _events.Dispose();

    /// <inheritdoc cref="ChangeEvents.TryAddTo"/>
    internal bool TryAddTo(int poll) => _events.TryAddTo(poll);

    /// <summary>Watches a file and its present directory. A file that can't be watched is compared in full.</summary>
    /// <param name="file">The file's record.</param>
    /// <param name="path">The file's real path.</param>
    internal void Watch(WrittenFile file, ReadOnlySpan<byte> path)
    {
        if (!file.IsWatched && _files.Count >= FilesMax)
        {
            Unwatch(_files.Values.MinBy(static each => each.UsedNs));
        }

        // A queued event may report that the file has moved again, or that its watch is gone.
        Drain();
        int watch = _events.Watch(path);

        // The path may lead to another file by now.
        FileStatus status = DatabasePath.Examine(path);
        int directory =
            watch >= 0 && status.Identity == file.Identity
                ? _events.Watch(path[..Math.Max(1, path.LastIndexOf((byte)'/'))])
                : -1;
        if (directory < 0)
        {
            Unwatch(file);
            if (!_files.ContainsKey(watch))
            {
                _events.Unwatch(watch);
            }

            return;
        }

        _directories[directory] = _directories.GetValueOrDefault(directory) + 1;
        ReleaseDirectory(file);
        if (!file.IsWatched)
        {
            file.OnWatched(status.ChangedNs);
        }

        (_files[watch], file.Watch, file.DirectoryWatch) = (file, watch, directory);
    }

    /// <summary>Removes a file's watch, if it has one.</summary>
    internal void Unwatch(WrittenFile? file)
    {
        if (file is { IsWatched: true })
        {
            _files.Remove(file.Watch);
            _events.Unwatch(file.Watch);
            ReleaseDirectory(file);
            file.Watch = 0;
        }
    }

    /// <summary>Reports the events of all calls that have ended.</summary>
    internal void Drain()
    {
        if (!IsEmpty)
        {
            Draining?.Invoke();
            _drainedAt = Environment.TickCount64;
            _events.Drain(_handle);
        }
    }

    /// <summary>Keeps the queue from overflowing.</summary>
    internal void Poll()
    {
        if (Environment.TickCount64 - _drainedAt >= PollMilliseconds)
        {
            Drain();
        }
    }

    private void Handle(int watch, int mask)
    {
        WrittenFile? file = _files.GetValueOrDefault(watch);
        if ((mask & ChangeEvents.Overflow) != 0)
        {
            foreach (WrittenFile each in _files.Values)
            {
                each.HasUnexplainedChange = true;
                each.Writers.Restart();
            }
        }
        else if ((mask & ChangeEvents.Modified) != 0)
        {
            file?.OnModified();
        }
        else if ((mask & ChangeEvents.Closed) != 0)
        {
            file?.Writers.OnClose();
        }
        else if ((mask & ChangeEvents.Moved) != 0 && file is not null)
        {
            // The next intercepted call watches the new directory.
            ReleaseDirectory(file);
        }
        else if ((mask & ChangeEvents.WatchRemoved) != 0)
        {
            Unwatch(file);
        }
    }

    private void ReleaseDirectory(WrittenFile file)
    {
        if (file.DirectoryWatch != 0 && --_directories[file.DirectoryWatch] == 0)
        {
            _directories.Remove(file.DirectoryWatch);
            _events.Unwatch(file.DirectoryWatch);
        }

        file.DirectoryWatch = 0;
    }
}
