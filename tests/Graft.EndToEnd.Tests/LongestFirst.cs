using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(Graft.EndToEnd.Tests.LongestFirst))]

namespace Graft.EndToEnd.Tests;

/// <summary>Starts the slowest test classes first. One that started last would run alone at the end.</summary>
internal sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Longest =
    [
        nameof(PackageTests),
        nameof(ReleasedNodesTests),
        nameof(SessionTests),
        nameof(Busy),
        nameof(PodTests),
        nameof(PageTests),
        nameof(TutorialTests),
        nameof(EmergencyTests),
        nameof(LostClusterTests),
        nameof(Programs.DatabaseFileTests),
        nameof(SecurityTests),
    ];

    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(
        IReadOnlyCollection<TTestCollection> testCollections
    )
        where TTestCollection : ITestCollection =>
        [.. testCollections.OrderBy(static each => PlaceOf(each.TestCollectionDisplayName))];

    private static int PlaceOf(string collection) =>
        Array.FindIndex(Longest, name => collection.Contains(name, StringComparison.Ordinal)) is >= 0 and int place
            ? place
            : Longest.Length;
}
