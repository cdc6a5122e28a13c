using Graft.Consensus;

namespace Graft.Sqlite.Tests;

public sealed class EngineBootstrapTests
{
    private readonly EngineBootstrap _bootstrap = new(
        new Engines(new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest), directory: null)
    );

    [Fact]
    public void A_mixed_cluster_starts_with_the_rule_set_of_its_oldest_node()
    {
        Assert.Equal(RuleSets.Newest.Number, _bootstrap.FirstEngine.Rules.Number);

        _bootstrap.MixedCluster = new MixedCluster(Size: 2, Format: 3);

        Assert.Equal(3, _bootstrap.FirstEngine.Rules.Number);
    }

    [Fact]
    public void Removing_a_member_after_all_have_joined_does_not_delay_the_upgrade()
    {
        _bootstrap.MixedCluster = new MixedCluster(Size: 2, Format: 3);

        bool before = _bootstrap.HaveAllJoined(Membership.Of(1));
        bool joined = _bootstrap.HaveAllJoined(Membership.Of(1, 2));
        bool removed = _bootstrap.HaveAllJoined(Membership.Of(1));

        Assert.Equal((false, true, true), (before, joined, removed));
    }
}
