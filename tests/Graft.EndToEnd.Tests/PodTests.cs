using System.Net;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Simulates the pods of deploy/kubernetes.yaml with processes. Every scenario must yield a single cluster and lose no
/// acknowledged write.
/// </summary>
[Trait("Tier", "All")]
public sealed partial class PodTests
{
    /// <summary>The pods' start order, followed by the number of pods started before the bootstrap.</summary>
    public static TheoryData<int, int, int, int> Orders
    {
        get
        {
            var orders = new TheoryData<int, int, int, int> { { 2, 1, 0, 1 } };
            if (Settings.HasAllPodOrders)
            {
                foreach (
                    (int a, int b, int c) in (ReadOnlySpan<(int, int, int)>)
                        [(0, 1, 2), (0, 2, 1), (1, 0, 2), (1, 2, 0), (2, 0, 1), (2, 1, 0)]
                )
                {
                    orders.Add(a, b, c, 0);
                    orders.Add(a, b, c, 3);
                }
            }

            return orders;
        }
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public async Task Pods_stay_one_cluster_after_volume_loss_and_upgrade(int first, int second, int third, int before)
    {
        await using var pods = new Pods();
        Task<string> founding = Task.FromResult("");
        int started = 0;
        foreach (int pod in (int[])[first, second, third])
        {
            founding =
                started++ == before ? pods.RunAsync(0, "bootstrap", "-c", pods.Cluster, "--timeout", "2m") : founding;
            pods.Start(pod);
        }

        founding = before == started ? pods.RunAsync(0, "bootstrap", "-c", pods.Cluster, "--timeout", "2m") : founding;
        await founding;
        await pods.AssertOneClusterAsync(3, 0, 1, 2);
        await using PodWriter writer = await PodWriter.StartAsync(pods);

        // The pod that bootstrapped the cluster restarts with an empty volume.
        await pods.LoseAsync(0);
        pods.Start(0);
        await pods.AssertOneClusterAsync(3, 0, 1, 2);

        foreach (int pod in (int[])[2, 1, 0])
        {
            await pods.StopAsync(pod);
            pods.Start(pod);
            await pods.UntilReadyAsync(pod);
        }

        await pods.AssertOneClusterAsync(3, 0, 1, 2);
        await writer.AssertNothingLostAsync();
    }

    [Fact]
    public async Task Pods_without_data_wait_for_the_recovery_of_a_cluster_that_lost_its_majority()
    {
        await using var pods = new Pods();
        foreach (int pod in (int[])[0, 1, 2])
        {
            pods.Start(pod);
        }

        await pods.RunAsync(0, "bootstrap", "-c", pods.Cluster, "--timeout", "2m");
        await pods.UntilReadyAsync(0, 1, 2);
        await using PodWriter writer = await PodWriter.StartAsync(pods);

        await pods.LoseAsync(0);
        await pods.LoseAsync(2);
        pods.Start(0);
        pods.Start(2);

        // The empty pods are live but not ready. Even a second bootstrap is rejected while the survivor reports an
        // existing cluster.
        await Poll.UntilAsync(async () =>
            await pods.ProbeAsync(0, "/livez") == HttpStatusCode.OK
            && await pods.ProbeAsync(2, "/livez") == HttpStatusCode.OK
        );

        await pods.RunAsync(3, "bootstrap", "-c", pods.Cluster, "--timeout", "1s");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await pods.ProbeAsync(0, "/readyz"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await pods.ProbeAsync(2, "/readyz"));

        // As docs/operations/kubernetes.md requires, stop all pods before working on the survivor's volume.
        await Task.WhenAll(pods.StopAsync(0), pods.StopAsync(1), pods.StopAsync(2));
        string plan = await pods.RunAsync(0, "member", "force-remove", "--data", pods.VolumeOf(1), "--dry-run");
        string[] lost =
        [
            .. LostMember()
                .Matches(plan[plan.LastIndexOf("force-remove", StringComparison.Ordinal)..])
                .Select(static match => match.Groups["id"].Value),
        ];
        await pods.RunAsync(0, ["member", "force-remove", .. lost, "--data", pods.VolumeOf(1), "--yes"]);
        foreach (int pod in (int[])[0, 1, 2])
        {
            pods.Start(pod);
        }

        await pods.AssertOneClusterAsync(3, 0, 1, 2);
        await writer.AssertNothingLostAsync();
    }

    [Fact]
    public async Task Pods_whose_seed_list_has_no_members_left_are_contacted_by_the_cluster()
    {
        Assert.SkipUnless(Settings.HasAllPodOrders, "Runs under ./test --long, or with GRAFT_POD_ORDERS=1.");
        await using var pods = new Pods();
        Array.ForEach([0, 1, 2, 3, 4], pods.Start);
        await pods.RunAsync(0, "bootstrap", "-c", pods.Cluster, "--timeout", "2m");
        await pods.AssertOneClusterAsync(5, 0, 1, 2, 3, 4);
        foreach (int pod in (int[])[0, 1, 2])
        {
            await pods.RunAsync(0, "member", "remove", $"graft-{pod}", "--yes", "-c", pods.AddressOf(3));
            await pods.LoseAsync(pod);
        }

        // The manifest lists only these three pods.
        Array.ForEach([0, 1, 2], pods.Start);

        await pods.AssertOneClusterAsync(5, 0, 1, 2, 3, 4);
    }

    [GeneratedRegex(@"\b(?<id>n[0-9]{10,})\b", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex LostMember();
}
