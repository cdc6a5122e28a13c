namespace Graft.Archive;

/// <summary>Helpers built on <see cref="IArchiveStore"/>.</summary>
internal static class ArchiveStoreExtensions
{
    /// <summary>Lists all objects whose names have a prefix, optionally starting after a given name.</summary>
    internal static async Task<List<StoredObject>> ListAllAsync(
        this IArchiveStore store,
        string prefix,
        CancellationToken cancellation,
        string after = ""
    )
    {
        var all = new List<StoredObject>();
        ObjectPage page;
        do
        {
            page = await store.ListPageAsync(prefix, all.Count == 0 ? after : all[^1].Name, cancellation);
            all.AddRange(page.Objects);
        } while (!page.IsLast);

        return all;
    }

    /// <summary>Lists one page, and fails if the listing can't continue after that page.</summary>
    /// <remarks>A partial listing looks like an older archive, so it must never pass for a complete one.</remarks>
    internal static async Task<ObjectPage> ListPageAsync(
        this IArchiveStore store,
        string prefix,
        string after,
        CancellationToken cancellation
    )
    {
        ObjectPage page = await store.ListAsync(prefix, after, cancellation);
        return page.IsLast || (page.Objects is [.., var last] && last.Name != after)
            ? page
            : throw ArchiveException.IncompleteListing(store.Location);
    }
}
