using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Completes the archive of a database that is being dropped, because no replica can repair it afterwards. Any member
/// may do this, repeatedly and concurrently.
/// </summary>
internal sealed class FinalSeal(ArchiveLocation archive, IArchivedGroup group, GroupUpkeep upkeep, TimeProvider time)
{
    private const int AttemptsBeforeRepair = 12;

    private static readonly TimeSpan MarkerPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns the objects that a restore reads.</summary>
    internal static IEnumerable<string> NamesOf(RestorePlan plan) =>
        plan
            .Log.Select(static each => $"{each.Piece.Object}")
            .Concat(plan.Base is { } start ? Retention.NamesOf(start) : []);

    /// <summary>Completes once permanent objects that were read back restore all committed entries.</summary>
    /// <param name="name">The database's name, or null if it has none.</param>
    /// <param name="history">The group's history, after its comparison with this node's log.</param>
    /// <param name="cancellation">Cancels the work.</param>
    /// <returns>The last committed entry.</returns>
    /// <exception cref="ArchiveException">The archive isn't complete yet.</exception>
    internal async Task<LogIndex> RunAsync(string? name, GroupHistory? history, CancellationToken cancellation)
    {
        if (name is not null)
        {
            await WaitForMarkerAsync(name, cancellation);
        }

        LogIndex last = await group.ConfirmAsync(cancellation);
        var all = new IndexRange(history?.Logged is [var oldest, ..] ? oldest.First : new(1), last);
        foreach (IndexRange gap in all.Without(history is null ? [] : upkeep.Verifier.WithoutDamaged(history).Logged))
        {
            await SealedSegmentStore.FillAsync(archive, group, gap, cancellation);
        }

        if (!await IsRestorableAsync(last, cancellation))
        {
            await upkeep.Bases.SendNowAsync(cancellation);
        }

        return last;
    }

    // The default group's leader writes the marker, so it also proves that this node has the right storage and key.
    private async Task WaitForMarkerAsync(string name, CancellationToken cancellation)
    {
        for (int attempt = 0; !cancellation.IsCancellationRequested; attempt++)
        {
            ArchivedDatabase[] creations = await ArchivedDatabase.ListAsync(
                archive.Store,
                archive.Cluster,
                name,
                cancellation
            );
            if (
                Array.Find(creations, each => each.Group == group.Id)?.In(group.Epoch) is { } own
                && await own.ReadNameAsync(archive.Store, archive.CurrentKeys, cancellation) is not null
            )
            {
                return;
            }

            if (attempt == AttemptsBeforeRepair)
            {
                archive.RecordLoss();
            }

            await time.PauseAsync(MarkerPause, cancellation);
        }

        throw new ArchiveException(
            ArchiveError.Failed,
            $"{archive.Store.Location} has no readable record of the database's creation yet. If this persists, "
                + "check that all nodes have the same --archive and --archive-key."
        );
    }

    private async Task<bool> IsRestorableAsync(LogIndex last, CancellationToken cancellation)
    {
        List<StoredObject> listed = await archive.Store.ListAllAsync(
            ObjectName.OfGroup(archive.Cluster, group.Id),
            cancellation
        );
        GroupHistory? history = Inventory
            .Of(listed, new Dictionary<TailName, IReadOnlyList<LogRun>>())
            .Histories.FirstOrDefault(each => each.Epoch == group.Epoch);
        if (history?.PlanTo(last).Plan is not { } plan)
        {
            return false;
        }

        var needed = NamesOf(plan).ToHashSet(StringComparer.Ordinal);
        foreach (StoredObject each in listed.Where(each => needed.Contains(each.Name)).Except(upkeep.Verifier.Intact))
        {
            if (
                await CheckedObject.ReadAsync(archive, group, each, cancellation)
                is not { Error: null, CurrentKeyError: null }
            )
            {
                return false;
            }
        }

        return true;
    }
}
