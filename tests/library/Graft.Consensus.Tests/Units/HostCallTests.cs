using Graft.Consensus.Tests.Paper;
using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Units;

/// <summary>Tests valid, late and invalid calls from the host to the core.</summary>
public sealed class HostCallTests
{
    private static readonly TimeSpan[] BeforeNow =
    [
        Timeout.InfiniteTimeSpan,
        TimeSpan.FromTicks(-1),
        TimeSpan.MinValue,
    ];

    [Fact] // Sequence numbers used to restart with each leadership, so a stale report looked current.
    public void A_report_of_an_earlier_leadership_is_not_taken_for_one_of_this()
    {
        SingleCore node = Elected(log: [1, 1, 1, 1, 1], term: 3);
        Message old = OrderClipped(node);
        node.Receive(Heartbeat(Three, 5));
        LeadAgain(node);
        Message order = OrderClipped(node);
        Assert.Equal((old.Previous, old.Last), (order.Previous, order.Last));
        Assert.True(order.Sequence > old.Sequence);

        node.Core.ReportSent(Two, old.Sequence, new LogIndex(3), 10, node.Now);
        node.Forget();
        node.Receive(Ack(Two, node.Core, last: 1));

        Assert.Equal(1UL, node.The(MessageKind.AppendEntries, Two).Previous.Index.Value);
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(6, 10)]
    [InlineData(3, -1)]
    public void A_send_report_for_an_unrequested_range_is_rejected_and_changes_nothing(ulong last, long bytes)
    {
        SingleCore leader = Elected(log: [1, 1, 1, 1, 1], term: 3);
        OrderClipped(leader);
        leader.Receive(Ack(Two, leader.Core, last: 1));
        Message order = leader.All(MessageKind.AppendEntries, Two)[^1];

        Assert.Throws<ArgumentOutOfRangeException>(() =>
            leader.Core.ReportSent(Two, order.Sequence, new LogIndex(last), bytes, leader.Now)
        );

        leader.Core.CheckInvariants();
        leader.Forget();
        leader.Core.ReportSent(Two, order.Sequence, new LogIndex(3), 10, leader.Now);
        leader.Take();
        Assert.Equal(3UL, leader.The(MessageKind.AppendEntries, Two).Previous.Index.Value);
    }

    [Fact]
    public void Entries_acknowledged_before_their_send_report_do_not_fill_the_window()
    {
        SingleCore leader = Elected(log: [1, 1, 1, 1, 1], term: 3);
        OrderClipped(leader);
        leader.Receive(Ack(Two, leader.Core, last: 1));
        Message order = leader.All(MessageKind.AppendEntries, Two)[^1];
        leader.Receive(Ack(Two, leader.Core, last: 3));

        leader.Core.ReportSent(Two, order.Sequence, new LogIndex(3), 10, leader.Now);

        Assert.Equal(0, leader.Core.Status(leader.Now).Members.Single(member => member.Member.Id == Two).InFlight);
    }

    [Fact] // If a follower accepted the bad call, its host would fail only once it became leader.
    public void An_empty_proposal_or_a_negative_size_is_rejected_in_every_role()
    {
        SingleCore candidate = Follower();
        candidate.Pass(T * 1.5);
        SingleCore stopped = Leader();
        stopped.Core.StorageFailed(stopped.Now);

        foreach (SingleCore node in new[] { Leader(), Follower(), candidate, stopped })
        {
            LogIndex last = node.Core.Log.Last.Index;

            Assert.Equal("sizes", Assert.Throws<ArgumentException>(() => node.Core.Propose([], node.Now)).ParamName);
            Assert.Equal(
                "sizes",
                Assert.Throws<ArgumentOutOfRangeException>(() => node.Core.Propose([1, -1, 1], node.Now)).ParamName
            );
            Assert.Equal(
                "sizes",
                Assert.Throws<ArgumentOutOfRangeException>(() => node.Core.Propose([int.MinValue], node.Now)).ParamName
            );

            Assert.Equal(last, node.Core.Log.Last.Index);
        }

        SingleCore leader = Leader();
        Assert.True(leader.Core.Propose([0], leader.Now).IsAppended);
    }

    [Fact]
    public void A_newly_bootstrapped_node_waits_an_election_timeout_before_campaigning()
    {
        var now = new Instant(0);
        var options = new RaftOptions
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
            ElectionTimeout = T,
        };
        var core = new RaftCore(options, RestoredState.Founding(Membership.Of(1, 2, 3)), now);

        Assert.False(core.Campaign(now));
        Assert.False(core.Campaign(now + (T - TimeSpan.FromTicks(1))));
        Assert.True(core.Campaign(now + T));
    }

    [Fact]
    public void A_negative_timeout_is_rejected()
    {
        SingleCore leader = Leader();

        Assert.All(BeforeNow, wait =>
            Assert.Throws<ArgumentOutOfRangeException>(() =>
                leader.Core.Read(new ReadId(1), ReadLevel.Linearizable, wait, leader.Now)
            )
        );
        Assert.All(BeforeNow, wait =>
            Assert.Throws<ArgumentOutOfRangeException>(() => leader.Core.TransferLeadership(Two, wait, leader.Now))
        );

        leader.Take();
        Assert.Equal(
            (0, null),
            (leader.Core.Status(leader.Now).ReadsPending, leader.Core.Status(leader.Now).TransferTarget)
        );
        Assert.Empty(leader.Reads);
    }

    [Fact]
    public void A_timeout_may_be_unlimited_or_zero()
    {
        SingleCore leader = Leader();
        leader.Read(1, timeout: TimeSpan.MaxValue);
        Assert.Equal(TransferRefusal.None, leader.Core.TransferLeadership(Two, TimeSpan.MaxValue, leader.Now));
        leader.Pass(Heartbeats);
        leader.AnswerHeartbeats();
        Assert.Equal([ReadOutcome.Confirmed], leader.Reads.Select(read => read.Outcome));
        Assert.Equal(Two, leader.Core.Status(leader.Now).TransferTarget);

        SingleCore follower = Follower();
        follower.Read(2, timeout: TimeSpan.Zero);
        follower.Pass(TimeSpan.Zero);
        Assert.Equal([ReadOutcome.NoLeader], follower.Reads.Select(read => read.Outcome));
    }

    [Theory] // otherwise the callers would wait forever
    [InlineData(true)]
    [InlineData(false)]
    public void A_transfer_and_every_read_end_when_the_storage_fails(bool stillLeads)
    {
        SingleCore leader = Leader(term: 3);
        leader.Transfer(Two);
        if (!stillLeads)
        {
            leader.Receive(RequestVote(Two, 5, 4, leader.Core.Log.Last.Index.Value, MessageFlags.Transfer));
        }

        leader.Read(1);
        leader.Core.StorageFailed(leader.Now);
        leader.Take();

        Assert.Equal([new TransferResult(Two, TransferOutcome.Stopped)], leader.Transfers);
        Assert.Equal([ReadOutcome.Stopped], leader.Reads.Select(read => read.Outcome));
        leader.Pass(T * 3);
        Assert.Single(leader.Transfers);
    }

    [Fact] // each late wake-up counted as a pause, and each pause postponed the quorum check
    public void A_host_whose_timers_are_always_late_is_excused_once_for_each_contact_with_a_quorum()
    {
        SingleCore leader = Leader();
        for (int i = 0; i < 20; i++)
        {
            leader.Pass(Heartbeats + (T / 3));
            leader.AnswerHeartbeats();
        }

        Assert.Equal(Role.Leader, leader.Core.Role);
        for (int i = 0; i < 20 && leader.Core.Role == Role.Leader; i++)
        {
            leader.Pass(Heartbeats + (T / 3));
        }

        Assert.Equal(Role.Follower, leader.Core.Role);
    }

    // Rejects the first probe, so that the next one starts at entries whose sizes only the host knows.
    private static Message OrderClipped(SingleCore leader)
    {
        leader.Receive(RefuseAppend(leader.The(MessageKind.AppendEntries, Two), hintTerm: 1, hint: 1));
        Message order = leader.All(MessageKind.AppendEntries, Two)[^1];
        Assert.Equal((true, 1UL), (order.HostClips, order.Previous.Index.Value));
        return order;
    }

    private static void LeadAgain(SingleCore node)
    {
        node.Persist();
        node.Forget();
        node.Pass(T * 1.5);
        node.Receive(Grant(node.The(MessageKind.PreVote, Two)));
        node.Persist();
        node.Receive(Grant(node.The(MessageKind.RequestVote, Two)));
        Assert.Equal(Role.Leader, node.Core.Role);
    }
}
