using Graft.Consensus;

namespace Graft.Simulation.Core;

// Directed faults: combinations that the worst known Raft bugs required, and that random faults rarely produce. Each
// scenario is fixed, but its details are still random.
internal sealed partial class World
{
    private void Direct()
    {
        SimNode? leader = _lastLeader >= 0 && _nodes[_lastLeader].IsLeader ? _nodes[_lastLeader] : null;
        if (leader is null || leader.IsPaused)
        {
            return;
        }

        switch (_random.Nemesis.Next(0, 15))
        {
            case 0:
                SnapshotChangeRestart(leader);
                break;
            case 1:
                LagBehindSnapshot(leader);
                break;
            case 2:
                TransferWithoutReceiving(leader);
                break;
            case 3:
                DelayRepliesThenPartition(leader);
                break;
            case 4:
                BridgeRestarts(leader);
                break;
            case 5:
                LeaderSleepsThroughElection(leader);
                break;
            case 6:
                LeaderWritesAlone(leader);
                break;
            case 7:
                RestartAll();
                break;
            case 8:
                LeaderDiesWithFreshTail(leader);
                break;
            case 9:
                DeafWhenOthersCampaign(leader);
                break;
            case 10:
                RepliesAcrossRestart(leader);
                break;
            case 11:
                TurnOver(leader);
                break;
            case 12 or 14:
                SnapshotOvertaken(leader);
                break;
            case 13:
                HoldersOfLeaseRestart(leader);
                break;
            default:
                ChangeWhileCutOff(leader);
                break;
        }
    }

    private SimNode? Follower(SimNode leader)
    {
        ReadOnlySpan<Member> members = leader.Host!.Core.Membership.Members;
        int first = _random.Nemesis.Next(0, members.Length - 1);
        for (int i = 0; i < members.Length; i++)
        {
            SimNode node = _nodes[(int)members[(first + i) % members.Length].Id.Value];
            if (node != leader && node.IsUp && !node.IsPaused)
            {
                return node;
            }
        }

        return null;
    }

    private void SnapshotChangeRestart(SimNode leader)
    {
        CallNode(leader.Slot, EventKind.TakeSnapshot, Trailing());
        CallNode(leader.Slot, EventKind.ChangeMembers, 0);
        if (Follower(leader) is { } follower)
        {
            CallNode(follower.Slot, EventKind.TakeSnapshot, 0);
            if (Down < _options.DownMax)
            {
                _queue.Add(
                    _time + Span(1, _t / 2),
                    EventKind.CrashNow,
                    follower.Slot,
                    follower.Life,
                    (ulong)Span(1, _t)
                );
            }
        }
    }

    // One follower misses entries that all other nodes then compact. The follower often has a conflicting log suffix
    // from an earlier term.
    private void LagBehindSnapshot(SimNode leader)
    {
        if (Follower(leader) is not { } follower)
        {
            return;
        }

        _network.Uncut();
        Isolate(follower.Slot, inward: true, outward: _random.Nemesis.Chance(500));
        Trace(follower.Slot, "is partitioned while the other nodes compact their logs");
        long length = Span(_t / 2, _t * 6);
        foreach (SimNode node in _nodes)
        {
            if (node != follower && node.IsUp)
            {
                _queue.Add(_time + length - 1, EventKind.TakeSnapshot, node.Slot, node.Life, 0);
            }
        }

        HealLater(length);
        if (_random.Nemesis.Chance(300))
        {
            _queue.Add(
                _time + length + Span(1, _t),
                EventKind.CrashNow,
                follower.Slot,
                follower.Life,
                (ulong)Span(1, _t)
            );
        }
    }

    // After a leadership transfer, the old leader gets no messages from other nodes for a while, but still gets client
    // reads.
    private void TransferWithoutReceiving(SimNode leader)
    {
        CallNode(leader.Slot, EventKind.Transfer, 0);
        long length = Span(_t / 4, _t * 2);
        ClogInto(leader.Slot, length);
        StartReads(leader, length * 2);
    }

    // A heartbeat round reaches all followers, but their replies are delayed. After that, neither side hears from the
    // other. A lease measured from the arrival of the replies would outlast the followers' promise not to vote.
    private void DelayRepliesThenPartition(SimNode leader)
    {
        Trace(leader.Slot, "gets delayed replies, and is then partitioned");
        _network.Uncut();
        long hold = _t * _random.Nemesis.Next(40, 85) / 100;
        ClogInto(leader.Slot, hold);
        CallNode(leader.Slot, EventKind.ClientRead, _ledger.HighestCommitted.Value);

        // Any deferred input batch is processed within this time.
        _queue.Add(_time + (_t / 100), EventKind.Mute, leader.Slot, 0, 0);
        _queue.Add(_time + hold, EventKind.Clog, leader.Slot, 0, (ulong)(_t * 3));
        HealLater(_t * 4);
        if (_random.Nemesis.Chance(700) && Follower(leader) is { } follower)
        {
            // Campaign at the earliest time that the follower's lease promise allows. Random timeouts would usually be
            // later.
            long drift = _t * _options.DriftPerMille / 1000;
            _queue.Add(
                _time + _t + drift + (_options.Latency.Ticks * 3) + (_t / 50),
                EventKind.Campaign,
                follower.Slot,
                follower.Life,
                0
            );
        }

        StartReads(leader, _t * 3);
    }

    // Two sides of a partition that share one voter, which restarts repeatedly.
    private void BridgeRestarts(SimNode leader)
    {
        if (Follower(leader) is not { } bridge || Down >= _options.DownMax)
        {
            return;
        }

        CutOffExcept(leader, bridge);
        HealLater(_t * 6);
        StartReads(leader, _t * 6);
        Restarts(bridge, 1 + _random.Nemesis.Next(0, 3));
    }

    private void Restarts(SimNode node, int count)
    {
        // Predict the incarnation for each later crash, because a crash event only applies to the incarnation that it
        // names. Crashing a node that is down has no effect.
        long at = _time + _t + (_t / 4);
        for (int i = 0; i < count; i++)
        {
            at += Span(_t / 20, _t);
            _queue.Add(at, EventKind.CrashNow, node.Slot, node.Life + (2 * i), (ulong)Span(1, _t / 20));
        }
    }

    // The paused leader wakes up with stale replies queued, and immediately receives reads.
    private void LeaderSleepsThroughElection(SimNode leader)
    {
        Pause(leader, _t + Span(_t / 2, _t * 3));
        StartReads(leader, _t * 5);
    }

    // The entries that an isolated leader appends are truncated later, including any configuration entries.
    private void LeaderWritesAlone(SimNode leader)
    {
        _network.Uncut();
        Isolate(leader.Slot, inward: true, outward: true);
        Trace(leader.Slot, "is isolated and keeps accepting writes");
        CallNode(leader.Slot, EventKind.ClientPropose, (ulong)_random.Nemesis.Next(1, 12));
        if (_random.Nemesis.Chance(500))
        {
            CallNode(leader.Slot, EventKind.ChangeMembers, 0);
        }

        StartReads(leader, _t * 3);
        HealLater(Span(_t, _t * 4));
    }

    private void RestartAll()
    {
        if (_options.DownMax < _nodes.Count)
        {
            return;
        }

        foreach (SimNode node in _nodes)
        {
            if (node.IsUp)
            {
                Crash(node, Span(1, _t));
            }
        }
    }

    // The leader's newest entries have reached some followers, but not its own disk.
    private void LeaderDiesWithFreshTail(SimNode leader)
    {
        leader.DiskTimes.StalledUntil = _time + _t;
        CallNode(leader.Slot, EventKind.ClientPropose, (ulong)_random.Nemesis.Next(1, 12));
        if (Down < _options.DownMax)
        {
            _queue.Add(_time + Span(1, _t / 4), EventKind.CrashNow, leader.Slot, leader.Life, (ulong)Span(1, _t * 3));
        }
    }

    private void ChangeWhileCutOff(SimNode leader)
    {
        CallNode(leader.Slot, EventKind.ChangeMembers, 0);
        _network.Uncut();
        Split(bridge: -1);
        Trace(leader.Slot, "attempts a membership change as the network splits");
        HealLater(Span(_t, _t * 5));
    }

    private void ClogInto(int slot, long length)
    {
        Trace(slot, "incoming messages are held back for a while");
        for (int other = 0; other < _nodes.Count; other++)
        {
            _network.Clog(other, slot, _time + length);
        }
    }

    // The other side of a partition campaigns just as the leader stops receiving. A node that votes now violates the
    // leader's lease.
    private void DeafWhenOthersCampaign(SimNode leader)
    {
        if (Follower(leader) is not { } bridge)
        {
            return;
        }

        CutOffExcept(leader, bridge);
        HealLater(_t * 3);
        _quietUntil = _time + (_t * 3);
        _queue.Add(_time + (_t * 8 / 10) + Span(_t / 20, _t / 2), EventKind.Clog, leader.Slot, 0, (ulong)_t);
        StartReads(leader, _t * 3);
    }

    // One voter is partitioned from the leader and campaigns repeatedly, while the followers that granted the lease all
    // restart.
    private void HoldersOfLeaseRestart(SimNode leader)
    {
        if (Follower(leader) is not { } outsider)
        {
            return;
        }

        Trace(outsider.Slot, $"is partitioned from {leader.Id}, whose other followers will restart");
        _network.Uncut();
        _queue.Add(_time + (_t / 4), EventKind.Cut, leader.Slot, 0, (ulong)outsider.Slot);
        HealLater(_t * 5);
        _quietUntil = _time + (_t * 5);
        long at = _time + (_t * 3 / 2) + Span(_t / 8, _t * 3 / 2);
        _queue.Add(at, EventKind.Clog, leader.Slot, 0, (ulong)_t);
        foreach (SimNode node in _nodes)
        {
            if (node.IsUp && node != leader && node != outsider)
            {
                _queue.Add(at + Span(1, _t / 20), EventKind.CrashNow, node.Slot, node.Life, (ulong)Span(1, _t / 20));
            }
        }

        StartReads(leader, _t * 5);
    }

    // A follower sends a request and restarts. The reply reaches the new incarnation, where the same request ID means
    // something else.
    private void RepliesAcrossRestart(SimNode leader)
    {
        if (Follower(leader) is not { } follower || Down >= _options.DownMax)
        {
            return;
        }

        StartReads(follower, _t * 2);
        ClogInto(follower.Slot, Span(_t / 10, _t * 3 / 4));
        _queue.Add(
            _time + Span(_t / 50, _t / 5),
            EventKind.CrashNow,
            follower.Slot,
            follower.Life,
            (ulong)Span(1, _t / 20)
        );
    }

    // The old and new voter sets are mostly disjoint, and are partitioned in the middle of the change. The leader often
    // crashes before the configuration entry reaches its own disk.
    private void TurnOver(SimNode leader)
    {
        CallNode(leader.Slot, EventKind.ChangeMembers, 1);
        if (!leader.IsUp || !leader.Host!.Core.Membership.IsJoint)
        {
            return;
        }

        Membership joint = leader.Host.Core.Membership;
        if (_random.Nemesis.Chance(600) && Down < _options.DownMax)
        {
            leader.DiskTimes.StalledUntil = _time + _t;
            _queue.Add(
                _time + Span(_options.Latency.Ticks, _t / 4),
                EventKind.CrashNow,
                leader.Slot,
                leader.Life,
                (ulong)Span(1, _t)
            );
        }

        // Only the new voters should learn of the change, so immediately partition the old voters from the leader and
        // the new voters.
        _network.Uncut();
        foreach (NodeId voter in joint.OutgoingVoters)
        {
            foreach (NodeId other in joint.IncomingVoters)
            {
                if (voter != other && voter != leader.Id)
                {
                    _network.CutBoth((int)voter.Value, (int)other.Value);
                }
            }

            if (voter != leader.Id)
            {
                _network.Cut(leader.Slot, (int)voter.Value);
            }
        }

        Trace(leader.Slot, "replaces the voters, and the old and new voters are partitioned");
        HealLater(Span(_t * 2, _t * 8));
    }

    private void CutOffExcept(SimNode node, SimNode bridge)
    {
        Trace(bridge.Slot, $"is the only node connected to both {node.Id} and the other nodes");
        _network.Uncut();
        for (int other = 0; other < _nodes.Count; other++)
        {
            if (other != node.Slot && other != bridge.Slot)
            {
                _network.CutBoth(node.Slot, other);
            }
        }
    }
}
