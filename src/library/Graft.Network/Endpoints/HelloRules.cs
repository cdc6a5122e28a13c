using System.Globalization;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The checks that every accepting node applies to a handshake, in order, before consulting the host's policy.
/// </summary>
internal static class HelloRules
{
    /// <summary>
    /// Validates a handshake against the acceptor: protocol versions, self-connection, expected node, cluster,
    /// and the release of a peer.
    /// </summary>
    /// <param name="hello">The dialing side's handshake.</param>
    /// <param name="cluster">The acceptor's cluster, or zero if unknown.</param>
    /// <param name="node">The acceptor's node id.</param>
    /// <param name="incarnation">The acceptor's incarnation.</param>
    /// <returns>The refusal for the first failed check, or null if all pass.</returns>
    public static HelloRefusal? Check(Hello hello, ClusterId cluster, NodeId node, Incarnation incarnation)
    {
        ArgumentNullException.ThrowIfNull(hello);
        if (hello.Versions.NewestInCommon(VersionRange.Spoken) is null)
        {
            return new HelloRefusal(
                RefusalCode.VersionUnknown,
                Packed(hello.Versions),
                Packed(VersionRange.Spoken),
                $"No common protocol version: the connecting side supports versions {hello.Versions}, and the "
                    + $"accepting node supports {VersionRange.Spoken}."
            );
        }

        // A handshake with our own node ID comes from this node or from a copy of this node. Neither is a peer (bug L06
        // in docs/internals/museum.md).
        if (hello.Node == node)
        {
            return new HelloRefusal(
                RefusalCode.SelfConnection,
                hello.Incarnation.Value,
                incarnation.Value,
                hello.Incarnation == incarnation
                    ? $"{node} connected to itself: the address that it dialed is one of its own."
                    : $"Two nodes have the ID {node}: the connecting node (incarnation {hello.Incarnation}) and "
                        + $"the accepting node (incarnation {incarnation}). A data directory was copied."
            );
        }

        // If both the node and the cluster differ, a peer that is looking for a lost member gets the cluster mismatch,
        // because the operator needs to know that two clusters use one address. A client gets the node mismatch
        // instead, and uses the address again once the expected node responds there.
        bool isOther = hello.Cluster != cluster && hello.Cluster.Value != 0 && cluster.Value != 0;
        if (hello.Expected is { } expected && expected != node && !(isOther && hello.Kind == ConnectionKind.Peer))
        {
            return new HelloRefusal(
                RefusalCode.OtherNode,
                expected.Value,
                node.Value,
                node == WaitingCall.Expected
                        ? $"Expected {expected} at this address, but found a node that has no data and is "
                            + "waiting for a cluster."
                    : expected == WaitingCall.Expected
                        ? "Expected a node that has no data and is waiting for a cluster, but the node at this "
                            + "address already belongs to a cluster."
                    : $"Expected {expected} at this address, but found {node}."
            );
        }

        if (isOther)
        {
            return new HelloRefusal(
                RefusalCode.OtherCluster,
                hello.Cluster.Value,
                cluster.Value,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Cluster ID mismatch: the connecting side belongs to cluster {hello.Cluster}, and the "
                        + $"accepting node belongs to cluster {cluster}."
                )
            );
        }

        return hello.Kind == ConnectionKind.Peer ? OldestRelease.Check(hello.Node, hello.Features) : null;
    }

    /// <summary>
    /// Rejects credentials that are bound to another node's address. Such credentials indicate that the server at that
    /// address is relaying the client's handshake.
    /// </summary>
    internal static HelloRefusal? CheckTarget(Hello hello, NodeAddress? advertised) =>
        hello.Target is { } target && target != advertised
            ? new HelloRefusal(
                RefusalCode.Unauthorized,
                0,
                0,
                $"The credentials are bound to the address {target}, but this node's advertised address "
                    + $"is {advertised}."
            )
            : null;

    private static ulong Packed(VersionRange range) => ((ulong)range.Min << 16) | range.Max;
}
