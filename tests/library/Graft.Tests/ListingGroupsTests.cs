using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests that a leader never gives a client a list that omits an existing group.</summary>
public sealed class ListingGroupsTests
{
    private static readonly GroupId Second = new(2);

    [Fact]
    public void A_leader_with_unapplied_entries_lists_the_groups_only_after_applying_them() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, _) => name == "a" ? null : new TestMachine();
            await world.StartThreeAsync();
            var resumed = new TaskCompletionSource();
            world.Machines["a"].Gate = resumed.Task;
            Task write = MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            Task creation = world.Nodes["b"].CreateGroupAsync(Second, cancellation: CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));

            IReadOnlyCollection<GroupId>? lagging = await ListAsync(world, "a");
            resumed.SetResult();
            await write;
            await creation;
            IReadOnlyCollection<GroupId>? caughtUp = await ListAsync(world, "a");

            Assert.True(world.Nodes["a"].Group().IsLeader);
            Assert.Null(lagging);
            Assert.Equal([Second], caughtUp);
        });

    [Fact]
    public void A_leader_that_may_have_been_deposed_does_not_list_the_groups() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            world.Network.Cut("a", "b");
            world.Network.Cut("a", "c");
            Assert.True(world.Nodes["a"].Group().IsLeader);

            IReadOnlyCollection<GroupId>? groups = await ListAsync(world, "a");

            Assert.Null(groups);
        });

    private static async Task<IReadOnlyCollection<GroupId>?> ListAsync(MemoryCluster world, string node)
    {
        await using CallConnection connection = await CallConnection.OpenAsync(
            new CallConnectionOptions(),
            world.Network.At("client"),
            MemoryCluster.At(node),
            world.World.Time,
            CancellationToken.None
        );
        try
        {
            CallReply reply = await connection.CallAsync(
                CallMethod.ListKnownGroups,
                GraftNode.DefaultGroup,
                default,
                TimeSpan.FromSeconds(1),
                CancellationToken.None
            );
            return reply.Status == ReplyStatus.Done ? GroupList.TryRead(reply.Body.Span) : null;
        }
        catch (IOException)
        {
            // The client's timeout may expire before the node's.
            return null;
        }
    }
}
