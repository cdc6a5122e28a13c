using Graft.Consensus;

namespace Graft.Simulation.Core;

// Disks that complete writes late, out of order or not at all for a while, and snapshot transfers between nodes.
internal sealed partial class World
{
    private const long ImageBytes = 1 << 16;

    // A sentinel for the event's persist sequence number. Real sequence numbers start at 1.
    private const ulong RetryAfterDiskFull = 0;

    private void FillDisks()
    {
        int slot = _options.FillsDisks && _random.FullDisks.Chance(200) ? PickUp(_random.FullDisks) : -1;
        if (slot >= 0)
        {
            _tally.Hit(FaultKind.DiskFull);
            _nodes[slot].DiskTimes.FullUntil = _time + (_t / 2) + (long)_random.FullDisks.NextBelow((ulong)(_t * 12));
            Trace(slot, "disk is full");
        }
    }

    private void ScheduleWrite(SimNode node, in PersistOrder order)
    {
        long latencyMax = _options.DiskLatency.Ticks;
        long most = Math.Max(2, _act.HasFaults ? latencyMax : Math.Min(latencyMax, _t / 50));
        long latency = _act.IsEven ? most : 1 + (long)_random.Disks.NextBelow((ulong)most);
        if (_act.HasFaults && _options.WeightOf(FaultKind.DiskStall) > 0 && _random.Disks.Chance(5))
        {
            latency += (long)_random.Disks.NextBelow((ulong)_t);
            _tally.Hit(FaultKind.SlowDisk);
        }

        long at = _time + latency;
        if (!_options.IsDiskReordering)
        {
            at = Math.Max(at, node.DiskTimes.FreeAt + 1);
            node.DiskTimes.FreeAt = at;
        }

        if (_trace is not null)
        {
            Trace(node.Slot, order.ToString());
        }

        _queue.Add(at, EventKind.DiskDone, node.Slot, node.Life, order.Sequence);
    }

    private bool CompleteWrite(SimNode node, CoreNode host, ulong sequence, Instant now)
    {
        if (node.DiskTimes.StalledUntil > _time)
        {
            _queue.Add(node.DiskTimes.StalledUntil + 1, EventKind.DiskDone, node.Slot, node.Life, sequence);
            return false;
        }

        if (sequence == RetryAfterDiskFull)
        {
            host.AskForRoom(now);
            return true;
        }

        int position = 0;
        while (position < node.Disk.Pending.Count && node.Disk.Pending[position].Order.Sequence != sequence)
        {
            position++;
        }

        if (position == node.Disk.Pending.Count)
        {
            // This write was already rejected along with an earlier one.
            return false;
        }

        if (
            node.DiskTimes.FullUntil > _time
            && host.RefuseWrites(_random.FullDisks.Chance(300) ? _random.FullDisks.Next(1, 3) : 0, now)
        )
        {
            _tally.Hit(Probe.EntriesRefused);
            Trace(node.Slot, $"full disk rejects the entries after {node.Disk.Last}");
            _queue.Add(_time + 1 + (_t / 4), EventKind.DiskDone, node.Slot, node.Life, RetryAfterDiskFull);
            return true;
        }

        if (node.Disk.Pending.Count <= position || node.Disk.Pending[position].Order.Sequence != sequence)
        {
            // Nothing was rejected: all writes completed.
            return true;
        }

        DiskWrite write = node.Disk.Pending[position];
        if (position > 0)
        {
            _tally.Hit(Probe.ReceiptOutOfOrder);
        }

        if (write.Order.HasEntries && !host.Core.Log.Contains(write.Order.Last))
        {
            _tally.Hit(Probe.ReceiptAfterTruncation);
        }

        if (_trace is not null)
        {
            Trace(node.Slot, $"write #{sequence} is durable");
        }

        host.CompleteWrite(position, now);
        return true;
    }

    private void BeginFetch(SimNode node, EntryId image)
    {
        node.Fetch.Image = image;
        node.Fetch.Bytes = 0;
        if (
            image.Index.Value % 2 == 0
            && node.Host?.Wanted is { From: var from }
            && _nodes.Find(other => other.Id == from) is { IsUp: true } leader
        )
        {
            _queue.Add(_time + 1, EventKind.OfferInstead, leader.Slot, leader.Life, (ulong)node.Slot);
        }

        _queue.Add(_time + FetchDelay(), EventKind.Fetch, node.Slot, node.Life, image.Index.Value);
    }

    // A node that needs a snapshot asks the leader to offer the newest snapshot available on any other node.
    private bool OfferInstead(SimNode leader, RaftCore core, SimNode requester, Instant now)
    {
        SnapshotImage? newest = null;
        foreach (SimNode other in _nodes)
        {
            if (
                other != leader
                && other != requester
                && other.IsUp
                && !other.IsWitness
                && other.Disk.Snapshot is { } image
                && (newest is null || image.Snapshot.Last.Index > newest.Snapshot.Last.Index)
            )
            {
                newest = image;
            }
        }

        if (newest is null || !core.OfferInstead(requester.Id, newest.Snapshot.Last, ImageBytes, now))
        {
            return false;
        }

        Trace(leader.Slot, $"offers {requester.Id} snapshot {newest.Snapshot.Last} from another node");
        _tally.Hit(Probe.SnapshotOfAnotherOffered);
        return true;
    }

    private long FetchDelay() =>
        1 + _options.Latency.Ticks + (long)_random.Hosts.NextBelow((ulong)Math.Max(1, _t / 10));

    // Fetches one chunk at a time from any reachable node that has the image. Progress is kept while no such node is
    // available.
    private bool Fetch(SimNode node, CoreNode host, Instant now)
    {
        if (host.Wanted is not { } wanted)
        {
            node.Fetch.Image = null;
            return false;
        }

        EntryId image = wanted.Snapshot.Last;
        if (node.Fetch.Image != image)
        {
            BeginFetch(node, image);
            return false;
        }

        SimNode? source = FindSource(node, wanted.Snapshot, wanted.From);
        bool isFailing = _act.HasFaults && _random.Hosts.Chance(_options.FetchFailurePerMille);
        if (source is null || isFailing)
        {
            _tally.Hit(FaultKind.FetchFailure);
            if (source is not null || _random.Hosts.Chance(200))
            {
                Trace(node.Slot, $"failed to fetch snapshot {image}");
                _tally.Hit(Probe.SnapshotFetchFailed);
                node.Fetch.Image = null;
                host.FailSnapshot(now);
                return true;
            }

            if (node.Fetch.Bytes > 0)
            {
                _tally.Hit(Probe.SnapshotFetchResumed);
            }

            _queue.Add(_time + FetchDelay() + (_t / 5), EventKind.Fetch, node.Slot, node.Life, 0);
            return false;
        }

        if (source.Id != wanted.From)
        {
            _tally.Hit(Probe.SnapshotFromAnother);
        }

        node.Fetch.Bytes += 1 + (long)_random.Hosts.NextBelow((ulong)ImageBytes);
        if (node.Fetch.Bytes < ImageBytes)
        {
            host.Core.SnapshotProgress(image, node.Fetch.Bytes, now);
            _queue.Add(_time + FetchDelay(), EventKind.Fetch, node.Slot, node.Life, 0);
            return true;
        }

        if (_act.HasFaults && IsSnapshotWithheld(node, host, image))
        {
            _queue.Add(_time + 1 + Math.Max(1, _options.Latency.Ticks / 4), EventKind.Fetch, node.Slot, node.Life, 0);
            return false;
        }

        Trace(node.Slot, $"received snapshot {image} from {source.Id}");
        _tally.Hit(Probe.SnapshotFetched);
        node.Fetch.Image = null;
        if (!host.ReceiveSnapshot(source.Disk.Snapshot!, now))
        {
            _tally.Hit(Probe.SnapshotUnwantedInTheEnd);
        }

        return true;
    }

    // Whether the complete snapshot is still being withheld from the core.
    private bool IsSnapshotWithheld(SimNode node, CoreNode host, EntryId image)
    {
        if (node.Fetch.HandIn == SnapshotDeliveryTiming.AtOnce)
        {
            return false;
        }

        if (node.Fetch.HandInBy == 0)
        {
            node.Fetch.HandInBy = _time + (_t * 3);
            Release(node, image);
        }

        if (_time < node.Fetch.HandInBy && ReachedBy(node, host) <= image.Index)
        {
            return true;
        }

        if (node.Fetch.HandIn == SnapshotDeliveryTiming.OnceApplied)
        {
            // A core that still wanted the older snapshot would now move backward. A correct core has canceled the
            // fetch.
            host.TakeSnapshot(0, Now(node));
        }

        (node.Fetch.HandIn, node.Fetch.HandInBy) = (SnapshotDeliveryTiming.AtOnce, 0);
        return false;
    }

    private static LogIndex ReachedBy(SimNode node, CoreNode host) =>
        node.Fetch.HandIn switch
        {
            SnapshotDeliveryTiming.OnceOutgrown => host.Core.Log.Last.Index,
            SnapshotDeliveryTiming.OnceAcknowledged => host.Core.DurableIndex,
            _ => host.State.Applied,
        };

    private SimNode? FindSource(SimNode node, Snapshot wanted, NodeId from)
    {
        SimNode? found = null;
        foreach (SimNode other in _nodes)
        {
            bool holds =
                other != node
                && other.IsUp
                && !other.IsPaused
                && other.Disk.Snapshot is { } image
                && image.Snapshot.Last == wanted.Last
                && (!other.IsWitness || node.IsWitness)
                && !_network.IsCut(other.Slot, node.Slot)
                && !_network.IsCut(node.Slot, other.Slot);
            if (holds && (found is null || other.Id == from || _random.Hosts.Chance(300)))
            {
                found = other;
            }
        }

        return found;
    }
}
