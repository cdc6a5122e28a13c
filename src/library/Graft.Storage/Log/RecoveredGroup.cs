using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The state of one group, as recovered from the log.</summary>
/// <param name="Id">The group.</param>
/// <param name="HardState">The term, vote and commit index.</param>
/// <param name="Start">The start of the group's log.</param>
/// <param name="Log">The terms of the group's entries.</param>
/// <param name="Memberships">The encoded configurations in the group's log, in index order.</param>
/// <param name="Lost">Set if the group lost entries that may have been acknowledged.</param>
public sealed record RecoveredGroup(
    GroupId Id,
    HardState HardState,
    LogStart Start,
    ImmutableArray<TermRun> Log,
    ImmutableArray<(LogIndex Index, ReadOnlyMemory<byte> Membership)> Memberships,
    LostEntries? Lost
)
{
    /// <summary>The approximate sizes of the group's entries.</summary>
    public ImmutableArray<SizedRun> Sizes { get; init; } = [];

    internal TermHistory History { get; init; } = TermHistory.Empty;

    /// <summary>The last entry.</summary>
    public EntryId Last => Log.IsEmpty ? Start.At : new EntryId(Log[^1].Term, Log[^1].Last);

    /// <summary>
    /// Estimates the total size of a range of entries, in bytes. The result is positive if the range contains any
    /// entries.
    /// </summary>
    /// <param name="above">The index before the range.</param>
    /// <param name="through">The last index of the range.</param>
    public long BytesBetween(LogIndex above, LogIndex through)
    {
        double bytes = 0;
        foreach (SizedRun run in Sizes)
        {
            ulong before = Math.Max(run.First.Value - 1, above.Value);
            ulong last = Math.Min(run.Last.Value, through.Value);
            bytes += last > before ? (last - before) * run.MeanBytes : 0;
        }

        return (long)Math.Ceiling(bytes);
    }
}
