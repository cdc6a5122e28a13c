using Graft.Consensus;

namespace Graft;

/// <summary>
/// Tracks how far a state has advanced, whether it may be read, and which entries are being applied a second time.
/// </summary>
/// <remarks>Only the <see cref="Applier"/> modifies this.</remarks>
internal sealed class ApplyProgress
{
    // Entries up to this index were already reported to the group. A rebuild reapplies them without reporting them
    // again.
    private LogIndex _reportedThrough;
    private RebuildRequest? _rebuild;

    /// <summary>The last entry applied.</summary>
    internal EntryId Applied { get; set; }

    /// <summary>
    /// The commit index at startup. An earlier process may have applied the entries up to this index, so their digests
    /// are not computed or reported again.
    /// </summary>
    internal LogIndex ReplayedThrough { get; set; }

    /// <summary>The reason that the state must be replaced before it is used again, or null.</summary>
    internal ApplyHaltedException? Wrong { get; set; }

    /// <summary>Whether a rebuild has begun, and <see cref="EndRebuild"/> hasn't been called since.</summary>
    internal bool HasRebuild => _rebuild is not null;

    /// <summary>Whether a rebuild has yet to catch up with the previous state.</summary>
    internal bool IsRebuilding => Unfinished is not null;

    /// <summary>The reason that reads must fail, or null if the state may be read.</summary>
    internal ApplyHaltedException? ReadRefusal => Wrong ?? Unfinished?.Why;

    private RebuildRequest? Unfinished => _rebuild is { } rebuild && Applied.Index < rebuild.Whole ? rebuild : null;

    internal void BeginRebuild(RebuildRequest rebuild)
    {
        _reportedThrough = LogIndex.Max(_reportedThrough, Applied.Index);
        (Applied, _rebuild) = (EntryId.Zero, rebuild);
    }

    internal void EndRebuild() => _rebuild = null;

    /// <summary>Whether an entry follows all those that this process had applied before a rebuild.</summary>
    internal bool IsUnreported(LogIndex entry) => entry > _reportedThrough;

    /// <summary>Whether an entry is replayed neither by a rebuild nor after a restart.</summary>
    internal bool IsNew(LogIndex entry) => entry > ReplayedThrough && IsUnreported(entry);

    /// <summary>Whether the batch must end after an entry, so that a rebuild can identify the failing entry.</summary>
    internal bool IsAppliedAlone(LogIndex entry) =>
        _rebuild is { } rebuild
        && rebuild.Alone != LogIndex.Zero
        && entry.Next >= rebuild.Alone
        && entry <= rebuild.Whole;
}
