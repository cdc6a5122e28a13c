using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>A replicated directory of the application.</summary>
/// <param name="Name">The cluster-wide name: the last component of the path that the operator specified.</param>
/// <param name="Path">The absolute path on this machine, with symbolic links resolved.</param>
internal sealed record ProgramRoot(string Name, string Path)
{
    /// <summary>Translates a resolved local path to its path in the tree, or null if it is in no directory.</summary>
    internal static string? FindTreePath(IEnumerable<ProgramRoot> roots, string realPath) =>
        roots.FirstOrDefault(root => root.Contains(realPath)) is { } found
            ? found.Name + realPath[found.Path.Length..]
            : null;

    /// <summary>Translates a path in the tree to its local path, or null if it is in none of the directories.</summary>
    internal static string? FindLocalPath(IEnumerable<ProgramRoot> roots, string treePath) =>
        roots.FirstOrDefault(root => treePath.StartsWith(root.Name + '/', StringComparison.Ordinal)) is { } found
            ? found.Path + treePath[found.Name.Length..]
            : null;

    /// <summary>Finds the databases that are roots of the tree, but whose local paths are in the directories.</summary>
    internal static (TreePath From, TreePath To)[] FindMoves(
        ITreeReader tree,
        IReadOnlyList<ProgramRoot> roots,
        IEnumerable<string> paths
    ) =>
        [
            .. paths
                .Select(path =>
                    (
                        From: TreePath.Of(System.IO.Path.GetFileName(path)),
                        To: FindTreePath(roots, PhysicalPath.Resolve(path))
                    )
                )
                .Where(move =>
                    move.To is not null
                    && tree.TryFind(move.From, out TreeEntry entry)
                    && entry.Kind == TreeEntryKind.Database
                )
                .DistinctBy(static move => move.From)
                .Select(static move => (move.From, TreePath.Of(move.To!))),
        ];

    /// <summary>Returns whether a resolved path is this directory or lies inside it.</summary>
    internal bool Contains(string realPath) => $"{realPath}/".StartsWith($"{Path}/", StringComparison.Ordinal);
}
