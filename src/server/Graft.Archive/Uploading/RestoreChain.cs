using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The objects that a restore of the newest point reads.</summary>
internal sealed class RestoreChain
{
    private RestoreChain(GroupHistory history, IReadOnlyList<BaseName> unfinished)
    {
        (History, Unfinished) = (history, unfinished);
        Range = history.Restorable is [.., var newest] ? newest : null;
        Plan = Range is { } range ? history.PlanTo(range.Last).Plan : null;
    }

    internal GroupHistory History { get; }

    /// <summary>The base snapshots with missing parts.</summary>
    internal IReadOnlyList<BaseName> Unfinished { get; }

    /// <summary>The listed heartbeats, oldest first.</summary>
    internal IReadOnlyList<HeartbeatName> Heartbeats { get; private init; } = [];

    /// <summary>The newest unbroken range of restore points, or null if nothing can be restored.</summary>
    internal IndexRange? Range { get; }

    internal RestorePlan? Plan { get; }

    /// <summary>The newest restore point, or zero if there is none.</summary>
    internal LogIndex Last => Range?.Last ?? default;

    /// <summary>The last entry of the base snapshot, or zero if the restore needs none.</summary>
    internal LogIndex BaseLast => Plan?.Base?.Last ?? default;

    /// <summary>Whether the archive has newer entries that a gap makes unusable.</summary>
    internal bool IsBroken => History.Known?.Last > Last;

    /// <summary>The names of the log objects, then those of the base snapshot's parts.</summary>
    internal IReadOnlyList<string> Data =>
        field ??= [
            .. (Plan?.Log ?? []).Select(static each => each.Piece.Object.ToString()),
            .. Plan?.Base is { } start ? Retention.NamesOf(start) : [],
        ];

    /// <summary>The names of all objects. These include every skip marker of the epoch.</summary>
    internal IEnumerable<string> Names => History.Skips.Select(static skip => skip.ToString()).Concat(Data);

    /// <summary>Builds the chain from the listed objects that satisfy a condition.</summary>
    /// <param name="listing">The listing.</param>
    /// <param name="checks">
    /// The objects that were read. Only those tails count, because names don't show entries.
    /// </param>
    /// <param name="group">The group.</param>
    /// <param name="epoch">The cluster's epoch.</param>
    /// <param name="isUsable">The condition. The argument is null for an object that wasn't read.</param>
    internal static RestoreChain Of(
        ChainListing listing,
        CheckedObjects checks,
        GroupId group,
        Epoch epoch,
        Func<CheckedObject?, bool> isUsable
    )
    {
        // A restore rules out base snapshots by a marker's name alone.
        var found = Inventory.Of(
            [
                .. listing.Permanent.Where(each =>
                    isUsable(checks.Find(each.Name)) || ObjectName.Parse(each.Name) is SkipName { Command: not null }
                ),
            ],
            new Dictionary<TailName, IReadOnlyList<LogRun>>()
        );
        GroupHistory? permanent = found.Histories is [var only] ? only : null;
        IEnumerable<ArchivedSegment> tails = listing.Tails.SelectMany(each => checks.Find(each.Name)?.Pieces ?? []);
        return new(
            new(
                group,
                epoch,
                (permanent?.Pieces ?? []).Concat(tails),
                permanent?.AllBases ?? [],
                permanent?.Skips ?? []
            ),
            found.Unfinished
        )
        {
            Heartbeats = found.Heartbeats,
        };
    }

    /// <summary>Returns the time of the oldest restore point in <see cref="Range"/>.</summary>
    internal DateTimeOffset? FindSince(CheckedObjects checks) =>
        Range is not { } range ? null
        : History.Pieces is [{ First.Value: 1 } first, ..] && range.First.Value == 1
            ? checks.Find(first.Object.ToString())?.FirstTime ?? first.Time
        : InEpoch(History.Bases.FirstOrDefault(each => each.Last >= range.First)?.Name.Time);

    /// <summary>Returns the time of the newest restore point.</summary>
    internal DateTimeOffset? FindUntil() =>
        Plan?.Log.Select(static each => each.Piece.Time).LastOrDefault(static time => time.Year > 1)
            is { Year: > 1 } last
            ? last
            : InEpoch(Plan?.Base?.Name.Time);

    /// <summary>Returns where later listings must start to include this chain and all newer objects.</summary>
    internal ChainStart FindStart(ChainListing listing, int objectsInAll)
    {
        ArchivedSegment[] segments = [.. History.Pieces.Where(static each => each.IsSealed)];
        LogIndex log = (Array.Find(segments, each => each.Last > BaseLast) ?? segments.LastOrDefault())?.First
            ?? default;
        string tail = (Plan?.Log ?? [])
            .Select(static each => each.Piece.Object)
            .OfType<TailName>()
            .MinBy(static each => each.Time)
            ?.ToString()
            ?? (listing.Tails is [.., var newest] ? newest.Name : "");

        // A listing starts after the given name, and a name's prefix sorts before the name.
        return new(BaseLast, log, tail[..Math.Max(0, tail.IndexOf('-', StringComparison.Ordinal))], objectsInAll)
        {
            EarlierEnds = listing.EarlierEnds,
            HeartbeatsAfter = Heartbeats is [.., var last] ? $"{last.Prefix}{NameText.Of(last.Time)}" : "",
        };
    }

    // The first base snapshot after a recovery from quorum loss is dated before its epoch began.
    private DateTimeOffset? InEpoch(DateTimeOffset? written) =>
        EpochTimeline
            .Of(new([History], [], []) { Heartbeats = Heartbeats }, DateTimeOffset.MaxValue)
            .Clamp(History.Epoch, written);
}
