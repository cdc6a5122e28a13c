using System.Diagnostics;

namespace Graft.Run.Supervisor;

/// <summary>Finds out which files are no longer mapped, because the filter sees neither munmap nor a failure.</summary>
/// <remarks>
/// Missing a mapping would lose synced writes, so a search counts only if it has seen all of every process's memory.
/// </remarks>
/// <param name="files">The records of the files.</param>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="mounts">The mounts of the replicated directories.</param>
internal sealed class MappingSearch(WrittenFiles files, RunningCalls running, RootMounts mounts)
{
    private const int ListingsMax = 4;

    private static readonly long PauseMin = Stopwatch.Frequency / 5;

    private long _nextSearch;

    /// <summary>Whether the last search has failed at a process that can't be inspected.</summary>
    internal bool IsDenied { get; private set; }

    /// <summary>Updates the flags of all files, unless the previous search was recent.</summary>
    internal void Update()
    {
        long started = Stopwatch.GetTimestamp();
        if (started < _nextSearch || running.MayChangeMappings())
        {
            return;
        }

        IsDenied = false;
        if (Search() is { } found)
        {
            foreach (WrittenFile file in files.All)
            {
                file.ReadOnlyMapping.OnSearched(found.TryGetValue(file.Identity.Number, out bool mayWrite));
                file.WritableMapping.OnSearched(mayWrite);
            }
        }

        long ended = Stopwatch.GetTimestamp();
        _nextSearch = ended + Math.Max(PauseMin, (ended - started) * WrittenFiles.SearchPauseFactor);
    }

    // Returns the inode numbers of the mapped files, each with whether it can be written without an intercepted call.
    private Dictionary<ulong, bool>? Search()
    {
        Dictionary<ulong, bool> found = [];
        HashSet<int> examined = [];
        var tree = new ProcessTree();
        for (int listing = 0; listing < ListingsMax; listing++)
        {
            // A process can pass a mapping to a new child and then exit, which leaves it without a known parent.
            tree.Read();
            int[] added = [.. tree.Processes.Where(each => MayBeInRun(each) && examined.Add(each))];
            if (added.Length == 0)
            {
                return tree.Processes.Any(tree.IsDescendant) ? found : null;
            }

            if (!added.Where(tree.IsDescendant).All(process => TryAdd(process, found)))
            {
                return null;
            }
        }

        return null;

        bool MayBeInRun(int process) => tree.IsDescendant(process) || tree.ParentOf(process) == 0;
    }

    private bool TryAdd(int process, Dictionary<ulong, bool> found)
    {
        List<SharedMapping>? mappings = SharedMapping.ListCompletely(process, out int thread);
        foreach (SharedMapping mapping in mappings?.Where(static each => !each.IsAnonymous) ?? [])
        {
            bool mayWrite = mapping.IsWritable || mapping.IsUnwatched(thread) != false;
            Add(mapping.Inode, mayWrite);

            // On overlayfs, older kernels show the underlying file's inode number (show_map_vma in task_mmu.c).
            if (
                mapping.Path.Length < CallerPath.LengthMax
                && mounts.FindReplicated(thread, mapping.Path) is [_, ..] path
            )
            {
                Add(DatabasePath.Examine(path).Identity.Number, mayWrite);
            }
        }

        IsDenied = mappings is null && ProcessFolder.IsHidden(process);
        return mappings is not null;

        void Add(ulong inode, bool mayWrite) => found[inode] = mayWrite || found.GetValueOrDefault(inode);
    }
}
