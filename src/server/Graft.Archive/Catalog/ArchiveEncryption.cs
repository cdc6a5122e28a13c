using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Finds out whether a cluster's archive is encrypted, from names and headers alone.</summary>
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

        // Release 0.6.0 writes no markers, so the newest object decides.
        return await FindNewestAsync(store, cluster, main, cancellationToken) is { } newest ? newest.KeyId != 0 : null;
    }

    /// <summary>Returns the key that the nodes last used, or null if encryption is off.</summary>
    /// <exception cref="ArchiveException">That key is not in <paramref name="keys"/>, or a request failed.</exception>
    internal static async Task<ArchiveKey?> FindKeyAsync(
        IArchiveStore store,
        ClusterId cluster,
        GroupId main,
        ArchiveKeys keys,
        CancellationToken cancellationToken
    )
    {
        EncryptionMarkerName? marker = await FindMarkerAsync(store, cluster, cancellationToken);
        if (marker is { IsOn: false })
        {
            return null;
        }

        // A rotation doesn't replace the marker, so its key counts only until the first encrypted upload.
        if (await FindNewestAsync(store, cluster, main, cancellationToken) is { KeyId: not 0 } newest)
        {
            return keys.Find(newest.Name, newest.KeyId);
        }

        return marker is null
            ? null
            : keys.Find($"{marker}", await ObjectHeader.ReadKeyIdAsync(store, $"{marker}", cancellationToken));
    }

    private static async Task<(string Name, ulong KeyId)?> FindNewestAsync(
        IArchiveStore store,
        ClusterId cluster,
        GroupId main,
        CancellationToken cancellationToken
    )
    {
        // Tails are listed first, because a tail is deleted only after being sealed.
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
                return (name, await ObjectHeader.ReadKeyIdAsync(store, name, cancellationToken));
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
