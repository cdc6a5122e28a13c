using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Checks that the archive still reaches back as far as the retention period promises.</summary>
/// <remarks>
/// The <i>promise</i> is the oldest restore point from which this node has ever seen an unbroken history. It is stored
/// outside the archive, because a listing doesn't show what was deleted. It advances only when the remaining history
/// covers the retention period, or when an operator accepts the loss.
/// The properties and <see cref="Accept"/> are thread-safe.
/// </remarks>
internal sealed class HistoryAudit
{
    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PausePerObject = TimeSpan.FromMilliseconds(10);

    // How long an upload of the log may take to appear in a listing. The verifier allows as much for a write.
    private static readonly TimeSpan UploadTime = TimeSpan.FromSeconds(35);

    private readonly ArchiveLocation _archive;
    private readonly (GroupId Id, Epoch Epoch) _group;
    private readonly ArchiverOptions _options;
    private readonly Uptime _clock;
    private readonly ObjectProbes _probes;
    private readonly Lock _gate = new();
    private readonly EpochPromises _epochs = new();

    // Zero until the first audit.
    private LogIndex _promised;

    // Older points have expired or were given up, so they are never promised again.
    private LogIndex _floor;
    private TimeSpan _nextListing;

    // How far the promised history was ever seen to be unbroken, and since when a gap has followed that entry.
    private LogIndex _reached;
    private TimeSpan? _gapSince;
    private volatile bool _awaitsLog;
    private volatile Shortfall? _shortfall;
    private volatile bool _isIncomplete;
    private volatile bool _hasUnencrypted;

    internal HistoryAudit(
        ArchiveLocation archive,
        IArchivedGroup group,
        CheckedObjects checks,
        ArchiverOptions options,
        Uptime clock
    )
    {
        (_archive, _group, _options, _clock) = (archive, (group.Id, group.Epoch), options, clock);
        _probes = new(archive, _group.Id, _group.Epoch, checks, clock);
        _probes.Load(options.LoadProbes?.Invoke(group.Id) ?? []);
        IReadOnlyList<string> lines = options.LoadPromise?.Invoke(group.Id) ?? [];
        _epochs.Load(lines);
        ulong[] saved =
        [
            .. lines.Select(static line =>
                ulong.TryParse(line, CultureInfo.InvariantCulture, out ulong number) ? number : 0
            ),
        ];
        if (saved is [var epoch, var promised, var floor, ..] && epoch == _group.Epoch.Value)
        {
            (_promised, _floor) = (new(promised), new(floor));
        }
    }

    /// <summary>Describes the promised restore points that are lost, or is null if none is known to be.</summary>
    internal string? Loss
    {
        get
        {
            lock (_gate)
            {
                return _shortfall is { } found && found.First > _promised ? found.Why : _epochs.Loss;
            }
        }
    }

    /// <summary>The time of the oldest readable restore point, if older ones are lost.</summary>
    internal DateTimeOffset? ReadableSince => _shortfall?.Since;

    /// <summary>Whether the last audit left objects unchecked.</summary>
    internal bool IsIncomplete => _isIncomplete;

    /// <summary>Whether the last audit has found nothing that a later one must look at again.</summary>
    internal bool IsSettled => !_isIncomplete && !_awaitsLog && Loss is null;

    /// <summary>Whether this node has a key, but some snapshots or sealed segments aren't encrypted.</summary>
    internal bool HasUnencrypted => _hasUnencrypted;

    /// <summary>Gives up the restore points that are known to be lost, and those before an entry.</summary>
    /// <returns>The oldest entry that may still be promised.</returns>
    internal LogIndex Accept(LogIndex first)
    {
        lock (_gate)
        {
            Promise(_promised, floor: LogIndex.Max(first, _shortfall?.First ?? default));
            _epochs.Clear();
            SavePromises();
            return _floor;
        }
    }

    /// <summary>Stores which objects were probed. Must not run concurrently with <see cref="RunAsync"/>.</summary>
    internal void Save() => _options.SaveProbes?.Invoke(_group.Id, _probes.Save());

    /// <summary>Audits the history. Call after a round that has verified the newest restore point.</summary>
    /// <param name="listing">That round's listing.</param>
    /// <param name="cancellation">Cancels the audit.</param>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task RunAsync(ChainListing listing, CancellationToken cancellation)
    {
        _probes.Update(listing);
        ArchiveKeys keys = (_options.ReadKeys?.Invoke() ?? _archive.Keys).AcceptingPlain();
        bool isSettled = listing.HasAllPermanent
            ? await InspectAsync(listing, keys, cancellation)
            : _nextListing > TimeSpan.Zero && IsSettled;
        if (!isSettled && _clock.Now >= _nextListing)
        {
            _archive.Shared?.IncludeOlder();
            listing = await ChainListing.ReadAsync(_archive, _group.Id, _group.Epoch, null, cancellation);
            _probes.Update(listing);
            await InspectAsync(listing, keys, cancellation);
        }

        _nextListing = listing.IsFull ? _clock.Now + (PausePerObject * listing.Count) : _nextListing;
    }

    // Returns false if the result depends on the older tails, which only a full listing includes.
    private async Task<bool> InspectAsync(ChainListing listing, ArchiveKeys keys, CancellationToken cancellation)
    {
        TimeSpan deadline = _clock.Now + ReadTime;
        GroupHistory all = HistoryOf(listing, static _ => true);
        StoredObject[] permanent = [.. listing.Permanent, .. listing.OfEarlierEpochs];
        var parts = HistoriesOf(permanent)
            .SelectMany(static each => each.Bases)
            .SelectMany(Retention.NamesOf)
            .ToHashSet(StringComparer.Ordinal);
        StoredObject[] data =
        [
            .. permanent.Where(each => parts.Contains(each.Name) || ObjectName.Parse(each.Name) is LogName),
        ];
        bool isComplete = await _probes.ReadAsync(data, keys, deadline, cancellation);
        _hasUnencrypted = _archive.Keys.Current is not null && Array.Exists(data, _probes.IsUnencrypted);
        Shortfall? found = Compare(listing, all, keys);
        if (found is not null && IsPromised(found))
        {
            if (!listing.IsFull)
            {
                return false;
            }

            if (!await _probes.ReadAsync(listing.Tails, keys, deadline, cancellation))
            {
                _isIncomplete = true;
                return true;
            }

            found = Compare(listing, HistoryOf(listing, static _ => true), keys);
            if (found?.UnbrokenUntil is { } end && MayStillArrive(end))
            {
                _awaitsLog = true;
                return true;
            }
        }

        _awaitsLog = false;
        lock (_gate)
        {
            // Retention keeps a base snapshot from before the period, so its own deletions always pass this test.
            if (_clock.ToWallClock(_clock.Now) - found?.Since >= _options.Retention)
            {
                Promise(_promised, floor: found!.First);
            }

            (_shortfall, _isIncomplete) = (found, !isComplete);
        }

        if (isComplete)
        {
            CheckEpochs(HistoriesOf(permanent.Where(each => _probes.FindError(each, keys) is null)));
        }

        return true;
    }

    // A base snapshot is often listed before the tails with the entries just before it: those are uploaded
    // separately, and their listing is cached. On a full disk, all databases upload snapshots while they are written.
    private bool MayStillArrive(LogIndex end)
    {
        if (end < _reached)
        {
            // The missing entries were in the archive.
            return false;
        }

        // After a restart, the gap may just as well be an old loss.
        _isIncomplete |= _reached == default;
        (_reached, _gapSince) = (end, end == _reached ? _gapSince ?? _clock.Now : _clock.Now);
        return _clock.Now - _gapSince < UploadTime;
    }

    private static IReadOnlyList<GroupHistory> HistoriesOf(IEnumerable<StoredObject> permanent) =>
        Inventory.Of([.. permanent], new Dictionary<TailName, IReadOnlyList<LogRun>>()).Histories;

    private void CheckEpochs(IReadOnlyList<GroupHistory> readable)
    {
        DateTimeOffset now = _clock.ToWallClock(_clock.Now);
        DateTimeOffset since = now.AddTicks(-Math.Min(_options.Retention.Ticks, now.UtcTicks));
        lock (_gate)
        {
            string[] before = _epochs.Save();
            _epochs.Update(readable, _group.Epoch, _shortfall is not { } found || !IsPromised(found), since);
            if (!before.SequenceEqual(_epochs.Save(), StringComparer.Ordinal))
            {
                SavePromises();
            }
        }
    }

    private bool IsPromised(Shortfall found)
    {
        lock (_gate)
        {
            return found.First > _promised;
        }
    }

    // Returns null if the readable history reaches back to the promise, and as far as the objects' names suggest.
    private Shortfall? Compare(ChainListing listing, GroupHistory all, ArchiveKeys keys)
    {
        if (all.Restorable is not [.., var listed])
        {
            return _shortfall;
        }

        string? cause = listing
            .Permanent.Concat(listing.Tails)
            .Select(each => _probes.FindError(each, keys))
            .FirstOrDefault(static error => error is not null);
        GroupHistory readable = cause is null ? all : HistoryOf(listing, each => _probes.FindError(each, keys) is null);
        if (readable.Restorable is not [.., var range] || range.Last < listed.Last)
        {
            // The newest point is affected, which the verifier or the check of the key file reports.
            return _shortfall;
        }

        LogIndex promised;
        lock (_gate)
        {
            Promise(_promised == default ? listed.First : LogIndex.Min(_promised, listed.First), _floor);
            if (range.First <= LogIndex.Min(_promised, listed.First))
            {
                (_reached, _gapSince) = (LogIndex.Max(_reached, range.Last), null);
                return null;
            }

            promised = _promised;
        }

        DateTimeOffset? since = readable.Bases.FirstOrDefault(each => each.Last >= range.First)?.Name.Time;
        cause ??= "Objects were deleted, for example by a lifecycle rule, or were never uploaded.";
        return new(
            range.First,
            since,
            $"The history is complete only from {since:u} (entry {range.First.Value}). {cause}"
        )
        {
            UnbrokenUntil =
                range.First == listed.First
                    ? all.Restorable.Where(each => each.Contains(promised)).Max(static each => (LogIndex?)each.Last)
                    : null,
        };
    }

    private GroupHistory HistoryOf(ChainListing listing, Func<StoredObject, bool> isUsable)
    {
        GroupHistory? permanent = HistoriesOf(listing.Permanent.Where(isUsable)) is [var only] ? only : null;
        IEnumerable<ArchivedSegment> tails = listing.Tails.Where(isUsable).SelectMany(_probes.PiecesOf);
        return new(
            _group.Id,
            _group.Epoch,
            tails.Concat(permanent?.Pieces ?? []),
            permanent?.AllBases ?? [],
            permanent?.Skips ?? []
        );
    }

    private void Promise(LogIndex first, LogIndex floor)
    {
        floor = LogIndex.Max(floor, _floor);
        first = LogIndex.Max(first, floor);
        if ((first, floor) != (_promised, _floor))
        {
            (_promised, _floor) = (first, floor);
            SavePromises();
        }
    }

    private void SavePromises() =>
        _options.SavePromise?.Invoke(
            _group.Id,
            [$"{_group.Epoch.Value}", $"{_promised.Value}", $"{_floor.Value}", .. _epochs.Save()]
        );

    private sealed record Shortfall(LogIndex First, DateTimeOffset? Since, string Why)
    {
        // The end of the range that starts at the promise, if objects are missing after it rather than unreadable.
        internal LogIndex? UnbrokenUntil { get; init; }
    }
}
