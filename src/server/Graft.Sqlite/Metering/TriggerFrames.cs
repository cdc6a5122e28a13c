namespace Graft.Sqlite;

/// <summary>
/// An upper bound on the values that a statement's triggers hold, by nesting depth (docs/internals/sqlite.md, C2).
/// </summary>
/// <param name="wordsByDepth">
/// For each depth from 1, the size in words (<see cref="SqlCost.Words"/>) of all frames up to that depth, including the
/// statement itself.
/// </param>
/// <param name="isComplete">Whether the list covers every depth that the triggers can reach.</param>
/// <param name="distinctWords">The total size in words of one frame per trigger.</param>
internal sealed class TriggerFrames(IReadOnlyList<long> wordsByDepth, bool isComplete, long distinctWords)
{
    /// <summary>The trigger depth limit of every connection, unless it is lowered for a statement.</summary>
    internal const int DepthMax = 1_000;

    /// <summary>
    /// The value length limit is chosen so that up to this many frames of each trigger fit in memory.
    /// </summary>
    internal const int ReservedFrames = 4;

    // An estimate that covers a register (struct Mem in SQLite's vdbeInt.h) and a share of the frame's header.
    private const int RegisterBytes = 64;

    /// <summary>
    /// The total size in words of all frames; <see cref="long.MaxValue"/> if the triggers can be nested further.
    /// </summary>
    internal long TotalWords => isComplete ? wordsByDepth[^1] : long.MaxValue;

    /// <summary>The words that the value length limit must allow for, in addition to the statement's own.</summary>
    internal long ReservedWords => ReservedFrames * distinctWords;

    /// <summary>Returns the greatest nesting depth at which the frames fit within a statement's memory limit.</summary>
    /// <param name="valueBytes">The value length limit.</param>
    internal int DepthFor(int valueBytes)
    {
        long words = EntryMeter.MemoryBytes / Math.Max(1, valueBytes);
        if (TotalWords <= words)
        {
            return DepthMax;
        }

        int depth = 1;
        while (depth < wordsByDepth.Count && wordsByDepth[depth] <= words)
        {
            depth++;
        }

        return depth;
    }

    /// <summary>
    /// Returns the total words that the frames entered by a statement may have without a depth restriction.
    /// </summary>
    /// <param name="valueBytes">The value length limit.</param>
    internal static long UnrestrictedWords(int valueBytes) => EntryMeter.MemoryBytes / 2 / Math.Max(1, valueBytes);

    /// <summary>
    /// Returns the number of steps that a statement may take without a depth restriction. A step creates one value or
    /// one frame, so these steps allocate at most half of a statement's memory limit.
    /// </summary>
    /// <param name="valueBytes">The value length limit.</param>
    internal long UnrestrictedSteps(int valueBytes) =>
        EntryMeter.MemoryBytes / 2 / Math.Max(valueBytes, distinctWords * RegisterBytes);
}
