using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>
/// A full log and a witness's header-only log have the same indexes and terms, so each node persists which kind it has.
/// </summary>
public sealed class LogKindTests
{
    [Theory]
    [InlineData(LogKind.Full)]
    [InlineData(LogKind.HeadersOnly)]
    public void The_first_entries_decide_the_kind_of_a_log_and_make_it_durable(LogKind kind)
    {
        SingleCore node = Founded();
        Assert.Equal(LogKind.Undecided, node.Core.LogKind);
        node.Receive(Heartbeat(Two, 1));

        node.Receive(Append(Two, 1, 1, 1) with { Flags = FlagsOf(kind) });
        Assert.Equal(LogKind.Undecided, node.Core.LogKind);
        node.Receive(Append(Two, 1, 1, 1, count: 2) with { Flags = FlagsOf(kind) });

        PersistOrder order = Assert.Single(node.Orders);
        Assert.True(order.HasEntries);
        Assert.Equal((kind, kind), (node.Core.LogKind, order.HardState!.Value.Log));
        node.Receive(Append(Two, 1, 1, 3, count: 1) with { Flags = FlagsOf(kind) });
        node.Persist();
        Assert.Equal(4UL, node.AcknowledgedTo(Two));
    }

    [Fact]
    public void A_leader_has_a_full_log()
    {
        SingleCore node = Founded();
        node.Pass(T * 2);
        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));
        node.Persist();
        node.Receive(Grant(node.The(MessageKind.RequestVote, Two)));

        Assert.Equal((Role.Leader, LogKind.Full), (node.Core.Role, node.Core.LogKind));
        Assert.Equal(LogKind.Full, Assert.Single(node.Orders).HardState!.Value.Log);
    }

    [Theory] // includes empty appends, since accepting one would claim that the logs match
    [InlineData(LogKind.HeadersOnly, 0)]
    [InlineData(LogKind.HeadersOnly, 2)]
    [InlineData(LogKind.Full, 0)]
    [InlineData(LogKind.Full, 2)]
    public void A_log_of_one_kind_rejects_data_of_the_other(LogKind kind, ulong count)
    {
        SingleCore node = Restored(kind);
        LogKind other = kind == LogKind.Full ? LogKind.HeadersOnly : LogKind.Full;

        node.Receive(Append(Two, 3, 1, 3, count, commit: 3, sequence: 8) with { Flags = FlagsOf(other) });
        node.Receive(Offer(Two, 3, SnapshotAt(1, 2)) with { Flags = FlagsOf(other) });
        node.Receive(Offer(Two, 3, SnapshotAt(3, 9)) with { Flags = FlagsOf(other) });
        node.Persist();

        Message reply = node.The(MessageKind.AppendEntriesReply);
        Assert.Equal((false, MessageReason.OtherLogKind, 8UL), (reply.IsGranted, reply.Reason, reply.Sequence));
        Assert.All(node.All(MessageKind.InstallSnapshotReply), answer =>
            Assert.Equal(MessageReason.OtherLogKind, answer.Reason)
        );
        Assert.Equal(2, node.All(MessageKind.InstallSnapshotReply).Length);
        Assert.Null(node.ToReceive);
        Assert.Equal(
            (3UL, 1UL, kind),
            (node.Core.Log.Last.Index.Value, node.Core.CommitIndex.Value, node.Core.LogKind)
        );
    }

    [Fact] // the configuration lists it as a full voter, and its headers are up to date
    public void A_log_of_headers_never_leads_whatever_the_configuration_says()
    {
        SingleCore node = Restored(LogKind.HeadersOnly);
        node.Pass(T * 2);
        Assert.False(node.Core.Campaign(node.Now));
        node.Receive(Heartbeat(Two, 3));

        Assert.Equal(StepOutcome.Stale, node.Receive(TimeoutNow(Two, 3, last: 3)));

        Assert.Equal(Role.Follower, node.Core.Role);
        node.Pass(T * 2);
        Assert.Equal(Leaderlessness.CannotLead, node.Core.Status(node.Now).WhyNoLeader);
        Assert.Equal(LogKind.HeadersOnly, node.Core.Status(node.Now).LogKind);
    }

    [Fact] // a snapshot is stored separately, and after a crash doesn't show whether it includes state
    public void The_kind_is_durable_before_the_first_snapshot_is_fetched()
    {
        SingleCore node = Restarted(RestoredState.Blank);

        node.Receive(Offer(Two, 3, SnapshotAt(1, 5)) with { Flags = FlagsOf(LogKind.HeadersOnly) });
        Assert.Null(node.ToReceive);
        Assert.Equal(LogKind.HeadersOnly, Assert.Single(node.Orders).HardState!.Value.Log);
        node.Persist();

        Assert.Equal(EntryId.Of(1, 5), node.ToReceive!.Last);
        Assert.True(node.Core.SnapshotReceived(EntryId.Of(1, 5), node.Now));
        node.Take();
        node.Persist();
        Assert.Equal(5UL, node.AcknowledgedTo(Two));
    }

    [Fact]
    public void A_member_with_the_other_log_kind_is_not_counted_until_a_new_incarnation_replies()
    {
        SingleCore leader = Elected();
        Message probe = leader.The(MessageKind.AppendEntries, Two);
        leader.Receive(Answer(probe) with { Reason = MessageReason.OtherLogKind, Last = probe.Previous.Index });
        leader.Forget();

        Assert.Equal(StepOutcome.Stale, leader.Receive(Ack(Two, leader.Core)));
        leader.Persist();
        leader.Pass(Heartbeats);
        leader.AnswerHeartbeats();

        MemberStatus member = leader.Core.Status(leader.Now).Members.Single(member => member.Member.Id == Two);
        Assert.Equal((ProgressState.Unfit, LogIndex.Zero), (member.State, member.Match));
        Assert.Contains(
            "n2 was previously a witness",
            leader.Core.Status(leader.Now).Explain(),
            StringComparison.Ordinal
        );
        Assert.Equal(1UL, leader.Core.CommitIndex.Value);
        Assert.Empty(leader.All(MessageKind.AppendEntries, Two));
        Assert.Equal(TransferRefusal.NotEligible, leader.Transfer(Two));

        leader.Pass(Heartbeats);
        leader.Receive(
            Answer(leader.All(MessageKind.Heartbeat, Two)[^1]) with
            {
                FromIncarnation = new Incarnation(2),
            }
        );
        Assert.Single(leader.All(MessageKind.AppendEntries, Two));
    }

    [Fact] // a member removed and re-added under one leader is not affected by its earlier replies
    public void A_rejection_from_before_it_joined_does_not_mark_a_member_unfit()
    {
        SingleCore leader = Leader();
        leader.Change(MembershipChange.None.AddLearner(Four));
        Message probe = leader.The(MessageKind.AppendEntries, Four);
        Message late = Answer(probe) with
        {
            Reason = MessageReason.OtherLogKind,
            Last = probe.Previous.Index,
            Sequence = probe.Sequence - 1,
        };

        Assert.Equal(StepOutcome.Stale, leader.Receive(late));
        Assert.Equal(StepOutcome.Accepted, leader.Receive(late with { Sequence = probe.Sequence }));
    }

    private static MessageFlags FlagsOf(LogKind kind) =>
        kind == LogKind.HeadersOnly ? MessageFlags.HeadersOnly : MessageFlags.None;

    private static SingleCore Founded() => Restarted(RestoredState.Founding(ThreeVoters));

    // Creates a node in term 3 with entries 1@1 to 3@1, configured as a full voter.
    private static SingleCore Restored(LogKind kind)
    {
        RestoredState disk = Disk([1, 1, 1], term: 3);
        return Restarted(
            new RestoredState
            {
                HardState = disk.HardState with { Log = kind },
                Log = disk.Log,
                Memberships = disk.Memberships,
            }
        );
    }
}
