using System.Globalization;

namespace Graft.Sqlite.Tests;

/// <summary>Tests regular expressions and the exact decimal functions of EF Core's SQLite provider.</summary>
public sealed class DecimalFunctionTests
{
    /// <summary>The results of these expressions are part of the rule set.</summary>
    internal static readonly string[] Expressions =
    [
        "ef_add('0.1', '0.2')",
        "ef_add(1, 2.5)",
        "ef_add(1e20, '1E-3')",
        "ef_add(' 1,234.50 ', '-0.5')",
        "ef_add('79228162514264337593543950335', 1)",
        "ef_add('1.x', 1)",
        "ef_add('1e99', 1)",
        "ef_add(NULL, 1)",
        "ef_multiply('1.10', '1.10')",
        "ef_multiply('0.0000000000000000000000000001', '0.5')",
        "ef_divide(1, 3)",
        "ef_divide(2, 3)",
        "ef_divide(1, '0.00')",
        "ef_mod('-7.5', 2)",
        "ef_mod(1, 0)",
        "ef_negate('1.50')",
        "ef_negate(0)",
        "ef_compare('1.0', 1)",
        "ef_compare('10', '9')",
        "ef_compare(NULL, 9)",
        "ef_sum(value) FROM json_each('[0.1, 0.2, null, \"0.30\"]')",
        "ef_avg(value) FROM json_each('[1, 2, null, \"2\"]')",
        "ef_min(value), ef_max(value) FROM json_each('[\"9\", \"10\", \"-1.00\", null]')",
        "ef_sum(1), ef_avg(1), ef_min(1), ef_max(1) WHERE 0",
        "ef_sum(value) FROM json_each('[\"79228162514264337593543950335\", 1]')",
        "group_concat(value, ' ') FROM (SELECT value FROM json_each('[\"10\",\"9\",\"x\",\"9.0\",\"a\",\"-1\"]')"
            + " ORDER BY value COLLATE EF_DECIMAL)",
        "'1.0'='1' COLLATE EF_DECIMAL",
        "ef_add(hex(zeroblob(4000)), 1)",
    ];

    /// <summary>The provider computes with System.Decimal, and the results use its string format.</summary>
    [Fact]
    public async Task Results_are_those_of_decimals()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        decimal[] values = [0m, 1m, -1m, 0.1m, 123.4500m, 1m / 3, -0.0001m, 7e13m];
        foreach (decimal left in values)
        {
            foreach (decimal right in values)
            {
                string arguments = Number($"('{left}', '{right}')");
                string expected = string.Join(
                    '|',
                    Text(left + right),
                    Text(left * right),
                    right == 0 ? "NULL" : Text(left / right),
                    right == 0 ? "NULL" : Text(left % right),
                    Number($"{decimal.Compare(left, right)}"),
                    Text(-left)
                );
                string sql =
                    $"SELECT ef_add{arguments}, ef_multiply{arguments}, ef_divide{arguments},"
                    + Number($" ef_mod{arguments}, ef_compare{arguments}, ef_negate('{left}')");

                Assert.Equal(expected, TestDatabase.Text(await database.ExecuteAsync(sql)));
                Assert.Equal(expected, await database.RowsAsync(sql));
            }
        }

        static string Text(decimal value) =>
            $"'{value.ToString("0.0###########################", CultureInfo.InvariantCulture)}'";
    }

    [Fact]
    public async Task Decimal_functions_work_in_an_interactive_transaction()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, price TEXT); INSERT INTO t VALUES (1, '9.5'), (2, '10.25')"
        );
        using TestTransaction open = await TestTransaction.BeginAsync(database);

        open.Execute("UPDATE t SET price=ef_multiply(price, '1.1') WHERE ef_compare(price, 10) > 0");

        Assert.Equal("'9.5'\n'11.275'", open.Execute("SELECT price FROM t ORDER BY price COLLATE EF_DECIMAL"));
        Assert.Equal("", await open.CommitAsync());
        Assert.Equal("'20.775'", await database.RowsAsync("SELECT ef_sum(price) FROM t"));
    }

    /// <summary>Another application could neither write to a table with such an index nor read such a view.</summary>
    [Theory]
    [InlineData("CREATE TABLE u(price TEXT COLLATE EF_DECIMAL)")]
    [InlineData("CREATE INDEX i ON t(price COLLATE \"ef_decimal\")")]
    [InlineData("CREATE VIEW v AS SELECT price FROM t ORDER BY price COLLATE EF_DECIMAL")]
    [InlineData("ALTER TABLE t ADD COLUMN other TEXT COLLATE EF_DECIMAL")]
    [InlineData("CREATE INDEX i ON t(ef_negate(price))")]
    [InlineData("CREATE TABLE u(price TEXT CHECK (ef_compare(price, 0) > 0))")]
    [InlineData("CREATE TABLE u(price TEXT, negative AS (ef_negate(price)))")]
    public async Task A_schema_has_neither_the_collation_nor_the_functions(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(price TEXT)");

        Assert.NotNull((await database.ExecuteAsync(sql)).FirstFailure);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM sqlite_master"));
        SqlAnswer named = await database.ExecuteAsync("CREATE TABLE ef_decimal(a DEFAULT 'COLLATE EF_DECIMAL')");
        Assert.Null(named.FirstFailure);
    }

    [Fact]
    public async Task Decimal_functions_count_against_the_step_budget()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlRequest request = TestDatabase.Request(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000) SELECT ef_sum(i) FROM n"
        );

        string? why = (await database.ExecuteAsync(request with { StepBudget = 200_000 }))[0].Refusal?.Message;

        Assert.Contains("its budget of 200000 steps", why, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync(request with { StepBudget = 400_000 }))[0].Refusal);
    }

    [Fact]
    public async Task Rule_set_1_has_no_decimal_functions_in_writes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        SqlAnswer answer = await database.ExecuteAsync("SELECT ef_add(1, 2)");

        Assert.Equal("no such function: ef_add", answer.FirstFailure?.Message);
        Assert.Equal("'3.0'", await database.RowsAsync("SELECT ef_add(1, 2)"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("'abc' REGEXP '^a.c$'", "1")]
    [InlineData("'ABC' REGEXP '^a.c$'", "0")]
    [InlineData("regexp('(?i)^Ä', 'ärger')", "1")]
    [InlineData("regexp('^4', 42)", "1")]
    [InlineData("regexp(NULL, 'a')", "NULL")]
    [InlineData("regexp('a', NULL)", "NULL")]
    [InlineData("regexp('(', 'a')", "error 1: Invalid pattern '(' at offset 1. Not enough )'s.")]
    [InlineData(
        "regexp('^(a+)+$', 'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab')",
        "error 1: regexp timed out after 1 s on one value; use a simpler pattern"
    )]
    public async Task Queries_have_regular_expressions(string sql, string result)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Equal(result, await database.RowsAsync($"SELECT {sql}"));
        Assert.Equal(
            SqlErrors.Standard.RegexpInWrite,
            (await database.ExecuteAsync($"SELECT {sql}")).FirstFailure?.Message
        );
    }

    private static string Number(FormattableString text) => FormattableString.Invariant(text);
}
