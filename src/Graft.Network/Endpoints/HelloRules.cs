using System.Globalization;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The checks that every acceptor applies to a handshake, in order, before consulting its host.</summary>
public static class HelloRules
{
    /// <summary>
    /// Validates a handshake against the acceptor: protocol versions, self-connection, expected node and cluster.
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
                $"You speak versions {hello.Versions} of the protocol, this node {VersionRange.Spoken}."
            );
        }

        // A node that sees its own id has reached itself or a copy of itself. Neither is a peer (bug museum L06).
        if (hello.Node == node)
        {
            return new HelloRefusal(
                RefusalCode.SelfConnection,
                hello.Incarnation.Value,
                incarnation.Value,
                hello.Incarnation == incarnation
                    ? $"You are {node} and so am I: the address leads back to you."
                    : $"You are {node} in life {hello.Incarnation}, and I am {node} in life {incarnation}: one data directory was copied."
            );
        }

        // For a peer looking for a lost member, a cluster mismatch takes precedence, because its operator has two
        // clusters at one address. A client gets the node mismatch instead, and returns once the expected node
        // responds.
        bool isOther = hello.Cluster != cluster && hello.Cluster.Value != 0 && cluster.Value != 0;
        if (hello.Expected is { } expected && expected != node && !(isOther && hello.Kind == ConnectionKind.Peer))
        {
            return new HelloRefusal(
                RefusalCode.OtherNode,
                expected.Value,
                node.Value,
                node == WaitingCall.Expected
                        ? $"You expect {expected}; at this address is a node without data, which waits for a cluster."
                    : expected == WaitingCall.Expected
                        ? "You expect a node without data, which waits for a cluster; this one belongs to a cluster."
                    : $"You expect {expected}; at this address lives {node}."
            );
        }

        return isOther
            ? new HelloRefusal(
                RefusalCode.OtherCluster,
                hello.Cluster.Value,
                cluster.Value,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"You belong to cluster {hello.Cluster}, this node to {cluster}."
                )
            )
            : null;
    }

    /// <summary>
    /// Refuses credentials bound to another address, which means that the server dialed there is relaying them.
    /// </summary>
    internal static HelloRefusal? CheckTarget(Hello hello, NodeAddress? advertised) =>
        hello.Target is { } target && target != advertised
            ? new HelloRefusal(
                RefusalCode.Unauthorized,
                0,
                0,
                $"This login is for {target}, and this node is reached at {advertised}."
            )
            : null;

    private static ulong Packed(VersionRange range) => ((ulong)range.Min << 16) | range.Max;
}
