using Graft.Storage;

namespace Graft.Archive;

/// <summary>Walks a directory tree in ordinal path order, as a bucket lists its objects.</summary>
internal static class FolderWalk
{
    /// <summary>Adds the files under a directory whose paths have a prefix and sort after a given path.</summary>
    /// <returns>False if there may be more than <paramref name="limit"/> files.</returns>
    internal static bool Add(
        IDisk disk,
        string directory,
        string prefix,
        string after,
        int limit,
        List<StoredObject> found
    )
    {
        string above = directory.Length == 0 ? "" : $"{directory}/";

        // The trailing slash makes a directory sort like the paths below it: a-b comes before a/b.
        IEnumerable<string> names = disk.ListFiles(directory)
            .Concat(disk.ListDirectories(directory).Select(static name => $"{name}/"))
            .Select(name => above + name)
            .Where(path => !IsForeign(path) && MayHave(path, prefix) && MayFollow(path, after))
            .Order(StringComparer.Ordinal);
        foreach (string path in names)
        {
            if (path.EndsWith('/'))
            {
                if (!Add(disk, path[..^1], prefix, after, limit, found))
                {
                    return false;
                }
            }
            else if (found.Count == limit)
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

    // Skip our temporary directory, other hidden entries and lost+found. We often lack permission to read them.
    private static bool IsForeign(string path) => path[0] == '.' || path == "lost+found/";

    private static bool MayHave(string path, string prefix) =>
        path.StartsWith(prefix, StringComparison.Ordinal)
        || (path.EndsWith('/') && prefix.StartsWith(path, StringComparison.Ordinal));

    private static bool MayFollow(string path, string after) =>
        string.CompareOrdinal(path, after) > 0
        || (path.EndsWith('/') && after.StartsWith(path, StringComparison.Ordinal));

    // Returns null if the file has been deleted since the listing.
    private static long? LengthOf(IDisk disk, string path)
    {
        try
        {
            using IDiskFile file = disk.Open(path, DiskAccess.Read);
            return file.Length;
        }
        catch (DiskException exception) when (exception.Error == DiskError.NotFound)
        {
            return null;
        }
        catch (DiskException exception) when (exception.Error == DiskError.Denied)
        {
            // One unreadable object must not fail the whole listing. Reading that object reports the error.
            return 0;
        }
    }
}
