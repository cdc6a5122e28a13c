namespace Graft.Pages;

/// <summary>The part of the journal that is both durable and needed. Any damage within it is corruption.</summary>
/// <param name="FirstSegment">The oldest segment that has not been folded.</param>
/// <param name="LastSegment">The segment of the last durable commit.</param>
/// <param name="LastLength">The offset of that commit's end in its segment.</param>
internal readonly record struct JournalExtent(uint FirstSegment, uint LastSegment, long LastLength)
{
    /// <summary>Returns whether the extent includes the byte at an offset of a segment.</summary>
    internal bool Includes(uint segment, long offset) =>
        segment < LastSegment || (segment == LastSegment && offset < LastLength);
}
