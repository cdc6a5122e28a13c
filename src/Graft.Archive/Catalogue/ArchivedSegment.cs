using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A contiguous range of one group's entries, and the object that contains them.</summary>
/// <param name="Object">A sealed segment or a tail.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Time">The latest timestamp of its entries.</param>
/// <param name="Bytes">The object's size.</param>
internal sealed record ArchivedSegment(
    ObjectName Object,
    LogIndex First,
    LogIndex Last,
    DateTimeOffset Time,
    long Bytes
)
{
    /// <summary>
    /// Whether the object is a sealed segment. A tail is temporary and is deleted once its entries are sealed.
    /// </summary>
    internal bool IsSealed => Object is LogName;
}
