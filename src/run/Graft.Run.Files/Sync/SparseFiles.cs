namespace Graft.Run.Files;

/// <summary>Lets comparisons and copies take time in proportion to a file's data, rather than its length.</summary>
internal static class SparseFiles
{
    /// <summary>Returns the first block, from an aligned offset, in which a file and its replica may differ.</summary>
    /// <returns>The block's offset, which may be beyond the end of both.</returns>
    internal static long SkipHoles(this ILocalFile file, ITreeContent? replica, long offset)
    {
        long stored = replica?.FindData(offset) ?? long.MaxValue;
        return stored == offset
            ? offset
            : Math.Max(offset, Math.Min(stored, file.FindData(offset)) / TreeBatch.BlockBytes * TreeBatch.BlockBytes);
    }

    /// <summary>Returns the number of bytes between two offsets that aren't in a hole.</summary>
    internal static long CountData(this ILocalFile file, long from, long to)
    {
        long count = 0;
        while (from < to && (from = file.FindData(from)) < to)
        {
            // The writer may have punched a hole between the two calls.
            long end = Math.Clamp(file.FindHole(from), from + 1, to);
            (count, from) = (count + end - from, end);
        }

        return count;
    }
}
