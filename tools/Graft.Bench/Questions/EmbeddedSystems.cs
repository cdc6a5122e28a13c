using Graft.Bench.Cluster;
using Graft.Bench.Cluster.Rival;

namespace Graft.Bench.Answers;

/// <summary>The Raft libraries and configurations that the embedded benchmark compares.</summary>
internal static class EmbeddedSystems
{
    internal static IReadOnlyList<string> Default { get; } =
    ["graft", "graft-json", "dotnext", "dotnext-fsync", "kommander-shared", "canonical-shared"];

    /// <summary>Also includes the slower way to call Kommander and canonical/raft: one call per write.</summary>
    internal static IReadOnlyList<string> All { get; } = [.. Default, "kommander", "canonical"];

    /// <exception cref="BenchmarkFailedException">The system isn't installed or built.</exception>
    internal static ClusterSide Side(string system, int nodes)
    {
        return system switch
        {
            "graft" => Library("Graft"),
            "graft-json" => Library("Graft, typed JSON"),
            "dotnext" => Library($"{DotNext()}, only the leader fsyncs first"),
            "dotnext-fsync" => Library($"{DotNext()}, followers fsync first"),
            "kommander" => Library(Kommander()),
            "kommander-shared" => Library($"{Kommander()}, shared calls"),
            "canonical" => ClusterSide.Rival("canonical", nodes),
            "canonical-shared" => ClusterSide.Rival("canonical-together", nodes),
            _ => throw new ArgumentOutOfRangeException(nameof(system), system, "Unknown system."),
        };

        ClusterSide Library(string name) => LibraryCluster.Side(name, system, nodes);

        static string DotNext() => $"dotNext {LibraryCluster.VersionOf("DotNext.Net.Cluster")}";

        static string Kommander() => $"Kommander {LibraryCluster.VersionOf("Kommander")}";
    }
}
