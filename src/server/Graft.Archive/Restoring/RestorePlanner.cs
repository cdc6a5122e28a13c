using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Plans the restore of one restore point, and replans when objects turn out to be unreadable.</summary>
/// <param name="restorePoint">The restore point.</param>
/// <param name="listing">The listing at the start of the restore, which determines where the archive ends.</param>
/// <param name="now">The current time.</param>
/// <param name="timeline">The periods of the epochs, or null to derive them from the listing.</param>
internal sealed class RestorePlanner(
    RestorePoint restorePoint,
    GroupListing listing,
    DateTimeOffset now,
    EpochTimeline? timeline = null
)
{
    private readonly EpochTimeline _timeline = timeline ?? EpochTimeline.Of(listing, now);
    private readonly GroupHistory[] _listed = [.. listing.Histories.Where(static each => each.Known is not null)];

    private bool IsNewest => restorePoint is { Last: null, Time: null };

    /// <summary>Finds the objects to read.</summary>
    /// <param name="histories">The usable objects, newest epoch first.</param>
    /// <param name="reached">The state that is already applied, or null if there is none.</param>
    /// <param name="cause">The error for the last object that was unreadable, if any.</param>
    /// <returns>The plan, its history, and whether the plan continues from <paramref name="reached"/>.</returns>
    /// <exception cref="RestorePointUnavailableException">The archive can't restore the point.</exception>
    /// <exception cref="ArchiveException">Nothing can be restored with the available keys.</exception>
    internal (GroupHistory History, RestorePlan Plan, bool CanResume) Plan(
        GroupHistory[] histories,
        ArchivedBase? reached,
        ArchiveException? cause
    )
    {
        if (_listed.Length == 0)
        {
            throw Unavailable(
                histories,
                new(null, RestoreObstacle.NotYet),
                cause ?? listing.FindLaterWrites(now),
                IsNewest
            );
        }

        // The first listing determines the epoch, so that unreadable objects never lead to another epoch's state.
        GroupHistory listed = FindEpoch(histories);
        IndexRange known = listed.Known!.Value;
        ArchiveException? laterWrites = (IsNewest ? listing : listing.Only(listed.Epoch)).FindLaterWrites(now);
        GroupHistory history = Array.Find(histories, each => each.Epoch == listed.Epoch)
            ?? new(listed.Group, listed.Epoch, [], [], []);
        RestorePoint goal = IsNewest ? RestorePoint.After(known.Last) : restorePoint;
        if (reached is not null && reached.Name.Epoch == history.Epoch)
        {
            // The replay has omitted the skipped entries, so no marker invalidates its state.
            var rest = new GroupHistory(history.Group, history.Epoch, history.Pieces, [reached], skips: []);
            if (goal.PlanIn(rest).Plan is { } further && further.Base == reached && !LacksEnd(further))
            {
                return (history, further, CanResume: true);
            }
        }

        RestorePlanResult result = goal.PlanIn(history);
        bool isEndLost = IsNewest;
        GroupHistory[] earlier = Array.FindAll(histories, each => each.Epoch.Number < history.Epoch.Number);
        if (result.Plan is { } plan)
        {
            if (!LacksEnd(plan))
            {
                return (history, plan, CanResume: false);
            }

            result = MissingFrom(plan.Last.Next, LogIndex.Max(plan.Last.Next, known.Last));
            isEndLost = listed == _listed[0];
        }
        else if (result.Obstacle == RestoreObstacle.TooOld && earlier.Length > 0)
        {
            result = MissingFrom(known.First, known.First);
        }

        throw Unavailable([history, .. earlier], result, cause ?? laterWrites, isEndLost);

        // Returns whether a plan that is meant to include all archived writes would leave some out.
        bool LacksEnd(RestorePlan planned) =>
            (IsNewest || planned.IsEnd) && (planned.Last < known.Last || laterWrites is not null);
    }

    private static RestorePlanResult MissingFrom(LogIndex first, LogIndex last) =>
        new(null, RestoreObstacle.Missing, new(new(first, last), [], null, null));

    private GroupHistory FindEpoch(GroupHistory[] usable)
    {
        if (restorePoint.Epoch is { } chosen)
        {
            return Array.Find(_listed, each => each.Epoch == chosen) ?? throw Undecided(usable, fallback: null);
        }

        if (restorePoint.Time is { } time)
        {
            Epoch[] inUse = _timeline.InUseAt(time);
            if (inUse is [var only] && Array.Find(_listed, each => each.Epoch == only) is { } found)
            {
                return found;
            }

            // A time before everything in the archive is too old, whichever epoch it belongs to.
            return Array.TrueForAll(_listed, each => each.PlanTo(time).Obstacle == RestoreObstacle.TooOld)
                ? _listed[^1]
                : throw Undecided(usable, inUse.Length > 1 ? null : _timeline.LastBefore(time));
        }

        if (restorePoint.Last is not { } last)
        {
            return _timeline.MayBeAbandoned(_listed[0].Epoch) ? throw Undecided(usable, fallback: null) : _listed[0];
        }

        GroupHistory[] containing = Array.FindAll(_listed, each => each.Known!.Value.Contains(last));
        if (containing.Length > 0)
        {
            return containing.Length > 1 ? throw Undecided(usable, fallback: null) : containing[0];
        }

        GroupHistory? preceding = Array.Find(_listed, each => each.Known?.Last < last);
        return preceding is null || preceding == _listed[0]
            ? preceding ?? _listed[^1]
            : throw Undecided(usable, preceding.Epoch);
    }

    // The fallback is the epoch whose last state certainly precedes the restore point.
    private RestorePointUnavailableException Undecided(GroupHistory[] usable, Epoch? fallback) =>
        new(Array.FindAll(usable, each => each.Epoch == fallback), new(null, RestoreObstacle.Recovery), cause: null)
        {
            Epochs = _timeline.Restorable(usable),
        };

    private Exception Unavailable(
        GroupHistory[] histories,
        RestorePlanResult result,
        ArchiveException? cause,
        bool isEndLost
    )
    {
        // A tail can't contain entries that were written after the tail.
        cause ??= listing.UnreadableTails.LastOrDefault(each =>
            !(
                ObjectName.Parse(each.Object ?? "") is TailName tail
                && result.Missing?.After - tail.Time > ClockCheck.Tolerance
            )
        );
        var unavailable = new RestorePointUnavailableException(histories, result, cause) { IsEndLost = isEndLost };
        return cause is { Error: ArchiveError.WrongKey or ArchiveError.Newer } && unavailable.Earlier is null
            ? cause
            : unavailable;
    }
}
