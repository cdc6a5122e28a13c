using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>The periodic archive maintenance that every member performs for a group, leader or not.</summary>
/// <remarks>
/// It releases log entries that the archive has, uploads entries that only this node still has, and uploads a base
/// snapshot when one is due. The leader also deletes expired objects.
/// </remarks>
internal sealed class ArchiveMaintenance(
    ArchiveLocation place,
    IArchivedGroup group,
    LogRetentionFloor needed,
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

    // Tails older than this were left by a former leader. A live leader has sealed and deleted its own by then.
    private static readonly TimeSpan TailAge = GroupProgress.SealAge * 2;

    // An upload this old has been abandoned.
    private static readonly TimeSpan UnfinishedAge = TimeSpan.FromDays(7);

    private TimeSpan _interval = IntervalMin;
    private DateTimeOffset _nextPoll;
    private DateTimeOffset _nextCleaning;
    private DateTimeOffset? _baseDueSince;
    private LogIndex _seen;

    /// <summary>Runs maintenance if it is due.</summary>
    /// <param name="isOwnTail">Returns whether this node's sender will delete a tail itself.</param>
    /// <param name="cancellation">Cancels the maintenance.</param>
    /// <exception cref="OtherWriterException">The archive has entries that this cluster doesn't.</exception>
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
        Inventory found = await place.ListAsync(group.Id, cancellation);
        GroupHistory? history = await CopyCheck.RunAsync(place, group, found, isOwnTail, cancellation);
        LogIndex last = history?.Known?.Last ?? default;
        if (history is not null)
        {
            if (await FillGapsAsync(history, cancellation))
            {
                return IntervalMin;
            }

            needed.Release(group.Id, history.LastLogged);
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

    // A leader that caught up from a snapshot lacks the earlier entries, but another member may still have them.
    // Returns whether this node uploaded any.
    private async Task<bool> FillGapsAsync(GroupHistory history, CancellationToken cancellation)
    {
        if (history.Pieces.Count == 0)
        {
            return false;
        }

        bool hasSent = false;
        IReadOnlyList<IndexRange> there = history.Logged;
        foreach (IndexRange gap in new IndexRange(there[0].First, there[^1].Last).Without(there))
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

                await SealedSegmentStore.WriteSkipsAsync(place, group.Id, group.Epoch, entries, cancellation);
                await SealedSegmentStore.SendAsync(
                    place,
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
        FullBackupDue need = BaseSchedule.Evaluate(history, start, now);
        _baseDueSince = need == FullBackupDue.None ? null : _baseDueSince ?? now;
        TimeSpan turn = need == FullBackupDue.Urgent ? StaggerIfUrgent : Stagger;
        if (_baseDueSince is not { } since || now - since < group.BaseRank * turn)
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
            place.Cluster,
            group.Id,
            epoch,
            last,
            await FindTimeAsync(last.Index, cancellation)
        );
        var upload = new BaseUpload(place.Store, name, place.Keys, snapshot);
        for (int failed = 0; !upload.IsComplete; )
        {
            try
            {
                await upload.SendNextAsync(cancellation);
                failed = 0;
            }
            catch (ArchiveException) when (++failed < Pauses.Tries)
            {
                await Task.Delay(Pauses.After(failed), time, cancellation);
            }
        }

        _baseDueSince = null;
    }

    // Overestimating the time is safe: the base snapshot is then used only for later restore points.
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
            await place.DeleteAsync(old, cancellation);
        }

        DateTimeOffset now = time.GetUtcNow();
        foreach (BaseName broken in found.Unfinished.Where(each => now - each.Time > UnfinishedAge))
        {
            foreach (StoredObject part in await place.Store.ListAllAsync($"{broken}-", cancellation))
            {
                await place.DeleteAsync(part.Name, cancellation);
            }
        }

        foreach (StoredObject each in await place.Store.ListAllAsync(ObjectName.OfTails(place.Cluster), cancellation))
        {
            if (
                ObjectName.Parse(each.Name) is TailName tail
                && now - tail.Time > TailAge
                && !isOwnTail(each.Name)
                && (tail.Time < since || await IsSealedAsync(each.Name, found, cancellation))
            )
            {
                await place.DeleteAsync(each.Name, cancellation);
            }
        }
    }

    // A tail with entries of other groups is left for their leaders to check.
    private async Task<bool> IsSealedAsync(string name, Inventory found, CancellationToken cancellation)
    {
        IReadOnlyList<LogRun> runs = await place.FindRunsAsync(name, cancellation);
        return runs.Count > 0
            && runs.All(run =>
                run.Group == group.Id
                && found.Histories.FirstOrDefault(each => each.Epoch == run.Epoch) is { } history
                && new IndexRange(run.First, run.Last).Without(history.Logged).Count == 0
            );
    }
}
