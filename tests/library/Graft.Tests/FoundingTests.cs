using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>
/// A cluster is bootstrapped only once: a node that lost its disk must not bootstrap a second one at the same address.
/// </summary>
public sealed class FoundingTests
{
    [Fact]
    public void A_wiped_node_does_not_bootstrap_while_its_cluster_runs() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (NodeId lost, ClusterId cluster) = (world.Nodes["a"].Id, world.Nodes["a"].Cluster);
            await world.StopAsync("a");
            world.Disks["a"] = new MemoryDisk();
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));
            world.Configure = static (_, options) => options.ForceNew = false;

            FoundingRefusedException refused = await Assert.ThrowsAsync<FoundingRefusedException>(() =>
                world.StartAsync("a")
            );

            Assert.Equal((cluster, lost), (refused.Cluster, refused.Lost));
            Assert.Contains(world.Nodes.Values, node => node.Id == refused.Member);
            Assert.Contains($"remove {lost}", refused.Message, StringComparison.Ordinal);
            Assert.Null(LogTools.Describe(world.Disks["a"]).Node);

            // Follow the recovery steps from the error message.
            await world.World.UntilAsync(() => world.Nodes.Values.Any(node => node.Group().IsLeader), "somebody leads");
            await world.Leader.Group().Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(lost)));
            GraftNode again = await world.StartAsync("a", "b", "c");
            Assert.Equal(cluster, again.Cluster);
            Assert.Equal(3, world.Leader.Group().Members.IncomingVoters.Length);
        });

    // Seed 435 of the full-node simulation.
    [Fact]
    public void A_directory_whose_identity_cannot_be_read_now_is_not_taken_for_an_empty_one() =>
        MemoryCluster.Play(async world =>
        {
            var disk = new SimulatedDisk(new SeededRandom(1));
            var identity = new NodeIdentity(new ClusterId(7), new NodeId(1));
            var seams = new NodeSeams
            {
                Disk = disk,
                Time = world.World.Time,
                Network = world.Network.At("a"),
                Seed = 1,
                Context = world.World,
            };
            Assert.Null(NodeRuntime.FindIdentity(disk));
            await NodeRuntime.Open(seams, identity, "a test").StopAsync();

            disk.MakeUnreadable("identity", 0, 512);
            Assert.Equal(identity, NodeRuntime.FindIdentity(disk));
            disk.MakeUnreadable("identity", 4096, 64);
            Assert.Throws<DiskException>(() => NodeRuntime.FindIdentity(disk));
        });

    [Fact]
    public void ForceNew_bootstraps_a_second_cluster_immediately() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            ClusterId cluster = world.Nodes["a"].Cluster;
            await world.StopAsync("a");
            world.Disks["a"] = new MemoryDisk();
            TimeSpan began = world.World.Time.Elapsed;

            GraftNode second = await world.StartAsync("a");

            Assert.NotEqual(cluster, second.Cluster);
            Assert.True(
                world.World.Time.Elapsed - began < TimeSpan.FromSeconds(2),
                $"{world.World.Time.Elapsed - began}"
            );
        });

    [Fact]
    public void Two_clusters_that_share_an_address_report_the_conflict() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (NodeId lost, ClusterId cluster) = (world.Nodes["a"].Id, world.Nodes["a"].Cluster);
            await world.StopAsync("a");
            world.Disks["a"] = new MemoryDisk();

            GraftNode second = await world.StartAsync("a");
            GraftNode[] first = [world.Nodes["b"], world.Nodes["c"]];
            await world.World.UntilAsync(
                () => Array.TrueForAll([.. first, second], static node => node.AddressConflict.Length > 0),
                "both clusters have noticed it"
            );

            NodeAddress place = MemoryCluster.At("a");
            Assert.StartsWith(
                $"Cluster {cluster} lists {place} as the address of its member {lost}, and ",
                second.AddressConflict,
                StringComparison.Ordinal
            );
            Assert.Equal(
                $"A node of cluster {second.Cluster} is responding at the address of member {lost}, {place}.",
                first[0].AddressConflict
            );

            await world.World.UntilAsync(
                () => Array.Exists(first, static node => node.Group().IsLeader),
                "somebody leads"
            );
            GraftNode leader = Array.Find(first, static node => node.Group().IsLeader)!;
            await leader.Group().Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(lost)));
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));
            Assert.Equal("", second.AddressConflict + first[0].AddressConflict + first[1].AddressConflict);
        });

    [Fact]
    public void A_bootstrap_waits_longer_than_the_reconnect_backoff() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ForceNew = false;
            var limits = new EndpointOptions { Node = new NodeId(1), Incarnation = new Incarnation(1) };

            await world.StartAsync("a");

            TimeSpan least = (limits.BackOffMax * 1.5) + limits.ConnectTimeout;
            Assert.InRange(world.World.Time.Elapsed, least, least + TimeSpan.FromSeconds(3));
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(world.Nodes["a"], "x"));
        });

    [Fact]
    public void A_client_connection_does_not_prevent_a_bootstrap() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ForceNew = false;
            Task<GraftNode> founding = world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(() =>
                CallConnection
                    .OpenAsync(
                        new CallConnectionOptions(),
                        world.Network.At("client"),
                        MemoryCluster.At("a"),
                        world.World.Time,
                        CancellationToken.None
                    )
                    .AsTask()
            );

            Assert.Equal(RefusalCode.NotReady, refused.Refusal.Code);
            await founding;
        });

    [Theory]
    [InlineData("127.0.0.1:7000", null, false)]
    [InlineData("localhost:7000", null, false)]
    [InlineData("[::1]:7000", null, false)]
    [InlineData("10.0.0.1:0", null, false)]
    [InlineData("10.0.0.1:7000", null, true)]
    [InlineData("0.0.0.0:7000", null, true)]
    [InlineData("n1:7000", null, true)]
    [InlineData("127.0.0.1:7000", "n1:7000", true)]
    [InlineData("0.0.0.0:7000", "127.0.0.1:7000", true)]
    public void Only_a_remotely_reachable_node_waits(string listen, string? advertised, bool waits) =>
        Assert.Equal(
            waits,
            FoundingWatch.IsWorthWhile(
                NodeAddress.Parse(listen),
                advertised is null ? null : NodeAddress.Parse(advertised)
            )
        );

    [Fact]
    public void A_join_waits_until_a_seed_is_listening() =>
        MemoryCluster.Play(async world =>
        {
            Task<GraftNode> joining = world.StartAsync("b", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            Assert.False(joining.IsCompleted);

            GraftNode founder = await world.StartAsync("a");
            GraftNode joined = await joining;

            Assert.Equal(founder.Cluster, joined.Cluster);
            Assert.Equal(2, founder.Group().Members.IncomingVoters.Length);
        });

    [Fact]
    public void A_join_without_reachable_seeds_times_out() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Configure = (_, options) => (options.JoinTimeout, options.Logger) = (TimeSpan.FromSeconds(30), log);

            IOException alone = await Assert.ThrowsAsync<IOException>(() => world.StartAsync("b", "a", "c"));

            Assert.Contains("a:4001", alone.Message, StringComparison.Ordinal);
            Assert.Contains("c:4001", alone.Message, StringComparison.Ordinal);
            Assert.Contains("30 s", alone.Message, StringComparison.Ordinal);
            Assert.InRange(world.World.Time.Elapsed, TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(32));
            Assert.Single(log.Lines, static line => line.Id == 1007);
            Assert.Null(LogTools.Describe(world.Disks["b"]).Node);
        });
}
