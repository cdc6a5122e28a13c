using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Tracks addresses that this cluster and another one both attribute to one of their members.</summary>
/// <remarks>
/// The usual cause is a node that was restarted with an empty disk and the option to bootstrap a cluster. The two
/// clusters never mix, because every handshake includes the cluster ID. But a client that knows only the address cannot
/// distinguish them, so the operator must be warned. The other side's claims are not authenticated.
/// </remarks>
/// <param name="time">The clock.</param>
internal sealed class AddressConflicts(TimeProvider time)
{
    /// <summary>
    /// How long another cluster's claim to this node's address is remembered. By default, a member retries an
    /// unreachable peer within 5.5 seconds (<see cref="FoundingWatch.WaitOf"/>), so this much silence means that the
    /// retries have stopped.
    /// </summary>
    internal static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, ClusterId> _replaced = [];
    private Hello? _claim;
    private long _claimedAt;

    /// <summary>Records that a node of another cluster responds at a member's address.</summary>
    internal void Replaced(NodeId member, ClusterId other)
    {
        lock (_gate)
        {
            _replaced[member] = other;
        }
    }

    /// <summary>Clears the conflict because the member responds again or has been removed.</summary>
    internal void End(NodeId member)
    {
        lock (_gate)
        {
            _replaced.Remove(member);
        }
    }

    /// <summary>
    /// Records a rejected handshake, if the sender is a member of another cluster that expects a peer at this address.
    /// </summary>
    /// <param name="hello">The handshake.</param>
    /// <param name="own">This node's cluster.</param>
    internal void RecordClaim(Hello hello, ClusterId own)
    {
        bool isOfMember = hello is { Kind: ConnectionKind.Peer, Node: not null, Expected: not null };
        if (isOfMember && hello.Cluster.Value != 0 && hello.Cluster != own)
        {
            lock (_gate)
            {
                (_claim, _claimedAt) = (hello, time.GetTimestamp());
            }
        }
    }

    /// <summary>Describes the current conflicts, or returns an empty string if there are none.</summary>
    /// <param name="own">This node's address.</param>
    /// <param name="find">Returns a member's address, or null if unknown.</param>
    internal string Describe(NodeAddress own, Func<NodeId, NodeAddress?> find)
    {
        List<string> sentences = [];
        lock (_gate)
        {
            foreach ((NodeId member, ClusterId other) in _replaced)
            {
                string place = find(member) is { } address ? $", {address}" : "";
                sentences.Add($"A node of cluster {other} is responding at the address of member {member}{place}.");
            }

            if (_claim is { } claim && time.GetElapsedTime(_claimedAt) < Lifetime)
            {
                string place = claim.Advertised is { } address ? $" at {address}" : "";
                sentences.Add(
                    $"Cluster {claim.Cluster} lists {own} as the address of its member {claim.Expected}, and "
                        + $"{claim.Node}{place} is trying to connect to that member there."
                );
            }
        }

        return string.Join(' ', sentences);
    }
}
