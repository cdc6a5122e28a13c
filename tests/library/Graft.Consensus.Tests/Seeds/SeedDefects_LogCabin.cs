namespace Graft.Consensus.Tests.Seeds;

/// <summary>Regression tests for weaknesses of LogCabin.</summary>
public sealed class SeedDefects_LogCabin
{
    [Fact] // logcabin#244: no member could be added while another was down.
    public void A_dead_member_does_not_block_joins()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Crash(3);
        lab.Join(4);

        lab.Change(1, MembershipChange.None.Add(new NodeId(4)));
        lab.Run(ScriptedCluster.T);

        Assert.Equal(Membership.Of(1, 2, 3, 4), lab[4].Membership);
    }

    [Fact] // logcabin#210: shrinking from three members to one caused spurious elections.
    public void Shrinking_to_one_member_causes_no_election()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));

        lab.Change(1, MembershipChange.None.Remove(new NodeId(2)).Remove(new NodeId(3)));
        lab.Run(ScriptedCluster.T * 20);

        Assert.Equal((Role.Leader, new Term(2)), (lab[1].Role, lab[1].Term));
        Assert.Equal(Membership.Of(1), lab[1].Membership);
        Proposal write = lab.Propose(1, payload: 1);
        Assert.Equal(write.Last.Index, lab[1].Commit);
    }

    [Fact] // logcabin#205: a removed leader started elections.
    public void A_removed_leader_does_not_campaign_again()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));

        lab.Change(1, MembershipChange.None.Remove(new NodeId(1)));
        lab.Run(ScriptedCluster.T);
        Assert.Equal(Membership.Of(2, 3), lab[2].Membership);
        int asked = lab.CountSent(MessageKind.PreVote, from: 1);
        Term term = lab.Leader!.Term;
        lab.Run(ScriptedCluster.T * 20);

        Assert.Equal(asked, lab.CountSent(MessageKind.PreVote, from: 1));
        Assert.Equal(term, lab.Leader.Term);
    }

    [Fact] // LogCabin had neither leadership transfer nor pre-vote.
    public void Leadership_is_handed_over_by_request_and_a_lonely_node_raises_no_term()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Transfer(1, 3);
        lab.Deliver();
        Assert.Equal(Role.Leader, lab[3].Role);

        lab.Isolate(2);
        Term term = lab[2].Term;
        lab.Run(ScriptedCluster.T * 20);

        Assert.Equal(term, lab[2].Term);
    }
}
