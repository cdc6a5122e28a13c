using Graft.Tests;

namespace Graft.Run.Files.Tests;

/// <summary>The application's lease must outlast an entry that takes long to apply, such as the switch.</summary>
public sealed class ConfirmQuorumTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_confirmation_needs_a_quorum_but_does_not_wait_for_the_state_machine() =>
        MemoryCluster.Play(static async world =>
        {
            await world.StartThreeAsync();
            GraftGroup leader = world.Nodes["a"].Group();
            var gate = new TaskCompletionSource();
            world.Machines["a"].Gate = gate.Task;
            Task write = MemoryCluster.WriteAsync(world.Nodes["a"], "slow");
            await world.World.DelayAsync(Timeout);

            await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await leader.WaitAsync(default, Timeout, CancellationToken.None)
            );
            await leader.ConfirmQuorumAsync(Timeout, CancellationToken.None);

            gate.SetResult();
            await write;
            world.Silence("a");
            await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await leader.ConfirmQuorumAsync(Timeout, CancellationToken.None)
            );
        });

    [Fact]
    public void A_halted_node_gets_no_confirmation() =>
        MemoryCluster.Play(static async world =>
        {
            await world.StartThreeAsync();
            GraftGroup follower = world.Nodes["b"].Group();
            world.Machines["b"].Poison = "poison";
            await MemoryCluster.WriteAsync(world.Nodes["a"], "poison");
            await world.World.DelayAsync(Timeout);

            ReadFailedException failure = await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await follower.ConfirmQuorumAsync(Timeout, CancellationToken.None)
            );

            Assert.Equal(RejectReason.ApplyHalted, failure.Reason);
        });
}
