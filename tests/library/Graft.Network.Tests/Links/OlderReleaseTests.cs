using Graft.Consensus;

namespace Graft.Network.Tests.Links;

/// <summary>Tests that both sides of a peer connection refuse a release before 0.6.0.</summary>
public sealed class OlderReleaseTests
{
    [Theory]
    [InlineData(1)] // 0.1.0 to 0.3.0
    [InlineData(1 | 2)] // 0.4.0
    [InlineData(1 | 2 | 4 | 128)] // 0.5.0
    [InlineData(1 | 2 | 4 | 8 | 128)] // 0.5.0 during startup
    public void The_acceptor_refuses_an_older_peer_and_names_both_ways_out(ulong features) =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);

            await using RawPeer raw = await RawPeer.GreetAsync(town, 2, RawPeer.PeerHello with { Features = features });

            Assert.Equal(HelloRefusal.OlderRelease, raw.Refusal().Code);
            AssertNamesBothWays(raw.Refusal().Text);
            AssertNamesBothWays(host.Only(NetworkEventKind.HelloRefused).Text);
            Assert.Empty(host.Heard);
        });

    // Release 0.6.0 announces no features on these connections.
    [Theory]
    [InlineData(ConnectionKind.Call)]
    [InlineData(ConnectionKind.Snapshot)]
    public void Other_connections_of_a_node_need_no_features(ConnectionKind kind) =>
        TestNetwork.Play(async town =>
        {
            await town.StartAsync(2);
            Hello hello = RawPeer.PeerHello with { Kind = kind, Features = 0 };

            await using RawPeer raw = await RawPeer.GreetAsync(town, 2, hello);

            Assert.Equal(FrameType.Welcome, raw.Reader.Header.Type);
        });

    [Fact]
    public void The_dialer_refuses_an_older_peer_until_it_is_upgraded_and_reports_that_once() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, TestHost host) = await town.StartAsync(1);
            IListener older = await town.Network.At("h2").ListenAsync(TestNetwork.AddressOf(2), CancellationToken.None);
            PeerLink link = one.Peer(new NodeId(2), TestNetwork.AddressOf(2));
            var welcome = new Welcome
            {
                Version = 1,
                Features = 1 | 2 | 4 | 128,
                Cluster = new ClusterId(1),
                Node = new NodeId(2),
                Incarnation = new Incarnation(1),
            };
            byte[] body = new byte[WireLimits.HelloBytesMax];
            int length = HelloCodec.Write(welcome, body);
            byte[] frame = RawPeer.Frame(FrameType.Welcome, 0, body[..length]);

            for (int attempt = 0; attempt < 3; attempt++)
            {
                await using IConnection connection = (await older.AcceptAsync(CancellationToken.None))!;
                await connection.Output.WriteAsync(frame, CancellationToken.None);
                await town.World.DelayAsync(TimeSpan.FromMilliseconds(10));
            }

            Assert.True(link.IsPeerTooOld);
            Assert.Empty(host.Connected);
            AssertNamesBothWays(host.Only(NetworkEventKind.LinkFailed).Text);

            await older.DisposeAsync();
            await town.StartAsync(2);
            await town.World.UntilAsync(() => link.Status.IsConnected, "the upgraded peer is connected");
            Assert.False(link.IsPeerTooOld);
        });

    private static void AssertNamesBothWays(string text) =>
        Assert.Matches(@"upgrade every node to 0\.6\.0 first.* or stop all nodes and upgrade them together\.$", text);
}
