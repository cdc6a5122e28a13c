using Graft.Bench.Cluster.Rival;

namespace Graft.Bench.Cluster;

/// <summary>One of those that are compared.</summary>
/// <param name="Name">With its version, for a reader.</param>
/// <param name="StartAsync">Starts it with its data below a directory.</param>
internal sealed record ClusterSide(string Name, Func<string, CancellationToken, Task<IMeasuredCluster>> StartAsync)
{
    /// <summary>What <c>--rival</c> takes.</summary>
    internal const string Names = "etcd, canonical, canonical-together or graft=PATH";

    private const string OtherBuild = "graft=";

    internal static ClusterSide Own(int nodes, string? program = null, int groups = 1) => new(
        program is null ? "Graft" : $"Graft of {program}",
        (root, stop) => OwnCluster.StartAsync(nodes, program, ["--groups", $"{groups}"], root, stop));

    /// <summary>Three of our nodes, all members of so many groups, over which callers inside them are spread.</summary>
    internal static ClusterSide Groups(int groups) =>
        Own(3, groups: groups) with { Name = groups == 1 ? "one group" : $"{groups} groups" };

    internal static bool IsRival(string name) =>
        name is "etcd" or "canonical" or "canonical-together"
        || (name.StartsWith(OtherBuild, StringComparison.Ordinal) && File.Exists(name[OtherBuild.Length..]));

    /// <exception cref="BenchmarkFailedException">It isn't installed; the message says how it would be.</exception>
    internal static ClusterSide Rival(string name, int nodes, int groups = 1)
    {
        if (name.StartsWith(OtherBuild, StringComparison.Ordinal))
        {
            return Own(nodes, name[OtherBuild.Length..], groups);
        }

        bool isEtcd = name == "etcd";
        (string script, string version) = RivalScript.Require(
            isEtcd ? "tools/rival-etcd-server/run" : "tools/rival-canonical-raft/run");
        return isEtcd
            ? new ClusterSide(version, (root, stop) => EtcdCluster.StartAsync(script, nodes, root, stop))
            : new ClusterSide(
                name == "canonical" ? version : $"{version}, shared calls",
                (root, stop) => CanonicalCluster.StartAsync(script, nodes, name != "canonical", root, stop));
    }
}
