using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A contiguous range of one group's entries, and the object that contains them.</summary>
/// <param name="Object">The name of a sealed segment or a tail (a temporary object with the newest entries).</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Time">The latest timestamp among the entries.</param>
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
    /// Whether the object is a sealed segment, the permanent form of archived entries. Otherwise the object is a tail,
    /// which is deleted once sealed segments contain the same entries.
    /// </summary>
    internal bool IsSealed => Object is LogName;
}
