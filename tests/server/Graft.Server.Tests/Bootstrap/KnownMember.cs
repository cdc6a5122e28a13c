using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server.Tests;

/// <summary>A fake cluster member, as seen by nodes that are waiting to bootstrap or join.</summary>
/// <param name="cluster">The member's cluster.</param>
/// <param name="isLed">Whether the cluster has a leader.</param>
/// <param name="refusal">The refusal sent to every caller, or null to accept callers.</param>
/// <param name="guard">Authenticates callers, or null for no authentication.</param>
internal sealed class KnownMember(
    ClusterId cluster,
    bool isLed = true,
    HelloRefusal? refusal = null,
    INodeGuard? guard = null
) : IEndpointHost
{
    private static readonly NodeId Id = new(7);

    ClusterId IHelloPolicy.Cluster => cluster;

    /// <summary>Listens at an address until the returned endpoint is disposed.</summary>
    internal static async Task<Endpoint> ListenAsync(
        INetwork network,
        NodeAddress address,
        TimeProvider time,
        KnownMember member
    )
    {
        var endpoint = new Endpoint(
            new EndpointOptions
            {
                Node = Id,
                Incarnation = new Incarnation(1),
                Listen = address,
            },
            network,
            time,
            new SeededRandom(1),
            member
        );
        await endpoint.StartAsync(TestContext.Current.CancellationToken);
        return endpoint;
    }

    Credential? IHelloPolicy.Credential => guard?.Credential;

    ILogins? IHelloPolicy.Logins => guard;

    HelloRefusal? IHelloPolicy.Judge(Hello hello, IReadOnlyList<string> peerNames) => refusal ?? guard?.Judge(hello);

    ValueTask<CallReply> IEndpointHost.ServeAsync(CallRequest request, CancellationToken cancellation) =>
        new(
            new CallReply(
                ReplyStatus.Done,
                new GroupInfo(
                    new Term(1),
                    isLed ? Id : null,
                    new LogIndex(1),
                    new LogIndex(1),
                    Membership.Of([new Member(Id, MemberRole.Voter)]),
                    ImmutableArray<(NodeId, string)>.Empty
                ).Encode()
            )
        );

    void IEndpointHost.Received(PeerMessage message) => message.Release();

    void IEndpointHost.PeerConnected(NodeId node, Welcome welcome) { }

    void IEndpointHost.PeerLost(NodeId node, string why) { }

    void IEndpointHost.PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised) { }

    ISnapshotSource? IEndpointHost.FindSnapshot(GroupId group, EntryId last, NodeId asker) => null;

    void IEndpointHost.Happened(in NetworkEvent what) { }

    void IEndpointHost.Faulted(Exception exception) =>
        throw new InvalidOperationException("The endpoint of a member failed.", exception);
}
