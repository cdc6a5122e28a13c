using Graft.Consensus;

namespace Graft.Archive;

/// <summary>One group's part of an archive.</summary>
/// <param name="Store">The store that holds the objects.</param>
/// <param name="Keys">The archive's encryption keys.</param>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
internal sealed record GroupSource(IArchiveStore Store, ArchiveKeys Keys, ClusterId Cluster, GroupId Group)
{
    /// <summary>The pause before listing again while an upload may be in progress.</summary>
    internal static readonly TimeSpan UploadPause = TimeSpan.FromSeconds(1.5);

    private const int ListingsMax = 3;

    // The limits for pauses in a row in which no awaited segment arrives, and for all pauses of one listing.
    private const int IdlePausesMax = 4;
    private const int PausesMax = 80;

    // A command lists several times, but waits only once for an object that is really lost.
    private bool _hasGivenUp;

    /// <summary>
    /// If set, a listing waits a few seconds by this clock for objects that the newest point lacks. A live cluster
    /// uploads segments and base snapshots in parallel, so they can arrive out of order.
    /// </summary>
    internal TimeProvider? UploadClock { get; init; }

    /// <summary>Whether that wait also covers entries that a later base snapshot makes unnecessary.</summary>
    internal bool NeedsWholeLog { get; init; }

    /// <summary>If set, listings contain only this epoch, and every restore point refers to it.</summary>
    internal Epoch? Epoch { get; init; }

    /// <summary>A reader to share with other groups, so that each tail's table is read once.</summary>
    internal InventoryReader? Reader { get; init; }

    /// <summary>When the group's database was dropped, if it was. Later tails can't contain its writes.</summary>
    internal DateTimeOffset? DroppedAt { get; init; }

    /// <summary>Lists the group's histories, newest epoch first.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond, or the key is missing.</exception>
    internal async Task<IReadOnlyList<GroupHistory>> ListAsync(CancellationToken cancellation) =>
        (await ReadAsync(cancellation)).Histories;

    /// <summary>Lists the group's objects, repeatedly if the listing is inconsistent.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond, or the key is missing.</exception>
    internal async Task<GroupListing> ReadAsync(CancellationToken cancellation)
    {
        // An unencrypted tail's table is as trustworthy as an object name: both only guide the plan. Entries are read
        // with the unchanged keys.
        InventoryReader reader = Reader ?? new(Store, Cluster, Keys.AcceptingPlain());
        GroupListing first = await ReadAsync(reader, cancellation);
        GroupListing listing = first;
        for (int pauses = 0, idle = 0; UploadClock is { } time && !_hasGivenUp && MayAwaitUpload(listing); )
        {
            LogIndex? gap = listing.FindOpenGap();
            await Task.Delay(UploadPause, time, cancellation);
            listing = (await ReadAsync(reader, cancellation)).WithoutUploadsAfter(first);
            idle = listing.FindOpenGap() > gap ? 0 : idle + 1;
            _hasGivenUp = (++pauses == PausesMax || idle == IdlePausesMax) && MayAwaitUpload(listing);
        }

        return listing;
    }

    /// <summary>
    /// Whether <see cref="ReadAsync(CancellationToken)"/> would wait for objects that a listing lacks.
    /// </summary>
    internal bool MayAwaitUpload(GroupListing listing) =>
        UploadClock is { } time
        && (listing.MayAwaitUpload(time.GetUtcNow()) || (NeedsWholeLog && listing.FindOpenGap() is not null));

    /// <summary>Finds the newest heartbeat that isn't dated in the future.</summary>
    /// <returns>Null if there is none, or if that heartbeat is unreadable or isn't authentic.</returns>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<HeartbeatName?> FindHeartbeatAsync(DateTimeOffset now, CancellationToken cancellation)
    {
        for (int listings = 1; ; listings++)
        {
            HeartbeatName? newest = (await Store.ListAllAsync(ObjectName.OfGroup(Cluster, Group), cancellation))
                .Select(static each => ObjectName.Parse(each.Name))
                .OfType<HeartbeatName>()
                .LastOrDefault(each => (Epoch is null || each.Epoch == Epoch) && !ClockCheck.IsFuture(each.Time, now));
            if (newest is null)
            {
                return null;
            }

            try
            {
                using ObjectReader reader = await ObjectReader.OpenAsync(
                    Store,
                    newest.ToString(),
                    Keys,
                    ObjectHeader.Size * 4,
                    cancellation
                );
                return await reader.ReadAsync(new byte[1], cancellation) == 0 ? newest : null;
            }
            catch (ArchiveException exception) when (exception.IsOfObject)
            {
                // The leader may have just replaced the heartbeat.
                if (exception.Error != ArchiveError.NotFound || listings == ListingsMax)
                {
                    return null;
                }
            }
        }
    }

    private async Task<GroupListing> ReadAsync(InventoryReader reader, CancellationToken cancellation)
    {
        Inventory found = await reader.ReadAsync(Group, cancellation);

        // A heartbeat in a later listing may refer to a tail that appeared too late to be read.
        IReadOnlyList<HeartbeatName> heartbeats = found.Heartbeats;
        TailName[] unread = [.. found.UnreadTails];
        for (int listings = 1; listings < ListingsMax && (found.HasLostTails || unread.Length > 0); listings++)
        {
            // Tails that appear from now on were written after the restore began.
            found = await reader.ReadAsync(Group, cancellation);
            unread = [.. unread.Intersect(found.UnreadTails)];
        }

        if (found.Locked is { Mismatch: KeyMismatch.NoKeys } locked)
        {
            throw locked;
        }

        GroupListing listing = GroupListing.Of(found with { Heartbeats = heartbeats }, Group) with
        {
            UnreadableTails =
            [
                .. found.Damaged.Where(each =>
                    !((ObjectName.Parse(each.Object ?? "") as TailName)?.Time - DroppedAt > ClockCheck.Tolerance)
                ),
                .. unread.Select(tail => ArchiveException.NotFound(Store.Location, $"{tail}")),
            ],
        };
        return Epoch is { } epoch ? listing.Only(epoch) : listing;
    }
}
