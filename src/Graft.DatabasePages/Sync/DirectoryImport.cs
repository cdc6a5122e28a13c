namespace Graft.DatabasePages;

/// <summary>Creates or completes roots in the tree from this machine's directories.</summary>
/// <remarks>
/// An import can end after any log entry, and another machine may perform the next one
/// (docs/internals/directories.md).
/// </remarks>
internal static class DirectoryImport
{
    /// <summary>Imports roots that are missing from the tree, incomplete or dropped.</summary>
    /// <param name="context">The roots to import. No mirror or run may be using the manifest.</param>
    /// <param name="run">The run.</param>
    /// <param name="moves">Databases that were roots of their own, with their paths in the new roots.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="IOException">The import failed, and the roots remain incomplete.</exception>
    internal static async Task RunAsync(
        SyncContext context,
        PageRun run,
        IReadOnlyList<(TreePath From, TreePath To)> moves,
        CancellationToken cancellation
    )
    {
        var sender = new BatchSender(run, context);
        bool isComplete = false;
        context.Manifest.BeginImport();
        try
        {
            // A dropped root keeps its flag until the end, so that a repeated import also keeps the unseen entries.
            TreePath[] dropped =
            [
                .. context.Roots.Where(root => context.Tree.TryFind(root, out TreeEntry old) && old.IsDropped),
            ];
            HashSet<TreePath> unseen = dropped.Length > 0 ? UnseenEntries.Find(context, dropped) : [];
            await MarkRootsAsync(context.Roots.Except(dropped), isIncomplete: true);
            TreePath[] moved = [.. moves.SelectMany(static move => DatabaseCompanions.FilesOf(move.To))];
            SyncContext imported = context with
            {
                IsExcluded = (path, isDirectory) =>
                    moved.Contains(path) || unseen.Contains(path) || context.IsExcluded(path, isDirectory),
                DroppedRoots = dropped,
            };
            var databases = new DatabaseUseCheck(imported, cancellation);
            databases.ThrowIfUsed();
            using var sync = new DirectorySync(imported with { CheckPass = databases.ThrowIfUsed }, run);
            if (await sync.FlushAsync(cancellation) is { } failure)
            {
                throw new IOException(failure);
            }

            // The databases move last, so that an import that is abandoned leaves them as they were.
            foreach ((TreePath from, TreePath to) in moves)
            {
                await sender.AddParentsAsync(to);
                foreach (TreePath file in DatabaseCompanions.FilesOf(to))
                {
                    await sender.AddDeleteAsync(file);
                }

                await sender.AddMoveAsync(from, to);
            }

            await MarkRootsAsync(context.Roots, isIncomplete: false);
            isComplete = true;
        }
        catch (BatchRefusedException refused)
        {
            throw new IOException(
                $"Could not import {context.Local.Describe(refused.Path)}. {refused.Message}",
                refused
            );
        }
        finally
        {
            context.Manifest.EndImport(isComplete);
        }

        async Task MarkRootsAsync(IEnumerable<TreePath> roots, bool isIncomplete)
        {
            foreach (TreePath root in roots)
            {
                await sender.AddDirectoryAsync(root, context.Local.Stat(root).Attributes, isIncomplete);
            }

            await sender.FlushAsync();
        }
    }
}
