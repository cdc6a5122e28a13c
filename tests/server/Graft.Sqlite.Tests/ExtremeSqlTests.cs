using System.Text;
using Graft.Testing;
using static Graft.Testing.ExtremeText;

namespace Graft.Sqlite.Tests;

/// <summary>Deep, long and extreme SQL gets a result or an error, and never stops the node.</summary>
public sealed class ExtremeSqlTests
{
    internal static readonly string[] Frames =
    [
        "SELECT §",
        "SELECT * FROM §",
        "SELECT * FROM (SELECT a+1 AS a FROM t) WHERE §",
        "WITH §z AS (SELECT 1) SELECT 1",
        "INSERT INTO t VALUES (§)",
        "INSERT INTO t(§) VALUES (1)",
        "UPDATE t SET (a, b) = §",
        "CREATE TABLE g(§)",
        "CREATE VIEW w AS SELECT §",
        "CREATE VIEW w(§) AS SELECT 1",
        "CREATE INDEX i ON t(§)",
        "PRAGMA table_info(§)",
        "CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT §; END",
        "EXPLAIN SELECT * FROM (SELECT §)",
        "ALTER TABLE t ADD COLUMN n AS (§)",
        "CREATE VIRTUAL TABLE f USING fts5(§)",
        "§",
    ];

    internal static readonly string[] Fragments =
    [
        "(§)",
        "(",
        ")",
        "(t, §)",
        "(§ JOIN v ON a) x",
        "(SELECT §)",
        "(SELECT * FROM §)",
        "(SELECT a+a AS a FROM §)",
        "(VALUES (§))",
        "(WITH c AS (SELECT §) SELECT * FROM c, c)",
        "c↑ AS (SELECT a+a a FROM c№),",
        "c№ AS (SELECT * FROM c↑),",
        "c№ AS (c↑ + c↑),",
        "c№ AS (),",
        "a+b UNION SELECT ",
        "a IN v AND ",
        "a+",
        "~",
        "v,",
        "v.",
        "a,",
        "?,",
        "?¤,",
        ":p№,",
        "¤,",
        "sum(a) OVER (),",
        "over ",
        "CASE WHEN a THEN § END",
        "abs(§)",
        "json_extract(§, '$[¤]')",
        "fts5_locale('en', §)",
        "'",
        "\"",
        "/*",
        ";",
        "1; SELECT ",
        "\uFEFF",
        "ü",
        "END;",
    ];

    internal static readonly string[] Atoms =
    [
        "a",
        "t",
        "v",
        "*",
        "¤",
        "",
        "sqlite_master",
        "printf('%.¤c%¤d', 'x', 1)",
        "substr('abc', ¤, ¤)",
        "zeroblob(¤)",
        "x'00'",
        "1 ORDER BY ¤",
    ];

    [Fact]
    [Trait("Tier", "All")]
    public void Generated_statements_have_a_cost_estimate_in_every_rule_set()
    {
        foreach (int seed in Seeds(150))
        {
            var draws = new ExtremeText(seed);
            SqlRules rules = draws.Pick(RuleSets.All);

            // Rule set 3 is frozen, and doesn't limit the time that an estimate takes.
            int countMax = rules.Number == 3 ? 100 : 3_000;
            byte[] sql = Encoding.UTF8.GetBytes(draws.Draw(Frames, Fragments, Atoms, countMax));
            SchemaObject[] schema = [Table("t", "a, b AS (a + a)"), View("v", "SELECT b + b AS a FROM t, t")];

            Exception? thrown = Record.Exception(() =>
            {
                SqlCost cost = Measure(sql, rules, schema);
                Assert.InRange(cost.Work, 0, SqlCost.Max);
                _ = UnmeteredCallDetector.WhyNot(sql, rules, SqlErrors.For(rules), rules.ReadsAsSqlite);
                _ = StatementShape.Of(Encoding.UTF8.GetString(sql, 0, Math.Min(sql.Length, 4096)));
                _ = LocaleCalls.AreColumns(sql);
                _ = InsertText.FindTables(sql);
                _ = SqlStatement.FromUtf8(sql, [new SqlParameter(null, SqlValue.Null)]).Split();
            });

            Assert.True(thrown is null, $"seed {seed}: {thrown}");
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Generated_statements_get_an_answer_as_writes_and_as_queries()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a, b); CREATE VIEW v AS SELECT a FROM t");
        foreach (int seed in Seeds(80))
        {
            string sql = new ExtremeText(seed).Draw(Frames, Fragments, Atoms, countMax: 1_200);

            // The last statement fails, so that each seed finds the same schema.
            Exception? thrown = await Record.ExceptionAsync(async () =>
            {
                SqlStatement[] statements = [new(sql), new("SELECT missing")];
                await database.ExecuteAsync(new SqlRequest(statements) { AllOrNothing = true, StepBudget = 200_000 });
                await database.QueryAsync(sql.Length < 20_000 ? sql : "SELECT 1");
            });

            Assert.True(thrown is null, $"seed {seed}: {thrown}");
        }

        Assert.Equal("1", await database.RowsAsync("SELECT 1"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Generated_regular_expressions_and_json_paths_get_an_answer()
    {
        await using TestDatabase database = await OpenAsync();
        foreach (int seed in Seeds(60))
        {
            var draws = new ExtremeText(seed);
            SqlValue pattern = SqlValue.FromText(
                draws.Draw(
                    ["§", "^§$"],
                    ["(§)", "(?:§)?", "(?=§)", "[a-[§]]", "a|", "(?<¤>§)", "\\¤"],
                    ["a", "a{¤}", ""],
                    300
                )
            );
            SqlValue path = SqlValue.FromText(
                draws.Draw(["$§"], [".a", "[0]", "[#]", "[#-¤]", ".\"", "["], ["", "[¤]"], 40_000)
            );
            SqlValue json = SqlValue.FromText(draws.Draw(["§"], ["[§]", "{\"a\":§}"], ["¤", "{}"], 5_000));
            string function = draws.Pick([
                "json_set(?1, ?2, 1)",
                "jsonb_insert(?1, ?2, 1)",
                "json_extract(?1, '$', ?2)",
                "?1 -> ?2",
                "json_remove(?1, ?2)",
                "json_group_array(json(?1)), ?2",
                "count(*) FROM json_tree(?1, ?2)",
            ]);

            Exception? thrown = await Record.ExceptionAsync(async () =>
            {
                await database.QueryAsync("SELECT 'aaab' REGEXP ?", pattern);
                await database.QueryAsync($"SELECT {function}", json, path);
                await database.ExecuteAsync($"SELECT {function}", json, path);
            });

            Assert.True(thrown is null, $"seed {seed}: {thrown}");
        }
    }

    /// <summary>Rule set 3 is frozen, so these statements must still reach SQLite, which rejects them.</summary>
    [Theory]
    [InlineData("SELECT * FROM §", "(§)", "t")]
    [InlineData("CREATE TABLE g(§)", "c№ AS(c↑),", "z")]
    public void Deep_nesting_needs_no_stack_and_keeps_its_estimate(string frame, string fragment, string inner)
    {
        byte[] sql = Encoding.UTF8.GetBytes(Nest(frame, 1, Nest(fragment, 10_000, inner)));

        SqlCost cost = OnSmallStack(() => Measure(sql, RuleSets.Third));

        Assert.Equal(0, cost.Depth);
        Assert.InRange(cost.Work, 1, SqlRequest.StepBudgetMax);
    }

    [Fact]
    public void A_chain_of_views_with_chains_of_common_tables_does_not_overflow_the_stack()
    {
        string tables = Nest("c№ AS (SELECT * FROM c↑),", 200);
        SchemaObject[] views =
        [
            .. Enumerable
                .Range(0, 30)
                .Select(i => View($"v{i}", $"WITH {tables} c200 AS (SELECT * FROM v{i + 1}) SELECT * FROM c0")),
        ];

        Assert.All(RuleSets.All, rules =>
            Assert.Equal(
                long.MaxValue,
                OnSmallStack(() => new SchemaCosts(views, rules.ReadsAsSqlite, rules.BoundsEstimates).Worst)
            )
        );
    }

    [Fact]
    public async Task Subqueries_along_a_chain_of_views_have_a_limit_that_does_not_depend_on_the_stack()
    {
        SchemaObject[] views =
        [
            .. Enumerable
                .Range(0, 7)
                .Select(i => View($"v{i}", Nest("SELECT * FROM (§)", 800, $"SELECT * FROM v{i + 1}"))),
        ];
        using var worker = new SqliteWorker("test", inline: false);
        (long third, long fourth) = (0, 0);

        await worker.RunAsync(() =>
            (third, fourth) = (
                new SchemaCosts(views, isExact: true).Worst,
                new SchemaCosts(views, isExact: true, isBounded: true).Worst
            )
        );

        Assert.InRange(third, 1, SqlRequest.StepBudgetMax);
        Assert.Equal(long.MaxValue, fourth);
    }

    /// <summary>Each view sorts after the one that it reads, and so is measured with that view's cached cost.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(7, null)]
    [InlineData(8, $"{SqlErrors.SubqueriesTooDeep}. Nothing was applied")]
    public async Task The_limit_on_subqueries_does_not_depend_on_the_names_of_views(int set, string? refusal)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[set - 1],
                Inline = false,
            }
        );
        static string Create(int i) =>
            $"CREATE VIEW v{i} AS {Nest("SELECT 1 FROM (§)", 380, $"SELECT 1 FROM v{i - 1}")};";
        string below = $"CREATE TABLE v10(a); {string.Concat(Enumerable.Range(11, 13).Select(Create))}";
        Assert.Null((await database.ExecuteAsync(below)).Refusal);

        Assert.Equal(refusal, (await database.ExecuteAsync(Create(24))).Refusal?.Message);
    }

    [Fact]
    public void Products_of_token_counts_do_not_overflow()
    {
        byte[] windows = Encoding.UTF8.GetBytes("SELECT " + Nest("over ", 300));
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(windows);
        SqlParameter[] values = [new(null, SqlValue.Null)];

        Assert.Equal(SqlCost.Max, QuadraticCosts.Work(windows, tokens, 0, words: long.MaxValue / 100, isBounded: true));
        Assert.Equal(2, new SqlStatement("SELECT ?2147483647, ?; SELECT 1", values).Split().Count);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_statement_that_makes_the_estimate_quadratic_is_too_expensive()
    {
        byte[] sql = Encoding.UTF8.GetBytes(
            $"WITH c({Nest("a№,", 4_000)}z) AS (SELECT 1) SELECT 1 FROM {Nest("c,", 4_000)}c"
        );

        Assert.Equal(SqlCost.Max, Measure(sql, RuleSets.Fourth).Work);
    }

    [Theory]
    [InlineData("jsonb_group_array")]
    [InlineData("ef_sum")]
    [InlineData("ef_avg")]
    [InlineData("ef_min")]
    [InlineData("ef_max")]
    public void Newer_aggregates_cost_as_much_as_sum_from_rule_set_4(string aggregate)
    {
        static long Work(string name, SqlRules rules) =>
            Measure(Encoding.UTF8.GetBytes($"SELECT {Nest($"{name}(a+№),", 1_000)}1"), rules).Work;

        // The length of a name also has a cost.
        static long Surcharge(string name, SqlRules rules) => Work(name, rules) - Work(new('z', name.Length), rules);

        Assert.True(Surcharge("sum", RuleSets.Fourth) > 0);
        Assert.Equal(Surcharge("sum", RuleSets.Fourth), Surcharge(aggregate, RuleSets.Fourth));
        Assert.Equal(0, Surcharge(aggregate, RuleSets.Third));
    }

    [Fact]
    public void A_view_with_a_non_ascii_name_costs_the_same_in_any_case()
    {
        SchemaObject[] schema = [View("üa", $"SELECT {Nest("1,", 100)}1")];
        long Work(string name, SqlRules rules) =>
            Measure(Encoding.UTF8.GetBytes($"SELECT * FROM {name}"), rules, schema).Work;

        Assert.Equal(Work("üa", RuleSets.Fourth), Work("üA", RuleSets.Fourth));
        Assert.True(Work("üA", RuleSets.Third) < Work("üa", RuleSets.Third));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(3, null)]
    [InlineData(4, SqlErrors.GeneratedColumnsTooDeep)]
    public async Task A_long_chain_of_generated_columns_is_rejected_from_rule_set_4(int set, string? refusal)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[set - 1],
                Inline = false,
            }
        );

        SqlAnswer answer = await database.ExecuteAsync(
            $"CREATE TABLE g({Nest($"c№ AS (c↑{Nest("+1", 450)}),", 12)} c12)"
        );

        Assert.Equal(refusal, answer.Refusal?.Message);
    }

    internal static SchemaObject View(string name, string select) => Made("view", name, $"AS {select}");

    internal static SchemaObject Table(string name, string columns) => Made("table", name, $"({columns})");

    private static Task<TestDatabase> OpenAsync() =>
        TestDatabase.OpenAsync(static options => options with { Inline = false });

    private static SchemaObject Made(string type, string name, string rest) =>
        new(
            Encoding.UTF8.GetBytes(type),
            Encoding.UTF8.GetBytes(name),
            Encoding.UTF8.GetBytes(name),
            Encoding.UTF8.GetBytes($"CREATE {type} {name} {rest}"),
            RootPage: 0
        );

    private static SqlCost Measure(byte[] sql, SqlRules rules, params SchemaObject[] schema) =>
        new SqlMeasure(rules.ReadsAsSqlite).All(
            sql,
            new SchemaCosts(schema, rules.ReadsAsSqlite, rules.BoundsEstimates)
        );

    // A small stack overflows with an input that is quick to generate.
    private static T OnSmallStack<T>(Func<T> work)
    {
        T result = default!;
        Exception? thrown = null;
        var thread = new Thread(() => thrown = Record.Exception(() => result = work()), maxStackSize: 256 * 1024);
        thread.Start();
        thread.Join();
        Assert.Null(thrown);
        return result;
    }
}
