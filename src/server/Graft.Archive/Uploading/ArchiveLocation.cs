using System.Collections.Concurrent;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The location and encryption keys of a cluster's archive.</summary>
internal sealed record ArchiveLocation(IArchiveStore Store, ClusterId Cluster, ArchiveKeys Keys)
{
    private long _losses;

    /// <summary>The sealed segments that this process uploaded and hasn't read back. The values are unused.</summary>
    internal ConcurrentDictionary<string, bool> OwnSegments { get; } = new(StringComparer.Ordinal);

    /// <summary>The key that encrypts new objects, without the retired ones.</summary>
    internal ArchiveKeys CurrentKeys => Keys.Current is { } key ? new ArchiveKeys(key) : ArchiveKeys.None;

    /// <summary>The tails that all groups share. Null until this node archives a named database.</summary>
    internal SharedTails? Shared { get; set; }

    /// <summary>Changes when objects are found to be lost. Those that are rarely checked may be lost too.</summary>
    internal long Losses => Interlocked.Read(ref _losses);

    internal void RecordLoss() => Interlocked.Increment(ref _losses);

    /// <summary>Lists the tails after a name that may contain entries of a group, oldest first.</summary>
    internal Task<List<StoredObject>> ListTailsAsync(GroupId group, string after, CancellationToken cancellation) =>
        Shared?.ListAsync(group, after, cancellation)
        ?? Store.ListAllAsync(ObjectName.OfTails(Cluster), cancellation, after);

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
            return Shared?.FindRuns(name) ?? await LogObject.ReadRunsAsync(Store, name, Keys, cancellation);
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
