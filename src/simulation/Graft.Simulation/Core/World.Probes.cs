using Graft.Consensus;

namespace Graft.Simulation.Core;

// Records coverage probes, and checks the rules that are only observable as events occur.
internal sealed partial class World
{
    private void RecordOutcome(SimNode node, CoreNode host, in Message m, StepOutcome outcome)
    {
        switch (outcome)
        {
            case StepOutcome.Accepted:
                if (m.Kind == MessageKind.TimeoutNow)
                {
                    node.Transfer.IsCampaigning = true;
                }
                else if (m.Kind == MessageKind.AppendEntriesReply)
                {
                    RecordAppendReply(node, host, m);
                }
                else if (m.Kind is MessageKind.PreVoteReply or MessageKind.RequestVoteReply)
                {
                    RecordVoteRefusal(m.Reason);
                }

                break;
            case StepOutcome.OtherIncarnation:
                _tally.Hit(
                    m.ToIncarnation != Incarnation.Unknown && m.ToIncarnation < host.Options.Incarnation
                        ? Probe.MessageToEarlierLife
                        : Probe.MessageFromEarlierLife
                );
                break;
            case StepOutcome.ForeignCluster:
                _tally.Hit(Probe.MessageOfForeignCluster);
                break;
            case StepOutcome.NotForUs:
                _tally.Hit(Probe.MessageForAnother);
                break;
            case StepOutcome.NotMember:
                _tally.Hit(Probe.MessageFromNonMember);
                break;
            case StepOutcome.LostAcknowledged:
                // Corruption is only detected at startup, which begins a new incarnation. Within one incarnation,
                // simulated disks never lose data.
                Violation.Fail(
                    "invariant violated: a node must not lose acknowledged entries within one incarnation "
                        + $"({node.Id}; {m})"
                );
                break;
            case StepOutcome.SecondLeader
            or StepOutcome.ContradictsCommitted
            or StepOutcome.Malformed
            or StepOutcome.FromSelf:
                Violation.Fail($"invariant violated: a correct node must never send this message ({outcome}: {m})");
                break;
            default:
                break;
        }
    }

    // Log repair takes one round trip per term, not per entry, which bounds the number of consecutive rejections.
    private void RecordAppendReply(SimNode node, CoreNode host, in Message m)
    {
        int from = (int)m.From.Value;
        if (node.Seen.RefusalsTerm != host.Core.Term)
        {
            node.Seen.RefusalsTerm = host.Core.Term;
            Array.Clear(node.Seen.Refusals);
        }

        if (m.IsGranted)
        {
            node.Seen.Refusals[from] = 0;
        }
        else if (
            m.Reason == MessageReason.LogMismatch
            && _nodes[from].Host is { } follower
            && follower.Options.Incarnation == m.FromIncarnation
        )
        {
            _tally.Hit(Probe.AppendRefused);
            if (_nodes[from].DiskTimes.FullUntil > 0)
            {
                // A follower that dropped entries because of a full disk rejects all later appends that were in flight.
                return;
            }

            int runs = host.Core.Log.Count + follower.Core.Log.Count;
            Violation.Unless(
                ++node.Seen.Refusals[from] <= (2 * runs) + 20,
                "log repair must take about one round trip per term, not one per entry",
                (node.Id, m),
                runs
            );
        }
        else
        {
            node.Seen.Refusals[from] = 0;
        }
    }

    private void RecordVoteRefusal(MessageReason reason)
    {
        switch (reason)
        {
            case MessageReason.Repairing:
                _tally.Hit(Probe.VoteRefusedRepairing);
                break;
            case MessageReason.LogBehind:
                _tally.Hit(Probe.VoteRefusedLogBehind);
                break;
            case MessageReason.LeaderAlive:
                _tally.Hit(Probe.VoteRefusedLeaderAlive);
                break;
            case MessageReason.VoteGiven:
                _tally.Hit(Probe.VoteRefusedGiven);
                break;
            case MessageReason.NotMember:
                _tally.Hit(Probe.VoteRefusedRemoved);
                break;
            default:
                break;
        }
    }

    private void RecordReady(SimNode node, CoreNode host, Ready ready)
    {
        RaftCore core = host.Core;
        if (ready.IsLeadershipChanged)
        {
            RecordLeadership(node, core, ready);
        }

        if (ready.Persist is { } order)
        {
            if (order.TruncateAfter is not null)
            {
                _tally.Hit(Probe.FollowerTruncated);
            }

            if (order.Install is not null)
            {
                _tally.Hit(
                    order.ResetLog ? Probe.InstallReplacedLog
                    : node.Seen.AcknowledgedIn == core.Term && node.Seen.Acknowledged > order.Install.Last.Index
                        ? Probe.InstallKeptAcknowledged
                    : Probe.InstallKeptSuffix
                );
            }
        }

        if (ready.MembershipChange is not null && ready.Persist is { TruncateAfter: not null })
        {
            _tally.Hit(Probe.TruncationTookBackConfiguration);
        }

        if (ready.SnapshotToAbandon is not null)
        {
            _tally.Hit(Probe.SnapshotAbandoned);
        }

        if (ready.OwnEntries.Length > 0)
        {
            RecordConfigurations(node, core, ready.OwnEntries);
        }

        if (node.Health.IsRepairing && !core.IsRepairing)
        {
            Trace(node.Slot, "has recovered all lost entries");
            _tally.Hit(Probe.RepairEnded);
            node.Health.IsRepairing = false;
            node.Disk.ForgetLoss();
        }
    }

    private void RecordLeadership(SimNode node, RaftCore core, Ready ready)
    {
        if (_trace is not null)
        {
            Trace(
                node.Slot,
                $"is {ready.Role} in {ready.Term}{(ready.Leader is { } leader ? $", leader {leader}" : "")}"
            );
        }

        if (ready.Role == Role.Leader)
        {
            _tally.Hit(Probe.LeaderElected);
            if (node.Transfer.IsCampaigning)
            {
                _tally.Hit(Probe.LeaderElectedByTransfer);
            }

            _ledger.RecordLeader(ready.Term, node.Id, node.Disk.Incarnation);
            _lastLeader = node.Slot;
        }
        else if (node.Seen.WasLeader && core.MembershipIndex <= core.CommitIndex && !core.Membership.IsVoter(node.Id))
        {
            _tally.Hit(Probe.LeaderAbdicated);
        }
        else if (node.Seen.WasLeader && core.VotedFor == node.Id)
        {
            _tally.Hit(Probe.LeaderSteppedDownInItsTerm);
        }

        node.Seen.WasLeader = ready.Role == Role.Leader;
        node.Transfer.IsCampaigning &= ready.Role == Role.Candidate;
    }

    private void RecordConfigurations(SimNode node, RaftCore core, ReadOnlySpan<OwnEntry> entries)
    {
        foreach (OwnEntry own in entries)
        {
            if (own.Membership is not { } membership)
            {
                continue;
            }

            Trace(node.Slot, $"configuration {own.Id}: {membership}");
            _tally.Hit(membership.IsJoint ? Probe.JointBegun : Probe.JointLeft);
            LogIndex before = own.Id.Index.Previous;
            Membership previous = core.Log.Contains(before)
                ? core.MembershipAt(before, out LogIndex at)
                : core.MembershipAt(core.CommitIndex, out at);
            if (previous.IsJoint && core.Log.Contains(at) && core.Log.TermAt(at) != own.Id.Term)
            {
                _tally.Hit(Probe.JointLeftByAnotherLeader);
            }

            foreach (Member member in membership.Members)
            {
                RecordMember(member, previous.Find(member.Id), own.Id.Index);
            }
        }
    }

    private void RecordMember(Member member, Member? before, LogIndex index)
    {
        SimNode node = _nodes[(int)member.Id.Value];
        if (before is null)
        {
            node.AddedAt = index;
        }
        else if (member.Role == MemberRole.Voter && before is { Role: MemberRole.Joining })
        {
            _tally.Hit(Probe.MemberPromotedByLeader);
            Violation.Unless(
                node.IsDamaged || node.Disk.Last.Index >= node.AddedAt,
                "a joining member must have the configuration entry that added it before becoming a voter",
                (node.Id, node.Disk.Last),
                node.AddedAt
            );
        }
    }

    // Periodically checks the rules that require inspecting a whole node.
    private void Sweep()
    {
        foreach (SimNode node in _nodes)
        {
            if (node.Host is { } host && !node.IsPaused && !node.Timer.IsTurnDue)
            {
                CheckCalls(node, host);
                // A core can't be expected to have acted between a deadline and a late timer.
                VouchForAll(node, host, Now(node));
                if (host.Core.NextDeadline >= Now(node) && host.Core.Role == Role.Leader)
                {
                    CheckLeader(node, host);
                }
            }
        }

        CheckMajority();
        _queue.Add(_time + Math.Max(1, _t / 4), EventKind.Sweep, 0, 0, 0);
    }

    // Every read and transfer must complete by its deadline, allowing only for a late timer.
    private void CheckCalls(SimNode node, CoreNode host)
    {
        Instant now = Now(node);
        if (node.Transfer.IsOpen)
        {
            Violation.Unless(
                now <= node.Transfer.EndsBy,
                "every leadership transfer must complete by its deadline",
                node.Id,
                node.Transfer.EndsBy
            );
        }

        foreach (KeyValuePair<ulong, OpenRead> read in node.Reads)
        {
            if (now > read.Value.Deadline + _options.ElectionTimeout)
            {
                Violation.Unless(
                    host.IsWaitingToApply(new ReadId(read.Key)),
                    "every read must complete by its deadline",
                    (node.Id, read.Key),
                    read.Value
                );
            }
        }
    }

    private void CheckLeader(SimNode node, CoreNode host)
    {
        Instant now = Now(node);
        RaftStatus status = host.Core.Status(now);
        Membership membership = status.Membership;
        Span<ulong> incoming = stackalloc ulong[membership.IncomingVoters.Length];
        Span<ulong> outgoing = stackalloc ulong[membership.OutgoingVoters.Length];
        (int i, int o) = (0, 0);
        foreach (MemberStatus member in status.Members)
        {
            CheckMember(node, member);

            // The quorum calculation favors higher values, so invert the duration of each member's silence.
            ulong heard = ulong.MaxValue - (ulong)Math.Max(0, member.SilentFor.Ticks);
            if (member.Member.Role == MemberRole.Voter)
            {
                incoming[i++] = heard;
            }

            if (member.Member.VotesInOutgoing)
            {
                outgoing[o++] = heard;
            }
        }

        if (node.Seen.LedMembershipIndex != status.MembershipIndex)
        {
            // Members of the new quorum may have been silent all along, and haven't yet been contacted under the new
            // configuration.
            node.Seen.LedMembershipIndex = status.MembershipIndex;
            node.Seen.PausedAt = now;
        }

        long silent = (long)(ulong.MaxValue - membership.Quorum.Reached(incoming, outgoing));
        bool hasPaused = now - node.Seen.PausedAt < _options.ElectionTimeout * 2;
        Violation.Unless(
            hasPaused || silent <= 2 * _t,
            "a leader must step down if no quorum responds",
            (node.Id, status.Term),
            new TimeSpan(silent)
        );
        Violation.Unless(
            membership.IsJoint || status.MembershipIndex > status.Commit || membership.IsVoter(node.Id),
            "a leader must step down once its removal is committed",
            (node.Id, status.Term),
            membership
        );
    }

    private void CheckMember(SimNode leader, MemberStatus member)
    {
        Violation.Unless(
            member.InFlight <= _options.WindowMessagesMax,
            "messages in flight must not exceed the replication window",
            (leader.Id, member),
            _options.WindowMessagesMax
        );

        // One message may exceed the byte window, or an entry larger than the window could never be sent.
        long most = _options.WindowBytesMax + Math.Max(_options.MessageBytesMax, _options.PayloadBytes);
        Violation.Unless(
            member.InFlightBytes <= most,
            "bytes in flight must not exceed the replication window",
            (leader.Id, member),
            most
        );
        if (member.State == ProgressState.Unfit)
        {
            // In this simulation, a witness always stays a witness.
            Violation.Fail(
                "invariant violated: a member's log type must match its role as witness or full member "
                    + $"({leader.Id}; {member})"
            );
        }

        if (member.State == ProgressState.Suspect)
        {
            Violation.Fail(
                "invariant violated: a follower must not reject entries that it has already acknowledged "
                    + $"({leader.Id}; {member})"
            );
        }
    }
}
