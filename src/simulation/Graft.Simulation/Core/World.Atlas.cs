using Graft.Consensus;

namespace Graft.Simulation.Core;

// The fault atlas: limits permanent data loss to an amount that the remaining nodes can repair. Beyond that limit,
// stalling or losing data would be legitimate, and nothing could be checked.
internal sealed partial class World
{
    /// <summary>
    /// Whether this node's disk may lose data. Every other relevant machine must be up and intact. In every
    /// configuration that may take effect, a quorum without this node must have all of this node's durable entries.
    /// </summary>
    private bool MayDamage(SimNode victim)
    {
        foreach (SimNode node in _nodes)
        {
            if (node != victim && !node.IsRetired && !node.IsWiped && (!node.IsUp || node.IsDamaged || node.IsStopped))
            {
                return false;
            }
        }

        if (victim.IsDamaged)
        {
            return false;
        }

        foreach (SimNode node in _nodes)
        {
            if (node.Host is { } host && !IsCoveredWithout(victim, host.Core.Membership))
            {
                return false;
            }
        }

        return true;
    }

    private bool IsCoveredWithout(SimNode victim, Membership membership)
    {
        if (!membership.Contains(victim.Id))
        {
            return true;
        }

        // The payloads must also survive, and a quorum that includes witnesses is not a quorum of full copies.
        int fullCopies = 0;
        foreach (Member member in membership.Members)
        {
            fullCopies += member.IsVoter && !member.IsWitness && Covers(victim, member.Id) ? 1 : 0;
        }

        return fullCopies >= 2
            && HasQuorum(membership.IncomingVoters, id => Covers(victim, id))
            && HasQuorum(membership.OutgoingVoters, id => Covers(victim, id));
    }

    private bool Covers(SimNode victim, NodeId id)
    {
        SimNode other = _nodes[(int)id.Value];
        EntryId last = victim.Disk.Last;
        if (other == victim || other.IsWiped || other.IsDamaged || other.Host is not { } host)
        {
            return false;
        }

        return other.Disk.Last.Index >= last.Index
            && (last.Index <= other.Disk.LogStart.Index || other.Disk.Find(last.Index)?.Id == last)
            && host.Core.DurableIndex >= last.Index;
    }

    private static bool HasQuorum(ReadOnlySpan<NodeId> voters, Func<NodeId, bool> counts)
    {
        int count = 0;
        foreach (NodeId voter in voters)
        {
            count += counts(voter) ? 1 : 0;
        }

        return count >= new MajorityQuorum(voters.Length).Size || voters.Length == 0;
    }

    private void RotAtRandom(SimNode node)
    {
        if (node.IsStopped || node.IsPaused || !MayDamage(node))
        {
            return;
        }

        // Only durable data can be corrupted. The crash first discards the data in memory, which the other copies also
        // cover.
        Crash(node, -1);
        RecordLoss(node);
        CoreDisk disk = node.Disk;
        ulong held = disk.Last.Index - disk.LogStart.Index;
        if (held > 0)
        {
            ulong lost = 1 + _random.Nemesis.NextBelow(_random.Nemesis.Chance(500) ? Math.Min(held, 5) : held);
            bool isMarkKnown = _random.Nemesis.Chance(500);
            Trace(
                node.Slot,
                $"the last {lost} log entries are "
                    + $"corrupted{(isMarkKnown ? "" : ", and so is the marker for the highest acknowledged entry")}"
            );
            disk.Rot(new LogIndex(disk.Last.Index.Value - lost), isMarkKnown);
            _tally.Hit(FaultKind.Rot);
        }

        _queue.Add(_time + 1 + Span(_t / 10, _t * 2), EventKind.Restart, node.Slot, node.Life, 0);
    }

    private void WipeAtRandom(SimNode node)
    {
        foreach (SimNode other in _nodes)
        {
            // Wipe one member at a time, and the next only after the first has been removed from the membership.
            if (other.IsWiped && IsAnywhereMember(other.Id))
            {
                return;
            }
        }

        if (node.IsStopped || node.IsPaused || _nodes.Count >= SlotsMax - 2 || !MayDamage(node))
        {
            return;
        }

        Crash(node, -1);
        Trace(node.Slot, "is destroyed, including its disk");
        _tally.Hit(FaultKind.Wipe);
        node.IsWiped = true;
        CallNode(PickLeader(), EventKind.ChangeMembers, 0);
    }

    private bool IsAnywhereMember(NodeId id)
    {
        foreach (SimNode node in _nodes)
        {
            if (node.Host is { } host && host.Core.Membership.Contains(id))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether both halves of the joint configuration keep a quorum of recoverable machines. An operator would check
    /// this before requesting the change.
    /// </summary>
    private bool IsSurvivable(Membership current, MembershipChange change)
    {
        if (current.IsJoint || current.TryChange(change, out Membership next) != MembershipRefusal.None)
        {
            // The change will be rejected, which is also worth testing.
            return true;
        }

        return HasQuorum(next.IncomingVoters, IsRecoverable) && HasQuorum(next.OutgoingVoters, IsRecoverable);
    }

    private bool IsRecoverable(NodeId id)
    {
        SimNode node = _nodes[(int)id.Value];
        return !node.IsWiped && !node.IsRetired && !node.IsDamaged;
    }
}
