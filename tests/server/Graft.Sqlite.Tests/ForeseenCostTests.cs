namespace Graft.Sqlite.Tests;

/// <summary>Tests SQL whose compile cost rule sets 1 and 2 miss (see also <see cref="CompilePriceTests"/>).</summary>
public sealed class ForeseenCostTests
{
    private static readonly string Hidden = Doubling("SELECT :p(;) AS x", "FROM", "c#");

    public static TheoryData<string> Costly =>
        [
            Hidden,
            Doubling("SELECT 1 AS x", "\uFEFFFROM", "c#"),
            Doubling("SELECT 1 AS x", ", ?1FROM", "c#"),
            Doubling("SELECT 1 AS x", "FROM", "\"c\"\"#\""),
            $"CREATE TABLE u(a); CREATE VIEW v AS {Hidden}; INSERT INTO u SELECT * FROM v",
            "CREATE TABLE u(c0"
                + string.Concat(Enumerable.Range(1, 40).Select(static i => $", c{i} AS (c{i - 1} + c{i - 1})"))
                + "); SELECT c40 FROM u",
        ];

    [Theory]
    [MemberData(nameof(Costly))]
    public async Task Newer_rules_reject_expensive_sql_on_every_node(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");

        SqlAnswer answer = await database.ExecuteAsync(sql);

        Assert.StartsWith("the request is too expensive: ", answer.Refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_is_refused_whatever_rules_are_in_force()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        SqlAnswer answer = await database.QueryAsync(Hidden);

        Assert.StartsWith("the query is too expensive: ", answer.FirstFailure?.Message, StringComparison.Ordinal);
    }

    private static string Doubling(string first, string from, string name)
    {
        string At(int level) => name.Replace("#", $"{level}", StringComparison.Ordinal);
        return $"WITH {At(0)} AS ({first})"
            + string.Concat(
                Enumerable
                    .Range(1, 40)
                    .Select(level => $", {At(level)} AS (SELECT b.x {from} {At(level - 1)} a, {At(level - 1)} b)")
            )
            + $" SELECT x FROM {At(40)}";
    }
}
