namespace Graft.Consensus.Tests;

/// <summary>Tests quiescing of idle groups. See docs/internals/protocol.md, "Rest".</summary>
public sealed class RestTests
{
    private static readonly TimeSpan After = ScriptedCluster.T * 2;

    [Fact]
    public void An_idle_group_quiesces_and_needs_no_timer()
    {
        ScriptedCluster lab = Resting();

        Assert.All(lab.Up, node => Assert.Equal(Instant.Never, node.Core.NextDeadline));
        Assert.Empty(lab.InFlight);
        lab.Run(ScriptedCluster.T * 100);
        Assert.All(lab.Up, node => Assert.True(node.Core.IsResting));
        Assert.Equal(Role.Leader, lab[1].Role);
    }

    [Fact]
    public void Quiescing_waits_for_the_idle_time_and_a_write_restarts_it()
    {
        ScriptedCluster lab = Group();
        lab.Run(After - (ScriptedCluster.T / 2));
        lab.Propose(1, 7);
        lab.Run(After - (ScriptedCluster.T / 4));

        Assert.All(lab.Up, node => Assert.False(node.Core.IsResting));
        lab.Run(ScriptedCluster.T);
        Assert.All(lab.Up, node => Assert.True(node.Core.IsResting));
    }

    [Fact]
    public void A_write_wakes_the_followers_and_is_committed_at_once()
    {
        ScriptedCluster lab = Resting();
        Proposal write = lab.Propose(1, 7);
        lab.Deliver();

        Assert.Equal(write.Last.Index, lab[1].Core.CommitIndex);
        Assert.All(lab.Up, node => Assert.False(node.Core.IsResting));
    }

    [Fact]
    public void A_lease_does_not_survive_quiescing()
    {
        ScriptedCluster lab = Resting();
        foreach (ScriptedNode node in lab.Up)
        {
            Vouch(lab, node.Id.Value);
        }

        ReadId read = lab.Read(1, ReadLevel.Lease);
        Assert.Null(lab.ResultOf(read));
        lab.Deliver();
        Assert.Equal(ReadLevel.Linearizable, lab.ResultOf(read)!.Value.Level);
    }

    [Fact]
    public void A_report_that_peers_are_alive_does_not_renew_the_lease()
    {
        ScriptedCluster lab = Resting();
        lab.Run(ScriptedCluster.T);

        Vouch(lab, 1);

        Assert.True(lab[1].Core.IsResting);
        Assert.Null(lab[1].Core.Status(Now(lab, 1)).LeaseUntil);
    }

    [Fact]
    public void A_follower_read_wakes_the_leader_and_is_confirmed()
    {
        ScriptedCluster lab = Resting();
        ReadId read = lab.Read(3);
        lab.Deliver();

        Assert.Equal(ReadOutcome.Confirmed, lab.ResultOf(read)!.Value.Outcome);
        Assert.False(lab[1].Core.IsResting);
    }

    [Fact]
    public void A_follower_that_is_woken_by_another_lets_its_leader_know()
    {
        // A node that can't reach the leader sends a pre-vote to a quiesced follower. Unless that follower wakes the
        // leader, it would wait in vain for a heartbeat, and the two would depose a healthy leader.
        ScriptedCluster lab = Resting();
        Vouch(lab, 2);
        lab.CutBoth(1, 3);
        lab.Inject(lab.VoteRequest(3, 2, lab[2].Term.Value + 1) with { Kind = MessageKind.PreVote });
        Assert.False(lab[2].Core.IsResting);
        Assert.Equal(MessageReason.LeaderAlive, lab.LastSent(MessageKind.PreVoteReply, 2).Reason);

        lab.Run(ScriptedCluster.T * 20);
        Assert.Equal(Role.Leader, lab[1].Role);
        Assert.Equal(new Term(2), lab[1].Term);
    }

    [Fact]
    public void A_late_message_from_the_leaders_previous_incarnation_causes_no_election()
    {
        ScriptedCluster lab = Group();
        Message[] late = [.. lab.Log.Where(ScriptedCluster.Of(MessageKind.Heartbeat)).DistinctBy(each => each.To)];
        lab.Crash(1);
        lab.Restart(1);
        lab.Elect(1);
        lab.Run(After + ScriptedCluster.T);
        Assert.All(lab.Up, node => Assert.True(node.Core.IsResting));
        Term term = lab[1].Term;

        // Both followers wake up. The leader ignores their replies, which are addressed to its previous incarnation.
        Array.ForEach(late, message => lab.Inject(message));
        lab.Run(ScriptedCluster.T * 20);

        Assert.Equal(2, late.Length);
        Assert.Equal(Role.Leader, lab[1].Role);
        Assert.Equal(term, lab[1].Term);
    }

    [Fact]
    public void A_follower_repeats_that_it_is_awake_until_its_leader_answers()
    {
        ScriptedCluster lab = Resting();
        Array.ForEach([1UL, 2UL, 3UL], id => Vouch(lab, id));

        // Both followers wake up, and their messages are lost. Their hosts still answer the leader's pings.
        lab.Drop(static message => message.Kind == MessageKind.HeartbeatReply, times: 2);
        lab[2].Core.Wake(Now(lab, 2));
        lab[3].Core.Wake(Now(lab, 3));
        lab.Settle(lab[2]);
        lab.Settle(lab[3]);
        lab.Run(ScriptedCluster.T * 0.95);
        Vouch(lab, 1);
        lab.Isolate(1);

        Assert.True(
            lab.RunUntil(() => lab[2].Role == Role.Leader || lab[3].Role == Role.Leader, ScriptedCluster.T * 10)
        );
        Assert.True(lab[1].Core.OnlyLeaderUntil <= Now(lab, 1));
    }

    [Fact]
    public void No_pre_vote_is_granted_against_a_leader_reported_alive()
    {
        ScriptedCluster lab = Resting();
        Vouch(lab, 2);
        lab.Skip(ScriptedCluster.T / 2);
        lab[2].Core.Wake(Now(lab, 2));
        lab.Inject(lab.VoteRequest(3, 2, lab[2].Term.Value + 1) with { Kind = MessageKind.PreVote });

        Assert.Equal(MessageReason.LeaderAlive, lab.LastSent(MessageKind.PreVoteReply, 2).Reason);
    }

    [Fact]
    public void A_leader_that_fell_silent_is_replaced_once_the_hosts_say_so()
    {
        ScriptedCluster lab = Resting();
        Vouch(lab, 2);
        Vouch(lab, 3);
        lab.Crash(1);
        foreach (ulong id in (ulong[])[2, 3])
        {
            lab[id].Core.Wake(Now(lab, id));
            lab.Settle(lab[id]);
        }

        Assert.True(lab.RunUntil(() => lab.Leader is { } leader && leader.Id != new NodeId(1), ScriptedCluster.T * 4));
    }

    [Fact]
    public void A_leader_whose_followers_fell_silent_steps_down_after_waking()
    {
        ScriptedCluster lab = Resting();
        lab.Crash(2);
        lab.Crash(3);
        lab.Skip(ScriptedCluster.T * 10);
        lab[1].Core.Wake(Now(lab, 1));
        lab.Settle(lab[1]);
        lab.Run(ScriptedCluster.T * 2);

        Assert.NotEqual(Role.Leader, lab[1].Role);
    }

    [Fact]
    public void A_group_quiesces_with_an_unreachable_member_but_not_with_a_lagging_one()
    {
        ScriptedCluster lab = Group();
        lab.Isolate(3);
        lab.Propose(1, 7);
        lab.Run(After + (ScriptedCluster.T * 2));
        Assert.True(lab[1].Core.IsResting);
        Assert.True(lab[2].Core.IsResting);

        lab.Heal();
        lab[1].Core.Wake(Now(lab, 1));
        lab.Settle(lab[1]);
        lab.Stall(3);
        lab.Run(After + (ScriptedCluster.T * 4));
        Assert.All(lab.Up, node => Assert.False(node.Core.IsResting && node.Role == Role.Leader));

        lab.Resume(3);
        lab.Run(After + (ScriptedCluster.T * 2));
        Assert.All(lab.Up, node => Assert.True(node.Core.IsResting));
        Assert.Equal(lab[1].Core.CommitIndex, lab[3].Core.CommitIndex);
    }

    [Fact]
    public void A_single_voter_quiesces_alone()
    {
        var founding = Membership.Of([1]);
        var lab = new ScriptedCluster(founding, Options);
        lab.Elect(1);
        lab.Run(After + ScriptedCluster.T);

        Assert.True(lab[1].Core.IsResting);
    }

    private static ScriptedCluster Group()
    {
        var lab = new ScriptedCluster(Membership.Of([1, 2, 3]), Options);
        lab.Elect(1);
        return lab;
    }

    private static ScriptedCluster Resting()
    {
        ScriptedCluster lab = Group();
        lab.Run(After + ScriptedCluster.T);
        Assert.All(lab.Up, node => Assert.True(node.Core.IsResting));
        return lab;
    }

    private static void Vouch(ScriptedCluster lab, ulong id)
    {
        foreach (ScriptedNode peer in lab.Up)
        {
            lab[id].Core.Vouch(peer.Id, Now(lab, id), Now(lab, id));
        }
    }

    private static Instant Now(ScriptedCluster lab, ulong id) => lab[id].Clock.Read(lab.Now);

    private static RaftOptions Options(ulong id, Incarnation incarnation) =>
        new()
        {
            Cluster = ScriptedCluster.Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = id ^ ((ulong)incarnation.Value << 32),
            RestAfter = After,
        };
}
