using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the cluster-wide time zone used for <c>'localtime'</c> and <c>'utc'</c>.</summary>
public class TimeZoneTests : BothModesTests
{
    private static readonly NodeId Node = new(1);

    /// <summary>
    /// The expected values come from plain SQLite 3.53.4 on glibc with TZ set to the zone: <c>SELECT datetime(X,
    /// 'localtime'), datetime(X, 'utc')</c>. They cover hours that a transition skips or repeats, rules that have since
    /// changed, and years that SQLite maps to other years.
    /// </summary>
    [Theory]
    [InlineData("Europe/Berlin", "2026-01-15 12:00:00", "2026-01-15 13:00:00", "2026-01-15 11:00:00")]
    [InlineData("Europe/Berlin", "2026-07-15 12:00:00", "2026-07-15 14:00:00", "2026-07-15 10:00:00")]
    [InlineData("Europe/Berlin", "2026-03-29 00:59:59", "2026-03-29 01:59:59", "2026-03-28 23:59:59")]
    [InlineData("Europe/Berlin", "2026-03-29 01:00:00", "2026-03-29 03:00:00", "2026-03-29 00:00:00")]
    [InlineData("Europe/Berlin", "2026-03-29 02:30:00", "2026-03-29 04:30:00", "2026-03-29 00:30:00")]
    [InlineData("Europe/Berlin", "2026-10-25 00:59:59", "2026-10-25 02:59:59", "2026-10-24 22:59:59")]
    [InlineData("Europe/Berlin", "2026-10-25 01:00:00", "2026-10-25 02:00:00", "2026-10-24 23:00:00")]
    [InlineData("Europe/Berlin", "2026-10-25 02:30:00", "2026-10-25 03:30:00", "2026-10-25 01:30:00")]
    [InlineData("Europe/Berlin", "1979-07-01 12:00:00", "1979-07-01 13:00:00", "1979-07-01 11:00:00")]
    [InlineData("Europe/Berlin", "1980-07-01 12:00:00", "1980-07-01 14:00:00", "1980-07-01 10:00:00")]
    [InlineData("Europe/Berlin", "1960-07-01 12:00:00", "1960-07-01 14:00:00", "1960-07-01 10:00:00")]
    [InlineData("Europe/Berlin", "2045-07-01 12:00:00", "2045-07-01 14:00:00", "2045-07-01 10:00:00")]
    [InlineData("America/New_York", "2026-03-08 07:00:00", "2026-03-08 03:00:00", "2026-03-08 11:00:00")]
    [InlineData("America/New_York", "2026-03-08 02:30:00", "2026-03-07 21:30:00", "2026-03-08 07:30:00")]
    [InlineData("America/New_York", "2026-11-01 01:30:00", "2026-10-31 21:30:00", "2026-11-01 05:30:00")]
    [InlineData("America/New_York", "2006-03-20 12:00:00", "2006-03-20 07:00:00", "2006-03-20 17:00:00")]
    [InlineData("America/New_York", "2045-12-31 23:59:59", "2045-12-31 18:59:59", "2046-01-01 04:59:59")]
    [InlineData("Asia/Kolkata", "2026-07-15 12:00:00", "2026-07-15 17:30:00", "2026-07-15 06:30:00")]
    [InlineData("Australia/Lord_Howe", "2026-01-15 12:00:00", "2026-01-15 23:00:00", "2026-01-15 01:00:00")]
    [InlineData("Australia/Lord_Howe", "2026-07-15 12:00:00", "2026-07-15 22:30:00", "2026-07-15 01:30:00")]
    [InlineData("Australia/Lord_Howe", "2026-04-04 15:00:00", "2026-04-05 01:30:00", "2026-04-04 04:00:00")]
    [InlineData("Australia/Lord_Howe", "2026-04-05 01:45:00", "2026-04-05 12:15:00", "2026-04-04 15:15:00")]
    [InlineData("Australia/Lord_Howe", "2026-10-04 02:15:00", "2026-10-04 13:15:00", "2026-10-03 15:15:00")]
    [InlineData("America/Sao_Paulo", "2018-12-15 12:00:00", "2018-12-15 10:00:00", "2018-12-15 14:00:00")]
    [InlineData("America/Sao_Paulo", "2026-12-15 12:00:00", "2026-12-15 09:00:00", "2026-12-15 15:00:00")]
    [InlineData("Pacific/Auckland", "2026-01-15 12:00:00", "2026-01-16 01:00:00", "2026-01-14 23:00:00")]
    [InlineData("Pacific/Auckland", "2026-07-15 12:00:00", "2026-07-16 00:00:00", "2026-07-15 00:00:00")]
    public async Task Local_time_matches_sqlite_in_that_time_zone(string zone, string time, string local, string utc)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await SetAsync(database, zone);
        string sql = $"SELECT datetime('{time}', 'localtime'), datetime('{time}', 'utc')";

        Assert.Equal($"'{local}'|'{utc}'", await database.RowsAsync(sql));
        Assert.Equal($"'{local}'|'{utc}'", TestDatabase.Text(await database.ExecuteAsync(sql)));
    }

    [Fact]
    public async Task LocalTimeIsTheSameWhereverSqlAsksForItAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await SetAsync(database, "Asia/Kolkata");
        await database.ExecuteAsync(
            """
            CREATE TABLE t(
              id INTEGER PRIMARY KEY, at DEFAULT (datetime('now', 'localtime')), noted, utc DEFAULT (datetime('now')));
            CREATE TRIGGER r AFTER INSERT ON t BEGIN
              UPDATE t SET noted=strftime('%Y-%m-%d %H:%M:%S', 'now', 'localtime') WHERE id=new.id;
            END;
            CREATE VIEW v AS SELECT
              datetime(utc, 'localtime') AS at,
              date(utc, 'localtime') || ' ' || time(utc, 'localtime') AS parts,
              datetime(julianday(utc, 'localtime')) AS day
            FROM t;
            """
        );

        await database.ExecuteAsync("INSERT INTO t(id) VALUES (1)");

        string at = $"'{TestDatabase.TimeOf(database.Index).AddMinutes(330):yyyy-MM-dd HH:mm:ss}'";
        Assert.Equal($"{at}|{at}", await database.RowsAsync("SELECT at, noted FROM t"));
        Assert.Equal($"{at}|{at}|{at}", await database.RowsAsync("SELECT * FROM v"));
        SqlAnswer indexed = await database.ExecuteAsync(
            "CREATE INDEX i ON t(datetime(utc, 'localtime')); INSERT INTO t(id) VALUES (2)"
        );
        Assert.Contains("non-deterministic", TestDatabase.Text(indexed), StringComparison.Ordinal);
    }

    /// <summary>
    /// The time zone is part of the state, so it survives restarts and snapshots. Stored values do not change.
    /// </summary>
    [Fact]
    public async Task A_time_zone_change_takes_effect_at_its_entry()
    {
        const string Noon = "SELECT time('2026-07-01 12:00', 'localtime')";
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await using TestDatabase other = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        byte[] utc = await database.ImageAsync();
        Assert.Equal("UTC", database.Machine.TimeZone?.Name);

        await database.ApplyCommandsAsync(SqlWire.Encode(SqlTimeZone.Find("Europe/Berlin")));
        Assert.False(database.Machine.TryLeaveOpen());
        Assert.Equal("'12:00:00'", await database.RowsAsync(Noon));
        await database.CommitAsync();
        Assert.Equal("'14:00:00'", await database.RowsAsync(Noon));
        await database.ExecuteAsync($"INSERT INTO t {Noon}");
        await database.ReopenAsync();
        Assert.Equal("'14:00:00'", TestDatabase.Text(await database.ExecuteAsync(Noon)));
        await SetAsync(database, "America/New_York");
        Assert.Equal("'14:00:00'|'08:00:00'", await database.RowsAsync($"SELECT a, ({Noon}) FROM t"));

        await other.RestoreAsync(await database.ImageAsync(), database.Index);
        Assert.Equal("America/New_York", other.Machine.TimeZone?.Name);
        Assert.Equal("'08:00:00'", TestDatabase.Text(await other.ExecuteAsync(Noon)));
        Assert.Equal("'08:00:00'", await other.RowsAsync(Noon));
        await other.RestoreAsync(utc, database.Index);
        Assert.Equal("'12:00:00'", await other.RowsAsync(Noon));
    }

    [Fact]
    public async Task A_node_proposes_its_time_zone_only_if_the_cluster_has_none()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                TimeZone = SqlTimeZone.Find("Europe/Berlin"),
            }
        );
        await database.ApplyCommandsAsync(database.Machine.TimeZoneProposal);
        await database.CommitAsync();
        Assert.Equal("Europe/Berlin", database.Machine.TimeZone?.Name);
        Assert.Null(database.Machine.TimeZoneProposal);

        await database.ApplyCommandsAsync(SqlCommandCodec.Encode(SqlTimeZone.Find("Asia/Tokyo"), isFirst: true));
        await database.CommitAsync();

        Assert.Equal("Europe/Berlin", database.Machine.TimeZone?.Name);
        await SetAsync(database, "UTC");
        await database.ReopenAsync();
        Assert.Null(database.Machine.TimeZoneProposal);
        Assert.Equal("UTC", database.Machine.TimeZone?.Name);
    }

    /// <summary>
    /// While a member runs the first release, all nodes reject the command as that release does, and none proposes it.
    /// </summary>
    [Fact]
    public async Task TheFirstSetOfRulesHasNoTimeZoneAsync()
    {
        SqlTimeZone berlin = SqlTimeZone.Find("Europe/Berlin");
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Rules = RuleSets.First,
                TimeZone = berlin,
            }
        );
        Assert.Null(database.Machine.TimeZone);
        Assert.Null(database.Machine.TimeZoneProposal);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(SqlWire.Encode(berlin));
        SqlFailure? refusal = SqlWire.DecodeAnswer(answers[0]).Refusal;
        Assert.Equal("Expected a command of a kind from 1 to 11, found kind 15.", refusal?.Message);
        await database.CommitAsync();

        var newest = FingerprintProbe.Of(SqliteLibrary.Load(null), foreignKeys: true, Newest);
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(Node, newest));
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, newest))).Refusal);

        Assert.Equal("UTC", database.Machine.TimeZone?.Name);
        Assert.NotNull(database.Machine.TimeZoneProposal);
        await SetAsync(database, "Europe/Berlin");
        Assert.Equal("'14:00:00'", await database.RowsAsync("SELECT time('2026-07-01 12:00', 'localtime')"));
    }

    /// <summary>The rules are the current ones from the footers of the tzdata files.</summary>
    [Theory]
    [InlineData("Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3")]
    [InlineData("America/New_York", "EST5EDT,M3.2.0,M11.1.0")]
    [InlineData("Australia/Lord_Howe", "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0")]
    [InlineData("Pacific/Auckland", "NZST-12NZDT,M9.5.0,M4.1.0/3")]
    [InlineData("Europe/Dublin", "IST-1GMT0,M10.5.0,M3.5.0/1")]
    [InlineData("Asia/Jerusalem", "IST-2IDT,M3.4.4/26,M10.5.0")]
    [InlineData("America/Nuuk", "<-02>2<-01>,M3.5.0/-1,M10.5.0/0")]
    [InlineData("Asia/Kolkata", "IST-5:30")]
    [InlineData("Asia/Kolkata", "+05:30")]
    [InlineData("Asia/Kolkata", "asia/kolkata")]
    [InlineData("America/Argentina/Buenos_Aires", "-03:00")]
    [InlineData("Etc/GMT+3", "AAA4BBB,0/0,J365/25")]
    public void ARuleIsReadAsTheTimeZoneDataHasIt(string name, string rule) =>
        Assert.Equal(ChangesSince2025(SqlTimeZone.Find(name)), ChangesSince2025(SqlTimeZone.Find(rule)));

    /// <summary>A time zone must mean the same, whichever machine sets it.</summary>
    [Theory]
    [InlineData("Europe/Berlin")]
    [InlineData("America/New_York")]
    [InlineData("Australia/Lord_Howe")]
    [InlineData("Asia/Kolkata")]
    public void The_bundled_data_gives_the_same_table_as_the_system(string name) =>
        Assert.Equal(SqlTimeZone.Find(name).ToText(), BundledTimeZones.Find(name.ToUpperInvariant())?.ToText());

    [Theory]
    [InlineData("Berlin", "unknown time zone 'Berlin'; did you mean Europe/Berlin?")]
    [InlineData("new york", "did you mean America/New_York?")]
    [InlineData("Mars", "expected a name such as Europe/Berlin, a UTC offset such as +05:30, or a POSIX TZ rule")]
    [InlineData("", "unknown time zone ''")]
    [InlineData("Europe", "unknown time zone 'Europe'")]
    [InlineData("../../../etc/passwd", "unknown time zone")]
    [InlineData("+5", "expected an abbreviation of at least three letters, such as CET, or <+03>, found '+5'")]
    [InlineData("+25:00", "expected an abbreviation")]
    [InlineData("CET-1CEST", "such as ,M3.5.0 for the last Sunday of March, found the end")]
    [InlineData("CET-1CEST,M3.5.0", "expected the end of daylight saving time")]
    [InlineData("CET-1CEST,M13.5.0,M10.5.0", "for the last Sunday of March, found 'M13.5.0,M10.5.0'")]
    [InlineData("CET-1CEST,M3.5.0/200,M10.5.0", "expected a time of day, such as /3, found '200,M10.5.0'")]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3x", "expected the end of the rule, found 'x'")]
    [InlineData("<+03-3", "expected an abbreviation")]
    [InlineData("CET-25", "expected the offset in hours west of UTC")]
    public void An_invalid_time_zone_is_rejected_with_an_explanation(string text, string why)
    {
        ArgumentException refused = Assert.Throws<ArgumentException>(() => SqlTimeZone.Find(text));
        Assert.Contains(why, refused.Message, StringComparison.Ordinal);
    }

    /// <summary>Any client can send any bytes.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("X")]
    [InlineData("X ")]
    [InlineData("X 90001")]
    [InlineData("X 0 5:0 5:1")]
    [InlineData("X 0 -5:0")]
    [InlineData("X 0 2147483648:0")]
    [InlineData("X 0 5:-2147483648")]
    [InlineData("X 0 5")]
    [InlineData("Ü 0")]
    public void A_malformed_transition_table_is_rejected(string text) =>
        Assert.Throws<SqlFormatException>(() => SqlTimeZone.Parse(text));

    [Fact]
    public void ATableIsReadAsItWasWritten()
    {
        string text = SqlTimeZone.Find("Europe/Berlin").ToText();
        Assert.StartsWith("Europe/Berlin 3600 323830800:7200 338950800:3600 ", text, StringComparison.Ordinal);
        Assert.Equal(text, SqlTimeZone.Parse(text).ToText());
    }

    private static string ChangesSince2025(SqlTimeZone zone)
    {
        var since = new DateTimeOffset(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);
        IEnumerable<string> changes = zone.ToText()
            .Split(' ')
            .Skip(2)
            .Where(change =>
                long.Parse(change.Split(':')[0], CultureInfo.InvariantCulture) > since.ToUnixTimeSeconds()
            );
        return $"{zone.OffsetAt(since)} {string.Join(' ', changes)}";
    }

    private static async Task SetAsync(TestDatabase database, string zone)
    {
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(SqlWire.Encode(SqlTimeZone.Find(zone)));
        Assert.Null(SqlWire.DecodeAnswer(answers[0]).Refusal);
        await database.CommitAsync();
    }
}
