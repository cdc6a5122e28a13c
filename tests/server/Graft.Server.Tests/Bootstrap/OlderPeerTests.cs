using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>Tests that a bootstrapping node detects waiting peers of an older release.</summary>
public sealed class OlderPeerTests
{
    [Theory]
    [InlineData(ReplyStatus.Done, "0900", false)]
    [InlineData(ReplyStatus.Done, "0800", false)]
    [InlineData(ReplyStatus.Done, "0400", false)] // an embedded node
    [InlineData(ReplyStatus.Done, "0700", true)]
    [InlineData(ReplyStatus.Done, "0500", true)]
    [InlineData(ReplyStatus.Done, "", true)]
    [InlineData(CallStatus.Failed, "", true)]
    public void A_node_does_not_bootstrap_a_cluster_that_a_peer_could_not_join(
        ushort status,
        string body,
        bool waits
    ) => WorldContext.Run(1, async world =>
        {
            var network = new MemoryNetwork();
            var peer = new WaitingPeer(status, Convert.FromHexString(body)) { OverloadedReplies = 5 };
            await using Endpoint endpoint = await peer.ListenAsync(network.At("b"), new("b", 1), world.Time);
            List<string> warnings = [];
            var coordinator = new BootstrapCoordinator(
                network.At("a"),
                new NodeAuthenticator(null, static () => AccountList.Empty, world.Time),
                world.Time,
                warnings.Add
            )
            {
                Address = new("a", 1),
                Join = [new("b", 1)],
                ShouldBootstrap = true,
                InstanceId = 1,
                Format = 8,
            };

            Task<NodeAddress?> decision = coordinator.WaitAsync(TestContext.Current.CancellationToken);
            await world.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.Equal((0, !waits), (peer.OverloadedReplies, decision.IsCompleted));
            Assert.Equal(
                waits ? 1 : 0,
                warnings.Count(static each => each.Contains("b:1 runs an older release", StringComparison.Ordinal))
            );
            peer.Reply = (ReplyStatus.Done, [8, 0]);
            Assert.Null(await decision);
        });

    /// <summary>A node without data, which responds to the check for effects replication with a given status.</summary>
    private sealed class WaitingPeer(ushort status, byte[] body) : IEndpointHost
    {
        /// <summary>The number of checks that are still to be rejected as overloaded.</summary>
        internal int OverloadedReplies { get; set; }

        internal (ushort Status, byte[] Body) Reply { get; set; } = (status, body);

        ClusterId IHelloPolicy.Cluster => default;

        internal async Task<Endpoint> ListenAsync(INetwork network, NodeAddress address, TimeProvider time)
        {
            var options = new EndpointOptions
            {
                Node = WaitingCall.Expected,
                Incarnation = new Incarnation(1),
                Listen = address,
            };
            var endpoint = new Endpoint(options, network, time, new SeededRandom(1), this);
            await endpoint.StartAsync(TestContext.Current.CancellationToken);
            return endpoint;
        }

        HelloRefusal? IHelloPolicy.Judge(Hello hello, IReadOnlyList<string> peerNames) =>
            hello.Expected == WaitingCall.Expected
                ? null
                : new HelloRefusal(RefusalCode.NotReady, 0, 0, WaitingCall.Refusal);

        ValueTask<CallReply> IEndpointHost.ServeAsync(CallRequest request, CancellationToken cancellation)
        {
            if (request.Method == CallMethod.Wait)
            {
                return new(new CallReply(ReplyStatus.Done, new WaitingReply(IsFounding: false, 2, "b:1", "").Encode()));
            }

            bool isOverloaded = OverloadedReplies > 0;
            OverloadedReplies -= isOverloaded ? 1 : 0;
            return new(new CallReply(isOverloaded ? CallStatus.Overloaded : Reply.Status, Reply.Body));
        }

        void IEndpointHost.Received(PeerMessage message) => message.Release();

        void IEndpointHost.PeerConnected(NodeId node, Welcome welcome) { }

        void IEndpointHost.PeerLost(NodeId node, string why) { }

        void IEndpointHost.PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised) { }

        ISnapshotSource? IEndpointHost.FindSnapshot(GroupId group, EntryId last, NodeId asker) => null;

        void IEndpointHost.Happened(in NetworkEvent what) { }

        void IEndpointHost.Faulted(Exception exception) =>
            throw new InvalidOperationException("The endpoint of a waiting peer failed.", exception);
    }
}
