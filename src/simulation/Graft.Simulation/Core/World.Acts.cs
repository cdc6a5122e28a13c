using Graft.Consensus;

namespace Graft.Simulation.Core;

// The second phase: faults stop, and the cluster must recover on its own.
internal sealed partial class World
{
    private readonly bool[] _isChosen = new bool[SlotsMax];
    private readonly SimulationPhase _act = new();

    /// <summary>
    /// Advances the current phase. These phases subdivide the four in docs/internals/simulation.md. 1: faults are
    /// injected. 2: a sufficient subset is healed and must elect a leader. 3: the subset must serve requests and
    /// settle. 4: all nodes are healed and must converge. 5: the cluster must stay stable. 6: power is about to fail. 7
    /// and 8: a leader is paused, and then more data is lost than a cluster can tolerate.
    /// </summary>
    private void Act()
    {
        switch (_act.Number)
        {
            case 1:
                BeginSecondAct();
                break;
            case 2:
                AwaitLeader();
                break;
            case 3:
                AwaitSettled(isWhole: false);
                break;
            case 4:
                AwaitSettled(isWhole: true);
                break;
            case 5:
                AwaitStability();
                break;
            case 6:
                break;
            case 7:
                AwaitNextLeader();
                break;
            default:
                ExerciseSurvivors();
                break;
        }

        _queue.Add(_time + Math.Max(1, _t / 4), EventKind.Act, 0, 0, 0);
    }

    private void Enter(int act) => _act.Enter(act, _time);

    private void BeginSecondAct()
    {
        Trace(-1, "faults stop");
        Enter(2);

        // Common in production but never produced at random: identical machines regain power at the same moment.
        // Without randomized timeouts, they would all campaign simultaneously, again and again.
        _act.IsEven = _random.Acts.Chance(250);
        _network.Calm(_act.IsEven);
        Release(_nodes[_held.To], null);
        foreach (SimNode node in _nodes.ToArray())
        {
            if (node.IsWiped || node.IsRetired)
            {
                continue;
            }

            // Restart processes whose disk failed, and resume paused ones.
            if (node.IsStopped || _act.IsEven)
            {
                Crash(node, -1);
            }

            Resume(node);
            Start(node);
            (node.DiskTimes.StalledUntil, node.DiskTimes.FullUntil) = (0, 0);
            node.Host!.IsApplyHeld = false;
            CallNode(node.Slot, EventKind.ApplyAgain, 0);
        }

        ChoosePart();
    }

    /// <summary>Picks random nodes until they can elect a leader among themselves, and impairs the rest.</summary>
    private void ChoosePart()
    {
        Array.Clear(_isChosen);
        var order = new List<SimNode>();
        foreach (SimNode node in _nodes)
        {
            if (node.IsUp)
            {
                order.Insert(_random.Acts.Next(0, order.Count), node);
            }
        }

        bool takesAll = _random.Acts.Chance(250);
        bool hasWitness = false;
        List<Membership> configurations = FindPossibleConfigs();
        foreach (SimNode node in order)
        {
            hasWitness |= node.IsWitness;
            _isChosen[node.Slot] =
                takesAll || IsJoining(node, configurations) || !HasQuorums(configurations) || !IsAnyNodeElectable();
            List<SimNode> chosen = _nodes.FindAll(other => _isChosen[other.Slot] && !other.IsDamaged);
            Demand(
                !IsIntactMajority(chosen, configurations) || IsAnyNodeElectable(),
                "an intact majority with all committed entries must include an electable node",
                null
            );
        }

        Demand(IsAnyNodeElectable(), "a fully healed cluster must include an electable node", null);
        ChooseJoining(order);
        bool isPart = false;
        foreach (SimNode node in order)
        {
            if (_isChosen[node.Slot])
            {
                continue;
            }

            isPart = true;
            Break(node, hasWitness);
        }

        _tally.Hit(isPart ? Probe.SecondActWithPart : Probe.SecondActWithAll);
    }

    // Include members that are about to become voters. Once they count, a bare majority of the others is no longer a
    // quorum.
    private void ChooseJoining(List<SimNode> order)
    {
        foreach (SimNode node in order)
        {
            foreach (SimNode chosen in _nodes)
            {
                _isChosen[node.Slot] |=
                    _isChosen[chosen.Slot]
                    && chosen.Host?.Core.Membership.Find(node.Id) is { Role: MemberRole.Joining };
            }
        }
    }

    // Returns the latest configuration of each running node, except those that are older than the newest configuration
    // known to be committed. Any of them may take effect.
    private List<Membership> FindPossibleConfigs()
    {
        LogIndex committed = LogIndex.Zero;
        foreach (SimNode node in _nodes)
        {
            if (node.Host is { Core: var core })
            {
                core.MembershipAt(core.CommitIndex, out LogIndex at);
                committed = LogIndex.Max(committed, at);
            }
        }

        var configurations = new List<Membership>();
        foreach (SimNode node in _nodes)
        {
            if (
                node.Host is { Core: var core }
                && core.MembershipIndex >= committed
                && !core.Membership.Members.IsEmpty
                && !configurations.Contains(core.Membership)
            )
            {
                configurations.Add(core.Membership);
            }
        }

        return configurations;
    }

    // The leader may promote a joining member at any moment, and the quorum may then depend on it.
    private static bool IsJoining(SimNode node, List<Membership> configurations)
    {
        foreach (Membership membership in configurations)
        {
            if (membership.Find(node.Id) is { Role: MemberRole.Joining })
            {
                return true;
            }
        }

        return false;
    }

    private bool HasQuorums(List<Membership> configurations)
    {
        bool Counts(NodeId id) =>
            _nodes[(int)id.Value] is { IsDamaged: false, IsUp: true } node && _isChosen[node.Slot];
        foreach (Membership membership in configurations)
        {
            if (!HasQuorum(membership.IncomingVoters, Counts) || !HasQuorum(membership.OutgoingVoters, Counts))
            {
                return false;
            }
        }

        return true;
    }

    // Impairs a node outside the healed subset. If there is a witness, the node must not be able to send, or it could
    // extend the witness's log beyond that of every electable node.
    private void Break(SimNode node, bool hasWitness)
    {
        int harm = _random.Acts.Next(0, hasWitness ? 1 : 3);
        Trace(
            node.Slot,
            harm switch
            {
                0 => "stays down",
                1 => "stays isolated",
                2 => "stays unable to receive",
                _ => "stays unable to send",
            }
        );
        if (harm == 0)
        {
            Crash(node, -1);
        }

        // Isolate a crashed node too, so that messages still in transit can't extend a witness's log.
        Isolate(node.Slot, inward: harm != 3, outward: harm != 2);
    }

    private bool IsAnyNodeElectable()
    {
        foreach (SimNode node in _nodes)
        {
            if (_isChosen[node.Slot] && IsElectable(node))
            {
                return true;
            }
        }

        return false;
    }

    // Uses only the voting rules: who may campaign, whose log is up to date, and whose votes count.
    private bool IsElectable(SimNode node)
    {
        if (node.Host is not { } host || node.IsWitness || node.IsDamaged)
        {
            return false;
        }

        RaftCore core = host.Core;
        LogIndex settled = core.MembershipIndex > core.CommitIndex ? core.MembershipIndex.Previous : core.CommitIndex;
        bool mayCampaign =
            core.Membership.Find(node.Id) is { IsVoter: true }
            || core.MembershipAt(settled, out _).Find(node.Id) is { IsVoter: true };
        EntryId last = core.Log.Last;
        bool Grants(NodeId id) =>
            _nodes[(int)id.Value] is { IsDamaged: false, Host: { } voter } other
            && _isChosen[other.Slot]
            && last.IsAtLeastAsUpToDateAs(voter.Core.Log.Last);
        return mayCampaign
            && HasQuorum(core.Membership.IncomingVoters, Grants)
            && HasQuorum(core.Membership.OutgoingVoters, Grants);
    }

    private SimNode? TheLeader()
    {
        SimNode? found = null;
        foreach (SimNode node in _nodes)
        {
            if (
                node.IsLeader
                && _isChosen[node.Slot]
                && (found is null || node.Host!.Core.Term > found.Host!.Core.Term)
            )
            {
                found = node;
            }
        }

        return found;
    }

    private void AwaitLeader()
    {
        SimNode? leader = TheLeader();
        if (leader?.Host is not { } host)
        {
            // Measure from the last time there was a leader, because that leader may have removed itself by finishing a
            // membership change.
            Demand(
                _time - Math.Max(_act.Began, _act.LastLed) <= 25 * _t,
                "a healed majority must elect a leader within 25 election timeouts",
                null
            );
            return;
        }

        _act.LastLed = _time;

        if (host.Core.Log.TermAt(host.Core.CommitIndex) == host.Core.Term && WriteAndRead(leader, host))
        {
            Trace(leader.Slot, "is leader of the healed subset");
            Enter(3);
            return;
        }

        FindUnsettled(out ulong progress);
        DemandProgress(progress, "the leader has not committed an entry from its own term, or accepts no writes");
    }

    // Issues a new write, and a read on every healed node.
    private bool WriteAndRead(SimNode leader, CoreNode host)
    {
        LogIndex before = host.Core.Log.Last.Index;
        CallNode(leader.Slot, EventKind.ClientPropose, 1);
        if (host.Core.Log.Last.Index == before)
        {
            return false;
        }

        _act.Written = host.Core.Log.Last.Index;
        foreach (SimNode node in _nodes)
        {
            if (_isChosen[node.Slot])
            {
                CallRead(node.Slot);
            }
        }

        return true;
    }

    private void AwaitSettled(bool isWhole)
    {
        string? unsettled = FindUnsettled(out ulong progress);
        if (unsettled is null)
        {
            if (isWhole)
            {
                SimNode leader = TheLeader()!;
                _act.Settled = (leader.Slot, leader.Host!.Core.Term);
                Trace(leader.Slot, "the cluster has settled");
                Enter(5);
            }
            else
            {
                HealAll();
            }

            return;
        }

        DemandProgress(progress, unsettled);
    }

    private void DemandProgress(ulong progress, string unsettled)
    {
        _act.RecordProgress(progress, _time);
        Demand(
            _time - _act.Progress.At <= 40 * _t,
            "a healed cluster must make progress at least every 40 election timeouts until it converges",
            unsettled
        );
        Demand(_time - _act.Began <= 5000 * _t, "a healed cluster must eventually converge", unsettled);
    }

    private void HealAll()
    {
        Trace(-1, "all nodes and links are healed");
        Enter(4);
        _network.Uncut();
        foreach (SimNode node in _nodes)
        {
            if (!node.IsWiped && !node.IsRetired)
            {
                Start(node);
                _isChosen[node.Slot] = true;
            }
        }

        if (TheLeader() is { Host: { } host } leader)
        {
            WriteAndRead(leader, host);
        }
    }

    /// <summary>
    /// Describes why the cluster hasn't settled yet, or returns null once settled. Also returns a counter that grows
    /// while there is progress.
    /// </summary>
    private string? FindUnsettled(out ulong progress)
    {
        progress = 0;
        foreach (SimNode node in _nodes)
        {
            if (node.Host is { } up)
            {
                progress +=
                    up.Core.Term.Value
                    + up.State.Applied.Value
                    + up.Core.DurableIndex.Value
                    + ((ulong)node.Fetch.Bytes / 1024);
            }
        }

        if (TheLeader() is not { Host: { } host } leader)
        {
            return "there is no leader";
        }

        RaftCore core = host.Core;
        if (core.Membership.IsJoint || core.CommitIndex != core.Log.Last.Index)
        {
            return $"{leader.Id} has commit index {core.CommitIndex}, last entry {core.Log.Last} and configuration "
                + $"{core.Membership}";
        }

        foreach (SimNode node in _nodes)
        {
            if (_isChosen[node.Slot] && node.Host is { } other)
            {
                // Skip non-members, which may be waiting for an index that they will never be sent.
                if (core.Membership.Contains(node.Id) && FindLag(host, node, other) is { } lag)
                {
                    return lag;
                }
            }
        }

        RaftStatus status = core.Status(Now(leader));
        foreach (MemberStatus member in status.Members)
        {
            if (_isChosen[(int)member.Member.Id.Value] && (member.InFlight > 0 || member.InFlightBytes > 0))
            {
                return $"{leader.Id} has {member.InFlight} appends in flight to {member.Member.Id}";
            }
        }

        return status.ReadsPending > 0 || status.TransferTarget is not null
            ? $"{leader.Id} has reads or a transfer in progress"
            : null;
    }

    private static string? FindLag(CoreNode leader, SimNode node, CoreNode host) =>
        host.Core.CommitIndex != leader.Core.CommitIndex || host.State.Applied != leader.Core.CommitIndex
            ? $"{node.Id} has commit index {host.Core.CommitIndex} and applied index {host.State.Applied}, but "
                + $"the leader has commit index {leader.Core.CommitIndex}"
        : host.Core.DurableIndex != leader.Core.Log.Last.Index || node.Disk.Pending.Count > 0
            ? $"{node.Id} has durable index {host.Core.DurableIndex} and {node.Disk.Pending.Count} pending disk writes"
        : host.Core.IsRepairing ? $"{node.Id} is still repairing its log"
        : node.Reads.Count > 0 ? $"{node.Id} has reads in progress"
        : host.Wanted is not null ? $"{node.Id} is waiting for a snapshot"
        : null;

    // Neither removed nodes that keep running nor members that return with a higher term may disrupt the current
    // leader.
    private void AwaitStability()
    {
        SimNode leader = _nodes[_act.Settled.Slot];
        Demand(
            leader.IsLeader && leader.Host!.Core.Term == _act.Settled.Term,
            "the leader and term must not change after the cluster has settled",
            _act.Settled.Term.ToString()
        );
        if (_time - _act.Began < 10 * _t)
        {
            return;
        }

        string? unsettled = FindUnsettled(out _);
        if (unsettled is not null && _time - _act.Began < 15 * _t)
        {
            // A request from the fault phase may have arrived just now.
            return;
        }

        Demand(unsettled is null, "a settled cluster must stay settled", unsettled);
        Violation.Unless(
            leader.Host!.State.Applied >= _act.Written && leader.Host.State.Applied >= _ledger.HighestAcknowledged,
            "the final state must include all acknowledged writes",
            leader.Host.State,
            (_act.Written, _ledger.HighestAcknowledged)
        );
        _act.IsOver = !TryStartNextScenario();
    }

    private void Demand(bool holds, string rule, string? detail)
    {
        if (!holds)
        {
            Violation.Fail($"invariant violated: {rule}{(detail is null ? "" : $" ({detail})")}{DescribeAll()}");
        }
    }

    private string DescribeAll()
    {
        var text = new System.Text.StringBuilder();
        foreach (SimNode node in _nodes)
        {
            text.Append('\n').Append("    ");
            text.Append(
                node.Host is { } host
                    ? $"{node.Id}{(_isChosen[node.Slot] ? "" : " (not healed)")} {host.Core.Role} "
                        + $"{host.Core.Term} log {host.Core.Log.Last} durable {host.Core.DurableIndex} commit "
                        + $"{host.Core.CommitIndex} applied {host.State.Applied} "
                        + $"[{host.Core.Membership}]{(node.IsDamaged ? " corrupt" : "")} "
                        + $"{host.Core.Status(Now(node)).Explain()}"
                    : $"{node.Id} {(node.IsWiped ? "destroyed" : node.IsRetired ? "retired" : "down")}, last "
                        + $"entry on disk {node.Disk.Last}"
            );
        }

        return text.ToString();
    }
}
