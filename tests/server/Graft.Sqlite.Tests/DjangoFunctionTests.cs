namespace Graft.Sqlite.Tests;

/// <summary>The Python driver's <c>test_django.py</c> compares many more calls with Django's own functions.</summary>
[Trait("Tier", "All")]
public sealed class DjangoFunctionTests
{
    private const string LocalDate = "django_datetime_cast_date(at, 'Asia/Tokyo', 'UTC')";

    private const string Schema =
        $"CREATE TABLE e(at CHECK (django_date_extract('year', at) > 2000), day AS ({LocalDate}) STORED);"
        + $"CREATE UNIQUE INDEX daily ON e({LocalDate}); INSERT INTO e VALUES ('2026-01-01 15:00:00')";

    // The results are those of Django 6.0 on SQLite. Indexes store them, so they must never change.
    private static readonly (string Call, string Result)[] LikeDjango =
    [
        ("django_date_extract('week', '2021-01-03')", "53"),
        ("django_date_extract('iso_year', '2021-01-03')", "2020"),
        ("django_date_extract('week_day', '2021-01-03')", "1"),
        ("django_date_extract('year', '2021-02-30')", "NULL"),
        ("django_datetime_extract('hour', '2026-07-01 23:30:00', 'Europe/Berlin', 'UTC')", "1"),
        ("django_datetime_extract('day', '2026-07-01 23:30:00', 'UTC+05:30', 'UTC')", "2"),
        ("django_time_extract('second', '01:02:03.9')", "3"),
        ("django_date_trunc('week', '2021-01-03', NULL, NULL)", "'2020-12-28'"),
        ("django_datetime_trunc('quarter', '2026-06-30 22:00:00', 'Europe/Berlin', 'UTC')", "'2026-07-01 00:00:00'"),
        ("django_time_trunc('minute', '01:02:03', NULL, NULL)", "'01:02:00'"),
        ("django_datetime_cast_date('2100-07-01 03:59:59', 'America/New_York', 'UTC')", "'2100-06-30'"),
        ("django_datetime_cast_time('1890-01-01 00:00:00.5', 'Europe/Berlin', 'UTC')", "'00:53:28.500000'"),
        ("django_datetime_cast_time('2026-03-29 02:30:00', 'UTC', 'Europe/Berlin')", "'01:30:00'"),
        ("django_datetime_cast_time('2026-10-25 02:30:00', 'UTC', 'Europe/Berlin')", "'00:30:00'"),
        ("django_time_diff('00:00:01.5', '00:00:03')", "-1500000"),
        ("django_timestamp_diff('2024-03-01', '2024-02-28')", "172800000000"),
        ("django_format_dtdelta('+', '2024-02-28 23:59:59', 1000001)", "'2024-02-29 00:00:00.000001'"),
        ("django_format_dtdelta('-', '2024-03-01', 1)", "'2024-03-01'"),
        ("django_format_dtdelta('-', 0, 1)", "'-1 day, 23:59:59.999999'"),
        ("django_format_dtdelta('/', 3, 2)", "1.5"),
        ("graft_lpad('é', 4, 'a😀')", "'a😀aé'"),
        ("graft_rpad('héllo', 2, 'x')", "'hé'"),
        ("graft_repeat('ab', 3)", "'ababab'"),
        ("graft_repeat(NULL, 3)", "NULL"),
        ("graft_reverse('aé😀')", "'😀éa'"),
        ("graft_md5('')", "'d41d8cd98f00b204e9800998ecf8427e'"),
        ("graft_sha224(graft_repeat('a', 120))", "'66924e30a9929327e7a6cf03747397226ed2efc180ebe3dea7132a79'"),
        ("graft_bitxor(12, -10)", "-6"),
        ("graft_var_samp(value) FROM json_each('[1e15, 1000000000000000.5, 1000000000000002]')", "1.0833333333333333"),
        ("graft_stddev_pop(value) FROM json_each('[0.1, 2, -30]')", "14.657648742778177"),
    ];

    // Django fails on these calls, lacks the function, or takes the end of the zone's name for an offset in hours.
    private static readonly (string Call, string Result)[] Others =
    [
        ("graft_var_pop(value) FROM json_each('[1, null, 2]')", "0.25"),
        ("graft_var_samp(1), graft_bit_or(NULL)", "NULL|NULL"),
        ("graft_bit_and(value), graft_bit_or(value), graft_bit_xor(value) FROM json_each('[3, 6]')", "2|7|5"),
        ("django_datetime_cast_time('2026-01-01 12:00:00', 'Etc/GMT+10', 'UTC')", "'02:00:00'"),
        ("django_datetime_cast_time('2026-01-01 12:00:00', '+0530', 'UTC')", "'17:30:00'"),
    ];

    [Fact]
    public async Task Queries_and_writes_return_the_expected_results()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        foreach ((string call, string result) in LikeDjango.Concat(Others))
        {
            Assert.Equal((call, result), (call, await database.RowsAsync($"SELECT {call}")));
            Assert.Equal((call, result), (call, TestDatabase.Text(await database.ExecuteAsync($"SELECT {call}"))));
        }
    }

    [Fact]
    public void The_time_zone_data_is_that_of_rule_set_8() =>
        Assert.Equal(DjangoTimeZones.DataVersion, NodaTime.TimeZones.TzdbDateTimeZoneSource.Default.TzdbVersion);

    [Theory]
    [InlineData(
        "django_datetime_cast_date('2026-01-01 00:00:00', 'Mars/Base', 'UTC')",
        "unknown time zone 'Mars/Base'"
    )]
    [InlineData("django_datetime_cast_date('9999-12-31 23:00:00', 'Asia/Tokyo', 'UTC')", "out of range")]
    [InlineData("django_date_trunc('decade', '2026-01-01', NULL, NULL)", "unsupported lookup type 'decade'")]
    [InlineData("django_format_dtdelta('/', 1, 0)", "division by zero")]
    [InlineData("graft_var_pop(value) FROM json_each('[1, [2]]')", "graft_var_pop: expected a numeric argument")]
    [InlineData("graft_lpad('a', 9223372036854775807, 'é')", "too big")]
    public async Task A_bad_argument_fails_the_statement(string call, string error)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Contains(error, await database.RowsAsync($"SELECT {call}"), StringComparison.Ordinal);
        Assert.StartsWith(
            "error ",
            TestDatabase.Text(await database.ExecuteAsync($"SELECT {call}")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_long_result_counts_against_the_step_budget()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlRequest request = TestDatabase.Request("SELECT length(graft_repeat('ab', 4000000))");

        SqlAnswer[] answers = await database.ExecuteAsync(request with { StepBudget = 500_000 }, request);

        Assert.Contains("budget", TestDatabase.Text(answers[0]), StringComparison.Ordinal);
        Assert.Equal("8000000", TestDatabase.Text(answers[1]));
    }

    [Fact]
    public async Task A_loaded_schema_can_call_the_functions()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Null((await SnapshotTests.LoadAsync(database, LoadedDatabaseTests.Make(Schema))).Refusal);

        await AssertSchemaWorksAsync(database);
    }

    [Fact]
    public async Task The_functions_appear_with_the_upgrade_from_rule_set_7()
    {
        await using TestDatabase database = await TestDatabase.OpenSeventhAsync();
        await database.ReopenAsync(static options => options with { Rules = RuleSets.Eighth });
        Assert.Equal(
            "no such function: graft_md5",
            (await database.ExecuteAsync("SELECT graft_md5('')")).FirstFailure?.Message
        );
        Assert.Equal("error 1: no such function: graft_md5", await database.RowsAsync("SELECT graft_md5('')"));

        Fingerprint next = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Eighth).Fingerprint;
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new Consensus.NodeId(1), next));
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);

        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        await AssertSchemaWorksAsync(database);
    }

    private static async Task AssertSchemaWorksAsync(TestDatabase database)
    {
        SqlAnswer sameDay = await database.ExecuteAsync("INSERT INTO e VALUES ('2026-01-02 14:59:59')");
        SqlAnswer tooEarly = await database.ExecuteAsync("INSERT INTO e VALUES ('1999-01-01 00:00:00')");

        Assert.StartsWith("UNIQUE constraint failed", sameDay.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.StartsWith("CHECK constraint failed", tooEarly.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal("'2026-01-02'", await database.RowsAsync($"SELECT day FROM e WHERE {LocalDate}='2026-01-02'"));
    }
}
