using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Deletes the tails that their uploader left, once every run is sealed or expired in its own group.</summary>
/// <param name="archive">The archive.</param>
/// <param name="findVerifier">Returns the verifier of a group, or null if this node doesn't have that group.</param>
/// <param name="options">The configuration.</param>
/// <param name="time">The clock.</param>
internal sealed class TailCleaner(
    ArchiveLocation archive,
    Func<GroupId, GroupVerifier?> findVerifier,
    ArchiverOptions options,
    TimeProvider time
)
{
    /// <summary>Older tails were left by a former leader. An active one deletes its tails sooner.</summary>
    internal static readonly TimeSpan TailAge = GroupProgress.SealAge * 2;

    // One cleanup lists all tails, but reads only this many of the oldest. They accumulate if deletion is forbidden.
    private const int ReadsMax = 4096;

    /// <param name="main">The default group, or the group of a <c>graft run</c> application.</param>
    /// <param name="found">That group's objects.</param>
    /// <param name="isOwnTail">Returns whether this node's <see cref="TailSender"/> will delete a tail.</param>
    /// <param name="cancellation">Cancels the cleanup.</param>
    internal async Task RunAsync(
        GroupId main,
        Inventory found,
        Func<string, bool> isOwnTail,
        CancellationToken cancellation
    )
    {
        DateTimeOffset now = time.GetUtcNow();
        var groups = new Dictionary<GroupId, Coverage> { [main] = CoverageOf(main, found, now) };
        ArchivedDatabase[]? marked = null;
        List<StoredObject> tails = await archive.Store.ListAllAsync(ObjectName.OfTails(archive.Cluster), cancellation);
        foreach (
            StoredObject each in tails.Where(
                (listed, at) => at < ReadsMax || archive.Shared?.FindIntact(listed) is not null
            )
        )
        {
            if (ObjectName.Parse(each.Name) is not TailName tail || now - tail.Time <= TailAge || isOwnTail(each.Name))
            {
                continue;
            }

            IReadOnlyList<LogRun> runs = await archive.FindRunsAsync(each.Name, cancellation);
            bool isObsolete = runs.Count > 0 || tail.Time < groups[main].Since;
            foreach (LogRun run in runs)
            {
                isObsolete = isObsolete && await IsObsoleteAsync(tail, run);
            }

            if (isObsolete)
            {
                await archive.DeleteAsync(each.Name, cancellation);
            }
        }

        async Task<bool> IsObsoleteAsync(TailName tail, LogRun run)
        {
            if (run.Group != main && !GroupNames.IsAssigned(run.Group))
            {
                // Under graft run, version 0.2.0 archived the unused SQL database.
                return tail.Time < groups[main].Since;
            }

            if (options.Databases?.IsDeleted(run.Group) == true)
            {
                // A dropped database loses its markers when it expires.
                marked ??= await ArchivedDatabase.ListAsync(archive.Store, archive.Cluster, null, cancellation);
                if (
                    Array.Find(marked, each => each.Group == run.Group)?.IsErased
                    ?? now - tail.Time > options.Retention
                )
                {
                    return true;
                }
            }

            if (!groups.TryGetValue(run.Group, out Coverage? coverage))
            {
                groups[run.Group] = coverage = CoverageOf(
                    run.Group,
                    await archive.ListAsync(run.Group, cancellation),
                    now
                );
            }

            return (tail.Time < coverage.Since && (run.Epoch != coverage.Epoch || run.Last <= coverage.OldestBase))
                || coverage.Histories.Any(history =>
                    history.Epoch == run.Epoch && new IndexRange(run.First, run.Last).Without(history.Logged).Count == 0
                );
        }
    }

    private Coverage CoverageOf(GroupId group, Inventory found, DateTimeOffset now)
    {
        GroupVerifier? verifier = findVerifier(group);
        GroupHistory[] intact = [.. found.Histories.Select(each => verifier?.WithoutDamaged(each) ?? each)];
        if (
            verifier is not { Problem: null, Restorable: not null }
            || Array.Find(intact, each => each.Epoch == verifier.Epoch) is not { } current
        )
        {
            return new(intact, default, DateTimeOffset.MinValue, default);
        }

        (DateTimeOffset since, LogIndex through) = Retention.FindCutoff(current, now, options.Retention);
        return new(
            intact,
            current.Epoch,
            since,
            current.Bases.LastOrDefault(each => each.Last <= through)?.Last ?? default
        );
    }

    // A group's permanent objects, and where its retained history starts.
    private sealed record Coverage(
        IReadOnlyList<GroupHistory> Histories,
        Epoch Epoch,
        DateTimeOffset Since,
        LogIndex OldestBase
    );
}
