using static Graft.Consensus.Tests.Museum.MembershipFacts;

namespace Graft.Consensus.Tests.Museum;

/// <summary>
/// Regression tests F01 to F07: successful and failed leadership transfers. See docs/internals/museum.md for the
/// catalog.
/// </summary>
public sealed class F_Transfer
{
    [Fact] // F01: a write between the check and TimeoutNow left the target's log out of date (hashicorp#581,
    // redpanda#2606).
    public void A_thousand_transfers_under_writes_succeed_and_no_accepted_write_is_lost()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        var written = new List<(EntryId Id, ulong Payload)>();
        ulong payload = 0;
        for (int transfer = 0; transfer < 1000; transfer++)
        {
            ulong from = lab.Leader!.Id.Value;
            Write(from);
            Assert.Equal(TransferRefusal.None, lab.Transfer(from, (from % 3) + 1));
            for (int i = 0; i < 6; i++)
            {
                Write(from);
                lab.Run(ScriptedCluster.Ms(1));
            }

            lab.Run(ScriptedCluster.Ms(10));
            lab.Log.Clear();
        }

        lab.Run(ScriptedCluster.T);
        Assert.True(
            lab.Transfers.Count(end => end.Outcome == TransferOutcome.Succeeded) >= 990,
            $"{lab.Transfers.Count} ended"
        );
        Assert.True(lab.Leader!.Term.Value <= 1003, $"{lab.Leader.Term}");
        Assert.All(written, entry => Assert.Equal(entry.Payload, lab.Leader!.Payload(entry.Id.Index.Value)));

        void Write(ulong to)
        {
            Proposal proposal = lab.Propose(to, ++payload);
            if (proposal.IsAppended)
            {
                written.Add((proposal.First, payload));
            }
            else
            {
                Assert.True(proposal.Refusal is ProposalRefusal.TransferInProgress or ProposalRefusal.NotLeader);
            }
        }
    }

    [Theory] // F02: the transfer flag was never cleared, so writes were rejected forever (hashicorp#493).
    [InlineData("dead")]
    [InlineData("cut off")]
    [InlineData("slow")]
    [InlineData("deaf")]
    [InlineData("stalled disk")]
    [InlineData("deposed")]
    public void Writes_resume_after_a_failed_transfer(string failure)
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        switch (failure)
        {
            case "dead":
                lab.Crash(2);
                break;
            case "cut off":
                lab.Isolate(2);
                break;
            case "slow":
                lab.Hold(message => message.Kind == MessageKind.AppendEntries && message.To == N(2));
                break;
            case "deaf":
                lab.Hold(ScriptedCluster.Of(MessageKind.TimeoutNow));
                break;
            case "stalled disk":
                lab.Stall(2);
                break;
            default:
                lab.Isolate(1);
                break;
        }

        lab.Propose(1, payload: 1);
        Assert.Equal(TransferRefusal.None, lab.Transfer(1, 2));
        Assert.Equal(ProposalRefusal.TransferInProgress, lab.Propose(1, payload: 2).Refusal);
        lab.Run(ScriptedCluster.T * 2);

        Assert.Single(lab.Transfers);
        ScriptedNode leader = lab.Leader!;
        Proposal proposal = lab.Propose(leader.Id.Value, payload: 3);
        Assert.True(proposal.IsAppended, $"{leader.Id} {proposal.Refusal}");
        lab.Run(ScriptedCluster.Ms(20));
        Assert.True(leader.Commit >= proposal.Last.Index);
    }

    [Fact] // F02: ineligible targets are rejected immediately.
    public void A_target_that_may_not_lead_is_refused()
    {
        var lab = new ScriptedCluster(
            Membership.Of([Voter(1), Voter(2), new Member(N(3), MemberRole.Voter, IsWitness: true), Learner(4)])
        );
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));

        Assert.Equal(TransferRefusal.NotEligible, lab.Transfer(1, 3));
        Assert.Equal(TransferRefusal.NotEligible, lab.Transfer(1, 4));
        Assert.Equal(TransferRefusal.NotEligible, lab.Transfer(1, 9));
        Assert.Equal(TransferRefusal.AlreadyLeader, lab.Transfer(1, 1));
        Assert.Equal(TransferRefusal.NotLeader, lab.Transfer(2, 1));
        Assert.True(lab.Propose(1, payload: 1).IsAppended);
    }

    [Fact] // F03: the target campaigned with a log that wasn't durable (openraft#1805).
    public void A_target_campaigns_only_once_its_log_is_on_disk()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Stall(2);
        lab.Propose(1, payload: 1);
        lab.Deliver();
        Assert.Equal(TransferRefusal.None, lab.Transfer(1, 2));
        lab.Deliver();
        Assert.Equal(0, lab.CountSent(MessageKind.TimeoutNow, from: 1));

        // The target must wait even if it does receive TimeoutNow.
        lab.Inject(lab.Draft(MessageKind.TimeoutNow, 1, 2, lab[1].Term.Value) with { Last = lab[2].Last.Index });
        Assert.Equal(Role.Follower, lab[2].Role);
        Assert.Equal(lab[1].Term, lab[2].Term);

        lab.Resume(2);
        lab.Deliver();
        Assert.Equal(Role.Leader, lab[2].Role);
    }

    [Theory] // F04: TimeoutNow reached a member that had been removed meanwhile (etcd 816fc51).
    [InlineData(false)]
    [InlineData(true)]
    public void TimeoutNow_does_not_elect_a_removed_member(bool isCutOff)
    {
        var lab = new ScriptedCluster(1, 2, 3, 4);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Hold(ScriptedCluster.Of(MessageKind.TimeoutNow));
        lab.Transfer(1, 3);
        lab.Run(ScriptedCluster.T * 2);
        Assert.Equal(TransferOutcome.TimedOut, Assert.Single(lab.Transfers).Outcome);
        if (isCutOff)
        {
            lab.Isolate(3);
        }

        Assert.True(lab.Change(1, MembershipChange.None.Remove(N(3))).IsAppended);
        lab.Run(ScriptedCluster.Ms(20));
        Assert.False(lab[1].Membership.Contains(N(3)));

        lab.Heal();
        lab.Release();
        lab.Deliver();

        // If it was isolated, n3 is unaware of its removal and campaigns. This raises the term, but it cannot win.
        Assert.NotEqual(Role.Leader, lab[3].Role);
        AssertConverges(lab);
        Assert.False(lab.Leader!.Membership.Contains(N(3)));
        Assert.True(lab.Leader.Term <= new Term(5));
    }

    [Fact] // F05: reads reset the followers' timers while writes waited for the transfer (openraft#1747).
    public void Reads_during_a_transfer_to_a_dead_node_delay_nothing()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Crash(2);
        lab.Transfer(1, 2);
        var reads = new List<ReadId>();
        for (int i = 0; i < 100; i++)
        {
            reads.Add(lab.Read(1));
            lab.Run(ScriptedCluster.Ms(10));
        }

        Assert.True(lab.Propose(1, payload: 1).IsAppended);
        lab.Run(ScriptedCluster.Ms(20));
        Assert.All(reads, read => Assert.Equal(ReadOutcome.Confirmed, lab.ResultOf(read)!.Value.Outcome));
    }

    [Fact] // F06: a delayed TimeoutNow deposed a leader long after it had abandoned the transfer (raft-rs#234).
    public void A_stale_TimeoutNow_is_ignored()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Hold(ScriptedCluster.Of(MessageKind.TimeoutNow));
        lab.Transfer(1, 2);
        lab.Run(ScriptedCluster.T * 2);
        lab.Propose(1, payload: 1);
        lab.Run(ScriptedCluster.Ms(20));

        lab.Release();
        lab.Deliver();
        Assert.Equal(new Term(2), lab[2].Term);
        Assert.Equal(Role.Leader, lab[1].Role);

        // A TimeoutNow from an earlier term is ignored.
        Message old = lab.Log.First(message => message.Kind == MessageKind.TimeoutNow);
        lab.Crash(1);
        lab.Elect(3);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Restart(1);
        Assert.NotEqual(StepOutcome.Accepted, lab.Inject(old with { Last = lab[2].Last.Index }));
        Assert.Equal(Role.Leader, lab[3].Role);
    }

    [Fact] // F07: the leader had already stepped down when its TimeoutNow was lost (go-dqlite#271).
    public void A_lost_TimeoutNow_costs_a_heartbeat()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Drop(ScriptedCluster.Of(MessageKind.TimeoutNow), times: 1);
        lab.Transfer(1, 2);
        lab.Deliver();
        Assert.Equal(Role.Leader, lab[1].Role);

        lab.Run(ScriptedCluster.T / 10 + ScriptedCluster.Ms(10));
        Assert.Equal(Role.Leader, lab[2].Role);
        Assert.Equal(new TransferResult(N(2), TransferOutcome.Succeeded), Assert.Single(lab.Transfers));
    }
}
