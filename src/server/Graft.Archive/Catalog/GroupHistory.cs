using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// An archive's contents for one group and epoch, and the restore points they provide. A restore point is the state
/// after a given entry was applied.
/// </summary>
/// <remarks>
/// Every entry between the lowest and the highest known to the archive is in either <see cref="Restorable"/> or
/// <see cref="Missing"/>.
/// </remarks>
internal sealed class GroupHistory
{
    private readonly ArchivedSegment[] _segments;
    private readonly ArchivedBase[] _bases;
    private readonly SkipName[] _confirmedSkips;

    /// <param name="group">The group.</param>
    /// <param name="epoch">The cluster's epoch.</param>
    /// <param name="segments">All segments with entries of this group, in any order. They may overlap.</param>
    /// <param name="bases">All complete base snapshots, in any order.</param>
    /// <param name="skips">The entries that must not be applied.</param>
    internal GroupHistory(
        GroupId group,
        Epoch epoch,
        IEnumerable<ArchivedSegment> segments,
        IEnumerable<ArchivedBase> bases,
        IReadOnlyList<SkipName> skips
    )
    {
        (Group, Epoch, Skips) = (group, epoch, skips);
        _segments =
        [
            .. segments.OrderBy(static segment => segment.First).ThenByDescending(static segment => segment.IsSealed),
        ];
        AllBases = [.. bases.OrderBy(static each => each.Last).ThenBy(static each => each.Bytes)];

        // A marker counts once the archive reaches its command, so that a stray one can't rule out all later snapshots.
        LogIndex? end = Known?.Last;
        _confirmedSkips = [.. skips.Where(skip => skip.Command <= end)];
        _bases = [.. AllBases.Where(each => !Array.Exists(_confirmedSkips, skip => skip.Invalidates(each.Last)))];
        Logged = IndexRange.Join(_segments.Select(static segment => new IndexRange(segment.First, segment.Last)));
        Restorable = IndexRange.Join([
            .. _bases.Select(static each => new IndexRange(each.Last, each.Last)),
            .. Logged.Select(ReachedIn).OfType<IndexRange>(),
        ]);
        Missing = [.. Known is { } known ? known.Without(Restorable).Select(Explain) : []];
    }

    internal GroupId Group { get; }

    internal Epoch Epoch { get; }

    /// <summary>The entries that must not be applied. See <see cref="SkipMark"/>.</summary>
    internal IReadOnlyList<SkipName> Skips { get; }

    /// <summary>The log segments, ordered by first entry.</summary>
    internal IReadOnlyList<ArchivedSegment> Pieces => _segments;

    /// <summary>The merged ranges of entries that the segments contain.</summary>
    internal IReadOnlyList<IndexRange> Logged { get; }

    /// <summary>The last entry in any segment, or zero if there is none.</summary>
    internal LogIndex LastLogged => Logged is [.., var newest] ? newest.Last : default;

    /// <summary>The base snapshots that a restore can start from, oldest first.</summary>
    /// <remarks>Restores, verification, the snapshot schedule and retention all choose from this list.</remarks>
    internal IReadOnlyList<ArchivedBase> Bases => _bases;

    /// <summary>Like <see cref="Bases"/>, but including those that may contain a skipped entry.</summary>
    internal IReadOnlyList<ArchivedBase> AllBases { get; }

    /// <summary>The skipped entries for which <see cref="Bases"/> doesn't account, as in an archive of 0.2.0.</summary>
    internal IEnumerable<LogIndex> SkipsWithoutCommand =>
        Skips.Select(static skip => skip.Index).Except(_confirmedSkips.Select(static skip => skip.Index));

    /// <summary>The ranges of available restore points.</summary>
    internal IReadOnlyList<IndexRange> Restorable { get; }

    /// <summary>The ranges of unavailable restore points.</summary>
    internal IReadOnlyList<MissingRestorePoints> Missing { get; }

    /// <summary>The lowest and highest entry known to the archive, or null if there is none.</summary>
    internal IndexRange? Known
    {
        get
        {
            LogIndex[] ends =
            [
                .. _segments.Select(static segment => segment.First),
                .. _segments.Select(static segment => segment.Last),
                .. AllBases.Select(static each => each.Last),
            ];
            return ends.Length == 0 ? null : new(ends.Min(), ends.Max());
        }
    }

    /// <summary>The latest timestamp known to the archive, or null if there is none.</summary>
    internal DateTimeOffset? Time =>
        _segments
            .Select(static segment => segment.Time)
            .Concat(_bases.Select(static each => each.Name.Time))
            .Select(static time => (DateTimeOffset?)time)
            .Max();

    /// <summary>Plans a restore of the state after an entry.</summary>
    internal RestorePlanResult PlanTo(LogIndex last)
    {
        if (Known is not { } known || last < known.First)
        {
            return new(null, Known is null ? RestoreObstacle.NotYet : RestoreObstacle.TooOld);
        }

        if (last > known.Last)
        {
            return new(null, RestoreObstacle.NotYet);
        }

        if (Missing.FirstOrDefault(each => each.Entries.Contains(last)) is { } missing)
        {
            return new(null, RestoreObstacle.Missing, missing);
        }

        ArchivedBase? startBase = _bases.LastOrDefault(each => each.Last <= last);
        List<PlannedSegment> log = startBase?.Last == last ? [] : Follow(startBase, segment => segment.Last >= last);
        if (log.Count > 0)
        {
            log[^1] = log[^1] with { Last = last };
        }

        return new(new(startBase, log, IsEnd: false), RestoreObstacle.None);
    }

    /// <summary>Plans a restore of the state just before the first entry that is later than the given time.</summary>
    /// <remarks>
    /// The plan's last segment may contain that entry, so the replay must stop before applying the entry.
    /// </remarks>
    internal RestorePlanResult PlanTo(DateTimeOffset time)
    {
        ArchivedBase? startBase = _bases.LastOrDefault(each => each.Name.Time <= time);
        if (startBase is null && (_segments.Length == 0 || _segments[0].First.Value > 1))
        {
            return new(null, Known is null ? RestoreObstacle.NotYet : RestoreObstacle.TooOld);
        }

        List<PlannedSegment> log = Follow(startBase, segment => segment.Time > time);
        LogIndex reached = log.Count > 0 ? log[^1].Last : startBase?.Last ?? default;

        // The plan is complete if the first entry after the requested time is known to follow: either the last planned
        // segment contains that entry, or a base snapshot with a later time ends at the very next entry.
        if (
            (log.Count > 0 && log[^1].Piece.Time > time)
            || _bases.Any(each => each.Last == reached.Next && each.Name.Time > time)
        )
        {
            return new(new(startBase, log, IsEnd: false), RestoreObstacle.None);
        }

        // Missing entries after this point could have been written before or after the requested time.
        return reached >= Known!.Value.Last
            ? new(new(startBase, log, IsEnd: true), RestoreObstacle.None)
            : new(null, RestoreObstacle.Missing, Missing.First(each => each.Entries.Contains(reached.Next)));
    }

    /// <summary>Returns this history without an object that turned out to be corrupt or missing.</summary>
    internal GroupHistory Without(string name) =>
        new(
            Group,
            Epoch,
            _segments.Where(segment => segment.Object.ToString() != name),
            AllBases.Where(each => !name.StartsWith(each.Name.ToString(), StringComparison.Ordinal)),
            Skips
        );

    // Picks the fewest segments that continue from a base snapshot, until one satisfies isEnough or there is a gap.
    private List<PlannedSegment> Follow(ArchivedBase? startBase, Func<ArchivedSegment, bool> isEnough)
    {
        var log = new List<PlannedSegment>();
        LogIndex next = startBase?.Last.Next ?? new(1);
        ArchivedSegment? farthest = null;
        foreach (ArchivedSegment segment in _segments)
        {
            while (segment.First > next)
            {
                if (!Take())
                {
                    return log;
                }
            }

            farthest = farthest is null || segment.Last > farthest.Last ? segment : farthest;
        }

        while (Take()) { }

        return log;

        // Returns false if the previous segment was enough or no segment continues the log.
        bool Take()
        {
            if (farthest is null || farthest.Last < next || (log.Count > 0 && isEnough(log[^1].Piece)))
            {
                return false;
            }

            log.Add(new(farthest, next, farthest.Last));
            next = farthest.Last.Next;
            return true;
        }
    }

    // Returns the restorable part of a range of archived entries. That part starts at the first base snapshot that ends
    // inside the range or directly before. A range that starts at entry 1 needs no base snapshot.
    private IndexRange? ReachedIn(IndexRange logged) =>
        logged.First.Value == 1 ? logged
        : _bases.FirstOrDefault(each => each.Last.Next >= logged.First && each.Last <= logged.Last) is { } startBase
            ? new(startBase.Last, logged.Last)
        : null;

    private MissingRestorePoints Explain(IndexRange range)
    {
        (LogIndex Last, DateTimeOffset? Time)[] known =
        [
            .. _segments.Select(static segment => (segment.Last, (DateTimeOffset?)segment.Time)),
            .. _bases.Select(static each => (each.Last, (DateTimeOffset?)each.Name.Time)),
        ];
        return new(
            range,
            range.Without(Logged),
            known.Where(each => each.Last < range.First).Max(static each => each.Time),
            known.Where(each => each.Last > range.Last).Min(static each => each.Time)
        );
    }
}
