using Graft.Run.Files;

namespace Graft.Run;

/// <summary>Counts the items of a backup.</summary>
internal sealed class TreeTotals
{
    /// <summary>The names of the top-level directories and databases.</summary>
    internal List<string> Roots { get; } = [];

    /// <summary>The number of ordinary files and symbolic links.</summary>
    internal long Files { get; private set; }

    internal long Databases { get; private set; }

    internal long Bytes { get; private set; }

    /// <summary>Returns the same items, and counts them as they are enumerated.</summary>
    internal IEnumerable<TreeItem> Count(IEnumerable<TreeItem> items)
    {
        foreach (TreeItem item in items)
        {
            if (item.Path.IsRoot)
            {
                Roots.Add(item.Path.ToString());
            }

            Files += item.Kind is TreeEntryKind.File or TreeEntryKind.Link ? 1 : 0;
            Databases += item.Kind == TreeEntryKind.Database ? 1 : 0;
            Bytes += item.Size;
            yield return item;
        }
    }
}
