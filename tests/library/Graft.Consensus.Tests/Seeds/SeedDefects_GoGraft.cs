namespace Graft.Consensus.Tests.Seeds;

/// <summary>Regression tests for defects of the Go project "Graft".</summary>
public sealed class SeedDefects_GoGraft
{
    [Fact] // The follower kept a conflicting suffix and reported success.
    public void A_conflicting_suffix_is_replaced()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Isolate(1);
        lab.Propose(1, payload: 1);
        lab.Propose(1, payload: 1);
        lab.Elect(2);
        Proposal write = lab.Propose(2, payload: 2);
        lab.Deliver();

        lab.Heal();
        lab.Run(ScriptedCluster.T);

        Assert.Equal(lab[2].Last, lab[1].Last);
        Assert.Equal(2UL, lab[1].Payload(write.Last.Index.Value));
    }

    [Fact] // A failed pre-vote erased the vote of the current term.
    public void A_failed_pre_vote_forgets_no_vote()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.TimeOut(2);
        lab.Inject(
            lab.Draft(MessageKind.PreVoteReply, from: 1, to: 2, term: 2) with
            {
                Reason = MessageReason.LogBehind,
                Sequence = lab.LastSent(MessageKind.PreVote, from: 2).Sequence,
            }
        );
        lab.Inject(
            lab.Draft(MessageKind.PreVoteReply, from: 3, to: 2, term: 2) with
            {
                Reason = MessageReason.LogBehind,
                Sequence = lab.LastSent(MessageKind.PreVote, from: 2).Sequence,
            }
        );
        Assert.Equal(Role.Follower, lab[2].Role);

        lab.Inject(lab.VoteRequest(from: 3, to: 2, term: 2) with { Entry = EntryId.Of(1, 99) });

        Assert.Equal(new NodeId(1), lab[2].VotedFor);
        Assert.False(lab.LastSent(MessageKind.RequestVoteReply, from: 2).IsGranted);
    }

    [Fact] // With three voters and an inactive peer, the leader and that peer could commit.
    public void A_member_that_does_not_vote_completes_no_commit()
    {
        ScriptedCluster lab = ThreeVotersAndALearner();
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Partition([1, 4], [2, 3]);

        Proposal write = lab.Propose(1, payload: 1);
        lab.Deliver();

        Assert.Equal(write.Last, lab[4].Last);
        Assert.True(lab[1].Commit < write.Last.Index);
    }

    [Fact] // Term, vote and entries were stored after the reply was sent.
    public void Acknowledged_entries_are_stored()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Stall(2);
        lab.Stall(3);

        Proposal write = lab.Propose(1, payload: 1);
        lab.Deliver();
        Assert.True(lab[1].Commit < write.Last.Index);
        lab.Resume(2);
        lab.Deliver();

        Assert.Equal(write.Last.Index, lab[1].Commit);
        Assert.Equal(write.Last, lab[2].Disk.Last);
    }

    [Fact] // A failed transfer looked like a successful one.
    public void A_failed_transfer_is_reported()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Isolate(3);

        Assert.Equal(TransferRefusal.None, lab.Transfer(1, 3));
        lab.Run(ScriptedCluster.T * 2);

        Assert.Equal([new TransferResult(new NodeId(3), TransferOutcome.TimedOut)], lab.Transfers);
        Assert.True(lab.Propose(1, payload: 1).IsAppended);
    }

    [Fact] // I07: a command on a deposed leader waited forever, though it could still be committed.
    public void A_deposed_leader_learns_the_outcome_of_its_entry()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Isolate(1);
        Proposal lost = lab.Propose(1, payload: 1);

        lab.Elect(2);
        lab.Deliver();
        lab.Heal();
        lab.Run(ScriptedCluster.T);

        Assert.True(lab[1].Commit >= lost.Last.Index);
        Assert.False(lab[1].Core.Log.Contains(lost.Last));
    }

    [Fact] // The whole log was sent with each command.
    public void An_up_to_date_follower_is_sent_only_new_entries()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        for (ulong payload = 0; payload < 100; payload++)
        {
            lab.Propose(1, payload);
            lab.Deliver();
        }

        Assert.Equal(1UL, lab.LastSent(MessageKind.AppendEntries, from: 1).EntryCount);
        Assert.Equal(101, lab.Log.Count(ScriptedCluster.Of(MessageKind.AppendEntries, from: 1, to: 2)));
    }

    internal static ScriptedCluster ThreeVotersAndALearner() =>
        new(
            Membership.Of([
                new Member(new NodeId(1), MemberRole.Voter),
                new Member(new NodeId(2), MemberRole.Voter),
                new Member(new NodeId(3), MemberRole.Voter),
                new Member(new NodeId(4), MemberRole.Learner),
            ])
        );
}
