namespace Graft.Testing;

/// <summary>
/// Distinguishes <c>./test</c> from <c>./test --all</c> and <c>./test --long</c>, which set <c>GRAFT_TEST_TIER</c> to
/// <c>all</c> and <c>long</c>.
/// </summary>
/// <remarks>
/// The default tier leaves out every test that has <c>[Trait("Tier", "All")]</c>, and <c>--all</c> every test that
/// also has <c>[Trait("Tier", "Long")]</c>, unless a filter selects it.
/// <c>GRAFT_TEST_SIZE=quick</c> selects the default tier's sizes in any tier.
/// </remarks>
internal static class TestTier
{
    private static readonly string? Name = Environment.GetEnvironmentVariable("GRAFT_TEST_TIER");
    private static readonly bool IsQuick = Environment.GetEnvironmentVariable("GRAFT_TEST_SIZE") == "quick";

    /// <summary>Whether this run is <c>./test --all</c> or <c>./test --long</c>.</summary>
    internal static bool IsAll => Name is "all" or "long";

    /// <summary>Chooses the size of a seed loop or sweep.</summary>
    /// <param name="quick">The size in the default tier.</param>
    /// <param name="all">The size under <c>./test --all</c> and <c>./test --long</c>.</param>
    internal static T Size<T>(T quick, T all) => Size(quick, all, soak: all);

    /// <summary>Chooses the size of a seed loop or sweep whose full size is too expensive for CI.</summary>
    /// <param name="quick">The size in the default tier.</param>
    /// <param name="all">The size under <c>./test --all</c>.</param>
    /// <param name="soak">The size under <c>./test --long</c>.</param>
    internal static T Size<T>(T quick, T all, T soak) =>
        Name switch
        {
            "long" when !IsQuick => soak,
            "all" when !IsQuick => all,
            _ => quick,
        };

    /// <summary>The seeds from 1 up to the tier's count, as the rows of a theory.</summary>
    internal static TheoryData<ulong> Seeds(int quick, int all, int? soak = null) =>
        [.. Enumerable.Range(1, Size(quick, all, soak ?? all)).Select(static seed => (ulong)seed)];
}
