using System.Text.RegularExpressions;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Testing;
using Microsoft.Extensions.Configuration;

namespace Graft.Tests;

/// <summary>Nodes that all have the same <see cref="NodeOptions.Peers"/> form exactly one cluster.</summary>
public sealed partial class PeersTests
{
    private static readonly string[] Three = ["a", "b", "c"];

    public static TheoryData<ulong> Seeds { get; } = TestTier.Seeds(quick: 3, all: 10, soak: 30);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_list_bootstraps_one_cluster_in_any_start_order(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                var random = new SeededRandom(seed);
                UsePeers(world, Three);

                GraftNode[] nodes = await ContextTasks.WhenAllAsync(
                    Three.Select(async name =>
                    {
                        await world.World.DelayAsync(
                            TimeSpan.FromMilliseconds(random.Next(0, 3) * random.Next(0, 900))
                        );
                        return await world.StartAsync(name);
                    })
                );

                Assert.Single(nodes, static node => node.Origin == NodeOrigin.Founded);
                await AssertOneClusterAsync(world, voters: 3);
            },
            seed
        );

    [Fact]
    public void A_wiped_node_waits_while_its_peers_are_down_and_then_joins() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, Three);
            GraftNode founder = (await StartAllAsync(world, Three))[0];
            await MemoryCluster.WriteAsync(founder, "kept");
            await ContextTasks.WhenAllAsync(Three.Select(world.StopAsync));
            world.Disks["a"] = new MemoryDisk();

            Task<GraftNode> wiped = world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));
            Assert.False(wiped.IsCompleted);
            await StartAllAsync(world, "b", "c");

            Assert.Equal((founder.Cluster, NodeOrigin.Joined), ((await wiped).Cluster, (await wiped).Origin));
            Assert.Equal("kept", await MemoryCluster.ReadAsync(await wiped));
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Wiped_peers_join_the_members_that_the_list_omits() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, "a", "b");
            ClusterId cluster = (await StartAllAsync(world, "a", "b", "c", "d", "e"))[0].Cluster;
            await world.StopAsync("a");
            await world.StopAsync("b");
            (world.Disks["a"], world.Disks["b"]) = (new MemoryDisk(), new MemoryDisk());

            // By now the members retry only every few seconds, so the wiped peers find each other first.
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            GraftNode[] wiped = await StartAllAsync(world, "a", "b");

            Assert.All(wiped, node => Assert.Equal(cluster, node.Cluster));
        });

    [Fact]
    public void A_group_that_is_added_to_every_nodes_options_is_created() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, Three);
            await StartAllAsync(world, Three);
            await ContextTasks.WhenAllAsync(Three.Select(world.StopAsync));
            world.Others = static (_, _) => new TestMachine();
            world.Configure += static (_, options) => options.Groups.Add(new GroupId(7));

            GraftNode[] nodes = await StartAllAsync(world, Three);

            await world.World.UntilAsync(
                () => nodes[2].Group(new GroupId(7)).Members.IncomingVoters.Length == 3,
                "the group has three voters"
            );
        });

    [Fact]
    [Trait("Tier", "All")]
    public void One_name_bootstraps_only_when_all_expected_nodes_resolve_and_survives_new_addresses() =>
        MemoryCluster.Play(async world =>
        {
            List<string> records = [];
            Task<GraftNode> StartPeerAsync(string name, string address) =>
                StartAsync(
                    world,
                    name,
                    new Pod(world, address, records),
                    Bind(("Peers", "app:4001"), ("BootstrapExpect", "3"))
                );

            Task<GraftNode>[] starting = [.. Three.Select(name => StartPeerAsync(name, $"{name}1"))];
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));
            records.AddRange(["b1", "c1"]);
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            Assert.DoesNotContain(starting, static task => task.IsCompleted);
            records.Add("a1");
            await ContextTasks.WhenAllAsync(starting);
            await AssertOneClusterAsync(world, voters: 3);

            await ContextTasks.WhenAllAsync(Three.Select(world.StopAsync));
            records.Clear();
            records.AddRange(["a2", "b2", "c2"]);
            await ContextTasks.WhenAllAsync(Three.Select(name => StartPeerAsync(name, $"{name}2")));
            await AssertOneClusterAsync(world, voters: 3);
        });

    [Fact]
    public void A_name_that_resolves_to_loopback_is_advertised_as_the_name() =>
        MemoryCluster.Play(async world =>
        {
            NodeOptions options = Bind(("Peers", "app1:4001"), ("BootstrapExpect", "3"));
            var peers = new PeerDiscovery(options, new Pod(world, "127.0.1.1", ["127.0.1.1"]));

            Assert.Equal(MemoryCluster.At("app1"), await peers.FindOwnAsync(CancellationToken.None));
        });

    [Fact]
    public void A_client_cannot_make_a_peer_bootstrap() =>
        MemoryCluster.Play(async world =>
        {
            UsePeers(world, "a", "b");
            world.Configure += static (name, options) =>
                options.JoinAs = name == "a" ? MemberKind.Learner : MemberKind.Voter;
            Task<GraftNode> learner = world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await using (
                CallConnection connection = await CallConnection.OpenAsync(
                    new CallConnectionOptions { Expected = WaitingCall.Expected },
                    world.Network.At("client"),
                    MemoryCluster.At("a"),
                    world.World.Time,
                    CancellationToken.None
                )
            )
            {
                await connection.CallAsync(
                    CallMethod.Wait,
                    GraftNode.DefaultGroup,
                    new WaitingCall(ShallFound: true, []).Encode(),
                    TimeSpan.FromSeconds(5),
                    CancellationToken.None
                );
            }

            GraftNode voter = await world.StartAsync("b");

            Assert.Equal((NodeOrigin.Joined, NodeOrigin.Founded), ((await learner).Origin, voter.Origin));
        });

    [Fact]
    public void The_statefulset_example_forms_one_cluster() =>
        MemoryCluster.Play(async world =>
        {
            string manifest = ReadManifest();
            List<string> records = [.. Three.Select(static name => $"{name}.key-value-peers")];

            await ContextTasks.WhenAllAsync(
                Three.Select(name =>
                {
                    (string, string)[] settings =
                    [
                        .. Variable()
                            .Matches(manifest.Replace("$(POD_NAME)", name, StringComparison.Ordinal))
                            .Select(static found => (found.Groups["key"].Value, found.Groups["value"].Value)),
                    ];
                    return StartAsync(world, name, new Pod(world, $"{name}.key-value-peers", records), Bind(settings));
                })
            );

            await AssertOneClusterAsync(world, voters: 3);
        });

    [Theory]
    [InlineData("Peers", "a:1", "BootstrapExpect must be set")]
    [InlineData("Peers", "", "Peers: The address is empty")]
    [InlineData("Peers", "a:1, a:1", "must not contain an address twice")]
    [InlineData("Peers", "a:1,0.0.0.0:1", "without a wildcard host")]
    [InlineData("Join:0", "a:1", "Peers cannot be combined")]
    [InlineData("Listen", "a:0", "must have a fixed port")]
    [InlineData("BootstrapExpect", "-1", "must not be negative")]
    public void Invalid_peers_are_rejected(string key, string value, string expected) =>
        Assert.Contains(
            expected,
            Assert.Throws<ArgumentException>(() => Bind(("Peers", "a:1,b:1"), (key, value))).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void Peers_can_be_a_list() =>
        Assert.Equal([new("a", 1), new("b", 2)], Bind(("Peers:0", "a:1"), ("Peers:1", "b:2")).Peers);

    private static string ReadManifest() =>
        File.ReadAllText(Path.Join(SourceTree.Root, "examples", "KeyValue", "statefulset.yaml"));

    internal static void UsePeers(MemoryCluster world, params string[] peers) =>
        world.Configure = (_, options) =>
        {
            (options.Found, options.ForceNew) = (false, false);
            Array.ForEach(peers, peer => options.Peers.Add(MemoryCluster.At(peer)));
        };

    internal static Task<GraftNode[]> StartAllAsync(MemoryCluster world, params string[] names) =>
        ContextTasks.WhenAllAsync(names.Select(name => world.StartAsync(name)));

    private static async Task AssertOneClusterAsync(MemoryCluster world, int voters)
    {
        Assert.Single(world.Nodes.Values.Select(static node => node.Cluster).Distinct());
        foreach (GraftNode node in world.Nodes.Values)
        {
            await MemoryCluster.WriteAsync(node, "x");
        }

        Assert.Equal(voters, world.Leader.Group().Members.IncomingVoters.Length);
    }

    private static NodeOptions Bind(params (string Key, string Value)[] settings)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            ["DataDirectory"] = "data",
            ["Listen"] = "0.0.0.0:4001",
            ["SecretFile"] = "secret",
            ["Tls:CertificatePath"] = "node.pem",
            ["SegmentBytes"] = "1048576",
            ["LogCacheBytes"] = "1048576",
            ["CommandBytesMax"] = "1024",
        };
        Array.ForEach(settings, setting =>
            values[setting.Key.Replace("__", ":", StringComparison.Ordinal)] = setting.Value
        );
        var options = new GraftOptions();
        GraftSection.Bind(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), options);
        return options.ToNodeOptions();
    }

    private static async Task<GraftNode> StartAsync(MemoryCluster world, string name, Pod pod, NodeOptions options)
    {
        world.Disks.TryAdd(name, new MemoryDisk());
        var seams = new NodeSeams
        {
            Disk = world.Disks[name],
            Time = world.World.Time,
            Seed = name[0] + (ulong)world.World.Time.Elapsed.Ticks,
            Network = pod,
            Context = world.World,
        };
        return world.Nodes[name] = await GraftNode.StartAsync(
            options,
            seams,
            static _ => new TestMachine(),
            CancellationToken.None
        );
    }

    [GeneratedRegex(
        """name: Graft__(?<key>\w+), value: "(?<value>[^"]*)" """,
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Variable();

    // A machine with one address, on which every name resolves to the given records.
    private sealed class Pod(MemoryCluster world, string own, List<string> records) : INetwork
    {
        private readonly INetwork _network = world.Network.At(own);

        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
            _network.ConnectAsync(address, cancellation);

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            address.IsAny || address.Host == own
                ? _network.ListenAsync(address with { Host = own }, cancellation)
                : throw new IOException($"{address} is not an address of {own}.");

        ValueTask<IReadOnlyList<string>> INetwork.ResolveAllAsync(string host, CancellationToken cancellation) =>
            records.Count > 0 ? new([.. records]) : throw new IOException($"{host} is unknown.");
    }
}
