using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Non-members, however many, cannot disrupt members.</summary>
[Trait("Tier", "All")]
public sealed class StrangersTests
{
    [Fact]
    public void Many_non_members_do_not_block_a_later_join() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = await world.StartAsync("a");
            for (ulong i = 1; i <= 4096; i++)
            {
                var host = new Stranger(first.Cluster);
                var options = new EndpointOptions
                {
                    Node = new NodeId(i),
                    Incarnation = new Incarnation(1),
                    Advertised = new NodeAddress("nowhere", 1),
                };
                await using var stranger = new Endpoint(
                    options,
                    world.Network.At("raw"),
                    world.World.Time,
                    new SeededRandom(i),
                    host
                );
                stranger.SetAddress(first.Id, MemoryCluster.At("a"));
                await world.World.UntilAsync(() => host.IsConnected, "a stranger is connected");
            }

            world.Configure = static (_, options) => options.JoinTimeout = TimeSpan.FromSeconds(30);
            await world.StartAsync("b", "a");

            Assert.Equal(2, first.Group().Members.IncomingVoters.Length);
        });

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    public void Members_stop_dialing_a_removed_node(ulong seed, bool isUp) =>
        MemoryCluster.Play(
            async world =>
            {
                SortedDictionary<string, TestLog> logs = new(StringComparer.Ordinal);
                world.Configure = (name, options) => options.Logger = logs[name] = new TestLog();
                await world.StartThreeAsync();
                (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
                if (!isUp)
                {
                    await world.StopAsync(name);
                }

                await world
                    .Leader.Group()
                    .Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
                if (isUp)
                {
                    await gone.Removed;
                    await world.StopAsync(name);
                }

                world.Disks.Remove(name);
                await world.StartAsync(name);
                await AssertCalmAsync(world, logs);
            },
            seed
        );

    [Fact]
    public void A_removed_node_stops_dialing_its_former_peers() =>
        MemoryCluster.Play(async world =>
        {
            SortedDictionary<string, TestLog> logs = new(StringComparer.Ordinal);
            world.Configure = (name, options) => options.Logger = logs[name] = new TestLog();
            await world.StartThreeAsync();
            (string idle, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            await world.Leader.Group().Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            await gone.Removed;

            foreach (string name in world.Nodes.Keys.Where(name => name != idle).ToArray())
            {
                await world.StopAsync(name);
                world.Disks.Remove(name);
                await world.StartAsync(name);
            }

            await AssertCalmAsync(world, logs);
        });

    private static async Task AssertCalmAsync(MemoryCluster world, SortedDictionary<string, TestLog> logs)
    {
        await world.World.DelayAsync(TimeSpan.FromSeconds(10));
        Array.ForEach([.. logs.Values], static log => log.Lines.Clear());
        await world.World.DelayAsync(TimeSpan.FromMinutes(2));

        Assert.All(logs, static pair => Assert.Empty(pair.Value.Lines));
    }

    private sealed class Stranger(ClusterId cluster) : IEndpointHost
    {
        internal bool IsConnected { get; private set; }

        public ClusterId Cluster => cluster;

        public HelloRefusal? Judge(Hello hello, IReadOnlyList<string> peerNames) => null;

        public void Received(PeerMessage message) => message.Release();

        public void PeerConnected(NodeId node, Welcome welcome) => IsConnected = true;

        public void PeerLost(NodeId node, string why) { }

        public void PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised) { }

        public ValueTask<CallReply> ServeAsync(CallRequest request, CancellationToken cancellation) => default;

        public ISnapshotSource? FindSnapshot(GroupId group, EntryId last, NodeId asker) => null;

        public void Happened(in NetworkEvent what) { }

        public void Faulted(Exception exception) => throw exception;
    }
}
