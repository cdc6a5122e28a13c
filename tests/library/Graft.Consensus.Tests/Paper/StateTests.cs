using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Tests for state machines that lag behind the log (docs/internals/protocol.md, "States").</summary>
public sealed class StateTests
{
    [Fact]
    public void A_learner_has_caught_up_once_its_state_has_the_log()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.Add(Four));
        leader.Persist();
        leader.Receive(Ack(Two, leader.Core));
        leader.Receive(Ack(Four, leader.Core) with { Commit = new LogIndex(1) });
        Assert.Equal(MemberRole.Joining, leader.Core.Membership.Find(Four)!.Value.Role);

        leader.Pass(Heartbeats);
        leader.AnswerHeartbeats();

        Assert.True(leader.Core.Membership.IsJoint);
    }

    [Fact]
    public void A_follower_reports_its_apply_lag_until_it_has_caught_up()
    {
        SingleCore follower = Following([1, 3, 3]);
        follower.Core.ReportApplied(new LogIndex(1), follower.Now);
        follower.Receive(Append(Two, 3, 3, 3, commit: 3));
        follower.Core.ReportApplied(new LogIndex(3), follower.Now);
        follower.Receive(Heartbeat(Two, 3, commit: 3, round: 2));

        Assert.Equal(new LogIndex(2), follower.The(MessageKind.AppendEntriesReply).Commit);
        Assert.Equal(LogIndex.Zero, follower.The(MessageKind.HeartbeatReply).Commit);
    }

    [Fact]
    public void Leadership_goes_to_a_state_that_is_far_behind_only_if_this_node_is_leaving()
    {
        SingleCore leader = Leader();
        for (int i = 0; i < 12; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(Three);
            leader.Receive(Ack(Two, leader.Core) with { Commit = new LogIndex(1) });
        }

        Assert.Equal(TransferRefusal.NobodyEligible, leader.Transfer(Two));
        Assert.True(leader.Core.IsStateFarBehind(Two));
        Assert.Equal(TransferRefusal.None, leader.Core.TransferLeadership(Two, T, isLeaving: true, leader.Now));
    }

    [Fact]
    public void A_node_whose_state_is_far_behind_campaigns_at_every_second_timeout()
    {
        SingleCore follower = Follower([1, 3, 3], commit: 3);
        follower.Core.ReportApplied(new LogIndex(1), follower.Now);

        follower.Pass(T);
        Assert.Equal(Role.Follower, follower.Core.Role);

        follower.Pass(T * 1.5);
        Assert.Equal(Role.PreCandidate, follower.Core.Role);
    }

    [Fact]
    public void A_halted_follower_reports_it_at_once_and_in_every_reply_until_it_resumes()
    {
        SingleCore follower = Following([1, 3, 3]);
        follower.Core.ReportApplied(new LogIndex(1), follower.Now);

        follower.Core.SetHalted(true, follower.Now);
        follower.Receive(Append(Two, 3, 3, 3, commit: 3));
        follower.Receive(Heartbeat(Two, 3, commit: 3, round: 2) with { Flags = MessageFlags.Rest });
        Assert.True(follower.Core.IsResting);
        follower.Core.SetHalted(false, follower.Now);
        follower.Take();

        Assert.Equal([true, true, true, false], follower.Sent.Select(static reply => reply.IsTransfer));

        // A leader of version 0.2.0 ignores the flag, and avoids the follower because of this lag.
        Assert.Equal(new LogIndex(2), follower.The(MessageKind.AppendEntriesReply).Commit);
    }

    [Fact]
    public void A_halted_voter_is_the_last_choice_and_only_of_a_leader_that_is_leaving()
    {
        SingleCore leader = Leader();
        leader.Propose();

        leader.Receive(Ack(Two, leader.Core) with { Flags = MessageFlags.Granted | MessageFlags.Transfer });

        Assert.Equal(Three, leader.Core.Successor);
        Assert.Equal(TransferRefusal.NobodyEligible, leader.Transfer(Two));
        Assert.Equal(TransferRefusal.None, leader.Core.TransferLeadership(Two, T, isLeaving: true, leader.Now));
    }

    [Fact]
    public void A_halted_node_skips_its_first_timeout_in_every_election()
    {
        SingleCore follower = Following();
        follower.Core.SetHalted(true, follower.Now);
        follower.Pass(T * 1.5);
        Assert.Equal(Role.Follower, follower.Core.Role);

        follower.Receive(Heartbeat(Three, 4));
        follower.Persist();
        follower.Pass(T * 1.5);
        Assert.Equal(Role.Follower, follower.Core.Role);

        follower.Pass(T * 1.5);
        Assert.Equal(Role.PreCandidate, follower.Core.Role);
    }

    [Fact]
    public void The_only_node_that_can_lead_does_not_wait_for_its_state()
    {
        SingleCore alone = Follower([1, 3, 3], commit: 3, members: Membership.Of(1));
        alone.Core.ReportApplied(new LogIndex(1), alone.Now);

        alone.Pass(T);

        Assert.NotEqual(Role.Follower, alone.Core.Role);
    }
}
