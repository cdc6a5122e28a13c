namespace Graft.Storage;

/// <summary>The tracked files of a <see cref="FileDisk"/>. Thread-safe.</summary>
internal sealed class TrackedFiles(
    ISystemCalls calls,
    Func<string, string> resolve,
    Func<string, IReadOnlyList<string>> list
)
{
    /// <summary>The start of the name of a file that is kept for reuse.</summary>
    internal const string SparePrefix = "spare-";

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, TrackedFile> _files = new(StringComparer.Ordinal);

    /// <summary>The running reads of all files of the disk.</summary>
    internal PendingReads Reads { get; } = new();

    /// <summary>Starts tracking the file that is now at a path. Returns null if there is none.</summary>
    internal TrackedFile? Add(string path, FileUse use, IDiskFile? open = null)
    {
        string fullPath = resolve(path);
        lock (_gate)
        {
            if (calls.Identify(fullPath, withTime: use == FileUse.Snapshot, out InodeStatus status).Failed)
            {
                return null;
            }

            Remove(path);
            return _files[path] = new TrackedFile(calls, path, fullPath, use, status) { Handle = open as MachineFile };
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

    /// <summary>Returns why the owner couldn't reopen its files or create more beside them, or null.</summary>
    /// <param name="others">Directories to check although they may contain no tracked file.</param>
    /// <param name="mayBeFull">Whether to ignore a lack of space, because the caller knows of it.</param>
    internal string? FindObstacle(IEnumerable<string> others, bool mayBeFull)
    {
        TrackedFile[] files;
        lock (_gate)
        {
            files = [.. _files.Values];
        }

        string[] directories = [.. files.Select(DirectoryOf).Union(others, StringComparer.Ordinal)];
        return directories
            .Select(path => calls.FindDenial(resolve(path), SystemOpen.Directory))
            .Concat(
                from file in files
                select calls.FindDenial(
                    resolve(file.Path),
                    file.Use == FileUse.Snapshot ? SystemOpen.Read : SystemOpen.ReadWrite
                )
            )
            .Concat(
                // The log also opens its spare segments, which are not tracked.
                from directory in files
                    .Where(static file => file.Use == FileUse.Log)
                    .Select(DirectoryOf)
                    .Distinct(StringComparer.Ordinal)
                where directory.Length > 0
                from name in TryList(directory)
                where name.StartsWith(SparePrefix, StringComparison.Ordinal)
                select calls.FindDenial(resolve($"{directory}/{name}"), SystemOpen.ReadWrite)
            )
            .Concat(
                // A node may have thousands of groups, whose directories share their parent's file system.
                from path in directories
                where !mayBeFull && !path.Contains('/', StringComparison.Ordinal)
                select FindShortage(resolve(path))
            )
            .FirstOrDefault(static obstacle => obstacle is not null);
    }

    /// <summary>Describes the first change to a file of one kind, or returns null.</summary>
    /// <inheritdoc cref="TrackedFile.FindChange" path="/exception"/>
    internal string? FindChange(FileUse use) =>
        List(use).Select(static file => file.FindChange()).FirstOrDefault(static change => change is not null);

    private static string DirectoryOf(TrackedFile file) => file.Path[..Math.Max(0, file.Path.LastIndexOf('/'))];

    // The directory's own access is checked separately.
    private IReadOnlyList<string> TryList(string directory)
    {
        try
        {
            return list(directory);
        }
        catch (DiskException)
        {
            return [];
        }
    }

    // Other errors mean that the file system has no unnamed files (open(2)), or that the directory doesn't exist yet.
    private string? FindShortage(string directory) =>
        calls.CreateUnnamed(directory) is { Failed: true } result && calls.Classify(result.Error) == DiskError.NoSpace
            ? $"Can't create a file in {directory}: {calls.Describe(result.Error)}"
            : null;
}
