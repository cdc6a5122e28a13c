namespace Graft.Consensus.Tests;

/// <summary>Tests campaigns that wait for the host's permission.</summary>
public sealed class PostponedCampaignTests
{
    private static readonly TimeSpan T = ScriptedCluster.T;

    private readonly ScriptedCluster _lab = new(1, 2, 3);
    private readonly Term _term;
    private bool _isPermitted;

    public PostponedCampaignTests()
    {
        _lab.Elect(1);
        _term = _lab[1].Term;
        _lab[2].Core.HostPermitsCampaign = () => _isPermitted;
        _lab[3].Core.HostPermitsCampaign = () => _isPermitted;
        _lab.Crash(1);
        Assert.False(_lab.RunUntil(() => _lab[2].Role != Role.Follower || _lab[3].Role != Role.Follower, T * 10));
    }

    [Fact]
    public void A_waiting_node_forgets_its_leader_and_keeps_its_term()
    {
        Assert.True(_lab[2].Core.IsCampaignPostponed);
        Assert.Equal((null, _term), (_lab[2].Core.Leader, _lab[2].Term));
    }

    [Fact]
    public void A_resumed_campaign_wins_the_vote_of_a_waiting_node_without_another_timeout()
    {
        Resume(2);

        Assert.True(_lab.RunUntil(() => _lab[2].Role == Role.Leader, T / 2));
        Assert.False(_lab[3].Core.IsCampaignPostponed);
    }

    // The new leader's lease relies on this follower.
    [Fact]
    public void A_permission_that_arrives_after_a_new_leader_starts_no_campaign()
    {
        Resume(2);
        Assert.True(_lab.RunUntil(() => _lab[3].Core.Leader == new NodeId(2), T));

        Resume(3);

        Assert.Equal((Role.Follower, new NodeId(2)), (_lab[3].Role, _lab[3].Core.Leader));
    }

    private void Resume(ulong id)
    {
        _isPermitted = true;
        _lab[id].Core.ResumeCampaign(_lab[id].Clock.Read(_lab.Now));
        _lab.Settle(_lab[id]);
    }
}
