using System.Reflection;
using Graft.Client;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>Checks that every planted bug is used. An unused one would silently test nothing.</summary>
public sealed class PlantedTests
{
    public static TheoryData<string> Projects => ["Graft", "Graft.Network", "Graft.Client", "Graft.Sqlite"];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Each_planted_bug_above_the_core_changes_some_line_and_each_line_has_its_bug(string project)
    {
        Assembly[] assemblies =
        [
            typeof(GraftNode).Assembly,
            typeof(NodeAddress).Assembly,
            typeof(GraftClient).Assembly,
            typeof(SqliteStateMachine).Assembly,
        ];
        Assembly assembly = Assert.Single(assemblies, each => each.GetName().Name == project);

        var planting = new PlantedBugs(assembly.GetType($"{project}.Planted", throwOnError: true)!, project);

        Assert.NotEmpty(planting.Listed);
        Assert.Equal(planting.Listed.Order(StringComparer.Ordinal), planting.Used.Order(StringComparer.Ordinal));
    }
}
