namespace Graft.Consensus.Tests;

/// <summary>Which pings extend the time for which a quiesced leader is the only leader.</summary>
public sealed class QuiescedPromiseTests
{
    [Theory]
    [InlineData(2UL, true)]
    [InlineData(3UL, false)]
    public void Only_a_member_that_quiesced_renews_its_promise_with_a_ping(ulong member, bool isRenewed)
    {
        var lab = new ScriptedCluster(Membership.Of([1, 2, 3]), Options);
        lab.Elect(1);
        lab.Isolate(3);
        Assert.True(lab.RunUntil(() => lab[1].Core.IsResting, ScriptedCluster.T * 10));
        lab.Skip(ScriptedCluster.T * 2);
        Instant now = lab[1].Clock.Read(lab.Now);

        lab[1].Core.Vouch(new NodeId(member), now, now);

        Assert.Equal(isRenewed, lab[1].Core.OnlyLeaderUntil > now);
    }

    private static RaftOptions Options(ulong id, Incarnation incarnation) =>
        new()
        {
            Cluster = ScriptedCluster.Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = id,
            RestAfter = ScriptedCluster.T * 2,
        };
}
