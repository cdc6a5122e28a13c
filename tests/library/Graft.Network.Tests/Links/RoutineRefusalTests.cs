using Graft.Consensus;

namespace Graft.Network.Tests.Links;

/// <summary>Tests which refused handshakes are part of a healthy start, and so aren't logged as warnings.</summary>
public sealed class RoutineRefusalTests
{
    [Theory]
    [InlineData(RefusalCode.NotReady, 10, new[] { true })]
    [InlineData(RefusalCode.NotReady, 60, new[] { true, false })]
    [InlineData(RefusalCode.Unauthorized, 60, new[] { false })]
    public void A_refused_link_is_routine_only_while_the_peer_may_be_starting(
        RefusalCode code,
        int seconds,
        bool[] expected
    ) =>
        TestNetwork.Play(async network =>
        {
            (Endpoint one, TestHost host) = await network.StartAsync(1);
            (_, TestHost peer) = await network.StartAsync(2);
            peer.Judgement = _ => new HelloRefusal(code, 0, 0, "Refused.");

            one.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));
            one.Peer(new NodeId(2));
            await network.World.DelayAsync(TimeSpan.FromSeconds(seconds));

            Assert.Equal(expected, host.Events.Select(static each => each.IsRoutine));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_handshake_for_another_node_is_routine_only_if_it_is_a_bootstrap_probe(bool isProbe) =>
        TestNetwork.Play(async network =>
        {
            (_, TestHost host) = await network.StartAsync(2);
            Hello hello = RawPeer.PeerHello with { Expected = isProbe ? WaitingCall.Expected : new NodeId(3) };

            await using RawPeer raw = await RawPeer.GreetAsync(network, 2, hello);

            Assert.Equal(isProbe, host.Only(NetworkEventKind.HelloRefused).IsRoutine);
        });
}
