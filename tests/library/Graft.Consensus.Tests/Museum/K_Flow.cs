namespace Graft.Consensus.Tests.Museum;

/// <summary>Regression tests K01 to K10: flow control and limits.</summary>
public sealed class K_Flow
{
    [Fact] // K01: each freed window slot sent another full message to a dead follower (etcd 42419da).
    public void Appends_in_flight_to_a_silent_follower_stay_within_the_window()
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), Windowed);
        lab.Elect(1);
        lab.Pause(3);
        for (ulong payload = 0; payload < 500; payload++)
        {
            lab.Propose(1, payload);
            lab.Run(ScriptedCluster.Ms(5));
            MemberStatus member = D_Repair.Member(lab, 3);
            Assert.InRange(member.InFlight, 0, 4);
            Assert.InRange(member.InFlightBytes, 0, 1000);
        }

        // After the watchdog restarts replication, at most one probe is in flight, plus the messages queued by the
        // pause.
        Assert.InRange(
            lab.InFlight.Count(message => message.Kind == MessageKind.AppendEntries && message.To.Value == 3),
            1,
            20
        );
        lab.Resume(3);
        lab.Run(ScriptedCluster.T * 4);
        Assert.Equal(lab[1].State, lab[3].State);
    }

    [Fact] // K02, K03: proposals were accepted faster than they could commit, until memory ran out (scylla#11559,
    // dqlite#276).
    public void A_leader_that_cannot_commit_refuses_before_it_appends()
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), Windowed);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(20));
        lab.Isolate(1);
        ProposalRefusal refusal = ProposalRefusal.None;
        EntryId last = default;
        for (int i = 0; i < 1000 && refusal == ProposalRefusal.None; i++)
        {
            last = lab[1].Last;
            refusal = lab.Propose(1, payload: 1).Refusal;
        }

        Assert.Equal(ProposalRefusal.Overloaded, refusal);
        Assert.Equal(last, lab[1].Last);
        Assert.InRange(lab[1].Last.Index - lab[1].Commit, 1UL, 20UL);
    }

    [Fact] // K04, K07: a lagging follower was sent all missing entries in one message (ArcadeDB#4752, dotNext#184).
    [Trait("Tier", "All")]
    public void However_far_a_follower_is_behind_a_message_keeps_its_limits()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Crash(3);
        for (ulong payload = 0; payload < 60; payload++)
        {
            Assert.True(lab[1].Host!.Propose([.. Enumerable.Repeat(payload, 500)], 100, lab.Now).IsAppended);
            lab.Settle(lab[1]);
            lab.Deliver();
        }

        lab.Restart(3);
        lab.Run(ScriptedCluster.T * 2);

        Assert.Equal(lab[1].Last, lab[3].Last);
        Assert.All(lab.Log.Where(ScriptedCluster.Of(MessageKind.AppendEntries)), append =>
            Assert.True(append.EntryCount <= 4096 && append.Bytes <= 1 << 20)
        );
    }

    // K05: an entry above the transport's limit was accepted, and no leader could ever send it (ArcadeDB#4743).
    [Theory]
    [InlineData(999, ProposalRefusal.None)]
    [InlineData(1000, ProposalRefusal.None)]
    [InlineData(1001, ProposalRefusal.EntryTooLarge)]
    [InlineData(10_000, ProposalRefusal.EntryTooLarge)]
    public void An_oversized_entry_is_rejected_when_proposed(int bytes, ProposalRefusal expected)
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), Windowed);
        lab.Elect(1);
        EntryId last = lab[1].Last;

        Proposal proposal = lab.Propose(1, payload: 1, bytes);
        lab.Deliver();

        Assert.Equal(expected, proposal.Refusal);
        Assert.Equal(expected == ProposalRefusal.None, lab[3].Last.Index > last.Index);
    }

    [Fact] // K08: one dead follower kept the log from ever being truncated (ArcadeDB#5345).
    public void A_dead_follower_does_not_block_compaction()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Crash(3);
        for (ulong payload = 0; payload < 100; payload++)
        {
            lab.Propose(1, payload);
            lab.Deliver();
            lab.Snapshot(1, trailing: 5);
            Assert.InRange(lab[1].Disk.Entries.Count, 0, 6);
        }

        lab.Restart(3);
        lab.Run(ScriptedCluster.T * 2);
        Assert.Equal(lab[1].State, lab[3].State);
    }

    [Fact] // K10: replication to one follower died silently while its heartbeats were fine (hashicorp#612).
    public void A_pipeline_restarts_after_lost_appends()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Drop(message => message.Kind == MessageKind.AppendEntries && message.To.Value == 3);
        for (ulong payload = 0; payload < 10; payload++)
        {
            lab.Propose(1, payload);
        }

        lab.Run(ScriptedCluster.Ms(20));
        lab.Heal();
        lab.Run(ScriptedCluster.T * 2);

        Assert.Equal(new Term(2), lab[1].Term);
        Assert.Equal(lab[1].State, lab[3].State);
    }

    [Fact] // K10: with a disk that stalls temporarily.
    public void A_follower_catches_up_once_its_hung_disk_recovers()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Stall(3);
        for (ulong payload = 0; payload < 100; payload++)
        {
            lab.Propose(1, payload);
            lab.Run(ScriptedCluster.Ms(300));
        }

        lab.Resume(3);
        lab.Run(ScriptedCluster.T * 2);

        Assert.Equal(lab[1].State, lab[3].State);
    }

    private static RaftOptions Windowed(ulong id, Incarnation incarnation) =>
        new()
        {
            Cluster = ScriptedCluster.Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = id,
            WindowMessagesMax = 4,
            WindowBytesMax = 1000,
            EntryBytesMax = 1000,
            UncommittedBytesMax = 100_000,
            UncommittedEntriesMax = 20,
        };
}
