using Graft.Testing;

[assembly: TestCollectionOrderer(typeof(Graft.EndToEnd.Tests.LongestFirst))]

namespace Graft.EndToEnd.Tests;

/// <summary>Starts the slowest test classes first. One that started last would run alone at the end.</summary>
/// <remarks><see cref="Busy"/> follows the classes that compare exact output, which an election could change.</remarks>
internal sealed class LongestFirst()
    : NamedFirst(
        nameof(NuGetPackageTests),
        nameof(ReleasedNodesTests),
        nameof(Programs.RunUpgradeTests),
        nameof(SessionTests),
        nameof(EmergencyTests),
        nameof(LostClusterTests),
        nameof(ProductionGuideTests),
        nameof(PageTests),
        nameof(TutorialTests),
        nameof(Programs.ShrinkingTests),
        nameof(Programs.HealthTests),
        nameof(Programs.DatabaseFileTests),
        nameof(SecurityTests),
        nameof(ChartTests),
        nameof(PodTests),
        nameof(Busy),
        nameof(BucketTests),
        nameof(MigrationToolTests)
    );
