using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Plans the restore of one restore point, and replans when objects turn out to be unreadable.</summary>
/// <param name="restorePoint">The restore point.</param>
/// <param name="listing">The listing at the start of the restore, which determines where the archive ends.</param>
/// <param name="now">The current time.</param>
internal sealed class RestorePlanner(RestorePoint restorePoint, GroupListing listing, DateTimeOffset now)
{
    // Only the newest epoch determines the end, so a verifier needn't list the earlier ones.
    private readonly GroupHistory? _newest = listing.Histories.FirstOrDefault(static each => each.Known is not null);
    private readonly ArchiveException? _laterWrites = listing.FindLaterWrites(now);

    private bool IsNewest => restorePoint == RestorePoint.Newest;

    private LogIndex? End => _newest?.Known?.Last;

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
        RestorePoint goal = IsNewest && End is { } end ? RestorePoint.After(end) : restorePoint;
        if (reached is not null && Array.Find(histories, each => each.Epoch == reached.Name.Epoch) is { } same)
        {
            // The replay has omitted the skipped entries, so no marker invalidates its state.
            var rest = new GroupHistory(same.Group, same.Epoch, same.Pieces, [reached], skips: []);
            if (goal.PlanIn(rest).Plan is { } further && further.Base == reached && !LacksEnd(same, further))
            {
                return (same, further, CanResume: true);
            }
        }

        RestorePlanResult result = new(Plan: null, RestoreObstacle.NotYet);
        foreach (GroupHistory history in histories.Where(static each => each.Known is not null))
        {
            result = goal.PlanIn(history);
            if (result.Plan is { } plan)
            {
                if (!LacksEnd(history, plan))
                {
                    return (history, plan, CanResume: false);
                }

                var lost = new IndexRange(plan.Last.Next, LogIndex.Max(plan.Last.Next, End ?? default));
                throw Unavailable(
                    histories,
                    new(null, RestoreObstacle.Missing, new(lost, [], null, null)),
                    cause,
                    true
                );
            }

            // An earlier epoch may cover a point that is too old for this one.
            if (result.Obstacle != RestoreObstacle.TooOld)
            {
                break;
            }
        }

        throw Unavailable(histories, result, cause, IsNewest);
    }

    // Returns whether a plan that is meant to include all archived writes would leave some out.
    private bool LacksEnd(GroupHistory history, RestorePlan plan) =>
        (IsNewest || plan.IsEnd) && (history.Epoch != _newest?.Epoch || plan.Last < End || _laterWrites is not null);

    private Exception Unavailable(
        GroupHistory[] histories,
        RestorePlanResult result,
        ArchiveException? cause,
        bool isEndLost
    )
    {
        // A tail can't contain entries that were written after the tail.
        cause ??= _laterWrites
            ?? listing.UnreadableTails.LastOrDefault(each =>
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
