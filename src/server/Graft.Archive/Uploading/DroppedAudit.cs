using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Checks that the last state of each dropped database stays restorable for the retention period.</summary>
/// <remarks>
/// No replica is left to repair such a history, or to upload it with a new key. Like <see cref="HistoryAudit"/>, this
/// reads only headers, and stores its expectations outside the archive. Only <see cref="PollAsync"/> isn't thread-safe.
/// </remarks>
internal sealed class DroppedAudit(ArchiveLocation archive, ArchiverOptions options, Uptime clock)
{
    // The notes of the groups themselves are deleted at the drop. No group has this ID.
    private static readonly GroupId Notes = new(0);

    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MarkerDelay = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ListingInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromDays(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(10);

    private readonly Dictionary<GroupId, Dropped> _all = Parse(options.LoadPromise?.Invoke(Notes) ?? []);
    private TimeSpan _nextListing;
    private long _losses;
    private bool _hasUnsaved;
    private volatile bool _expectsDrop;
    private volatile bool _isAccepting;
    private volatile string? _loss;

    /// <summary>Describes a dropped database that can't be restored, or is null if none is known.</summary>
    internal string? Loss => _isAccepting ? null : _loss;

    /// <summary>Looks for a new drop soon, once the leader has had time to write its marker.</summary>
    internal void ExpectDrop() => _expectsDrop = true;

    /// <summary>Gives up the databases that are lost now, even if this node hasn't noticed that yet.</summary>
    internal void Accept() => _isAccepting = true;

    /// <summary>Continues the audit. Call every few seconds.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task PollAsync(Func<GroupId, bool> isDeleted, CancellationToken cancellation)
    {
        await ScheduleAsync(cancellation);
        ArchiveKeys keys = (_all.Count > 0 ? options.ReadKeys?.Invoke() : null) ?? archive.Keys;
        TimeSpan deadline = clock.Now + ReadTime;
        string? loss = null;
        foreach (Dropped each in _all.Values.Where(each => !each.IsGivenUp && isDeleted(each.Group)))
        {
            if (clock.Now >= each.Due && clock.Now < deadline)
            {
                (LogIndex before, each.Error) = (each.Last, await CheckAsync(each, cancellation));

                // An erasure writes its marker before it deletes anything.
                if (each.FindLoss(keys) is not null && await IsErasedAsync(each.Group, cancellation))
                {
                    _hasUnsaved |= _all.Remove(each.Group);
                    continue;
                }

                each.Due = clock.Now + (each.FindLoss(keys) is null ? CheckInterval : RetryInterval);
                (each.IsGivenUp, each.MayBeLost) = (each.MayBeLost && each.FindLoss(keys) is not null, false);
                _hasUnsaved |= each.IsGivenUp || each.Last != before;
            }

            loss ??= each.IsGivenUp || each.MayBeLost ? null : each.FindLoss(keys);
        }

        _loss = loss;
        if (_hasUnsaved)
        {
            _hasUnsaved = false;
            options.SavePromise?.Invoke(Notes, [.. _all.Values.Select(static each => each.ToLine())]);
        }
    }

    private static Dictionary<GroupId, Dropped> Parse(IReadOnlyList<string> lines)
    {
        Dictionary<GroupId, Dropped> all = [];
        foreach (string line in lines)
        {
            if (
                line.Split(' ') is [var name, var index, var state]
                && ObjectName.Parse(name) is DatabaseMarkerName drop
                && ulong.TryParse(index, CultureInfo.InvariantCulture, out ulong last)
            )
            {
                all[drop.Group] = new(drop) { Last = new(last), IsGivenUp = state == "lost" };
            }
        }

        return all;
    }

    private async Task ScheduleAsync(CancellationToken cancellation)
    {
        if (_expectsDrop)
        {
            _expectsDrop = false;
            _nextListing = _nextListing < clock.Now + MarkerDelay ? _nextListing : clock.Now + MarkerDelay;
        }

        if (clock.Now >= _nextListing)
        {
            foreach (
                ArchivedDatabase each in await ArchivedDatabase.ListAsync(
                    archive.Store,
                    archive.Cluster,
                    null,
                    cancellation
                )
            )
            {
                if (each.IsErased)
                {
                    _hasUnsaved |= _all.Remove(each.Group);
                }
                else if (each.Drop is { } drop && _all.GetValueOrDefault(each.Group)?.Marker != drop)
                {
                    _all[each.Group] = new(drop);
                }
            }

            _nextListing = clock.Now + ListingInterval;
        }

        (bool isAccepting, long losses) = (_isAccepting, archive.Losses);
        foreach (Dropped each in _all.Values)
        {
            each.MayBeLost |= isAccepting;
            each.Due = isAccepting || losses != _losses ? default : each.Due;
            if (clock.ToWallClock(clock.Now) - each.Marker.Time > options.Retention)
            {
                _hasUnsaved |= _all.Remove(each.Group);
            }
        }

        _losses = losses;
        if (isAccepting)
        {
            (_loss, _isAccepting) = (null, false);
        }
    }

    private async Task<bool> IsErasedAsync(GroupId group, CancellationToken cancellation) =>
        Array.Exists(await ArchivedDatabase.ListAsync(archive.Store, archive.Cluster, null, cancellation), each =>
            each.Group == group && each.IsErased
        );

    // Returns why the last state is lost, whatever the keys are.
    private async Task<string?> CheckAsync(Dropped database, CancellationToken cancellation)
    {
        Inventory found = await archive.ListAsync(database.Group, cancellation);
        GroupHistory? history = found.Histories is [.., var newest] ? newest : null;
        LogIndex last = history?.Restorable is [.., var range] ? range.Last : default;
        if (last < database.Last)
        {
            return "Objects were deleted, for example by a lifecycle rule.";
        }

        // After a forced drop, the data may be only in tails. They have the key of that time, as the marker does.
        IEnumerable<string> names = history?.PlanTo(last).Plan is { } plan
            ? FinalSeal.NamesOf(plan)
            : [$"{database.Marker}"];
        database.Last = last;
        try
        {
            HashSet<ulong> keys = [];
            foreach (string name in names)
            {
                keys.Add(await ObjectHeader.ReadKeyIdAsync(archive.Store, name, cancellation));
            }

            database.Keys = [.. keys];
            return null;
        }
        catch (ArchiveException unreadable) when (unreadable.IsOfObject)
        {
            return unreadable.Message;
        }
    }

    private sealed class Dropped(DatabaseMarkerName marker)
    {
        internal DatabaseMarkerName Marker => marker;

        internal GroupId Group => marker.Group;

        // The newest restore point that was ever listed.
        internal LogIndex Last { get; set; }

        internal ulong[] Keys { get; set; } = [];

        internal string? Error { get; set; }

        internal TimeSpan Due { get; set; }

        // Whether the operator has accepted a loss that the next check finds.
        internal bool MayBeLost { get; set; }

        internal bool IsGivenUp { get; set; }

        internal string ToLine() => $"{marker} {Last.Value} {(IsGivenUp ? "lost" : "kept")}";

        internal string? FindLoss(ArchiveKeys keys)
        {
            ulong missing = Array.Find(Keys, id => !keys.Has(id));
            return Error is null && missing == 0
                ? null
                : $"The database with ID {Group.Value}, dropped at {marker.Time:u}, can't be restored. "
                    + (Error ?? $"It is encrypted with key {missing:x16}, which is not in the key file.");
        }
    }
}
