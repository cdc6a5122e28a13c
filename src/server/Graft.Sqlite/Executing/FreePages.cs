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
            changed.ExceptWith(ReadLeaves(changes.Before).TakeWhile(_ => changed.Count > 0));
        }

        return changed.Count == 0;
    }

    /// <summary>Returns whether two databases are the same apart from the contents of free pages.</summary>
    internal static bool AreAllThatDiffer(IPageSource one, IPageSource other)
    {
        if (one.PageCount != other.PageCount)
        {
            return false;
        }

        // A checksum is the sum of the pages' hashes.
        byte[] buffer = new byte[PageSize];
        ulong difference = unchecked(one.Checksum - other.Checksum);
        foreach (uint page in ReadLeaves(one).Where(page => page > 1 && page <= one.PageCount))
        {
            difference = unchecked(difference - one.Read(page, buffer) + other.Read(page, buffer));
            if (difference == 0)
            {
                break;
            }
        }

        return difference == 0;
    }

    /// <summary>Returns the size of the pages that aren't on the freelist.</summary>
    internal static long UsedBytes(IPageSource file)
    {
        Span<byte> first = stackalloc byte[PageSize];
        file.Read(1, first);
        long free = BinaryPrimitives.ReadUInt32BigEndian(first[(FirstTrunkAt + sizeof(uint))..]);
        return (file.PageCount - free) * PageSize;
    }

    /// <summary>Empties the freelist. The pages that were free stay unused until the file is replaced.</summary>
    internal static void Abandon(IPageFile file) => file.Modify(1).Slice(FirstTrunkAt, 2 * sizeof(uint)).Clear();

    private static IEnumerable<uint> ReadLeaves(IPageSource file)
    {
        byte[] buffer = new byte[PageSize];
        file.Read(1, buffer);
        uint trunk = NumberAt(FirstTrunkAt);

        // A damaged list may contain a cycle.
        for (uint left = file.PageCount; left > 0 && trunk > 1 && trunk <= file.PageCount; left--)
        {
            file.Read(trunk, buffer);
            trunk = NumberAt(0);
            uint leaves = Math.Min(NumberAt(sizeof(uint)), LeavesMax);
            for (int leaf = 0; leaf < leaves; leaf++)
            {
                yield return NumberAt(LeavesAt + (leaf * sizeof(uint)));
            }
        }

        uint NumberAt(int offset) => BinaryPrimitives.ReadUInt32BigEndian(buffer.AsSpan(offset));
    }
}
