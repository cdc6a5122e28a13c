using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The periods in which the archive shows that each of a group's epochs was in use.</summary>
/// <remarks>
/// A recovery from quorum loss continues from the survivor's state, which may be much older than the cluster's last
/// state. The time of an epoch's first base snapshot therefore says nothing about when the epoch began. Only its own
/// entries and heartbeats do.
/// </remarks>
internal sealed class EpochTimeline
{
    private readonly EpochPeriod[] _periods;

    private EpochTimeline(EpochPeriod[] periods) => _periods = periods;

    /// <summary>Builds a timeline from object names. Without an early heartbeat, a period may start late.</summary>
    internal static EpochTimeline Of(GroupListing listing, DateTimeOffset now) =>
        new([
            .. listing
                .Histories.Where(static each => each.Known is not null)
                .Select(static each => each.Epoch)
                .Union(listing.Heartbeats.Select(static each => each.Epoch))
                .Union(listing.Unfinished.Select(static each => each.Epoch))
                .OrderByDescending(static epoch => epoch.Value)
                .Select(epoch => PeriodOf(epoch, listing, now)),
        ]);

    /// <summary>Like <see cref="Of"/>, but also reads the first write after each recovery.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<EpochTimeline> ReadAsync(
        GroupSource source,
        GroupListing listing,
        DateTimeOffset now,
        CancellationToken cancellation
    )
    {
        EpochPeriod[] periods = Of(listing, now)._periods;
        foreach (GroupHistory history in listing.Histories.Where(static each => each.Epoch.Number > 1))
        {
            LogIndex inherited = LastInherited(history.Epoch, listing);
            if (history.Pieces.FirstOrDefault(each => each.Last > inherited && each.Time.Year > 1) is { } piece)
            {
                DateTimeOffset? first = null;
                await LogLookahead.ReadAsync(
                    source,
                    piece,
                    inherited,
                    entry => first ??= EntryText.TimeOf(entry.Kind, entry.Payload),
                    cancellation
                );
                int at = Array.FindIndex(periods, each => each.Epoch == history.Epoch);
                periods[at] = periods[at] with { From = new[] { first, periods[at].From }.Min() };
            }
        }

        return new(periods);
    }

    /// <summary>Returns the epochs that were in use at a time. Several were after a split brain.</summary>
    internal Epoch[] InUseAt(DateTimeOffset time) =>
        [
            .. _periods
                .Where(each => each.From <= time && (time <= each.Until || MayContinue(each)))
                .Select(static each => each.Epoch),
        ];

    /// <summary>Returns the epoch that was last seen in use before a time, if any.</summary>
    internal Epoch? LastBefore(DateTimeOffset time) =>
        _periods.Where(each => each.Until < time).MaxBy(static each => each.Until)?.Epoch;

    /// <summary>Whether the original cluster, or another recovery of it, may have been used after an epoch.</summary>
    internal bool MayBeAbandoned(Epoch epoch) =>
        Array.Find(_periods, each => each.Epoch == epoch) is { } own
        && (HasLaterSibling(own) || Array.Exists(_periods, other => Outlasts(other, own) || MayOutlast(other, own)));

    /// <summary>Returns the time of an epoch's restore point, given the time of its last write.</summary>
    /// <returns>Null if either that time or the start of the epoch is unknown.</returns>
    internal DateTimeOffset? Clamp(Epoch epoch, DateTimeOffset? written) =>
        Array.Find(_periods, each => each.Epoch == epoch)?.From is not { } from ? null
        : written < from ? from
        : written;

    /// <summary>Returns the periods of the epochs that have a restore point, oldest first.</summary>
    internal EpochPeriod[] Restorable(GroupHistory[] histories) =>
        [
            .. _periods
                .Where(period =>
                    Array.Exists(histories, each => each.Epoch == period.Epoch && each.Restorable.Count > 0)
                )
                .Reverse(),
        ];

    private static EpochPeriod PeriodOf(Epoch epoch, GroupListing listing, DateTimeOffset now)
    {
        GroupHistory? history = listing.Histories.FirstOrDefault(each => each.Epoch == epoch);
        IReadOnlyList<ArchivedBase> bases = history?.AllBases ?? [];
        IReadOnlyList<ArchivedSegment> pieces = history?.Pieces ?? [];
        LogIndex inherited = LastInherited(epoch, listing);
        DateTimeOffset?[] own =
        [
            .. listing.Heartbeats.Where(each => each.Epoch == epoch).Select(static each => each.Time),
            .. pieces.Where(each => each.Last > inherited && each.Time.Year > 1).Select(static each => each.Time),
            .. bases.Select(static each => each.Name.Time).Where(time => time > bases[0].Name.Time),
        ];
        return new(
            epoch,
            epoch.Number > 1 ? own.Min() : DateTimeOffset.MinValue,
            own.Append(history?.Time)
                .Where(time => time is { Year: > 1 } known && !ClockCheck.IsFuture(known, now))
                .Max()
        )
        {
            LastWrite = history?.Time,
        };
    }

    // If the recovery left no gap in the indexes, the new epoch also archives the survivor's older entries.
    private static LogIndex LastInherited(Epoch epoch, GroupListing listing) =>
        listing.Histories.Where(each => each.Epoch.Number < epoch.Number).Max(static each => each.Known?.Last)
        ?? default;

    // The lost majority may have come back, or the recovery may have been a rehearsal on a copy of a node.
    private static bool Outlasts(EpochPeriod earlier, EpochPeriod recovered) =>
        recovered.Epoch.Number > Math.Max(1, earlier.Epoch.Number)
        && earlier.Until > recovered.From
        && earlier.Until > recovered.Until;

    // Version 0.3.0 leaves a recovery undated until its first write or heartbeat. The writes that it lacks may then be
    // from before or after the recovery.
    private static bool MayOutlast(EpochPeriod earlier, EpochPeriod recovered) =>
        recovered.From is null
        && earlier.Epoch.Number < recovered.Epoch.Number
        && earlier.LastWrite > recovered.LastWrite;

    private bool HasLaterSibling(EpochPeriod own) =>
        Array.Exists(_periods, other =>
            other.Epoch != own.Epoch
            && other.Epoch.Number == own.Epoch.Number
            && (other.From is null || !(other.Until < own.Until))
        );

    private bool MayContinue(EpochPeriod period) =>
        period.Epoch.Number == _periods[0].Epoch.Number
            ? !HasLaterSibling(period)
            : Array.TrueForAll(_periods, other =>
                other.Epoch.Number < _periods[0].Epoch.Number || Outlasts(period, other)
            );
}

/// <summary>The period in which an epoch is known to have been in use.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="From">The start: the minimum value for a cluster's first epoch, and null if unknown.</param>
/// <param name="Until">The time of the last write or heartbeat, if any.</param>
internal sealed record EpochPeriod(Epoch Epoch, DateTimeOffset? From, DateTimeOffset? Until)
{
    /// <summary>The time of the last write, which may be inherited from an earlier epoch.</summary>
    internal DateTimeOffset? LastWrite { get; init; }
}
