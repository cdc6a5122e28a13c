using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// An external record of the cluster's behavior: the single history that all nodes and clients must agree with.
/// </summary>
/// <remarks>
/// <para>It knows nothing about the protocol. It checks these properties:</para>
/// <list type="number">
/// <item>No two nodes apply different entries at the same index, across all incarnations, snapshots and disks.</item>
/// <item>
/// A payload is applied at the index and term that the leader assigned to the proposal, or not at all. So a rejected
/// proposal never appears, no proposal appears twice, and nothing appears without having been proposed.
/// </item>
/// <item>States at the same index are equal, whether they came from the log or from a snapshot.</item>
/// <item>
/// A read sees everything that any node knew to be committed when the read began. This is stronger than
/// linearizability, which only counts writes acknowledged to clients, and costs one comparison. The property holds for
/// Raft because the leader that confirms a read either had those entries when elected, or committed them itself.
/// </item>
/// <item>There is at most one leader per term, across all incarnations.</item>
/// </list>
/// </remarks>
internal sealed class Ledger
{
    private readonly List<EntryId> _ids = [];
    private readonly List<ulong> _payloads = [];
    private readonly List<ulong> _digests = [];
    private readonly Dictionary<ulong, (NodeId Leader, Incarnation Life)> _leaders = [];

    // Indexed by payload number: the position that the leader assigned, or zero if the proposal was rejected or got no
    // response.
    private readonly List<EntryId> _proposed = [EntryId.Zero];
    private StateImage _state;

    /// <summary>The highest commit index that any node has ever known.</summary>
    internal LogIndex HighestCommitted { get; private set; }

    /// <summary>The highest index of a write that was acknowledged to a client.</summary>
    internal LogIndex HighestAcknowledged { get; private set; }

    internal long Acknowledged { get; private set; }

    internal long ReadsServed { get; private set; }

    /// <summary>Allocates <paramref name="count"/> consecutive payload numbers and returns the first.</summary>
    internal ulong NumberPayloads(int count)
    {
        ulong first = (ulong)_proposed.Count;
        for (int i = 0; i < count; i++)
        {
            _proposed.Add(EntryId.Zero);
        }

        return first;
    }

    internal void RecordProposed(ulong payload, EntryId id) => _proposed[(int)payload] = id;

    internal void RecordCommitted(LogIndex commit) => HighestCommitted = LogIndex.Max(HighestCommitted, commit);

    internal void RecordLeader(Term term, NodeId leader, Incarnation incarnation)
    {
        if (_leaders.TryGetValue(term.Value, out (NodeId Leader, Incarnation Life) known))
        {
            Violation.Unless(
                known == (leader, incarnation),
                "there must be at most one leader per term",
                known,
                leader
            );
        }
        else
        {
            _leaders.Add(term.Value, (leader, incarnation));
        }
    }

    /// <summary>
    /// Records and checks that a node applied an entry. A witness has no payloads, so only the entry ID is checked.
    /// </summary>
    internal void RecordApplied(NodeId node, in LogEntry entry, bool isWitness)
    {
        int position = (int)(entry.Id.Index.Value - 1);
        if (position >= _ids.Count)
        {
            Violation.Unless(position == _ids.Count, "entries must be applied without a gap", entry, _ids.Count);
            _ids.Add(entry.Id);
        }

        Violation.Unless(
            _ids[position] == entry.Id,
            "all nodes must apply the same entry at a given index",
            _ids[position],
            (node, entry)
        );
        if (isWitness)
        {
            return;
        }

        if (position < _payloads.Count)
        {
            Violation.Unless(
                _payloads[position] == entry.Payload,
                "all nodes must apply the same payload at a given index",
                _payloads[position],
                (node, entry)
            );
            return;
        }

        Violation.Unless(position == _payloads.Count, "payloads must be applied without a gap", entry, _payloads.Count);
        Violation.Unless(
            entry.Payload < (ulong)_proposed.Count,
            "only proposed payloads may be applied",
            entry,
            _proposed.Count
        );
        Violation.Unless(
            entry.Payload == 0 || _proposed[(int)entry.Payload] == entry.Id,
            "a payload must be applied at the index and term assigned to its proposal, or not at all",
            entry.Payload == 0 ? default : _proposed[(int)entry.Payload],
            (node, entry)
        );
        _payloads.Add(entry.Payload);
        _state = _state.Apply(entry);
        _digests.Add(_state.Digest);
    }

    /// <summary>
    /// Checks a node's state against the history, whether the state came from the log or from a snapshot.
    /// </summary>
    internal void CheckState(NodeId node, StateImage state)
    {
        if (state.Applied == LogIndex.Zero)
        {
            return;
        }

        int position = (int)(state.Applied.Value - 1);
        Violation.Unless(
            position < _digests.Count,
            "a state must not be ahead of the applied entries",
            (node, state),
            _digests.Count
        );
        Violation.Unless(
            _digests[position] == state.Digest,
            "states at the same index must be equal",
            (node, state),
            _digests[position]
        );
    }

    /// <summary>Records that a write was acknowledged to a client, and so must stay at this index forever.</summary>
    internal void RecordAcknowledged(LogIndex index)
    {
        Violation.Unless(index <= HighestCommitted, "an acknowledged write must be committed", index, HighestCommitted);
        HighestAcknowledged = LogIndex.Max(HighestAcknowledged, index);
        Acknowledged++;
    }

    /// <summary>Records and checks a read that is served at applied index <paramref name="served"/>.</summary>
    internal void RecordRead(NodeId node, in OpenRead read, in ReadResult result, LogIndex served)
    {
        Violation.Unless(
            result.Index >= read.Floor,
            "a read must see every entry committed before the read began",
            (node, result),
            read
        );
        Violation.Unless(
            served >= result.Index,
            "a read must not be served before its read index is applied",
            (node, result),
            served
        );
        ReadsServed++;
    }
}
