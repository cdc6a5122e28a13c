namespace Graft.Sqlite.Tests;

/// <summary>
/// SQLite reports out-of-memory for any allocation above 2 GiB. Such a statement fails on every node, so it must not
/// halt them.
/// </summary>
public sealed class MemoryLimitTests
{
    // Each x needs 12 bytes per column and phrase, twice (fts3MatchinfoSize and fts3MIBufferNew in SQLite's
    // fts3_snippet.c). That is 3 GB, which is never actually allocated.
    private const string Matches =
        "SELECT length(matchinfo(f, replace(hex(zeroblob(65000)), '0', 'x'))) FROM f"
        + " WHERE f MATCH 'a b c d e f g h i j'";

    private static readonly string Index =
        $"CREATE VIRTUAL TABLE f USING fts4({string.Join(',', Enumerable.Range(0, 100).Select(static i => $"c{i}"))});"
        + "INSERT INTO f(c0) VALUES ('a b c d e f g h i j'); CREATE TABLE t(a)";

    public static TheoryData<int> Sets => [.. RuleSets.All.Select(static rules => rules.Number)];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Sets))]
    public async Task An_oversized_allocation_fails_the_write_without_halting_the_node(int number)
    {
        SqlRules rules = RuleSets.All.Single(rules => rules.Number == number);
        await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
        await database.ExecuteAsync(Index);

        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request("INSERT INTO t VALUES (1)"),
            TestDatabase.Items($"INSERT INTO t VALUES (2); {Matches}; INSERT INTO t VALUES (3)"),
            TestDatabase.Request($"INSERT INTO t {Matches}"),
            TestDatabase.Request("INSERT INTO t VALUES (4)")
        );

        Assert.Equal([false, true, true, false], answers.Select(static answer => answer.FirstFailure is not null));
        Assert.Equal(ResultCode.TooBig, answers[1].FirstFailure!.Code);
        Assert.Equal("1\n2\n3\n4", await database.RowsAsync("SELECT a FROM t"));
        await database.ReopenAsync();
        Assert.Equal("1\n2\n3\n4", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task An_oversized_allocation_fails_in_an_interactive_transaction()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Index);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        transaction.Execute("INSERT INTO t VALUES (1)");

        Assert.Contains("string or blob too big", transaction.Execute(Matches), StringComparison.Ordinal);
        Assert.Equal("", await database.RowsAsync("SELECT a FROM t"));
    }

    /// <summary>
    /// SQLite ends the transaction on this error, so later statements would read a different snapshot.
    /// </summary>
    [Fact]
    public async Task An_oversized_allocation_aborts_the_query_and_the_next_one_runs()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Index);

        SqlAnswer answer = await database.QueryAsync($"SELECT 1; {Matches}; SELECT 2");

        Assert.Contains("needs more memory", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }
}
