using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The reason why the newest writes can't be restored.</summary>
/// <param name="Kind">The category, which determines the repair.</param>
/// <param name="Why">A description of the problem and the remedy.</param>
internal sealed record ChainProblem(ChainProblemKind Kind, string Why)
{
    /// <summary>The skip markers that are missing or unreadable, and that the log confirms.</summary>
    internal IReadOnlyList<SkipName> Markers { get; init; } = [];

    /// <summary>The corrupt tails that make a restore fail although other objects contain all writes.</summary>
    internal IReadOnlyList<string> ObsoleteTails { get; init; } = [];

    /// <summary>Whether another base snapshot would change nothing.</summary>
    internal bool IsSnapshotUseless { get; init; }

    /// <summary>How long verification has kept finding a problem.</summary>
    internal TimeSpan Duration { get; init; }

    /// <summary>Finds a reason why a complete chain can't be restored with the current key and library.</summary>
    internal static ChainProblem? FindIn(RestoreChain chain, ChainListing listing, CheckedObjects checks, ClusterId id)
    {
        CheckedObject[] read = [.. chain.Data.Select(checks.Find).OfType<CheckedObject>()];

        // Archives of 0.2.0 have no markers with a command, so require one only if it rules out the base snapshot.
        SkipName[] logged =
        [
            .. from skip in read.SelectMany(static each => each.Skipped)
            let name = new SkipName(id, chain.History.Group, chain.History.Epoch, skip.Entry)
            from marker in (SkipName[])[name, name with { Command = skip.Command }]
            select marker,
        ];

        // A restore ignores an unreadable marker that its base snapshot covers.
        SkipName[] markers =
        [
            .. logged
                .Where(name => name.Command is null || name.Invalidates(chain.BaseLast))
                .Where(name => listing.Find(name.ToString()) is null)
                .Concat(
                    listing
                        .Permanent.Where(each => checks.Find(each.Name) is { Error: not null })
                        .Select(static each => ObjectName.Parse(each.Name))
                        .OfType<SkipName>()
                        .Where(marker => marker.Index > chain.BaseLast)
                ),
        ];

        // Writing any other marker again would make it authentic, and restores would then omit a write.
        SkipName[] confirmed = Array.FindAll(markers, marker => logged.Contains(marker));
        ChainProblem? problem =
            Array.Find(read, static each => each.HasOtherKey) is { } locked
                ? new(ChainProblemKind.Outdated, OfKey(locked))
            : read.Any(each => each.LibraryChange > chain.BaseLast)
                ? new(
                    ChainProblemKind.Outdated,
                    "The cluster has switched to another SQLite library, and the archive has no base snapshot from "
                        + "after the switch yet. The leader uploads one automatically."
                )
            : confirmed is [var missing, ..]
                ? new(
                    ChainProblemKind.Lost,
                    $"The skip marker {missing} is missing or unreadable. The leader writes it again automatically."
                )
            : markers is [var stray, ..]
                ? new(
                    ChainProblemKind.Gap,
                    $"The skip marker {stray} is unreadable, and the log doesn't confirm it. {GroupListing.StrayAdvice}"
                )
                {
                    IsSnapshotUseless = stray.Index > chain.Last,
                }
            : null;
        return problem is null ? null : problem with { Markers = confirmed };
    }

    /// <summary>Finds an object whose name claims an entry that the cluster hasn't committed.</summary>
    /// <remarks>Only the leader checks, because a follower may lag. Graft never deletes such an object.</remarks>
    internal static async Task<ChainProblem?> FindStrayAsync(
        ChainListing listing,
        IArchivedGroup group,
        CancellationToken cancellation
    )
    {
        if (!group.IsLeader || listing.Permanent.Count == 0)
        {
            return null;
        }

        (string name, LogIndex last) = listing
            .Permanent.Select(static each => (each.Name, Last: LastOf(each.Name)))
            .MaxBy(static each => each.Last);
        return last <= await CopyCheck.FindCommittedAsync(group, last, cancellation)
            ? null
            : new(
                ChainProblemKind.Gap,
                $"A restore of the newest point would fail, because {name} refers to entry {last.Value}, which this "
                    + "cluster hasn't written. Move that object out of the archive, and check that no copy of this "
                    + "cluster uses the same archive."
            )
            {
                IsSnapshotUseless = true,
            };

        static LogIndex LastOf(string name) =>
            ObjectName.Parse(name) switch
            {
                LogName log => log.Last,
                BasePartName part => part.Base.Last.Index,
                SkipName skip => skip.Command ?? skip.Index,
                HeartbeatName heartbeat => heartbeat.Index,
                _ => default,
            };
    }

    /// <summary>Describes why the chain ends before a committed write.</summary>
    internal static ChainProblem OfMissing(
        ChainProblemKind kind,
        RestoreChain chain,
        ChainListing listing,
        CheckedObjects checks,
        string location
    )
    {
        string state = chain.Range is null
            ? $"Nothing can be restored from {location}."
            : $"Writes after entry {chain.Last.Value} can't be restored from {location}.";
        CheckedObject[] unreadable =
        [
            .. listing
                .Tails.Concat(listing.Permanent)
                .Select(each => checks.Find(each.Name))
                .OfType<CheckedObject>()
                .Where(each => each.HasOtherKey || (each.IsDamaged && MayExtend(chain, each.Listed.Name))),
        ];
        string cause =
            unreadable is [.., { HasOtherKey: true } locked] ? OfKey(locked)
            : unreadable is [.., var damaged] ? $"{damaged.Error!.Message} The leader repairs this automatically."
            : chain.IsBroken ? "A base snapshot or a part of the log is missing. The leader repairs this automatically."
            : "This node doesn't find the leader's uploads there. Check that all nodes use the same shared directory "
                + "or bucket, and that nothing deletes or discards objects.";
        return new(kind, $"{state} {cause}");
    }

    /// <summary>Whether an object may have entries after the chain's end. Damage to others isn't the cause.</summary>
    internal static bool MayExtend(RestoreChain chain, string name) =>
        ObjectName.Parse(name) switch
        {
            LogName log => log.Last > chain.Last,
            BasePartName part => part.Base.Last.Index > chain.Last,
            TailName tail => !(tail.Time < chain.FindUntil()),
            _ => false,
        };

    /// <summary>Describes an object that the current key can't decrypt.</summary>
    internal static string OfKey(CheckedObject locked) =>
        $"{locked.Listed.Name} doesn't match this node's current encryption key. Start all nodes with the same "
        + "--archive-key. After a key change, the leader uploads a new base snapshot automatically.";
}

/// <summary>The categories of <see cref="ChainProblem"/>.</summary>
internal enum ChainProblemKind
{
    /// <summary>Committed writes haven't arrived. Their upload may still be in progress.</summary>
    Late,

    /// <summary>Later entries have arrived, but a base snapshot or earlier entries haven't.</summary>
    Gap,

    /// <summary>Objects that were verified are now missing or corrupt.</summary>
    Lost,

    /// <summary>The chain needs a previous key or SQLite library. Only a new base snapshot helps.</summary>
    Outdated,
}
