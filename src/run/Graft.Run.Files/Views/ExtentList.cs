using System.Runtime.InteropServices;

namespace Graft.Run.Files;

/// <summary>Operations on an entry's extents, which are ordered by block and don't overlap.</summary>
internal static class ExtentList
{
    /// <summary>Returns the position of the first extent that ends after a block, or else the count.</summary>
    internal static int Search(ReadOnlySpan<Extent> extents, uint block)
    {
        (int low, int high) = (0, extents.Length);
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            (low, high) = extents[middle].End <= block ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Returns the heap page of a block, or zero if the block isn't stored.</summary>
    internal static uint PageOf(ReadOnlySpan<Extent> extents, uint block) =>
        Search(extents, block) is var at && at < extents.Length && extents[at].Block <= block
            ? extents[at].Page + (block - extents[at].Block)
            : 0;

    /// <summary>Adds blocks that the list doesn't have.</summary>
    internal static void Insert(List<Extent> extents, Extent added) =>
        InsertAt(extents, Search(CollectionsMarshal.AsSpan(extents), added.Block), added);

    /// <summary>Adds blocks at the end, whatever their order.</summary>
    internal static void Append(List<Extent> extents, Extent added) => InsertAt(extents, extents.Count, added);

    /// <summary>Overlays one list on another, in linear time.</summary>
    /// <param name="old">The extents whose blocks are kept unless the patch has them.</param>
    /// <param name="patch">The extents that take precedence.</param>
    /// <param name="blocks">The position from which blocks of both lists are dropped.</param>
    /// <param name="free">Receives the extents that the result doesn't use.</param>
    internal static Extent[] Overlay(
        ReadOnlySpan<Extent> old,
        ReadOnlySpan<Extent> patch,
        uint blocks,
        Action<Extent> free
    )
    {
        List<Extent> result = [];
        (int next, uint done) = (0, 0);
        foreach (Extent added in patch)
        {
            PassOld(old, added.Block, Keep);
            PassOld(old, added.End, free);
            Keep(added);
        }

        PassOld(old, uint.MaxValue, Keep);
        return [.. result];

        // Visits the old blocks between the previous end and the given one.
        void PassOld(ReadOnlySpan<Extent> extents, uint end, Action<Extent> visit)
        {
            while (done < end && next < extents.Length && extents[next].Block < end)
            {
                Extent part = extents[next].Slice(done, end);
                visit(part);
                next += part.End == extents[next].End ? 1 : 0;
                done = part.End;
            }

            done = end;
        }

        void Keep(Extent extent)
        {
            if (extent.Block < blocks)
            {
                Append(result, extent.Slice(0, blocks));
            }

            if (extent.End > blocks)
            {
                free(extent.Slice(blocks, uint.MaxValue));
            }
        }
    }

    private static void InsertAt(List<Extent> extents, int at, Extent added)
    {
        if (
            at > 0
            && extents[at - 1] is var before
            && before.End == added.Block
            && before.Page + before.Count == added.Page
        )
        {
            extents[at - 1] = before with { Count = before.Count + added.Count };
        }
        else
        {
            extents.Insert(at, added);
        }
    }
}
