using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>Tests that a bootstrapping node detects waiting peers of an older release.</summary>
public sealed class OlderPeerTests
{
    [Theory]
    [InlineData(ReplyStatus.Done, "07", 0)]
    [InlineData(ReplyStatus.Done, "06", 0)]
    [InlineData(ReplyStatus.Done, "05", 5)]
    [InlineData(ReplyStatus.Done, "", 4)]
    [InlineData(CallStatus.Failed, "", 3)]
    public void A_peer_that_is_too_busy_to_report_its_release_is_probed_again(ushort status, string body, int format) =>
        WorldContext.Run(1, async world =>
        {
            var network = new MemoryNetwork();
            var peer = new WaitingPeer(status, Convert.FromHexString(body)) { OverloadedReplies = 5 };
            await using Endpoint endpoint = await peer.ListenAsync(network.At("b"), new("b", 1), world.Time);
            var coordinator = new BootstrapCoordinator(
                network.At("a"),
                new NodeAuthenticator(null, static () => AccountList.Empty, world.Time),
                world.Time,
                static _ => { }
            )
            {
                Address = new("a", 1),
                Join = [new("b", 1)],
                ShouldBootstrap = true,
                InstanceId = 1,
                Format = 6,
            };

            Assert.Null(await coordinator.WaitAsync(TestContext.Current.CancellationToken));

            Assert.Equal(0, peer.OverloadedReplies);
            Assert.Equal(format == 0 ? null : new MixedCluster(2, format), coordinator.MixedCluster);
            Assert.Null(Assert.Single(coordinator.Others).IsLearner);
        });

    [Theory]
    [InlineData(ReplyStatus.Done)]
    [InlineData(CallStatus.Failed)]
    public async Task The_database_knows_of_older_peers_before_its_first_request(ushort status)
    {
        await using Endpoint peer = await new WaitingPeer(status, []).ListenAsync(
            new SocketNetwork(),
            new NodeAddress("127.0.0.1", 0),
            TimeProvider.System
        );
        (int size, int sizeAtCreation) = (0, 0);

        await using TestServer server = await TestServer.StartAsync(
            options =>
            {
                options.WaitsForCluster = true;
                options.Join.Add(peer.ListenAddress);
            },
            change: seams =>
                seams with
                {
                    SetMixedCluster = mixed => size = mixed?.Size ?? 0,
                    Database = group =>
                    {
                        sizeAtCreation = size;
                        return seams.Database(group);
                    },
                }
        );

        Assert.Equal(2, sizeAtCreation);
    }

    /// <summary>A node without data, which responds to the check for effects replication with a given status.</summary>
    private sealed class WaitingPeer(ushort status, byte[] body) : IEndpointHost
    {
        /// <summary>The number of checks that are still to be rejected as overloaded.</summary>
        internal int OverloadedReplies { get; set; }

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
            return new(new CallReply(isOverloaded ? CallStatus.Overloaded : status, body));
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
