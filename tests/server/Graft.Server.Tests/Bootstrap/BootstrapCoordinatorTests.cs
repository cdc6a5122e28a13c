using System.IO.Pipelines;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>
/// Tests, in simulated time, what nodes without data wait for and which of them bootstraps a cluster.
/// </summary>
[Trait("Tier", "All")]
public sealed class BootstrapCoordinatorTests
{
    private static readonly NodeAddress[] Three = [new("a", 1), new("b", 1), new("c", 1)];

    [Fact]
    public void Exactly_one_node_bootstraps_in_any_start_order()
    {
        for (ulong seed = 1; seed <= 200; seed++)
        {
            WorldContext.Run(seed, async world =>
            {
                var random = new SeededRandom(seed);
                var network = new MemoryNetwork();
                List<string> founders = [];
                await Task.WhenAll(
                    Three.Select(address =>
                        StartAsync(address, isToFound: address.Host == "b" || random.Next(0, 1) == 1)
                    )
                );

                Assert.True(founders.Count == 1, $"Seed {seed}: {string.Join(", ", founders)} have founded a cluster.");

                async Task StartAsync(NodeAddress address, bool isToFound)
                {
                    await Task.Delay(
                        TimeSpan.FromMilliseconds(random.Next(0, 500)),
                        world.Time,
                        TestContext.Current.CancellationToken
                    );
                    if (
                        await Room(network, world, address, Three, isToFound)
                            .WaitAsync(TestContext.Current.CancellationToken)
                        is null
                    )
                    {
                        founders.Add(address.Host);

                        // Simulate the duration of a first start, during which the address does not respond.
                        await Task.Delay(
                            TimeSpan.FromMilliseconds(random.Next(0, 500)),
                            world.Time,
                            TestContext.Current.CancellationToken
                        );
                        await KnownMember.ListenAsync(
                            network.At(address.Host),
                            address,
                            world.Time,
                            new KnownMember(new ClusterId(5))
                        );
                    }
                }
            });
        }
    }

    [Fact]
    public void An_unreachable_peer_blocks_bootstrap_indefinitely() =>
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                Task<NodeAddress?> first = Room(network, world, Three[0], Three, isToFound: true)
                    .WaitAsync(TestContext.Current.CancellationToken);
                Task<NodeAddress?> second = Room(network, world, Three[1], Three, isToFound: false)
                    .WaitAsync(TestContext.Current.CancellationToken);
                await Task.Delay(TimeSpan.FromMinutes(10), world.Time, TestContext.Current.CancellationToken);

                Assert.False(first.IsCompleted || second.IsCompleted);

                await using Endpoint member = await KnownMember.ListenAsync(
                    network.At("c"),
                    Three[2],
                    world.Time,
                    new KnownMember(new ClusterId(5))
                );
                Assert.Equal([Three[2], Three[2]], await Task.WhenAll(first, second));
            },
            limit: TimeSpan.FromHours(1)
        );

    [Fact]
    public void A_node_waits_for_a_leaderless_cluster_instead_of_bootstrapping() =>
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                List<string> said = [];
                Task<NodeAddress?> waits = Room(network, world, Three[0], Three[..2], isToFound: true, said.Add)
                    .WaitAsync(TestContext.Current.CancellationToken);
                await using (
                    await KnownMember.ListenAsync(
                        network.At("b"),
                        Three[1],
                        world.Time,
                        new KnownMember(new ClusterId(5), isLed: false)
                    )
                )
                {
                    await Task.Delay(TimeSpan.FromMinutes(10), world.Time, TestContext.Current.CancellationToken);
                    Assert.False(waits.IsCompleted);
                    Assert.Contains(
                        "b:1 belongs to cluster c5, which currently has no leader.",
                        said[^1],
                        StringComparison.Ordinal
                    );
                }

                await using Endpoint led = await KnownMember.ListenAsync(
                    network.At("b"),
                    Three[1],
                    world.Time,
                    new KnownMember(new ClusterId(5))
                );
                Assert.Equal(Three[1], await waits);
            },
            limit: TimeSpan.FromHours(1)
        );

    [Fact]
    public void A_node_joins_an_unlisted_member_that_dials_it() =>
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                Task<NodeAddress?> waits = Room(network, world, Three[0], [], isToFound: false)
                    .WaitAsync(TestContext.Current.CancellationToken);
                await using Endpoint member = await KnownMember.ListenAsync(
                    network.At("c"),
                    Three[2],
                    world.Time,
                    new KnownMember(new ClusterId(5))
                );
                await Task.Delay(TimeSpan.FromMinutes(10), world.Time, TestContext.Current.CancellationToken);
                Assert.False(waits.IsCompleted);

                // The member dials the node that had this address and lost its disk.
                member.Peer(new NodeId(3), Three[0]);

                Assert.Equal(Three[2], await waits);
            },
            limit: TimeSpan.FromHours(1)
        );

    [Fact]
    public void A_refusal_from_an_unlisted_caller_does_not_abort_startup() =>
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                Task<NodeAddress?> waits = Room(network, world, Three[0], Three[..2], isToFound: false)
                    .WaitAsync(TestContext.Current.CancellationToken);
                var refusal = new HelloRefusal(RefusalCode.Unauthorized, 0, 0, "This cluster has another secret.");
                await using Endpoint stranger = await KnownMember.ListenAsync(
                    network.At("c"),
                    Three[2],
                    world.Time,
                    new KnownMember(new ClusterId(6), refusal: refusal)
                );
                stranger.Peer(new NodeId(3), Three[0]);
                await Task.Delay(TimeSpan.FromMinutes(10), world.Time, TestContext.Current.CancellationToken);
                Assert.False(waits.IsCompleted);

                await using Endpoint member = await KnownMember.ListenAsync(
                    network.At("b"),
                    Three[1],
                    world.Time,
                    new KnownMember(new ClusterId(5))
                );
                Assert.Equal(Three[1], await waits);
            },
            limit: TimeSpan.FromHours(1)
        );

    /// <summary>
    /// Otherwise a non-member could relay the node's handshake to a member and be accepted as a node.
    /// </summary>
    [Fact]
    public void Joining_requires_the_secret_and_proofs_cannot_be_relayed()
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, new string('s', 40));
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                var desk = new NodeAuthenticator(
                    new SecretFile(file, world.Time),
                    static () => AccountList.Empty,
                    world.Time
                );
                Task<NodeAddress?> waits = Room(network, world, Three[0], [], isToFound: false, desk: desk)
                    .WaitAsync(TestContext.Current.CancellationToken);

                // The non-member advertises an address from which it relays everything to a member.
                await using IListener listener = await network
                    .At("b")
                    .ListenAsync(Three[1], TestContext.Current.CancellationToken);
                int relayed = 0;
                Task relaying = RelayAsync();
                var invitation = new CallConnectionOptions { Cluster = new ClusterId(5), Advertised = Three[1] };
                await Assert.ThrowsAsync<HelloRefusedException>(async () =>
                    await CallConnection.OpenAsync(
                        invitation,
                        network.At("x"),
                        Three[0],
                        world.Time,
                        TestContext.Current.CancellationToken
                    )
                );
                var member = new KnownMember(new ClusterId(5), guard: desk);
                await using Endpoint real = await KnownMember.ListenAsync(
                    network.At("c"),
                    Three[2],
                    world.Time,
                    member
                );
                await Task.Delay(TimeSpan.FromMinutes(1), world.Time, TestContext.Current.CancellationToken);
                Assert.False(waits.IsCompleted);
                Assert.True(relayed > 0, "The node never connected to the non-member.");

                real.Peer(new NodeId(3), Three[0]);

                Assert.Equal(Three[2], await waits);
                await listener.DisposeAsync();
                await relaying;

                async Task RelayAsync()
                {
                    while (await listener.AcceptAsync(TestContext.Current.CancellationToken) is { } dialed)
                    {
                        relayed++;
                        await using IConnection passed = await network
                            .At("b")
                            .ConnectAsync(Three[2], TestContext.Current.CancellationToken);
                        Task back = PassAsync(passed.Input, dialed.Output);
                        await Record.ExceptionAsync(() => PassAsync(dialed.Input, passed.Output));
                        passed.Abort();
                        await Record.ExceptionAsync(() => back);
                        await dialed.DisposeAsync();
                    }
                }
            },
            limit: TimeSpan.FromHours(1)
        );
        File.Delete(file);
    }

    [Fact]
    public void Without_a_secret_a_caller_is_joined_once_all_named_nodes_answer() =>
        WorldContext.Run(
            1,
            async world =>
            {
                var network = new MemoryNetwork();
                List<string> said = [];
                Task<NodeAddress?> waits = Room(network, world, Three[0], Three[..2], isToFound: false, said.Add)
                    .WaitAsync(TestContext.Current.CancellationToken);
                var other = new KnownMember(new ClusterId(6));
                await using Endpoint caller = await KnownMember.ListenAsync(
                    network.At("c"),
                    Three[2],
                    world.Time,
                    other
                );
                caller.Peer(new NodeId(3), Three[0]);
                await Task.Delay(TimeSpan.FromMinutes(10), world.Time, TestContext.Current.CancellationToken);
                Assert.False(waits.IsCompleted);
                Assert.Contains(
                    "c:1 of cluster c6 expects a node at this address.",
                    said[^1],
                    StringComparison.Ordinal
                );

                // The second node has no data either, so no configured node knows of another cluster.
                Task<NodeAddress?> second = Room(network, world, Three[1], Three[..2], isToFound: false)
                    .WaitAsync(TestContext.Current.CancellationToken);
                Assert.Equal(Three[2], await waits);
                Assert.False(second.IsCompleted);
            },
            limit: TimeSpan.FromHours(1)
        );

    [Fact]
    public void Nodes_of_earlier_releases_are_told_to_ask_again() => WorldContext.Run(1, async world =>
        {
            var network = new MemoryNetwork();
            using var stop = new CancellationTokenSource();
            Task<NodeAddress?> waits = Room(network, world, Three[0], [], isToFound: false).WaitAsync(stop.Token);

            // Earlier releases probe for a cluster this way, and would mistake a successful handshake for having found
            // one.
            HelloRefusedException refused = await Assert.ThrowsAsync<HelloRefusedException>(async () =>
                await CallConnection.OpenAsync(
                    new CallConnectionOptions(),
                    network.At("b"),
                    Three[0],
                    world.Time,
                    TestContext.Current.CancellationToken
                )
            );

            Assert.True(refused.Refusal.IsPassing);
            Cancel(stop);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waits);
        });

    [Theory]
    [InlineData(true, 10, 1, 0)]
    [InlineData(true, 60, 1, 1)]
    [InlineData(false, 1, 0, 1)]
    public void Waiting_is_a_warning_only_if_it_lasts_or_needs_an_operator(
        bool hasPeers,
        int seconds,
        int noteCount,
        int warningCount
    ) => WorldContext.Run(1, async world =>
        {
            List<string> notes = [];
            List<string> warnings = [];
            using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), world.Time);
            BootstrapCoordinator coordinator = Room(
                new MemoryNetwork(),
                world,
                Three[0],
                hasPeers ? Three : [],
                isToFound: false,
                warnings.Add,
                progress: notes.Add
            );

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => coordinator.WaitAsync(stop.Token));

            Assert.Equal((noteCount, warningCount), (notes.Count, warnings.Count));
        });

    [Fact]
    public void Messages_round_trip_and_malformed_ones_are_rejected()
    {
        var call = new WaitingCall(ShallFound: true, [.. Three]);
        Assert.True(WaitingCall.TryRead(call.Encode(), out WaitingCall read));
        Assert.Equal(
            (call.ShallFound, string.Join(' ', call.Others)),
            (read.ShallFound, string.Join(' ', read.Others))
        );
        Assert.False(WaitingCall.TryRead(call.Encode().AsSpan()[..^1], out _));
        Assert.False(WaitingCall.TryRead([2, 0], out _));

        var reply = new WaitingReply(IsFounding: true, 42, "a:1", "It waits.");
        Assert.True(WaitingReply.TryRead(reply.Encode(), out WaitingReply answered));
        Assert.Equal(reply, answered);
        Assert.False(WaitingReply.TryRead([], out _));
    }

    // Relays one direction. PipeReader.CopyToAsync would leave the simulation's context.
    private static async Task PassAsync(PipeReader from, PipeWriter to)
    {
        while (true)
        {
            System.IO.Pipelines.ReadResult read = await from.ReadAsync(CancellationToken.None);
            foreach (ReadOnlyMemory<byte> piece in read.Buffer)
            {
                await to.WriteAsync(piece, CancellationToken.None);
            }

            from.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return;
            }
        }
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which would leave the
    // simulation's context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static BootstrapCoordinator Room(
        MemoryNetwork network,
        WorldContext world,
        NodeAddress address,
        NodeAddress[] named,
        bool isToFound,
        Action<string>? tell = null,
        NodeAuthenticator? desk = null,
        Action<string>? progress = null
    ) =>
        new(
            network.At(address.Host),
            desk ?? new NodeAuthenticator(null, static () => AccountList.Empty, world.Time),
            world.Time,
            tell ?? (static _ => { })
        )
        {
            Address = address,
            Join = named,
            ShouldBootstrap = isToFound,
            InstanceId = address.Host[0],
            LogProgress = progress,
        };
}
