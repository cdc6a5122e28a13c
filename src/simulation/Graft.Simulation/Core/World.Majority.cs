using Graft.Consensus;

namespace Graft.Simulation.Core;

// The liveness guarantee, checked continuously: a majority that is up, connected and intact, and includes a node with
// all committed entries, has a leader.
internal sealed partial class World
{
    // Generous, because campaigns fail more often with lossy, slow links and late timers and disks.
    private const int TimeoutsDuringFaults = 60;

    // A leader resends a lost message after one timeout, so this allows for several losses in a row.
    private const int TimeoutsPerAdvance = 5;

    // The number of consecutive checks after which a node that has recovered its lost data counts as healed. There are
    // four checks per election timeout.
    private const int ChecksToHeal = 40;

    private readonly MajorityTimes _majority = new();

    private void CheckMajority()
    {
        bool isLed = false;
        foreach (SimNode node in _nodes)
        {
            bool isHealthy =
                node is { IsUp: true, IsPaused: false, IsStopped: false }
                && node.DiskTimes.StalledUntil <= _time
                && IsIntact(node);
            node.Health.Sound =
                !isHealthy ? (long.MaxValue, 0)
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

        _majority.RecordBacklog(isLed ? null : FindBacklog(), _time, TimeoutsPerAdvance * _t);
        long since = _majority.ExcludeCatchUp(_time - (TimeoutsDuringFaults * _t));
        if (!isLed && _majority.LedAt < since && HasIntactMajority(since))
        {
            Demand(
                holds: false,
                $"a majority that is up, connected and intact must have a leader within {TimeoutsDuringFaults} "
                    + "election timeouts",
                null
            );
        }

        _majority.LedAt = isLed ? _time : _majority.LedAt;
        if (isLed && _majority.CheckedAt < since)
        {
            _majority.CheckedAt = _time;
            if (HasIntactMajority(since))
            {
                _tally.Hit(Probe.MajorityServed);
            }
        }
    }

    // A new leader can't commit before a quorum has its entries of earlier terms, however many those are. Returns the
    // newest leader's term and the index that a quorum has stored, or null unless that index is within such a backlog.
    private (Term Term, LogIndex Stored)? FindBacklog()
    {
        if (_nodes.Where(node => node.IsLeader).MaxBy(node => node.Host!.Core.Term)?.Host?.Core is not { } leader)
        {
            return null;
        }

        LogIndex StoredBy(NodeId id) =>
            _nodes[(int)id.Value].Disk.Last is var last && leader.Log.Contains(last) ? last.Index : LogIndex.Zero;
        LogIndex stored = leader.Log.Base.Index;
        foreach (SimNode node in _nodes)
        {
            LogIndex index = StoredBy(node.Id);
            bool Counts(NodeId id) => StoredBy(id) >= index;
            if (
                HasQuorum(leader.Membership.IncomingVoters, Counts)
                && HasQuorum(leader.Membership.OutgoingVoters, Counts)
            )
            {
                stored = LogIndex.Max(stored, index);
            }
        }

        return leader.Log.TermAt(stored) < leader.Term ? (leader.Term, stored) : null;
    }

    // A node that lost data counts as intact once two conditions hold: the disk has every entry committed before the
    // loss, and all nodes have been available long enough since then to restore any other lost state.
    private bool IsIntact(SimNode node)
    {
        bool canRecover = _time - _majority.LedAt <= _t / 2;
        foreach (SimNode other in _nodes)
        {
            canRecover &=
                other.IsWiped || other.IsRetired || other is { IsUp: true, IsPaused: false, IsStopped: false };
        }

        node.Health.HealedChecks =
            node.IsDamaged && canRecover && !_network.HasCuts && node.Disk.Last.Index >= node.Health.LostThrough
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

    private bool HasIntactMajority(long since)
    {
        List<Membership> configurations = FindPossibleConfigs();
        foreach (SimNode center in _nodes)
        {
            // Collect the healthy nodes that have stayed connected to this node and to each other.
            var subset = new List<SimNode>();
            foreach (SimNode node in _nodes)
            {
                if (
                    node.Health.Sound.Since <= since
                    && (node == center || subset.Count == 0 || AreOpen(node, subset, since))
                    && AreOpen(node, [center], since)
                )
                {
                    subset.Add(node);
                }
            }

            if (subset.Contains(center) && IsIntactMajority(subset, configurations))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsIntactMajority(List<SimNode> subset, List<Membership> configurations)
    {
        bool Counts(NodeId id) => subset.Exists(node => node.Id == id);
        foreach (Membership membership in configurations)
        {
            if (!HasQuorum(membership.IncomingVoters, Counts) || !HasQuorum(membership.OutgoingVoters, Counts))
            {
                return false;
            }
        }

        return configurations.Count > 0
            && subset.Exists(node =>
                HasConfirmed(node, subset) && configurations.TrueForAll(membership => membership.IsVoter(node.Id))
            );
    }

    // Whether a node has every entry that may be committed. An entry held only by a witness and a failed leader may
    // have been committed, and the remaining nodes can't rule that out.
    private bool HasConfirmed(SimNode node, List<SimNode> subset)
    {
        EntryId last = node.Host!.Core.Log.Last;
        return !node.IsWitness
            && last.Index >= _ledger.HighestCommitted
            && subset.TrueForAll(other => !other.IsWitness || last.IsAtLeastAsUpToDateAs(other.Host!.Core.Log.Last));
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
