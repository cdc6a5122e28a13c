using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Network.Tests.Links;

public sealed class LinkTests
{
    private static readonly GroupId Group = new(5);

    [Fact]
    [Trait("Tier", "All")]
    public void Messages_arrive_in_order_and_whole() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);

            for (ulong i = 1; i <= 300; i++)
            {
                Assert.True(
                    link.Send(Group, TestNetwork.Append(1, 2, i, 3) with { Round = i }, TestNetwork.Entries(3, 200))
                );
            }

            await town.World.UntilAsync(() => host.Messages.Count == 300, "all have arrived");
            Assert.Equal(
                Enumerable.Range(1, 300).Select(i => (ulong)i),
                host.Messages.Select(each => each.Message.Round)
            );
            Assert.All(host.Messages, each =>
                Assert.Equal(TestNetwork.Entries(3, 200).Select(entry => entry.Payload.ToArray()), each.Payloads)
            );
            Assert.All(host.Messages, each =>
                Assert.Equal((Group, new NodeId(1), new NodeId(2)), (each.Group, each.Message.From, each.Message.To))
            );
            Assert.Equal(0, link.Status.Drops);
        });

    [Fact]
    public void A_message_keeps_its_own_cluster_and_incarnations() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);
            Message message = TestNetwork.Heartbeat(1, 2, 1) with
            {
                Cluster = new ClusterId(77),
                FromIncarnation = new Incarnation(9),
                ToIncarnation = new Incarnation(4),
            };

            link.Send(Group, message, []);

            await town.World.UntilAsync(() => host.Messages.Count == 1, "it has arrived");
            Assert.Equal(message, host.Messages[0].Message);
        });

    [Fact]
    public void A_message_sent_while_first_connecting_arrives() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2);
            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            await Task.Yield();

            await town.World.UntilAsync(
                () => one.Peer(new NodeId(2)).Send(Group, TestNetwork.Heartbeat(1, 2, 1), []),
                "the link takes it"
            );

            await town.World.UntilAsync(() => host.Messages.Count == 1, "it has arrived");
        });

    [Fact]
    public void A_link_without_a_peer_drops_and_counts_and_finds_the_peer_once_it_is_there() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost host) = await town.StartAsync(1);
            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            PeerLink link = one.Peer(new NodeId(2));
            await town.World.DelayAsync(TimeSpan.FromSeconds(30));
            for (ulong i = 0; i < 10; i++)
            {
                link.Send(Group, TestNetwork.Heartbeat(1, 2, i), []);
            }

            await town.World.DelayAsync(TimeSpan.FromSeconds(4));
            Assert.Equal(10, link.Status.Drops);
            Assert.Contains(
                "Can't connect to h2:7000: Connection refused.",
                link.Status.LastError,
                StringComparison.Ordinal
            );
            host.Only(NetworkEventKind.LinkFailed);

            await town.StartAsync(2);
            TimeSpan began = town.World.Time.Elapsed;
            await town.World.UntilAsync(() => link.Status.IsConnected, "it connects");

            Assert.True(town.World.Time.Elapsed - began <= TimeSpan.FromSeconds(3.1));
        });

    [Fact]
    public void A_peer_that_connects_to_us_ends_our_backoff() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            await town.World.DelayAsync(TimeSpan.FromSeconds(30));

            (Endpoint two, _) = await town.StartAsync(2);
            two.SetAddress(new NodeId(1), TestNetwork.AddressOf(1));
            await town.World.DelayAsync(TimeSpan.FromMilliseconds(5));

            Assert.True(one.Peer(new NodeId(2)).Status.IsConnected);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restarted_peer_that_is_not_ready_is_retried_promptly_and_reported_only_if_overdue(bool isOverdue) =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            await town.World.DelayAsync(TimeSpan.FromSeconds(30));
            (Endpoint two, TestHost host) = await town.StartAsync(2);
            host.Judgement = static _ => new HelloRefusal(RefusalCode.NotReady, 0, 0, "Starting.");
            two.SetAddress(new NodeId(1), TestNetwork.AddressOf(1));

            await town.World.DelayAsync(NetworkEvent.StartupGrace * (isOverdue ? 2 : 0.9));
            string? error = one.FindOneWayError(new NodeId(2), NetworkEvent.StartupGrace / 2);
            host.Judgement = static _ => null;
            await town.World.DelayAsync(isOverdue ? one.Options.BackOffMax * 2 : one.Options.PingInterval * 1.1);

            Assert.True(one.Peer(new NodeId(2)).Status.IsConnected);
            Assert.Equal(isOverdue, error is not null);
        });

    [Fact]
    public void A_new_address_is_used_by_the_next_attempt_and_ends_the_backoff() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            one.SetAddress(new NodeId(2), new NodeAddress("nowhere", 1));
            await town.StartAsync(2);
            await town.World.DelayAsync(TimeSpan.FromSeconds(30));

            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            await town.World.DelayAsync(TimeSpan.FromMilliseconds(5));

            Assert.True(one.Peer(new NodeId(2)).Status.IsConnected);
        });

    [Fact] // a pulled cable produces no error, so neither side would otherwise notice
    public void A_half_open_connection_is_found_on_both_sides_within_four_seconds() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost first) = await town.StartAsync(1);
            (_, TestHost second) = await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);

            town.Network.Cut("h1", "h2");
            await town.World.DelayAsync(TimeSpan.FromSeconds(4));

            await town.World.DelayAsync(TimeSpan.FromMilliseconds(1));
            Assert.Equal("The connection timed out: the peer did not respond for 3 s.", Assert.Single(first.Lost).Why);
            Assert.Equal(
                "The connection timed out: the peer sent no data for 3 s.",
                second.Only(NetworkEventKind.ConnectionBroken).Text
            );
            Assert.False(link.Status.IsConnected);

            town.Network.Heal("h1", "h2");
            await town.World.UntilAsync(() => link.Status.IsConnected, "it is connected again");
        });

    [Fact] // a ping is queued after the current write, so a missing pong isn't a timeout yet
    public void A_long_write_times_out_only_if_it_stops_making_progress() =>
        TestNetwork.Play(
            async town =>
            {
                (Endpoint one, TestHost host) = await town.StartAsync(1);
                await using IListener listener = await town
                    .Network.At("h2")
                    .ListenAsync(TestNetwork.AddressOf(2), CancellationToken.None);
                one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
                IConnection slow = (await listener.AcceptAsync(CancellationToken.None))!;
                byte[] welcome = new byte[WireLimits.HelloBytesMax];
                int length = HelloCodec.Write(
                    new Welcome
                    {
                        Version = 1,
                        Features = WireFeatures.All,
                        Cluster = new ClusterId(1),
                        Node = new NodeId(2),
                        Incarnation = new Incarnation(1),
                    },
                    welcome
                );
                await slow.Output.WriteAsync(
                    RawPeer.Frame(FrameType.Welcome, 0, welcome[..length]),
                    CancellationToken.None
                );
                PeerLink link = one.Peer(new NodeId(2));
                await town.World.UntilAsync(() => link.Status.IsConnected, "it is connected");

                // Appends would wait for the window, but the other messages are written at once.
                while (link.Status.QueuedBytes < 1 << 20)
                {
                    Assert.True(link.Send(Group, TestNetwork.Heartbeat(1, 2, ulong.MaxValue), default));
                }

                for (int i = 0; i < 10; i++)
                {
                    // The pipe holds 64 KiB. Read one slice per second.
                    System.IO.Pipelines.ReadResult read = await slow.Input.ReadAsync(CancellationToken.None);
                    slow.Input.AdvanceTo(read.Buffer.End);
                    await town.World.DelayAsync(TimeSpan.FromSeconds(1));
                    Assert.True(link.Status.IsConnected);
                }

                await town.World.DelayAsync(TimeSpan.FromSeconds(4.1));
                Assert.Equal(
                    "The connection timed out: the peer did not respond for 3 s.",
                    Assert.Single(host.Lost).Why
                );
                await slow.DisposeAsync();
            },
            seeds: 3
        );

    [Fact]
    public void A_long_frame_that_arrives_slowly_does_not_time_out() =>
        TestNetwork.Play(
            async town =>
            {
                (_, TestHost host) = await town.StartAsync(2);
                await using RawPeer raw = await RawPeer.GreetAsync(town, 2, RawPeer.PeerHello);
                var ends = new MessageEnds(new ClusterId(1), new NodeId(9), new NodeId(2), new Incarnation(4));
                Message append = TestNetwork.Append(9, 2, 1, 1) with { FromIncarnation = new Incarnation(4) };
                byte[] body = new byte[200_000];
                byte[] frame = RawPeer.Frame(
                    FrameType.Batch,
                    0,
                    body[..MessageCodec.Write(body, Group, append, TestNetwork.Entries(1, 150_000), ends)]
                );

                foreach (byte[] part in frame.Chunk(10_000))
                {
                    await raw.SendAsync(part);
                    await town.World.DelayAsync(TimeSpan.FromSeconds(2));
                }

                Assert.Equal(150_000, Assert.Single(Assert.Single(host.Messages).Payloads).Length);
            },
            seeds: 3
        );

    [Fact]
    public void A_lost_connection_is_reopened_and_reported_once_each_way() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost first) = await town.StartAsync(1);
            (_, TestHost second) = await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);

            town.Network.Reset("h1", "h2");
            await town.World.UntilAsync(
                () => first.Connected.Count == 2 && link.Status.IsConnected,
                "it is connected again"
            );

            Assert.Single(first.Lost);
            Assert.Equal(2, second.Heard.Count);
            Assert.True(link.Send(Group, TestNetwork.Heartbeat(1, 2, 9), []));
            await town.World.UntilAsync(() => second.Messages.Count == 1, "it arrives");
        });

    [Fact]
    public void A_ping_measures_the_round_trip() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);

            await town.World.DelayAsync(TimeSpan.FromSeconds(2));

            Assert.NotNull(link.Status.RoundTrip);
        });

    [Fact] // K: an unbounded queue is a memory leak
    public void A_full_queue_drops_and_never_waits() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1, options => options with { QueuedBytesMax = 10_000 });
            await town.StartAsync(2);
            PeerLink link = await ConnectAsync(town, one, 2);
            town.Network.Cut("h1", "h2");

            int taken = Enumerable
                .Range(0, 1000)
                .Count(i => link.Send(Group, TestNetwork.Append(1, 2, (ulong)i, 1), TestNetwork.Entries(1, 500)));

            Assert.InRange(taken, 1, 20);
            Assert.Equal(1000 - taken, link.Status.Drops);
            Assert.InRange(link.Status.QueuedBytes, 1, 10_000);
        });

    [Fact]
    public void Appends_that_the_node_does_not_release_are_bounded_and_heartbeats_still_pass() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2, options => options with { ReceivedBytesMax = 50_000 });
            host.HoldsMessages = true;
            PeerLink link = await ConnectAsync(town, one, 2);

            for (int i = 0; i < 100; i++)
            {
                link.Send(Group, TestNetwork.Append(1, 2, (ulong)i, 1), TestNetwork.Entries(1, 2000));
                await town.World.DelayAsync(TimeSpan.FromMilliseconds(1));
            }

            link.Send(Group, TestNetwork.Heartbeat(1, 2, 99), []);
            await town.World.UntilAsync(() => host.Messages[^1].Message.Round == 99, "the heartbeat has come");
            Assert.InRange(host.Messages.Count, 20, 30);
            Assert.Contains(host.Events, what => what.Kind == NetworkEventKind.AppendDropped);

            host.Held.ForEach(message => message.Release());
            host.HoldsMessages = false;
            link.Send(Group, TestNetwork.Append(1, 2, 500, 1), TestNetwork.Entries(1, 2000));
            await town.World.UntilAsync(() => host.Messages[^1].Message.Entry.Index.Value == 500, "appends pass again");
        });

    [Fact]
    public void A_forgotten_node_is_left_alone() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost first) = await town.StartAsync(1);
            (_, TestHost second) = await town.StartAsync(2);
            await ConnectAsync(town, one, 2);

            one.Forget(new NodeId(2));
            await town.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Single(first.Lost);
            Assert.Single(second.Heard);
        });

    [Fact] // the simulator depends on this
    public void The_same_seed_gives_the_same_run_and_another_seed_another()
    {
        ulong Run(ulong seed) => WorldContext.Run(seed, async world =>
            {
                await using var town = new TestNetwork(world);
                (Endpoint one, _) = await town.StartAsync(1);
                (Endpoint two, TestHost host) = await town.StartAsync(2);
                PeerLink link = await ConnectAsync(town, one, 2);
                await ConnectAsync(town, two, 1);
                for (ulong i = 0; i < 50; i++)
                {
                    link.Send(Group, TestNetwork.Heartbeat(1, 2, i), []);
                    await world.DelayAsync(TimeSpan.FromMilliseconds(1));
                }

                await world.UntilAsync(() => host.Messages.Count == 50, "all have arrived");
            });

        Assert.Equal(Run(11), Run(11));
        Assert.NotEqual(Run(11), Run(12));
    }

    internal static async Task<PeerLink> ConnectAsync(TestNetwork town, Endpoint endpoint, ulong node)
    {
        endpoint.SetAddress(new NodeId(node), TestNetwork.AddressOf(node));
        PeerLink link = endpoint.Peer(new NodeId(node));
        await town.World.UntilAsync(() => link.Status.IsConnected, $"n{node} is connected");
        return link;
    }
}
