using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Thesis §10.2.1 (writing to the leader's disk in parallel), §10.2.2 (batching and pipelining).</summary>
public sealed class Chapter10_Performance
{
    private static readonly TimeSpan Notice = Options().NoticeDelay;

    [Fact] // §10.2.1
    public void A_leader_sends_its_entries_while_it_writes_them()
    {
        SingleCore leader = Leader();

        LogIndex last = leader.Propose().Last.Index;

        Assert.Equal(last, leader.The(MessageKind.AppendEntries, Two).Last);
        Assert.Equal(last, Assert.Single(leader.Orders).Last.Index);
    }

    [Fact] // §10.2.1: the leader counts itself once its write is durable
    public void A_leader_counts_its_own_copy_only_once_it_is_durable()
    {
        SingleCore leader = Leader();
        LogIndex proposed = leader.Propose().Last.Index;

        leader.Receive(Ack(Two, leader.Core));
        Assert.True(leader.Core.CommitIndex < proposed);

        leader.Persist();
        Assert.Equal(proposed, leader.Core.CommitIndex);
    }

    [Fact] // §10.2.1: the leader may even commit before its own write is durable
    public void A_leader_may_commit_on_its_followers_disks_alone()
    {
        SingleCore leader = Leader();
        LogIndex proposed = leader.Propose().Last.Index;

        leader.Receive(Ack(Two, leader.Core));
        leader.Receive(Ack(Three, leader.Core));

        Assert.Equal(proposed, leader.Core.CommitIndex);
        Assert.True(leader.Core.DurableIndex < proposed);
    }

    [Fact] // §10.2.1, §3.8
    public void A_leaders_receipts_out_of_order_count_once_the_gap_is_closed()
    {
        SingleCore leader = Leader();
        leader.Propose();
        LogIndex second = leader.Propose().Last.Index;
        leader.Receive(Ack(Two, leader.Core));

        leader.Persist(leader.Orders[1]);
        Assert.True(leader.Core.CommitIndex < second.Previous);

        leader.Persist(leader.Orders[0]);
        Assert.Equal(second, leader.Core.CommitIndex);
    }

    [Fact] // §10.2.2: batching
    public void Batched_proposals_share_one_append_and_one_disk_write()
    {
        SingleCore leader = Leader();
        for (int i = 0; i < 10; i++)
        {
            leader.Core.Propose([5, 5], leader.Now);
        }

        leader.Take();

        Assert.Equal(
            (20UL, 100L),
            (leader.The(MessageKind.AppendEntries, Two).EntryCount, leader.The(MessageKind.AppendEntries, Two).Bytes)
        );
        Assert.Single(leader.Orders);
    }

    [Fact] // §10.2.2: pipelining
    public void The_next_append_does_not_wait_for_the_previous_reply()
    {
        SingleCore leader = Leader();
        leader.Propose();
        leader.Propose();
        leader.Propose();

        Message[] appends = leader.All(MessageKind.AppendEntries, Two);
        Assert.Equal(3, appends.Length);
        Assert.Equal(appends[0].Last, appends[1].Previous.Index);
        Assert.Equal(appends[1].Last, appends[2].Previous.Index);
    }

    [Fact] // §10.2.2: the window is bounded, and a reply frees a slot
    public void A_full_window_sends_nothing_until_a_reply_arrives()
    {
        SingleCore leader = Leader(options: Limited(window: 4));
        for (int i = 0; i < 10; i++)
        {
            leader.Propose();
        }

        Message[] appends = leader.All(MessageKind.AppendEntries, Two);
        Assert.Equal(4, appends.Length);
        leader.Forget();

        leader.Receive(Ack(Two, leader.Core, last: appends[0].Last.Value));
        Assert.Equal(6UL, leader.The(MessageKind.AppendEntries, Two).EntryCount);
    }

    [Fact] // §10.2.2: no pipelining until the match index is known
    public void A_follower_whose_log_is_not_known_is_sent_one_append_at_a_time()
    {
        SingleCore leader = Elected();
        leader.Propose();
        leader.Propose();
        Assert.Single(leader.All(MessageKind.AppendEntries, Two));

        leader.Receive(Ack(Two, leader.Core, last: 2));
        Assert.Equal(3UL, leader.All(MessageKind.AppendEntries, Two)[1].Last.Value - 1);
    }

    [Fact] // §10.2.2: a lost probe costs a heartbeat
    public void A_lost_probe_is_sent_again_once_the_follower_answers_a_later_round()
    {
        SingleCore leader = Elected();
        leader.Forget();
        leader.Pass(Heartbeats);

        leader.AnswerHeartbeats(Two);

        Assert.Single(leader.All(MessageKind.AppendEntries, Two));
        Assert.Empty(leader.All(MessageKind.AppendEntries, Three));
    }

    [Fact] // §10.2.2: lost appends are detected
    public void Stalled_replication_restarts_even_though_heartbeats_succeed()
    {
        SingleCore leader = Leader();
        leader.Propose();
        leader.Forget();
        for (int i = 0; i < 12; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats();
        }

        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Two));
    }

    [Fact] // one term per message
    public void A_range_has_one_term_and_ends_at_a_configuration()
    {
        SingleCore leader = Elected(log: [1, 1, 2, 2], term: 3);
        leader.Receive(RefuseAppend(leader.The(MessageKind.AppendEntries, Two), hintTerm: 1, hint: 1));

        Message append = leader.All(MessageKind.AppendEntries, Two)[^1];
        Assert.Equal((1UL, 2UL, new Term(1)), (append.Previous.Index.Value, append.Last.Value, append.EntriesTerm));

        CommitAll(leader);
        leader.Forget();
        leader.Core.Propose([1], leader.Now);
        MembershipProposal change = leader.Core.ProposeMembership(
            MembershipChange.None.AddLearner(Four),
            leader.Core.MembershipIndex,
            leader.Now
        );
        leader.Core.Propose([1], leader.Now);
        leader.Take();
        Message[] appends = leader.All(MessageKind.AppendEntries, Three);
        Assert.Equal([change.Entry.Index, change.Entry.Index.Next], appends.Select(message => message.Last));
        Assert.Equal([true, false], appends.Select(message => message.Membership is not null));
    }

    [Fact] // an idle follower learns of a commit before the next heartbeat
    public void A_commit_that_no_append_carries_gets_its_own_notice()
    {
        SingleCore leader = Leader();
        LogIndex proposed = leader.Propose().Last.Index;
        leader.Persist();
        leader.Receive(Ack(Two, leader.Core));
        leader.Forget();

        leader.Pass(leader.Core.NextDeadline - leader.Now);

        Assert.Equal(
            (proposed, 0UL),
            (leader.The(MessageKind.Heartbeat, Two).Commit, leader.The(MessageKind.Heartbeat, Two).Round)
        );
    }

    [Fact] // the next append carries the commit index, which saves a message per follower
    public void No_commit_notice_is_sent_while_appends_continue()
    {
        SingleCore leader = Leader();

        CommitOften(leader);

        Assert.DoesNotContain(leader.All(MessageKind.Heartbeat), static heartbeat => heartbeat.Round == 0);
    }

    [Fact] // one delay waiting for further appends, and one for the notice
    public void The_last_of_many_commits_is_announced_within_two_delays()
    {
        SingleCore leader = Leader();
        CommitOften(leader);
        LogIndex last = leader.Core.CommitIndex;
        leader.Forget();

        leader.Pass(Notice);
        leader.Pass(Notice);

        Assert.Equal(
            [(Two, last), (Three, last)],
            leader.All(MessageKind.Heartbeat).Select(notice => (notice.To, notice.Commit))
        );
    }

    [Fact] // an isolated leader's backlog is bounded
    public void A_leader_that_cannot_commit_accepts_no_more_than_its_limit()
    {
        SingleCore leader = Leader(options: Limited(uncommitted: 3));
        Assert.True(leader.Propose(3).IsAppended);

        Assert.Equal(ProposalRefusal.Overloaded, leader.Propose().Refusal);

        leader.Persist();
        leader.Receive(Ack(Two, leader.Core));
        Assert.True(leader.Propose().IsAppended);
    }

    [Fact] // it could never be sent
    public void An_entry_above_the_size_limit_is_rejected()
    {
        SingleCore leader = Leader(options: Limited());

        Assert.Equal(ProposalRefusal.EntryTooLarge, leader.Core.Propose([1, 101], leader.Now).Refusal);
        Assert.Equal(ProposalRefusal.None, leader.Core.Propose([1, 100], leader.Now).Refusal);
    }

    [Fact] // only the host knows the sizes of old entries
    public void A_range_of_unknown_size_is_clipped_by_the_host_and_the_next_follows_its_report()
    {
        SingleCore leader = Elected(log: [1, 1, 1, 1, 1], term: 3);
        leader.Receive(RefuseAppend(leader.The(MessageKind.AppendEntries, Two), hintTerm: 1, hint: 1));
        leader.Receive(Ack(Two, leader.Core, last: 1));
        Message old = leader.All(MessageKind.AppendEntries, Two)[^1];
        Assert.Equal((true, 1UL, 5UL), (old.HostClips, old.Previous.Index.Value, old.Last.Value));
        leader.Forget();

        leader.Core.ReportSent(Two, old.Sequence, new LogIndex(3), 10, leader.Now);
        leader.Take();

        Assert.Equal(3UL, leader.The(MessageKind.AppendEntries, Two).Previous.Index.Value);
    }

    [Fact] // otherwise its heartbeats would continue and hide the stall
    public void A_leader_whose_disk_stalls_hands_over()
    {
        SingleCore leader = Leader(members: FiveVoters);
        leader.Propose();
        leader.Receive(Ack(Two, leader.Core));

        for (int i = 0; i < 21; i++)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats();
        }

        Assert.All(leader.All(MessageKind.TimeoutNow), call => Assert.Equal(Two, call.To));
        Assert.NotEmpty(leader.All(MessageKind.TimeoutNow));
    }

    [Fact] // a disk is never trusted again after a failure
    public void After_a_storage_failure_a_core_hands_over_and_falls_silent()
    {
        SingleCore leader = Leader();
        leader.Core.StorageFailed(leader.Now);
        leader.Take();
        Assert.Single(leader.All(MessageKind.TimeoutNow));
        leader.Forget();

        Assert.Equal(StepOutcome.Stopped, leader.Receive(RequestVote(Two, 9, 8, 99)));
        leader.Pass(T * 3);

        Assert.Empty(leader.Sent);
        Assert.Equal(ProposalRefusal.Stopped, leader.Propose().Refusal);
    }

    // Commits twice per notice delay, so that a notice is always scheduled, and stops between two heartbeats.
    private static void CommitOften(SingleCore leader)
    {
        for (TimeSpan passed = TimeSpan.Zero; passed < Heartbeats * 2.5; passed += Notice / 2)
        {
            leader.Propose();
            CommitAll(leader);
            leader.Pass(Notice / 2);
        }
    }

    private static void CommitAll(SingleCore leader)
    {
        leader.Persist();
        leader.Receive(Ack(Two, leader.Core));
        leader.Receive(Ack(Three, leader.Core));
    }

    private static RaftOptions Limited(int window = 64, int uncommitted = 1000)
    {
        RaftOptions ordinary = Options();
        return new RaftOptions
        {
            Cluster = ordinary.Cluster,
            Node = ordinary.Node,
            Incarnation = ordinary.Incarnation,
            Seed = ordinary.Seed,
            ElectionTimeout = ordinary.ElectionTimeout,
            WindowMessagesMax = window,
            UncommittedEntriesMax = uncommitted,
            EntryBytesMax = 100,
        };
    }
}
