namespace Graft.Testing;

/// <summary>Finds a seed whose simulation reaches the scenario that a test is about.</summary>
/// <remarks>
/// Any change to the product's timers or disk calls changes a seed's schedule, so no single seed keeps reaching a
/// scenario. Regression tests still use their exact seeds.
/// </remarks>
internal static class SeedSearch
{
    private const int SeedsMax = 20;

    /// <summary>Runs consecutive seeds until one reaches the scenario, and fails if none does.</summary>
    /// <param name="first">The first seed. A seed that reaches the scenario keeps the test fast.</param>
    /// <param name="run">Runs a seed, asserts that it passes, and returns whether it reached the scenario.</param>
    internal static void Until(ulong first, Func<ulong, bool> run)
    {
        for (ulong seed = first; seed < first + SeedsMax; seed++)
        {
            if (run(seed))
            {
                return;
            }
        }

        Assert.Fail($"None of the {SeedsMax} seeds from {first} reached the scenario.");
    }
}
