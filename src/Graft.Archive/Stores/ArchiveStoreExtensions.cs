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
            page = await store.ListAsync(prefix, all.Count == 0 ? after : all[^1].Name, cancellation);
            all.AddRange(page.Objects);
        } while (!page.IsLast && page.Objects.Count > 0);

        return all;
    }
}
