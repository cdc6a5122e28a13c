using Graft.Bench.Cluster.Rival;

namespace Graft.Bench.Cluster;

/// <summary>One of the systems being compared.</summary>
/// <param name="Name">The display name, including the version.</param>
/// <param name="StartAsync">Starts the cluster with its data under a directory.</param>
internal sealed record ClusterSide(string Name, Func<string, CancellationToken, Task<IMeasuredCluster>> StartAsync)
{
    /// <summary>The values that <c>--rival</c> accepts.</summary>
    internal const string Names = "etcd, canonical, canonical-together or graft=PATH";

    private const string OtherBuild = "graft=";

    /// <summary>False for a system that spends its time in native code, and so doesn't wait for the JIT.</summary>
    internal bool NeedsWarmUp { get; init; } = true;

    internal static ClusterSide Own(int nodes, string? program = null, int groups = 1) =>
        new(program is null ? "Graft" : $"Graft of {program}", (root, stop) =>
            OwnCluster.StartAsync(nodes, program, ["--groups", $"{groups}"], root, stop)
        );

    /// <summary>
    /// Three Graft nodes that share the given number of groups, with in-process callers spread over the groups.
    /// </summary>
    internal static ClusterSide Groups(int groups) =>
        Own(3, groups: groups) with
        {
            Name = groups == 1 ? "one group" : $"{groups} groups",
        };

    internal static bool IsRival(string name) =>
        name is "etcd" or "canonical" or "canonical-together"
        || (name.StartsWith(OtherBuild, StringComparison.Ordinal) && File.Exists(name[OtherBuild.Length..]));

    /// <exception cref="BenchmarkFailedException">
    /// The rival isn't installed. The message explains how to install it.
    /// </exception>
    internal static ClusterSide Rival(string name, int nodes, int groups = 1)
    {
        if (name.StartsWith(OtherBuild, StringComparison.Ordinal))
        {
            return Own(nodes, name[OtherBuild.Length..], groups);
        }

        bool isEtcd = name == "etcd";
        (string script, string version) = RivalScript.Require(
            isEtcd ? "tools/rival-etcd-server/run" : "tools/rival-canonical-raft/run"
        );
        return isEtcd
            ? new ClusterSide(version, (root, stop) => EtcdCluster.StartAsync(script, nodes, root, stop))
            : new ClusterSide(name == "canonical" ? version : $"{version}, shared calls", (root, stop) =>
                CanonicalCluster.StartAsync(script, nodes, name != "canonical", root, stop)
            )
            {
                NeedsWarmUp = false,
            };
    }
}
