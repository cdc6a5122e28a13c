using Graft.Consensus;

namespace Graft.Tests;

/// <summary>A start that fails between two groups leaves the first one running until the node stops.</summary>
public sealed class FailedStartTests
{
    // Seed 31 of the SQLite simulation. The error must be transient, or it would also prevent the empty group.
    [Fact]
    public void A_stored_group_that_failed_to_open_is_not_created_empty() => TestCluster.Play(1, async cluster =>
        {
            TestNode node = cluster.Nodes[0];
            var second = new GroupId(2);
            var seams = new NodeSeams
            {
                Disk = node.Disk,
                Time = cluster.World.Time,
                Network = cluster.Bytes,
                Seed = 1,
                Context = cluster.World,
            };
            var runtime = NodeRuntime.Open(seams, new NodeIdentity(new ClusterId(7), node.Id), "a test");
            runtime.Bootstrap(TestCluster.Group, second);
            int attempts = 0;

            Assert.Throws<IOException>(() => runtime.Start(node, SetupOf));

            // The first group makes this call when it replays the creation of the second.
            Assert.Null(runtime.FindOrCreate(second));
            Assert.NotNull(runtime.Find(TestCluster.Group));
            await runtime.StopAsync();

            GroupSetup SetupOf(GroupId id) =>
                id == second && attempts++ == 0
                    ? throw new IOException("The snapshot can't be read.")
                    : new GroupSetup
                    {
                        Machine = new TestMachine(),
                        Settings = cluster.Settings,
                        ElectionTimeout = node.ElectionTimeout,
                    };
        });
}
