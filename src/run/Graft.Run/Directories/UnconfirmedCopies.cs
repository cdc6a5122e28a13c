using Graft.Run.Files;

namespace Graft.Run;

/// <summary>A listing of the files that crashes have left in <see cref="AsideFolder"/>.</summary>
internal sealed class UnconfirmedCopies
{
    private readonly LinuxLocalTree _tree;

    // In the order of their batches, oldest first.
    private readonly List<Copy> _copies = [];

    // Each directory precedes its parent.
    private readonly List<(TreePath Batch, TreePath Path)> _directories = [];

    /// <param name="tree">The tree that contains the batches.</param>
    /// <param name="batches">The <c>-unconfirmed</c> directories, oldest first.</param>
    /// <exception cref="IOException">A directory could not be listed.</exception>
    internal UnconfirmedCopies(LinuxLocalTree tree, IEnumerable<TreePath> batches)
    {
        _tree = tree;
        foreach (TreePath batch in batches)
        {
            List(batch, batch);
        }
    }

    /// <summary>The total size of the listed files that haven't been pruned.</summary>
    internal long Bytes { get; private set; }

    /// <summary>Deletes all copies of each path but the oldest and the newest.</summary>
    /// <remarks>
    /// The first crash may have left the only complete copy of a file that was being rewritten, and the last one has
    /// left the latest data.
    /// </remarks>
    /// <param name="batches">The batches to prune. The copies in all others stay, and don't count.</param>
    /// <param name="report">Logs a deletion.</param>
    /// <exception cref="IOException">Some copy could not be deleted. The others were.</exception>
    internal void Prune(HashSet<TreePath> batches, Action<string> report)
    {
        List<Copy> prunable = _copies.FindAll(copy => batches.Contains(copy.Batch));

        // A WAL is useless without the same version of its database, so the two are kept or deleted together.
        HashSet<TreePath> kept =
        [
            .. prunable
                .GroupBy(static copy => copy.Original)
                .SelectMany(static versions => (Copy[])[versions.First(), versions.Last()])
                .Select(static copy => DatabaseCompanions.DatabaseOf(copy.Path)),
        ];
        ILookup<bool, Copy> copies = prunable.ToLookup(copy => kept.Contains(DatabaseCompanions.DatabaseOf(copy.Path)));
        IOException? failure = null;
        foreach (Copy copy in copies[false])
        {
            if (TryDelete(copy.Path))
            {
                Bytes -= copy.Size;
                report(
                    $"Deleted {_tree.Describe(copy.Path)} ({Words.Bytes(copy.Size)}). Graft keeps only the oldest and "
                        + "the newest unconfirmed copy of each file."
                );
            }
        }

        // A directory that isn't empty stays.
        HashSet<TreePath> unused = [.. batches.Except(copies[true].Select(static copy => copy.Batch))];
        foreach ((_, TreePath path) in _directories.Where(directory => unused.Contains(directory.Batch)))
        {
            TryDelete(path);
        }

        if (failure is not null)
        {
            throw failure;
        }

        bool TryDelete(TreePath path)
        {
            try
            {
                _tree.Delete(path);
                return true;
            }
            catch (IOException exception)
            {
                failure ??= exception;
                return false;
            }
        }
    }

    private void List(TreePath batch, TreePath directory)
    {
        foreach (TreePath path in (_tree.List(directory) ?? []).Select(name => directory.Child(name)))
        {
            LocalStatus status = _tree.Stat(path);
            if (status.Kind == LocalKind.Directory)
            {
                List(batch, path);
            }
            else if (status.Kind is LocalKind.File or LocalKind.Link)
            {
                _copies.Add(new Copy(batch, path, status.Size));
                Bytes += status.Size;
            }
        }

        _directories.Add((batch, directory));
    }

    private readonly record struct Copy(TreePath Batch, TreePath Path, long Size)
    {
        internal TreePath Original => new(Path.Bytes[(Batch.Bytes.Length + 1)..]);
    }
}
