using System.Globalization;

namespace Graft.Consensus.Tests.Museum;

/// <summary>Regression tests A13 to A24: timers, duplicates, terms and who may vote.</summary>
public sealed class A_ElectionsMore
{
    [Fact] // A13: identical timers caused repeated split votes (hashicorp cda1ee8).
    public void Five_nodes_that_start_together_agree_within_three_rounds()
    {
        var rounds = new List<ulong>();
        for (ulong seed = 0; seed < 300; seed++)
        {
            ulong salt = seed << 8;
            var lab = new ScriptedCluster(Membership.Of(1, 2, 3, 4, 5), (id, incarnation) =>
                Seeded(id, incarnation, salt + id)
            );

            Assert.True(lab.RunUntil(() => lab.Leader is not null, ScriptedCluster.T * 20));
            rounds.Add(lab.Leader!.Term.Value - 1);
        }

        rounds.Sort();
        Assert.InRange(rounds[rounds.Count * 99 / 100], 1UL, 3UL);
    }

    [Fact] // A13: timeouts that are randomized only once can collide forever.
    public void Every_election_timeout_is_randomized_again()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Isolate(1);
        lab.Isolate(2);
        lab.Isolate(3);
        var waits = new HashSet<long>();
        for (int election = 0; election < 20; election++)
        {
            Instant due = lab[1].Core.NextDeadline;
            lab.Run(due - lab.Now);
            waits.Add((lab[1].Core.NextDeadline - due).Ticks);
        }

        Assert.True(
            waits.Count > 15,
            string.Create(CultureInfo.InvariantCulture, $"{waits.Count} different timeouts in 20 elections.")
        );
    }

    [Fact] // A14: the first heartbeat of a new leader came an election timeout late (willemt 51e049f).
    public void A_leader_sends_heartbeats_as_soon_as_it_wins()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.TimeOut(1);
        lab.Deliver(ScriptedCluster.Of(MessageKind.PreVote));
        lab.Deliver(ScriptedCluster.Of(MessageKind.PreVoteReply));
        lab.Deliver(ScriptedCluster.Of(MessageKind.RequestVote));

        lab.DeliverOne(ScriptedCluster.Of(MessageKind.RequestVoteReply));

        Assert.Equal(Role.Leader, lab[1].Role);
        Assert.Equal(2, lab.CountSent(MessageKind.Heartbeat, from: 1));
    }

    [Fact] // A14: appends of an older term reset the timer, so a deposed leader suppressed elections.
    public void A_deposed_leader_cannot_suppress_elections()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Elect(3);
        Term before = lab[2].Term;
        lab.Isolate(3);

        for (int i = 0; i < 20; i++)
        {
            lab.Inject(lab.Draft(MessageKind.Heartbeat, from: 1, to: 2, term: 2) with { Round = 1 });
            lab.Run(ScriptedCluster.T / 5);
        }

        Assert.True(lab[2].Term > before);
    }

    [Theory] // A15: a second writer raised a leader's term, and the leader used that term for its entry
    // (hashicorp#695).
    [InlineData(true)]
    [InlineData(false)]
    public void An_entry_bears_the_term_in_which_its_leader_was_elected(bool termComesFirst)
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        Message news = lab.Draft(MessageKind.HeartbeatReply, from: 2, to: 1, term: 6);

        if (termComesFirst)
        {
            lab.Inject(news);
        }

        Proposal proposal = lab.Propose(1, payload: 1);
        if (!termComesFirst)
        {
            lab.Inject(news);
        }

        Assert.Equal(termComesFirst ? ProposalRefusal.NotLeader : ProposalRefusal.None, proposal.Refusal);
        Assert.Equal(new Term(2), lab[1].Last.Term);
        Assert.Equal(new Term(6), lab[1].Term);
    }

    [Fact] // A16: a vote delivered five times was counted five times (coyote-samples#8).
    public void A_repeated_vote_is_one_vote()
    {
        var lab = new ScriptedCluster(1, 2, 3, 4, 5);
        lab.Hold(ScriptedCluster.Of(MessageKind.RequestVote));
        lab.TimeOut(1);
        lab.Deliver();
        lab.Duplicate(ScriptedCluster.Of(MessageKind.RequestVoteReply, from: 2, to: 1), copies: 5);

        lab.Release(ScriptedCluster.To(2));
        lab.Deliver();

        Assert.Equal(Role.Candidate, lab[1].Role);
    }

    [Fact] // A17: a candidate that the joint configuration makes a non-voter didn't vote for itself (scylla#10618).
    public void The_old_voter_of_a_joint_configuration_still_wins_and_ends_the_change()
    {
        var lab = new ScriptedCluster(1);
        lab.Elect(1);
        lab.Join(2);
        lab.Change(1, MembershipChange.None.AddLearner(new NodeId(2)));
        lab.Deliver();
        lab.Run(ScriptedCluster.Ms(200));

        lab.CutBoth(1, 2);
        MembershipProposal change = lab.Change(1, MembershipChange.None.Demote(new NodeId(1)).Promote(new NodeId(2)));
        Assert.True(change.IsAppended);
        lab.Run(ScriptedCluster.T * 4);
        Assert.NotEqual(Role.Leader, lab[1].Role);
        lab.Heal();
        lab.Run(ScriptedCluster.T * 10);

        Assert.Equal(Role.Leader, lab[2].Role);
        Assert.Equal([new NodeId(2)], lab[2].Membership.IncomingVoters.ToArray());
        Assert.False(lab[1].Membership.IsJoint);
    }

    [Fact] // A18: with two term variables, a late append lowered the one used for voting (nebula#2405).
    public void A_late_append_of_an_older_term_frees_no_vote()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Inject(lab.Draft(MessageKind.Heartbeat, from: 3, to: 1, term: 4) with { Round = 1 });
        lab.Skip(ScriptedCluster.T * 2);

        lab.Inject(lab.VoteRequest(from: 2, to: 1, term: 6));
        Assert.Equal(new NodeId(2), lab[1].VotedFor);
        lab.Inject(
            lab.Draft(MessageKind.AppendEntries, from: 3, to: 1, term: 4) with
            {
                Entry = EntryId.Of(1, 1),
                Last = new LogIndex(1),
            }
        );
        lab.Inject(lab.VoteRequest(from: 3, to: 1, term: 6));

        Assert.Equal(new Term(6), lab[1].Term);
        Assert.Equal(new NodeId(2), lab[1].VotedFor);
        Assert.False(lab.LastSent(MessageKind.RequestVoteReply, from: 1).IsGranted);
    }

    [Fact] // A19: a manual election on a leader raised its term while it remained leader (openraft 4490c678).
    public void A_manual_campaign_is_ignored_by_a_leader_or_candidate()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);

        Assert.False(lab.Campaign(1));
        Assert.Equal((Role.Leader, new Term(2)), (lab[1].Role, lab[1].Term));

        lab.Isolate(2);
        lab.Skip(ScriptedCluster.T * 2);
        Assert.True(lab.Campaign(2));
        int sent = lab.CountSent(MessageKind.PreVote, from: 2);
        Assert.False(lab.Campaign(2));
        Assert.Equal(sent, lab.CountSent(MessageKind.PreVote, from: 2));
        Assert.Equal(new Term(2), lab[2].Term);
    }

    [Fact] // A20: a deposed leader still reported itself as leader to clients (willemt 14a4e6a, NuRaft#116).
    public void A_deposed_leader_reports_no_leader_until_it_hears_from_one()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);

        lab.Inject(lab.Draft(MessageKind.HeartbeatReply, from: 2, to: 1, term: 6));

        Assert.Equal(Role.Follower, lab[1].Role);
        Assert.Null(lab[1].Leader);
    }

    [Fact] // A21: a node adopted the vote contained in a rejection as its own (openraft b06cbb37).
    public void From_a_refusal_only_the_term_is_learnt()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Hold(ScriptedCluster.Of(MessageKind.RequestVote));
        lab.TimeOut(1);
        lab.Deliver();
        Message asked = lab.LastSent(MessageKind.RequestVote, from: 1);

        lab.Inject(lab.Draft(MessageKind.RequestVoteReply, from: 3, to: 1, term: 7) with { Sequence = asked.Sequence });

        Assert.Equal((new Term(7), Role.Follower), (lab[1].Term, lab[1].Role));
        Assert.Null(lab[1].VotedFor);
    }

    [Fact] // A22: a compacted log was advertised with term 0 and compared with the snapshot's term (RedisLabs/raft
    // fab583d).
    public void A_fully_compacted_log_can_win_an_election()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Propose(1, payload: 1);
        lab.Deliver();
        lab.Run(ScriptedCluster.Ms(20));
        Assert.All(lab.Nodes, node => Assert.True(lab.Snapshot(node.Id.Value)));
        Assert.All(lab.Nodes, node => Assert.Equal(node.Core.Log.Base, node.Last));
        lab.Crash(2);
        lab.Restart(2);

        lab.Crash(1);
        lab.Elect(2);

        Assert.Equal(EntryId.Of(2, 3), lab.LastSent(MessageKind.RequestVote, from: 2).LastEntry);
    }

    [Fact] // A23: a leader's vote reply carried its previous term (nats-server#5021).
    public void A_leader_that_grants_a_vote_answers_in_the_new_term()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);

        lab.Inject(lab.VoteRequest(from: 2, to: 1, term: 3) with { Flags = MessageFlags.Transfer });

        Message reply = lab.LastSent(MessageKind.RequestVoteReply, from: 1);
        Assert.True(reply.IsGranted);
        Assert.Equal(new Term(3), reply.Term);
        Assert.Equal(new Term(3), lab[1].Disk.HardState.Term);
    }

    [Fact] // A24: a node refused to vote because it did not know that it was a voter (camunda#57386).
    public void A_node_votes_even_if_unaware_that_it_is_a_voter()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Join(4);

        lab.Inject(lab.VoteRequest(from: 1, to: 4, term: 2));

        Assert.True(lab.LastSent(MessageKind.RequestVoteReply, from: 4).IsGranted);
    }

    [Theory] // A24: the leader crashes at each step of a membership change while one follower lags.
    [InlineData("add")]
    [InlineData("remove")]
    [InlineData("replace")]
    [InlineData("demote")]
    [Trait("Tier", "All")]
    public void A_new_leader_is_elected_after_a_crash_at_any_step_of_a_membership_change(string what)
    {
        for (int steps = 0; steps < 40; steps += 3)
        {
            foreach (ulong lagging in (ulong[])[2, 3])
            {
                var lab = new ScriptedCluster(1, 2, 3, 4, 5);
                lab.Join(6);
                lab.Elect(1);
                lab.Run(ScriptedCluster.Ms(20));
                lab.Hold(message => message.To.Value == lagging && message.Kind == MessageKind.AppendEntries);
                Assert.True(lab.Change(1, ChangeOf(what)).IsAppended);
                for (int step = 0; step < steps && lab.DeliverOne(_ => true) is not null; step++) { }

                lab.Crash(1);
                lab.Release();
                lab.Run(ScriptedCluster.T * 10);

                Assert.True(
                    lab.Leader is { Commit: var commit } && commit == lab.Leader.Last.Index,
                    $"{what}: {steps} steps, {lagging} lags."
                );
            }
        }
    }

    private static MembershipChange ChangeOf(string what) =>
        what switch
        {
            "add" => MembershipChange.None.Add(new NodeId(6)),
            "remove" => MembershipChange.None.Remove(new NodeId(5)),
            "replace" => MembershipChange.None.Remove(new NodeId(5)).Add(new NodeId(6)),
            _ => MembershipChange.None.Demote(new NodeId(5)),
        };

    private static RaftOptions Seeded(ulong id, Incarnation incarnation, ulong seed) =>
        new()
        {
            Cluster = ScriptedCluster.Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = seed,
        };
}
