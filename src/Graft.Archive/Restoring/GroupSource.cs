using Graft.Consensus;

namespace Graft.Archive;

/// <summary>One group's part of an archive.</summary>
/// <param name="Store">The store that holds the objects.</param>
/// <param name="Keys">The archive's encryption keys.</param>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
internal sealed record GroupSource(IArchiveStore Store, ArchiveKeys Keys, ClusterId Cluster, GroupId Group)
{
    /// <summary>Lists the group's histories, newest epoch first.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond, or the key is wrong.</exception>
    internal async Task<IReadOnlyList<GroupHistory>> ListAsync(CancellationToken cancellation)
    {
        Inventory found = await new InventoryReader(Store, Cluster, Keys).ReadAsync(cancellation);
        return found.Locked is { } locked
            ? throw locked
            :
            [
                .. found
                    .Histories.Where(history => history.Group == Group)
                    .OrderByDescending(static history => history.Epoch.Value),
            ];
    }
}
