namespace Graft.Sqlite;

/// <summary>Estimates the memory that .NET's backtracking engine needs for a pattern.</summary>
/// <remarks>
/// The engine saves state for every iteration of a group, including required iterations that match nothing. The match
/// timeout doesn't bound this memory, because the engine doesn't check the timeout while advancing without
/// backtracking.
/// </remarks>
internal static class RegexMemory
{
    // Each byte of a repeated group saves at most a few integers, so this limit amounts to a few hundred megabytes.
    private const long SavedStatesMax = 1 << 24;

    /// <summary>The longest input, in characters, for which the memory is bounded; −1 if there is none.</summary>
    internal static long LongestInput(ReadOnlySpan<byte> pattern)
    {
        int firstGroupEnd = pattern.IndexOf((byte)')');
        bool repeatsGroup = false;
        long states = pattern.Length;
        for (int at = firstGroupEnd + 1; firstGroupEnd >= 0 && at < pattern.Length; at++)
        {
            if (pattern[at] is (byte)'*' or (byte)'+' or (byte)'{' && !EndsWithOneCharacter(pattern[..at]))
            {
                repeatsGroup = true;
                states = Math.Min(SavedStatesMax + 1, states * (pattern[at] == '{' ? Minimum(pattern[(at + 1)..]) : 1));
            }
        }

        return repeatsGroup ? (SavedStatesMax / states) - 1 : long.MaxValue;
    }

    // A loop over a single character saves only one state, regardless of the iteration count. Returns false when in
    // doubt.
    private static bool EndsWithOneCharacter(ReadOnlySpan<byte> before) =>
        before[^1] is (byte)']' or (byte)'.'
        || (char.IsAsciiLetter((char)before[^1]) && (before[^2] != '\\' || "dDsSwW"u8.Contains(before[^1])));

    private static long Minimum(ReadOnlySpan<byte> quantifier)
    {
        long count = 0;
        for (int at = 0; at < quantifier.Length && char.IsAsciiDigit((char)quantifier[at]); at++)
        {
            count = Math.Min(int.MaxValue, (count * 10) + quantifier[at] - '0');
        }

        return Math.Max(1, count);
    }
}
