namespace Graft.DatabasePages;

/// <summary>The changes that wait for the end of a pass. Not thread-safe.</summary>
internal sealed class HeldChanges
{
    internal List<HeldChange> All { get; } = [];

    /// <summary>The change that receives the operations that are being added, or null if they aren't held.</summary>
    internal HeldChange? Current { get; private set; }

    /// <summary>The paths at which the changes put files and links.</summary>
    internal HashSet<TreePath> Files { get; } = [];

    /// <summary>The directories that the changes create.</summary>
    internal HashSet<TreePath> Directories { get; } = [];

    internal void Begin(HeldChange change) => All.Add(Current = change);

    internal void End() => Current = null;

    /// <summary>
    /// Returns whether an existing local path contradicts a held change, because a file and a directory have replaced
    /// each other during the pass.
    /// </summary>
    internal bool Contradicts(TreePath path, bool isDirectory)
    {
        bool contradicts = !isDirectory && Directories.Contains(path);
        for (; !contradicts && Files.Count > 0 && !path.IsEmpty; path = path.Parent)
        {
            contradicts = Files.Contains(path);
        }

        return contradicts;
    }
}
