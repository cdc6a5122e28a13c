using static Graft.Consensus.Tests.ScriptedCluster;

namespace Graft.Consensus.Tests.Counterexamples;

/// <summary>
/// Replays counterexamples of tools/models/witnesses.pml on the real core. Each test names its run in witnesses.runs.
/// The model's nodes A to D are 1 to 4 here.
/// </summary>
public sealed class WitnessCounterexampleTests
{
    [Fact] // witness-takes-single-copy; fails with the planted bug WitnessTakesSingleCopy
    public void A_write_that_only_the_leader_stored_does_not_block_the_election_after_its_disk_is_lost()
    {
        ScriptedCluster lab = StartThree(hasWitness: true);
        lab.Drop(Of(MessageKind.AppendEntries, from: 1, to: 2));
        lab.Propose(1, payload: 7);
        lab.Deliver();

        AssertToleratesLossOfLeader(lab);
    }

    [Fact] // copies-of-incoming-only; fails with the same planted bug
    public void A_copy_on_a_member_that_is_unaware_of_its_promotion_does_not_replace_one_on_an_old_voter()
    {
        ScriptedCluster lab = StartThree(hasWitness: true);
        lab.Join(4);
        lab.Change(1, MembershipChange.None.AddLearner(new NodeId(4)));
        lab.Run(T);
        lab.Drop(Of(MessageKind.AppendEntries, from: 1, to: 2));
        Proposal write = lab.Propose(1, payload: 7);
        lab.Deliver();
        Assert.Equal(write.Last, lab[4].Last);

        // Both new full members have the write, but node 4 can't campaign without the joint configuration.
        lab.Cut(1, 4);
        Assert.True(lab.Change(1, MembershipChange.None.Promote(new NodeId(4)).Remove(new NodeId(2))).IsAppended);
        lab.Deliver();

        AssertToleratesLossOfLeader(lab);
    }

    [Theory] // learner-ahead-of-first-commit
    [InlineData(true)]
    [InlineData(false)]
    public void A_learner_does_not_block_the_election_of_a_voter_that_holds_its_abandoned_promotion(bool hasWitness)
    {
        ScriptedCluster lab = StartThree(hasWitness);
        lab.Join(4);
        lab.Change(1, MembershipChange.None.AddLearner(new NodeId(4)));
        lab.Run(T);

        // Only node 1 stores the joint configuration in which node 4 replaces node 3.
        lab.Isolate(1);
        Assert.True(lab.Change(1, MembershipChange.None.Promote(new NodeId(4)).Remove(new NodeId(3))).IsAppended);

        // Node 2 wins the next term, reaches only the learner with its appends, and is lost.
        lab.Drop(Of(MessageKind.AppendEntries, from: 2, to: 3));
        lab.Elect(2);
        LogIndex committed = lab[2].Commit;
        lab.Wipe(2, newId: 5);
        lab.Heal();

        // Node 3 can't win against the longer log of node 1, which needs the vote of node 4.
        Assert.True(lab.RunUntil(() => lab[1].Commit > committed, T * 20), "The learner blocks the election.");
    }

    private static ScriptedCluster StartThree(bool hasWitness)
    {
        Member[] members =
        [
            new(new NodeId(1), MemberRole.Voter),
            new(new NodeId(2), MemberRole.Voter),
            new(new NodeId(3), MemberRole.Voter, IsWitness: hasWitness),
        ];
        var lab = new ScriptedCluster(Membership.Of(members));
        lab.Elect(1);
        lab.Run(T);
        return lab;
    }

    private static void AssertToleratesLossOfLeader(ScriptedCluster lab)
    {
        LogIndex committed = lab[1].Commit;

        lab.Wipe(1, newId: 5);

        Assert.True(lab.RunUntil(() => lab[2].Commit > committed, T * 10), "The witness blocks the election.");
        Assert.Equal(Role.Leader, lab[2].Role);
    }
}
