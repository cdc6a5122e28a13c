using Graft.Simulation.Core;

namespace Graft.Consensus.Tests;

// Event tracing, and checks that span the disks of several nodes.
internal sealed partial class ScriptedCluster
{
    /// <summary>Receives every event, if set.</summary>
    internal ClusterTracer? Narrator { get; set; }

    internal bool Knows(ulong id) => _nodes.ContainsKey(id);

    /// <summary>Restores all cut links to and from <paramref name="id"/>.</summary>
    internal void Rejoin(ulong id) => _cuts.RemoveWhere(cut => cut.From.Value == id || cut.To.Value == id);

    /// <summary>Advances time to the node's next deadline and ticks only that node.</summary>
    internal void Tick(ulong id)
    {
        ScriptedNode node = _nodes[id];
        if (node.Core.NextDeadline != Instant.Never)
        {
            Now = Instant.Later(Now, node.Clock.When(node.Core.NextDeadline));
        }

        node.Core.Tick(node.Clock.Read(Now));
        Settle(node);
    }

    /// <summary>
    /// Delivers the oldest matching in-flight message and then the awaited snapshot in one batch, so that the core
    /// produces a single <c>Ready</c> for both.
    /// </summary>
    internal void DeliverWithSnapshot(ulong id, Func<Message, bool> matches, SnapshotImage image)
    {
        ScriptedNode node = _nodes[id];
        InFlightMessage flight = _flights.First(flight => matches(flight.Envelope.Message));
        _flights.Remove(flight);
        node.Host!.Receive(flight.Envelope, node.Clock.Read(Now));
        node.Host.ReceiveSnapshot(image, node.Clock.Read(Now));
        Settle(node);
    }

    // DURABLE: an entry committed by a leader is on disk on a majority of each half of the entry's configuration.
    private void CheckStored(ScriptedNode node)
    {
        RaftCore core = node.Core;
        if (core.Role != Role.Leader || core.CommitIndex <= core.Log.Base.Index)
        {
            return;
        }

        var committed = new EntryId(core.Log.TermAt(core.CommitIndex), core.CommitIndex);
        Membership inForce = core.MembershipAt(core.CommitIndex, out _);
        Assert.True(
            IsOnMajority(inForce.IncomingVoters, committed) && IsOnMajority(inForce.OutgoingVoters, committed),
            $"{core.Id} has committed {committed}, which no quorum of {inForce} has on disk."
        );
    }

    private bool IsOnMajority(ReadOnlySpan<NodeId> voters, EntryId entry)
    {
        int stored = 0;
        foreach (NodeId voter in voters)
        {
            stored += _nodes.TryGetValue(voter.Value, out ScriptedNode? node) && Holds(node.Disk, entry) ? 1 : 0;
        }

        return voters.Length == 0 || stored > voters.Length / 2;
    }

    private static bool Holds(CoreDisk disk, EntryId entry) =>
        disk.LogStart.Index >= entry.Index
        || disk.Snapshot?.Snapshot.Last.Index >= entry.Index
        || disk.Find(entry.Index)?.Id == entry;
}
