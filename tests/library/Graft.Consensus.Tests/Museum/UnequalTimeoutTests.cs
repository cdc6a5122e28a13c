namespace Graft.Consensus.Tests.Museum;

/// <summary>Nodes that were started with different election timeouts.</summary>
public sealed class UnequalTimeoutTests
{
    [Fact] // thesis §6.4.1: the lease is limited by the voters' election timeout, not the leader's
    public void A_leader_with_a_longer_timeout_than_its_voters_serves_no_stale_lease()
    {
        var lab = new ScriptedCluster(Membership.Of(1, 2, 3), static (id, life) => new RaftOptions
            {
                Cluster = ScriptedCluster.Cluster,
                Node = new NodeId(id),
                Incarnation = life,
                Seed = ScriptedCluster.Options(id, life).Seed,
                ElectionTimeout = id == 1 ? ScriptedCluster.T * 4 : ScriptedCluster.T,
            });
        lab[1].Core.LimitLease(ScriptedCluster.T);
        lab.Elect(1);
        lab.Run(ScriptedCluster.Ms(400));
        lab.Isolate(1);
        Assert.True(
            lab.RunUntil(() => lab[2].Role == Role.Leader || lab[3].Role == Role.Leader, ScriptedCluster.T * 3)
        );
        ulong next = lab[2].Role == Role.Leader ? 2ul : 3ul;
        Proposal write = lab.Propose(next, payload: 7);
        lab.Run(ScriptedCluster.Ms(10));
        Assert.True(lab[next].Commit >= write.Last.Index);

        ReadId read = lab.Read(1, ReadLevel.Lease);

        Assert.True(
            lab.ResultOf(read) is null,
            $"served at {lab.ResultOf(read)?.Index}, and {write.Last.Index} was committed elsewhere"
        );
    }
}
