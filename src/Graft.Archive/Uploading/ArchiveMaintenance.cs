using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>The periodic archive maintenance that every member performs for a group, leader or not.</summary>
/// <remarks>
/// Each run lets the log discard entries that are already archived, fills gaps in the archive from this node's log, and
/// uploads a base snapshot when one is due. The leader also deletes expired objects.
/// </remarks>
internal sealed class ArchiveMaintenance(
    ArchiveLocation archive,
    IArchivedGroup group,
    LogRetentionFloor retentionFloor,
    TimeSpan retention,
    TimeProvider time
)
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IntervalIfBusy = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CleaningInterval = TimeSpan.FromHours(1);

    // Each member waits this much longer than the previous one, which may have uploaded the base snapshot by then.
    private static readonly TimeSpan StaggerIfUrgent = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Stagger = TimeSpan.FromMinutes(30);

    // Tails older than this were left by a former leader. An active leader seals and deletes its tails sooner.
    private static readonly TimeSpan TailAge = GroupProgress.SealAge * 2;

    // An upload this old has been abandoned.
    private static readonly TimeSpan UnfinishedAge = TimeSpan.FromDays(7);

    private TimeSpan _interval = IntervalMin;
    private DateTimeOffset _nextPoll;
    private DateTimeOffset _nextCleaning;
    private DateTimeOffset? _baseDueSince;
    private LogIndex _seen;

    /// <summary>Runs maintenance if it is due.</summary>
    /// <param name="isOwnTail">
    /// Returns whether a tail belongs to this node's <see cref="TailSender"/>, which is responsible for deleting that
    /// tail.
    /// </param>
    /// <param name="cancellation">Cancels the maintenance.</param>
    /// <exception cref="ArchiveConflictException">The archive has entries that this cluster doesn't.</exception>
    /// <exception cref="ArchiveException">The archive doesn't respond.</exception>
    internal async Task PollAsync(Func<string, bool> isOwnTail, CancellationToken cancellation)
    {
        DateTimeOffset now = time.GetUtcNow();
        if (now < _nextPoll)
        {
            return;
        }

        try
        {
            _interval = await PollAsync(now, isOwnTail, cancellation);
        }
        catch (GraftException)
        {
            // Without a leader, this node's log can't be compared with the archive.
            _interval = IntervalMin;
        }

        _nextPoll = time.GetUtcNow() + _interval;
    }

    // Returns the delay until the next run.
    private async Task<TimeSpan> PollAsync(
        DateTimeOffset now,
        Func<string, bool> isOwnTail,
        CancellationToken cancellation
    )
    {
        Inventory found = await archive.ListAsync(group.Id, cancellation);
        GroupHistory? history = await CopyCheck.RunAsync(archive, group, found, isOwnTail, cancellation);
        LogIndex last = history?.Known?.Last ?? default;
        if (history is not null)
        {
            if (await FillGapsAsync(history, cancellation))
            {
                return IntervalMin;
            }

            retentionFloor.Release(group.Id, history.LastLogged);
        }

        await SendBaseIfDueAsync(history, cancellation);
        if (group.IsLeader && now >= _nextCleaning)
        {
            _nextCleaning = now + CleaningInterval;
            await CleanAsync(found, now - retention, isOwnTail, cancellation);
        }

        bool isBusy = last != _seen;
        _seen = last;
        return _baseDueSince is not null ? IntervalMin
            : isBusy ? IntervalIfBusy
            : _interval * 2 < IntervalMax ? _interval * 2
            : IntervalMax;
    }

    // A leader that caught up from a snapshot lacks the earlier entries and leaves a gap in the archive, but another
    // member may still have those entries. Returns whether this node uploaded any.
    private async Task<bool> FillGapsAsync(GroupHistory history, CancellationToken cancellation)
    {
        if (history.Pieces.Count == 0)
        {
            return false;
        }

        bool hasSent = false;
        IReadOnlyList<IndexRange> logged = history.Logged;
        foreach (IndexRange gap in new IndexRange(logged[0].First, logged[^1].Last).Without(logged))
        {
            LogIndex first = LogIndex.Max(gap.First, (await group.FindStartAsync(cancellation)).Next);
            EntryMark before =
                first <= gap.Last ? await ArchiveLogComparer.MarkAsync(group, first.Previous, cancellation) : default;
            while (first <= gap.Last)
            {
                EntryPage page = await group.ReadAsync(first, GroupProgress.SealBytes, cancellation);
                StoredEntry[] entries = [.. page.Entries.TakeWhile(entry => entry.Id.Index <= gap.Last)];
                if (entries.Length == 0)
                {
                    break;
                }

                await SealedSegmentStore.WriteSkipsAsync(archive, group.Id, group.Epoch, entries, cancellation);
                await SealedSegmentStore.SendAsync(
                    archive,
                    new LogPart(group.Id, group.Epoch, before, entries),
                    cancellation
                );
                (first, before) = (entries[^1].Id.Index.Next, EntryMark.Of(entries[^1]));
                hasSent = true;
            }
        }

        return hasSent;
    }

    private async Task SendBaseIfDueAsync(GroupHistory? history, CancellationToken cancellation)
    {
        LogIndex start = await group.FindStartAsync(cancellation);
        DateTimeOffset now = time.GetUtcNow();
        BaseSnapshotDue need = BaseSchedule.Evaluate(history, start, now);
        _baseDueSince = need == BaseSnapshotDue.None ? null : _baseDueSince ?? now;
        TimeSpan stagger = need == BaseSnapshotDue.Urgent ? StaggerIfUrgent : Stagger;
        if (_baseDueSince is not { } since || now - since < group.BaseRank * stagger)
        {
            return;
        }

        Epoch epoch = group.Epoch;
        using SnapshotReader? snapshot = await group.TakeSnapshotAsync(cancellation);
        if (snapshot is null)
        {
            return;
        }

        EntryId last = snapshot.Snapshot.Last;
        BaseName name = BaseName.Create(
            archive.Cluster,
            group.Id,
            epoch,
            last,
            await FindTimeAsync(last.Index, cancellation)
        );
        var upload = new BaseUpload(archive.Store, name, archive.Keys, snapshot);
        for (int failures = 0; !upload.IsComplete; )
        {
            try
            {
                await upload.SendNextAsync(cancellation);
                failures = 0;
            }
            catch (ArchiveException) when (++failures < Pauses.Tries)
            {
                await Task.Delay(Pauses.After(failures), time, cancellation);
            }
        }

        _baseDueSince = null;
    }

    // Returns the timestamp of a base snapshot that ends at the given entry. Overestimating is safe: the base snapshot
    // is then used only for later restore points.
    private async Task<DateTimeOffset> FindTimeAsync(LogIndex last, CancellationToken cancellation)
    {
        const ulong Searched = 100;
        LogIndex first = last.Value > Searched ? new(last.Value - Searched) : new(1);
        first = LogIndex.Max(first, (await group.FindStartAsync(cancellation)).Next);
        EntryPage page = await group.ReadAsync(first, 1 << 20, cancellation);
        bool isWhole = page.Entries.Count > 0 && page.Entries[^1].Id.Index >= last;
        return (
            isWhole
                ? page
                    .Entries.Where(entry => entry.Id.Index <= last)
                    .Max(static entry => EntryText.TimeOf(entry.Kind, entry.Payload))
                : null
        ) ?? time.GetUtcNow();
    }

    private async Task CleanAsync(
        Inventory found,
        DateTimeOffset since,
        Func<string, bool> isOwnTail,
        CancellationToken cancellation
    )
    {
        foreach (string old in Retention.FindOld(found.Histories, group.Epoch, since))
        {
            await archive.DeleteAsync(old, cancellation);
        }

        DateTimeOffset now = time.GetUtcNow();
        foreach (BaseName broken in found.Unfinished.Where(each => now - each.Time > UnfinishedAge))
        {
            foreach (StoredObject part in await archive.Store.ListAllAsync($"{broken}-", cancellation))
            {
                await archive.DeleteAsync(part.Name, cancellation);
            }
        }

        foreach (
            StoredObject each in await archive.Store.ListAllAsync(ObjectName.OfTails(archive.Cluster), cancellation)
        )
        {
            if (
                ObjectName.Parse(each.Name) is TailName tail
                && now - tail.Time > TailAge
                && !isOwnTail(each.Name)
                && (tail.Time < since || await IsSealedAsync(each.Name, found, cancellation))
            )
            {
                await archive.DeleteAsync(each.Name, cancellation);
            }
        }
    }

    // Returns whether sealed segments contain all of a tail's entries. A tail with entries of other groups is left for
    // their leaders to check.
    private async Task<bool> IsSealedAsync(string name, Inventory found, CancellationToken cancellation)
    {
        IReadOnlyList<LogRun> runs = await archive.FindRunsAsync(name, cancellation);
        return runs.Count > 0
            && runs.All(run =>
                run.Group == group.Id
                && found.Histories.FirstOrDefault(each => each.Epoch == run.Epoch) is { } history
                && new IndexRange(run.First, run.Last).Without(history.Logged).Count == 0
            );
    }
}
