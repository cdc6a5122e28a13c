namespace Graft.Sqlite.Tests;

/// <summary>Tests that a pragma or a cluster setting is available only from its first rule set on.</summary>
public sealed class RuleSetAdditionTests
{
    [Fact]
    public void A_released_rule_set_gets_no_new_pragma_or_setting()
    {
        // The names of these sets don't list their additions.
        string[] early = ["", "legacy_alter_table writable_schema", "recursive_triggers", ""];
        SqliteLibrary library = SqliteLibrary.Load(null);

        Assert.Equal(early, RuleSets.All.Take(early.Length).Select(static rules => rules.Additions));
        Assert.All(RuleSets.All.Skip(early.Length), rules =>
            Assert.Matches($"Additions = {rules.Additions}(,| }})", rules.NameFor(library))
        );
    }

    [Theory]
    [InlineData(3, 2, false, false)]
    [InlineData(3, 3, false, true)]
    [InlineData(5, 4, true, false)]
    [InlineData(5, 5, true, true)]
    [InlineData(5, 5, false, false)]
    [InlineData(null, 5, true, false)]
    public void A_pragma_requires_its_rule_set_and_a_new_one_also_requires_effects(
        int? first,
        int ruleSet,
        bool replicatesEffects,
        bool canSwitch
    ) =>
        Assert.Equal(
            canSwitch,
            new PragmaDefinition("p", PragmaFlags.None, first).CanSwitch(ruleSet, replicatesEffects)
        );

    [Fact]
    public void A_setting_is_unknown_before_its_rule_set()
    {
        byte[] body = ClusterSetting.WriteLock.EncodeCommand(TimeSpan.Zero)[2..];

        Assert.Same(ClusterSetting.WriteLock, ClusterSetting.ReadCommand(body, ruleSet: 5).Setting);
        Assert.Throws<SqlFormatException>(() => ClusterSetting.ReadCommand(body, ruleSet: 4));
    }

    [Fact]
    public void A_cluster_reports_exactly_the_settings_of_its_rule_set()
    {
        var stored = ClusterSettings.Parse("write-lock=7 unknown=1");

        Assert.Equal("write-lock=7", stored.ToText());
        Assert.Empty(stored.ForRuleSet(4).Present);
        Assert.StartsWith("write-time-limit=0 write-lock=7", stored.ForRuleSet(5).ToText(), StringComparison.Ordinal);
    }
}
