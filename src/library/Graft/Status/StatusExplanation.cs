using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>Describes a status in text: each problem and the remedy, most urgent first.</summary>
internal static class StatusExplanation
{
    private const int LinkQueueMax = 1 << 20;

    internal static string Of(NodeId node, Exception failure) =>
        $"{node} has failed and no longer serves requests: {failure.Message} Fix the cause, and restart the node.";

    internal static IEnumerable<string> Of(GroupStatus status)
    {
        if (status.Ended is { } ended)
        {
            yield return $"{status.Node} no longer participates in {status.Group}: {ended} The last term was "
                + $"{status.Term}. The group stays stopped on this node until the node is restarted.";
        }

        foreach (string sentence in OfDamage(status).Concat(OfLeadership(status)).Concat(OfLoad(status)))
        {
            yield return sentence;
        }
    }

    /// <summary>Explains to a waiting caller why the group has no leader.</summary>
    internal static string OfLeaderless(GroupStatus status) => status.WithNames(string.Join(" ", OfLeadership(status)));

    // If too few voters are reachable, report that first: the lost quorum is the cause, and the protocol's state is
    // only a symptom.
    private static IEnumerable<string> OfLeadership(GroupStatus status)
    {
        string[] protocol = status.Raft is { } raft ? [raft.Explain()] : [];
        return OfQuorum(status) is { } lost
            ? [lost, .. OfPeers(status), .. protocol]
            : [.. protocol, .. OfPeers(status)];
    }

    private static IEnumerable<string> OfDamage(GroupStatus status)
    {
        if (status.Disk.Failure is { } failure)
        {
            yield return $"The log of {status.Node} has failed: {failure} Replace the disk, and restart the node.";
        }

        if (status.Halted is { } halted)
        {
            yield return "The state machine has stopped applying entries on this node, but the node still votes. "
                + $"{halted.Message}";
        }

        // The message of a halt for divergence already describes the divergence.
        if (status is { Divergence: { } divergence, Halted: not { Reason: HaltReason.Diverged } })
        {
            yield return divergence;
        }

        if (status.Execution?.Problem is { } problem)
        {
            yield return $"{status.Node} can't execute commands, so this node yields leadership to other nodes. "
                + problem;
        }

        if (status.Removed is { } removed)
        {
            yield return $"{status.Node} was removed by the membership change at index {removed}. "
                + "If this was a mistake, add the node again with 'graft member add'.";
        }

        if (status.ClockExcess > TimeSpan.Zero)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"The wall clock of {status.Node} is {status.ClockExcess.TotalSeconds:0} s ahead of most voters' "
                    + $"clocks, so this node yields leadership to other nodes. Correct the clock."
            );
        }

        if (status.LogTimeExcess > TimeSpan.Zero)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"The timestamps of commands are {status.LogTimeExcess.TotalSeconds:0} s ahead of the nodes' "
                    + $"clocks, because "
            ) + "a leader's clock was once ahead. Timestamps advance at half speed until the clocks catch up.";
        }

        if (status.Disk.IsFull)
        {
            yield return $"The disk of {status.Node} is full. The node rejects writes but still votes, and reads that "
                + $"need the latest writes may be delayed. Free some disk space, and the node resumes automatically."
                + status.Disk.Usage?.Explain(status.Group);
        }
    }

    // During a membership change, an election requires a majority of both the new and the old voters.
    private static string? OfQuorum(GroupStatus status) =>
        status is { Raft.Leader: null, Removed: null }
            ? OfQuorum(status, status.Membership.IncomingVoters) ?? OfQuorum(status, status.Membership.OutgoingVoters)
            : null;

    private static string? OfQuorum(GroupStatus status, ReadOnlySpan<NodeId> voters)
    {
        int reachable = 0;
        foreach (NodeId voter in voters)
        {
            reachable += voter == status.Node || IsReachable(status, voter) ? 1 : 0;
        }

        return reachable < new MajorityQuorum(voters.Length).Size
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"No quorum: only {reachable} of {voters.Length} voters can be reached, and electing a leader requires "
                    + $"a majority. Start the other nodes, or check the network."
            )
            : null;
    }

    private static IEnumerable<string> OfPeers(GroupStatus status)
    {
        foreach (PeerStatus peer in status.Peers)
        {
            if (peer.Link is not { } link)
            {
                continue;
            }

            if (link.Address is null)
            {
                yield return $"The address of {peer.Node} is unknown. Start that node so that it "
                    + "announces its address.";
            }
            else if (!link.IsConnected)
            {
                yield return link.LastError.Length == 0
                    ? $"{peer.Node} at {link.Address} is not connected yet."
                    : $"{peer.Node} at {link.Address} is not connected: {link.LastError}";
            }
            else if (link.RoundTrip is { } roundTrip && roundTrip > status.ElectionTimeout / 4)
            {
                yield return $"The round-trip time to {peer.Node} is {Text(roundTrip)}, which is high for an election "
                    + $"timeout of {Text(status.ElectionTimeout)} and can cause unnecessary elections. "
                    + "Increase the election timeout, or check the network.";
            }
            else if (link.QueuedBytes > LinkQueueMax)
            {
                yield return string.Create(
                    CultureInfo.InvariantCulture,
                    $"{link.QueuedBytes} bytes are waiting to be sent to {peer.Node}: "
                        + $"the network cannot keep up with the writes."
                );
            }

            if (LacksInboundLink(status, peer))
            {
                yield return $"{peer.Node} at {link.Address} is reachable, but has no connection back to "
                    + $"{status.Node}, "
                    + $"so no messages arrive from that peer. Check that {peer.Node} can reach this node's "
                    + "advertised address (Advertised, or else Listen).";
            }
        }
    }

    private static IEnumerable<string> OfLoad(GroupStatus status)
    {
        if (status.Disk.LastFlush is { } flush && DiskStatus.IsSlow(flush))
        {
            yield return $"The last fsync took {Text(flush)}, and every write waits for an fsync. "
                + "Check for other processes that use the disk, or use a faster disk.";
        }

        if (status.SnapshotFailure is { } failure)
        {
            yield return $"The last snapshot failed, so the log grows until a retry succeeds. {failure}";
        }

        if (status.AwaitsSnapshot)
        {
            yield return "This node is too far behind to catch up from the log, and is waiting for a snapshot. "
                + "If that makes no progress, check the logs and the free disk space of this node and the leader.";
        }
        else if (status.IsRestoring)
        {
            yield return "The state machine is loading its state from disk or from a snapshot. "
                + "Reads wait until loading completes.";
        }
        else if (status is { IsApplyLagging: true, Halted: null, IsWitness: false })
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"{status.ApplyLag} committed entries have not been applied yet: "
                    + $"the state machine cannot keep up with the writes."
            );
        }

        if (status.Progress.Describe() is { } impairment)
        {
            yield return $"This node can't serve the group, because {impairment}. Check its disk, network and load.";
        }

        PendingStatus pending = status.Pending;
        if (pending.WritesHeld > 0)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"Writes waiting for a leader: {pending.WritesHeld}."
            );
        }

        if (pending.QueuedBytes > pending.QueuedBytesMax / 2)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"The write queue holds {pending.QueuedBytes} of at most {pending.QueuedBytesMax} bytes. "
                    + $"Writes are rejected when the queue is full. Reduce the write concurrency."
            );
        }
    }

    // A missing link doesn't show that the peer is unreachable.
    private static bool IsReachable(GroupStatus status, NodeId node) =>
        status.Peers.FirstOrDefault(peer => peer.Node == node) is not { } peer
        || (peer.Link is not { IsConnected: false } && !LacksInboundLink(status, peer));

    // A peer's messages arrive on a connection that the peer opens. That connection is expected if this node is the
    // leader or the group has no leader, whereas two followers exchange no messages.
    private static bool LacksInboundLink(GroupStatus status, PeerStatus peer) =>
        peer is { Link.IsConnected: true, SilentFor: null } && (status.Role == Role.Leader || status.Leader is null);

    private static string Text(TimeSpan span) =>
        $"{span.TotalMilliseconds.ToString("0.#", CultureInfo.InvariantCulture)} ms";
}
