using Graft.Consensus;

namespace Graft.Simulation.Core;

// A host's obligations to quiesced cores: track which peers are alive, report that on request, and wake the core when a
// peer goes silent, restarts or returns.
internal sealed partial class World
{
    private void TrackQuiescence(SimNode node, CoreNode host)
    {
        (Term Term, NodeId? Leader)? rest = host.Core.IsResting ? (host.Core.Term, host.Core.Leader) : null;
        if (rest == node.Rest.Under)
        {
            return;
        }

        if (node.Rest.Under is not null && node.IsLeader)
        {
            // As after a pause, the core gives peers that went silent in the meantime a grace period to respond.
            node.Seen.PausedAt = Now(node);
        }

        node.Rest.Under = rest;
        node.Rest.WatchVersion++;
        if (rest is null)
        {
            return;
        }

        Instant now = Now(node);
        bool isLeader = host.Core.Role == Role.Leader;
        _tally.Hit(isLeader ? Probe.LeaderRested : Probe.FollowerRested);
        Array.Clear(node.Rest.Heard);
        foreach (Member member in host.Core.Membership.Members)
        {
            Reliance reliance = host.Core.RelianceOn(member.Id);
            if (reliance != Reliance.None)
            {
                // A peer that is unreachable right now counts as silent at the first poll.
                var heard = new PeerHeard(
                    _nodes[(int)member.Id.Value].Life,
                    reliance == Reliance.Absent ? null : new Instant(now.Ticks - _t)
                );
                node.Rest.Heard[(int)member.Id.Value] = heard;
                if (reliance == Reliance.Present)
                {
                    Listen(node, _nodes[(int)member.Id.Value], heard, now);
                }
            }

            if (reliance == Reliance.Absent)
            {
                _tally.Hit(Probe.RestedWithoutAMember);
            }
        }

        ScheduleWatch(node);
    }

    private void ScheduleWatch(SimNode node) =>
        _queue.Add(_time + WatchInterval, EventKind.Watch, node.Slot, node.Life, node.Rest.WatchVersion);

    private long WatchInterval => Math.Max(1, _t / 10);

    private void Watch(SimNode node, CoreNode host, Instant now)
    {
        bool hasChanged = false;
        foreach (SimNode peer in _nodes)
        {
            hasChanged |= node.Rest.Heard[peer.Slot] is { } heard && Listen(node, peer, heard, now);
        }

        VouchForAll(node, host, now);
        if (hasChanged)
        {
            _tally.Hit(Probe.RestEndedByHost);
            Trace(node.Slot, "wakes from quiescence because a peer's status changed");
            host.Core.Wake(now);
        }
        else
        {
            ScheduleWatch(node);
        }
    }

    // Simulates a node-level heartbeat, shared by all groups. A heartbeat can be lost like any message, and the next
    // one follows. Returns whether the peer has gone silent, returned or restarted.
    private bool Listen(SimNode node, SimNode peer, PeerHeard heard, Instant now)
    {
        bool isHeard =
            peer is { IsUp: true, IsPaused: false, IsStopped: false }
            && !_network.IsCut(peer.Slot, node.Slot)
            && !_network.IsClogged(peer.Slot, node.Slot, _time)
            && !(_act.HasFaults && _random.Watches.Chance(_options.LossPerMille));
        if (!isHeard)
        {
            return heard.At is { } last && now - last >= _options.ElectionTimeout;
        }

        // The heartbeat was sent a while ago, and the sender's silence is measured from that time.
        Instant sent = node.Clock.Read(Math.Max(0, _time - _network.Latency(peer.Slot, node.Slot)));
        if (heard.Life != peer.Life || heard.At is not { } before)
        {
            return true;
        }

        node.Rest.Heard[peer.Slot] = heard with { At = Instant.Later(before, sent) };
        return false;
    }

    private static void VouchForAll(SimNode node, CoreNode host, Instant now)
    {
        for (int slot = 0; host.Core.IsResting && slot < node.Rest.Heard.Length; slot++)
        {
            if (node.Rest.Heard[slot]?.At is { } at)
            {
                host.Core.Vouch(new NodeId((ulong)slot), at, now);
            }
        }
    }
}
