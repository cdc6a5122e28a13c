namespace Graft.Sqlite.Tests;

/// <summary>
/// Under rule sets 1 and 2, the proposing node rejects expensive SQL that those rules miss. Under newer rules every
/// node rejects it (<see cref="CompilePriceTests"/>).
/// </summary>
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
    public async Task Expensive_sql_that_the_rules_miss_is_rejected_before_proposal(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        ICommandGate gate = database.Machine;

        RejectedException refused = Assert.Throws<RejectedException>(() =>
            gate.Admit(SqlWire.Encode(TestDatabase.Request(sql)))
        );

        Assert.StartsWith("the request is too expensive: ", refused.Message, StringComparison.Ordinal);
        byte[] harmless = SqlWire.Encode(TestDatabase.Request("INSERT INTO t VALUES (?)", SqlValue.FromInteger(1)));
        Assert.Equal(harmless, gate.Admit(harmless));
        Assert.Equal(harmless, gate.Admit(harmless));
    }

    [Fact]
    public async Task Expensive_sql_aborts_an_interactive_transaction()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, rules: RuleSets.Second);
        Assert.Equal("changed 1 last 1", transaction.Execute("INSERT INTO t VALUES (1)"));

        string answer = transaction.Execute(Hidden);

        Assert.Contains("the request is too expensive: ", answer, StringComparison.Ordinal);
        Assert.False(transaction.Run.IsOpen);
    }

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
