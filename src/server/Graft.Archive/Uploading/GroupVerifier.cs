using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Verifies continuously that a group's committed writes can be restored from the archive.</summary>
/// <remarks>
/// <para>
/// Every member with data runs a verifier, and compares the archive with its own commit index. So a member notices
/// uploads that it can't see or read, whatever the leader believes (docs/internals/archive-format.md, section 6).
/// </para>
/// <para><see cref="PollAsync"/> must not run concurrently. The other members are thread-safe.</para>
/// </remarks>
internal sealed class GroupVerifier
{
    private const int TailsPerPass = 64;
    private const int OldObjectsPerListing = 4;

    // A write that isn't archived after Patience is reported by the next round, which is within a minute.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(35);
    private static readonly TimeSpan OutagePatience = Interval + Patience;

    // Rounds are more frequent for a short time after startup and after a problem appears.
    private static readonly TimeSpan ShortInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ShortPeriod = TimeSpan.FromMinutes(2);

    // A round stops reading after this long, so that a large base snapshot doesn't delay the next listing.
    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DamagedInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan FullInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan FullPausePerObject = TimeSpan.FromMilliseconds(10);

    // A loss may have destroyed older restore points. Report it for long enough that a metrics scrape sees it.
    private static readonly TimeSpan LossReported = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ResultLifetime = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan SaveInterval = TimeSpan.FromMinutes(1);

    private readonly ArchiveLocation _archive;
    private readonly IArchivedGroup _group;
    private readonly ArchiverOptions _options;
    private readonly Uptime _clock;
    private readonly CheckedObjects _checks;
    private readonly CommitTimes _commits;
    private readonly TimeSpan _started;
    private volatile Findings _findings;
    private IReadOnlyList<string> _chain = [];
    private (TimeSpan At, int Objects) _fullListing;
    private TimeSpan _nextRound;
    private TimeSpan _nextSave;
    private string _scrubbedOld = "";
    private int _unfinishedParts;

    internal GroupVerifier(
        ArchiveLocation archive,
        IArchivedGroup group,
        NodeId node,
        ArchiverOptions options,
        Uptime clock
    )
    {
        (_archive, _group, _options, _clock, _started, Epoch) = (
            archive,
            group,
            options,
            clock,
            clock.Now,
            group.Epoch
        );
        (_checks, _commits) = (new(archive, group, node, clock), new(group, clock));
        _checks.Load(options.LoadChecks?.Invoke(group.Id) ?? []);
        History = new(archive, group, _checks, options, clock);
        _findings = new() { At = _started };
    }

    /// <summary>The cluster's epoch when this verifier was created.</summary>
    internal Epoch Epoch { get; }

    /// <summary>The check of the older restore points.</summary>
    internal HistoryAudit History { get; }

    /// <summary>The verified restore points, or null if none is verified.</summary>
    internal RestorableState? Restorable =>
        _findings is { Point: { } point } found && _clock.Now - found.At < ResultLifetime
            ? point with
            {
                Lag = _clock.Now - found.PendingSince ?? TimeSpan.Zero,
                Since = History.ReadableSince is { } since && since > point.Since ? since : point.Since,
            }
            : null;

    /// <summary>The problem that the last round found. Null if there was none, or if the round failed.</summary>
    internal ChainProblem? Problem => _findings is { Failure: null } found ? found.Problem : null;

    /// <summary>Whether the last round failed.</summary>
    internal bool HasFailed => _findings.Failure is not null;

    /// <summary>The problem to alert on, and when it began.</summary>
    internal (DateTimeOffset Since, string Why)? Trouble
    {
        get
        {
            (Findings found, TimeSpan now) = (_findings, _clock.Now);
            if (found.Failure is { } failure && now - found.At >= OutagePatience)
            {
                return (_clock.ToWallClock(found.At), failure);
            }

            // A change of key or library is routine if the new base snapshot follows promptly.
            return found.Problem is { } problem
                && (problem.Kind != ChainProblemKind.Outdated || now - found.ChangedAt >= Patience)
                    ? (_clock.ToWallClock(found.ChangedAt), problem.Why)
                : found.Loss is var (at, why) && now - at < LossReported ? (_clock.ToWallClock(at), why)
                : null;
        }
    }

    /// <summary>How long verification has found no problem.</summary>
    internal TimeSpan HealthyFor =>
        _findings is { Problem: null, Failure: null, Point: not null } found ? found.At - found.ChangedAt : default;

    /// <summary>Whether a round has ended, and found the newest objects under no other key than this node's.</summary>
    internal bool SharesKey => _findings is { HasRun: true, HasOtherKey: false };

    /// <summary>
    /// Whether a restore of the newest point would replay statements from before the switch to effects.
    /// </summary>
    internal bool CrossesSwitch => _findings.CrossesSwitch;

    /// <summary>Whether some node has recently added parts to an unfinished base snapshot.</summary>
    internal bool SeesUpload => _clock.Now - _findings.UploadSeenAt < OutagePatience;

    /// <summary>A name that sorts before the newest tails.</summary>
    internal string TailsAfter => _findings.Start?.TailsAfter ?? "";

    /// <summary>The errors for the objects that are known to be corrupt, including those of older history.</summary>
    internal IReadOnlyList<ArchiveException> Damaged => _findings.Damaged;

    /// <summary>When the last successful round began, by the monotonic clock.</summary>
    internal TimeSpan? CheckedAt => _findings.Begun;

    /// <summary>The objects of the chain that were read back with the current key.</summary>
    internal IReadOnlyList<StoredObject> Intact => _findings.Intact;

    /// <summary>Returns a history without the objects in <see cref="Damaged"/>.</summary>
    internal GroupHistory WithoutDamaged(GroupHistory history) =>
        Damaged
            .Select(static each => each.Object)
            .OfType<string>()
            .Aggregate(history, static (rest, name) => rest.Without(name));

    /// <summary>Notes new writes, and runs a round if one is due. Call about once a second.</summary>
    internal async Task PollAsync(CancellationToken cancellation)
    {
        await _commits.SampleAsync(cancellation);
        if (_findings is { Point: { } point, PendingSince: null })
        {
            _findings = await WithPendingAsync(_findings, point, point.Covered, cancellation);
            if (_findings.PendingSince - _findings.At > ShortInterval)
            {
                // Verify the first write after a pause early, once its upload has had time to finish.
                TimeSpan early = _clock.Now + ShortInterval;
                _nextRound = early < _nextRound ? early : _nextRound;
            }
        }

        bool needsNewKey = _findings.HasOtherKey && _group.IsLeader && _checks.RequireCurrentKey();
        if (_clock.Now < _nextRound && !needsNewKey)
        {
            return;
        }

        TimeSpan begun = _clock.Now;
        if (IsUnchanged(begun))
        {
            (_findings, _nextRound) = (_findings with { At = begun }, begun + Interval);
            return;
        }

        bool hasUnread = false;
        try
        {
            hasUnread = await RunRoundAsync(cancellation);
        }
        catch (ArchiveException failure)
        {
            _findings = _findings with { Failure = failure.Message, HasRun = true };
        }

        Findings found = _findings;
        bool isUnsettled =
            found.Failure is not null ? begun - found.At < ShortPeriod
            : found.Problem is not null ? begun - found.ChangedAt < ShortPeriod
            : begun - _started < Interval;
        _nextRound = hasUnread ? begun : begun + (isUnsettled ? ShortInterval : Interval);
        if (_checks.HasUnsaved && _clock.Now >= _nextSave)
        {
            _nextSave = _clock.Now + SaveInterval;
            Save();
        }
    }

    /// <summary>Stores which objects were verified. Must not run concurrently with <see cref="PollAsync"/>.</summary>
    internal void Save()
    {
        History.Save();
        if (_checks.HasUnsaved)
        {
            _options.SaveChecks?.Invoke(_group.Id, _checks.Save());
        }
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    // Rounds for hundreds of idle databases would cost millions of requests a day. The default group's rounds still
    // reveal an outage, and keep the shared listing of tails current.
    private bool IsUnchanged(TimeSpan now) =>
        GroupNames.IsAssigned(_group.Id)
        && _findings is { Point: not null, PendingSince: null, Problem: null, Failure: null } found
        && found is { HasUnread: false, HasOtherKey: false, CrossesSwitch: false }
        && now - found.Begun < FullInterval
        && History.IsSettled
        && _archive.Shared is { } tails
        && found.Losses == _archive.Losses
        && found.Intact.All(each => !_checks.IsTail(each.Name) || tails.FindIntact(each) is not null);

    // Returns whether objects remain to be read.
    private async Task<bool> RunRoundAsync(CancellationToken cancellation)
    {
        (Findings before, TimeSpan begun, long losses) = (_findings, _clock.Now, _archive.Losses);
        Inspection seen = await InspectAsync(suspectsProblem: before.Problem is not null, cancellation);
        if (seen.Problem is not null && before.Problem is null)
        {
            // Rule out a tail that was sealed during the round, and objects outside the partial listing.
            seen = await InspectAsync(suspectsProblem: true, cancellation);
        }

        (ChainListing listing, RestoreChain chain, ChainProblem? problem, bool hasUnread) = seen;
        RestoreChain verified = hasUnread ? ChainOf(listing, static read => read is { Error: null }) : chain;
        CheckedObject[] read = [.. verified.Data.Select(_checks.Find).OfType<CheckedObject>()];
        if (problem is null && !hasUnread && verified.Data is [.., var probed])
        {
            // Listings alone don't show that reads are forbidden, or that the base snapshot moved to cold storage.
            await ProbeAsync(probed, cancellation);
        }

        TimeSpan now = _clock.Now;
        TimeSpan changedAt = problem is null == before.Problem is null ? before.ChangedAt : now;
        int objectsInAll = listing.IsFull ? listing.CountOfGroup : before.Start?.ObjectsInAll ?? 0;
        Findings found = before with
        {
            At = now,
            Begun = begun,
            HasUnread = hasUnread,
            Losses = losses,
            Intact =
            [
                .. read.Where(static each => each is { Error: null, CurrentKeyError: null })
                    .Select(static each => each.Listed),
            ],
            ChangedAt = changedAt,
            HasRun = true,
            Failure = null,
            Point = null,
            Problem = problem is null ? null : problem with { Duration = now - changedAt },
            Loss = problem?.Kind == ChainProblemKind.Lost && before.Problem is null ? (now, problem.Why) : before.Loss,
            Highest = LogIndex.Max(before.Highest, verified.Last),
            Since =
                listing.IsFull || chain.Range?.First > before.Start?.Base.Next
                    ? chain.FindSince(_checks)
                    : before.Since ?? chain.FindSince(_checks),
            Start = (verified.Range is null ? chain : verified).FindStart(listing, objectsInAll),
            HasOtherKey = chain
                .Data.Concat(listing.Tails.TakeLast(1).Select(static tail => tail.Name))
                .Any(name => _checks.Find(name) is { HasOtherKey: true } or { CurrentKeyError: not null }),
            CrossesSwitch = chain.Data.Any(name => _checks.Find(name)?.Switch > chain.BaseLast),
            UploadSeenAt = HasUploadAdvanced(listing, chain) && before.HasRun ? now : before.UploadSeenAt,
            Damaged = [.. _checks.Damaged.Select(static each => each.Error!).Where(IsCorruption)],
        };
        if (hasUnread && listing.Tails.Any(tail => _checks.Find(tail.Name) is null))
        {
            found = found with { Start = found.Start with { TailsAfter = TailsAfter } };
        }
        else if (listing.Tails.Count == 0)
        {
            // A store with soft delete would scan all deleted tails in every round of an idle cluster.
            string recent = TailName.StartOf(_archive.Cluster, _clock.ToWallClock(begun) - TailSender.ClockSkewMax);
            found = found with { Start = found.Start with { TailsAfter = recent } };
        }

        if (
            verified.Range is not null
            && problem?.Kind != ChainProblemKind.Outdated
            && ChainProblem.FindIn(verified, listing, _checks, _archive.Cluster) is null
        )
        {
            var point = new RestorableState(verified.Last, found.Since, verified.FindUntil())
            {
                HasOwn = read.Any(static each => each.IsOwn),
                HasOthers = read.Any(static each => !each.IsOwn),
            };
            found = await WithPendingAsync(found, point, point.Last, cancellation);
            _commits.Forget(point.Last);
        }

        if (found is { Problem: null, Point: not null } && !hasUnread)
        {
            await History.RunAsync(listing, cancellation);
        }

        if (found.Loss != before.Loss)
        {
            _archive.RecordLoss();
        }

        (_findings, _chain) = (found, [.. verified.Names]);
        return hasUnread;

        static bool IsCorruption(ArchiveException error) => error.Error != ArchiveError.NotFound;
    }

    private async Task ProbeAsync(string name, CancellationToken cancellation)
    {
        try
        {
            await _archive.Store.ReadAsync(name, 0, 1, cancellation);
        }
        catch (ArchiveException exception) when (exception.IsOfObject)
        {
            // The next round reads the object again if it is still listed.
            _checks.Forget(name);
        }
    }

    private async Task<Findings> WithPendingAsync(
        Findings found,
        RestorableState point,
        LogIndex covered,
        CancellationToken cancellation
    )
    {
        LogIndex? write = await _commits.FindWriteAfterAsync(covered, cancellation);
        TimeSpan? since = write is { } index ? _commits.TimeOf(index) : null;
        if (write <= found.Highest && point.Until is { } until)
        {
            // The write was verified once, so its sample is gone.
            since = _clock.Now - Max(TimeSpan.Zero, _clock.ToWallClock(_clock.Now) - until);
        }

        return found with
        {
            Point = point with { Covered = write?.Previous ?? LogIndex.Max(covered, _commits.Committed) },
            PendingSince = since,
        };
    }

    // Lists the archive and reads the new objects of the chain. Objects that aren't read yet count as intact.
    private async Task<Inspection> InspectAsync(bool suspectsProblem, CancellationToken cancellation)
    {
        TimeSpan begun = _clock.Now;
        TimeSpan pause = FullPausePerObject * _fullListing.Objects;
        bool isRoutine = _findings.Start is not null && begun - _fullListing.At >= Max(pause, FullInterval);
        bool isFull =
            _findings.Start is null
            || isRoutine
            || (suspectsProblem && (pause < Interval || begun - _fullListing.At >= pause));
        if (isFull && suspectsProblem)
        {
            _archive.Shared?.IncludeOlder();
        }

        ChainListing listing = await ChainListing.ReadAsync(
            _archive,
            _group.Id,
            Epoch,
            isFull ? null : _findings.Start,
            cancellation
        );
        _fullListing = isFull ? (_clock.Now, listing.Count) : _fullListing;
        _checks.Retain(listing);
        TimeSpan deadline = _clock.Now + ReadTime;
        IEnumerable<string> suspects = _checks
            .Damaged.Where(each => suspectsProblem || begun - each.ReadAt >= DamagedInterval)
            .Select(static each => each.Listed.Name);
        await _checks.ScrubAsync(_chain.Union(suspects, StringComparer.Ordinal), deadline, cancellation);
        if (isRoutine)
        {
            await ScrubOldAsync(listing, deadline, cancellation);
        }

        // Read tails newest first, and only as many as the chain needs.
        await _checks.ReadAsync([.. UnreadTails(listing).Take(TailsPerPass)], deadline, cancellation);
        for (int tails = TailsPerPass; ; tails *= tails < 1024 ? 2 : 1)
        {
            RestoreChain chain = ChainOf(listing, static read => read is not { IsDamaged: true });
            LogIndex? missing = await _commits.FindWriteAfterAsync(chain.Last, cancellation);
            ChainProblemKind? kind =
                missing is not { } write ? null
                : write <= _findings.Highest ? ChainProblemKind.Lost
                : begun - _commits.TimeOf(write) < Patience ? null
                : chain.IsBroken ? ChainProblemKind.Gap
                : ChainProblemKind.Late;
            StoredObject[] moreTails = kind is not null || chain.IsBroken ? [.. UnreadTails(listing).Take(tails)] : [];
            StoredObject[] unread = moreTails.Length > 0 ? moreTails : UnreadIn(chain, listing);
            if (unread.Length == 0 || _clock.Now >= deadline)
            {
                ChainProblem? problem =
                    moreTails.Length > 0 ? _findings.Problem
                    : kind is { } found
                        ? ChainProblem.OfMissing(found, chain, listing, _checks, _archive.Store.Location)
                    : ChainProblem.FindIn(chain, listing, _checks, _archive.Cluster)
                        ?? await ChainProblem.FindStrayAsync(listing, _group, cancellation)
                        ?? RestoreDecision.FindProblem(
                            chain,
                            listing,
                            _checks,
                            missing is null ? _commits.Committed : null,
                            _clock.ToWallClock(_clock.Now)
                        );
                return new(listing, chain, problem, HasUnread: unread.Length > 0);
            }

            await _checks.ReadAsync(unread, deadline, cancellation);
        }
    }

    private RestoreChain ChainOf(ChainListing listing, Func<CheckedObject?, bool> isUsable) =>
        RestoreChain.Of(listing, _checks, _group.Id, Epoch, isUsable);

    private IEnumerable<StoredObject> UnreadTails(ChainListing listing) =>
        listing
            .Tails.Reverse()
            .Where(each => _checks.Find(each.Name) is null && ObjectName.Parse(each.Name) is TailName);

    // While a new base snapshot is being read, the previous chain must keep advancing, so its segments come first.
    private StoredObject[] UnreadIn(RestoreChain chain, ChainListing listing)
    {
        if (chain.Data.Any(name => _checks.Find(name) is { HasOtherKey: true }))
        {
            return [];
        }

        LogIndex verified = _findings.Point?.Last ?? chain.Last;
        return
        [
            .. chain
                .History.Pieces.Where(piece => piece.IsSealed && piece.Last >= verified && verified < chain.BaseLast)
                .Select(static piece => piece.Object.ToString())
                .Union(chain.Names, StringComparer.Ordinal)
                .Where(name => _checks.Find(name) is null)
                .Select(listing.Find)
                .OfType<StoredObject>(),
        ];
    }

    // Reads a few objects of the older history, continuing where the last call stopped.
    private Task ScrubOldAsync(ChainListing listing, TimeSpan deadline, CancellationToken cancellation)
    {
        var chain = _chain.ToHashSet(StringComparer.Ordinal);
        StoredObject[] next =
        [
            .. listing
                .Permanent.Where(each => string.CompareOrdinal(each.Name, _scrubbedOld) > 0)
                .Where(each => !chain.Contains(each.Name) && ObjectName.Parse(each.Name) is not (null or HeartbeatName))
                .Take(OldObjectsPerListing),
        ];
        _scrubbedOld = next.Length == OldObjectsPerListing ? next[^1].Name : "";
        return _checks.ReadAsync(next, deadline, cancellation);
    }

    private bool HasUploadAdvanced(ChainListing listing, RestoreChain chain)
    {
        // A base snapshot that has lost a part is unfinished too, but has its last part.
        int before = _unfinishedParts;
        _unfinishedParts = chain
            .Unfinished.Where(name => name.Last.Index >= chain.BaseLast)
            .Select(name => $"{name}-")
            .Select(prefix => listing.Permanent.Where(each => each.Name.StartsWith(prefix, StringComparison.Ordinal)))
            .Where(static parts => ObjectName.Parse(parts.Last().Name) is BasePartName { BytesOfAll: null })
            .Sum(static parts => parts.Count());
        return _unfinishedParts > before;
    }

    private sealed record Inspection(ChainListing Listing, RestoreChain Chain, ChainProblem? Problem, bool HasUnread);

    // The state that other threads read. Times are readings of the monotonic clock.
    private sealed record Findings
    {
        // When a round last succeeded, and when the problem appeared or disappeared.
        internal TimeSpan At { get; init; }
        internal TimeSpan ChangedAt { get; init; }
        internal TimeSpan? Begun { get; init; }
        internal bool HasRun { get; init; }

        internal bool HasUnread { get; init; }

        internal long Losses { get; init; }

        internal IReadOnlyList<StoredObject> Intact { get; init; } = [];
        internal string? Failure { get; init; }
        internal ChainProblem? Problem { get; init; }
        internal (TimeSpan At, string Why)? Loss { get; init; }
        internal RestorableState? Point { get; init; }
        internal TimeSpan? PendingSince { get; init; }

        // The newest restore point that was ever verified.
        internal LogIndex Highest { get; init; }
        internal DateTimeOffset? Since { get; init; }
        internal ChainStart? Start { get; init; }
        internal bool HasOtherKey { get; init; }
        internal bool CrossesSwitch { get; init; }
        internal TimeSpan? UploadSeenAt { get; init; }
        internal IReadOnlyList<ArchiveException> Damaged { get; init; } = [];
    }
}
