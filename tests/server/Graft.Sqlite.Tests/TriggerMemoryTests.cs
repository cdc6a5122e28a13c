namespace Graft.Sqlite.Tests;

/// <summary>The bound on a statement's memory includes every frame of its triggers.</summary>
/// <remarks>
/// A long parameter raises the limit on values, from which the depth limit follows. The triggers only handle short
/// values, so the tests don't need the memory that the limit protects.
/// </remarks>
public sealed class TriggerMemoryTests
{
    private const string Countdown =
        "CREATE TABLE n(a); CREATE TRIGGER again AFTER INSERT ON n WHEN new.a"
        + " BEGIN INSERT INTO n VALUES (new.a - 1); END";

    private const string Limited = "could need more memory";

    private static readonly SqlValue Long = SqlValue.FromBlob(new byte[1_000_000]);

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public async Task Long_values_lower_the_depth_of_recursion_from_rule_set_4(int rules, bool isLimited)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[rules - 1],
            }
        );
        await database.ExecuteAsync(Countdown);
        const string Insert = "PRAGMA recursive_triggers=ON; INSERT INTO n SELECT 900 WHERE length(?)";

        string deep = TestDatabase.Text(await database.ExecuteAsync(Insert, Long));

        Assert.Equal(isLimited, deep.Contains(Limited, StringComparison.Ordinal));
        Assert.Equal(isLimited ? "0" : "901", await database.RowsAsync("SELECT count(*) FROM n"));
        Assert.Null((await database.ExecuteAsync(Insert, SqlValue.FromInteger(1))).FirstFailure);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_cascade_that_fires_a_trigger_at_every_level_is_limited()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            """"
            CREATE TABLE "a""b"(id INTEGER PRIMARY KEY, parent INTEGER REFERENCES "a""b" ON DELETE CASCADE);
            CREATE INDEX parents ON "a""b"(parent);
            CREATE TRIGGER gone BEFORE DELETE ON "a""b" BEGIN SELECT old.id; END;
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 900)
            INSERT INTO "a""b" SELECT i, nullif(i - 1, 0) FROM n
            """"
        );
        const string Delete = "DELETE FROM main.`a\"b` WHERE id=1 AND length(?)";

        SqlAnswer limited = await database.ExecuteAsync(Delete, Long);

        Assert.Contains(Limited, TestDatabase.Text(limited), StringComparison.Ordinal);

        Assert.Null((await database.ExecuteAsync(Delete, SqlValue.FromInteger(1))).FirstFailure);
    }

    [Fact]
    public async Task Triggers_that_fan_out_without_recursion_are_limited()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        const int Levels = 10;
        await database.ExecuteAsync(
            string.Concat(Enumerable.Range(0, Levels + 1).Select(static i => $"CREATE TABLE t{i}(a);"))
                + string.Concat(
                    Enumerable
                        .Range(0, Levels)
                        .Select(static i =>
                            $"CREATE TRIGGER g{i} AFTER INSERT ON t{i} BEGIN"
                            + $" INSERT INTO t{i + 1} VALUES (1); REPLACE INTO t{i + 1} VALUES (2); END;"
                        )
                )
        );
        const string Insert = "INSERT INTO t0 VALUES (length(?))";

        SqlAnswer limited = await database.ExecuteAsync(Insert, Long);

        Assert.Contains(Limited, TestDatabase.Text(limited), StringComparison.Ordinal);

        Assert.Null((await database.ExecuteAsync(Insert, SqlValue.FromInteger(1))).FirstFailure);
        Assert.Equal("1024", await database.RowsAsync($"SELECT count(*) FROM t{Levels}"));
    }

    [Fact]
    public async Task A_short_statement_may_recurse_deeply_through_triggers_that_could_fan_out()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            $"{Countdown}; CREATE TRIGGER up AFTER INSERT ON n WHEN new.a<0 BEGIN INSERT INTO n VALUES (0); END"
        );

        SqlAnswer answer = await database.ExecuteAsync("PRAGMA recursive_triggers=ON; INSERT INTO n VALUES (900)");

        Assert.Null(answer.FirstFailure);
    }

    [Fact]
    public async Task A_deep_cascade_may_maintain_a_full_text_index()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            """
            CREATE TABLE comment(
                id INTEGER PRIMARY KEY,
                parent INTEGER REFERENCES comment ON DELETE CASCADE,
                thread INTEGER REFERENCES comment ON DELETE CASCADE);
            CREATE VIRTUAL TABLE search USING fts5(body);
            CREATE TRIGGER Gone AFTER DELETE ON comment BEGIN DELETE FROM search WHERE rowid=old.id; END;
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 200)
            INSERT INTO comment SELECT i, nullif(i - 1, 0), NULL FROM n
            """
        );

        SqlAnswer answer = await database.ExecuteAsync("DELETE FROM comment WHERE id=1");

        Assert.Null(answer.FirstFailure);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM comment"));
    }

    [Fact]
    public async Task Recursion_that_touches_a_virtual_table_is_limited()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"{Countdown}; CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('a')");
        const string Insert = "PRAGMA recursive_triggers=ON; INSERT INTO n SELECT 900 FROM f WHERE length(?)";

        SqlAnswer limited = await database.ExecuteAsync(Insert, Long);

        Assert.Contains(Limited, TestDatabase.Text(limited), StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync(Insert, SqlValue.FromInteger(1))).FirstFailure);
    }

    [Fact]
    public async Task Ordinary_triggers_work_with_long_values()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            """
            CREATE TABLE doc(id INTEGER PRIMARY KEY, body, version, parent REFERENCES doc ON UPDATE CASCADE);
            CREATE TABLE history(id);
            CREATE TRIGGER bump AFTER UPDATE ON doc BEGIN UPDATE doc SET version=version+1 WHERE id=new.id; END;
            CREATE TRIGGER note AFTER UPDATE ON doc BEGIN INSERT INTO history VALUES (new.id); END;
            INSERT INTO doc VALUES (1, '', 0, NULL)
            """
        );

        SqlAnswer answer = await database.ExecuteAsync("UPDATE doc SET body=?", SqlValue.FromBlob(new byte[5_000_000]));

        Assert.Null(answer.FirstFailure);
        Assert.Equal("5000000|1", await database.RowsAsync("SELECT length(body), version FROM doc"));
    }
}
