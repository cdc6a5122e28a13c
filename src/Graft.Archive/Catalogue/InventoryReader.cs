using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Lists an archive's contents for a cluster. Caches the tails' contents, so later listings are cheaper.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class InventoryReader(IArchiveStore store, ClusterId cluster, ArchiveKeys keys)
{
    private const int AtOnce = 16;

    private Dictionary<TailName, IReadOnlyList<LogRun>> _tails = [];

    /// <summary>Lists the clusters that have objects in an archive.</summary>
    internal static async Task<IReadOnlyList<ClusterId>> ListClustersAsync(
        IArchiveStore store,
        CancellationToken cancellation
    )
    {
        var found = new List<ClusterId>();
        string after = "";
        while (await store.ListAsync("", after, cancellation) is { Objects: [_, ..] objects })
        {
            foreach (StoredObject each in objects)
            {
                if (ObjectName.Parse(each.Name) is { } name && !found.Contains(name.Cluster))
                {
                    found.Add(name.Cluster);
                }
            }

            // '0' is the character after '/', so this skips the remaining objects of the last cluster.
            after = $"{objects[^1].Name.Split('/')[0]}0";
        }

        return found;
    }

    /// <summary>Lists all of the cluster's objects.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<Inventory> ReadAsync(CancellationToken cancellation)
    {
        // Read the tails first. A tail deleted in the meantime was sealed beforehand, so the second listing includes
        // its segment.
        List<StoredObject> tails = await store.ListAllAsync(ObjectName.OfTails(cluster), cancellation);
        List<ArchiveException> damaged = await ReadTailsAsync(
            [.. tails.Select(static each => ObjectName.Parse(each.Name)).OfType<TailName>()],
            cancellation
        );
        return Inventory.Of(await store.ListAllAsync(ObjectName.OfCluster(cluster), cancellation), _tails) with
        {
            Damaged = damaged,
        };
    }

    private async Task<List<ArchiveException>> ReadTailsAsync(TailName[] names, CancellationToken cancellation)
    {
        var known = new Dictionary<TailName, IReadOnlyList<LogRun>>();
        var damaged = new List<ArchiveException>();
        var asked = new Queue<(TailName Name, Task<TailAnswer> Answer)>();
        ArchiveException? failure = null;
        foreach (TailName name in names)
        {
            if (_tails.TryGetValue(name, out IReadOnlyList<LogRun>? runs))
            {
                known.Add(name, runs);
                continue;
            }

            asked.Enqueue((name, ReadTailAsync(name, cancellation)));
            if (asked.Count == AtOnce)
            {
                await TakeAsync();
            }

            if (failure is not null)
            {
                break;
            }
        }

        while (asked.Count > 0)
        {
            await TakeAsync();
        }

        _tails = known;
        return failure is null ? damaged : throw failure;

        async Task TakeAsync()
        {
            (TailName name, Task<TailAnswer> asking) = asked.Dequeue();
            TailAnswer answer = await asking;
            if (answer.Runs is { } read)
            {
                known.Add(name, read);
            }
            else if (answer.Failure is { Error: ArchiveError.Damaged or ArchiveError.WrongKey or ArchiveError.Newer })
            {
                damaged.Add(answer.Failure);
            }
            else if (answer.Failure!.Error != ArchiveError.NotFound)
            {
                failure = answer.Failure;
            }
        }
    }

    private async Task<TailAnswer> ReadTailAsync(TailName name, CancellationToken cancellation)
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

    private readonly record struct TailAnswer(IReadOnlyList<LogRun>? Runs, ArchiveException? Failure);
}
