using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>
/// Thesis §9.6 (preventing disruptions when a server rejoins the cluster), §4.2.3 (disruptive servers).
/// </summary>
public sealed class Chapter9_PreVote
{
    [Fact] // §9.6: the term is raised only once a majority would grant a vote
    public void A_pre_vote_changes_nothing_at_the_sender()
    {
        SingleCore node = PreCandidate(term: 3);

        Assert.Equal((Role.PreCandidate, new Term(3), null), (node.Core.Role, node.Core.Term, node.Core.VotedFor));
        Assert.Empty(node.Orders);
        Assert.All(node.All(MessageKind.PreVote), question => Assert.Equal(new Term(4), question.Term));
    }

    [Theory] // §9.6
    [InlineData(9, true)]
    [InlineData(1, false)]
    public void A_pre_vote_changes_nothing_at_the_voter(ulong lastIndex, bool granted)
    {
        SingleCore node = Follower(log: [1, 3, 3], term: 4, votedFor: Three);
        node.Take();
        Instant due = node.Core.NextDeadline;

        node.Receive(PreVote(Two, 7, 3, lastIndex));

        Assert.Equal(granted, node.The(MessageKind.PreVoteReply).IsGranted);
        Assert.Equal((new Term(4), Three, due), (node.Core.Term, node.Core.VotedFor, node.Core.NextDeadline));
        Assert.Empty(node.Orders);
    }

    [Fact] // §9.6: a pre-vote isn't a vote
    public void Two_candidates_may_both_get_a_pre_vote()
    {
        SingleCore node = Follower(term: 3);

        node.Receive(PreVote(Two, 4, 3, 9));
        node.Receive(PreVote(Three, 4, 3, 9));

        Assert.True(node.The(MessageKind.PreVoteReply, Two).IsGranted);
        Assert.True(node.The(MessageKind.PreVoteReply, Three).IsGranted);
    }

    [Fact] // §9.6: a grant echoes the proposed term and changes no node's term
    public void A_pre_vote_grant_does_not_raise_the_term()
    {
        SingleCore node = PreCandidate(term: 3, members: FiveVoters);

        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));

        Assert.Equal((Role.PreCandidate, new Term(3)), (node.Core.Role, node.Core.Term));
    }

    [Fact] // §9.6
    public void A_rejection_carries_the_voters_term_and_a_stale_candidate_adopts_it()
    {
        SingleCore voter = Follower(term: 8);
        voter.Receive(PreVote(Two, 4, 3, 9));
        Assert.Equal(
            (MessageReason.TermBehind, new Term(8)),
            (voter.The(MessageKind.PreVoteReply).Reason, voter.The(MessageKind.PreVoteReply).Term)
        );

        SingleCore node = PreCandidate(term: 3);
        node.Receive(Refuse(node.The(MessageKind.PreVote, Two), MessageReason.TermBehind, term: 8));
        Assert.Equal((Role.Follower, new Term(8)), (node.Core.Role, node.Core.Term));
    }

    [Fact] // §9.6
    public void A_majority_of_pre_votes_starts_the_election()
    {
        SingleCore node = PreCandidate(term: 3, members: FiveVoters);

        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));
        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));
        Assert.Equal(Role.PreCandidate, node.Core.Role);

        node.Receive(Grant(node.The(MessageKind.PreVote, Three)));
        Assert.Equal((Role.Candidate, new Term(4), Self), (node.Core.Role, node.Core.Term, node.Core.VotedFor));
    }

    [Fact] // §9.6: an isolated server's term doesn't rise, so it causes no disruption when it rejoins
    public void An_isolated_server_never_raises_its_term()
    {
        SingleCore node = Following(term: 3);

        for (int i = 0; i < 20; i++)
        {
            node.Pass(T * 1.5);
        }

        Assert.Equal((Role.PreCandidate, new Term(3)), (node.Core.Role, node.Core.Term));
    }

    [Fact] // §9.6
    public void A_pre_candidate_that_hears_the_leader_follows_it_again()
    {
        SingleCore node = PreCandidate(term: 3);

        node.Receive(Heartbeat(Two, 3));

        Assert.Equal((Role.Follower, Two, new Term(3)), (node.Core.Role, node.Core.Leader, node.Core.Term));
    }

    [Fact] // §9.6
    public void A_grant_of_an_earlier_pre_vote_is_ignored()
    {
        SingleCore node = PreCandidate(term: 3);
        Message question = node.The(MessageKind.PreVote, Two);
        node.Pass(T * 1.5);

        Assert.Equal(StepOutcome.Stale, node.Receive(Grant(question)));

        Assert.Equal(Role.PreCandidate, node.Core.Role);
    }

    [Fact] // §4.2.3: within an election timeout of hearing a leader, don't vote or update the term
    public void A_node_that_hears_a_leader_gives_no_vote_and_keeps_its_term()
    {
        SingleCore node = Following(term: 3);
        node.Pass(T - TimeSpan.FromTicks(1));

        node.Receive(PreVote(Three, 9, 3, 9));
        node.Receive(RequestVote(Three, 9, 3, 9));

        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.PreVoteReply).Reason);
        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.RequestVoteReply).Reason);
        Assert.Equal((new Term(3), Two), (node.Core.Term, node.Core.Leader));
    }

    [Fact] // §4.2.3
    public void A_leader_silent_for_T_no_longer_blocks_votes()
    {
        SingleCore node = Following(term: 3);
        node.Pass(T);

        node.Receive(PreVote(Three, 4, 3, 9));
        node.Receive(RequestVote(Three, 4, 3, 9));
        node.Persist();

        Assert.True(node.The(MessageKind.PreVoteReply).IsGranted);
        Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact] // §4.2.3
    public void A_leader_is_not_deposed_by_an_unsolicited_vote_request()
    {
        SingleCore leader = Leader(term: 3);

        leader.Receive(RequestVote(Three, 9, 4, 99));

        Assert.Equal((Role.Leader, new Term(4)), (leader.Core.Role, leader.Core.Term));
    }

    [Fact] // §4.2.3, §6.4.1: before the restart it may have promised a leader a lease
    public void A_restarted_voter_keeps_the_promise_that_it_may_have_made()
    {
        SingleCore node = Restarted(Disk([1], term: 3));
        node.Pass(T - TimeSpan.FromTicks(1));
        node.Receive(PreVote(Two, 4, 3, 9));
        node.Receive(RequestVote(Two, 4, 3, 9));
        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.PreVoteReply).Reason);
        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.RequestVoteReply).Reason);

        node.Pass(TimeSpan.FromTicks(1));
        node.Receive(PreVote(Two, 4, 3, 9));
        Assert.True(node.All(MessageKind.PreVoteReply)[^1].IsGranted);
    }

    [Fact] // §4.2.3, §6.4.1: the promise to the leader holds regardless of the request's term
    public void A_node_that_hears_a_leader_gives_no_vote_in_its_own_term_either()
    {
        // The node sent pre-votes, heard from the leader again, and only then learned of a newer term from a rejection.
        SingleCore node = PreCandidate(term: 3);
        Message question = node.The(MessageKind.PreVote, Three);
        node.Receive(Heartbeat(Two, 3));
        node.Receive(Refuse(question, MessageReason.TermBehind, term: 4));
        Assert.Equal((new Term(4), null, null), (node.Core.Term, node.Core.Leader, node.Core.VotedFor));

        node.Receive(RequestVote(Three, 4, 3, 9));
        node.Persist();
        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.RequestVoteReply).Reason);
        Assert.Null(node.Core.VotedFor);

        node.Pass(T);
        node.Forget();
        node.Receive(RequestVote(Three, 4, 3, 9));
        node.Persist();
        Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact] // §4.2.3, §6.4.1, across a crash
    public void A_restarted_voter_keeps_its_promise_in_its_own_term_too()
    {
        SingleCore node = Restarted(Disk([1], term: 6));

        node.Receive(RequestVote(Three, 6, 1, 1));
        node.Persist();

        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.RequestVoteReply).Reason);
        Assert.Null(node.Core.VotedFor);
    }

    [Fact] // §3.4: the promise doesn't forbid repeating an earlier vote
    public void A_restarted_voter_repeats_the_vote_that_it_gave()
    {
        SingleCore node = Restarted(Disk([1], term: 6, votedFor: Three));

        node.Receive(RequestVote(Three, 6, 1, 1));

        Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact] // §3.10: the leader released its lease before the transfer
    public void A_restarted_voter_votes_in_a_transfer_at_once()
    {
        SingleCore node = Restarted(Disk([1], term: 3));

        node.Receive(RequestVote(Two, 4, 3, 9, MessageFlags.Transfer));
        node.Persist();

        Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact] // §6.4.1, §4.2.3: it acknowledged heartbeats before the restart, even if it has lost its log since
    public void A_restarted_voter_that_lost_its_whole_log_keeps_the_promise_that_it_may_have_made()
    {
        SingleCore node = Restarted(
            new RestoredState
            {
                HardState = new HardState(new Term(3), null, LogIndex.Zero),
                Lost = new LostEntries(EntryId.Of(3, 5)),
            }
        );

        node.Receive(RequestVote(Two, 4, 3, 9));
        node.Persist();

        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.RequestVoteReply).Reason);
    }

    [Fact] // §4.2.3: diagnosing an election starts with which voter rejected it, and why
    public void A_candidate_reports_a_refusal_of_a_voter_that_kept_its_lower_term()
    {
        SingleCore node = Candidate(term: 3);
        node.Persist();

        node.Receive(Refuse(node.The(MessageKind.RequestVote, Two), MessageReason.LeaderAlive, term: 3));

        Assert.Equal([(Two, MessageReason.LeaderAlive)], node.Core.Status(node.Now).LastCampaign!.Answers);
    }
}
