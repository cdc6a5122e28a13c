namespace Graft.Archive;

/// <summary>Creates the store for an archive URL.</summary>
internal static class ArchiveStores
{
    /// <summary>Opens a store without contacting the storage, which may be unavailable.</summary>
    /// <param name="url">The archive's location.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="ArchiveException">The URL has no usable region or endpoint.</exception>
    internal static IArchiveStore Open(ArchiveUrl url, TimeProvider time) =>
        new DiagnosingStore(
            url switch
            {
                FolderUrl folder => new FolderStore(folder.Path, time),
                BucketUrl bucket => new BucketStore(bucket, Environment.GetEnvironmentVariable, time),
                ContainerUrl container => new BlobStore(container, Environment.GetEnvironmentVariable, time),
                _ => throw new ArgumentException($"Unsupported archive URL: {url}.", nameof(url)),
            }
        );
}
