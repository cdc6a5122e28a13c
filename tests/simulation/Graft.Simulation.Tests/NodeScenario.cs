using Graft.Simulation.Nodes;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>Runs seeds of whole nodes until certain events have occurred.</summary>
internal static class NodeScenario
{
    /// <summary>Asserts that some seed produces all the marks, and that it and the seeds before it pass.</summary>
    internal static void AssertPasses(ulong first, Func<NodeRunSettings> settings, params string[] marks) =>
        SeedSearch.Until(first, seed =>
        {
            NodeSeedReport report = NodeWorld.Run(seed, settings());
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            return marks.All(report.Marks.ContainsKey);
        });
}
