using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Thesis §3.10: leadership transfer.</summary>
public sealed class Chapter3_Transfer
{
    [Fact] // §3.10, step 2: the target catches up first
    public void The_target_gets_TimeoutNow_only_when_its_log_equals_ours()
    {
        SingleCore leader = Leader();
        LogIndex last = leader.Propose().Last.Index;

        Assert.Equal(TransferRefusal.None, leader.Transfer(Two));
        Assert.Empty(leader.All(MessageKind.TimeoutNow));

        leader.Receive(Ack(Three, leader.Core));
        Assert.Empty(leader.All(MessageKind.TimeoutNow));

        leader.Receive(Ack(Two, leader.Core));
        Assert.Equal(last, leader.The(MessageKind.TimeoutNow, Two).Last);
    }

    [Fact] // §3.10, step 1
    public void Writes_and_membership_changes_are_rejected_during_a_transfer()
    {
        SingleCore leader = Leader();
        leader.Transfer(Two);

        Assert.Equal(ProposalRefusal.TransferInProgress, leader.Propose().Refusal);
        Assert.Equal(MembershipRefusal.TransferInProgress, leader.Change(MembershipChange.None.Add(Four)).Refusal);
        Assert.Equal(TransferRefusal.InProgress, leader.Transfer(Three));
    }

    [Fact] // §3.10: a lost message costs a heartbeat
    public void TimeoutNow_is_repeated_with_each_heartbeat()
    {
        SingleCore leader = Leader();
        leader.Transfer(Two);

        leader.Pass(Heartbeats);
        leader.Pass(Heartbeats);

        Assert.Equal(3, leader.All(MessageKind.TimeoutNow, Two).Length);
    }

    [Fact] // §3.10: the leader accepts requests again after about an election timeout
    public void A_failed_transfer_times_out_and_writes_resume()
    {
        SingleCore leader = Leader();
        leader.Transfer(Two);

        for (int i = 0; i < 10; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats();
        }

        Assert.Equal([new TransferResult(Two, TransferOutcome.TimedOut)], leader.Transfers);
        Assert.True(leader.Propose().IsAppended);
    }

    [Fact]
    public void Leadership_is_not_handed_to_a_node_that_has_fallen_silent()
    {
        SingleCore leader = Leader();
        for (int i = 0; i < 10; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(Three);
        }

        Assert.Equal(TransferRefusal.NobodyEligible, leader.Transfer(Two));
        Assert.True(leader.Propose().IsAppended);
        Assert.Equal(TransferRefusal.None, leader.Transfer(Three));
    }

    [Fact] // §3.10: after about an election timeout, regardless of the caller's timeout
    public void A_transfer_stops_writes_no_longer_than_two_election_timeouts()
    {
        SingleCore leader = Leader();
        Assert.Equal(TransferRefusal.None, leader.Core.TransferLeadership(Two, TimeSpan.MaxValue, leader.Now));

        for (int i = 0; i < 21; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(Three);
        }

        Assert.Equal([new TransferResult(Two, TransferOutcome.TimedOut)], leader.Transfers);
        Assert.True(leader.Propose().IsAppended);
    }

    [Fact] // §3.10: every transfer reports a result, and a Ready holds only one
    public void A_transfer_is_rejected_until_the_previous_result_is_reported()
    {
        SingleCore leader = Leader(term: 3);
        leader.Transfer(Two);
        for (int i = 0; i < 9; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats();
        }

        leader.Tick(Heartbeats);
        Assert.Equal(TransferRefusal.InProgress, leader.Core.TransferLeadership(Three, T, leader.Now));
        leader.Feed(RequestVote(Three, 5, 4, leader.Core.Log.Last.Index.Value, MessageFlags.Transfer));
        leader.Take();
        leader.Pass(T);

        Assert.Equal([new TransferResult(Two, TransferOutcome.TimedOut)], leader.Transfers);
    }

    [Fact] // §3.10
    public void Consecutive_transfers_each_report_their_own_result()
    {
        SingleCore leader = Leader(term: 3);
        leader.Transfer(Two);
        for (int i = 0; i < 10; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats();
        }

        Assert.Equal(TransferRefusal.None, leader.Transfer(Three));
        leader.Receive(RequestVote(Three, 5, 4, leader.Core.Log.Last.Index.Value, MessageFlags.Transfer));
        leader.Receive(Heartbeat(Three, 5));

        Assert.Equal(
            [new TransferResult(Two, TransferOutcome.TimedOut), new TransferResult(Three, TransferOutcome.Succeeded)],
            leader.Transfers
        );
    }

    [Theory] // §3.10: every transfer reports a result
    [InlineData(2UL, TransferOutcome.Succeeded)]
    [InlineData(3UL, TransferOutcome.AnotherLeads)]
    public void The_outcome_of_a_transfer_is_the_next_leader(ulong next, TransferOutcome outcome)
    {
        SingleCore leader = Leader(term: 3);
        leader.Transfer(Two);

        leader.Receive(RequestVote(new NodeId(next), 5, 4, leader.Core.Log.Last.Index.Value, MessageFlags.Transfer));
        Assert.Empty(leader.Transfers);
        leader.Receive(Heartbeat(new NodeId(next), 5));

        Assert.Equal([new TransferResult(Two, outcome)], leader.Transfers);
    }

    [Fact] // §3.10
    public void A_transfer_that_elects_no_leader_still_has_an_outcome()
    {
        SingleCore leader = Leader(term: 3);
        leader.Transfer(Two);

        leader.Receive(RequestVote(Two, 5, 4, leader.Core.Log.Last.Index.Value, MessageFlags.Transfer));
        leader.Pass(T);

        Assert.Equal([new TransferResult(Two, TransferOutcome.NobodyLeads)], leader.Transfers);
    }

    [Fact] // §3.10, step 3: immediately, without a pre-vote, and with the transfer flag
    public void TimeoutNow_starts_an_election_without_a_pre_vote()
    {
        SingleCore node = Following(log: [1, 1], term: 3);

        node.Receive(TimeoutNow(Two, 3, last: 2));
        node.Persist();

        Assert.Equal((Role.Candidate, new Term(4)), (node.Core.Role, node.Core.Term));
        Assert.Empty(node.All(MessageKind.PreVote));
        Assert.All(node.All(MessageKind.RequestVote), request => Assert.True(request.IsTransfer));
    }

    [Theory] // §3.10: the leader has appended since, or the logs never matched
    [InlineData(1)]
    [InlineData(3)]
    public void A_TimeoutNow_that_does_not_match_our_log_is_stale(ulong last)
    {
        SingleCore node = Following(log: [1, 1], term: 3);

        Assert.Equal(StepOutcome.Stale, node.Receive(TimeoutNow(Two, 3, last)));

        Assert.Equal((Role.Follower, new Term(3)), (node.Core.Role, node.Core.Term));
    }

    [Fact] // §3.10
    public void A_TimeoutNow_from_an_earlier_term_is_stale()
    {
        SingleCore node = Following(log: [1, 1], term: 3);

        Assert.Equal(StepOutcome.Stale, node.Receive(TimeoutNow(Three, 2, last: 2)));

        Assert.Equal(Role.Follower, node.Core.Role);
    }

    [Fact] // §3.8: a node campaigns only with durable entries
    public void A_node_that_gets_TimeoutNow_waits_for_its_own_disk()
    {
        SingleCore node = Following(log: [1], term: 3);
        node.Receive(Append(Two, 3, 1, 1, count: 1));

        node.Receive(TimeoutNow(Two, 3, last: 2));
        Assert.Equal(Role.Follower, node.Core.Role);

        node.Persist(node.Orders[0]);
        Assert.Equal(Role.Candidate, node.Core.Role);
    }

    [Fact] // §3.10: an append after TimeoutNow shows that the transfer was abandoned
    public void A_pending_TimeoutNow_is_cancelled_by_a_later_append()
    {
        SingleCore node = Following(log: [1], term: 3);
        node.Receive(Append(Two, 3, 1, 1, count: 1));
        node.Receive(TimeoutNow(Two, 3, last: 2));

        node.Receive(Append(Two, 3, 3, 2, count: 1));
        node.Persist();

        Assert.Equal(Role.Follower, node.Core.Role);
    }

    [Fact] // §3.10, §4.2.3: the leader itself requested the election
    public void A_transfer_is_no_disruption_and_is_voted_for_although_a_leader_lives()
    {
        SingleCore node = Following(log: [1, 1], term: 3);

        node.Receive(RequestVote(Three, 4, 1, 2, MessageFlags.Transfer));
        node.Persist();

        Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact] // §3.10: the default target is the most up-to-date voter
    public void Without_a_target_leadership_goes_to_the_most_up_to_date_voter()
    {
        SingleCore leader = Leader(members: FiveVoters);
        leader.Propose(2);
        leader.Receive(Ack(Three, leader.Core));

        Assert.Equal(TransferRefusal.None, leader.Transfer(null));

        Assert.Equal(Three, leader.Core.Status(leader.Now).TransferTarget);
    }

    [Fact] // §3.10: the target must be eligible to be leader
    public void Only_another_voter_that_stores_payloads_can_be_handed_the_lead()
    {
        SingleCore leader = Leader(
            members: Membership.Of(
                (Member[])
                    [
                        new(Self, MemberRole.Voter),
                        new(Two, MemberRole.Voter),
                        new(Three, MemberRole.Voter, IsWitness: true),
                        new(Four, MemberRole.Learner),
                    ]
            )
        );

        Assert.Equal(TransferRefusal.AlreadyLeader, leader.Transfer(Self));
        Assert.Equal(TransferRefusal.NotEligible, leader.Transfer(Three));
        Assert.Equal(TransferRefusal.NotEligible, leader.Transfer(Four));
        Assert.Equal(TransferRefusal.NotEligible, leader.Transfer(Five));
        Assert.Equal(TransferRefusal.NotLeader, Following().Transfer(Two));
        Assert.Equal(TransferRefusal.NobodyEligible, Leader(members: Membership.Of(1)).Transfer(null));
    }
}
