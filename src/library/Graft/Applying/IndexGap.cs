using Graft.Consensus;

namespace Graft;

/// <summary>
/// The gap that recovery from a lost quorum leaves in a log's indexes (docs/internals/recovery.md, "The gap in log
/// indexes").
/// </summary>
/// <remarks>
/// The lost entries had indexes after the last surviving one, and clients may still hold those indexes, as session IDs
/// or for read-your-writes. They are therefore never reused. The state records the gap as two marks in its
/// <see cref="SkippedEntrySet"/>, which every version can read: the gap's first index and its end. Only the end mark is
/// a multiple of <see cref="Stride"/>.
/// </remarks>
internal static class IndexGap
{
    /// <summary>
    /// The log continues at the next multiple of this value, which exceeds any possible lag of a surviving node.
    /// </summary>
    internal const ulong Stride = 1_000_000_000_000;

    /// <summary>Returns the index at which a log with the given last entry continues.</summary>
    internal static LogIndex EndAfter(LogIndex last) => new(((last.Value / Stride) + 1) * Stride);

    /// <summary>Whether an index lies in a gap, meaning that any entry with that index was lost.</summary>
    internal static bool Holds(SkippedEntrySet marks, LogIndex index)
    {
        LogIndex end = EndAfter(index);
        if (index.Value % Stride == 0 || !marks.Contains(end))
        {
            return false;
        }

        // A gap contains no entries, so no other mark lies between the gap's two marks.
        return marks.LastUpTo(end.Previous) <= index;
    }
}
