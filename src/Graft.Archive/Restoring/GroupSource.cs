using Graft.Consensus;

namespace Graft.Archive;

/// <summary>One group's part of an archive.</summary>
/// <param name="Store">The store that holds the objects.</param>
/// <param name="Keys">The archive's encryption keys.</param>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
internal sealed record GroupSource(IArchiveStore Store, ArchiveKeys Keys, ClusterId Cluster, GroupId Group)
{
    private const int ListingsMax = 3;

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
        var reader = new InventoryReader(Store, Cluster, Keys.AcceptingPlain());
        Inventory found = await reader.ReadAsync(cancellation);
        TailName[] unread = [.. found.UnreadTails];
        for (int listings = 1; listings < ListingsMax && (found.HasLostTails || unread.Length > 0); listings++)
        {
            // Tails that appear from now on were written after the restore began.
            found = await reader.ReadAsync(cancellation);
            unread = [.. unread.Intersect(found.UnreadTails)];
        }

        return found.Locked is { Mismatch: KeyMismatch.NoKeys } locked
            ? throw locked
            : new GroupListing(
                [
                    .. found
                        .Histories.Where(history => history.Group == Group)
                        .OrderByDescending(static history => history.Epoch.Value),
                ],
                [.. found.Damaged, .. unread.Select(tail => ArchiveException.NotFound(Store.Location, $"{tail}"))],
                [.. found.Unfinished.Where(each => each.Group == Group)]
            );
    }
}
