using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Tests elections and leadership on disks that are slower than the election timeout.</summary>
public sealed class SlowDiskTests
{
    private static readonly TimeSpan Fsync = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Cap = TimeSpan.FromSeconds(9);

    [Fact]
    public void A_campaigns_time_starts_when_its_own_vote_is_durable()
    {
        SingleCore node = Candidate();

        node.Pass(Fsync);
        node.Persist();
        node.Pass(T - Heartbeats);
        node.Receive(Grant(node.The(MessageKind.RequestVote, Two)));

        Assert.Equal(Role.Leader, node.Core.Role);
    }

    [Theory]
    [InlineData(8999, true)]
    [InlineData(9000, false)]
    public void A_late_vote_counts_until_the_cap(int milliseconds, bool wins)
    {
        SingleCore node = Asking(Patient());
        Message request = node.The(MessageKind.RequestVote, Two);

        node.Pass(TimeSpan.FromMilliseconds(milliseconds));
        node.Receive(Grant(request));

        Assert.Equal(wins, node.Core.Role == Role.Leader);
    }

    [Fact]
    public void Without_a_cap_a_late_vote_does_not_count()
    {
        SingleCore node = Asking(Options());
        Message request = node.The(MessageKind.RequestVote, Two);

        node.Pass(Fsync);
        node.Receive(Grant(request));

        Assert.NotEqual(Role.Leader, node.Core.Role);
    }

    [Fact]
    public void A_lengthened_campaign_asks_again_after_a_rejection()
    {
        SingleCore node = Asking(Patient());
        node.Receive(Refuse(node.The(MessageKind.RequestVote, Two), MessageReason.LeaderAlive, 3));
        node.Forget();

        node.Pass(T * 1.5);
        node.Receive(Grant(node.The(MessageKind.RequestVote, Two)));

        Assert.Equal(Role.Leader, node.Core.Role);
    }

    [Fact]
    public void A_split_vote_on_fast_disks_is_not_lengthened()
    {
        SingleCore node = Asking(Patient());

        node.Receive(Refuse(node.The(MessageKind.RequestVote, Two), MessageReason.VoteGiven, 4));
        node.Pass(T * 1.5);

        Assert.Equal(Role.PreCandidate, node.Core.Role);
    }

    [Fact]
    public void After_a_late_vote_the_next_contested_campaign_is_longer()
    {
        SingleCore node = Asking(Patient());
        Contest();
        Assert.Equal(Role.PreCandidate, node.Core.Role);

        node.Receive(Grant(node.All(MessageKind.PreVote, Two)[^1]));
        node.Forget();
        node.Persist();
        Contest();

        Assert.Equal(Role.Leader, node.Core.Role);

        void Contest()
        {
            Message request = node.The(MessageKind.RequestVote, Three);
            node.Receive(Refuse(node.The(MessageKind.RequestVote, Two), MessageReason.VoteGiven, request.Term.Value));
            node.Pass(Fsync);
            node.Receive(Grant(request));
        }
    }

    [Fact]
    public void A_slow_voter_neither_starts_nor_supports_a_campaign_against_its_own_vote()
    {
        SingleCore node = Follower(options: Patient());
        node.Receive(RequestVote(Two, 4, 1, 1));

        node.Pass(Fsync);
        node.Receive(PreVote(Three, 5, 1, 1));
        node.Persist();
        node.Pass(Fsync);

        Assert.Equal(MessageReason.VoteGiven, node.The(MessageKind.PreVoteReply).Reason);
        Assert.Empty(node.All(MessageKind.PreVote));
    }

    [Theory]
    [InlineData(11_999, true)]
    [InlineData(12_000, false)]
    public void A_node_that_lost_its_vote_trusts_only_terms_requested_after_the_cap(int askedAt, bool isRepairing)
    {
        SingleCore node = WithLostVote(FiveVoters);
        node.Pass(TimeSpan.FromMilliseconds(askedAt));
        node.Receive(Heartbeat(Two, 3, commit: 2));
        Message[] requests = node.All(MessageKind.PreVote);

        node.Pass(Heartbeats);
        node.Receive(Heartbeat(Two, 3, commit: 2));
        ReportTerms(node, requests.Where(static request => request.To != Five));

        Assert.Equal(isRepairing, node.Core.IsRepairing);
    }

    [Fact]
    public void The_wait_after_a_lost_vote_is_skipped_only_once_learners_have_replied_too()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.AddLearner(Four));
        SingleCore node = WithLostVote(leader.Core.Membership);
        node.Receive(Heartbeat(Two, 3, commit: 2));

        ReportTerms(node, node.All(MessageKind.PreVote).Where(static request => request.To != Four));
        Assert.True(node.Core.IsRepairing);
        ReportTerms(node, node.All(MessageKind.PreVote, Four));

        Assert.False(node.Core.IsRepairing);
    }

    [Fact]
    public void A_backlog_that_advances_is_no_stall()
    {
        SingleCore leader = Leader(options: Patient());
        for (int i = 0; i < 8; i++)
        {
            leader.Propose();
        }

        leader.Receive(Ack(Two, leader.Core));
        foreach (PersistOrder order in leader.Orders.ToArray())
        {
            Lead(leader, T);
            leader.Persist(order);
        }

        Assert.Empty(leader.All(MessageKind.TimeoutNow));
    }

    [Theory]
    [InlineData(100, true)]
    [InlineData(2000, false)]
    public void A_stalled_leader_hands_over_only_to_a_faster_disk(int followerMilliseconds, bool handsOver)
    {
        SingleCore leader = Leader(options: Patient());
        leader.Propose();

        Lead(leader, TimeSpan.FromMilliseconds(followerMilliseconds));
        leader.Receive(Ack(Two, leader.Core));
        Lead(leader, Fsync);

        Assert.Equal(handsOver, leader.All(MessageKind.TimeoutNow).Length > 0);
    }

    [Fact]
    public void A_pause_during_a_bulk_write_causes_no_handover_but_a_hang_does()
    {
        SingleCore leader = Leader(options: Patient());
        leader.Core.Propose([8 << 20], leader.Now);
        leader.Take();
        leader.Receive(Ack(Two, leader.Core));

        Lead(leader, TimeSpan.FromSeconds(3.9));
        Assert.Empty(leader.All(MessageKind.TimeoutNow));
        Lead(leader, T);

        Assert.NotEmpty(leader.All(MessageKind.TimeoutNow));
    }

    [Fact]
    public void A_leader_counts_its_own_disk_toward_the_quorum_until_the_cap()
    {
        SingleCore leader = Leader(options: Patient());
        leader.Propose();

        Lead(leader, Cap);
        Assert.Equal(Role.Leader, leader.Core.Role);
        Lead(leader, T * 2);

        Assert.NotEqual(Role.Leader, leader.Core.Role);
    }

    private static RaftOptions Patient() =>
        new()
        {
            Cluster = Options().Cluster,
            Node = Self,
            Incarnation = Options().Incarnation,
            Seed = 1,
            CampaignTimeMax = Cap,
        };

    private static SingleCore Asking(RaftOptions options)
    {
        SingleCore node = Candidate(options: options);
        node.Persist();
        return node;
    }

    // The leader, node 2, has already restored the log.
    private static SingleCore WithLostVote(Membership members)
    {
        RestoredState disk = Disk([1], term: 3, members: members);
        var lost = new RestoredState
        {
            Lost = new LostEntries(null),
            HardState = disk.HardState,
            Log = disk.Log,
            Memberships = disk.Memberships,
        };
        SingleCore node = Restarted(lost, Patient());
        node.Receive(Append(Two, 3, 1, 1, count: 1, commit: 2));
        node.Persist();
        return node;
    }

    private static void ReportTerms(SingleCore node, IEnumerable<Message> requests)
    {
        foreach (Message request in requests)
        {
            node.Receive(Refuse(request, MessageReason.LeaderAlive, 3));
        }
    }

    // Only node 2 responds.
    private static void Lead(SingleCore leader, TimeSpan duration)
    {
        for (TimeSpan passed = TimeSpan.Zero; passed < duration; passed += Heartbeats)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(Two);
        }
    }
}
