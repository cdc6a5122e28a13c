namespace Graft.Programs;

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

    /// <summary>Returns whether a resolved path is this directory or lies inside it.</summary>
    internal bool Contains(string realPath) => $"{realPath}/".StartsWith($"{Path}/", StringComparison.Ordinal);
}
