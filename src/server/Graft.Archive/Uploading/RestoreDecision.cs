using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Asks the <see cref="RestorePlanner"/> whether a restore of the newest point would use a chain.</summary>
/// <remarks>
/// An intact chain isn't enough. A restore takes the end of the archive from the names of all objects, including
/// corrupt ones and those of other epochs, and fails unless it can reach that end.
/// </remarks>
internal static class RestoreDecision
{
    /// <summary>Finds the reason why a restore would fail, or would return the state of another epoch.</summary>
    /// <param name="chain">The chain, without corrupt objects.</param>
    /// <param name="listing">The listing.</param>
    /// <param name="checks">The objects that were read.</param>
    /// <param name="complete">The commit index if the chain contains all committed writes, or else null.</param>
    /// <param name="now">The current time.</param>
    internal static ChainProblem? FindProblem(
        RestoreChain chain,
        ChainListing listing,
        CheckedObjects checks,
        LogIndex? complete,
        DateTimeOffset now
    )
    {
        Epoch epoch = chain.History.Epoch;
        GroupListing seen = ListAsRestore(chain, listing, checks, LogIndex.Max(chain.Last, complete ?? default));
        GroupHistory[] usable = [.. seen.Histories.Where(each => each.Epoch != epoch), chain.History];
        Exception? failure = null;
        bool isAmbiguous = false;
        try
        {
            if (new RestorePlanner(RestorePoint.Newest, seen, now).Plan(usable, null, null).History == chain.History)
            {
                return null;
            }
        }
        catch (Exception exception) when (exception is RestorePointUnavailableException or ArchiveException)
        {
            failure = exception as ArchiveException ?? exception.InnerException;
            isAmbiguous = exception is RestorePointUnavailableException { Answer.Obstacle: RestoreObstacle.Recovery };
        }

        if (FindOfLaterEpoch(listing, checks, epoch) is { } stray)
        {
            return new(
                ChainProblemKind.Gap,
                $"A restore of the newest point wouldn't return this cluster's data, because {stray} "
                    + "belongs to a later "
                    + "epoch, as after a recovery from quorum loss. Check that no recovered copy of this cluster uses "
                    + "the same archive, and move the objects of that epoch out of the archive."
            )
            {
                IsSnapshotUseless = true,
            };
        }

        if (isAmbiguous)
        {
            // Right after a recovery, the heartbeat that dates this epoch is still being uploaded.
            return chain.Range is null || EpochTimeline.Of(seen, now).Clamp(epoch, now) is null
                ? null
                : new(
                    ChainProblemKind.Gap,
                    $"A restore of the newest point requires --epoch {epoch}, because nodes of another epoch have used "
                        + "the archive since this cluster was recovered from quorum loss. Stop those nodes."
                )
                {
                    IsSnapshotUseless = true,
                };
        }

        // The verifier reports an archive without a restore point once a write is overdue.
        return chain.Range is null ? null : Describe(failure as ArchiveException, chain, checks, complete);
    }

    private static ChainProblem Describe(
        ArchiveException? obstacle,
        RestoreChain chain,
        CheckedObjects checks,
        LogIndex? complete
    )
    {
        string cause = (
            obstacle ?? checks.Damaged.FirstOrDefault(each => ChainProblem.MayExtend(chain, each.Listed.Name))?.Error
        )?.Message
            ?? $"The archive refers to entries after entry {chain.Last.Value}, but some of them are missing.";
        ChainProblem problem =
            obstacle is { Error: ArchiveError.WrongKey, Object: { } name } && checks.Find(name) is { } locked
                ? new(ChainProblemKind.Outdated, ChainProblem.OfKey(locked))
                : new(ChainProblemKind.Gap, $"A restore of the newest point would fail. {cause}")
                {
                    ObsoleteTails =
                        complete is not null
                        && obstacle is { Error: ArchiveError.Damaged or ArchiveError.Unreadable, Object: { } tail }
                            ? [tail]
                            : [],
                };
        return problem with { IsSnapshotUseless = chain.BaseLast >= complete };
    }

    // Omits the epoch's entries after `settled`, because their upload may be in progress or this node may lag. The
    // verifier checks those against its deadline for writes, and on the leader against the commit index.
    private static GroupListing ListAsRestore(
        RestoreChain chain,
        ChainListing listing,
        CheckedObjects checks,
        LogIndex settled
    )
    {
        (GroupId group, Epoch epoch) = (chain.History.Group, chain.History.Epoch);
        var runs = new Dictionary<TailName, IReadOnlyList<LogRun>>();
        var unreadable = new List<ArchiveException>();
        foreach (CheckedObject tail in listing.Tails.Select(each => checks.Find(each.Name)).OfType<CheckedObject>())
        {
            // A restore can read which entries an unencrypted tail contains.
            if (tail.Error is { Error: not ArchiveError.NotFound, Mismatch: not KeyMismatch.Unencrypted } error)
            {
                unreadable.Add(error);
            }
            else if (tail.OfOtherEpochs.Count > 0)
            {
                runs[(TailName)ObjectName.Parse(tail.Listed.Name)!] = tail.OfOtherEpochs;
            }
        }

        IEnumerable<StoredObject> tails = runs.Keys.Select(name => listing.Find($"{name}")!.Value);
        var all = GroupListing.Of(
            Inventory.Of([.. listing.OfEarlierEpochs, .. listing.Permanent, .. listing.OfLaterEpochs, .. tails], runs),
            group
        );
        GroupHistory? own = all.Histories.FirstOrDefault(each => each.Epoch == epoch);
        var history = new GroupHistory(
            group,
            epoch,
            (own?.Pieces ?? []).Union(chain.History.Pieces).Where(each => each.Last <= settled),
            (own?.AllBases ?? []).Where(each => each.Last <= settled),
            own?.Skips ?? []
        );
        return new(
            [
                .. all
                    .Histories.Where(each => each != own)
                    .Append(history)
                    .OrderByDescending(static each => each.Epoch.Value),
            ],
            unreadable,
            [.. all.Unfinished.Where(each => each.Epoch != epoch || each.Last.Index <= settled)]
        )
        {
            Heartbeats = [.. all.Heartbeats.Where(each => each.Epoch != epoch || each.Index <= settled)],
        };
    }

    private static string? FindOfLaterEpoch(ChainListing listing, CheckedObjects checks, Epoch epoch) =>
        listing
            .OfLaterEpochs.Where(static each => ObjectName.Parse(each.Name) is not null)
            .Concat(
                listing.Tails.Where(each =>
                    checks.Find(each.Name)?.OfOtherEpochs.Any(run => run.Epoch.Value > epoch.Value) == true
                )
            )
            .Select(static each => each.Name)
            .FirstOrDefault();
}
