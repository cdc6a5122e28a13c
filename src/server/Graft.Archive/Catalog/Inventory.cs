using Graft.Consensus;

namespace Graft.Archive;

/// <summary>An archive's contents for one cluster, according to a listing.</summary>
/// <remarks>
/// A listing can be stale: objects may have been added and tails deleted in the meantime. An inventory may report
/// recently added restore points as missing. It relies on names and the tails' tables, so it doesn't reveal corrupt
/// entries or snapshots.
/// </remarks>
/// <param name="Histories">One history per group and epoch, sorted by group and then epoch.</param>
/// <param name="Tails">The tails and the entry ranges they contain.</param>
/// <param name="Unfinished">Base snapshots with missing parts, which are never used.</param>
/// <param name="Engines">The SQLite libraries that applied the logs.</param>
/// <param name="Bytes">The total size of all objects.</param>
internal sealed record Inventory(
    IReadOnlyList<GroupHistory> Histories,
    IReadOnlyDictionary<TailName, IReadOnlyList<LogRun>> Tails,
    IReadOnlyList<BaseName> Unfinished,
    IReadOnlyList<EngineName> Engines,
    long Bytes
)
{
    /// <summary>
    /// The errors for tails that are corrupt, unreadable, encrypted with another key, or written by a newer version.
    /// Entries found only in those tails count as missing.
    /// </summary>
    internal IReadOnlyList<ArchiveException> Damaged { get; init; } = [];

    /// <summary>
    /// Whether a tail disappeared during the listing. The segment that replaced the tail may have been missed.
    /// </summary>
    internal bool HasLostTails { get; init; }

    /// <summary>The heartbeats of all groups and epochs.</summary>
    internal IReadOnlyList<HeartbeatName> Heartbeats { get; init; } = [];

    /// <summary>The listed tails that weren't read, because they appeared late or weren't found.</summary>
    internal IReadOnlyList<TailName> UnreadTails { get; init; } = [];

    /// <summary>
    /// The error for the newest tail, if that tail can't be read with the available keys. In that case the latest
    /// writes may only appear to be missing. Older tails are ignored, because their key may be permanently lost.
    /// </summary>
    internal ArchiveException? Locked =>
        Damaged.FirstOrDefault(damaged =>
            damaged.Error == ArchiveError.WrongKey
            && !Tails
                .Keys.Select(static tail => tail.ToString())
                .Concat(Damaged.Select(static each => each.Object))
                .Any(name => string.CompareOrdinal(name, damaged.Object) > 0)
        );

    /// <summary>Builds an inventory from a listing.</summary>
    /// <param name="objects">The objects, in any order. Unrecognized names are ignored.</param>
    /// <param name="tails">The contents of the listed tails. A tail that isn't in this dictionary is ignored.</param>
    internal static Inventory Of(
        IReadOnlyCollection<StoredObject> objects,
        IReadOnlyDictionary<TailName, IReadOnlyList<LogRun>> tails
    )
    {
        (ObjectName Name, long Bytes)[] named =
        [
            .. from found in objects
            let name = ObjectName.Parse(found.Name)
            where name is not null
            select (name, found.Bytes),
        ];
        var groups = new SortedDictionary<(ulong Group, ulong Epoch), GroupParts>();
        var unfinished = new List<BaseName>();
        foreach ((ObjectName name, long bytes) in named)
        {
            switch (name)
            {
                case LogName log:
                    PartsOf(log.Group, log.Epoch).Pieces.Add(new(log, log.First, log.Last, log.Time, bytes));
                    break;
                case TailName tail when tails.TryGetValue(tail, out IReadOnlyList<LogRun>? runs):
                    foreach (LogRun run in runs)
                    {
                        PartsOf(run.Group, run.Epoch).Pieces.Add(new(tail, run.First, run.Last, run.Time, bytes));
                    }

                    break;
                case SkipName skip:
                    PartsOf(skip.Group, skip.Epoch).Skips.Add(skip);
                    break;
                default:
                    break;
            }
        }

        foreach (
            IGrouping<BaseName, (BasePartName Name, long Bytes)> parts in from each in named
            where each.Name is BasePartName
            let part = (BasePartName)each.Name
            group (part, each.Bytes) by part.Base
        )
        {
            if (BaseOf(parts.Key, [.. parts]) is { } whole)
            {
                PartsOf(parts.Key.Group, parts.Key.Epoch).Bases.Add(whole);
            }
            else
            {
                unfinished.Add(parts.Key);
            }
        }

        return new(
            [
                .. groups.Select(static each => new GroupHistory(
                    new(each.Key.Group),
                    new(each.Key.Epoch),
                    each.Value.Pieces,
                    each.Value.Bases,
                    each.Value.Skips
                )),
            ],
            tails,
            unfinished,
            [.. named.Select(static each => each.Name).OfType<EngineName>()],
            named.Sum(static each => each.Bytes)
        )
        {
            Heartbeats = [.. named.Select(static each => each.Name).OfType<HeartbeatName>()],
        };

        GroupParts PartsOf(GroupId group, Epoch epoch)
        {
            if (!groups.TryGetValue((group.Value, epoch.Value), out GroupParts? parts))
            {
                groups[(group.Value, epoch.Value)] = parts = new([], [], []);
            }

            return parts;
        }
    }

    private static ArchivedBase? BaseOf(BaseName name, (BasePartName Name, long Bytes)[] parts)
    {
        BasePartName? last = parts.FirstOrDefault(static part => part.Name.BytesOfAll is not null).Name;
        return last is not null && parts.Select(static part => part.Name.Number).Distinct().Count() == last.Number + 1
            ? new(name, last.Number + 1, last.BytesOfAll!.Value, parts.Sum(static part => part.Bytes))
            : null;
    }

    private sealed record GroupParts(List<ArchivedSegment> Pieces, List<ArchivedBase> Bases, List<SkipName> Skips);
}
