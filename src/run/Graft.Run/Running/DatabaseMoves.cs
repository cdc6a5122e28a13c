using Graft.Run.Files;

namespace Graft.Run;

/// <summary>
/// Renames a replicated database whose name changes with the options: <c>data/app.db</c> with <c>--files data</c>, and
/// <c>app.db</c> without. Otherwise the database would be adopted again from a local file, which may be stale.
/// </summary>
internal static class DatabaseMoves
{
    /// <summary>Finds the named databases that the tree has inside a directory that no longer includes them.</summary>
    /// <exception cref="IOException">The name is ambiguous.</exception>
    internal static (TreePath From, TreePath To)[] FindLeaving(ITreeReader tree, ProgramOptions options)
    {
        List<(TreePath, TreePath)> moves = [];
        foreach (ProgramDatabase database in options.Databases)
        {
            var name = TreePath.Of(database.Name);
            if (!name.IsRoot || tree.TryFind(name, out _))
            {
                continue;
            }

            // A database in a directory has a name of its own only if it is excluded.
            string? excluded = ProgramRoot.FindTreePath(options.Roots, database.RealPath);
            TreePath[] found =
            [
                .. tree.ListDatabases()
                    .Where(path =>
                        excluded is not null
                            ? path == TreePath.Of(excluded)
                            : new TreePath(path.Name) == name
                                && !options.Roots.Any(root => TreePath.Of(root.Name) == path.Root)
                    ),
            ];
            if (found.Length > 1)
            {
                throw new IOException(
                    $"--database {database.Path} may be any of the cluster's databases {string.Join(", ", found)}. "
                        + "Add --files for the directory that contains it."
                );
            }

            moves.AddRange(found.Select(path => (path, name)));
        }

        return [.. moves];
    }

    /// <summary>Finds the databases that return to a directory that was imported earlier.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="roots">The replicated directories.</param>
    /// <param name="paths">The local paths of the databases that are or were named with <c>--database</c>.</param>
    internal static IEnumerable<(TreePath From, TreePath To)> FindReturning(
        ITreeReader tree,
        IReadOnlyList<ProgramRoot> roots,
        IEnumerable<string> paths
    ) =>
        ProgramRoot
            .FindMoves(tree, roots, paths)
            .Where(move =>
                TreeMirror.IsComplete(tree, move.To.Root)
                && !tree.TryFind(move.To, out _)
                && tree.TryFind(move.To.Parent, out _)
            );

    /// <exception cref="IOException">The cluster didn't accept a move.</exception>
    internal static async Task ApplyAsync(PageRun run, IEnumerable<(TreePath From, TreePath To)> moves)
    {
        foreach ((TreePath from, TreePath to) in moves)
        {
            TreeBatch batch = run.NewBatch();
            batch.TryAddMove(from, to);
            if (await run.SendAsync(batch) is { Outcome: not PageOutcome.Done } refused)
            {
                throw new IOException($"Could not rename the cluster's database {from} to {to}. {refused.Reason}");
            }
        }
    }
}
