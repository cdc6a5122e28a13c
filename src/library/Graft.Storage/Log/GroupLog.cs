using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The log's in-memory state for one group.</summary>
internal sealed class GroupLog(GroupId id, EntryIndexPool pool)
{
    internal GroupId Id => id;

    internal HardState HardState { get; set; }

    internal LogStart Start { get; set; } = LogStart.Zero;

    internal EntryId Last { get; set; }

    internal LostEntries? Lost { get; set; }

    internal TermHistory History { get; set; } = TermHistory.Empty;

    /// <summary>
    /// The sequence number of the last record before the group was created. Older records with the same group ID belong
    /// to an earlier incarnation of the group.
    /// </summary>
    internal ulong Born { get; set; }

    internal ulong TouchedBy { get; set; }

    internal ulong TouchedBefore { get; set; }

    /// <summary>
    /// Whether the previous batch modified the group and the current one hasn't, so that the current batch must repeat
    /// the group's row (<see cref="GroupRow"/>).
    /// </summary>
    internal bool IsRowDue { get; set; }

    /// <summary>The term of each entry.</summary>
    internal IntervalMap Terms { get; } = new();

    internal EntryIndex Index { get; } = new(pool);

    internal GroupRow Row => new(id, HardState, Start.At, Last, Lost, TouchedBy, TouchedBefore, Born);

    /// <summary>
    /// Returns the ID of the entry at <paramref name="index"/>, which may be the log's start. The entry's term must be
    /// known.
    /// </summary>
    internal EntryId EntryAt(LogIndex index)
    {
        if (index == Start.At.Index)
        {
            return Start.At;
        }

        bool isKnown = Terms.TryFind(index.Value, out ulong term);
        Invariant.Check(isKnown, index, Last);
        return new EntryId(new Term(term), index);
    }

    internal void Append(EntryId entry, ulong segment, long offset)
    {
        Terms.Set(entry.Index.Value, entry.Term.Value);
        Index.Set(entry.Index.Value, segment, offset);
        Last = entry;
    }

    /// <summary>Removes the entries above an index. The term of the new last entry must be known.</summary>
    internal void TruncateAfter(LogIndex index)
    {
        if (index < Last.Index)
        {
            Last = EntryAt(index);
            Terms.RemoveAbove(index.Value);
            if (!Planted.IndexNotTruncated)
            {
                Index.RemoveAbove(index.Value);
            }
        }
    }

    internal void CompactTo(LogStart start, bool isReset)
    {
        if (isReset || start.At.Index >= Last.Index)
        {
            Terms.Clear();
            Index.Clear();
            Last = start.At;
        }
        else
        {
            Terms.RemoveThrough(start.At.Index.Value);
            Index.RemoveThrough(start.At.Index.Value);
        }

        Start = start;
    }
}
