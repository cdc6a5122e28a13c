using System.Buffers.Binary;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Operations on a database's freelist. SQLite never reads the contents of its leaves
/// (https://sqlite.org/fileformat2.html#the_freelist).
/// </summary>
internal static class FreePages
{
    private const int PageSize = FixedSettings.PageSize;

    // The offset in the database header. The count of free pages follows.
    private const int FirstTrunkAt = 32;

    // A trunk page holds the next trunk's number, the count of its leaves, and their numbers.
    private const int LeavesAt = 2 * sizeof(uint);
    private const int LeavesMax = (PageSize - LeavesAt) / sizeof(uint);

    /// <summary>Returns whether the database is the same apart from the contents of free pages.</summary>
    internal static bool AreAllThatChanged(IPageChanges changes)
    {
        if (changes.PageCount != changes.Before.PageCount)
        {
            return false;
        }

        Span<byte> before = stackalloc byte[PageSize];
        Span<byte> after = stackalloc byte[PageSize];
        var changed = new HashSet<uint>();
        for (uint page = changes.NextChanged(0); page != 0; page = changes.NextChanged(page))
        {
            changes.Before.Read(page, before);
            changes.Read(page, after);
            if (!before.SequenceEqual(after))
            {
                changed.Add(page);
            }
        }

        if (!changed.Contains(1))
        {
            RemoveLeaves(changes.Before, changed, before);
        }

        return changed.Count == 0;
    }

    /// <summary>Empties the freelist. The pages that were free stay unused until the file is replaced.</summary>
    internal static void Abandon(IPageFile file) => file.Modify(1).Slice(FirstTrunkAt, 2 * sizeof(uint)).Clear();

    private static void RemoveLeaves(IPageSource file, HashSet<uint> pages, Span<byte> buffer)
    {
        file.Read(1, buffer);
        uint trunk = BinaryPrimitives.ReadUInt32BigEndian(buffer[FirstTrunkAt..]);

        // A damaged list may contain a cycle.
        for (uint left = file.PageCount; left > 0 && pages.Count > 0 && trunk > 1 && trunk <= file.PageCount; left--)
        {
            file.Read(trunk, buffer);
            trunk = BinaryPrimitives.ReadUInt32BigEndian(buffer);
            uint leaves = Math.Min(BinaryPrimitives.ReadUInt32BigEndian(buffer[sizeof(uint)..]), LeavesMax);
            for (int leaf = 0; leaf < leaves; leaf++)
            {
                pages.Remove(BinaryPrimitives.ReadUInt32BigEndian(buffer[(LeavesAt + (leaf * sizeof(uint)))..]));
            }
        }
    }
}
