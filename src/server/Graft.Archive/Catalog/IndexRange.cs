using Graft.Consensus;

namespace Graft.Archive;

/// <summary>An inclusive range of log indexes.</summary>
internal readonly record struct IndexRange(LogIndex First, LogIndex Last)
{
    internal bool Contains(LogIndex index) => index >= First && index <= Last;

    /// <summary>Merges ranges that overlap or are adjacent.</summary>
    internal static List<IndexRange> Join(IEnumerable<IndexRange> ranges)
    {
        var joined = new List<IndexRange>();
        foreach (IndexRange range in ranges.OrderBy(static each => each.First))
        {
            if (joined.Count > 0 && range.First <= joined[^1].Last.Next)
            {
                joined[^1] = joined[^1] with { Last = LogIndex.Max(joined[^1].Last, range.Last) };
            }
            else
            {
                joined.Add(range);
            }
        }

        return joined;
    }

    /// <summary>Returns the parts of this range that none of the others cover.</summary>
    /// <param name="others">Sorted, merged ranges, as returned by <see cref="Join"/>.</param>
    internal List<IndexRange> Without(IEnumerable<IndexRange> others)
    {
        var left = new List<IndexRange>();
        LogIndex next = First;
        foreach (IndexRange other in others)
        {
            if (other.Last < First || other.First > Last)
            {
                continue;
            }

            if (other.First > next)
            {
                left.Add(new(next, other.First.Previous));
            }

            next = other.Last.Next;
        }

        if (next <= Last)
        {
            left.Add(new(next, Last));
        }

        return left;
    }
}
