using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>Tests for a full disk, which rejects entries but still persists terms and votes.</summary>
public sealed class FullDiskTests
{
    private static readonly EntryId Stored = EntryId.Of(1, 1);

    [Fact]
    public void A_vote_does_not_wait_for_refused_entries()
    {
        SingleCore solo = WithRefusedEntries();
        solo.Tick(T * 1.1);

        solo.Receive(RequestVote(Three, term: 4, lastTerm: 3, lastIndex: 3));
        Assert.Empty(solo.All(MessageKind.RequestVoteReply));
        PersistOrder order = Assert.Single(solo.Orders);
        Assert.Equal((new Term(4), Three), (order.HardState!.Value.Term, order.HardState.Value.VotedFor));
        Assert.False(order.HasEntries);

        solo.Persist();
        Assert.True(solo.The(MessageKind.RequestVoteReply).IsGranted);
        Assert.Equal(0ul, solo.AcknowledgedTo(Two));
    }

    [Fact]
    public void A_vote_write_rejected_with_earlier_entries_is_retried()
    {
        SingleCore solo = Following();
        solo.Receive(Append(Two, term: 3, previousTerm: 1, previous: 1, count: 2));
        solo.Tick(T * 1.1);
        solo.Receive(RequestVote(Three, term: 4, lastTerm: 3, lastIndex: 3));
        Assert.Equal(2, solo.Orders.Count);

        solo.Refuse(Stored);
        Assert.Empty(solo.All(MessageKind.RequestVoteReply));
        Assert.Equal(new Term(4), Assert.Single(solo.Orders).HardState!.Value.Term);

        solo.Persist();
        Assert.True(solo.The(MessageKind.RequestVoteReply).IsGranted);
    }

    [Fact]
    public void Refused_entries_count_in_no_election_unless_they_are_committed()
    {
        SingleCore solo = WithRefusedEntries();
        solo.Tick(T * 1.1);
        solo.Receive(PreVote(Three, term: 4, lastTerm: 1, lastIndex: 1));
        Assert.True(solo.The(MessageKind.PreVoteReply).IsGranted);

        SingleCore other = WithRefusedEntries(commit: 2);
        other.Tick(T * 1.1);
        other.Receive(PreVote(Three, term: 4, lastTerm: 1, lastIndex: 1));
        Assert.Equal(MessageReason.LogBehind, other.The(MessageKind.PreVoteReply).Reason);
        other.Forget();
        other.Receive(PreVote(Three, term: 4, lastTerm: 3, lastIndex: 2));
        Assert.True(other.The(MessageKind.PreVoteReply).IsGranted);
    }

    [Fact]
    public void A_node_with_a_full_disk_campaigns_with_its_stored_log()
    {
        SingleCore solo = WithRefusedEntries();

        solo.Pass(T * 1.5);

        Assert.Equal(Stored, solo.The(MessageKind.PreVote, Three).LastEntry);
        Assert.Equal(Stored, solo.Core.Log.Last);
    }

    [Fact]
    public void A_node_without_space_for_committed_entries_does_not_campaign()
    {
        SingleCore solo = WithRefusedEntries(commit: 2);

        solo.Pass(T * 1.5);

        Assert.Empty(solo.All(MessageKind.PreVote));

        // Committed entries stay in the log. The leader must resend the rejected entry after them.
        Assert.Equal(2ul, solo.Core.Log.Last.Index.Value);
    }

    [Fact]
    public void Rejected_entries_are_written_and_acknowledged_once_there_is_space()
    {
        SingleCore solo = WithRefusedEntries();
        Assert.Empty(solo.Orders);

        solo.TryRoom();
        Assert.Equal((2ul, 3ul), (solo.Orders[0].First.Value, solo.Orders[0].Last.Index.Value));
        Assert.Equal(0ul, solo.AcknowledgedTo(Two));

        solo.Persist();
        Assert.Equal(3ul, solo.AcknowledgedTo(Two));
    }

    [Fact]
    public void A_rejected_truncation_is_retried_without_the_entries_after_it()
    {
        SingleCore solo = Following([1, 2, 2]);
        solo.Receive(Append(Two, term: 3, previousTerm: 1, previous: 1, count: 1));

        solo.Refuse(EntryId.Of(2, 3));

        PersistOrder order = Assert.Single(solo.Orders);
        Assert.Equal((new LogIndex(1), false), (order.TruncateAfter, order.HasEntries));
        solo.Persist();
        Assert.Equal(1ul, solo.Core.DurableIndex.Value);
    }

    [Fact]
    public void The_stored_part_of_a_rejected_write_counts_once_a_later_write_is_durable()
    {
        SingleCore solo = Following();
        solo.Receive(Append(Two, term: 3, previousTerm: 1, previous: 1, count: 5));

        solo.Refuse(EntryId.Of(3, 4));
        Assert.Equal(1ul, solo.AcknowledgedTo(Two));

        solo.Persist();
        Assert.Equal(4ul, solo.AcknowledgedTo(Two));
        Assert.Equal(6ul, solo.Core.Log.Last.Index.Value);
    }

    [Fact]
    public void A_rejected_snapshot_write_is_retried_without_the_entries_after_it()
    {
        SingleCore solo = Following();
        Snapshot snapshot = SnapshotAt(3, 10);
        solo.Receive(Append(Two, term: 3, previousTerm: 1, previous: 1, count: 2));
        solo.Receive(Offer(Two, 3, snapshot));
        Assert.True(solo.Core.SnapshotReceived(snapshot.Last, solo.Now));
        solo.Receive(Append(Two, term: 3, previousTerm: 3, previous: 10, count: 2));

        solo.Refuse(Stored);

        PersistOrder order = Assert.Single(solo.Orders);
        Assert.Equal((snapshot, true, false), (order.Install, order.ResetLog, order.HasEntries));
        solo.Persist();
        Assert.Equal(10ul, solo.AcknowledgedTo(Two));
    }

    [Fact]
    public void A_leader_with_a_full_disk_keeps_its_entries_and_hands_over()
    {
        SingleCore solo = Leader();
        EntryId stored = solo.Core.Log.Last;
        solo.Propose(3);
        solo.Refuse(stored);
        Assert.Equal(stored.Index + 3, solo.Core.Log.Last.Index);

        for (TimeSpan passed = TimeSpan.Zero; passed <= Options().DiskStall + (Heartbeats * 2); passed += Heartbeats)
        {
            solo.Receive(Ack(Two, solo.Core));
            solo.Receive(Ack(Three, solo.Core));
            solo.Pass(Heartbeats);
            solo.AnswerHeartbeats();
        }

        Assert.Equal(stored.Index + 3, solo.Core.CommitIndex);
        Assert.NotEmpty(solo.All(MessageKind.TimeoutNow));
    }

    // Creates a follower with entries 2 and 3 of term 3 in memory, which the disk has rejected.
    private static SingleCore WithRefusedEntries(ulong commit = 1)
    {
        SingleCore solo = Following();
        solo.Receive(Append(Two, term: 3, previousTerm: 1, previous: 1, count: 2, commit: commit));
        solo.Refuse(Stored);
        solo.Persist();
        solo.Forget();
        return solo;
    }
}
