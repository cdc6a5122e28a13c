using static Graft.Consensus.Tests.ScriptedCluster;

namespace Graft.Consensus.Tests.Counterexamples;

/// <summary>
/// Replays counterexamples of tools/models/leases.pml on the real core. Each test names its run in leases.runs. The
/// model numbers its nodes from 0, and these tests from 1.
/// </summary>
public sealed class LeaseCounterexampleTests
{
    private static readonly TimeSpan LongTimeout = T * 4;

    [Fact] // restart-forgets-lease; fails with the planted bug RestartForgetsLease
    public void A_restart_does_not_let_a_voter_replace_the_holder_of_a_lease()
    {
        var lab = new ScriptedCluster(1, 2, 3);
        lab.Elect(1);
        lab.Isolate(3);
        lab.Crash(3);
        lab.Restart(3);
        lab.Pause(3);
        lab.Run(T * 2);
        lab.Resume(3);

        // The lease rests on node 2 alone, which restarts and is then asked for its vote.
        lab.Heal();
        lab.Isolate(1);
        lab.Crash(2);
        lab.Restart(2);
        lab.Campaign(3);
        lab.Deliver();
        ReadId read = lab.Read(1, ReadLevel.Lease);

        ReadResult result = lab.ResultOf(read)!.Value;
        Assert.Equal(ReadLevel.Lease, result.Level);
        Assert.Equal(lab.Nodes.Max(static node => node.Commit.Value), result.Index.Value);
    }

    [Fact] // longer-timeout-extends-lease
    public void A_voter_that_returns_with_a_longer_timeout_does_not_revive_an_expired_lease()
    {
        ScriptedCluster lab = ReplaceLeaderAndRaiseTimeout();

        lab[1].Core.LimitLease(LongTimeout);
        ReadId read = lab.Read(1, ReadLevel.Lease);

        Assert.Null(lab.ResultOf(read));
    }

    [Fact] // The same steps, for the leadership token.
    public void A_voter_that_returns_with_a_longer_timeout_does_not_revive_an_expired_promise()
    {
        ScriptedCluster lab = ReplaceLeaderAndRaiseTimeout();

        lab[1].Core.SetElectionTimeoutOf(new NodeId(2), LongTimeout);

        Assert.True(lab[1].Core.OnlyLeaderUntil < lab.Now);
    }

    [Fact]
    public void A_longer_timeout_applies_to_the_rounds_that_start_after_its_announcement()
    {
        ScriptedCluster lab = LeadWithShortVoter();
        lab.Hold(To(1));
        lab.Run(LongTimeout / 10);
        lab[1].Core.LimitLease(LongTimeout);
        lab[1].Core.SetElectionTimeoutOf(new NodeId(2), LongTimeout);

        lab.Release();
        lab.Deliver(To(1));
        Assert.Null(lab[1].Core.Status(lab.Now).LeaseUntil);
        Assert.True(lab[1].Core.OnlyLeaderUntil < lab.Now + T);

        lab.Run(LongTimeout / 5);
        Assert.True(lab[1].Core.Status(lab.Now).LeaseUntil > lab.Now + T);
        Assert.True(lab[1].Core.OnlyLeaderUntil > lab.Now + T);
    }

    // Node 1 leads, and reaches only node 2. All timeouts are long, except in the first incarnation of node 2.
    private static ScriptedCluster LeadWithShortVoter()
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), static (id, incarnation) => new RaftOptions
            {
                Cluster = Cluster,
                Node = new NodeId(id),
                Incarnation = incarnation,
                Seed = id,
                ElectionTimeout = id == 2 && incarnation.Value == 1 ? T : LongTimeout,
            });
        lab.Elect(1);
        lab[1].Core.LimitLease(T);
        lab[1].Core.SetElectionTimeoutOf(new NodeId(2), T);
        lab.Isolate(3);
        lab.Run(LongTimeout * 2);
        Assert.NotNull(lab[1].Core.Status(lab.Now).LeaseUntil);
        return lab;
    }

    // Node 2 keeps its short promise, helps to replace node 1, and then restarts with the long timeout.
    private static ScriptedCluster ReplaceLeaderAndRaiseTimeout()
    {
        ScriptedCluster lab = LeadWithShortVoter();
        lab.Heal();
        lab.Isolate(1);
        Assert.True(lab.RunUntil(() => lab[2].Commit > lab[1].Commit, T * 2));
        lab.Crash(2);
        lab.Restart(2);
        Assert.Equal(Role.Leader, lab[1].Role);
        return lab;
    }
}
