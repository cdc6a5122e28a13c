namespace Graft.Sqlite.Tests;

public sealed class EffectsOnlyCommandsTests
{
    [Fact]
    public void A_malformed_command_is_reported_as_malformed_rather_than_as_unsupported()
    {
        SqlCommandKind[] kinds =
        [
            SqlCommandKind.Switch,
            SqlCommandKind.ChangeRetention,
            SqlCommandKind.Webhooks,
            SqlCommandKind.Setting,
            SqlCommandKind.Database,
        ];
        byte[] truncated = [0xFF];

        Assert.All(kinds, kind =>
            Assert.Throws<SqlFormatException>(() => EffectsOnlyCommands.WhyNot(kind, truncated, RuleSets.Newest))
        );
        Assert.Equal(
            ChangeErrors.NeedsEffects,
            EffectsOnlyCommands.WhyNot(SqlCommandKind.ChangeRetention, default, RuleSets.Newest)
        );
        Assert.Null(EffectsOnlyCommands.WhyNot(SqlCommandKind.Statements, truncated, RuleSets.Newest));
    }
}
