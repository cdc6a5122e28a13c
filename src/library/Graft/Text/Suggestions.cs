namespace Graft;

/// <summary>Computes "did you mean" suggestions.</summary>
internal static class Suggestions
{
    /// <summary>Returns up to three of the closest known names, best first.</summary>
    internal static string[] For(string typed, IEnumerable<string> known) =>
        [
            .. known
                .Distinct(StringComparer.Ordinal)
                .Select(name =>
                    (
                        Name: name,
                        Distance: name.StartsWith(typed, StringComparison.OrdinalIgnoreCase)
                            ? 0
                            : DistanceOf(typed, name)
                    )
                )
                .Where(each => each.Distance <= Math.Max(1, typed.Length / 3))
                .OrderBy(each => each.Distance)
                .ThenBy(each => each.Name, StringComparer.Ordinal)
                .Take(3)
                .Select(each => each.Name),
        ];

    // The edit distance, counting insertions, deletions, substitutions and adjacent transpositions.
    private static int DistanceOf(string first, string second)
    {
        int[,] cost = new int[first.Length + 1, second.Length + 1];
        for (int i = 0; i <= first.Length; i++)
        {
            for (int j = 0; j <= second.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    cost[i, j] = i + j;
                    continue;
                }

                cost[i, j] = Math.Min(
                    Math.Min(cost[i - 1, j], cost[i, j - 1]) + 1,
                    cost[i - 1, j - 1] + (Matches(i - 1, j - 1) ? 0 : 1)
                );
                if (i > 1 && j > 1 && Matches(i - 1, j - 2) && Matches(i - 2, j - 1))
                {
                    cost[i, j] = Math.Min(cost[i, j], cost[i - 2, j - 2] + 1);
                }
            }
        }

        return cost[first.Length, second.Length];

        bool Matches(int i, int j) => char.ToLowerInvariant(first[i]) == char.ToLowerInvariant(second[j]);
    }
}
