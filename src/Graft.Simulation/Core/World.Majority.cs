using Graft.Consensus;

namespace Graft.Simulation.Core;

// The liveness guarantee, checked continuously: a majority that is up, connected and intact, and includes a node with
// all committed entries, has a leader.
public sealed partial class World
{
    // Generous, because campaigns fail more often with lossy, slow links and late timers and disks.
    private const int TimeoutsInStorm = 60;

    // There are four checks per election timeout.
    private const int ChecksToHeal = 40;

    private readonly MajorityTimes _majority = new();

    private void CheckMajority()
    {
        bool isLed = false;
        foreach (SimNode node in _nodes)
        {
            bool isSound =
                node is { IsUp: true, IsPaused: false, IsStopped: false }
                && node.DiskTimes.StalledUntil <= _time
                && IsWhole(node);
            node.Health.Sound =
                !isSound ? (long.MaxValue, 0)
                : node.Health.Sound.Life == node.Life ? node.Health.Sound
                : (_time, node.Life);
            isLed |= node.IsLeader && node.Host!.Core.Log.TermAt(node.Host.Core.CommitIndex) == node.Host.Core.Term;
            foreach (SimNode other in _nodes)
            {
                bool isOpen =
                    !_network.IsCut(node.Slot, other.Slot) && !_network.IsClogged(node.Slot, other.Slot, _time);
                _majority.Record(node.Slot, other.Slot, isOpen, _time);
            }
        }

        long since = _time - (TimeoutsInStorm * _t);
        if (!isLed && _majority.LedAt < since && HasWholeMajority(since))
        {
            Demand(
                holds: false,
                $"a majority that is up, connected and whole has a leader within {TimeoutsInStorm} election timeouts",
                null
            );
        }

        _majority.LedAt = isLed ? _time : _majority.LedAt;
        if (isLed && _majority.CheckedAt < since)
        {
            _majority.CheckedAt = _time;
            if (HasWholeMajority(since))
            {
                _tally.Hit(Probe.MajorityServed);
            }
        }
    }

    // A node that lost data counts as intact once its disk has everything committed before the loss, and all nodes have
    // since been available long enough to restore anything else that it forgot.
    private bool IsWhole(SimNode node)
    {
        bool isTold = _time - _majority.LedAt <= _t / 2;
        foreach (SimNode other in _nodes)
        {
            isTold &= other.IsWiped || other.IsRetired || other is { IsUp: true, IsPaused: false, IsStopped: false };
        }

        node.Health.HealedChecks =
            node.IsDamaged && isTold && !_network.HasCuts && node.Disk.Last.Index >= node.Health.LostThrough
                ? node.Health.HealedChecks + 1
                : 0;
        node.Health.IsHealed |= node.Health.HealedChecks > ChecksToHeal;
        return !node.IsDamaged || node.Health.IsHealed;
    }

    private void RecordLoss(SimNode node) =>
        (node.Health.LostThrough, node.Health.HealedChecks, node.Health.IsHealed) = (
            _ledger.HighestCommitted,
            0,
            false
        );

    private bool HasWholeMajority(long since)
    {
        List<Membership> ruling = FindPossibleConfigs();
        foreach (SimNode center in _nodes)
        {
            // Collect the healthy nodes that have stayed connected to this node and to each other.
            var some = new List<SimNode>();
            foreach (SimNode node in _nodes)
            {
                if (
                    node.Health.Sound.Since <= since
                    && (node == center || some.Count == 0 || AreOpen(node, some, since))
                    && AreOpen(node, [center], since)
                )
                {
                    some.Add(node);
                }
            }

            if (some.Contains(center) && IsWholeMajority(some, ruling))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsWholeMajority(List<SimNode> some, List<Membership> ruling)
    {
        bool Counts(NodeId id) => some.Exists(node => node.Id == id);
        foreach (Membership membership in ruling)
        {
            if (!HasQuorum(membership.IncomingVoters, Counts) || !HasQuorum(membership.OutgoingVoters, Counts))
            {
                return false;
            }
        }

        return ruling.Count > 0
            && some.Exists(node =>
                HasConfirmed(node, some) && ruling.TrueForAll(membership => membership.IsVoter(node.Id))
            );
    }

    // An entry held only by a witness and a failed leader may have been committed, and no node can tell.
    private bool HasConfirmed(SimNode node, List<SimNode> some)
    {
        EntryId last = node.Host!.Core.Log.Last;
        return !node.IsWitness
            && last.Index >= _ledger.HighestCommitted
            && some.TrueForAll(other => !other.IsWitness || last.IsAtLeastAsUpToDateAs(other.Host!.Core.Log.Last));
    }

    private bool AreOpen(SimNode node, List<SimNode> others, long since) =>
        others.TrueForAll(other =>
            node == other
            || (
                _majority.OpenSince(node.Slot, other.Slot) <= since
                && _majority.OpenSince(other.Slot, node.Slot) <= since
            )
        );
}
