using Graft.Simulation.Core;
using static Graft.Consensus.Tests.ScriptedCluster;

namespace Graft.Consensus.Tests.Counterexamples;

/// <summary>
/// Replays counterexamples of tools/models/elections.pml on the real core. Each test names its run in elections.runs.
/// The model numbers its nodes from 0, and may delay steps that the core takes at once, such as the end of a repair.
/// </summary>
public sealed class ElectionCounterexampleTests
{
    [Fact] // short-wait-loses-commit. Fails with the planted bug LostVoteWaitTooShort.
    public void A_forgotten_vote_for_a_promoted_learner_does_not_let_the_old_leader_commit()
    {
        ScriptedCluster lab = ThreeVotersAndALearner();

        // Only node 4 receives the joint configuration in which it replaces node 3.
        lab.Partition([1], [2, 3]);
        Assert.True(lab.Change(1, MembershipChange.None.Promote(new NodeId(4)).Remove(new NodeId(3))).IsAppended);
        lab.Deliver();
        LogIndex committed = lab[1].Commit;

        // Node 4 campaigns and gets the vote of node 2. It also needs node 3, for a majority of the old voters.
        lab.CutBoth(1, 4);
        lab.Drop(Of(MessageKind.RequestVote, from: 4, to: 3));
        lab.TimeOut(4);
        lab.Deliver();
        Term campaign = lab[4].Term;
        Assert.Equal(new NodeId(4), lab[2].VotedFor);

        // Node 2 forgets that vote, and gets the log from node 1. Both other voters that it knows report the old term.
        lab.LoseLog(2);
        lab.Restart(2);
        lab.Heal();
        lab.Isolate(4);
        lab.Drop(Of(MessageKind.AppendEntries, from: 1, to: 3));
        Assert.True(lab.Propose(1, payload: 7).IsAppended);
        lab.Run(T * 8);
        Assert.Equal(Role.Leader, lab[1].Role);
        Assert.Equal(lab[1].Last, lab[2].Last);

        // Node 3 completes the quorum of the lengthened campaign. The cluster's checks fail here if node 1 has
        // committed the command, which node 4 lacks.
        lab.Isolate(3);
        lab.Run(T * 2);
        lab.Heal();
        lab.Partition([1, 2], [3, 4]);
        Assert.True(lab.RunUntil(() => lab[4].Role == Role.Leader, T * 2));

        Assert.Equal(campaign, lab[4].Term);
        Assert.Equal(committed, lab[1].Commit);
    }

    [Fact] // old-appends-end-repair
    public void The_delayed_appends_of_a_removed_leader_do_not_end_a_repair()
    {
        ScriptedCluster lab = ThreeVotersAndALearner();

        // Without node 3 the commit needs node 4, so the leader's last messages to node 4 announce that commit.
        lab.Cut(1, 3);
        lab.Drop(Of(MessageKind.TimeoutNow));
        lab.Change(1, MembershipChange.None.Promote(new NodeId(4)).Remove(new NodeId(1)));
        lab.Deliver();
        Message[] delayed = [.. lab.Log.Where(From(1)).Where(To(4))];
        Assert.Equal(lab[1].Last.Index, lab[4].Commit);

        // Node 1 restarts with a stale commit index, and campaigns although it is no longer a member. Node 4 votes.
        lab.Crash(1);
        lab.Restart(1);
        lab.Drop(message => message.Kind == MessageKind.RequestVote && message.To.Value != 4);
        lab.TimeOut(1);
        lab.Deliver();
        Assert.Equal(new NodeId(1), lab[4].VotedFor);

        // Nodes 2 and 3 are all the other members, and would report the old term. Only the incarnation in the delayed
        // messages shows that they are older than the forgotten vote.
        lab.Isolate(1);
        lab.LoseLog(4);
        lab.Restart(4);
        foreach (Message message in delayed.Where(static message => message.Kind != MessageKind.TimeoutNow))
        {
            Assert.True(lab[1].Host!.TryLoad(message, lab.Now, out Envelope envelope));
            lab.Inject(envelope);
            lab.Deliver();
        }

        Assert.True(lab[4].Core.IsRepairing);
        Assert.True(lab[4].Term < lab[1].Term);
    }

    [Fact] // removal-forgotten
    public void A_removed_node_that_is_being_added_again_does_not_campaign_after_a_restart()
    {
        ScriptedCluster lab = ThreeVotersAndALearner();
        lab.Change(1, MembershipChange.None.Promote(new NodeId(4)).Remove(new NodeId(3)));
        lab.Deliver();
        Term term = lab[1].Term;

        // Node 3 receives the entry that removed it, and no node receives the entry that adds it again.
        lab.Partition([1], [2, 4]);
        LogIndex added = lab[1].Last.Index.Next;
        lab.Drop(message => message is { Kind: MessageKind.AppendEntries, EntryCount: > 0 } && message.Last == added);
        Assert.True(lab.Change(1, MembershipChange.None.AddLearner(new NodeId(3))).IsAppended);
        lab.Deliver();
        Assert.Equal(lab[2].Last, lab[3].Last);

        // If the restart forgot that the removal is committed, node 3 would campaign and get the vote of node 4.
        lab.CutBoth(1, 3);
        lab.Crash(3);
        lab.Restart(3);
        lab.Drop(Of(MessageKind.RequestVote, from: 3, to: 2));
        lab.TimeOut(3);
        lab.Deliver();

        // Node 4 loses its log. All members that it knows report their terms, so it soon completes a commit.
        lab.LoseLog(4);
        lab.Restart(4);
        lab.Heal();
        lab.Isolate(3);
        lab.Drop(Of(MessageKind.AppendEntries, from: 1, to: 2));
        lab.Run(T * 2);
        Assert.Equal(added, lab[1].Commit);

        // Node 2 would now complete the quorum of a candidate that lacks the committed entry.
        lab.Isolate(2);
        lab.Run(T * 2);
        lab.Heal();
        lab.Partition([1, 4], [2, 3]);
        lab.Run(T * 2);

        Assert.All(lab.Nodes, node => Assert.Equal(term, node.Term));
    }

    private static ScriptedCluster ThreeVotersAndALearner()
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), WithLongCampaigns);
        lab.Elect(1);
        lab.Join(4);
        lab.Change(1, MembershipChange.None.AddLearner(new NodeId(4)));
        lab.Run(T);
        return lab;
    }

    private static RaftOptions WithLongCampaigns(ulong id, Incarnation incarnation) =>
        new()
        {
            Cluster = Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = Options(id, incarnation).Seed,
            CampaignTimeMax = TimeSpan.FromSeconds(9),
        };
}
