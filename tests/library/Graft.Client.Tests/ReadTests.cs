using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Tests;

namespace Graft.Client.Tests;

public sealed class ReadTests
{
    [Fact]
    public void Every_level_is_answered_and_sees_what_it_promises() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("b");
            WriteResult written = await client.WriteAsync("x"u8.ToArray(), default, CancellationToken.None);

            Assert.Equal("x", await client.AskAsync());
            Assert.Equal("x", await client.AskAsync(ReadConsistency.Lease));
            Assert.Equal("x", await client.AskAsync(ReadConsistency.AtLeast(written.Index)));
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.Equal("x", await client.AskAsync(ReadConsistency.Bounded(TimeSpan.FromMilliseconds(500))));
            Assert.Equal("x", await client.AskAsync(ReadConsistency.Local));
        });

    [Fact]
    public void A_node_that_cannot_confirm_a_read_is_left_for_one_that_can() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string alone = world.Nodes.Keys.First(name => name != world.NameOfLeader());
            await using GraftClient client = world.Client(alone);
            await client.SayAsync("x");
            await client.AskAsync();
            foreach (string other in world.Nodes.Keys.Where(name => name != alone))
            {
                world.Network.Cut(alone, other);
            }

            Assert.Equal("x", await client.AskAsync());
        });

    [Fact]
    public void Without_a_quorum_local_reads_are_answered_and_others_end_at_their_deadline() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b", "c");
            await client.SayAsync("x");
            await client.AskAsync();
            world.Network.Cut("a", "b");
            world.Network.Cut("b", "c");
            world.Network.Cut("a", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal("x", await client.AskAsync(ReadConsistency.Local));
            TimeSpan began = world.World.Time.Elapsed;
            await Assert.ThrowsAsync<ReadFailedException>(() => client.AskAsync(timeout: TimeSpan.FromSeconds(6)));
            Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(5.9), TimeSpan.FromSeconds(6.1));
            await Assert.ThrowsAsync<ReadFailedException>(() =>
                client.WaitUntilReadyAsync(TimeSpan.FromSeconds(2), CancellationToken.None).AsTask()
            );
        });

    [Fact]
    public void A_query_bound_to_one_node_fails_if_that_node_is_lost() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (name, machine) => new BoundMachine(name, machine);
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b", "c");
            await client.SayAsync("x");
            NodeId only = world.Nodes["b"].Id;
            Assert.Equal("b", await AskOnlyAsync());

            world.Network.Cut("client", "b");
            Task<string> asked = AskOnlyAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            world.Network.Heal("client", "b");
            Assert.Equal("b", await asked);

            // The result is the same whether or not other nodes are up.
            await world.StopAsync("b");
            await LoseAsync();
            await world.StopAsync("a");
            await world.StopAsync("c");
            await LoseAsync();

            async Task LoseAsync()
            {
                TimeSpan began = world.World.Time.Elapsed;
                ReadFailedException lost = await Assert.ThrowsAsync<ReadFailedException>(AskOnlyAsync);
                Assert.Equal(RejectReason.NotLeader, lost.Reason);
                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));
            }

            async Task<string> AskOnlyAsync() =>
                Encoding.UTF8.GetString(
                    (
                        await client.QueryAsync(
                            "b"u8.ToArray(),
                            ReadConsistency.LocalAt(only),
                            TimeSpan.FromMinutes(1),
                            CancellationToken.None
                        )
                    )
                        .Answer
                        .Span
                );
        });

    [Fact]
    public void Readiness_is_waited_for_from_before_the_first_node_is_there() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = world.Client("a");
            ValueTask ready = client.WaitUntilReadyAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(2));
            Assert.False(ready.IsCompleted);

            await world.StartAsync("a");
            await ready;

            Assert.Equal("1:x", await client.SayAsync("x"));
        });

    [Fact]
    public void The_group_is_described_and_its_members_changed() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("c");
            GroupInfo info = await client.DescribeAsync(default, CancellationToken.None);
            Assert.Equal(3, info.Membership.Members.Length);
            NodeId gone = world.Nodes.Values.First(node => !node.Group().IsLeader).Id;

            await client.ChangeMembersAsync(
                MembershipChange.None.Remove(gone),
                info.MembershipIndex,
                default,
                CancellationToken.None
            );
            MembershipRefusedException stale = await Assert.ThrowsAsync<MembershipRefusedException>(() =>
                client
                    .ChangeMembersAsync(
                        MembershipChange.None.Add(gone),
                        info.MembershipIndex,
                        default,
                        CancellationToken.None
                    )
                    .AsTask()
            );

            Assert.Equal((RejectReason.MembersRefused, MembershipRefusal.IndexMismatch), (stale.Reason, stale.Refusal));
            Assert.Equal(2, world.Leader.Group().Members.Members.Length);
        });

    [Fact]
    public void A_membership_change_without_a_response_is_unknown_and_not_retried() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b", "c");
            await client.SayAsync("x");
            string leader = world.NameOfLeader();
            NodeId gone = world.Nodes.Values.First(node => !node.Group().IsLeader).Id;
            foreach (string other in world.Nodes.Keys.Where(name => name != leader))
            {
                world.Network.Cut(leader, other);
            }

            Task<LogIndex> change = client
                .ChangeMembersAsync(
                    MembershipChange.None.Remove(gone),
                    null,
                    TimeSpan.FromMinutes(1),
                    CancellationToken.None
                )
                .AsTask();
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(20));
            world.Network.Reset("client", leader);

            await Assert.ThrowsAsync<UnknownOutcomeException>(() => change);
        });

    [Fact] // C1: a seed address may refer to a different node later
    public void A_seed_address_still_works_after_all_members_are_replaced() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) => options.LeaveOnStop = name == "a";
            await world.StartAsync("a");
            await using GraftClient client = world.Client("a");
            Assert.Equal("", await client.AskAsync());

            // Start a different node at the first node's address.
            await world.StartAsync("d", "a");
            await world.StopAsync("a");
            await world.StopAsync("d");
            world.Configure = static (_, options) => options.Listen = MemoryCluster.At("a");
            GraftNode other = await world.StartAsync("d");
            await MemoryCluster.WriteAsync(other, "x");

            Assert.Equal("x", await client.AskAsync());
            Assert.Equal("2:y", await client.SayAsync("y"));
        });

    [Fact]
    public void An_oversized_response_is_reported_immediately() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, machine) => new TalkativeMachine(machine);
            await world.StartThreeAsync();
            await using GraftClient client = world.Client("a", "b", "c");
            Assert.Equal("1:x", await client.SayAsync("x"));
            TimeSpan began = world.World.Time.Elapsed;

            RejectedException read = await Assert.ThrowsAsync<RejectedException>(() =>
                client.QueryAsync(new byte[] { 1 }, default, default, CancellationToken.None).AsTask()
            );
            UnknownOutcomeException write = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                client.SayAsync("long")
            );
            UnknownOutcomeException asked = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                client.ResolveAsync(write.Write, default, CancellationToken.None).AsTask()
            );

            Assert.Equal(RejectReason.TooLarge, read.Reason);
            Assert.Contains("17825792 bytes", read.Message, StringComparison.Ordinal);
            Assert.Contains("The command was applied at index", write.Message, StringComparison.Ordinal);
            Assert.Contains("The command was applied at index", asked.Message, StringComparison.Ordinal);
            Assert.True(world.World.Time.Elapsed - began < TimeSpan.FromSeconds(1));
            Assert.Equal(1, world.TimesApplied("long"));
        });
}
