namespace Graft.Sqlite.Tests;

public sealed class SettingCommandsTests
{
    private static byte[] Cascade => OpenBatch.BodyOf(SqlWire.EncodeDropTableCascade(isOn: true));

    private static byte[] Zone => OpenBatch.BodyOf(SqlCommandCodec.Encode(SqlTimeZone.Utc, isFirst: false));

    [Fact]
    public void A_setting_takes_effect_only_when_it_is_published()
    {
        using var batch = new OpenBatch();
        var settings = new SettingCommands(batch.Session, batch.Entries, new AccountStore());
        Assert.Null(settings.ChangeDropTableCascade(Cascade));
        Assert.Equal((true, false), (settings.HasPending, batch.Session.DropTableCascade));

        batch.Session.Commit();
        settings.Publish();

        Assert.Equal((false, true), (settings.HasPending, batch.Session.DropTableCascade));
    }

    [Fact]
    public void Discarded_settings_are_never_published()
    {
        using var batch = new OpenBatch();
        var settings = new SettingCommands(batch.Session, batch.Entries, new AccountStore());
        Assert.Null(settings.ChangeDropTableCascade(Cascade));
        Assert.Null(settings.ChangeTimeZone(Zone));

        settings.Discard();
        settings.Publish();

        Assert.False(batch.Session.DropTableCascade);
        Assert.Null(batch.Session.AgreedTimeZone);
    }
}
