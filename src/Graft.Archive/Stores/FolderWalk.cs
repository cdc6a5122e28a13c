using Graft.Storage;

namespace Graft.Archive;

/// <summary>Walks a directory tree in ordinal path order, as a bucket lists its objects.</summary>
internal static class FolderWalk
{
    /// <summary>Adds the files under a directory whose paths have a prefix and sort after a given path.</summary>
    /// <returns>False if there may be more than <paramref name="most"/>.</returns>
    internal static bool Add(
        IDisk disk,
        string directory,
        string prefix,
        string after,
        int most,
        List<StoredObject> found
    )
    {
        string above = directory.Length == 0 ? "" : $"{directory}/";

        // The trailing slash sorts a directory where its contents belong: a-b comes before a/b.
        IEnumerable<string> names = disk.ListFiles(directory)
            .Concat(disk.ListDirectories(directory).Select(static name => $"{name}/"))
            .Select(name => above + name)
            .Where(path => !IsForeign(path) && MayHave(path, prefix) && MayFollow(path, after))
            .Order(StringComparer.Ordinal);
        foreach (string path in names)
        {
            if (path.EndsWith('/'))
            {
                if (!Add(disk, path[..^1], prefix, after, most, found))
                {
                    return false;
                }
            }
            else if (found.Count == most)
            {
                return false;
            }
            else if (LengthOf(disk, path) is { } length)
            {
                found.Add(new(path, length));
            }
        }

        return true;
    }

    // Skip our temporary directory, other hidden entries and the file system's own. We often lack permission to read
    // them.
    private static bool IsForeign(string path) => path[0] == '.' || path == "lost+found/";

    private static bool MayHave(string path, string prefix) =>
        path.StartsWith(prefix, StringComparison.Ordinal)
        || (path.EndsWith('/') && prefix.StartsWith(path, StringComparison.Ordinal));

    private static bool MayFollow(string path, string after) =>
        string.CompareOrdinal(path, after) > 0
        || (path.EndsWith('/') && after.StartsWith(path, StringComparison.Ordinal));

    // Returns null if the file has been deleted since it was listed.
    private static long? LengthOf(IDisk disk, string path)
    {
        try
        {
            using IDiskFile file = disk.Open(path, DiskAccess.Read);
            return file.Length;
        }
        catch (DiskException gone) when (gone.Error == DiskError.NotFound)
        {
            return null;
        }
    }
}
