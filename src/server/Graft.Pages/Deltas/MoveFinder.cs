namespace Graft.Pages;

/// <summary>Finds changed bytes of a page that its previous contents have at another offset.</summary>
/// <remarks>
/// An insert into a B-tree page shifts the array of cell pointers, and a defragmentation moves the cells
/// (https://sqlite.org/fileformat2.html#b_tree_pages). Such moves are half of the changed bytes when a table has
/// indexes.
/// </remarks>
internal struct MoveFinder
{
    /// <summary>The shortest move. A copy then saves more than its own header and that of the next range.</summary>
    internal const int LengthMin = 16;

    private const int ProbeBytes = 8;

    // Each miss scans the whole page, so their number is limited.
    private const int MissesPerPage = 32;

    private int _missesLeft;

    /// <summary>Starts a page. The search is pointless if the page had no previous contents.</summary>
    internal void BeginPage(bool hadContents) => _missesLeft = hadContents ? MissesPerPage : 0;

    /// <summary>Finds no more moves in the current page.</summary>
    internal void EndPage() => _missesLeft = 0;

    /// <summary>Looks for the first move in a changed range.</summary>
    /// <returns>
    /// The move's position in the range and in the page. Without a move, the range's end and length zero.
    /// </returns>
    internal (int At, int Source, int Length) Find(ReadOnlySpan<byte> before, ReadOnlySpan<byte> changed)
    {
        // The step doubles, so that a long range of new bytes costs only a few probes.
        for (int at = 0, step = ProbeBytes; _missesLeft > 0 && at + LengthMin <= changed.Length; at += step, step *= 2)
        {
            int source = before.IndexOf(changed.Slice(at, ProbeBytes));
            if (source >= 0)
            {
                int back = 0;
                while (back < Math.Min(at, source) && before[source - back - 1] == changed[at - back - 1])
                {
                    back++;
                }

                int length = back + before[source..].CommonPrefixLength(changed[at..]);
                if (length >= LengthMin)
                {
                    return (at - back, source - back, length);
                }
            }

            _missesLeft--;
        }

        return (changed.Length, 0, 0);
    }
}
