using Graft.Consensus;

namespace Graft.Simulation.Core;

// A scenario in which a follower's log overtakes an incoming snapshot. The snapshot must be offered while the log lacks
// the snapshot's last entry, and installed when the log extends past that entry but the follower doesn't yet know that
// the entry is committed. This requires four delays, each as long as the others allow.
internal sealed partial class World
{
    private readonly HeldAppends _held = new();

    // Entries to a follower are delayed. The leader considers them lost, compacts the log and offers a snapshot. The
    // entries then arrive, and the snapshot is passed to a core whose log has just grown past the snapshot.
    private void SnapshotOvertaken(SimNode leader)
    {
        // Run one scenario at a time. Start the next only if the previous scenario has finished, or its leader never
        // reached the moment for taking the snapshot.
        bool isBusy = _held.IsActive && !_nodes[_held.From].Fetch.IsToBeTakenMidstream;
        if (isBusy || Follower(leader) is not { } follower)
        {
            return;
        }

        Release(_nodes[_held.To], null);
        Trace(follower.Slot, $"entries from {leader.Id} are delayed until after a snapshot offer");
        _held.Begin(leader.Slot, follower.Slot);
        _queue.Add(_time + (_t * 3), EventKind.Release, 0, 0, _held.Number);
        long gap = Math.Max(1, _options.Latency.Ticks / 2);
        long first = _time + (_t / 20);
        for (int i = 0; i < 12; i++)
        {
            _queue.Add(first + (gap * i), EventKind.ClientPropose, leader.Slot, leader.Life, 1 + ((ulong)i % 3));
        }

        if (_random.Nemesis.Chance(400))
        {
            // With a window of one message, only a probe carries more than one proposal.
            CountAsLost(follower, leader, first + (gap * 3));
        }

        leader.Fetch.IsToBeTakenMidstream = true;
        follower.Fetch.HandIn = _random.Nemesis.Next(0, 3) switch
        {
            0 => SnapshotDeliveryTiming.OnceOutgrown,
            1 => SnapshotDeliveryTiming.OnceApplied,
            _ => SnapshotDeliveryTiming.OnceAcknowledged,
        };
        follower.Fetch.HandInBy = 0;
    }

    // The leader stops waiting for the follower's replies, and probes it immediately.
    private void CountAsLost(SimNode follower, SimNode leader, long at)
    {
        _queue.Add(at, EventKind.Unreachable, leader.Slot, leader.Life, (ulong)follower.Slot);
        _queue.Add(at + 1, EventKind.ClientRead, leader.Slot, leader.Life, _ledger.HighestCommitted.Value);
    }

    // Detects the two moments at which the snapshot and the growing log must coincide.
    private void CatchMoment(SimNode node, CoreNode host)
    {
        RaftCore core = host.Core;
        if (
            node.Fetch.IsToBeTakenMidstream
            && node.Slot == _held.From
            && host.State.Applied == core.CommitIndex
            && IsMidstream(core)
        )
        {
            node.Fetch.IsToBeTakenMidstream = false;
            _queue.Add(_time + 1, EventKind.TakeSnapshot, node.Slot, node.Life, 0);
            CountAsLost(_nodes[_held.To], node, _time + 2);
        }

        if (
            node.Fetch.HandInBy > 0
            && node.Fetch.HandIn != SnapshotDeliveryTiming.OnceApplied
            && host.Wanted is { } wanted
            && ReachedBy(node, host) > wanted.Snapshot.Last.Index
        )
        {
            _queue.Add(_time + 1, EventKind.Fetch, node.Slot, node.Life, 0);
        }
    }

    // Whether a held message has entries past the current commit index, and carries an older commit index.
    private bool IsMidstream(RaftCore core)
    {
        foreach (Envelope envelope in _held.Envelopes)
        {
            if (envelope.Message.Last > core.CommitIndex && envelope.Message.Commit < core.CommitIndex)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Delivers the held messages. If the log is to overtake <paramref name="image"/>, the messages sent before the
    /// snapshot's last entry was committed arrive first. Those that would reveal the commit arrive slightly later.
    /// </summary>
    private void Release(SimNode to, EntryId? image)
    {
        if (!_held.IsActive || to.Slot != _held.To)
        {
            return;
        }

        long gap = Math.Max(2, _options.Latency.Ticks / 8);
        long at = _time + _network.Latency(_held.From, _held.To);
        long later = at;
        if (image is not null && to.Fetch.HandIn != SnapshotDeliveryTiming.OnceApplied)
        {
            at += (_options.Latency.Ticks * (200 + _options.JitterPercent) / 100) + 1;
            later = at + (gap * _held.Envelopes.Count) + (_options.DiskLatency.Ticks * 2) + (_t / 20);
            _network.Clog(_held.From, _held.To, later);
        }

        foreach (Envelope envelope in _held.Envelopes)
        {
            bool isFirst = image is null || envelope.Message.Commit < image.Value.Index;
            (at, later) = isFirst ? (at + gap, later) : (at, later + gap);
            _queue.Add(isFirst ? at : later, EventKind.Deliver, _held.To, 0, _slab.Put(envelope));
        }

        _nodes[_held.From].Fetch.IsToBeTakenMidstream = false;
        _held.End();
    }
}
