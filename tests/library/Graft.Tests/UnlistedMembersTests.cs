using Graft.Consensus;
using Graft.Network;
using static Graft.Tests.PeersTests;
using static Graft.Tests.RolloutTests;
using static Graft.Tests.ScalingTests;

namespace Graft.Tests;

/// <summary>The leader removes and adds members only when the <c>Peers</c> lists change.</summary>
[Trait("Tier", "All")]
public sealed class UnlistedMembersTests
{
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly string[] Four = [.. Three, "d"];
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(70);

    [Fact]
    public void Added_nodes_that_only_list_each_other_are_reported_and_survive_an_outage() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode first = (await StartPeersAsync(world))[0];
            UsePeers(world, [.. Four, "e"]);
            await StartAllAsync(world, "d", "e");
            await UntilReadyAsync(world);
            string conditions = await ListConditionsAsync(first);

            await world.StopAsync("d");
            await world.StopAsync("e");
            await world.World.DelayAsync(Outage);

            AssertVoters(first, 5);
            Assert.Contains("unlisted-voter", conditions, StringComparison.Ordinal);
            await StartAllAsync(world, "d", "e");
            await RollOutAsync(world, [.. Four, "e"]);
            Assert.DoesNotContain("unlisted", await ListConditionsAsync(world.Nodes["a"]), StringComparison.Ordinal);
        });

    [Fact]
    public void Lists_that_an_older_release_did_not_record_are_recorded_by_the_first_restart() =>
        MemoryCluster.Play(async world =>
        {
            await StartFourAsync(world);
            GroupActor leader = world.Leader.Runtime.Find(GraftNode.DefaultGroup)!;
            foreach (ListingRow row in leader.Listings)
            {
                await LeaderRequests.AnnounceAsync(leader, row.Key, "", MemberQueries.Timeout);
            }

            await ScaleDownAsync(world);

            AssertMembers(world, world.Nodes["a"], voters: 3);
        });

    [Fact]
    public void A_pause_of_the_leader_restarts_the_minute() =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan paused = TimeSpan.Zero;
            world.Clock = time => new JumpingTime(time, () => paused);
            await StartFourAsync(world);
            await RollOutAsync(world, Three);
            await world.StopAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));

            paused = Outage;
            await world.World.DelayAsync(TimeSpan.FromSeconds(50));

            AssertVoters(world.Nodes["a"], 4);
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            AssertVoters(world.Nodes["a"], 3);
        });

    [Theory]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.Witness)]
    public void A_node_rejoins_with_its_data_once_every_voter_lists_it_again(MemberKind kind) =>
        MemoryCluster.Play(async world =>
        {
            NodeId id = (await StartFourAsync(world, kind)).Id;
            for (int cycle = 0; cycle < 2; cycle++)
            {
                await ScaleDownAsync(world);
                foreach (string name in Three)
                {
                    await world.Nodes[name].Group().TakeSnapshotAsync();
                }

                GraftNode node = await StartFourthAsync(world, kind);

                await RollOutAsync(world, Four, ["a", "b"]);
                await world.World.DelayAsync(TimeSpan.FromSeconds(5));
                Assert.False(world.Leader.Group().Members.Contains(id));
                Assert.Contains("rejoins automatically", node.StartupPending, StringComparison.Ordinal);
                await RollOutAsync(world, Four, ["c"]);
                await UntilReadyAsync(world);

                AssertMembers(world, node, voters: 4);
                Assert.Equal((id, kind == MemberKind.Witness), (node.Id, node.Group().Members.Find(id)?.IsWitness));
            }
        });

    [Fact]
    public void A_returning_node_gets_no_vote_until_it_has_caught_up_in_every_group() =>
        MemoryCluster.Play(async world =>
        {
            await StartFourAsync(world);
            await ScaleDownAsync(world);
            await world.Leader.Group(new GroupId(2)).WriteAsync("x"u8.ToArray(), default, CancellationToken.None);
            await RollOutAsync(world, Four);
            var slow = new TaskCompletionSource();
            world.Others = (_, _) => new TestMachine { Gate = slow.Task };

            GraftNode node = await world.StartAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            MemberRole? role = world.Leader.Group().Members.Find(node.Id)?.Role;
            slow.SetResult();
            await UntilReadyAsync(world);

            Assert.Equal(MemberRole.Joining, role);
            AssertMembers(world, node, voters: 4);
        });

    [Theory]
    [InlineData("never")]
    [InlineData("before")]
    [InlineData("after")]
    public void A_node_that_an_operator_removed_stays_out_whenever_a_racing_scale_down_is_recorded(string recorded) =>
        MemoryCluster.Play(async world =>
        {
            NodeId id = (await StartFourAsync(world)).Id;
            await world.StopAsync("d");
            var row = new ListingRow(id, LogIndex.Zero);
            GroupActor leader = world.Leader.Runtime.Find(GraftNode.DefaultGroup)!;
            await RecordAsync("before");

            await world.Leader.ChangeMembersAsync(
                new MembersRequest(MembershipChange.None.Remove(id)),
                cancellation: CancellationToken.None
            );
            await RecordAsync("after");

            await AssertStaysOutAsync(world);

            Task RecordAsync(string moment) =>
                moment == recorded
                    ? LeaderRequests.AnnounceAsync(leader, row.Key, row.Text, MemberQueries.Timeout)
                    : Task.CompletedTask;
        });

    [Fact]
    public void A_node_that_an_operator_removed_after_a_scale_down_stays_out() =>
        MemoryCluster.Play(async world =>
        {
            NodeId id = (await StartFourAsync(world)).Id;
            await ScaleDownAsync(world);

            await world.Leader.ChangeMembersAsync(
                new MembersRequest(MembershipChange.None.Remove(id)),
                cancellation: CancellationToken.None
            );
            await RollOutAsync(world, Four);

            await AssertStaysOutAsync(world);
        });

    [Fact]
    public void A_node_that_an_operator_added_after_a_scale_down_survives_an_outage() =>
        MemoryCluster.Play(async world =>
        {
            await StartFourAsync(world);
            await ScaleDownAsync(world);
            NodeId id = (await StartFourthAsync(world, MemberKind.Voter)).Id;
            await world.Leader.ChangeMembersAsync(
                new MembersRequest(MembershipChange.None.Add(id)) { Addresses = [(id, MemoryCluster.At("d"))] },
                cancellation: CancellationToken.None
            );
            await UntilReadyAsync(world);

            await world.StopAsync("d");
            await world.World.DelayAsync(Outage);

            AssertVoters(world.Nodes["a"], 4);
        });

    private static async Task AssertStaysOutAsync(MemoryCluster world)
    {
        GraftNode node = await world.StartAsync("d");
        await world.World.DelayAsync(TimeSpan.FromSeconds(10));

        Assert.False(world.Leader.Group().Members.Contains(node.Id));
        Assert.Contains("graft member add", (await node.StatusAsync()).Explain(), StringComparison.Ordinal);
        Assert.DoesNotContain(world.Leader.Runtime.Find(GraftNode.DefaultGroup)!.Listings, row => row.Node == node.Id);
    }

    private static async Task<GraftNode> StartFourAsync(MemoryCluster world, MemberKind kind = MemberKind.Voter)
    {
        await StartPeersAsync(world);
        await RollOutAsync(world, Four);
        GraftNode node = await StartFourthAsync(world, kind);
        await UntilReadyAsync(world);
        return node;
    }

    private static Task<GraftNode> StartFourthAsync(MemoryCluster world, MemberKind kind)
    {
        UsePeers(world, Four);
        world.Configure += (_, options) => options.JoinAs = kind;
        return world.StartAsync("d");
    }

    private static async Task ScaleDownAsync(MemoryCluster world)
    {
        await RollOutAsync(world, Three);
        await world.StopAsync("d");
        await world.World.DelayAsync(Outage);
        AssertVoters(world.Nodes["a"], 3);
    }

    // To a process, a pause is a jump of its monotonic clock.
    private sealed class JumpingTime(TimeProvider time, Func<TimeSpan> jump) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp() + (long)(jump().TotalSeconds * TimestampFrequency);

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow() + jump();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
