namespace Graft.DatabasePages;

internal static class TreePathExtensions
{
    /// <summary>Returns the path after a rename of itself or of a directory above it.</summary>
    internal static TreePath Moved(this TreePath path, TreePath from, TreePath to) =>
        path.Bytes.Length == from.Bytes.Length ? to : to.Child(path.Bytes.Span[(from.Bytes.Length + 1)..]);

    /// <summary>Returns whether either path is at or below the other.</summary>
    internal static bool Overlaps(this TreePath path, TreePath other) =>
        path.IsAtOrBelow(other) || other.IsAtOrBelow(path);
}
