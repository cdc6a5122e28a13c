using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// The first node of a single-machine cluster loses its data and is restarted with its original command line.
/// </summary>
[Trait("Tier", "All")]
public sealed class LostDirectoryTests
{
    [Fact]
    public async Task Rerunning_the_first_command_bootstraps_no_second_cluster_while_members_are_down()
    {
        await using var nodes = new GraftNodes();
        await nodes.StartAsync(3);
        string cluster = await FindClusterAsync(nodes, 0);
        foreach (int each in (int[])[0, 1, 2])
        {
            await nodes[each].KillAsync();
        }

        Directory.Delete(nodes.PathOf("n1"), recursive: true);

        Task alone = nodes.StartAsync(nodes.Addresses[0], "n1", "-c", nodes.Addresses[0]);
        string reason = $"{nodes.Addresses[0]} belongs to a member of cluster {cluster}";
        await Poll.UntilAsync(() =>
        {
            bool hasRefused = nodes[3].Said.Contains(reason, StringComparison.Ordinal);
            Assert.True(hasRefused || !alone.IsCompleted, nodes.Said);
            return hasRefused;
        });

        Assert.Contains("Not bootstrapping a new cluster: ", nodes[3].Said, StringComparison.Ordinal);
        await Task.WhenAll(alone, nodes.RestartAsync(1), nodes.RestartAsync(2));
        Assert.Equal([cluster, cluster], [await FindClusterAsync(nodes, 0), await FindClusterAsync(nodes, 1)]);
    }

    [Fact]
    public async Task A_forced_second_cluster_is_reported_by_both_clusters()
    {
        await using var nodes = new GraftNodes();
        await nodes.StartAsync(3);
        await nodes[0].KillAsync();
        Directory.Delete(nodes.PathOf("n1"), recursive: true);
        await nodes.StartAsync(nodes.Addresses[0], "n1", "-c", nodes.Addresses[0], "--force-new");

        foreach (string address in nodes.Addresses[..2])
        {
            await Poll.UntilAsync(
                () => nodes.ExpectAsync(0, "status", "-c", address),
                static status =>
                    status.Out.Contains(
                        "next: another cluster is using one of this cluster's addresses",
                        StringComparison.Ordinal
                    )
            );
        }

        string[] doctor = ["doctor", "-c", nodes.Addresses[0]];
        GraftCommand found = await GraftCommand.RunAsync("", doctor, nodes.Bound, nodes.Root);
        Assert.Matches(@"trying\s+to\s+connect\s+to\s+that\s+member\s+there", found.Out);
    }

    [Fact]
    public async Task A_node_started_with_another_clusters_data_reports_the_mismatch()
    {
        await using var nodes = new GraftNodes();
        await nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap");
        await nodes.StartAsync("127.0.0.1:0", "n2", "--bootstrap");
        await nodes[0].KillAsync();

        await nodes.StartAsync(nodes.Addresses[0], "n1", "-c", nodes.Addresses[1]);

        await nodes[2].ExpectAsync($"{nodes.Addresses[1]} belongs to cluster", nodes.Bound);
        GraftCommand status = await nodes.UntilAsync(0, "status", "-c", nodes.Addresses[0]);
        Assert.Contains("is configured to join another cluster", status.Out, StringComparison.Ordinal);
    }

    private static async Task<string> FindClusterAsync(GraftNodes nodes, int at) =>
        (await nodes.UntilAsync(0, "status", "-c", nodes.Addresses[at])).Out.Split(' ')[0];
}
