namespace Graft.Consensus.Tests.Museum;

/// <summary>Regression tests O01 to O05: clock overflow, drift and suspension.</summary>
public sealed class O_Time
{
    [Theory] // O01: a 32-bit millisecond overflow made a dead member appear responsive (NuRaft#660).
    [InlineData(0)]
    [InlineData((long)int.MaxValue * TimeSpan.TicksPerMillisecond)]
    [InlineData((long)uint.MaxValue * TimeSpan.TicksPerMillisecond)]
    [InlineData(long.MaxValue - (TimeSpan.TicksPerDay * 2))]
    [InlineData(long.MinValue + TimeSpan.TicksPerDay)]
    public void A_cluster_works_across_clock_overflow_boundaries(long origin)
    {
        var lab = new ScriptedCluster();
        lab.StartClocksAt(new Instant(origin - (TimeSpan.TicksPerSecond * 2)));
        foreach (ulong id in (ulong[])[1, 2, 3])
        {
            lab.Found(id, Membership.Of(1, 2, 3));
        }

        lab.Run(ScriptedCluster.T * 20);
        lab.Crash(3);
        lab.Propose(lab.Leader!.Id.Value, payload: 1);
        lab.Run(ScriptedCluster.T * 4);

        Assert.All(lab.Up, node => Assert.Equal(lab.Leader.State, node.State));
        lab.Isolate(lab.Leader.Id.Value);
        ScriptedNode cut = lab.Leader;
        lab.Run(ScriptedCluster.T * 2);
        Assert.NotEqual(Role.Leader, cut.Role);
    }

    [Fact] // O01: a member that has been dead for sixty days is still dead.
    public void A_member_that_is_silent_for_two_months_is_in_no_quorum()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Crash(2);
        lab.Crash(3);
        lab.Pause(1);
        lab.Run(TimeSpan.FromDays(60));
        lab.Resume(1);

        lab.Run(ScriptedCluster.T * 2);

        Assert.NotEqual(Role.Leader, lab[1].Role);
    }

    [Fact] // O02, A13: periods grew because each late wake-up restarted them (openraft 5e15946d).
    public void A_period_is_kept_though_every_wake_up_is_late()
    {
        var lab = new ScriptedCluster(1);
        lab.Elect(1);
        lab.Join(2);
        lab.Change(1, MembershipChange.None.AddLearner(new NodeId(2)));
        Instant start = lab.Now;
        int before = lab.CountSent(MessageKind.Heartbeat, from: 1);
        for (int beat = 0; beat < 10_000; beat++)
        {
            // Wake up to 3 ms late, like a real timer.
            lab.Skip(lab[1].Core.NextDeadline - lab.Now + ScriptedCluster.Ms(beat % 4));
            lab[1].Core.Tick(lab.Now);
            lab.Settle(lab[1]);
            lab.DropInFlight(_ => true);
        }

        double expected = (lab.Now - start) / (ScriptedCluster.T / 10);
        Assert.InRange(
            lab.Log.Count(m => m.Kind == MessageKind.Heartbeat && m.Round > 0) - before,
            expected * 0.999,
            (expected * 1.001) + 2
        );
    }

    [Theory] // O03: a pause between the lease check and the response (etcd#20418).
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(10)]
    [InlineData(100)]
    public void A_leader_that_was_paused_confirms_no_read_from_before(int timeouts)
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.T);
        lab.Pause(1);
        lab.Run(ScriptedCluster.T * timeouts);
        if (lab.Leader == lab[1])
        {
            lab.Elect(2);
        }

        Proposal write = lab.Propose(lab.Leader!.Id.Value, payload: 2);
        lab.Run(ScriptedCluster.Ms(10));
        Assert.True(lab.Leader.Commit >= write.Last.Index);

        lab[1].IsPaused = false;
        ReadId read = lab.Read(1, ReadLevel.Lease);
        lab.Run(ScriptedCluster.T);

        Assert.True(
            lab.ResultOf(read) is not { Outcome: ReadOutcome.Confirmed } result || result.Index >= write.Last.Index
        );
    }

    [Fact] // O05: a clock that stops during suspend would extend a lease too far. The host detects and reports the
    // suspend.
    [Trait("Tier", "All")]
    public void After_a_suspend_that_the_clock_did_not_count_there_is_no_lease()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Run(ScriptedCluster.T);
        lab[1].Clock.SetRate(0, lab.Now);
        lab.Pause(1);
        lab.Run(TimeSpan.FromMinutes(1));
        ScriptedNode other = lab.Leader!;
        Assert.NotEqual(lab[1], other);
        Proposal write = lab.Propose(other.Id.Value, payload: 2);
        lab.Run(ScriptedCluster.Ms(10));

        lab.Hold(ScriptedCluster.To(1));
        lab[1].Clock.SetRate(1000, lab.Now);
        lab[1].Core.PauseDetected(lab[1].Clock.Read(lab.Now));
        lab[1].IsPaused = false;
        ReadId read = lab.Read(1, ReadLevel.Lease);
        lab.Run(ScriptedCluster.Ms(5));
        Assert.Null(lab.ResultOf(read));
        lab.Release();
        lab.Run(ScriptedCluster.T);

        Assert.True(lab.ResultOf(read)!.Value.Index >= write.Last.Index);
    }
}
