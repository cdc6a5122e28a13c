using Graft.Consensus;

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
    GroupVerifier verifier,
    BaseSender bases,
    TailCleaner tails,
    TimeSpan retention,
    TimeProvider time,
    Uptime clock
)
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IntervalIfBusy = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CleaningInterval = TimeSpan.FromHours(1);

    // Each member waits this much longer than the previous one, which may have uploaded the base snapshot by then.
    private static readonly TimeSpan StaggerIfUrgent = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Stagger = TimeSpan.FromMinutes(30);

    // Each run lists all of the group's objects, so a large archive is listed less often.
    private static readonly TimeSpan IntervalPerObject = TimeSpan.FromMilliseconds(3);

    private TimeSpan _interval = IntervalMin;
    private TimeSpan _fillInterval = IntervalMin;
    private TimeSpan _nextPoll;
    private TimeSpan _nextCleaning;
    private TimeSpan? _baseDueSince;
    private LogIndex _seen;
    private int _objects;

    // The end of the sealed log in an earlier listing, which the verifier may not have read yet.
    private (LogIndex Last, TimeSpan At)? _unverified;

    /// <summary>Whether the last run found that a base snapshot is due.</summary>
    internal bool IsBaseDue => _baseDueSince is not null;

    // A follower with another key than the leader's would add objects that restores can't read.
    private bool MayUpload => group.IsLeader || verifier.SharesKey;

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
        TimeSpan now = clock.Now;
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

        _nextPoll = clock.Now + _interval + (IntervalPerObject * _objects);
    }

    // Returns the delay until the next run.
    private async Task<TimeSpan> PollAsync(TimeSpan now, Func<string, bool> isOwnTail, CancellationToken cancellation)
    {
        Inventory found = await archive.ListAsync(group.Id, cancellation);
        _objects = found.Histories.Sum(static each => each.Pieces.Count + each.Bases.Sum(static one => one.Parts));
        GroupHistory? history = await CopyCheck.RunAsync(
            archive,
            group,
            found,
            verifier.TailsAfter,
            isOwnTail,
            cancellation
        );
        TimeSpan? checkedAt = verifier.CheckedAt;
        LogIndex last = history?.Known?.Last ?? default;
        if (history is not null)
        {
            GroupHistory intact = verifier.WithoutDamaged(history);
            if (MayUpload && await FillGapsAsync(history, intact, cancellation))
            {
                // Back off if the gap remains, because the store may be discarding the uploads.
                TimeSpan pause = _fillInterval;
                _fillInterval = pause * 2 < IntervalMax ? pause * 2 : IntervalMax;
                return pause;
            }

            _fillInterval = IntervalMin;
            if (MayUpload || intact.Logged.Count <= 1)
            {
                ReleaseVerified(intact.LastLogged, checkedAt);
            }
        }

        await SendBaseIfDueAsync(history, cancellation);

        // While the newest point isn't restorable, older objects may be all that is left.
        if (group.IsLeader && now >= _nextCleaning && verifier is { Problem: null, Restorable: not null })
        {
            _nextCleaning = now + CleaningInterval;
            await CleanAsync(found, isOwnTail, cancellation);
        }

        bool isBusy = last != _seen;
        _seen = last;
        return _baseDueSince is not null ? IntervalMin
            : isBusy ? IntervalIfBusy
            : _interval * 2 < IntervalMax ? _interval * 2
            : IntervalMax;
    }

    // The log is the only other copy of a segment, so keep the entries until a verification round has seen the segment.
    private void ReleaseVerified(LogIndex sealedThrough, TimeSpan? checkedAt)
    {
        if (_unverified is var (last, at) && checkedAt > at)
        {
            retentionFloor.Release(group.Id, LogIndex.Min(last, sealedThrough));
            _unverified = null;
        }

        _unverified ??= (sealedThrough, clock.Now);
    }

    // A leader that caught up from a snapshot lacks the earlier entries and leaves a gap in the archive, but another
    // member may still have those entries. A corrupt segment is a gap too. Returns whether this node uploaded any.
    private async Task<bool> FillGapsAsync(GroupHistory history, GroupHistory intact, CancellationToken cancellation)
    {
        if (history.Pieces.Count == 0)
        {
            return false;
        }

        bool hasSent = false;
        IReadOnlyList<IndexRange> logged = history.Logged;
        foreach (IndexRange gap in new IndexRange(logged[0].First, logged[^1].Last).Without(intact.Logged))
        {
            hasSent |= await SealedSegmentStore.FillAsync(archive, group, gap, cancellation);
        }

        return hasSent;
    }

    private async Task SendBaseIfDueAsync(GroupHistory? history, CancellationToken cancellation)
    {
        LogIndex start = await group.FindStartAsync(cancellation);
        TimeSpan now = clock.Now;
        BaseSnapshotDue need = BaseSchedule.Evaluate(history, start, time.GetUtcNow());
        _baseDueSince = need == BaseSnapshotDue.None ? null : _baseDueSince ?? now;
        TimeSpan stagger = need == BaseSnapshotDue.Urgent ? StaggerIfUrgent : Stagger;

        // A follower that finds nothing may have a separate directory, which its own upload would conceal.
        if (
            _baseDueSince is { } since
            && (history is null ? group.IsLeader : now - since >= group.BaseRank * stagger)
            && MayUpload
            && !verifier.SeesUpload
            && await bases.TrySendAsync(cancellation)
        )
        {
            _baseDueSince = null;
        }
    }

    private async Task CleanAsync(Inventory found, Func<string, bool> isOwnTail, CancellationToken cancellation)
    {
        if (found.Histories.FirstOrDefault(each => each.Epoch == group.Epoch) is not { } current)
        {
            return;
        }

        // Older objects must not expire in favor of a corrupt base snapshot.
        GroupHistory intact = verifier.WithoutDamaged(current);
        DateTimeOffset now = time.GetUtcNow();
        (DateTimeOffset since, LogIndex through) = Retention.FindCutoff(intact, now, retention);
        GroupHistory[] histories = [.. found.Histories.Select(each => each == current ? intact : each)];
        foreach (string old in Retention.FindOld(histories, group.Epoch, since, through))
        {
            await archive.DeleteAsync(old, cancellation);
        }

        // An interrupted upload is useless once a later one is complete. A base snapshot that has its last part was
        // complete once, so the missing part may be recovered until the snapshot expires. One that lost its last part
        // looks like an interrupted upload, so that is kept too if it would make more of the log restorable.
        LogIndex kept = intact.Bases.LastOrDefault(each => each.Name.Time <= since && each.Last <= through)?.Last
            ?? default;
        LogIndex newest = intact.Bases is [.., var complete] ? complete.Last : default;
        foreach (BaseName broken in found.Unfinished.Where(each => each.Last.Index < newest))
        {
            List<StoredObject> parts = await archive.Store.ListAllAsync($"{broken}-", cancellation);
            if (
                broken.Last.Index >= kept
                && (
                    parts.Exists(static part => ObjectName.Parse(part.Name) is BasePartName { BytesOfAll: not null })
                    || Array.Exists(histories, history => WouldExtend(history, broken))
                )
            )
            {
                continue;
            }

            foreach (StoredObject part in parts)
            {
                await archive.DeleteAsync(part.Name, cancellation);
            }
        }

        // One leader cleans the tails for all groups.
        if (!GroupNames.IsAssigned(group.Id))
        {
            await tails.RunAsync(group.Id, found, isOwnTail, cancellation);
        }
    }

    private static bool WouldExtend(GroupHistory history, BaseName snapshot) =>
        history.Epoch == snapshot.Epoch
        && history.Logged.Any(range => range.Contains(snapshot.Last.Index.Next))
        && !history.Restorable.Any(range => range.Contains(snapshot.Last.Index.Next));
}
