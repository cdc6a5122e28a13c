using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Lists an archive's contents for a cluster. Caches the tails' contents, so later listings are cheaper.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class InventoryReader(IArchiveStore store, ClusterId cluster, ArchiveKeys keys)
{
    private const int ConcurrentReadsMax = 16;

    private Dictionary<TailName, IReadOnlyList<LogRun>> _tails = [];

    /// <summary>Lists the clusters that have objects in an archive.</summary>
    internal static async Task<IReadOnlyList<ClusterId>> ListClustersAsync(
        IArchiveStore store,
        CancellationToken cancellation
    )
    {
        var found = new List<ClusterId>();
        string after = "";
        while (await store.ListPageAsync("", after, cancellation) is { Objects: [_, ..] objects })
        {
            foreach (StoredObject each in objects)
            {
                if (
                    ObjectName.Parse(each.Name) is { } name and not EncryptionMarkerName
                    && !found.Contains(name.Cluster)
                )
                {
                    found.Add(name.Cluster);
                }
            }

            // '0' follows '/' in ASCII, so listing after "<cluster>0" skips the remaining objects of the last cluster.
            string next = $"{objects[^1].Name.Split('/')[0]}0";

            // A service that ignores the start of a listing would return the same objects forever.
            after = next != after ? next : throw ArchiveException.IncompleteListing(store.Location);
        }

        return found;
    }

    /// <summary>Lists all of the cluster's objects.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal Task<Inventory> ReadAsync(CancellationToken cancellation) => ReadAsync(default, cancellation);

    /// <summary>Lists the tails and one group's objects. The result may be incomplete for other groups.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<Inventory> ReadAsync(GroupId group, CancellationToken cancellation)
    {
        // Read the tails first. A tail is deleted only after being sealed, so if one disappears in the meantime, the
        // second listing includes the segment with the same entries.
        List<StoredObject> tails = await store.ListAllAsync(ObjectName.OfTails(cluster), cancellation);
        List<ArchiveException> damaged = await ReadTailsAsync(
            [.. tails.Select(static each => ObjectName.Parse(each.Name)).OfType<TailName>()],
            cancellation
        );
        List<StoredObject> all = GroupNames.IsAssigned(group)
            ?
            [
                .. await store.ListAllAsync(ObjectName.OfGroup(cluster, group), cancellation),
                .. await store.ListAllAsync(ObjectName.OfTails(cluster), cancellation),
            ]
            : await store.ListAllAsync(ObjectName.OfCluster(cluster), cancellation);
        HashSet<TailName> listed = [.. all.Select(static each => ObjectName.Parse(each.Name)).OfType<TailName>()];
        return Inventory.Of(all, _tails) with
        {
            Damaged = damaged,
            HasLostTails = tails.Exists(each => ObjectName.Parse(each.Name) is TailName tail && !listed.Contains(tail)),
            UnreadTails =
            [
                .. listed.Where(tail =>
                    !_tails.ContainsKey(tail) && !damaged.Exists(each => each.Object == tail.ToString())
                ),
            ],
        };
    }

    private async Task<List<ArchiveException>> ReadTailsAsync(TailName[] names, CancellationToken cancellation)
    {
        var known = new Dictionary<TailName, IReadOnlyList<LogRun>>();
        var damaged = new List<ArchiveException>();
        var pending = new Queue<(TailName Name, Task<TailResult> Answer)>();
        ArchiveException? failure = null;
        foreach (TailName name in names)
        {
            if (_tails.TryGetValue(name, out IReadOnlyList<LogRun>? runs))
            {
                known.Add(name, runs);
                continue;
            }

            pending.Enqueue((name, ReadTailAsync(name, cancellation)));
            if (pending.Count == ConcurrentReadsMax)
            {
                await TakeAsync();
            }

            if (failure is not null)
            {
                break;
            }
        }

        while (pending.Count > 0)
        {
            await TakeAsync();
        }

        _tails = known;
        return failure is null ? damaged : throw failure;

        async Task TakeAsync()
        {
            (TailName name, Task<TailResult> reading) = pending.Dequeue();
            TailResult result = await reading;
            if (result.Runs is { } read)
            {
                known.Add(name, read);
            }
            else if (
                result.Failure is
                {
                    Error: ArchiveError.Damaged
                        or ArchiveError.WrongKey
                        or ArchiveError.Newer
                        or ArchiveError.Unreadable
                }
            )
            {
                damaged.Add(result.Failure);
            }
            else if (result.Failure!.Error != ArchiveError.NotFound)
            {
                failure = result.Failure;
            }
        }
    }

    private async Task<TailResult> ReadTailAsync(TailName name, CancellationToken cancellation)
    {
        try
        {
            return new(await LogObject.ReadRunsAsync(store, name.ToString(), keys, cancellation), Failure: null);
        }
        catch (ArchiveException failed)
        {
            return new(Runs: null, failed);
        }
    }

    private readonly record struct TailResult(IReadOnlyList<LogRun>? Runs, ArchiveException? Failure);
}
