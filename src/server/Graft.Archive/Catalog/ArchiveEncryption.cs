using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Finds out, without a key, whether a cluster's archive is encrypted.</summary>
internal static class ArchiveEncryption
{
    /// <summary>Returns the marker that is in effect, or null if there is none.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<EncryptionMarkerName?> FindMarkerAsync(
        IArchiveStore store,
        ClusterId cluster,
        CancellationToken cancellationToken
    ) =>
        (await store.ListAllAsync(EncryptionMarkerName.PrefixOf(cluster), cancellationToken))
            .Select(static each => ObjectName.Parse(each.Name))
            .OfType<EncryptionMarkerName>()
            .LastOrDefault();

    /// <summary>Returns whether new objects must be encrypted, or null if the cluster has uploaded nothing.</summary>
    /// <param name="store">The store.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="main">The default group, or the group of a <c>graft run</c> application.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<bool?> IsOnAsync(
        IArchiveStore store,
        ClusterId cluster,
        GroupId main,
        CancellationToken cancellationToken
    )
    {
        if (await FindMarkerAsync(store, cluster, cancellationToken) is { } marker)
        {
            return marker.IsOn;
        }

        // Release 0.6.0 writes no markers, so the newest object decides. Tails are listed first, because a tail is
        // deleted only after being sealed.
        StoredObject[] objects =
        [
            .. await store.ListAllAsync(ObjectName.OfTails(cluster), cancellationToken),
            .. await store.ListAllAsync(ObjectName.OfGroup(cluster, main), cancellationToken),
        ];
        foreach (
            string name in from each in objects
            let time = TimeOf(ObjectName.Parse(each.Name))
            where time is not null
            orderby time descending
            select each.Name
        )
        {
            try
            {
                return await ObjectHeader.ReadKeyIdAsync(store, name, cancellationToken) != 0;
            }
            catch (ArchiveException unreadable) when (unreadable.IsOfObject)
            {
                // The next older object decides.
            }
        }

        return null;
    }

    private static DateTimeOffset? TimeOf(ObjectName? name) =>
        name switch
        {
            TailName tail => tail.Time,
            HeartbeatName heartbeat => heartbeat.Time,
            LogName segment => segment.Time,
            BasePartName part => part.Base.Time,
            _ => null,
        };
}
