using Graft.Consensus;

namespace Graft.Simulation.Core;

// Simulated clients and operators. They see nodes from the outside, guess which is the leader, and often guess wrong.
internal sealed partial class World
{
    private const ulong LeaseBit = 1UL << 63;

    private readonly int[] _candidates = new int[SlotsMax];

    private readonly ReadTarget _readTarget = new();

    // Clients don't write until this time, because a growing log would stop any node that was partitioned for a while
    // from winning an election.
    private long _quietUntil;
    private int _lastLeader = -1;

    private void CallClient()
    {
        if (!_act.HasFaults)
        {
            return;
        }

        // Nodes only quiesce if there are no requests for a while.
        long lull = _options.RestAfter is not null && _random.Watches.Chance(15) ? _t * _random.Watches.Next(2, 20) : 0;
        _queue.Add(
            _time + 1 + lull + Exponential(_random.Clients, _options.ClientInterval.Ticks),
            EventKind.Client,
            0,
            0,
            0
        );
        if (_time < _quietUntil || _random.Clients.NextBelow(100) < (ulong)_options.ReadPercent)
        {
            CallRead(PickReader());
        }
        else
        {
            int count = _random.Clients.Chance(800) ? 1 : _random.Clients.Next(1, 12);
            CallNode(PickLeader(), EventKind.ClientPropose, (ulong)count);
        }
    }

    private void CallRead(int slot)
    {
        if (slot >= 0)
        {
            ulong level = _random.Clients.Chance(500) ? LeaseBit : 0;
            CallNode(slot, EventKind.ClientRead, _ledger.HighestCommitted.Value | level);
        }
    }

    private void CallNode(int slot, EventKind kind, ulong argument)
    {
        if (slot >= 0 && _nodes[slot].IsUp)
        {
            Dispatch(new SimEvent(_time, 0, kind, (byte)slot, 0, argument));
        }
    }

    private int PickLeader()
    {
        int count = 0;
        for (int slot = 0; slot < _nodes.Count; slot++)
        {
            if (_nodes[slot].IsLeader)
            {
                _candidates[count++] = slot;
            }
        }

        return count == 0 || _random.Clients.Chance(50)
            ? PickUp(_random.Clients)
            : _candidates[_random.Clients.Next(0, count - 1)];
    }

    private int PickReader() => _random.Clients.Chance(500) ? PickLeader() : PickUp(_random.Clients);

    private int PickUp(SeededRandom random)
    {
        int count = 0;
        for (int slot = 0; slot < _nodes.Count; slot++)
        {
            if (_nodes[slot].IsUp)
            {
                _candidates[count++] = slot;
            }
        }

        return count == 0 ? -1 : _candidates[random.Next(0, count - 1)];
    }

    private void StartReads(SimNode node, long length)
    {
        _readTarget.Begin(node.Slot, _time + length);
        RepeatRead(_readTarget.Number);
    }

    private void RepeatRead(ulong number)
    {
        if (number == _readTarget.Number && _time < _readTarget.Until && _act.HasFaults)
        {
            CallRead(_readTarget.Slot);
            _queue.Add(_time + 1 + Exponential(_random.Clients, _t / 25), EventKind.Ask, 0, 0, number);
        }
    }

    private void ChangeMembers(SimNode node, CoreNode host, bool isTurnover, Instant now)
    {
        RaftCore core = host.Core;
        Membership current = core.Membership;
        MembershipChange change = isTurnover ? DrawTurnover(current) : MembershipChange.None;
        int edits =
            isTurnover ? 0
            : _random.Nemesis.Chance(600) ? 1
            : _random.Nemesis.Next(1, 4);
        for (int i = 0; i < edits; i++)
        {
            change = DrawEdit(current, change);
        }

        if (!IsSurvivable(current, change))
        {
            return;
        }

        LogIndex expected = _random.Nemesis.Chance(50) ? core.MembershipIndex.Next : core.MembershipIndex;
        MembershipProposal proposal = core.ProposeMembership(change, expected, now);
        if (_trace is not null)
        {
            Trace(
                node.Slot,
                $"membership change [{change}]: {(proposal.IsAppended ? proposal.Entry : proposal.Refusal)}"
            );
        }

        if (proposal.IsAppended)
        {
            _tally.Hit(FaultKind.Membership);
            Violation.Unless(
                core.Log.TermAt(core.CommitIndex) == core.Term,
                "a leader must commit an entry from its own term before changing the membership",
                core.Term,
                core.CommitIndex
            );
        }
        else
        {
            RecordRefusal(proposal.Refusal);
        }
    }

    private void RecordRefusal(MembershipRefusal refusal)
    {
        switch (refusal)
        {
            case MembershipRefusal.ChangeInProgress:
                _tally.Hit(Probe.ChangeRefusedInProgress);
                break;
            case MembershipRefusal.NoOwnTermCommit:
                _tally.Hit(Probe.ChangeRefusedNoOwnTermCommit);
                break;
            case MembershipRefusal.IndexMismatch:
                _tally.Hit(Probe.ChangeRefusedIndexMismatch);
                break;
            case MembershipRefusal.NotCaughtUp:
                _tally.Hit(Probe.ChangeRefusedNotCaughtUp);
                break;
            case MembershipRefusal.NoVoterLeft:
                _tally.Hit(Probe.ChangeRefusedNoVoterLeft);
                break;
            case MembershipRefusal.TooManyWitnesses:
                _tally.Hit(Probe.ChangeRefusedTooManyWitnesses);
                break;
            default:
                break;
        }
    }

    private MembershipChange DrawEdit(Membership current, MembershipChange change)
    {
        // Like an operator, replace a destroyed machine first.
        foreach (Member member in current.Members)
        {
            if (_nodes[(int)member.Id.Value].IsWiped && !IsEdited(change, member.Id))
            {
                _tally.Hit(Probe.WipedNodeReplaced);
                change = change.Remove(member.Id);
                return NewMachine(false) is { } replacement ? change.Add(replacement.Id) : change;
            }
        }

        ReadOnlySpan<Member> members = current.Members;
        if (members.Length == 0)
        {
            return change;
        }

        Member drawn = members[_random.Nemesis.Next(0, members.Length - 1)];
        if (IsEdited(change, drawn.Id))
        {
            return change;
        }

        switch (_random.Nemesis.Next(0, 9))
        {
            case 0 or 1:
                return current.IncomingVoters.Length < 9 && PickOutsider(current, change, false) is { } voter
                    ? change.Add(voter.Id)
                    : change;
            case 2:
                return members.Length < 11 && PickOutsider(current, change, false) is { } learner
                    ? change.AddLearner(learner.Id)
                    : change;
            case 3:
                return
                    _options.Witnesses > 0 && members.Length < 9 && PickOutsider(current, change, true) is { } witness
                    ? change.AddWitness(witness.Id)
                    : change;
            case 4 or 5:
                return change.Promote(drawn.Id);
            case 6:
                return change.Demote(drawn.Id);
            default:
                return change.Remove(drawn.Id);
        }
    }

    // Promotes the learners and removes most old voters, so that the old and new quorums overlap only through the joint
    // phase. If there is no learner to promote, adds some for a later turnover instead.
    private MembershipChange DrawTurnover(Membership current)
    {
        MembershipChange change = MembershipChange.None;
        int promoted = 0;
        foreach (Member member in current.Members)
        {
            if (member.Role is MemberRole.Learner or MemberRole.Joining && _nodes[(int)member.Id.Value].IsUp)
            {
                change = change.Promote(member.Id);
                promoted++;
            }
        }

        if (promoted == 0)
        {
            for (int i = _random.Nemesis.Next(1, 3); i > 0 && current.Members.Length < 9; i--)
            {
                change = PickOutsider(current, change, false) is { } learner ? change.AddLearner(learner.Id) : change;
            }

            return change;
        }

        foreach (NodeId voter in current.IncomingVoters)
        {
            if (_random.Nemesis.Chance(800))
            {
                change = change.Remove(voter);
            }
        }

        return change;
    }

    private static bool IsEdited(MembershipChange change, NodeId id)
    {
        foreach (MembershipEdit edit in change.Edits)
        {
            if (edit.Node == id)
            {
                return true;
            }
        }

        return false;
    }

    // Picks a removed node that is still running, or a new machine. A witness stays a witness, because its log has no
    // payloads.
    private SimNode? PickOutsider(Membership current, MembershipChange change, bool isWitness)
    {
        foreach (SimNode node in _nodes)
        {
            if (
                node.IsUp
                && node.IsWitness == isWitness
                && !current.Contains(node.Id)
                && !IsEdited(change, node.Id)
                && _random.Nemesis.Chance(700)
            )
            {
                return node;
            }
        }

        return NewMachine(isWitness);
    }

    private SimNode? NewMachine(bool isWitness)
    {
        if (_nodes.Count >= SlotsMax)
        {
            return null;
        }

        SimNode node = AddMachine(new CoreDisk(), isWitness);

        // Some machines are added before they are running, and start up to 20 election timeouts later.
        if (_random.Nemesis.Chance(800))
        {
            Start(node);
        }
        else
        {
            _queue.Add(
                _time + (long)_random.Nemesis.NextBelow((ulong)(_t * 20)),
                EventKind.Restart,
                node.Slot,
                node.Life,
                0
            );
        }

        return node;
    }

    private static long Exponential(SeededRandom random, long mean)
    {
        // Approximate an exponential distribution without a logarithm, whose last bits differ between machines. Use the
        // length of a run of coin flips, plus a fraction.
        int halves = System.Numerics.BitOperations.LeadingZeroCount(random.NextUInt64() | 1);
        long half = Math.Max(1, mean * 693 / 1000);
        return (halves * half) + (long)random.NextBelow((ulong)half);
    }
}
