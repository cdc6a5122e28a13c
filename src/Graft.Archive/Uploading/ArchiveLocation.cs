using System.Collections.Concurrent;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The location and encryption keys of a cluster's archive.</summary>
internal sealed record ArchiveLocation(IArchiveStore Store, ClusterId Cluster, ArchiveKeys Keys)
{
    /// <summary>The sealed segments that this process uploaded and hasn't read back. The values are unused.</summary>
    internal ConcurrentDictionary<string, bool> OwnSegments { get; } = new(StringComparer.Ordinal);

    /// <summary>Lists a group's objects in the archive, excluding tails.</summary>
    internal async Task<Inventory> ListAsync(GroupId group, CancellationToken cancellation) =>
        Inventory.Of(
            await Store.ListAllAsync(ObjectName.OfGroup(Cluster, group), cancellation),
            new Dictionary<TailName, IReadOnlyList<LogRun>>()
        );

    /// <summary>Deletes an obsolete object.</summary>
    /// <remarks>
    /// If deletion is forbidden, the storage's own lifecycle rules are expected to remove old objects.
    /// </remarks>
    internal async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        try
        {
            await Store.DeleteAsync(name, cancellation);
        }
        catch (ArchiveException forbidden) when (forbidden.Error == ArchiveError.Refused)
        {
            // The object remains. Callers that replace an object must allow for that.
        }
    }

    /// <summary>Reads which entries an object contains.</summary>
    /// <returns>
    /// An empty list if the object was deleted or is unreadable, in which case there is nothing to compare.
    /// </returns>
    internal async Task<IReadOnlyList<LogRun>> FindRunsAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return await LogObject.ReadRunsAsync(Store, name, Keys, cancellation);
        }
        catch (ArchiveException exception)
            when (exception.Error
                    is ArchiveError.NotFound
                        or ArchiveError.Damaged
                        or ArchiveError.WrongKey
                        or ArchiveError.Newer
                        or ArchiveError.Unreadable
            )
        {
            return [];
        }
    }
}
