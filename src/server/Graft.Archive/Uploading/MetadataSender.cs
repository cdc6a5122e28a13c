using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Uploads the cluster's metadata when it changes, and when the newest copy is lost or has an old key. Thread-safe:
/// concurrent calls at worst upload the same content twice.
/// </summary>
internal sealed class MetadataSender(
    ArchiveLocation archive,
    MetadataSource source,
    TimeSpan retention,
    TimeProvider time
)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ListingInterval = TimeSpan.FromHours(1);

    // The current key alone must be enough to restore the latest state.
    private readonly MetadataObjects _objects = new(archive.Store, archive.Cluster, archive.CurrentKeys);

    private volatile Verified? _verified;
    private volatile Listing? _listing;

    /// <summary>Calls <see cref="SendAsync"/> if the metadata has changed or a check is due.</summary>
    internal Task PollAsync(CancellationToken cancellation) =>
        _verified is { } last && last.Metadata == source.Read() && time.GetElapsedTime(last.At) < CheckInterval
            ? Task.CompletedTask
            : SendAsync(cancellation);

    /// <summary>Completes once the current metadata has been read back from the archive.</summary>
    /// <exception cref="ArchiveException">The metadata wasn't stored.</exception>
    internal async Task SendAsync(CancellationToken cancellation)
    {
        // List first, so that the position is at least that of every object that this cluster has uploaded.
        MetadataName[] names = await _objects.ListAsync(cancellation);
        (Epoch epoch, LogIndex index) = await source.CatchUpAsync(cancellation);
        ClusterMetadata metadata = source.Read()
            ?? throw new ArchiveException(ArchiveError.Failed, "The accounts are unreadable, so they aren't archived.");
        byte[] content = metadata.Encode();
        MetadataName? newest = names.LastOrDefault();
        DateTimeOffset now = time.GetUtcNow();
        if (newest is null || !await ContainsAsync(newest, content, cancellation))
        {
            bool isTie = newest?.Index == index && newest.Time >= now;
            var name = new MetadataName(archive.Cluster, epoch, index, isTie ? newest!.Time.AddTicks(1) : now);
            if (string.CompareOrdinal($"{newest}", $"{name}") > 0)
            {
                throw new ArchiveException(
                    ArchiveError.Failed,
                    $"A restore would use the accounts in {newest}, which are ahead of this cluster's log. Stop any "
                        + "copy of the cluster that uses this archive, and move that object out of the archive."
                );
            }

            using var writer = new ObjectWriter(name, archive.Keys);
            writer.Write(content);
            await archive.Store.PutAsync($"{name}", writer.Complete(), cancellation);
            await _objects.ReadAsync(name, cancellation);
        }

        if (
            names is [var oldest, var successor, ..]
            && now - successor.Time - TimeSpan.FromDays(1) > retention
            && successor.Time < await FindOldestBaseAsync(cancellation)
        )
        {
            await archive.DeleteAsync($"{oldest}", cancellation);
        }

        _verified = new Verified(metadata, time.GetTimestamp());
    }

    // Metadata must outlive the restore points that use it. Those expire by Retention's rules, which tolerate a wrong
    // clock. An outdated listing only delays a deletion.
    private async Task<DateTimeOffset> FindOldestBaseAsync(CancellationToken cancellation)
    {
        if (_listing is { } recent && time.GetElapsedTime(recent.At) < ListingInterval)
        {
            return recent.OldestBase;
        }

        DateTimeOffset oldest = (await archive.Store.ListAllAsync(ObjectName.OfCluster(archive.Cluster), cancellation))
            .Select(static each => ObjectName.Parse(each.Name))
            .OfType<BasePartName>()
            .Select(static part => part.Base.Time)
            .Append(time.GetUtcNow())
            .Min();
        _listing = new Listing(oldest, time.GetTimestamp());
        return oldest;
    }

    private async Task<bool> ContainsAsync(MetadataName name, byte[] content, CancellationToken cancellation)
    {
        try
        {
            return (await _objects.ReadAsync(name, cancellation)).Encode().AsSpan().SequenceEqual(content);
        }
        catch (ArchiveException unreadable) when (unreadable.IsOfObject)
        {
            return false;
        }
    }

    private sealed record Listing(DateTimeOffset OldestBase, long At);

    private sealed record Verified(ClusterMetadata Metadata, long At);
}
