namespace Graft.Consensus.Tests.Museum;

/// <summary>
/// The regression tests of section H that apply to the core: durability promises and recovery from a corrupt disk.
/// </summary>
public sealed class H_Disks
{
    [Theory] // H03, H05: mid-log corruption was treated as a torn tail, and the node voted (PAR, FAST'18; NATS#7549).
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_lost_acknowledged_entries_elects_no_leader_without_them(bool isMarkKnown)
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Isolate(3);
        Proposal write = lab.Propose(1, payload: 1);
        lab.Deliver();
        lab.Run(ScriptedCluster.Ms(20));
        Assert.True(lab[1].Commit >= write.Last.Index);

        lab.Crash(1);
        lab.Crash(2);
        lab[2].Disk.Rot(intact: new LogIndex(1), isMarkKnown);
        lab.Restart(2);
        lab.Heal();
        lab.Run(ScriptedCluster.T * 20);
        Assert.Null(lab.Leader);

        lab.Restart(1);
        lab.Run(ScriptedCluster.T * 10);

        Assert.True(lab.Leader!.Core.Log.Contains(write.Last));
        Assert.Equal(lab.Leader.State, lab[2].State);
        Assert.False(lab[2].Core.IsRepairing);
    }

    [Fact] // H03: this state is safe but permanent, as documented in docs/internals/protocol.md, "Repair after rot".
    public void No_leader_is_ever_elected_if_two_of_three_nodes_lose_their_acknowledged_index()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Propose(1, payload: 1);
        lab.Run(ScriptedCluster.T);
        lab.Crash(1);
        foreach (ulong id in (ulong[])[2, 3])
        {
            lab.Crash(id);
            lab[id].Disk.Rot(intact: new LogIndex(1), isMarkKnown: false);
        }

        foreach (ulong id in (ulong[])[1, 2, 3])
        {
            lab.Restart(id);
        }

        lab.Run(ScriptedCluster.T * 100);

        Assert.Null(lab.Leader);
        Assert.Equal(Leaderlessness.Repairing, lab[2].Core.Status(lab.Now).WhyNoLeader);
    }

    [Fact] // H07: a commit index beyond the log made every start panic (etcd#3591, #5664).
    public void A_commit_index_beyond_the_log_does_not_keep_a_node_from_starting()
    {
        RestoredState founding = RestoredState.Founding(Membership.Of(1, 2, 3));
        var restored = new RestoredState
        {
            HardState = founding.HardState with { Commit = new LogIndex(18_523_916) },
            Log = founding.Log,
            Memberships = founding.Memberships,
        };

        var core = new RaftCore(ScriptedCluster.Options(1, new Incarnation(2)), restored, default);

        Assert.Equal(new LogIndex(1), core.CommitIndex);
        core.CheckInvariants();
    }

    [Theory] // H21: a reply was sent when the write returned, before the fsync.
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void Every_sent_promise_survives_a_crash(ulong seed)
    {
        // The lab checks every message against the state that would survive an immediate crash. Here all disks are
        // slow, writes complete in any order, and nodes crash at random.
        var random = new SeededRandom(seed);
        var lab = new ScriptedCluster(1, 2, 3);
        foreach (ScriptedNode node in lab.Nodes)
        {
            lab.Stall(node.Id.Value);
        }

        for (int step = 0; step < 1500; step++)
        {
            ScriptedNode node = lab[(ulong)random.Next(1, 3)];
            if (node.Disk.Pending.Count > 0)
            {
                int position = random.Next(0, node.Disk.Pending.Count - 1);
                if (!node.Disk.Pending[position].IsDone)
                {
                    lab.CompleteWrite(node.Id.Value, position);
                }
            }

            if (node.Role == Role.Leader)
            {
                lab.Propose(node.Id.Value, payload: (ulong)step);
            }

            if (random.Chance(5))
            {
                lab.Crash(node.Id.Value, kept: Survivors(node, random));
                lab.Restart(node.Id.Value);
                lab.Stall(node.Id.Value);
            }

            lab.Run(ScriptedCluster.Ms(random.Next(0, 20)));
        }

        foreach (ScriptedNode node in lab.Nodes)
        {
            lab.Resume(node.Id.Value);
        }

        lab.Run(ScriptedCluster.T * 10);
        Assert.True(lab.Leader!.Commit.Value > 5);
        Assert.All(lab.Nodes, node => Assert.Equal(lab.Leader.State, node.State));
    }

    // Only pending writes can be lost. The contiguous prefix of completed writes is already durable.
    private static int Survivors(ScriptedNode node, SeededRandom random) => random.Next(0, node.Disk.Pending.Count);
}
