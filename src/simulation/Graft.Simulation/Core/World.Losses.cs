using Graft.Consensus;

namespace Graft.Simulation.Core;

// The third phase: machines lose their data one at a time, and recover from the other nodes. Then power fails, and some
// machines don't return. Finally, some runs lose more data than a cluster can tolerate, and require only that the
// cluster acknowledges nothing incorrect.
internal sealed partial class World
{
    /// <summary>Starts the next scenario after the cluster has settled. Returns false if there is none left.</summary>
    private bool TryStartNextScenario()
    {
        if (!_settings.HasLosses)
        {
            return false;
        }

        if (_act.LossesLeft < 0)
        {
            _act.LossesLeft = _random.Losses.Chance(500) ? _random.Losses.Next(1, 4) : 0;
        }

        if (_act.LossesLeft > 1 && PickVictim() is { } victim)
        {
            _act.LossesLeft--;
            LoseLog(victim);
            Enter(4);
            return true;
        }

        if (_act.LossesLeft > 0)
        {
            _act.LossesLeft = 0;
            if (_random.Losses.Chance(500))
            {
                DelayCopies();
            }

            CallNode(_act.Settled.Slot, EventKind.ClientPropose, (ulong)_random.Losses.Next(1, 4));
            _queue.Add(
                _time + 1 + (long)_random.Losses.NextBelow((ulong)Math.Max(1, _t / 10)),
                EventKind.LosePower,
                0,
                0,
                0
            );
            Enter(6);
            return true;
        }

        if (_act.HasSlept || !_random.Losses.Chance(250))
        {
            return false;
        }

        foreach (SimNode node in _nodes)
        {
            _isChosen[node.Slot] = node.IsUp && node.Slot != _act.Settled.Slot;
        }

        bool canSleep = IsEnough(_nodes[_act.Settled.Slot].Host!.Core.Membership);
        if (canSleep)
        {
            FallAsleep(_nodes[_act.Settled.Slot]);
        }

        return canSleep;
    }

    // Delays the next entries to the members that store payloads, but not to witnesses. Those members were responsive
    // until now, so the leader doesn't expect the delay.
    private void DelayCopies()
    {
        foreach (SimNode node in _nodes)
        {
            if (!node.IsWitness && node.Slot != _act.Settled.Slot)
            {
                _network.Clog(_act.Settled.Slot, node.Slot, _time + (_t / 4));
            }
        }
    }

    private SimNode? PickVictim()
    {
        Membership members = _nodes[_act.Settled.Slot].Host!.Core.Membership;
        int first = _random.Losses.Next(0, _nodes.Count - 1);
        for (int i = 0; i < _nodes.Count; i++)
        {
            SimNode node = _nodes[(first + i) % _nodes.Count];
            if (node.IsUp && members.Contains(node.Id) && MayDamage(node))
            {
                return node;
            }
        }

        return null;
    }

    private void LoseLog(SimNode node)
    {
        Crash(node, -1);
        RecordLoss(node);
        LogIndex last = node.Disk.Last.Index;
        ulong held = last - node.Disk.LogStart.Index;
        if (held == 0 || _random.Losses.Chance(600))
        {
            Trace(node.Slot, "loses its whole log, including the term and vote");
            _tally.Hit(Probe.LogLost);
            node.Disk.LoseLog();
        }
        else
        {
            ulong lost = 1 + _random.Losses.NextBelow(held);
            Trace(node.Slot, $"the last {lost} log entries are corrupted");
            node.Disk.Rot(new LogIndex(last.Value - lost), isMarkKnown: _random.Losses.Chance(500));
        }

        Start(node);
    }

    /// <summary>
    /// Cuts power to all machines, or kills some. A majority with a full copy of the data remains, and must keep
    /// serving requests.
    /// </summary>
    private void LosePower()
    {
        Membership members = _nodes[_act.Settled.Slot].Host!.Core.Membership;
        bool isBlackout = _random.Losses.Chance(500);
        Array.Clear(_isChosen);
        SimNode[] order = [.. _nodes];
        for (int i = order.Length - 1; i > 0; i--)
        {
            int other = _random.Losses.Next(0, i);
            (order[i], order[other]) = (order[other], order[i]);
        }

        foreach (SimNode node in order)
        {
            // Without a blackout, the leader is among those that die.
            bool isSpared = isBlackout || node.Slot != _act.Settled.Slot;
            _isChosen[node.Slot] = node.IsUp && isSpared && !IsEnough(members);
        }

        // A sole voter must survive.
        _isChosen[_act.Settled.Slot] |= !IsEnough(members);
        Trace(-1, isBlackout ? "all nodes lose power" : "some nodes crash");
        _tally.Hit(isBlackout ? Probe.PowerLost : Probe.SomeDied);
        foreach (SimNode node in _nodes)
        {
            if (node.IsUp && (isBlackout || !_isChosen[node.Slot]))
            {
                Crash(node, -1);
            }
        }

        foreach (SimNode node in _nodes)
        {
            if (_isChosen[node.Slot])
            {
                Start(node);
            }
        }

        Enter(2);
    }

    private bool IsEnough(Membership members)
    {
        bool hasCopy = false;
        foreach (Member member in members.Members)
        {
            hasCopy |= member is { IsVoter: true, IsWitness: false } && _isChosen[(int)member.Id.Value];
        }

        return hasCopy && HasQuorum(members.IncomingVoters, id => _isChosen[(int)id.Value]);
    }

    // The leader is paused and isolated. The other nodes elect a new leader, which is then lost permanently. Most of
    // its followers lose their logs, including their record of the newer term.
    private void FallAsleep(SimNode leader)
    {
        _act.HasSlept = true;
        Trace(leader.Slot, "is paused and isolated while leader");
        Isolate(leader.Slot, inward: true, outward: true);
        Pause(leader, _t * 1000);
        Enter(7);
    }

    private void AwaitNextLeader()
    {
        SimNode oldLeader = _nodes[_act.Settled.Slot];
        SimNode? next = null;
        foreach (SimNode node in _nodes)
        {
            next =
                node != oldLeader
                && node.IsLeader
                && node.Host!.Core.Log.TermAt(node.Host.Core.CommitIndex) == node.Host.Core.Term
                    ? node
                    : next;
        }

        if (next is null)
        {
            Demand(
                _time - _act.Began <= 25 * _t,
                "a majority whose leader is paused must elect a new leader within 25 election timeouts",
                null
            );
            return;
        }

        CallNode(next.Slot, EventKind.ClientPropose, (ulong)_random.Losses.Next(1, 4));
        _queue.Add(_time + (_t / 5), EventKind.LosePower, next.Slot, 0, 1);
        Enter(8);
    }

    private void Forget(SimNode oldLeader, SimNode next)
    {
        Trace(next.Slot, "is lost permanently, and other nodes lose their logs");
        _tally.Hit(Probe.MajorityLost);
        Crash(next, -1);
        foreach (SimNode node in _nodes)
        {
            if (node != oldLeader && node != next && node.IsUp && _random.Losses.Chance(800))
            {
                Crash(node, -1);
                node.Disk.LoseLog();
                Start(node);
            }
        }

        _network.Uncut();
        Resume(oldLeader);
    }

    // Liveness is no longer required, only safety.
    private void ExerciseSurvivors()
    {
        foreach (SimNode node in _nodes.ToArray())
        {
            if (node.IsLeader)
            {
                CallNode(node.Slot, EventKind.ClientPropose, 1);
                CallRead(node.Slot);
            }
        }

        _act.IsOver = _time - _act.Began > 20 * _t;
    }
}
