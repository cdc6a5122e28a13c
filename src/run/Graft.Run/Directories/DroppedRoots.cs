using Graft.Run.Files;

namespace Graft.Run;

/// <summary>Records in the tree which directories the application is about to use without replication.</summary>
/// <remarks>If such a directory is added again, it is imported, rather than reset to the cluster's old state.</remarks>
internal static class DroppedRoots
{
    /// <summary>Marks the tree's directories that aren't among a run's. Without any, also deletes the trash.</summary>
    /// <exception cref="IOException">The cluster didn't accept the change.</exception>
    internal static async Task MarkAsync(PageRun run, ITreeReader tree, IReadOnlyList<ProgramRoot> roots)
    {
        // Only a run with directories expires the trash.
        if (roots.Count == 0 && tree.OldestDeletion is not null)
        {
            TreeBatch deletion = run.NewBatch();
            deletion.TryAddDelete(TrashFolder.Parent);
            if (await run.SendAsync(deletion) is { Outcome: not PageOutcome.Done } failed)
            {
                throw new IOException($"Could not delete the trash of the former directories. {failed.Reason}");
            }
        }

        foreach ((byte[] name, TreeEntry entry) in tree.List(default))
        {
            var root = new TreePath(name);
            if (!TreeMirror.IsComplete(tree, root) || roots.Any(each => TreePath.Of(each.Name) == root))
            {
                continue;
            }

            TreeBatch batch = run.NewBatch();
            batch.TryAddDropped(root, entry.Attributes);
            if (await run.SendAsync(batch) is { Outcome: not PageOutcome.Done } refused)
            {
                throw new IOException($"Could not record that {root} is no longer replicated. {refused.Reason}");
            }
        }
    }
}
