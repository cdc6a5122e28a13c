namespace Graft.Run.Files;

/// <summary>Consecutive blocks of an entry that are stored in consecutive pages of the heap.</summary>
/// <param name="Block">The position of the first block in the entry, from zero.</param>
/// <param name="Page">The heap page of the first block, from one.</param>
/// <param name="Count">The number of blocks.</param>
internal readonly record struct Extent(uint Block, uint Page, uint Count)
{
    /// <summary>The position after the last block.</summary>
    internal uint End => Block + Count;

    /// <summary>Returns the part between two positions, which must overlap or touch the extent.</summary>
    internal Extent Slice(uint start, uint end)
    {
        (start, end) = (Math.Max(start, Block), Math.Min(end, End));
        return new Extent(start, Page + (start - Block), end - start);
    }
}
