namespace Graft.Consensus.Tests;

/// <summary>How a leader sheds its heartbeats when the host has many groups awake.</summary>
public sealed class EarlyQuiescenceTests
{
    private static readonly TimeSpan T = ScriptedCluster.T;

    private bool _declinesPromotion;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_group_quiesces_within_an_election_timeout(bool isEarly)
    {
        ScriptedCluster lab = Start(isEarly);

        Assert.Equal(isEarly, lab.RunUntil(() => lab[1].Core.IsResting, T));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_quiesces_although_replies_arrive_after_the_next_heartbeat(bool isEarly)
    {
        ScriptedCluster lab = Start(isEarly);
        lab.Latency = T / 10;

        Assert.Equal(isEarly, lab.RunUntil(() => lab[1].Core.IsResting, T * 10));
        Assert.Equal(Role.Leader, lab[1].Role);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_quiesces_until_a_joining_member_accepts_its_promotion(bool isEarly)
    {
        ScriptedCluster lab = Start(isEarly);
        _declinesPromotion = true;
        lab.Join(4);
        lab.Change(1, MembershipChange.None.Add(new NodeId(4)));
        Assert.Equal(isEarly, lab.RunUntil(() => lab[1].Core.IsResting, T * 10));

        _declinesPromotion = false;
        lab[4].Core.ReportState(lab[4].Clock.Read(lab.Now));
        lab.Settle(lab[4]);

        Assert.True(lab.RunUntil(() => lab[1].Core.Membership.IsVoter(new NodeId(4)), T));
    }

    private ScriptedCluster Start(bool isEarly)
    {
        var lab = new ScriptedCluster(Membership.Of([1, 2, 3]), (id, incarnation) => new RaftOptions
            {
                Cluster = ScriptedCluster.Cluster,
                Node = new NodeId(id),
                Incarnation = incarnation,
                Seed = id,
                RestAfter = T * 4,
                DeclinesPromotion = () => _declinesPromotion,
            });
        lab.Elect(1);
        lab[1].Core.QuiescesEarly = isEarly;
        return lab;
    }
}
