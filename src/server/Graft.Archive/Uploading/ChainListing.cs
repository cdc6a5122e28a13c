using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// A listing of one group's objects, and of the tails. A partial listing starts at the <i>chain</i>: the base snapshot
/// and the log objects that restore the newest point. Its cost is independent of the older history.
/// </summary>
internal sealed class ChainListing
{
    private const int PageObjects = 1000;

    // A leader seals its tails after an hour, so older ones remain only where the store forbids deletion.
    private const int TailsMax = 8192;

    private readonly Dictionary<string, StoredObject> _byName = new(StringComparer.Ordinal);
    private readonly int _epochLength;

    private ChainListing(List<StoredObject> ofGroup, string epoch, List<StoredObject> tails, bool isFull)
    {
        ILookup<int, StoredObject> byEpoch = ofGroup.ToLookup(each =>
            Math.Sign(string.CompareOrdinal(each.Name, 0, epoch, 0, epoch.Length))
        );
        (OfEarlierEpochs, Permanent, OfLaterEpochs) = ([.. byEpoch[-1]], [.. byEpoch[0]], [.. byEpoch[1]]);
        _epochLength = epoch.Length;
        (Tails, IsFull) = ([.. tails.TakeLast(TailsMax)], isFull);
        (CountOfGroup, Count) = (ofGroup.Count, ofGroup.Count + tails.Count);
        foreach (StoredObject each in Permanent.Concat(Tails))
        {
            _byName[each.Name] = each;
        }
    }

    /// <summary>The base snapshot parts, heartbeats, sealed segments and skip markers, in name order.</summary>
    internal IReadOnlyList<StoredObject> Permanent { get; }

    /// <summary>The group's objects in later epochs, which a restore would prefer to <see cref="Permanent"/>.</summary>
    internal IReadOnlyList<StoredObject> OfLaterEpochs { get; }

    /// <summary>The group's objects in earlier epochs. A partial listing contains only the newest ones.</summary>
    internal IReadOnlyList<StoredObject> OfEarlierEpochs { get; }

    /// <summary>For each earlier epoch, where later listings of its heartbeats and log must start.</summary>
    internal IReadOnlyList<(string Prefix, string After)> EarlierEnds =>
        [
            .. from names in OfEarlierEpochs
                .Select(static each => each.Name)
                .Where(static name => ObjectName.Parse(name) is HeartbeatName or LogName or BasePartName)
                .GroupBy(name => name[.._epochLength], StringComparer.Ordinal)
            from kind in (string[])[NameText.Heartbeat, NameText.Log]
            let prefix = $"{names.Key}{kind}/"
            select (
                prefix,
                names.LastOrDefault(name => name.StartsWith(prefix, StringComparison.Ordinal))?[..^1] ?? ""
            ),
        ];

    /// <summary>The newest tails, oldest first.</summary>
    internal IReadOnlyList<StoredObject> Tails { get; }

    internal bool IsFull { get; }

    /// <summary>Whether <see cref="Permanent"/> includes the objects that are older than the chain.</summary>
    internal bool HasAllPermanent { get; private init; }

    /// <summary>The number of objects that the store returned.</summary>
    internal int Count { get; }

    /// <summary>Like <see cref="Count"/>, but without the tails.</summary>
    internal int CountOfGroup { get; }

    /// <param name="archive">The archive.</param>
    /// <param name="group">The group.</param>
    /// <param name="epoch">The cluster's epoch.</param>
    /// <param name="start">Where the chain starts, or null for a full listing.</param>
    /// <param name="cancellation">Cancels the listing.</param>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<ChainListing> ReadAsync(
        ArchiveLocation archive,
        GroupId group,
        Epoch epoch,
        ChainStart? start,
        CancellationToken cancellation
    )
    {
        // Tails come first. A tail is deleted only after being sealed, so the second listing has its entries.
        IArchiveStore store = archive.Store;
        List<StoredObject> tails = await archive.ListTailsAsync(group, start?.TailsAfter ?? "", cancellation);
        string all = ObjectName.OfGroup(archive.Cluster, group);
        string prefix = $"{all}{NameText.Of(epoch.Value)}/";
        if (start is null || start.ObjectsInAll < PageObjects)
        {
            return new(await store.ListAllAsync(all, cancellation), prefix, tails, isFull: start is null)
            {
                HasAllPermanent = true,
            };
        }

        List<StoredObject> earlier = [];
        foreach ((string folder, string after) in start.EarlierEnds)
        {
            earlier.AddRange(await store.ListAllAsync(folder, cancellation, after));
        }

        // Names sort as base, heartbeat, log, skip. The last listing therefore includes the skip markers, and later
        // epochs.
        string bases = $"{prefix}{NameText.Base}/";
        return new(
            [
                .. earlier,
                .. await store.ListAllAsync(bases, cancellation, $"{bases}{NameText.Of(start.Base.Value)}"),
                .. await store.ListAllAsync($"{prefix}{NameText.Heartbeat}/", cancellation, start.HeartbeatsAfter),
                .. await store.ListAllAsync(
                    all,
                    cancellation,
                    $"{prefix}{NameText.Log}/{NameText.Of(start.Log.Value)}"
                ),
            ],
            prefix,
            tails,
            isFull: false
        );
    }

    internal StoredObject? Find(string name) => _byName.TryGetValue(name, out StoredObject found) ? found : null;
}

/// <summary>Where a partial <see cref="ChainListing"/> starts.</summary>
/// <param name="Base">The last entry of the chain's base snapshot, or zero if there is none.</param>
/// <param name="Log">The first entry of the chain's first sealed segment, or a lower index.</param>
/// <param name="TailsAfter">A name that sorts before the chain's tails.</param>
/// <param name="ObjectsInAll">The number of the group's objects in the last full listing.</param>
internal sealed record ChainStart(LogIndex Base, LogIndex Log, string TailsAfter, int ObjectsInAll)
{
    /// <summary>A name that sorts before the newest heartbeat, or empty.</summary>
    internal string HeartbeatsAfter { get; init; } = "";

    /// <inheritdoc cref="ChainListing.EarlierEnds"/>
    internal IReadOnlyList<(string Prefix, string After)> EarlierEnds { get; init; } = [];
}
