using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests that copies of running members are refused, and that nodes that have moved are not.</summary>
public sealed class CopiedDirectoryTests
{
    private static readonly string[] Members = ["a", "b", "c"];
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData("reaches its original", 0)]
    [InlineData("reaches only peers", 0)]
    [InlineData("reaches only peers", 1)]
    [InlineData("reaches only peers", 2)]
    [InlineData("advertises its original", 0)]
    public void A_copy_is_refused_and_stays_refused_while_the_original_restarts(string copy, int restarts) =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            for (int i = 0; i < restarts; i++)
            {
                await RestartAsync(world, "b");
            }

            if (copy == "reaches only peers")
            {
                world.Network.Cut("copy", "b");
            }
            else if (copy == "advertises its original")
            {
                world.Configure = static (_, options) => options.Advertised = MemoryCluster.At("b");
            }

            await AssertRefusedAsync(world);
            await AssertUnaffectedAsync(world);
            await world.StopAsync("b");
            await AssertRefusedAsync(world);
            await world.StartAsync("b");
            await AssertUnaffectedAsync(world);
        });

    [Fact]
    public void A_peer_that_cannot_reach_the_original_forgets_a_copy_that_another_peer_refuses() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            world.Configure = static (_, options) => options.Advertised = MemoryCluster.At("b");
            world.Network.Cut("b", "c");
            world.Network.Reset("b", "c");
            await world.World.DelayAsync(SettleTime);

            await AssertRefusedAsync(world);

            world.Network.Heal("b", "c");
            await AssertUnaffectedAsync(world);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_copy_from_an_older_release_finds_its_original_without_peers(bool hasSnapshot) =>
        MemoryCluster.Play(async world =>
        {
            GraftNode original = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(original, "before");
            if (hasSnapshot)
            {
                await original.Group().TakeSnapshotAsync();
            }

            world.Disks["copy"] = MemoryCluster.CopyOf(world.Disks["a"]);
            world.Disks["copy"].Delete("last-address");

            await AssertRefusedAsync(world);
        });

    [Theory]
    [InlineData("production", "staging")]
    [InlineData("production", null)]
    [InlineData(null, "staging")]
    public void A_copy_with_another_secret_finds_its_original(string? original, string? copy) =>
        MemoryCluster.Play(async world =>
        {
            UseSecret(world, original);
            await world.StartAsync("a");
            await world.World.DelayAsync(SettleTime);
            world.Disks["copy"] = MemoryCluster.CopyOf(world.Disks["a"]);
            UseSecret(world, copy);

            await AssertRefusedAsync(world);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_moves_although_a_node_with_another_secret_has_its_old_address(bool isSameCluster) =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            await world.StopAsync("b");
            await world.StopAsync("c");
            world.Disks["b"] = isSameCluster ? world.Disks["c"] : new();
            UseSecret(world, "other");
            await world.StartAsync("b");
            UseSecret(world, null);

            GraftNode moved = await world.StartAsync("copy");

            await world.World.DelayAsync(SettleTime);
            Assert.Equal("1:moved", await MemoryCluster.WriteAsync(moved, "moved"));
        });

    [Fact]
    public void A_copy_finds_an_original_that_has_too_many_clients() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ClientConnectionsMax = 1;
            await world.StartAsync("a");
            await world.World.DelayAsync(SettleTime);
            world.Disks["copy"] = MemoryCluster.CopyOf(world.Disks["a"]);
            await using CallConnection client = await CallConnection.OpenAsync(
                new CallConnectionOptions(),
                world.Network.At("client"),
                MemoryCluster.At("a"),
                world.World.Time,
                CancellationToken.None
            );

            await AssertRefusedAsync(world);
        });

    [Fact]
    public void A_copy_cannot_forward_requests() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            GraftNode original = world.Nodes["b"];
            var caller = new CallConnectionOptions
            {
                Cluster = original.Cluster,
                Node = original.Id,
                Incarnation = new Incarnation(9),
            };

            HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
                await CallConnection.OpenAsync(
                    caller,
                    world.Network.At("copy"),
                    MemoryCluster.At("a"),
                    world.World.Time,
                    CancellationToken.None
                )
            );

            Assert.Contains("already running at b:4001", refused.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void A_node_moves_while_the_connections_of_its_lost_machine_are_still_open() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            world.Network.Cut("b", "a");
            world.Network.Cut("b", "c");
            await world.StopAsync("b");

            GraftNode moved = await world.StartAsync("copy");

            await world.World.DelayAsync(SettleTime);
            Assert.Equal("1:moved", await MemoryCluster.WriteAsync(moved, "moved"));
        });

    [Fact]
    public void A_stopped_cluster_moves_to_addresses_that_its_other_members_had() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            foreach (string name in Members)
            {
                await world.StopAsync(name);
            }

            (world.Disks["a"], world.Disks["b"], world.Disks["c"]) = (
                world.Disks["b"],
                world.Disks["c"],
                world.Disks["a"]
            );
            foreach (string name in Members)
            {
                await world.StartAsync(name, Members);
            }

            await world.World.DelayAsync(SettleTime);
            await AssertUnaffectedAsync(world);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_copy_is_refused_although_no_new_connection_reaches_its_original(bool isSlow) =>
        MemoryCluster.Play(async world =>
        {
            bool isBlocked = false;
            Redirect(world, (_, to) => isBlocked && to == "b" ? "nowhere" : to);
            await CopyAsync(world);
            isBlocked = true;
            if (isSlow)
            {
                Array.ForEach(Members, name => world.Network.Cut(name, "nowhere"));
            }

            await AssertRefusedAsync(world);

            isBlocked = false;
            await AssertUnaffectedAsync(world);
        });

    [Fact]
    public void A_peer_never_dials_a_copy_that_another_peer_refuses() =>
        MemoryCluster.Play(async world =>
        {
            bool isBlocked = false;
            List<string> dialed = [];
            Redirect(world, (from, to) =>
            {
                dialed.Add(to);
                return isBlocked && (to == "b" || (from, to) is ("b", "c")) ? "nowhere" : to;
            });
            await CopyAsync(world);
            isBlocked = true;
            world.Network.Cut("a", "nowhere");
            world.Network.Reset("b", "c");

            await AssertRefusedAsync(world);

            Assert.DoesNotContain("copy", dialed);
        });

    [Fact]
    public void Another_cluster_with_the_same_node_ids_marks_no_directory() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            await RestartAsync(world, "b");
            var caller = new CallConnectionOptions
            {
                Cluster = new ClusterId(7),
                Node = world.Nodes["b"].Id,
                Incarnation = new Incarnation(1),
            };

            Assert.Equal(RefusalCode.OtherCluster, await GetRefusalAsync(world, caller));
        });

    [Fact]
    public void A_node_that_its_peers_have_not_accepted_marks_no_directory() =>
        MemoryCluster.Play(async world =>
        {
            await CopyAsync(world);
            await RestartAsync(world, "b");
            var caller = new CallConnectionOptions
            {
                Cluster = world.Nodes["b"].Cluster,
                Node = world.Nodes["b"].Id,
                Incarnation = new Incarnation(1),
            };
            await world.StopAsync("c");
            await world.StopAsync("a");
            world.Disks["moved"] = MemoryCluster.CopyOf(world.Disks["a"]);
            world.Network.Cut("a", "c");
            Task<GraftNode> starting = world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));

            Assert.Equal(HelloRefusal.NodeIdInUse, await GetRefusalAsync(world, caller));
            await world.StopAsync("b");
            await world.StartAsync("moved");

            await starting;
            Assert.Equal(RefusalCode.EarlierLife, await GetRefusalAsync(world, caller));
        });

    [Fact]
    public void A_copy_that_a_seed_refuses_is_reported_as_a_copy() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");

            node.NodeNetwork.OnSeedRefused(new HelloRefusal(RefusalCode.EarlierLife, 2, 1, ""));

            Assert.Contains("copy of a running member", (await node.Failed)?.Message, StringComparison.Ordinal);
        });

    private static async Task<RefusalCode> GetRefusalAsync(MemoryCluster world, CallConnectionOptions caller)
    {
        HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
            await CallConnection.OpenAsync(
                caller,
                world.Network.At("other"),
                MemoryCluster.At("a"),
                world.World.Time,
                CancellationToken.None
            )
        );
        return refused.Refusal.Code;
    }

    // Applies to the nodes that start from now on.
    private static void UseSecret(MemoryCluster world, string? secret)
    {
        SecretGuard? guard = null;
        if (secret is not null)
        {
            string path = Path.GetTempFileName();
            File.WriteAllText(path, secret.PadRight(64, '0'));
            guard = new SecretGuard(path);
            File.Delete(path);
        }

        world.ChangeSeams = (_, seams) => seams with { Guard = guard };
    }

    private static void Redirect(MemoryCluster world, Func<string, string, string> resolve) =>
        world.ChangeSeams = (name, seams) =>
            seams with
            {
                Network = new RedirectingNetwork(world.Network.At(name), host => resolve(name, host)),
            };

    private static async Task CopyAsync(MemoryCluster world)
    {
        await world.StartThreeAsync();
        await world.World.DelayAsync(SettleTime);
        world.Disks["copy"] = MemoryCluster.CopyOf(world.Disks["b"]);
    }

    private static async Task RestartAsync(MemoryCluster world, string name)
    {
        await world.StopAsync(name);
        await world.StartAsync(name);
        await world.World.DelayAsync(SettleTime);
    }

    private static async Task AssertRefusedAsync(MemoryCluster world)
    {
        OutdatedDirectoryException refused = await Assert.ThrowsAsync<OutdatedDirectoryException>(() =>
            world.StartAsync("copy")
        );
        Assert.Contains("graft backup", refused.Message, StringComparison.Ordinal);
    }

    private static async Task AssertUnaffectedAsync(MemoryCluster world)
    {
        await world.World.DelayAsync(SettleTime);
        foreach (string name in Members)
        {
            Assert.False(world.Nodes[name].Failed.IsCompleted, name);
            await MemoryCluster.WriteAsync(world.Nodes[name], name);
        }
    }

    private sealed class RedirectingNetwork(INetwork inner, Func<string, string> resolve) : INetwork
    {
        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
            inner.ConnectAsync(MemoryCluster.At(resolve(address.Host)), cancellation);

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            inner.ListenAsync(address, cancellation);
    }
}
