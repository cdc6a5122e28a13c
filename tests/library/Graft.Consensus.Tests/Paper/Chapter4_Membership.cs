using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Thesis §4.1 (safety), §4.2 (availability), §4.3 (joint consensus).</summary>
public sealed class Chapter4_Membership
{
    [Fact] // §4.1: a server uses the latest configuration in its log, committed or not
    public void A_configuration_is_in_force_when_it_is_appended()
    {
        SingleCore leader = Leader();

        MembershipProposal proposal = leader.Change(MembershipChange.None.AddLearner(Four));

        Assert.True(leader.Core.Membership.Contains(Four));
        Assert.Equal(proposal.Entry.Index, leader.Core.MembershipIndex);
        Assert.True(leader.Core.CommitIndex < proposal.Entry.Index);
        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Four));
    }

    [Fact] // §4.1
    public void A_follower_takes_a_configuration_when_it_is_appended_and_drops_it_when_it_is_truncated()
    {
        SingleCore node = Following(log: [1], term: 3);

        node.Receive(Append(Two, 3, 1, 1, count: 1) with { Membership = FiveVoters });
        Assert.Equal((FiveVoters, 2UL), (node.Core.Membership, node.Core.MembershipIndex.Value));

        node.Receive(Append(Three, 4, 1, 1, count: 1));
        Assert.Equal((ThreeVoters, 1UL), (node.Core.Membership, node.Core.MembershipIndex.Value));
    }

    [Fact] // §4.1: the next change waits until the previous one is committed
    public void Only_one_change_is_made_at_a_time()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.AddLearner(Four));

        Assert.Equal(MembershipRefusal.ChangeInProgress, leader.Change(MembershipChange.None.AddLearner(Five)).Refusal);

        CommitAll(leader);
        Assert.True(leader.Change(MembershipChange.None.AddLearner(Five)).IsAppended);
    }

    [Fact] // §4.1 as corrected on raft-dev in 2015
    public void No_change_is_begun_before_an_entry_of_the_own_term_is_committed()
    {
        SingleCore leader = Elected();
        Assert.Equal(MembershipRefusal.NoOwnTermCommit, leader.Change(MembershipChange.None.AddLearner(Four)).Refusal);

        CommitAll(leader);
        Assert.True(leader.Change(MembershipChange.None.AddLearner(Four)).IsAppended);
    }

    [Fact] // two administrators must not silently undo each other's changes
    public void A_change_against_another_configuration_than_was_seen_is_refused()
    {
        SingleCore leader = Leader();

        Assert.Equal(
            MembershipRefusal.IndexMismatch,
            leader.Change(MembershipChange.None.AddLearner(Four), expected: leader.Core.MembershipIndex.Next).Refusal
        );

        Assert.Equal(ThreeVoters, leader.Core.Membership);
    }

    [Fact]
    public void Only_a_leader_changes_members() =>
        Assert.Equal(MembershipRefusal.NotLeader, Following().Change(MembershipChange.None.AddLearner(Four)).Refusal);

    [Fact] // §4.2.1: learners receive the log but count toward no quorum
    public void A_learner_completes_no_commit_and_no_election()
    {
        Membership members = Membership.Of(
            (Member[])[.. ThreeVoters.Members, new(Four, MemberRole.Learner), new(Five, MemberRole.Learner)]
        );
        SingleCore leader = Leader(members: members);
        LogIndex proposed = leader.Propose().Last.Index;
        leader.Persist();

        leader.Receive(Ack(Four, leader.Core));
        leader.Receive(Ack(Five, leader.Core));
        Assert.True(leader.Core.CommitIndex < proposed);

        SingleCore candidate = PreCandidate(members: members);
        Assert.Equal([Two, Three], candidate.All(MessageKind.PreVote).Select(question => question.To));
        Message question = candidate.The(MessageKind.PreVote, Two);
        candidate.Receive(Grant(question) with { From = Four });
        candidate.Receive(Grant(question) with { From = Five });
        Assert.Equal(Role.PreCandidate, candidate.Core.Role);
    }

    [Fact] // §4.2.1: otherwise commits could stall until it catches up
    public void A_learner_is_promoted_only_once_it_has_caught_up()
    {
        SingleCore leader = Leader(
            members: Membership.Of((Member[])[.. ThreeVoters.Members, new(Four, MemberRole.Learner)]),
            term: 3
        );
        SingleCore fresh = Elected(members: leader.Core.Membership, term: 3);
        fresh.Persist();
        fresh.Receive(Ack(Two, fresh.Core));

        Assert.Equal(MembershipRefusal.NotCaughtUp, fresh.Change(MembershipChange.None.Promote(Four)).Refusal);
        Assert.True(leader.Change(MembershipChange.None.Promote(Four)).IsAppended);
    }

    [Fact] // §4.2.1
    public void A_joining_member_is_promoted_automatically_once_it_has_caught_up()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.Add(Four));
        CommitAll(leader, except: Four);
        Assert.Equal(MemberRole.Joining, leader.Core.Membership.Find(Four)!.Value.Role);

        leader.Receive(Ack(Four, leader.Core));

        Assert.True(leader.Core.Membership.IsJoint);
        CommitAll(leader);
        CommitAll(leader);
        Assert.Equal(Membership.Of(1, 2, 3, 4), leader.Core.Membership);
    }

    [Fact] // §4.2.1: the progress of an earlier incarnation doesn't count
    public void A_learner_that_restarts_has_to_catch_up_again()
    {
        SingleCore leader = Leader(
            members: Membership.Of((Member[])[.. ThreeVoters.Members, new(Four, MemberRole.Learner)])
        );

        leader.Receive(Ack(Four, leader.Core, last: 1) with { FromIncarnation = new Incarnation(2) });

        Assert.Equal(MembershipRefusal.NotCaughtUp, leader.Change(MembershipChange.None.Promote(Four)).Refusal);
    }

    [Fact] // §4.3: agreement requires separate majorities of both configurations
    public void A_joint_configuration_commits_only_with_both_halves()
    {
        SingleCore leader = Replacing(out LogIndex joint);

        // All of the old voters, and of the new three only the leader.
        leader.Receive(Ack(Two, leader.Core));
        leader.Receive(Ack(Three, leader.Core));
        Assert.True(leader.Core.CommitIndex < joint);

        leader.Receive(Ack(Four, leader.Core));
        Assert.True(leader.Core.CommitIndex >= joint);

        // The other way round: all of the new voters, and of the old three only the leader.
        leader = Replacing(out joint);
        leader.Receive(Ack(Four, leader.Core));
        leader.Receive(Ack(Five, leader.Core));
        Assert.True(leader.Core.CommitIndex < joint);
    }

    [Fact] // §4.3
    public void A_joint_election_requires_both_halves()
    {
        Assert.Equal(MembershipRefusal.None, Mixed().TryChange(Replacement(), out Membership joint));
        SingleCore node = PreCandidate(members: joint);

        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));
        node.Receive(Grant(node.The(MessageKind.PreVote, Three)));
        Assert.Equal(Role.PreCandidate, node.Core.Role);

        node.Receive(Grant(node.The(MessageKind.PreVote, Four)));
        Assert.Equal(Role.Candidate, node.Core.Role);

        node = PreCandidate(members: joint);
        node.Receive(Grant(node.The(MessageKind.PreVote, Four)));
        node.Receive(Grant(node.The(MessageKind.PreVote, Five)));
        Assert.Equal(Role.PreCandidate, node.Core.Role);
    }

    [Fact] // §4.3: until then, only the old half prevents a competing leader
    public void The_joint_phase_is_left_once_it_is_committed_and_not_before()
    {
        SingleCore leader = Replacing(out LogIndex joint);
        leader.Receive(Ack(Two, leader.Core));
        Assert.Equal(joint, leader.Core.MembershipIndex);

        leader.Receive(Ack(Four, leader.Core));

        Assert.Equal((Membership.Of(1, 4, 5), joint.Next), (leader.Core.Membership, leader.Core.MembershipIndex));
    }

    [Fact] // §4.3: committing an earlier entry doesn't commit the joint entry
    public void The_joint_phase_is_not_left_when_an_entry_before_it_is_committed()
    {
        SingleCore leader = Leader(members: Mixed());
        LogIndex before = leader.Propose().Last.Index;
        leader.Change(Replacement());
        leader.Persist();

        leader.Receive(Ack(Two, leader.Core, last: before.Value));
        leader.Receive(Ack(Four, leader.Core, last: before.Value));

        Assert.Equal((before, before.Next), (leader.Core.CommitIndex, leader.Core.MembershipIndex));
        Assert.True(leader.Core.Membership.IsJoint);
    }

    [Fact] // §4.3: even if another leader started the change
    public void A_new_leader_leaves_a_joint_phase_that_it_finds()
    {
        Assert.Equal(MembershipRefusal.None, Mixed().TryChange(Replacement(), out Membership joint));
        SingleCore leader = Elected(members: joint);

        CommitAll(leader);

        Assert.Equal(Membership.Of(1, 4, 5), leader.Core.Membership);
    }

    [Fact] // §4.3
    public void A_joint_configuration_cannot_be_changed()
    {
        SingleCore leader = Replacing(out _);

        Assert.Equal(
            MembershipRefusal.ChangeInProgress,
            leader.Change(MembershipChange.None.AddLearner(new NodeId(9))).Refusal
        );
    }

    [Fact] // §4.2.2: it manages a cluster that it isn't part of until the new configuration is committed
    public void A_leader_that_is_removed_steps_down_once_that_is_committed_and_not_before()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.Remove(Self));
        CommitAll(leader);
        Assert.Equal((Role.Leader, Membership.Of(2, 3)), (leader.Core.Role, leader.Core.Membership));

        // The leader's own copy no longer counts, so both remaining voters are needed.
        leader.Persist();
        leader.Receive(Ack(Two, leader.Core));
        Assert.Equal(Role.Leader, leader.Core.Role);
        leader.Forget();

        leader.Receive(Ack(Three, leader.Core));

        Assert.Equal(Role.Follower, leader.Core.Role);
        Assert.Single(leader.All(MessageKind.TimeoutNow));
        Assert.All(leader.All(MessageKind.Heartbeat), notice => Assert.Equal(leader.Core.CommitIndex, notice.Commit));
    }

    [Fact] // §4.2.2
    public void A_leader_that_is_demoted_steps_down_too()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.Demote(Self));

        CommitAll(leader);
        CommitAll(leader);

        Assert.Equal(Role.Follower, leader.Core.Role);
    }

    [Fact] // §4.2.2: it has the longest log, so no other node could be elected (simulator seed 1091)
    public void A_leader_being_removed_that_restarts_with_an_old_commit_index_may_campaign()
    {
        RestoredState disk = new()
        {
            HardState = new HardState(new Term(3), null, new LogIndex(1)),
            Log = [.. Disk([1, 2, 3, 3], 3).Log],
            Memberships =
            [
                (new LogIndex(1), Membership.Of(2)),
                (new LogIndex(2), Membership.Of(1, 2)),
                (
                    new LogIndex(3),
                    Membership.Of(
                        (Member[])
                            [
                                new(Self, MemberRole.Leaving, VotesInOutgoing: true),
                                new(Two, MemberRole.Voter, VotesInOutgoing: true),
                            ]
                    )
                ),
                (new LogIndex(4), Membership.Of(2)),
            ],
        };
        SingleCore node = Restarted(disk);

        node.Pass(T * 2);

        Assert.Equal(Role.PreCandidate, node.Core.Role);
        Assert.Single(node.All(MessageKind.PreVote, Two));
    }

    [Fact] // §4.2.3
    public void A_removed_server_never_campaigns_again()
    {
        SingleCore node = Follower(log: [1, 1], commit: 2, members: Membership.Of(2, 3, 4));

        for (int i = 0; i < 5; i++)
        {
            node.Pass(T * 1.5);
        }

        Assert.Equal((Role.Follower, new Term(3)), (node.Core.Role, node.Core.Term));
        Assert.Empty(node.Sent);
    }

    [Fact] // §4.2.3: it never learns of its removal and keeps campaigning
    public void A_removed_server_is_told_so_and_cannot_disturb()
    {
        SingleCore node = Following(log: [1, 3, 3], term: 3, commit: 1, members: Membership.Of(1, 2, 4));

        node.Receive(PreVote(Three, 9, 1, 1));
        Assert.Equal(MessageReason.LeaderAlive, node.The(MessageKind.PreVoteReply).Reason);

        node.Pass(T);
        node.Forget();
        node.Receive(PreVote(Three, 9, 1, 1));
        Assert.Equal(MessageReason.NotMember, node.The(MessageKind.PreVoteReply).Reason);
        Assert.Equal(new Term(3), node.Core.Term);
    }

    [Fact] // §4.2.3, on the removed node: once it knows, it can stop campaigning
    public void A_node_notified_of_its_removal_stops_campaigning_until_it_hears_a_leader()
    {
        SingleCore node = Following(members: ThreeVoters);
        node.Core.Retire(node.Now);
        node.Forget();

        node.Pass(T * 10);
        Assert.Empty(node.All(MessageKind.PreVote));
        Assert.Equal(Leaderlessness.Removed, node.Core.Status(node.Now).WhyNoLeader);

        node.Receive(Heartbeat(Two, 3));
        node.Pass(T * 2);
        Assert.NotEmpty(node.All(MessageKind.PreVote));
    }

    [Fact] // §4.1: it may be a voter by now and not know it
    public void A_vote_is_granted_regardless_of_the_voters_view_of_the_membership()
    {
        SingleCore learner = Follower(
            members: Membership.Of((Member[])[new(Two, MemberRole.Voter), new(Self, MemberRole.Learner)])
        );
        SingleCore stranger = Follower(members: Membership.Of(2, 3));

        foreach (SingleCore node in new[] { learner, stranger })
        {
            node.Receive(RequestVote(Five, 4, 3, 9));
            node.Persist();

            Assert.True(node.The(MessageKind.RequestVoteReply).IsGranted);
        }
    }

    [Theory] // §4.2.1; the same applies to witnesses
    [InlineData(MemberRole.Learner, false)]
    [InlineData(MemberRole.Joining, false)]
    [InlineData(MemberRole.Voter, true)]
    public void Learners_and_witnesses_never_campaign(MemberRole role, bool isWitness)
    {
        SingleCore node = Follower(
            members: Membership.Of(
                (Member[])
                    [new(Self, role, IsWitness: isWitness), new(Two, MemberRole.Voter), new(Three, MemberRole.Voter)]
            )
        );

        Assert.False(node.Core.Campaign(node.Now));
        node.Pass(T * 1.5);
        node.Receive(TimeoutNow(Two, 3, last: 1));

        Assert.Equal((Role.Follower, new Term(3)), (node.Core.Role, node.Core.Term));
    }

    [Fact]
    public void A_witness_votes_and_completes_a_commit_and_gets_no_payload()
    {
        Membership members = Membership.Of(
            (Member[])
                [new(Self, MemberRole.Voter), new(Two, MemberRole.Voter), new(Three, MemberRole.Voter, IsWitness: true)]
        );
        SingleCore leader = Leader(members: members);
        LogIndex proposed = leader.Propose().Last.Index;
        leader.Persist();

        for (TimeSpan passed = TimeSpan.Zero; passed <= T; passed += Heartbeats)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(Three);
        }

        leader.Receive(Ack(Three, leader.Core, leader.The(MessageKind.AppendEntries, Three).Last.Value));

        Assert.Equal(proposed, leader.Core.CommitIndex);
        Assert.All(leader.All(MessageKind.AppendEntries), append =>
            Assert.Equal(append.To == Three, append.HeadersOnly)
        );
    }

    [Fact] // §4.1, §3.6.2: a truncated change has no lasting effect on the leader that proposed it
    public void A_deposed_leader_falls_back_to_the_configuration_before()
    {
        SingleCore leader = Leader(term: 3);
        ulong last = leader.Core.Log.Last.Index.Value;
        leader.Change(MembershipChange.None.Remove(Three));

        leader.Receive(Append(Two, 5, 4, last, count: 1));

        Assert.Equal(ThreeVoters, leader.Core.Membership);
    }

    [Fact] // §3.8: the commit index is volatile, so after a restart any number of configurations may lie above it
    public void A_restart_may_find_several_configurations_above_what_it_knows_to_be_committed()
    {
        RestoredState disk = Disk([1, 1, 1], term: 3);

        SingleCore node = Restarted(
            new RestoredState
            {
                HardState = disk.HardState,
                Log = disk.Log,
                Memberships =
                [
                    (new LogIndex(1), ThreeVoters),
                    (new LogIndex(2), Membership.Of(1, 2)),
                    (new LogIndex(3), FiveVoters),
                ],
            }
        );

        Assert.Equal(FiveVoters, node.Core.Membership);
    }

    [Fact] // §3.8, §4.1: the leader restarted, so its commit index is stale too
    public void A_follower_may_be_sent_several_configurations_above_the_commit_index()
    {
        SingleCore node = Following(log: [1], term: 3);

        node.Receive(
            Append(Two, 3, 1, 1, count: 1, entriesTerm: 1, commit: 1) with
            {
                Membership = Membership.Of(1, 2),
            }
        );
        node.Receive(Append(Two, 3, 1, 2, count: 1, entriesTerm: 1, commit: 1) with { Membership = FiveVoters });

        Assert.Equal(FiveVoters, node.Core.Membership);
    }

    // Three voters, and two learners that will replace two of them.
    private static Membership Mixed() =>
        Membership.Of((Member[])[.. ThreeVoters.Members, new(Four, MemberRole.Learner), new(Five, MemberRole.Learner)]);

    private static MembershipChange Replacement() =>
        MembershipChange.None.Promote(Four).Promote(Five).Remove(Two).Remove(Three);

    // Creates a leader in the joint phase from {1, 2, 3} to {1, 4, 5}, with its whole log durable.
    private static SingleCore Replacing(out LogIndex joint)
    {
        SingleCore leader = Leader(members: Mixed());
        MembershipProposal proposal = leader.Change(Replacement());
        Assert.True(proposal.IsAppended);
        leader.Persist();
        joint = proposal.Entry.Index;
        return leader;
    }

    private static void CommitAll(SingleCore leader, NodeId? except = null)
    {
        leader.Persist();
        foreach (Member member in leader.Core.Membership.Members.ToArray())
        {
            if (member.Id != Self && member.Id != except && leader.Core.Role == Role.Leader)
            {
                leader.Receive(Ack(member.Id, leader.Core));
            }
        }
    }
}
