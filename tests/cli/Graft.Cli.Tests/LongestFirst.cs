using Graft.Testing;

[assembly: TestCollectionOrderer(typeof(Graft.Cli.Tests.LongestFirst))]

namespace Graft.Cli.Tests;

/// <summary>Starts the slowest test classes first. One that started last would run alone at the end.</summary>
internal sealed class LongestFirst()
    : NamedFirst(nameof(HealthPredictionTests), nameof(ReleasedDataTests), nameof(FreshHealthTests));
