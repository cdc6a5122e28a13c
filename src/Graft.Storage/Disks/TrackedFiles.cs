namespace Graft.Storage;

/// <summary>The tracked files of a <see cref="FileDisk"/>. Thread-safe.</summary>
internal sealed class TrackedFiles(ISystemCalls calls, Func<string, string> resolve)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, TrackedFile> _files = new(StringComparer.Ordinal);

    /// <summary>Starts tracking the file that is now at a path. Returns null if there is none.</summary>
    internal TrackedFile? Add(string path, FileUse use)
    {
        string fullPath = resolve(path);
        lock (_gate)
        {
            if (calls.Identify(fullPath, withTime: use == FileUse.Snapshot, out InodeStatus status).Failed)
            {
                return null;
            }

            Remove(path);
            return _files[path] = new TrackedFile(calls, path, fullPath, use, status);
        }
    }

    internal void Remove(string path)
    {
        lock (_gate)
        {
            if (_files.Remove(path, out TrackedFile? file))
            {
                file.Release();
            }
        }
    }

    /// <summary>Stops tracking all files, because their owner starts over with those that it finds.</summary>
    internal void Clear()
    {
        lock (_gate)
        {
            Array.ForEach([.. _files.Keys], Remove);
        }
    }

    /// <summary>Returns the files of one kind, ordered by path.</summary>
    internal TrackedFile[] List(FileUse use)
    {
        lock (_gate)
        {
            return [.. _files.Values.Where(file => file.Use == use)];
        }
    }

    /// <summary>Describes the first change to a file of one kind, or returns null.</summary>
    /// <inheritdoc cref="TrackedFile.FindChange" path="/exception"/>
    internal string? FindChange(FileUse use) =>
        List(use).Select(static file => file.FindChange()).FirstOrDefault(static change => change is not null);
}
