using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>
/// Tests the guarantees of a node that lost log entries to corruption (Alagappan et al., Protocol-Aware Recovery,
/// FAST'18).
/// </summary>
public sealed class RepairTests
{
    [Fact]
    public void A_node_that_lost_acknowledged_entries_never_campaigns()
    {
        SingleCore node = Lost(EntryId.Of(3, 5));

        node.Pass(T * 20);

        Assert.Equal(Role.Follower, node.Core.Role);
        Assert.Empty(node.Sent);
        Assert.Equal(Leaderlessness.Repairing, node.Core.Status(node.Now).WhyNoLeader);
    }

    [Theory]
    [InlineData(3, 5, true)]
    [InlineData(4, 2, true)]
    [InlineData(3, 4, false)]
    public void It_votes_only_for_a_candidate_that_has_all_that_it_acknowledged(
        ulong lastTerm,
        ulong lastIndex,
        bool granted
    )
    {
        SingleCore node = Lost(EntryId.Of(3, 5));
        node.Pass(T * 2);

        node.Receive(RequestVote(Two, 5, lastTerm, lastIndex));
        node.Persist();

        Assert.Equal(granted, node.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact]
    public void It_grants_no_vote_if_its_acknowledged_index_is_unknown()
    {
        SingleCore node = Lost(null);
        node.Pass(T * 2);

        node.Receive(RequestVote(Two, 5, 4, 900));
        node.Persist();

        Assert.Equal(MessageReason.Repairing, node.The(MessageKind.RequestVoteReply).Reason);
    }

    [Fact] // A message with term zero would be malformed.
    public void A_node_that_lost_its_term_sends_nothing_until_it_learns_one()
    {
        SingleCore node = Restarted(new RestoredState { Lost = new LostEntries(null) });

        node.Receive(PreVote(Two, 5, 4, 900));
        node.Persist();

        Assert.Empty(node.Sent);
    }

    [Fact]
    public void It_acknowledges_nothing_beyond_the_gap()
    {
        SingleCore node = Lost(EntryId.Of(3, 5));

        node.Receive(Append(Two, 3, 3, 5, count: 1));
        node.Persist();

        Assert.Equal(MessageReason.LogMismatch, node.The(MessageKind.AppendEntriesReply).Reason);
    }

    [Fact]
    public void Repair_ends_once_the_lost_entries_are_durable_again()
    {
        SingleCore node = Lost(EntryId.Of(3, 5));

        node.Receive(Append(Two, 3, 3, 2, count: 3));
        Assert.True(node.Core.IsRepairing);
        node.Persist();

        Assert.False(node.Core.IsRepairing);
    }

    [Fact]
    public void Without_the_mark_repair_ends_once_a_leader_sends_this_incarnation_all_committed_entries()
    {
        SingleCore node = Lost(null);
        node.Receive(Heartbeat(Two, 3));
        AnswerTerms(node, term: 3, Two, Three);

        node.Receive(Append(Two, 3, 3, 2, count: 2, commit: 5));
        node.Persist();
        Assert.True(node.Core.IsRepairing);
        node.Receive(Append(Two, 3, 3, 4, count: 2, commit: 6));
        node.Persist();

        Assert.False(node.Core.IsRepairing);
    }

    [Fact] // The process exited before it recorded that the repair was complete.
    public void A_start_that_finds_as_much_on_disk_as_was_acknowledged_ends_the_repair()
    {
        SingleCore node = Lost(EntryId.Of(3, 2));

        Assert.False(node.Core.IsRepairing);
    }

    [Fact] // In an idle group, no later message would complete the repair.
    public void Without_the_mark_a_node_that_holds_everything_is_done_as_soon_as_a_leader_says_so()
    {
        SingleCore node = Lost(null, commit: 2);
        node.Receive(Heartbeat(Two, 3, commit: 2));
        AnswerTerms(node, term: 3, Two, Three);
        Assert.True(node.Core.IsRepairing);

        node.Receive(Append(Two, 3, 3, 2, commit: 2));

        Assert.False(node.Core.IsRepairing);
    }

    [Fact] // A message from before the crash may carry a commit index older than the lost acknowledgements.
    public void Without_the_mark_only_a_message_to_this_incarnation_ends_the_repair()
    {
        SingleCore node = Lost(null);

        node.Receive(Append(Two, 3, 3, 2, count: 2, commit: 4) with { ToIncarnation = Incarnation.Unknown });
        node.Persist();

        Assert.True(node.Core.IsRepairing);
    }

    [Fact] // This node may have helped replace the leader and lost the record of it.
    public void Without_its_term_it_completes_no_commit_and_confirms_no_round()
    {
        SingleCore node = Lost(null);

        node.Receive(Append(Two, 3, 3, 2, count: 3, commit: 4));
        node.Persist();
        node.Receive(Heartbeat(Two, 3, commit: 4, round: 9));

        Assert.Equal(4UL, node.AcknowledgedTo(Two));
        Assert.All(node.All(MessageKind.AppendEntriesReply), static answer => Assert.Equal(0UL, answer.Round));
        Assert.Equal(0UL, node.The(MessageKind.HeartbeatReply).Round);
    }

    [Fact]
    public void It_asks_the_other_voters_for_their_terms_and_takes_the_highest()
    {
        SingleCore node = Lost(null);
        node.Receive(Heartbeat(Two, 3));

        node.Receive(Refuse(node.The(MessageKind.PreVote, Three), MessageReason.TermBehind, term: 8));
        node.Persist();
        node.Forget();
        node.Receive(Append(Two, 3, 3, 2, count: 1, commit: 2));

        Assert.Equal(new Term(8), node.Core.Term);
        Assert.Equal(MessageReason.TermBehind, node.The(MessageKind.AppendEntriesReply).Reason);
    }

    [Theory] // Every majority that could have elected a later leader must include a node that replied, other than this
    // one.
    [InlineData(new ulong[] { 1, 2 }, 1)]
    [InlineData(new ulong[] { 1, 2, 3 }, 2)]
    [InlineData(new ulong[] { 1, 2, 3, 4 }, 2)]
    [InlineData(new ulong[] { 1, 2, 3, 4, 5 }, 3)]
    public void It_counts_again_once_the_voters_that_reported_terms_overlap_every_majority(ulong[] members, int needed)
    {
        SingleCore node = Lost(null, Membership.Of(members));
        Refill(node);
        NodeId[] others = [.. members.Skip(1).Select(static id => new NodeId(id))];

        AnswerTerms(node, term: 3, others[..(needed - 1)]);
        Assert.True(node.Core.IsRepairing);
        Assert.Equal(4UL, node.AcknowledgedTo(Two));
        AnswerTerms(node, term: 3, others[needed - 1]);

        Assert.False(node.Core.IsRepairing);
        Assert.Equal(5UL, node.AcknowledgedTo(Two));
    }

    [Fact]
    public void In_a_joint_configuration_the_new_voters_must_report_their_terms()
    {
        var joint = Membership.Of([
            new Member(Self, MemberRole.Voter) { VotesInOutgoing = true },
            new Member(Two, MemberRole.Leaving) { VotesInOutgoing = true },
            new Member(Three, MemberRole.Leaving) { VotesInOutgoing = true },
            new Member(Four, MemberRole.Voter),
            new Member(Five, MemberRole.Voter),
        ]);
        Assert.True(joint.IsJoint);
        SingleCore node = Lost(null, joint);
        Refill(node);

        AnswerTerms(node, term: 3, Two, Three);
        Assert.True(node.Core.IsRepairing);
        AnswerTerms(node, term: 3, Four, Five);

        Assert.False(node.Core.IsRepairing);
    }

    [Fact]
    public void A_voter_that_lost_its_own_term_is_no_source_of_terms()
    {
        SingleCore node = Lost(null);
        Refill(node);
        node.Receive(PreVote(Three, 2, 1, 1));
        Assert.Equal(MessageReason.Repairing, node.The(MessageKind.PreVoteReply).Reason);

        AnswerTerms(node, term: 3, Two);
        node.Receive(Refuse(node.The(MessageKind.PreVote, Three), MessageReason.Repairing, term: 3));

        Assert.True(node.Core.IsRepairing);
    }

    [Fact] // A candidate may still win by the vote that this node gave before the loss.
    public void It_does_not_count_before_the_campaigns_are_over_for_which_it_may_have_voted()
    {
        SingleCore node = Lost(null, FiveVoters);
        node.Receive(Append(Two, 3, 3, 2, count: 3, commit: 4));
        node.Persist();
        node.Receive(Heartbeat(Two, 3, commit: 4));
        AnswerTerms(node, term: 3, Two, Three, Four);
        Assert.True(node.Core.IsRepairing);

        node.Forget();
        node.Pass(T * 2);
        node.Receive(Heartbeat(Two, 3, commit: 4));
        Assert.True(node.Core.IsRepairing);
        AnswerTerms(node, term: 3, Two, Three, Four);

        Assert.False(node.Core.IsRepairing);
    }

    // Node 2 is leader of term 3 and has committed entry 4. Entry 5 is not committed yet.
    private static void Refill(SingleCore node)
    {
        node.Pass(T * 2);
        node.Receive(Append(Two, 3, 3, 2, count: 3, commit: 4));
        node.Persist();
        node.Receive(Heartbeat(Two, 3, commit: 4));
        Assert.True(node.Core.IsRepairing);
    }

    private static void AnswerTerms(SingleCore node, ulong term, params NodeId[] voters)
    {
        foreach (NodeId voter in voters)
        {
            node.Receive(Refuse(node.The(MessageKind.PreVote, voter), MessageReason.LeaderAlive, term));
        }
    }

    // Creates a node in term 3 with entries 1@1 and 2@3 intact and the rest corrupt.
    private static SingleCore Lost(EntryId? highestAcknowledged, Membership? members = null, ulong commit = 1)
    {
        RestoredState disk = Disk([1, 3], term: 3, commit: commit, members: members);
        return Restarted(
            new RestoredState
            {
                HardState = disk.HardState,
                Log = disk.Log,
                Memberships = disk.Memberships,
                Lost = new LostEntries(highestAcknowledged),
            }
        );
    }
}
